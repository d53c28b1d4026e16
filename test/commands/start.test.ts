/**
 * `npm start` as a user sees it: three servers, Ctrl-C, data that is kept, and messages if it
 * cannot start.
 */
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { zoetrope, zoetropeConversation } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";
import { askFourLetterWord } from "../../src/cli/four-letter-query.ts";
import { connect } from "../../src/client/index.ts";

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "zoetrope-start-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  return directory;
}

/**
 * The first of three consecutive client ports, chosen so that their quorum and election ports are
 * most likely free too.
 */
async function clientPort(): Promise<string> {
  return String((await freePorts(1))[0]);
}

const READY = /Zoetrope is running: 3 servers; data in .*\n(?: {2}server \d.*\n){3}/;

test("three servers run until Ctrl-C and keep their data", async () => {
  const data = temporaryDirectory();
  const port = await clientPort();

  for (const run of ["first", "second"]) {
    await using start = zoetropeConversation("start", "--client-port", port, "--data", data);
    const [summary] = await start.waitFor(READY);
    expect(summary.match(/ leads /g)).toHaveLength(1);
    expect(summary.match(/ follows /g)).toHaveLength(2);
    const [, admin] = await start.waitFor(/of each server: (http:\S+)/);
    expect((await fetch(`${admin}/readyz`)).status).toBe(200);
    const [, addresses] = await start.waitFor(/bin\/zoetrope cli -server (\S+)\n/);
    expect(addresses).toBe([0, 1, 2].map((i) => `127.0.0.1:${Number(port) + i}`).join(","));
    const zk = connect(addresses!);
    if (run === "first") await zk.create("/kept", "first");
    expect((await zk.getData("/kept")).data?.toString()).toBe("first");
    await zk.close();
    start.signal("SIGINT");
    await start.waitFor(/Stopping\./);
    expect(await start.ended()).toBe(0);
  }
});

test("the printed command chooses the leader, with a private password", async () => {
  const data = join(temporaryDirectory(), "Ann's data");
  await using start = zoetropeConversation(
    "start",
    "--client-port",
    await clientPort(),
    "--data",
    data,
  );

  const [summary] = await start.waitFor(READY);
  const [, id] = /server (\d) .* follows /.exec(summary)!;
  const [, options] = await start.waitFor(/bin\/zoetrope lead 1 (.*)\n/);

  const { stdout } = await execa("sh", ["-c", `bin/zoetrope lead ${id} ${options}`]);
  expect(stdout).toBe(`Server ${id} leads.`);
  expect(statSync(join(data, "super-password")).mode & 0o077).toBe(0);
});

test("an observer runs beside the voters, and the printed command shows its state", async () => {
  await using start = zoetropeConversation(
    "start",
    "--servers=1",
    "--observers=1",
    `--client-port=${await clientPort()}`,
    `--data=${temporaryDirectory()}`,
  );
  const [, pid] = await start.waitFor(/server 2 .* observes .*\(pid (\d+)\)/);
  const [, options] = await start.waitFor(/bin\/zoetrope status (.*)\n/);
  const status = () => zoetrope("status", "--timeout=30000", ...options!.split(" "));

  const idle = ".* 0 +\\S+ MiB +\\S+ MiB +none";
  await expect.poll(status).toEqual({
    exitCode: 0,
    output: expect.stringMatching(RegExp(` leader ${idle} .*\\n.* observer ${idle} +Zoetrope `)),
  });

  process.kill(Number(pid), "SIGTERM");
  await start.waitFor(/Server 2 has ended/);
  expect(await status()).toEqual({
    exitCode: 1,
    output: expect.stringMatching(/ leader .*\n.* unreachable /),
  });
});

test("a killed server is reported and restarted, and the others continue", async () => {
  const data = temporaryDirectory();
  await using start = zoetropeConversation(
    "start",
    "--client-port",
    await clientPort(),
    "--data",
    data,
  );
  const [summary] = await start.waitFor(READY);
  const [, id, pid] = /server (\d) .* leads .*\(pid (\d+)\)/.exec(summary)!;

  process.kill(Number(pid), "SIGKILL");
  await start.waitFor(
    new RegExp(
      `Server ${id} was killed \\(SIGKILL\\); 2 of 3 servers are running. ` +
        "It is restarted in 5 s.\n",
    ),
  );
  await start.waitFor(/Zoetrope is running: 2 of 3 servers/);
  const [again] = await start.waitFor(READY);
  expect(again).toContain(`server ${id} `);

  start.signal("SIGTERM");
  // How to connect is printed only once.
  const [rest] = await start.waitFor(/[\s\S]*Stopping\./);
  expect(rest).not.toContain("Connect with");
  expect(await start.ended()).toBe(0);
});

