/**
 * `npm run mutation-score`: which share of mechanical changes (mutants) to the protocol's code do
 * our checks notice? A check that fails with a mutant kills it.
 *
 * Each check runs once with all living mutants on. If it fails, halving finds the mutants that make
 * it fail alone (group testing: Dorfman 1943). So every survivor has met every check. One mutant
 * can hide another, which only lowers the score.
 */
import { existsSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import * as S from "effect/Schema";
import {
  atLeast,
  commandLine,
  integer,
  type OptionsOf,
  runTool,
} from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { generatedChecks } from "./generated-checks.ts";
import { GeneratedRunner, type Run, runTest, testFiles } from "./runners.ts";
import { buildSample, Mutant } from "./sample.ts";

/**
 * A check times out after this multiple of its usual time, plus the margin. That kills the mutant,
 * as it may have caused an endless loop.
 */
const TIMEOUT_FACTOR = 4;
const TIMEOUT_MARGIN_MS = 25_000;

const command = commandLine(
  "npm run mutation-score --",
  `Draws a random sample of Stryker's mutants that compile, in spec, replication, requests, sessions
  and persistence. Runs them against the generated checks (simulator, paths, searches), and the
  survivors against the tests. It takes an hour or more, saves its work in runs/mutation-SEED, and
  goes on from there when it is called again.

  Exit code: 0 done, 2 wrong usage.`,
)
  .option("--seed <n>", "of the sample", integer(0), 1)
  .option("--size <n>", "number of mutants in a new sample", integer(1), 300)
  .option("--simulated <n>", "number of simulated runs among the checks", integer(0), 600)
  .option("--slowest <s>", "leave out the checks that take longer", atLeast(1), 90)
  .option("--only <kinds...>", "only these checks: simulator, paths, search, tests")
  .option("--no-system", "leave out the tests with processes")
  .option(
    "--processes <n>",
    "number of checks at the same time",
    integer(1),
    availableParallelism(),
  );
type Options = OptionsOf<typeof command>;

/** The work so far, which is saved after each check. */
const Progress = S.Struct({
  /** The number of all mutants, from which the sample was drawn. */
  population: S.Int,
  sample: S.Array(Mutant),

  /**
   * By name of a check that is done: false if it was left out, because it fails without mutants or
   * is too slow.
   */
  checks: S.mutable(S.Record({ key: S.String, value: S.Boolean })),

  /** The ids of the mutants whose places a check has reached. */
  reached: S.mutable(S.Array(S.String)),

  /** By id: the name of the check that has killed the mutant. */
  killers: S.mutable(S.Record({ key: S.String, value: S.String })),

  /**
   * By id: the mutant's team, if it is not 0. Only mutants of one team are switched on together. A
   * mutant that fails only together with others of its team moves to the next team.
   */
  teams: S.mutable(S.Record({ key: S.String, value: S.Int })),
});
type Progress = typeof Progress.Type;

async function main({
  seed,
  size,
  simulated,
  slowest,
  only = [""],
  system,
  processes,
}: Options): Promise<number> {
  const folder = resolve(`runs/mutation-${seed}`);
  const copy = join(folder, "checkout");
  const file = join(folder, "progress.json");
  if (!existsSync(file)) {
    rmSync(folder, { recursive: true, force: true });
    writeJsonFile(Progress, file, {
      ...(await buildSample(seed, size, copy)),
      checks: {},
      reached: [],
      killers: {},
      teams: {},
    });
  }
  const progress = readJsonFile(Progress, file);

  const tests = await testFiles(copy, ["unit", "core", "models", ...(system ? ["system"] : [])]);

  // The tests in scripts/ run last. They compare the charts with their pictures, so they kill a
  // changed chart without judging it.
  const rankOf = (test: string) => Number(test.startsWith("scripts/"));
  const stages = [
    [...generatedChecks(simulated).keys()],
    tests.toSorted((a, b) => rankOf(a) - rankOf(b)).map((test) => `tests ${test}`),
  ];

  for (const stage of stages) {
    const queue = stage
      .filter((check) => only.some((kind) => check.startsWith(kind)) && !(check in progress.checks))
      .values();

    const work = async (): Promise<void> => {
      const runner = new GeneratedRunner(copy, simulated);
      runner.atLoad = (await runner.run({ check: null, active: [] }, slowest * 1000)).reached;

      for (const check of queue) {
        const run: Run = check.startsWith("tests ")
          ? (active, withinMs) => runTest(copy, check.slice("tests ".length), active, withinMs)
          : (active, withinMs) => runner.run({ check, active }, withinMs);
        progress.checks[check] = await findKills(progress, check, run, runner, slowest * 1000);
        writeJsonFile(Progress, file, progress);
      }
      runner.keep(0);
    };
    await Promise.all(Array.from({ length: processes }, work));
  }

  console.log(scoreOf(progress));
  return 0;
}

/**
 * Records which living mutants the check kills. Returns false if the check does not pass without
 * mutants.
 */
async function findKills(
  progress: Progress,
  check: string,
  run: Run,
  runner: GeneratedRunner,
  slowestMs: number,
) {
  const { sample, killers, reached, teams } = progress;
  const isTest = check.startsWith("tests ");

  // An early mutant is in code that runs when a module is loaded. The early ones come first.
  const isEarly = (id: string) => runner.atLoad.includes(id);
  const ids = sample.map(({ id }) => id).sort((a, b) => Number(isEarly(b)) - Number(isEarly(a)));
  const living = (team: number) =>
    ids.filter((id) => !(id in killers) && (teams[id] ?? 0) === team);

  // A run that passes shows how long the check takes, and which mutants it reaches.
  const together = await run(living(0), slowestMs);
  const passingRun = together.passed ? together : await run([], slowestMs);
  if (!passingRun.passed) {
    runner.keep(0);
    return false;
  }

  const timeoutMs = TIMEOUT_FACTOR * passingRun.ms + TIMEOUT_MARGIN_MS;
  const fails = async (pool: readonly string[]) =>
    pool.length > 0 && !(await run(pool, timeoutMs)).passed;

  /** Tries one mutant alone, and returns whether it is dead afterwards. */
  const tryToKill = async (id: string): Promise<boolean> => {
    if (id in killers) return true;
    if (!(await fails([id]))) return false;

    // A test with real timers can fail by chance, so it must fail twice.
    if (isTest && !(await fails([id]))) return false;

    // An earlier mutant may have damaged the state of a warm process.
    if (!isTest && !isEarly(id) && !(await run([], slowestMs)).passed) {
      runner.keep(0);
      if (!(await fails([id]))) return false;
    }

    killers[id] ??= check;
    const mutant = sample.find((candidate) => candidate.id === id)!;
    console.log(`${Object.keys(killers).length} ${check} kills ${describe(mutant)}`);
    return true;
  };

  // Half of the mutants die in the first check that reaches them, which makes pools useless there.
  const newlyReached = ids.filter((id) => passingRun.reached.includes(id) && !reached.includes(id));
  reached.push(...newlyReached);
  if (!together.passed) {
    for (const id of newlyReached) await tryToKill(id);
  }

  // Each team loses one mutant after the other, until the check passes with the rest.
  for (let team = together.passed ? 1 : 0; team <= Math.max(0, ...Object.values(teams)); team++) {
    const suspects = () => living(team).filter((id) => passingRun.reached.includes(id));
    for (let pool = suspects(); await fails(pool); pool = suspects()) {
      const culprit = await findCulprit(pool, pool.filter(isEarly).length, fails);
      const isKilled = await tryToKill(culprit);
      if (!isKilled) teams[culprit] = team + 1;
    }
  }
  return true;
}

/**
 * Bisects a pool that fails, and returns the last mutant of its shortest prefix that fails.
 *
 * The pool begins with `earlyCount` mutants that act when modules are loaded. The first cut is made
 * after them, because all longer prefixes can share one warm process.
 */
async function findCulprit(
  pool: readonly string[],
  earlyCount: number,
  fails: (pool: readonly string[]) => Promise<boolean>,
): Promise<string> {
  let passing = 0;
  let failing = pool.length;

  while (failing - passing > 1) {
    const canCutAfterEarly = passing < earlyCount && earlyCount < failing;
    const length = canCutAfterEarly ? earlyCount : (passing + failing) >> 1;
    if (await fails(pool.slice(0, length))) {
      failing = length;
    } else {
      passing = length;
    }
  }
  return pool[passing]!;
}

function describe({ file, line, original, replacement }: Mutant): string {
  const short = (code: string) => code.replaceAll(/\s+/g, " ").slice(0, 60);
  return `${file}:${line} \`${short(original)}\` → \`${short(replacement)}\``;
}

/** The final report: the checks that were left out, the survivors, and the score. */
function scoreOf({ population, sample, checks, reached, killers }: Progress): string {
  const leftOut = Object.keys(checks).filter((check) => !checks[check]);
  const survivors = sample
    .filter(({ id }) => !(id in killers))
    .map((mutant) => describe(mutant) + (reached.includes(mutant.id) ? "" : " (never reached)"));

  const killedBy = (kind: string) =>
    Object.values(killers).filter((check) => check.startsWith(kind)).length;
  const killed = Object.keys(killers).length;
  const share = (count: number) => `${count} (${Math.round((100 * count) / sample.length)} %)`;

  return [
    "Checks that are too slow, or fail in the instrumented copy:",
    ...leftOut.map((check) => `  ${check}`),
    "Survivors:",
    ...survivors.sort().map((survivor) => `  ${survivor}`),
    `Of ${sample.length} mutants, drawn from ${population}, ` +
      `the generated checks kill ${share(killed - killedBy("tests"))}: ` +
      `simulator ${killedBy("simulator")}, paths ${killedBy("paths")}, ` +
      `searches ${killedBy("search")}.`,
    `The tests kill ${killedBy("tests")} more, ` +
      `${killedBy("tests scripts/")} of them only by the charts' pictures: ${share(killed)}.`,
  ].join("\n");
}

await runTool(command, main);
