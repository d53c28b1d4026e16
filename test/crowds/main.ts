/**
 * `npm run check -- crowds`: checks that a crowd of well-behaved clients does no harm, and that no
 * client is affected by the expensive requests of another.
 *
 * cases.ts has the cases, run-case.ts runs one on real servers, and verdict.ts judges it.
 */

import { Option } from "@commander-js/extra-typings";
import { apacheClassPath } from "../../harness/processes/installed.ts";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { type Case, MAX_WAIT_MS } from "./case.ts";
import { caseOfSeed, findCase, NAMED_CASES } from "./cases.ts";
import { range } from "./costs/cost.ts";
import { COSTS } from "./costs/index.ts";
import { runCase } from "./run-case.ts";
import { findHarm, summarize } from "./verdict.ts";

const COMMAND = "npm run check -- crowds";

const command = commandLine(
  COMMAND,
  `Starts real servers, and lets a crowd of up to 10,000 well-behaved clients act at the same
  moment. A crowd has a name, or is drawn from a seed. In other named cases, one client or one peer
  sends expensive requests. Meanwhile bystanders read, write, ping and connect at each server.

  A case fails on an election, a lost session, a needless disconnection, a server that ends, or
  memory above the limit, which is 512 MB for a crowd. It also fails if a server works for more than
  ${MAX_WAIT_MS} ms while a bystander waits, or for longer than the case's own budget.

  Without names and without --runs, all named cases run. That takes 20 minutes.

  Exit code: 0 no case did harm, 1 some case did, 2 wrong usage.`,
)
  .argument("[names...]", "the cases to run; seed-7 is the crowd that is drawn from the seed 7")
  .option("--runs <n>", "also draw this many crowds", integer(1))
  .option("--from <seed>", "the seed of the first drawn crowd", integer(0), 1)
  .option("--named", "run all named cases, also together with --runs")
  .option("--list", "only describe the cases, and give the reasons for special budgets")
  .addOption(
    new Option("--peer <system>", "the servers to test; zookeeper needs ZOOKEEPER_HOME")
      .choices(["zoetrope", "zookeeper"])
      .default("zoetrope"),
  )
  .option("--logs", "print the servers' logs");

const MEANING_OF_WAITS = {
  zoetrope: "A wait is the CPU time of the server's main thread until a bystander is answered.",
  zookeeper:
    "A wait is the CPU time of all threads of the JVM until a bystander is answered, but at\n" +
    "most the real time. With the compiler and the garbage collector, it is an upper bound.",
};

await runTool(command, async (names, { runs = 0, from, named, list, peer, logs }) => {
  const takesAllNamed = named || (names.length === 0 && runs === 0);
  const cases = [
    ...(takesAllNamed ? NAMED_CASES : []),
    ...names.map(caseNamed),
    ...range(runs).map((index) => caseOfSeed(from + index)),
  ];
  if (list) {
    printCases(cases);
    return 0;
  }

  if (peer === "zookeeper" && apacheClassPath === null) {
    throw new UsageError("Apache ZooKeeper is missing: export ZOOKEEPER_HOME=$(.ci/fetch-apache)");
  }
  print(MEANING_OF_WAITS[peer]);

  const failed: string[] = [];
  for (const [index, testCase] of cases.entries()) {
    print(`\n[${index + 1}/${cases.length}] ${testCase.name}: ${testCase.what}`);
    const outcome = await runCase(testCase, peer === "zookeeper" ? "apache" : "zoetrope");
    if (logs) print(outcome.logs);

    const harm = findHarm(testCase, outcome.observation);
    const figures = `${outcome.seconds.toFixed(1)} s; ${summarize(testCase, outcome.observation)}`;
    print(`${harm.length === 0 ? "ok  " : "FAIL"}  ${figures}`);
    if (harm.length === 0) continue;

    failed.push(testCase.name);
    const replay = `${COMMAND} ${testCase.name}${peer === "zookeeper" ? " --peer zookeeper" : ""}`;
    for (const sentence of [...harm, `To run it again: ${replay}`]) print(`      ${sentence}`);
  }

  print(failed.length === 0 ? "\nNo case did harm." : `\nFailed: ${failed.join(" ")}`);
  return failed.length === 0 ? 0 : 1;
});

function caseNamed(name: string): Case {
  const found = findCase(name);
  if (found === undefined) throw new UsageError(`There is no case ${name}. See --list.`);
  return found;
}

function printCases(cases: readonly Case[]): void {
  const rows: string[][] = [];
  for (const { name, what } of cases) {
    rows.push([name, what]);

    const budget = COSTS.find((cost) => cost.name === name)?.budget;
    if (budget !== undefined) rows.push(["", `may take ${budget.ms} ms: ${budget.because}`]);
  }
  print(formatTable(rows).join("\n"));
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
