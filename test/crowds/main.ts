/**
 * `npm run check -- crowds`: checks that a crowd of well-behaved clients does no harm, and that no
 * client is affected by the expensive requests of another.
 *
 * cases.ts has the cases, run-case.ts runs one on real servers, and verdict.ts judges it.
 */

import { straceLacks } from "../../harness/processes/disk/strace.ts";
import { peerOption, type System, systemOf } from "../../harness/processes/system.ts";
import { commandLine, integer, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { BYSTANDER_TIMEOUT_MS, type Case, MAX_WAIT_MS } from "./case.ts";
import { caseOfSeed, findCase, NAMED_CASES } from "./cases.ts";
import { range } from "./costs/cost.ts";
import { runCase } from "./run-case.ts";
import { judge, summarize, type Verdict } from "./verdict.ts";

const COMMAND = "npm run check -- crowds";

const command = commandLine(
  COMMAND,
  `Starts real servers, and lets a burst (a "crowd") of up to 10,000 well-behaved clients act
  together. A crowd has a name, or comes from a seed. In other named cases, one client or one peer
  sends expensive requests. Meanwhile bystanders read, write, ping and connect at each server.

  A case fails on an election, a lost session, an unexpected disconnection or rejection, a missing
  response or event, a server that exits, or memory above the limit, which is 512 MB for a crowd. It
  also fails if a bystander waits for two thirds of its session timeout (${MAX_WAIT_MS} ms), or
  for ${BYSTANDER_TIMEOUT_MS} ms for a new session.

  Besides ok and FAIL, there are three results that do not fail the check. KNOWN: the case did only
  the harm of a known bug, which --list describes. UNJUDGED: in two attempts, the machine was so
  overloaded that it may have caused the harm. OVERSIZED: a random crowd needs longer timeouts than
  its clients have, according to the sizing guide. It has cost time, connections, sessions or a
  leader, but all responses were correct, and all servers have recovered.

  Without names and without --runs, all named cases run. That takes 25 minutes.

  Exit code: 0 no case failed, 1 some case failed or none gave a verdict, 2 wrong usage.`,
)
  .argument("[names...]", "the cases to run; seed-7 is the crowd generated from the seed 7")
  .option("--runs <n>", "also run this many random crowds", integer(1))
  .option("--from <seed>", "the seed of the first random crowd", integer(0), 1)
  .option("--named", "run all named cases, also together with --runs")
  .option("--list", "only describe the cases, and their known bugs")
  .addOption(peerOption())
  .option("--logs", "print the servers' logs");

const MEANING_OF_WAITS = {
  zoetrope: "A wait is the CPU time of the server's main thread until a bystander gets a response.",
  apache:
    "A wait is the CPU time of all threads of the JVM until a bystander gets a response, but at\n" +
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

  const system = systemOf({ peer });
  const lack = cases.some(({ syncMs }) => syncMs !== undefined) ? straceLacks() : null;
  if (lack !== null) throw new UsageError(`A case with a slow disk needs strace, but ${lack}.`);

  print(MEANING_OF_WAITS[system.kind]);

  const namesByResult: Record<Verdict["result"], string[]> = {
    ok: [],
    KNOWN: [],
    OVERSIZED: [],
    UNJUDGED: [],
    FAIL: [],
  };
  for (const [index, testCase] of cases.entries()) {
    print(`\n[${index + 1}/${cases.length}] ${testCase.name}: ${testCase.what}`);

    let result = await attempt(testCase, system, { logs });
    if (result === "UNJUDGED") result = await attempt(testCase, system, { logs });
    namesByResult[result].push(testCase.name);
  }

  const {
    ok,
    KNOWN: known,
    OVERSIZED: oversized,
    UNJUDGED: unjudged,
    FAIL: failed,
  } = namesByResult;
  print(`\n${ok.length} of ${cases.length} cases did no harm.`);
  if (known.length > 0) print(`Showed a known bug: ${known.join(" ")}`);
  if (oversized.length > 0) print(`Too large for their timeouts: ${oversized.join(" ")}`);
  if (unjudged.length > 0) print(`Not checked, on an overloaded machine: ${unjudged.join(" ")}`);
  if (failed.length > 0) print(`Failed: ${failed.join(" ")}`);

  return failed.length > 0 || unjudged.length === cases.length ? 1 : 0;
});

/** Runs the case once, and prints its verdict. */
async function attempt(
  testCase: Case,
  system: System,
  { logs }: { readonly logs: boolean | undefined },
): Promise<Verdict["result"]> {
  const outcome = await runCase(testCase, system);
  if (logs) print(outcome.observation.logs);

  const knownBug = system.kind === "apache" ? undefined : testCase.knownBug;
  const { result, harm } = judge({ ...testCase, knownBug }, outcome.observation);
  const figures = `${outcome.seconds.toFixed(1)} s; ${summarize(testCase, outcome.observation)}`;
  print(`${result.padEnd(4)}  ${figures}`);

  // Whether a known bug shows depends on the speed of the machine, so it does not have to.
  const notes = [...harm];
  if (knownBug !== undefined) {
    notes.push(`Known bug${result === "ok" ? ", which did not show" : ""}: ${knownBug.what}`);
  }
  if (result !== "ok") {
    notes.push(`To run it again: ${COMMAND} ${[testCase.name, ...system.args].join(" ")}`);
  }
  for (const note of notes) print(`      ${note}`);

  return result;
}

function caseNamed(name: string): Case {
  const found = findCase(name);
  if (found === undefined) throw new UsageError(`There is no case ${name}. See --list.`);
  return found;
}

function printCases(cases: readonly Case[]): void {
  const rows: string[][] = [];
  for (const { name, what, knownBug, isOversized } of cases) {
    rows.push([name, what]);
    if (isOversized) rows.push(["", "Oversized: only safety and recovery are checked."]);
    if (knownBug !== undefined) rows.push(["", `Known bug: ${knownBug.what}`]);
  }
  print(formatTable(rows).join("\n"));
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
