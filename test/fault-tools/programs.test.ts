/** Unchanged programs as the load of a fault run, as docs/check-your-program.md describes it. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaNode } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { startEnsemble } from "../../harness/processes/ensemble.ts";
import {
  clickHouseHome,
  curatorClassPath,
  javaCompiler,
  kazooPython,
  unless,
} from "../../harness/processes/installed.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { inSession } from "../../harness/processes/survey.ts";
import { checkHistory } from "../../linearizability/checker/check-history.ts";
import { checkRun } from "../../linearizability/checker/check-run.ts";
import { programOf } from "../../linearizability/checker/run/other-evidence.ts";
import { assertRobustVerdict } from "../../linearizability/checker/self-test/incomplete-records.ts";
import { OPS } from "../../linearizability/history/operations.ts";
import { newestRuns, openRun } from "../../linearizability/history/run-folder.ts";
import { quoted } from "../../src/common/untrusted-text.ts";
import { blocksOf } from "../guide/blocks.ts";

const folder = mkdtempSync(join(tmpdir(), "zoetrope-programs-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const OPTIONS = { cwd: folder, env: { INIT_CWD: folder }, all: true, reject: false } as const;
const tool = (main: string, ...args: string[]) => execaNode(inCheckout(main), args, OPTIONS);
const faults = (out: string, ...args: string[]) =>
  tool("linearizability/faults/main.ts", `--out=${out}`, ...args);
const check = (out: string) => tool("linearizability/main.ts", `--under=${out}`);

const runIn = (out: string) => openRun(newestRuns(join(folder, out))[0]!);
const sourceFile = (name: string) => join(import.meta.dirname, "programs", name);
const source = (name: string) => quoted(sourceFile(name));

/** All three programs at once, since each run takes half a minute. */
const programs = (home: string) =>
  [
    `${kazooPython} ${source("kazoo_recipes.py")}`,
    `java -XX:TieredStopAtLevel=1 -cp ${quoted(`${curatorClassPath}:${folder}`)} CuratorRecipes`,
    `PYTHONPATH=${quoted(`${clickHouseHome}`)} python3 ${source("clickhouse_tables.py")} ${home}`,
    "wait",
  ].join(" & ");

const isInstalled =
  kazooPython !== null && curatorClassPath !== null && javaCompiler && clickHouseHome !== null;

describe.skipIf(!isInstalled)(
  `kazoo, Curator and ClickHouse${unless(isInstalled, "one of them")}`,
  () => {
    // A run lasts for a fixed time. On a busy machine, compiling could use up all of it.
    beforeAll(async () => {
      const options = ["-cp", `${curatorClassPath}`, "-d", folder];
      await execa("javac", [...options, sourceFile("CuratorRecipes.java")]);
    });

    test("get only legal answers under faults, with the servers' logs and without", async () => {
      const schedule = [
        "--nemesis=kill-leader,partition-clients",
        "--fault-seconds=3",
        "--session-seconds=40",
      ];
      const { all } = await faults("sound", `--run=${programs("a")}`, "--seconds=23", ...schedule);
      for (const name of ["kazoo", "Curator", "ClickHouse"]) {
        expect(all).toContain(`program: ${name} is at work`);
      }

      const run = runIn("sound");
      const { verdict, violations, doubts, history, experience } = checkRun(run);
      expect({ verdict, violations, doubts }).toEqual({
        verdict: "valid",
        violations: [],
        doubts: [],
      });
      expect(experience!.incidents.map(({ kind }) => kind)).toContain("disconnection");

      const { count, op } = history.operations;
      const sent = new Set([...op.subarray(0, count)].map((code) => OPS[code]));
      const wanted = ["multi", "keeperMulti", "addWatch", "auth", "getAllChildrenNumber"];
      expect([...sent]).toEqual(expect.arrayContaining(wanted));
      expect(readFileSync(run.historyFile, "utf8")).not.toContain("correct-horse-battery");

      const shared = checkHistory(
        { ...history, hasOtherWriters: true },
        { ...run.manifest, logs: null },
      );
      expect([...shared.violations, ...shared.doubts]).toEqual([]);
    });

    test("show a planted bug, which no missing field can hide unmentioned", async () => {
      const briefly = `timeout 12 sh -c ${quoted(programs("b"))}`;
      const args = ["swapped-replies", "--out=planted", `--run=${briefly}`];
      const { stdout } = await tool("scripts/mutants/demo-main.ts", ...args);
      expect(stdout).toContain("verdict: violation of");

      // The run's own final reads can meet the bug too, which would say nothing about programs.
      const run = runIn("planted");
      const { violations, history } = checkRun(run);
      const { procs } = programOf(run.folder!)!;
      const ofPrograms = violations.filter(({ ops }) =>
        procs.includes(history.operations.proc[ops[0]!]!),
      );
      expect(ofPrograms, "violations in the answers to the programs").not.toEqual([]);

      const lines = readFileSync(run.historyFile, "utf8").trimEnd().split("\n");
      const options = { ...run.manifest, logs: null, budgets: [100], diagnoses: false };
      await assertRobustVerdict(
        lines.map((line) => JSON.parse(line) as object),
        (damaged) => checkHistory(damaged, options),
        { numRuns: 3 },
      );
    });
  },
);

