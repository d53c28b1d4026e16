/**
 * `zkServer.sh start` and `stop` use a pid file, which remains after a crash; its pid may belong to
 * another process by then.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { temporaryDirectory } from "../../harness/temporary-directory.ts";
import { connect } from "../../src/client/index.ts";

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

  await cleanUp("3", dataDir, dataDir);
  expect(snapshots()).toHaveLength(3);

  await ensemble.killAll();
  ensemble.startAll();
  expect(await zk.with({ retry: true }).getChildren("/kept")).toHaveLength(created);
});

test("a stale pid file does not prevent a start, and stop does not kill the process that now has that pid", async () => {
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

  mkdirSync(join(root, "logs"));
  writeFileSync(join(root, "logs", "server.out"), "the last words of the previous server\n");

  const other = execa("sleep", ["60"], { reject: false, stdio: "ignore" });
  const zkServer = async (command: string): Promise<string> => {
    const env = { ZOOCFGDIR: root, ZOO_LOG_DIR: join(root, "logs"), ZOO_LOG_FILE: "server.out" };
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

  // The server is out of the terminal's reach: it leads a session of its own.
  const statOfServer = () =>
    readFileSync(`/proc/${server}/stat`, "utf8").split(") ")[1]!.split(" ");
  expect(statOfServer()[3]).toBe(server);

  const log = () => readFileSync(join(root, "logs", "server.out"), "utf8");
  await expect.poll(log).toContain("binding to port");
  expect(log()).toMatch(/^the last words of the previous server\n/);

  // Another installation on this host whose pid file is out of date does not stop this server.
  const neighbour = join(root, "neighbour");
  mkdirSync(neighbour);
  writeFileSync(join(neighbour, "zoo.cfg"), `dataDir=${neighbour}`);
  writeFileSync(join(neighbour, "zookeeper_server.pid"), server);
  await expect(
    execa(inCheckout("bin/zkServer.sh"), ["stop", "./zoo.cfg"], { cwd: neighbour }),
  ).rejects.toThrow(`is the server of ${root}/zoo.cfg, and was left running`);

  // A stop lasts as long as the process does, which a pause makes long here.
  process.kill(Number(server), "SIGSTOP");
  const stopped = zkServer("stop");
  const early = await Promise.race([stopped, sleep(1500, "still waiting")]);
  process.kill(Number(server), "SIGCONT");
  expect(early).toBe("still waiting");
  expect(await stopped).toBe("Stopping zookeeper ... STOPPED");
  expect(log()).toContain("the server stops reason=SIGTERM");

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
    timeout: HANG_MS,
  });

  expect(stdout).toContain("have no effect: -Xmx1g");
  expect(stdout).toContain(`Cannot use ${root}/data/version-2 (dataDir): there is no such file`);
});

test("a line of java.env that fails stops the start, also if zoo.cfg is in another directory", async () => {
  const root = temporaryDirectory();
  mkdirSync(join(root, "conf"));
  writeFileSync(
    join(root, "conf", "java.env"),
    'test -d "$ZOOBINDIR"\nSERVER_JVMFLAGS = "-Dzookeeper.sessionRequireClientSASLAuth=true"',
  );
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/data\nadmin.enableServer=false`);

  const args = ["--config", join(root, "conf"), "start-foreground", join(root, "zoo.cfg")];
  const { stdout, exitCode } = await execa(inCheckout("bin/zkServer.sh"), args, {
    reject: false,
    timeout: HANG_MS,
  });

  expect(stdout).toContain(`line 2 of ${root}/conf/java.env fails`);
  expect(exitCode).toBe(1);
});

test("java.env runs once, may have commands that fail, and may omit the heap", async () => {
  const root = temporaryDirectory();
  const lines = [
    "echo ran >>runs",
    "OLD=$(echo 21 | grep 1.8)",
    "mv gc.log gc.log.1",
    "ZK_SERVER_HEAP=omit",
    "SERVER_JVMFLAGS=-Dzookeeper.datadir.autocreate=true",
    "JVMFLAGS=-Dzookeeper.datadir.autocreate=false",
  ];
  writeFileSync(join(root, "java.env"), lines.join("\n"));
  writeFileSync(join(root, "environment"), "JVMFLAGS=");
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/data\nadmin.enableServer=false`);

  const args = ["--config", root, "start-foreground"];
  const options = { cwd: root, reject: false, timeout: HANG_MS };
  const { stdout } = await execa(inCheckout("bin/zkServer.sh"), args, options);

  expect(stdout).toContain(`Cannot use ${root}/data/version-2 (dataDir): there is no such file`);
  expect(readFileSync(join(root, "runs"), "utf8")).toBe("ran\n");
});

test.for([
  ["\ufeffCLIENT_JVMFLAGS=-Dzookeeper.client.secure=true", "line 1 of"],
  ["CLIENT_JVMFLAGS=$(cat missing)", "line 1 of"],
  ['CLIENT_JVMFLAGS="-Dzookeeper.client.secure = true"', "would have no effect"],
] as const)("zkCli.sh does not connect without the flags of %j", async ([text, why]) => {
  const root = temporaryDirectory();
  writeFileSync(join(root, "java.env"), text);

  const args = ["--config", root, "-server", "127.0.0.1:1", "help"];
  await expect(execa(inCheckout("bin/zkCli.sh"), args)).rejects.toThrow(why);
});

test("a container runs java.env once, and checks its variables afterwards", async () => {
  const root = temporaryDirectory();
  writeFileSync(join(root, "java.env"), "echo ran >>runs");
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/data\nadmin.enableServer=false`);
  const env = {
    PATH: `${inCheckout("bin")}:${process.env["PATH"]}`,
    ZOOCFGDIR: root,
    ZOO_USER: "root",
    ZOO_SERVERS: "server.1=127.0.0.1:1:2 server.2=127.0.0.1:3:4",
  };

  const options = { cwd: root, env, reject: false, timeout: HANG_MS };
  const { stdout } = await execa(
    "bash",
    [inCheckout("deploy/image/docker-entrypoint.sh")],
    options,
  );

  expect(stdout).toContain("The variable ZOO_SERVERS is set, but");
  expect(readFileSync(join(root, "runs"), "utf8")).toBe("ran\n");
});

test.for([
  ["", ["strat"], "Usage"],
  ["", ["start", "zoo.cfg", "-Dzookeeper.skipACL=no"], "Too many arguments"],
  ["exit 0", ["start"], "java.env ends the shell"],
] as const)("zkServer.sh fails instead of skipping its work: %j %j", async ([text, args, why]) => {
  const root = temporaryDirectory();
  writeFileSync(join(root, "java.env"), text);

  await expect(execa(inCheckout("bin/zkServer.sh"), ["--config", root, ...args])).rejects.toThrow(
    why,
  );
});

test.for([
  ["donn\\u00e9es", "données"],
  ["data\u3000", "data\u3000"],
  ["a\\\\b\\c", "a\\bc"],
  ["da\\\n  ta", "data"],
  ["old\ndataDir ROOT/new", "new"],
  ["$HOME's", "$HOME's"],
] as const)("the scripts read the dataDir %j as the server does", async ([written, name]) => {
  const root = temporaryDirectory();
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/${written.replace("ROOT", root)}\n`);

  await execa(inCheckout("bin/zkServer-initialize.sh"), ["--config", root]);
  expect(readdirSync(root).sort()).toEqual([name, "zoo.cfg"]);
});

test("zkServer-initialize.sh prepares a server, and deletes data only with --force", async () => {
  const root = mkdtempSync(join(tmpdir(), "zoetrope-zk-server-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeFileSync(join(root, "zoo.cfg"), `dataDir=${root}/data\ndataLogDir=${root}/logs\n`);
  const script = [inCheckout("bin/zkServer-initialize.sh"), "--config", root];
  const initialize = (...args: string[]) => execa("bash", [...script, ...args]);

  await initialize("--myid=7");
  expect(readdirSync(join(root, "data")).sort()).toEqual(["initialize", "myid", "version-2"]);
  expect(readFileSync(join(root, "data", "myid"), "utf8")).toBe("7\n");

  const logs = join(root, "logs", "version-2");
  writeFileSync(join(logs, "log.1"), "");
  await expect(initialize()).rejects.toThrow("already exists");
  await expect(initialize("--force", "--myid", "seven")).rejects.toThrow("takes the number");
  const whileLocked = [join(root, "data", "zoetrope.lock"), ...script, "--force"];
  await expect(execa("flock", whileLocked)).rejects.toThrow("Stop the server first");
  expect(readdirSync(logs)).toEqual(["log.1"]);

  await initialize("--force", "--myid", "8");
  expect(readdirSync(logs)).toEqual([]);
});
