/**
 * `bin/zoetrope server CONFIG` as a service manager uses it: the process is the server, and errors
 * at the start are one line.
 */

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { zoetrope } from "../../harness/processes/launch.ts";
import { freePorts, serverPorts } from "../../harness/processes/ports.ts";
import { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";

function configured(...lines: readonly string[]): { file: string; directory: string } {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-server-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const file = join(directory, "zoo.cfg");
  writeFileSync(file, `dataDir=${directory}\nadmin.enableServer=false\n${lines.join("\n")}\n`);
  return { file, directory };
}

const line = (level: string, sentence: string) => new RegExp(`^\\S+Z ${level} +${sentence}$`, "m");

test("SIGTERM ends the server cleanly, and it can be restarted with the same data", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  const server = ensemble.servers[0]!;
  expect(await server.stop()).toBe(0);
  expect(server.log).toMatch(
    line("INFO", "Zoetrope \\S+ starts server=0 voters=\\[\\] config=\\S+/zoo.cfg pid=\\d+"),
  );
  expect(server.log).toMatch(line("INFO", "binding to port /127.0.0.1:\\d+ setting=clientPort"));
  expect(server.log).toMatch(line("INFO", "the server stops reason=SIGTERM"));

  server.start();
  expect(await server.serves()).toBe("standalone");

  await server.kill();
  server.start();
  expect(await server.serves()).toBe("standalone");
});

test("a wrong setting prevents the start and is reported with key, line and expected value", async () => {
  const { file } = configured("clientPort=2181", "tickTime=soon");
  const { exitCode, output } = await zoetrope("server", file);
  expect(exitCode).toBe(1);
  expect(output).toMatch(
    line(
      "ERROR",
      `${file} line 4: tickTime=soon is wrong; expected an integer of at least 1 \\(ms\\)\\.`,
    ),
  );
  expect(output).not.toContain("    at ");
});

test("a missing configuration and a missing myid are reported in one line each", async () => {
  expect((await zoetrope("server", "/nowhere/zoo.cfg")).output).toMatch(
    line(
      "ERROR",
      "Cannot read the configuration /nowhere/zoo.cfg: there is no such file or directory\\.",
    ),
  );

  const { file, directory } = configured(
    "initLimit=5",
    "syncLimit=2",
    "server.1=127.0.0.1:1:2",
    "server.2=127.0.0.1:3:4",
  );
  expect((await zoetrope("server", file)).output).toMatch(
    line(
      "ERROR",
      `${directory}/myid: myid is missing; ` +
        "expected a file with this server's number, one of 1, 2\\.",
    ),
  );

  writeFileSync(join(directory, "myid"), "7");
  expect((await zoetrope("server", file)).output).toMatch(
    line(
      "ERROR",
      `${directory}/myid line 1: myid=7 is wrong; expected the id of a server.N line: 1, 2\\.`,
    ),
  );
});

test("unknown keys cause a warning that names them", async () => {
  await using ensemble = await startEnsemble({
    servers: 1,
    settings: ["ticktime=2000", "watchManagerName=x"],
  });
  const { log } = ensemble.servers[0]!;

  expect(log).toMatch(
    line(
      "WARN",
      ".*/zoo.cfg line \\d+: unknown key ticktime is ignored\\. Did you mean tickTime\\?",
    ),
  );

  expect(log).toMatch(
    line(
      "WARN",
      ".*/zoo.cfg line \\d+: " +
        "watchManagerName is a setting of Apache ZooKeeper that has no effect here\\.",
    ),
  );
});

test("a configuration in dynamicConfigFile makes one ensemble of three servers", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    dynamicConfigFile: true,
    settings: ["reconfigEnabled=true"],
  });
  const modes = await Promise.all(ensemble.servers.map((server) => server.mode()));
  expect(modes.sort()).toEqual(["follower", "follower", "leader"]);

  // Files as Apache ZooKeeper writes them, because operators' scripts read them.
  const configFile = join(ensemble.servers[0]!.directory, "zoo.cfg");
  const [, file = ""] = await until("zoo.cfg to name the list in force", () =>
    /^dynamicConfigFile=(.*\.dynamic\.[1-9a-f][0-9a-f]{8})\n$/m.exec(
      readFileSync(configFile, "utf8"),
    ),
  );
  expect(readFileSync(file, "utf8")).toMatch(
    /^(server\.[123]=127\.0\.0\.1:\d+:\d+:participant.*(\n|$)){3}$/,
  );
});

test("a copied configuration with another port does not start a second server in the same directory", async () => {
  const [port] = await freePorts(1);
  await using ensemble = await startEnsemble({ servers: 1 });
  const { directory, pid } = ensemble.servers[0]!;

  const { file } = configured(`clientPort=${port}`, `dataLogDir=${directory}`);
  const { exitCode, output } = await zoetrope("server", file);

  expect(exitCode).toBe(1);
  expect(output).toMatch(
    line("ERROR", `${directory} is in use by process ${pid} on .*/zoo.cfg, since .*`),
  );

  await ensemble.killAll();
  const ports = (await serverPorts(1))[0]!;
  const zooCfg = `dataDir=${directory}\nclientPort=${ports.client}\nclientPortAddress=127.0.0.1\n`;
  const again = new ServerProcess({ kind: "zoetrope", ports, directory, zooCfg });
  again.start();
  expect(await again.serves()).toBe("standalone");
  await again.kill();
});

test("a busy client port is one line and exit code 1", async () => {
  const [port] = await freePorts(1);
  const other = createServer().listen(port, "127.0.0.1");
  onTestFinished(() => void other.close());
  const { file } = configured(`clientPort=${port}`, "clientPortAddress=127.0.0.1");
  const { exitCode, output } = await zoetrope("server", file);
  expect(exitCode).toBe(1);
  expect(output).toMatch(new RegExp(`ERROR .*${port}`));
  expect(output).not.toContain("    at ");
});

test("damaged files that prevent a start are named with their paths", async () => {
  const [port] = await freePorts(1);
  const { file, directory } = configured(`clientPort=${port}`, "clientPortAddress=127.0.0.1");
  mkdirSync(join(directory, "version-2"));
  writeFileSync(join(directory, "version-2", "snapshot.0"), "");
  const { exitCode, output } = await zoetrope("server", file);
  expect(exitCode).toBe(1);
  expect(output).toMatch(
    line("ERROR", `the server stops: NO_VALID_SNAPSHOT: .* are in ${directory}/version-2. .*`),
  );
  expect(output).not.toContain("    at ");
});