test("a proxy by itself records in a tree that is not empty, until Ctrl-C", async () => {
  await using ensemble = await startEnsemble({ servers: 1 });
  await inSession(ensemble.addresses, async (zk) => {
    await zk.create("/app");
    await zk.create("/app/config", "old");
  });

  const [port] = await freePorts(1);
  const proxy = faults("alone", `--connect=${ensemble.addresses}/app`, `--listen=${port}`);
  for await (const line of proxy) {
    const address = /connect string: (.*)/.exec(line)?.[1];
    if (address === undefined) continue;

    await inSession(address, async (zk) => {
      await zk.setData("/config", "new", 0);
      await inSession(ensemble.addresses, (other) => other.setData("/app/config", "unrecorded"));
      expect(String((await zk.getData("/config")).data)).toBe("unrecorded");
    });
    proxy.kill("SIGINT");
  }

  expect((await proxy).exitCode).toBe(0);
  expect((await check("alone")).all).toMatch(/verdict: valid.*what other clients may have changed/);
});

const CLI = `${quoted(inCheckout("bin/zoetrope"))} cli -server $ZOOKEEPER_CONNECT`;

test("a program that fails makes the check fail, although the servers did well", async () => {
  const program = `--run=${CLI} create /a; exit 7`;
  expect((await faults("exit", program, "--servers=1", "--nemesis=none")).exitCode).toBe(0);

  const { stdout, exitCode } = await check("exit");
  expect(stdout).toContain("1 operation: 1 ok");
  expect(stdout).toMatch(/only legal responses.\nThe program FAILED with exit code 7.$/);
  expect(exitCode).toBe(3);
});

test("a program that only connects is no evidence", async () => {
  await faults("empty", `--run=${CLI} whoami`, "--servers=1");

  const { stdout, exitCode } = await check("empty");
  expect(stdout).toContain("did not read or write any znode");
  expect(exitCode).toBe(2);
});

test("the guide's naive lock breaks under the default faults, and the corrected one passes", async () => {
  const blocks = blocksOf("../check-your-program.md", "js");
  for (const [at, name] of ["naive", "workers", "correct"].entries()) {
    writeFileSync(join(folder, `${name}.mjs`), blocks[at]!);
  }
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(inCheckout("."), join(folder, "node_modules/zoetrope"));

  const outcomeOf = async (name: string) => {
    await faults(name, `--run=node workers.mjs ./${name}.mjs`, "--seconds=45", "--seed=1");
    return (await check(name)).stdout;
  };
  const [naive, correct] = await Promise.all(["naive", "correct"].map(outcomeOf));

  expect(naive).toMatch(/no response to create \/lock.*which took effect.*The program FAILED/s);
  expect(correct).toMatch(/expired sessions +[1-9].*only legal responses.\nThe program passed/s);
});

test("a program that ends before its sessions were expired has not passed", async () => {
  await faults("short", `--run=${CLI} ls /`, "--servers=1");

  const { stdout, exitCode } = await check("short");
  expect(stdout).toContain("CANNOT TELL how the program did. It ended before the run had expired");
  expect(exitCode).toBe(2);
});

describe.skipIf(kazooPython === null)(
  `typical bugs${unless(kazooPython !== null, "kazoo")}`,
  () => {
    const outcomeOf = async (name: string, variant: string, ...args: string[]) => {
      const program = `--run=${kazooPython} ${source("typical_bugs.py")} ${name} ${variant}`;
      await faults(`${name}-${variant}`, program, ...args);
      return (await check(`${name}-${variant}`)).stdout;
    };

    // Most of a run is waiting, so they run side by side.
    test.concurrent.for([
      ["parents", "Somebody else has created /app."],
      ["cache", "The cache has not changed"],
      ["lock", "The holder of the lock has not changed"],
    ] as const)(
      "%s fails with its bug, and passes without it",
      async ([name, complaint], { expect }) => {
        const [buggy, correct] = await Promise.all([
          outcomeOf(name, "buggy", "--servers=1"),
          outcomeOf(name, "correct", "--servers=1", "--seconds=30"),
        ]);

        expect(buggy).toContain(complaint);
        expect(correct).toContain("The program passed");
      },
    );

    test.concurrent.for([
      ["stale", "stale-reads", /missed the order.*must call sync before it reads/s],
      ["fencing", "pause-program", /earlier holder has written.*send a fencing token/s],
    ] as const)(
      "%s fails under %s with advice, and passes without its bug",
      async ([name, nemesis, complaint], { expect }) => {
        const args = ["--servers=3", `--nemesis=${nemesis}`, "--seconds=20"];
        const [buggy, correct] = await Promise.all([
          outcomeOf(name, "buggy", ...args),
          outcomeOf(name, "correct", ...args),
        ]);

        expect(buggy).toMatch(complaint);
        expect(correct).toContain("The program passed");
      },
    );
  },
);

test("a program that never connects gets the verdict unknown, and advice", async () => {
  await faults("idle", "--run=true", "--servers=1");

  const { all, exitCode } = await check("idle");
  expect(all).toContain("It must take its connect string from $ZOOKEEPER_CONNECT");
  expect(exitCode).toBe(2);
});
