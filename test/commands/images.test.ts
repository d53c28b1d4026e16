/** The file tree of a container image, with the commands, environment variables and probes of public Helm charts. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import { until } from "../../linearizability/cluster/until.ts";
import { askFourLetterWord } from "../../src/cli/four-letter-query.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

const BUILT = { ZOETROPE_SKIP_BUILD: "1" };

/** Creates a directory with the image's contents. */
function laidOut(): string {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-image-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  expect(execaSync(inCheckout("deploy/image/lay-out.sh"), [root, inCheckout(".")]).stderr).toBe("");
  return root;
}

/** The paths that the Containerfile sets, below `root`. */
function imageVariables(root: string): Record<string, string> {
  const line = /^ENV .*/m.exec(readFileSync(inCheckout("deploy/Containerfile"), "utf8"))![0];
  return Object.fromEntries([...line.matchAll(/(\w+)=(\S+)/g)].map(([, name, path]) => [name, root + path]));
}

interface Container {
  readonly root: string;
  readonly env: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

/** Runs a container's command until the end of the test. */
function run({ root, env, cwd = root }: Container, command: readonly string[]): { log: () => string } {
  const [file = "", ...args] = command;
  const PATH = `${join(root, "usr/local/bin")}:${process.env["PATH"]}`;
  const container = execa(file, args, {
    cwd,
    env: { ...BUILT, ...env, PATH },
    all: true,
    reject: false,
    stdin: "ignore",
  });
  let log = "";
  container.all.on("data", (chunk: Buffer) => {
    log += chunk.toString();
  });
  onTestFinished(async () => {
    container.kill("SIGTERM");
    await container;
  });
  return { log: () => log };
}

async function healthy(probe: string, log: () => string, env: Record<string, string> = {}): Promise<void> {
  const asks = async (): Promise<boolean> =>
    (await execa("/bin/bash", ["-ec", probe], { env, reject: false, stdin: "ignore" })).exitCode === 0;
  await until(`the probe to succeed: ${probe}`, asks, { timeoutMs: 40_000 }).catch((error: Error) => {
    throw new Error(`${error.message}\n${log()}`);
  });
}

test("the official image: variables, entry point, zkServer.sh status", { timeout: 60_000 }, async () => {
  const root = laidOut();
  const [port] = await freePorts(1);
  const paths = { ZOO_CONF_DIR: "conf", ZOO_DATA_DIR: "data", ZOO_DATA_LOG_DIR: "datalog", ZOO_LOG_DIR: "logs" };
  const env = {
    ...Object.fromEntries(Object.entries(paths).map(([name, folder]) => [name, join(root, folder)])),
    ZOOCFGDIR: join(root, "conf"),
    ZOO_USER: "root",
    ZOO_SERVERS: `server.1=localhost:2888:3888;127.0.0.1:${port}`,
    ZOO_ADMINSERVER_ENABLED: "false",
    ZOO_4LW_COMMANDS_WHITELIST: "srvr,ruok",
    ZOO_CFG_EXTRA: "snapCount=5000 commitLogCount=50",
    SERVER_JVMFLAGS: "-Xmx512m -javaagent:/jmx.jar -Dzookeeper.snapCount=7000",
  };
  const { log } = run({ root, env }, [join(root, "docker-entrypoint.sh"), "zkServer.sh", "start-foreground"]);
  await healthy(
    `echo ruok | timeout 2 bash -c 'exec 3<>/dev/tcp/127.0.0.1/${port}; cat >&3; cat <&3' | grep imok`,
    log,
  );
  // `ruok` is answered before the server has read its data.
  await expect.poll(() => askFourLetterWord("127.0.0.1", port!, "srvr")).toContain("Mode: ");
  const status = await execa(join(root, "usr/local/bin/zkServer.sh"), ["status"], { env: { ...BUILT, ...env } });
  expect(status.stdout).toBe(
    `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: false.\nMode: standalone`,
  );
  expect(readFileSync(join(root, "conf/zoo.cfg"), "utf8")).toContain("\nsnapCount=5000\ncommitLogCount=50\n");
  const print = await execa(join(root, "usr/local/bin/zkServer.sh"), ["print-cmd"], { env: { ...BUILT, ...env } });
  expect(print.stdout).toMatch(/ server -Dzookeeper\.snapCount=7000 \S+\/conf\/zoo\.cfg$/);
});

test("Bitnami's chart: its entry point, its health check", { timeout: 60_000 }, async () => {
  const root = laidOut();
  const [port, admin] = await freePorts(2);
  const env = {
    ...imageVariables(root),
    BITNAMI_ROOT_DIR: join(root, "opt/bitnami"),
    BITNAMI_VOLUME_DIR: join(root, "bitnami"),
    ALLOW_ANONYMOUS_LOGIN: "yes",
    ZOO_PORT_NUMBER: String(port),
    ZOO_4LW_COMMANDS_WHITELIST: "srvr, mntr, ruok",
    ZOO_SERVERS: "zookeeper-0.zookeeper-headless.default.svc.cluster.local:2888:3888::1",
    ZOO_ENABLE_ADMIN_SERVER: "yes",
    ZOO_ADMIN_SERVER_PORT_NUMBER: String(admin),
    ZOO_CFG_admin_serverAddress: "127.0.0.1",
    ZOO_CFG_clientPortAddress: "127.0.0.1",
  };
  const { log } = run({ root, env }, [join(root, "entrypoint.sh"), join(root, "run.sh")]);
  const check = join(root, "opt/bitnami/scripts/zookeeper/healthcheck.sh");
  await healthy(`ZOO_HC_TIMEOUT=3 ${check}`, log, env);
  // The health check succeeds before the server has read its data.
  const readiness = async () => (await fetch(`http://127.0.0.1:${admin}/readyz`)).text();
  await expect.poll(readiness).toMatch(/^ok: in state standalone/);
  const config = readFileSync(join(root, "opt/bitnami/zookeeper/conf/zoo.cfg"), "utf8");
  expect(config.match(/^data.*/gm)).toEqual([`dataDir=${root}/bitnami/zookeeper/data`]);
  const locked = await execa(join(root, "entrypoint.sh"), ["true"], {
    reject: false,
    env: { ...env, ALLOW_ANONYMOUS_LOGIN: "" },
  });
  expect(locked.exitCode).toBe(1);
});

test("Stackable's operator: its command line and its probe", { timeout: 60_000 }, async () => {
  const root = laidOut();
  const [port] = await freePorts(1);
  const file = join(root, "zoo.cfg");
  const settings = [`dataDir=${join(root, "data")}`, `clientPort=${port}`, "clientPortAddress=127.0.0.1"];
  writeFileSync(file, [...settings, "tickTime=3000", "preAllocSize=16384", "admin.enableServer=false"].join("\n"));
  const env = {
    SERVER_JVMFLAGS: "-javaagent:/stackable/jmx/jmx_prometheus_javaagent.jar=9505:/stackable/jmx/server.yaml",
  };
  const { log } = run({ root, env, cwd: join(root, "stackable/zookeeper") }, [
    "bin/zkServer.sh",
    "start-foreground",
    file,
  ]);
  await healthy(`exec 3<>/dev/tcp/127.0.0.1/${port} && echo srvr >&3 && grep '^Mode: ' <&3`, log);
});

test("the Kubernetes manifest keeps snapshots and log on its volume", { timeout: 60_000 }, async () => {
  const root = laidOut();
  const manifest = readFileSync(inCheckout("deploy/kubernetes.yaml"), "utf8");
  const env = imageVariables(root);
  for (const [, name, path] of manifest.matchAll(/name: (\w+)\s+value: (\/\S+)/g)) env[name!] = root + path;
  await execa(join(root, "docker-entrypoint.sh"), ["true"], { env });
  const volume = root + /mountPath: (\S+)/.exec(manifest)![1];
  expect(readFileSync(join(root, "conf/zoo.cfg"), "utf8")).toContain(`dataDir=${volume}\ndataLogDir=${volume}\n`);
});
