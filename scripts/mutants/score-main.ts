/**
 * `npm run mutation-score`: which share of mechanical changes to the protocol's code do our
 * checks notice?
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
 * A mutant that makes a check take so many times as long, and so much longer, is killed by it, as
 * an endless loop is.
 */
const SLOWER = 4;
const LONGER_MS = 25_000;

const command = commandLine(
  "npm run mutation-score --",
  `Draws a random sample of Stryker's mutants that compile, in spec, replication, requests, sessions and persistence. Runs them against the
  generated checks (simulator, paths, searches), and the survivors against the tests. It takes an hour or more, saves its
  work in runs/mutation-SEED, and goes on from there when it is called again.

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

const Progress = S.Struct({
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
   * By id, if not 0. A mutant that fails only together with others of its team goes to the next
   * team.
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
  // These compare the charts with their pictures, so they kill a changed chart without judging it.
  const isPicture = (test: string) => Number(test.startsWith("scripts/"));
  const stages = [
    [...generatedChecks(simulated).keys()],
    tests.toSorted((a, b) => isPicture(a) - isPicture(b)).map((test) => `tests ${test}`),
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
        progress.checks[check] = await cull(progress, check, run, runner, slowest * 1000);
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
 * Notes the living mutants that the check kills. Returns false if the check does not pass without
 * mutants.
 */
async function cull(
  progress: Progress,
  check: string,
  run: Run,
  runner: GeneratedRunner,
  slowestMs: number,
) {
  const { sample, killers, reached, teams } = progress;
  const isEarly = (id: string) => Number(runner.atLoad.includes(id));
  const ids = sample.map(({ id }) => id).sort((a, b) => isEarly(b) - isEarly(a));
  const living = (team: number) =>
    ids.filter((id) => !(id in killers) && (teams[id] ?? 0) === team);
  const together = await run(living(0), slowestMs);
  const sound = together.passed ? together : await run([], slowestMs);
  if (!sound.passed) {
    runner.keep(0);
    return false;
  }
  const fails = async (pool: readonly string[]) =>
    pool.length > 0 && !(await run(pool, SLOWER * sound.ms + LONGER_MS)).passed;
  const kills = async (id: string): Promise<boolean> => {
    if (id in killers) return true;
    // A test with real timers can fail by chance.
    if (!(await fails([id])) || (check.startsWith("tests ") && !(await fails([id])))) return false;
    // An earlier mutant may have damaged the state of a warm process.
    if (!check.startsWith("tests ") && !isEarly(id) && !(await run([], slowestMs)).passed) {
      runner.keep(0);
      if (!(await fails([id]))) return false;
    }
    killers[id] ??= check;
    console.log(
      `${Object.keys(killers).length} ${check} kills ` +
        `${describe(sample.find((it) => it.id === id)!)}`,
    );
    return true;
  };

  const fresh = ids.filter((id) => sound.reached.includes(id) && !reached.includes(id));
  reached.push(...fresh);
  // Half of the mutants die in the first check that reaches them, which makes pools useless there.
  if (!together.passed) for (const id of fresh) await kills(id);
  for (let team = together.passed ? 1 : 0; team <= Math.max(0, ...Object.values(teams)); team++) {
    const suspects = () => living(team).filter((id) => sound.reached.includes(id));
    for (let pool = suspects(); await fails(pool); pool = suspects()) {
      // Looks for the shortest beginning of the pool that fails. A warm process serves all that
      // have every early mutant.
      const early = pool.filter(isEarly).length;
      let passing = 0;
      let failing = pool.length;
      while (failing - passing > 1) {
        const length = passing < early && early < failing ? early : (passing + failing) >> 1;
        if (await fails(pool.slice(0, length))) {
          failing = length;
        } else {
          passing = length;
        }
      }
      if (!(await kills(pool[passing]!))) teams[pool[passing]!] = team + 1;
    }
  }
  return true;
}

function describe({ file, line, original, replacement }: Mutant): string {
  const short = (code: string) => code.replaceAll(/\s+/g, " ").slice(0, 60);
  return `${file}:${line} \`${short(original)}\` → \`${short(replacement)}\``;
}

function scoreOf({ population, sample, checks, reached, killers }: Progress): string {
  const survivors = sample.filter(({ id }) => !(id in killers));
  const killedBy = (kind: string) =>
    Object.values(killers).filter((check) => check.startsWith(kind)).length;
  const share = (count: number) => `${count} (${Math.round((100 * count) / sample.length)} %)`;
  const [simulator, paths, search, tests] = ["simulator", "paths", "search", "tests"].map(killedBy);
  return [
    "Checks that are too slow, or fail in the instrumented copy:",
    ...Object.keys(checks).flatMap((check) => (checks[check] ? [] : [`  ${check}`])),
    "Survivors:",
    ...survivors
      .map((it) => `  ${describe(it)}${reached.includes(it.id) ? "" : " (never reached)"}`)
      .sort(),
    `Of ${sample.length} mutants, drawn from ${population}, the generated checks kill ` +
      `${share(killedBy("") - tests!)}: ` +
      `simulator ${simulator}, paths ${paths}, searches ${search}.`,
    `The tests kill ${tests} more, ${killedBy("tests scripts/")} of them only by the charts' ` +
      `pictures: ${share(killedBy(""))}.`,
  ].join("\n");
}

await runTool(command, main);
