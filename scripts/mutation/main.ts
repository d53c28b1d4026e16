/** `npm run tool -- mutation-score`: which share of mechanical changes to the protocol's code do our checks notice? */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as S from "effect/Schema";
import { execa } from "execa";
import { CHARTS_UNDER_TEST } from "../../model-tests/conformance/paths/charts-under-test.ts";
import { CHECKS } from "../../model-tests/suite/checks.ts";
import { atLeast, commandLine, integer, type OptionsOf, runTool } from "../../src/cli/command-line.ts";
import { readJsonFile, writeJsonFile } from "../../src/cli/json-files.ts";
import { ACTIVE_MUTANT, buildSample, Mutant } from "./sample.ts";

const SEEDS_PER_CHECK = 10;
/** A mutant that makes a check take so many times as long counts as killed by it, as an endless loop would. */
const SLOWER = 10;
const LEAST_PATIENCE_MS = 60_000;
const TESTS_MS = 900_000;

const command = commandLine(
  "npm run tool -- mutation-score",
  `Draws a random sample of Stryker's mutants in spec, replication, requests, sessions and persistence. Runs each against the
  generated checks that reach it (simulator, paths, searches), and the survivors against the tests without processes.
  It takes hours, saves its work in runs/mutation-SEED, and goes on from there when it is called again.

  Exit code: 0 done, 2 wrong usage.`,
)
  .option("--seed <n>", "of the sample", integer(0), 1)
  .option("--size <n>", "number of mutants in a new sample", integer(1), 300)
  .option("--simulated <n>", "number of simulated runs among the checks", integer(0), 200)
  .option("--slowest <s>", "leave out the checks that take longer", atLeast(1), 120)
  .option("--budget <s>", "time of generated checks for each mutant", atLeast(1), 120)
  .option("--processes <n>", "number of checks at the same time", integer(1), availableParallelism());
type Options = OptionsOf<typeof command>;

const Progress = S.Struct({
  population: S.Int,
  sample: S.Array(Mutant),
  /** By name of a generated check: its duration, and how often it reaches each mutant. null: it is too slow. */
  checks: S.mutable(
    S.Record({
      key: S.String,
      value: S.NullOr(S.Struct({ ms: S.Number, hits: S.Record({ key: S.String, value: S.Number }) })),
    }),
  ),
  /** By id: the name of the generated check that has killed the mutant, "tests", or null if it has survived. */
  killers: S.mutable(S.Record({ key: S.String, value: S.NullOr(S.String) })),
});
type Progress = typeof Progress.Type;

/** The arguments of Node for each generated check, by name. */
function generatedChecks(simulated: number): Map<string, string[]> {
  const simulate = "build/linearizability/simulation/main.js --threads 1 --no-explain".split(" ");
  const firstSeeds = Array.from(
    { length: Math.ceil(simulated / SEEDS_PER_CHECK) },
    (_, at) => 1 + at * SEEDS_PER_CHECK,
  );
  return new Map([
    ...firstSeeds.map((from): [string, string[]] => [
      `simulator from ${from}`,
      [...simulate, "--from", `${from}`, "--seeds", `${SEEDS_PER_CHECK}`],
    ]),
    ...CHARTS_UNDER_TEST.map(({ machine: { id } }): [string, string[]] => [
      `paths ${id}`,
      ["build/model-tests/conformance/paths/main.js", id],
    ]),
    ...CHECKS.filter(({ length }) => length === "quick").map(({ name }): [string, string[]] => [
      `search ${name}`,
      ["build/model-tests/suite/main.js", name],
    ]),
  ]);
}