test("a server that is stopped by itself does not blame the command", async () => {
  const data = temporaryDirectory();
  await using start = zoetropeConversation(
    "start",
    "--client-port",
    await clientPort(),
    "--data",
    data,
  );
  const [summary] = await start.waitFor(READY);
  const [, pid] = / follows .*\(pid (\d+)\)/.exec(summary)!;

  process.kill(Number(pid), "SIGTERM");
  const [log] = await start.waitFor(/[\s\S]*has ended \(exit code 0\); 2 of 3 servers are running/);
  expect(log).toContain("the server stops reason=SIGTERM");
  expect(log).not.toContain("which started this server, has ended");
});

test("the servers end with the command, even after kill -9", async () => {
  const port = await clientPort();
  await using start = zoetropeConversation(
    "start",
    "--servers",
    "1",
    "--client-port",
    port,
    "--data",
    temporaryDirectory(),
  );
  await start.waitFor(/Zoetrope is running: one server/);

  start.signal("SIGKILL");
  await until(
    "the server to go",
    async () =>
      (await askFourLetterWord("127.0.0.1", Number(port), "ruok").catch(() => "gone")) === "gone",
  );
});

test("a port in use is reported in one sentence", async () => {
  const port = await clientPort();
  const other = createServer().listen(Number(port), "127.0.0.1");
  onTestFinished(() => void other.close());

  const inUse = `Port ${port} is in use, perhaps by another ensemble`;
  expect(await zoetrope("start", "--client-port", port, "--data", temporaryDirectory())).toEqual({
    exitCode: 2,
    output: `${inUse}; choose others with --client-port.`,
  });
});

test("a data directory that another ensemble uses is refused with one sentence; one that a killed ensemble left is accepted", async () => {
  const data = temporaryDirectory();
  const options = async () => [
    "start",
    "--servers",
    "1",
    "--client-port",
    await clientPort(),
    "--data",
    data,
  ];
  await using start = zoetropeConversation(...(await options()));
  await start.waitFor(/Zoetrope is running/);

  const { exitCode, output } = await zoetrope(...(await options()));
  expect(exitCode).toBe(2);
  expect(output).toMatch(
    new RegExp(
      /^.* is in use by process \d+ on .* \(zoetrope start, since .*/.source +
        /Choose another directory with --data\.$/.source,
    ),
  );

  start.signal("SIGKILL");
  await start.ended();
  await using again = zoetropeConversation(...(await options()));
  await again.waitFor(/Zoetrope is running/);
});

test("a data directory that cannot be created is refused with one sentence", async () => {
  const file = join(temporaryDirectory(), "file");
  writeFileSync(file, "");

  const { exitCode, output } = await zoetrope(
    "start",
    "--client-port",
    await clientPort(),
    "--data",
    file,
  );

  expect(exitCode).toBe(2);
  expect(output).toMatch(
    new RegExp(
      /^Cannot write to the data directory .*\/file: a /.source +
        /(part of the path is not a directory|file of that name is in the way)\.$/.source,
    ),
  );
});

test("--help is accepted", async () => {
  const { exitCode, output } = await zoetrope("start", "--help");
  expect(exitCode).toBe(0);
  expect(output).toMatch(/^Usage: zoetrope start .*--client-port/s);
});

test("wrong options are reported in one sentence", async () => {
  expect(await zoetrope("start", "--servers", "4")).toEqual({
    exitCode: 2,
    output: "--servers must be 1, 3 or 5, not 4.",
  });
});

test("each server's configuration is stored in its data directory", async () => {
  const data = temporaryDirectory();
  const port = await clientPort();
  await using start = zoetropeConversation(
    "start",
    "--servers",
    "1",
    "--client-port",
    port,
    "--data",
    data,
  );

  await start.waitFor(/Zoetrope is running/);
  expect(readFileSync(join(data, "1", "zoo.cfg"), "utf8")).toContain(`clientPort=${port}\n`);
});
