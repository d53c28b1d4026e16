/**
 * `zkServer.sh start` and `stop` use a pid file, which remains after a crash; its pid may belong to
 * another process by then.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../linearizability/cluster/ensemble.ts";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import { connect } from "../../src/client/index.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";

test("zkCleanup.sh keeps the newest snapshots of a running server, and all of its data", async () => {
  await using ensemble = await startEnsemble({ servers: 1, settings: ["snapCount=20"] });
  const { dataDir } = ensemble.server(1);
  const snapshots = () =>
    readdirSync(join(dataDir, "version-2")).filter((name) => /^snapshot\.\w+$/.test(name));
  const cleanUp = (count: string, ...directory: string[]) =>
    execa(inCheckout("bin/zkCleanup.sh"), [...directory, "-n", count], {
      env: { ZOOCFGDIR: dataDir },
    });
  await using zk = connect(ensemble.addresses);
  let created = 0;
  while (snapshots().length < 7) await zk.create(`/kept/${created++}`, "", { parents: true });
  await expect(cleanUp("2")).rejects.toMatchObject({ exitCode: 2 });
  await expect(cleanUp("3", "/elsewhere")).rejects.toThrow("is not the dataDir");
  await cleanUp("5");
  await cleanUp("4", dataDir);
  expect(snapshots()).toHaveLength(4);
  await ensemble.killAll();
  ensemble.startAll();
  expect(await zk.with({ retry: true }).getChildren("/kept")).toHaveLength(created);
});

test("a stale pid file does not prevent a start, and stop does not kill the process that now has that pid", {
  timeout: 60_000,
}, async () => {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-zk-server-"));
  const data = join(root, "data");
  const pidFile = join(data, "zookeeper_server.pid");
  const [port] = await freePorts(1);
  mkdirSync(data);
  const settings = [
    `dataDir=${data}`,
    `clientPort=${port}`,
    "clientPortAddress=127.0.0.1",
    "admin.enableServer=false",
  ];
  writeFileSync(join(root, "zoo.cfg"), settings.join("\n"));
  const other = execa("sleep", ["60"], { reject: false, stdio: "ignore" });
  const zkServer = async (command: string): Promise<string> => {
    const env = { ZOOCFGDIR: root, ZOO_LOG_DIR: join(root, "logs") };
    return (await execa(inCheckout("bin/zkServer.sh"), [command], { env, reject: false })).stdout;
  };
  onTestFinished(async () => {
    await zkServer("stop");
    other.kill();
    rmSync(root, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  });

  writeFileSync(pidFile, `${other.pid}\n`);
  expect(await zkServer("start")).toBe("Starting zookeeper ... STARTED");
  const server = readFileSync(pidFile, "utf8").trim();
  expect(server).not.toBe(String(other.pid));
  expect(await zkServer("start")).toBe(
    `Starting zookeeper ... already running as process ${server}.`,
  );

  expect(await zkServer("stop")).toBe("Stopping zookeeper ... STOPPED");
  writeFileSync(pidFile, `${other.pid}\n`);
  expect(await zkServer("stop")).toBe("Stopping zookeeper ... STOPPED");
  expect(() => process.kill(Number(other.pid), 0)).not.toThrow();
});

test("the server gets the flags for a JVM, also from a java.env that does not export them", async () => {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-zk-server-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "conf"));
  writeFileSync(
    join(root, "conf", "java.env"),
    'SERVER_JVMFLAGS="-Xmx1g -Dzookeeper.datadir.autocreate=false"',
  );
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/data`);
  const args = ["--config", join(root, "conf"), "start-foreground", join(root, "zoo.cfg")];
  const { stdout } = await execa(inCheckout("bin/zkServer.sh"), args, {
    reject: false,
    timeout: 30_000,
  });
  expect(stdout).toContain("have no effect: -Xmx1g");
  expect(stdout).toContain(`Cannot use ${root}/data/version-2 (dataDir): there is no such file`);
});