async function main(options: Options): Promise<number> {
  const folder = resolve(`runs/mutation-${options.seed}`);
  const [copy, file] = [join(folder, "checkout"), join(folder, "progress.json")];
  if (!existsSync(file)) {
    rmSync(folder, { recursive: true, force: true });
    const drawn = await buildSample(options.seed, options.size, copy);
    writeJsonFile(Progress, file, { ...drawn, checks: {}, killers: {} });
  }
  const progress = readJsonFile(Progress, file);
  const checks = generatedChecks(options.simulated);
  const node = (args: readonly string[], env: Record<string, string>, timeout: number) =>
    execa(process.execPath, args, { cwd: copy, env, timeout: Math.ceil(timeout), reject: false, all: true });
  const forEach = async <T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> => {
    const queue = items.values();
    const worker = async (): Promise<void> => {
      for (const item of queue) await work(item).then(() => writeJsonFile(Progress, file, progress));
    };
    await Promise.all(Array.from({ length: options.processes }, worker));
  };

  const hook = pathToFileURL(join(copy, "build/scripts/mutation/coverage-main.js")).href;
  const unmeasured = [...checks].filter(([name]) => !(name in progress.checks));
  await forEach(unmeasured, async ([name, args]) => {
    const counts = join(folder, encodeURIComponent(name));
    const ran = await node(["--import", hook, ...args], { MUTANT_COVERAGE: counts }, options.slowest * 1000);
    if (ran.failed && !ran.timedOut) throw new Error(`${name} fails without a mutant:\n${ran.all}`);
    progress.checks[name] = ran.timedOut ? null : { ms: ran.durationMs, hits: hitsIn(readFileSync(counts, "utf8")) };
    rmSync(counts, { force: true });
    console.log(`${name}: ${ran.timedOut ? "too slow" : `${(ran.durationMs / 1000).toFixed(0)} s`}`);
  });

  async function killerOf({ id, file }: Mutant): Promise<string | null> {
    const env = { [ACTIVE_MUTANT]: id };
    for (const [name, ms] of mostPromising(progress, id, options.budget * 1000))
      if ((await node(checks.get(name)!, env, Math.max(LEAST_PATIENCE_MS, SLOWER * ms))).failed) return name;
    for (const project of ["unit", "models"]) {
      const tests = ["node_modules/vitest/vitest.mjs", "related", "--run", "--bail=1", "--maxWorkers=1"];
      if ((await node([...tests, "--passWithNoTests", "--project", project, file], env, TESTS_MS)).failed)
        return "tests";
    }
    return null;
  }
  const untried = progress.sample.filter(({ id }) => !(id in progress.killers));
  await forEach(untried, async (mutant) => {
    progress.killers[mutant.id] = await killerOf(mutant);
    console.log(`${describe(mutant)}: ${progress.killers[mutant.id] ?? "SURVIVES"}`);
  });
  console.log(scoreOf(progress));
  return 0;
}

/** Adds up the lines that the threads of one process have written. */
function hitsIn(text: string): Record<string, number> {
  const hits: Record<string, number> = {};
  for (const line of text.trim().split("\n"))
    for (const [id, count] of Object.entries<number>(JSON.parse(line))) hits[id] = (hits[id] ?? 0) + count;
  return hits;
}

/**
 * The checks that reach a mutant, as far as the budget goes. Simulator, paths and searches take turns, and of each kind
 * those come first that reach it most often per second.
 */
function mostPromising({ checks }: Progress, id: string, budgetMs: number): [name: string, ms: number][] {
  const taken = new Map<string, number>();
  let spentMs = 0;
  return Object.entries(checks)
    .flatMap(([name, check]) => (check?.hits[id] ? [{ name, ms: check.ms, rate: check.hits[id] / check.ms }] : []))
    .sort((a, b) => b.rate - a.rate)
    .map(({ name, ms }) => {
      const kind = name.split(" ")[0]!;
      taken.set(kind, (taken.get(kind) ?? 0) + ms);
      return { name, ms, endMs: taken.get(kind)! };
    })
    .sort((a, b) => a.endMs - b.endMs)
    .filter(({ ms }) => {
      spentMs += ms;
      return spentMs - ms < budgetMs;
    })
    .map(({ name, ms }) => [name, ms]);
}

function describe({ file, line, original, replacement }: Mutant): string {
  const short = (code: string) => code.replaceAll(/\s+/g, " ").slice(0, 60);
  return `${file}:${line} \`${short(original)}\` → \`${short(replacement)}\``;
}

function scoreOf({ population, sample, killers }: Progress): string {
  const survivors = sample.filter(({ id }) => killers[id] === null);
  const byTests = sample.filter(({ id }) => killers[id] === "tests").length;
  const share = (count: number) => `${count} (${Math.round((100 * count) / sample.length)} %)`;
  return [
    "Survivors:",
    ...survivors.map((mutant) => `  ${describe(mutant)}`),
    `Of ${sample.length} mutants, drawn from ${population}, the generated checks kill ${share(sample.length - survivors.length - byTests)}, and with the tests ${share(sample.length - survivors.length)}.`,
  ].join("\n");
}

await runTool(command, main);
