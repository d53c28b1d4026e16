/**
 * `npm run faults` and its check, as docs/check-your-ensemble.md and docs/history-format.md
 * describe them.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaNode } from "execa";
import { afterAll, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import { referenceClassPath, unless } from "../../harness/processes/installed.ts";
import { inSession } from "../../harness/processes/survey.ts";
import { newestRuns, openRun } from "../../linearizability/history/run-folder.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-own-system-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const OPTIONS = { cwd: folder, all: true, reject: false } as const;
const FAULTS = inCheckout("linearizability/faults/main.ts");
const faults = (...args: string[]) => execaNode(FAULTS, ["--load=0.3", ...args], OPTIONS);
const check = (...args: string[]) =>
  execaNode(inCheckout("linearizability/main.ts"), args, OPTIONS);
const childrenOf = (addresses: string, path: string) =>
  inSession(addresses, (zk) => zk.sync(path).then(() => zk.getChildren(path)));

test("a given ensemble with other data is judged with its logs under a module's faults, and left as it was", async () => {
  await using ensemble = await startEnsemble({
    servers: 3,
    settings: ["snapCount=20", "preAllocSize=16"],
  });
  const { addresses, pids, servers } = ensemble;
  await inSession(addresses, async (zk) => {
    await zk.create("/theirs");
    for (let i = 0; i < 60; i++) await zk.setData("/theirs", String(i));
  });

  const signal = (name: string) => `({ id }) => process.kill([${pids}][id - 1], "${name}")`;
  writeFileSync(
    join(folder, "adapter.mjs"),
    `export const isolate = ${signal("SIGSTOP")}, rejoin = ${signal("SIGCONT")};`,
  );

  const running = faults(
    `--connect=${addresses}`,
    "--adapter=adapter.mjs",
    "--nemesis=partition-leader",
    "--seconds=20",
    `--data-dirs=${servers.map((it) => it.dataDir)}`,
  );
  await expect.poll(() => childrenOf(addresses, "/")).toHaveLength(3);

  await inSession(addresses, (zk) => zk.create("/theirs/e", null, { ephemeral: true }));
  const { all, exitCode } = await running;
  expect(exitCode, all).toBe(0);
  expect((await childrenOf(addresses, "/")).toSorted()).toEqual(["theirs", "zookeeper"]);

  const { all: judged, exitCode: verdict } = await check();
  expect(verdict, judged).toBe(0);
  expect(judged).toMatch(/ 1 fault, [1-9] leader change.*atomic broadcast/s);
  expect(judged).toMatch(/atomic broadcast +[\d,]+ transactions +holds.*verdict: valid under/s);

  // As in a tier, an earlier run of the same command counts too.
  const [run] = newestRuns(join(folder, "runs"));
  cpSync(run!, `${run}-2`, { recursive: true });
  writeFileSync(join(run!, "summary.json"), '{"findings": ["server 1 ended by itself"]}');
  expect(await check()).toMatchObject({
    exitCode: 1,
    all: expect.stringContaining("1 of 2 histories are valid."),
  });
});

test("after a start has failed, no other server is stopped", async () => {
  await using ensemble = await startEnsemble({ servers: 3 });
  const stop = `--stop=set -- ${ensemble.pids.join(" ")}; kill -9 \${id}`;
  const running = faults(
    `--connect=${ensemble.addresses}`,
    "--nemesis=rolling-restart",
    "--seconds=20",
    stop,
    "--start=echo no such unit >&2; false",
    "--out=failed",
  );

  for await (const line of running) {
    if (line.includes("heal: no more faults")) running.kill("SIGINT");
  }
  expect((await running).all).toMatch(/"start" of server .* failed: .*: no such unit/);
  expect(ensemble.running).toHaveLength(2);
});

test.each(["Ctrl-C", "a closed output"])(
  "without --nemesis there is no fault, and after %s the run's znode below a chroot is removed",
  async (how) => {
    await using ensemble = await startEnsemble({ servers: 1 });
    const { addresses } = ensemble;
    await inSession(addresses, (zk) => zk.create("/mine"));

    const running = faults(`--connect=${addresses}/mine`, "--stop=false", "--start=false");
    await expect
      .poll(() => inSession(addresses, (zk) => zk.getAllChildrenNumber("/mine")))
      .toBeGreaterThan(20);

    if (how === "Ctrl-C") {
      running.kill("SIGINT");
    } else {
      running.stdout.destroy();
    }
    expect(await running).toMatchObject({
      exitCode: 130,
      all: expect.stringContaining("--nemesis none"),
    });
    expect(await childrenOf(addresses, "/mine")).toEqual([]);
  },
);

test.skipIf(referenceClassPath === null)(
  `a command's servers are killed with their shell${unless(referenceClassPath !== null, "Apache ZooKeeper 3.10")}`,
  async () => {
    const command =
      `java -Xmx128m -XX:TieredStopAtLevel=1 -cp '${referenceClassPath}' ` +
      "org.apache.zookeeper.server.quorum.QuorumPeerMain {config}; true";
    const { all, exitCode } = await faults(
      `--command=${command}`,
      "--nemesis=kill-leader",
      "--seconds=20",
      "--workload=queue",
      "--out=command",
    );

    expect(exitCode, all).toBe(0);
    expect(all).not.toMatch(/^(FOUND|The run failed|This run is not conclusive)/m);
    // Apache's answers may be wrong on a busy machine, so the verdict is not required.
    const { all: judged } = await check("--under=command");
    expect(judged).toMatch(/and 3 server logs, in zxid order.*^verdict: /ms);
    expect(judged).not.toMatch(/atomic broadcast .*(BROKEN|checked|not exercised)/);

    const repeat = openRun(newestRuns(join(folder, "command"))[0]!).manifest.command.replace(
      "npm run faults --",
      `node ${FAULTS} --list`,
    );
    expect(await execa("sh", ["-c", repeat], OPTIONS)).toMatchObject({ exitCode: 0 });
  },
);

test("if the servers never serve, the run leaves a record, and its report says why", async () => {
  const run = await faults("--command=exit 3 # {config}", "--tier=standard", "--out=dead");
  expect(run.all).toContain("The run failed: The servers did not start serving clients");
  expect(run.exitCode).toBe(0);
  expect(newestRuns(join(folder, "dead"))).toHaveLength(1);

  const { all, exitCode } = await check("--under=dead");
  expect(all).toContain("NO VERDICT, run failed: The servers did not start serving clients");
  expect(all).toContain("Server 1 exited unexpectedly (exit code 3)");
  expect(all).toMatch(/^report: .*index.html\nverdict: unknown, run failed$/m);
  expect(exitCode).toBe(2);
});

test("an error that nobody catches ends the run with a record too", async () => {
  // The error is thrown in a timer, once the run has said that its load begins.
  const fail = `
    const { write } = process.stdout;
    process.stdout.write = (text) => {
      if (text.includes("load: ")) setTimeout(() => { throw new Error("a bug in the run"); });
      return write.call(process.stdout, text);
    };`;
  writeFileSync(join(folder, "fail.cjs"), fail);

  const args = ["--nemesis=none", "--workload=register", "--seconds=20", "--out=thrown"];
  const run = await execaNode(FAULTS, args, { ...OPTIONS, nodeOptions: ["--require=./fail.cjs"] });
  expect(run.exitCode, run.all).toBe(0);

  const { all, exitCode } = await check("--under=thrown");
  expect(all).toContain("NO VERDICT, run failed: a bug in the run");
  expect(all).toMatch(/^report: .*index.html$/m);
  expect(exitCode).toBe(2);
});

test.each([
  ["--connect=a:1 --nemesis=pause-one", "it needs --pause and --resume"],
  ["--connect=a:1 --stop=x", '"stop" and "start" are needed together'],
  ["--containers=a", "--containers needs --connect"],
  ["--peer=etcd", "--peer takes"],
])("%s is refused with a sentence", async (args, sentence) => {
  expect(await faults(...args.split(" "))).toMatchObject({
    exitCode: 2,
    all: expect.stringContaining(sentence),
  });
});

const EXAMPLE = /```jsonl\n(.*?)```/s.exec(
  readFileSync(inCheckout("docs/history-format.md"), "utf8"),
)![1]!;

test.each([
  ["the documented example", EXAMPLE, 1, "verdict: violation of read after sync"],
  [
    "the example without its sync",
    EXAMPLE.replace('"sync","args":{"path":"/a"}', '"exists","args":{"path":"/"}'),
    0,
    "verdict: valid",
  ],
  [
    "an unknown error",
    EXAMPLE.replace("NONODE", "NoNode"),
    2,
    ":7: field err: expected the name of an error",
  ],
  [
    "a clock that goes back",
    EXAMPLE.replace('"t":40', '"t":25'),
    2,
    ":5: field t: expected a time of 30 or later",
  ],
  ["a history of Jepsen", "0 :invoke :read nil\n", 2, "add --model register"],
  ["an empty file", "", 2, "expected a history"],
])("the verdict on %s", async (_, text, exitCode, sentence) => {
  writeFileSync(join(folder, "history"), text);
  expect(await check("history")).toMatchObject({
    exitCode,
    all: expect.stringContaining(sentence),
  });
});

test("the demo ends in the report of a violation, which the list of all runs links to", async () => {
  const out = join(folder, "demo");
  const { stdout, exitCode } = await execa(
    "node",
    [inCheckout("scripts/mutants/demo-main.ts"), `--out=${out}`],
    { reject: false },
  );
  expect(stdout).toContain("verdict: violation of linearizable writes");
  expect(exitCode).toBe(0);

  const [, link] = /<a href="(.*?)"/.exec(readFileSync(join(out, "all-runs.html"), "utf8"))!;
  const page = readFileSync(join(out, link!), "utf8");
  expect(page).toContain("<h1>Violation of linearizable writes");
  expect(stdout.match(/^VIOLATION linearizable writes: wrong version/gm)).toHaveLength(1);

  // The violation links to the replay of the servers' traces.
  expect(page).toMatch(/<a href="charts.html#at=\d+&amp;server=\d">/);
  expect(readFileSync(join(out, link!, "../charts.html"), "utf8")).toContain('id="recording"');
  expect(page).toContain('<a href="statecharts/index.html#');

  // The copy with the bug is gone, but the run remembers its build.
  const replay = await execa("node", [
    inCheckout("scripts/replay/main.ts"),
    join(out, link!, "../.."),
  ]);
  expect(replay.stdout).toMatch(/identical effects.*The wrong step.*made the transaction/s);
});
