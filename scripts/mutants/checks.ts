/**
 * Runs one of the project's checks on a copy of the checkout that has a planted bug (a mutant), and
 * reads the verdict from its output. The mutant counts as killed only if the check names a
 * violation, not if the check merely crashes.
 */
import { readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { execaNode } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { HANG_MS } from "../../harness/processes/until.ts";
import { scheduleOf } from "../../model-tests/simulator/generate.ts";
import { Schedule } from "../../model-tests/simulator/schedule.ts";
import { simulate } from "../../model-tests/simulator/simulate.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import type { SourceMutant } from "./catalog.ts";
import { KILLING_SCHEDULES } from "./killing-schedules.ts";

export interface Trial {
  /** A checkout with the mutant. */
  readonly directory: string;
  readonly mutant: SourceMutant;

  /** The options for `npm run check -- simulator`. */
  readonly options: readonly string[];

  /** The absolute path of a directory in which a search writes the page of its counterexample. */
  readonly diagrams?: string | undefined;
}

export const SIMULATE = "model-tests/simulator/main.ts";
export const FAULTS = "linearizability/faults/main.ts";
const OPERATORS = "model-tests/operators/main.ts";

/** A mutant can cause an endless loop. No check takes this long otherwise. */
const TIMEOUT_MS = 30 * 60_000;

/**
 * Runs a program, and returns all its output.
 * @throws Error if the program could not run its check, or did not end
 */
async function outputOf(
  cwd: string,
  main: string,
  options: readonly string[],
  env = {},
): Promise<string> {
  const { all, exitCode } = await execaNode(main, options, {
    cwd,
    all: true,
    reject: false,
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
    env: { ...env, ZOETROPE_SKIP_BUILD: "1", NO_COLOR: "1" },
  });

  // Node ends its report of an uncaught error with its version.
  if ((exitCode !== 0 && exitCode !== 1) || /^Node\.js v\d/m.test(all)) throw new Error(all);
  return all;
}

/**
 * Returns what the check reports; null if the mutant survives.
 * @param check `simulator`, `changed`, `operators`, `faults`, `proof`, `test FILE NAME`,
 * `crowds CASE`, or the name of a search or of a family of the check `models`
 */
export async function killedBy(check: string, trial: Trial): Promise<string | null> {
  if (check === "simulator") return runSimulator(trial);
  if (check === "changed") return runChanged(trial);
  if (check === "operators") return runOperators(trial);
  if (check === "faults") return runFaults(trial);
  if (check === "proof") return runProof(trial);
  if (check.startsWith("crowds ")) return runCrowd(trial, check.slice("crowds ".length));

  const [, file, name = ""] = /^test (\S+) ?(.*)/.exec(check) ?? [];
  return file === undefined ? runSearch(trial, check) : runTest(trial, file, name);
}

/** Returns the property that the model checker finds violated. */
async function runSearch(
  { directory, mutant, diagrams }: Trial,
  search: string,
): Promise<string | null> {
  const property = search === mutant.check ? mutant.breaks : undefined;
  const text = await outputOf(directory, "model-tests/models/main.ts", [
    search,
    ...(property === undefined ? [] : [`--property=${property}`]),
    ...(diagrams === undefined ? [] : [`--diagrams=${diagrams}`]),
  ]);

  // A search is vacuous if it is complete, and has never reached one of its goals.
  if (property !== undefined && / vacuous$/m.test(text)) return `never: ${property}`;
  if (!/ violated$/m.test(text)) return null;

  return /: "?(.+?)"? (?:fails after|happens in|cannot be reached)/.exec(text)?.[1] ?? "violated";
}

/**
 * Returns what the counterexample of the proof breaks. A claim that is only unproved is no kill.
 */
async function runProof({ directory }: Trial): Promise<string | null> {
  const text = await outputOf(directory, "model-tests/proof/main.ts", ["--quick"]);
  return /^ +(?:But|This breaks|breaks) +(.+?)(?: for .*|\.)$/m.exec(text)?.[1] ?? null;
}

/** Returns the rule that a sequence of an operator's work violates, and its seed. */
async function runOperators({ directory, options }: Trial): Promise<string | null> {
  const from = options.filter((option) => option.startsWith("--from="));
  const text = await outputOf(directory, OPERATORS, ["--runs=300", ...from]);
  const [, rule, seed] = /^Violation: (\w+).*^replay: .* --seed (\d+)/ms.exec(text) ?? [];
  if (rule === undefined) return null;

  // The violation is due to the mutant only if the same sequence passes on the unchanged code.
  const control = await outputOf(inCheckout("."), OPERATORS, [`--seed=${seed}`]);
  if (control.includes("replay:")) {
    throw new Error(`This sequence fails without the mutant too:\n${text}`);
  }

  return `${rule}; seed ${seed}`;
}

/** Returns the first harm that a case of the check `crowds` reports. */
async function runCrowd({ directory }: Trial, name: string): Promise<string | null> {
  const text = await outputOf(directory, "test/crowds/main.ts", [name]);
  return /^FAIL.*\n +(.*)/m.exec(text)?.[1] ?? null;
}

/** Returns the start of the message with which a test fails. */
async function runTest(trial: Trial, file: string, name: string): Promise<string | null> {
  const { directory } = trial;

  // The cache knows modules by their content, so only the mutant's files are compiled again.
  const cache = [
    "--experimental.fsModuleCache",
    `--experimental.fsModuleCachePath=${join(directory, "build", "vitest-cache")}`,
  ];

  // Some mutants make a test hang, which need not cost its usual ten minutes.
  const limit = `--testTimeout=${HANG_MS}`;
  const args = ["run", "--bail=1", limit, ...cache, file, "-t", name];

  // A mutant may need any of the seeds, so the test takes all of them.
  const env = { AVAILABILITY_SEEDS: "6", TEST_SHARD: "1/1" };
  const text = await outputOf(directory, "node_modules/vitest/vitest.mjs", args, env);
  if (!/ Tests .*(passed|failed)/.test(text)) throw new Error(`No test has run:\n${text}`);
  if (!/ Tests .*failed/.test(text)) return null;

  // A slow machine can cause a timeout too.
  const control = { ...trial, directory: inCheckout(".") };
  const needsControl = text.includes("Test timed out") && directory !== control.directory;
  if (needsControl && (await runTest(control, file, name)) !== null) {
    throw new Error(`${file} fails without the mutant too.`);
  }

  return /^\w*Error: (.{0,60})/m.exec(text)?.[1] ?? "failed";
}

/** How many other delays are tried with the steps that have once killed a mutant. */
const RETIMED_RUNS = 60;

/**
 * Returns the rule that a simulated run violates, with the cost of finding it and its seed. A
 * change of the server shifts all delays of a run, but its steps are still the best place to look.
 * So a saved schedule is tried first, unless the options name a first seed.
 */
async function runSimulator({ directory, mutant, options }: Trial): Promise<string | null> {
  const saved = KILLING_SCHEDULES.get(mutant.name);
  if (saved !== undefined && !options.some((option) => option.startsWith("--from="))) {
    const file = join(directory, "killing-schedule.json");
    writeJsonFile(Schedule, file, saved);

    const retimed = [`--like=${file}`, `--from=${saved.seed}`, `--runs=${RETIMED_RUNS}`];
    const finding = await search(directory, retimed, (seed) => ({ ...saved, seed }));
    if (finding !== null) return `${finding} of its saved schedule`;
  }

  return search(directory, options, scheduleOf);
}

/** @param scheduleOfSeed gives the schedule of a seed under these options */
async function search(
  directory: string,
  options: readonly string[],
  scheduleOfSeed: (seed: number) => Schedule,
): Promise<string | null> {
  const text = await outputOf(directory, SIMULATE, ["--threads=1", "--no-explain", ...options]);
  const [, rule, seed] = /^VIOLATION of (.*?)$.*replay: .* --seed (\d+)/ms.exec(text) ?? [];
  if (rule === undefined) return null;

  // The violation is due to the mutant only if the same run passes on the unchanged code.
  if (await failsUnchanged(scheduleOfSeed(Number(seed)))) {
    throw new Error(`This run fails without the mutant too:\n${text}`);
  }

  const cost = /^(.* CPU seconds).* failed$/m.exec(text)![1];
  return `${rule}; ${cost}; seed ${seed}`;
}

/**
 * Returns the first thing that `npm run simulate -- --changed` finds: a failing test, a violation,
 * or a difference. The copy must be a repository.
 */
async function runChanged(trial: Trial): Promise<string | null> {
  const { directory, options } = trial;
  const args = ["--refactoring", "--threads=1", "--no-explain", ...options];
  const text = await outputOf(directory, SIMULATE, args);

  // The command itself repeats a failing run without the mutant, but not a failing test.
  const test = /^A test next to the change FAILS: npx vitest run (\S+)/m.exec(text)?.[1];
  const control = { ...trial, directory: inCheckout(".") };
  if (test !== undefined && (await runTest(control, test, "")) !== null) {
    throw new Error(`${test} fails without the mutant too.`);
  }

  const findings = [
    /^A test next to the change FAILS: npx vitest run (.*)/m,
    /^VIOLATION of (.*)/m,
    /^DIFFERENCE from HEAD: (.*)/m,
    /^(Only log messages differ)/m,
  ].flatMap((pattern) => pattern.exec(text)?.[1] ?? []);

  const cost = text.match(/^.* runs in .* CPU seconds/gm)?.at(-1);
  return findings.length === 0 ? null : [...findings, cost].join("; ");
}

/** The simulator allows a thread only one run at a time, so each waits for the one before it. */
let lastControlRun: Promise<unknown> = Promise.resolve();

/** Simulates a run in this process, which has no mutant. A new one would take ten times as long. */
async function failsUnchanged(schedule: Schedule): Promise<boolean> {
  const outcome = lastControlRun.then(() => simulate(schedule));
  lastControlRun = outcome.catch(() => {});
  return (await outcome).failures.length > 0;
}

/** The options of `npm run faults` for the run in which a mutant shows. */
export function faultRunOf({ faults }: SourceMutant): string[] {
  const { workloads = ["register"], nemesis = "kill-leader", seed = 1 } = faults ?? {};
  return [
    `--workload=${workloads}`,
    `--nemesis=${nemesis}`,
    `--seed=${seed}`,
    `--seconds=${nemesis === "none" ? 14 : 34}`,
    "--servers=3",
  ];
}

/** A seed does not repeat the timing of real processes, so a bug need not show in every run. */
const MAX_FAULT_RUNS = 4;

/**
 * Injects faults into real processes. Returns an expected property that their history violates.
 * @throws Error if the runs violate only other properties, which may not be due to the mutant
 */
async function runFaults(trial: Trial): Promise<string | null> {
  const expected = new RegExp(`^(${trial.mutant.faults?.breaks.join("|") ?? "[A-Z]\\d+"}) `);
  const violated = new Set<string>();

  for (let run = 1; run <= MAX_FAULT_RUNS; run++) {
    for (const property of await violationsOfFaultRun(trial)) violated.add(property);

    const found = [...violated].find((property) => expected.test(property));
    if (found !== undefined) return `${found}; in run ${run}`;
  }

  if (violated.size > 0) throw new Error(`The runs violate only: ${[...violated].join("; ")}`);
  return null;
}

async function violationsOfFaultRun({ directory, mutant }: Trial): Promise<string[]> {
  // The checker must not find the run of an earlier mutant.
  rmSync(join(directory, "runs"), { recursive: true, force: true });
  await outputOf(directory, FAULTS, faultRunOf(mutant));

  // The checker uses parts of the server, so it must not have the mutant.
  // Its verdict "unknown" has the exit code 2, and only means that this run has not shown the bug.
  const checker = inCheckout("linearizability/main.ts");
  const { stdout: text } = await execaNode(checker, [`--under=${directory}/runs`], {
    reject: false,
  });
  const [, page] = /^report: (.*)\nverdict: violation/m.exec(text) ?? [];
  if (page === undefined) return [];

  const report = readFileSync(join(dirname(page), "report.json"), "utf8");
  return Array.from(report.matchAll(/"property": "(.*)"/g), ([, property]) => property!);
}
