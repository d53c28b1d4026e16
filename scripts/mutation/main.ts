/**
 * `npm run tool -- mutation-score`: which share of mechanical changes to the protocol's code do our checks notice?
 *
 * Each check runs once with all living mutants on. If it fails, halving finds the mutants that make it fail alone (group
 * testing: Dorfman 1943). So every survivor has met every check. One mutant can hide another, which only lowers the score.
 */
import { existsSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import * as S from "effect/Schema";
import { atLeast, commandLine, integer, type OptionsOf, runTool } from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { generatedChecks } from "./generated-checks.ts";
import { GeneratedRunner, type Run, runTest, testFiles } from "./runners.ts";
import { buildSample, Mutant } from "./sample.ts";

/** A mutant that makes a check take so many times as long, and so much longer, is killed by it, as an endless loop is. */
const [SLOWER, LONGER_MS] = [4, 25_000];

const command = commandLine(
  "npm run tool -- mutation-score",
  `Draws a random sample of Stryker's mutants in spec, replication, requests, sessions and persistence. Runs them against the
  generated checks (simulator, paths, searches), and the survivors against the tests. It takes an hour or more, saves its
  work in runs/mutation-SEED, and goes on from there when it is called again.

  Exit code: 0 done, 2 wrong usage.`,
)
  .option("--seed <n>", "of the sample", integer(0), 1)
  .option("--size <n>", "number of mutants in a new sample", integer(1), 300)
  .option("--simulated <n>", "number of simulated runs among the checks", integer(0), 300)
  .option("--slowest <s>", "leave out the checks that take longer", atLeast(1), 90)
  .option("--no-system", "leave out the tests with processes")
  .option("--processes <n>", "number of checks at the same time", integer(1), availableParallelism());
type Options = OptionsOf<typeof command>;

const Progress = S.Struct({
  population: S.Int,
  sample: S.Array(Mutant),
  /** By name of a check that is done: false if it was left out, because it fails without mutants or is too slow. */
  checks: S.mutable(S.Record({ key: S.String, value: S.Boolean })),
  /** The ids of the mutants whose places a check has reached. */
  reached: S.mutable(S.Array(S.String)),
  /** By id: the name of the check that has killed the mutant. */
  killers: S.mutable(S.Record({ key: S.String, value: S.String })),
});
type Progress = typeof Progress.Type;

async function main({ seed, size, simulated, slowest, system, processes }: Options): Promise<number> {
  const folder = resolve(`runs/mutation-${seed}`);
  const [copy, file] = [join(folder, "checkout"), join(folder, "progress.json")];
  if (!existsSync(file)) {
    rmSync(folder, { recursive: true, force: true });
    writeJsonFile(Progress, file, { ...(await buildSample(seed, size, copy)), checks: {}, reached: [], killers: {} });
  }
  const progress = readJsonFile(Progress, file);
  const tests = await testFiles(copy, ["unit", "models", ...(system ? ["system"] : [])]);
  // These compare the charts with their pictures, so they kill a changed chart without judging it.
  const isPicture = (test: string) => Number(test.startsWith("scripts/"));
  const stages = [
    [...generatedChecks(simulated).keys()],
    tests.toSorted((a, b) => isPicture(a) - isPicture(b)).map((test) => `tests ${test}`),
  ];
  for (const stage of stages) {
    const queue = stage.filter((check) => !(check in progress.checks)).values();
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

/** Notes the living mutants that the check kills. Returns false if the check does not pass without mutants. */
async function cull(progress: Progress, check: string, run: Run, runner: GeneratedRunner, slowestMs: number) {
  const { sample, killers, reached } = progress;
  const living = (ids: readonly string[]) => ids.filter((id) => !(id in killers));
  const all = living(sample.map(({ id }) => id));
  const together = await run(all, slowestMs);
  const sound = together.passed ? together : await run([], slowestMs);
  if (!sound.passed) {
    runner.keep(0);
    return false;
  }
  const fails = async (ids: readonly string[]) => !(await run(ids, SLOWER * sound.ms + LONGER_MS)).passed;
  /** Returns whether the mutants make the check fail together. `doFail`: this is known already. */
  const halve = async (pool: readonly string[], doFail = false): Promise<boolean> => {
    const ids = living(pool);
    if (ids.length === 0) return false;
    // A mutant is never called killed by inference.
    if ((!doFail || ids.length === 1) && !(await fails(ids))) return false;
    if (ids.length > 1) {
      const [early, late] = [true, false].map((is) => ids.filter((id) => runner.atLoad.includes(id) === is));
      const first = early!.length > 0 && late!.length > 0 ? late! : ids.slice(0, ids.length >> 1);
      await halve(
        ids.filter((id) => !first.includes(id)),
        !(await halve(first)),
      );
    } else if (!check.startsWith("tests ") && !runner.atLoad.includes(ids[0]!) && (await fails([]))) {
      // An earlier mutant has damaged the state of the warm process.
      runner.keep(0);
      if (await fails(ids)) kill(ids[0]!);
    } else kill(ids[0]!);
    return true;
  };
  const kill = (id: string): void => {
    killers[id] ??= check;
    console.log(`${Object.keys(killers).length} ${check} kills ${describe(sample.find((it) => it.id === id)!)}`);
  };

  const suspects = all.filter((id) => sound.reached.includes(id));
  // Half of the mutants die in the first check that reaches them, which makes pools useless there.
  const [known, fresh] = [true, false].map((is) => suspects.filter((id) => reached.includes(id) === is));
  reached.push(...fresh!);
  if (together.passed) return true;
  for (const id of fresh!) await halve([id]);
  await halve(known!, fresh!.length === 0);
  return true;
}

function describe({ file, line, original, replacement }: Mutant): string {
  const short = (code: string) => code.replaceAll(/\s+/g, " ").slice(0, 60);
  return `${file}:${line} \`${short(original)}\` → \`${short(replacement)}\``;
}

function scoreOf({ population, sample, checks, reached, killers }: Progress): string {
  const survivors = sample.filter(({ id }) => !(id in killers));
  const killedBy = (kind: string) => Object.values(killers).filter((check) => check.startsWith(kind)).length;
  const share = (count: number) => `${count} (${Math.round((100 * count) / sample.length)} %)`;
  const [simulator, paths, search, tests] = ["simulator", "paths", "search", "tests"].map(killedBy);
  return [
    "Checks that are too slow, or fail in the instrumented copy:",
    ...Object.keys(checks).flatMap((check) => (checks[check] ? [] : [`  ${check}`])),
    "Survivors:",
    ...survivors.map((it) => `  ${describe(it)}${reached.includes(it.id) ? "" : " (never reached)"}`).sort(),
    `Of ${sample.length} mutants, drawn from ${population}, the generated checks kill ${share(killedBy("") - tests!)}: simulator ${simulator}, paths ${paths}, searches ${search}.`,
    `The tests kill ${tests} more, ${killedBy("tests scripts/")} of them only by the charts' pictures. In all: ${share(killedBy(""))}.`,
  ].join("\n");
}

await runTool(command, main);
