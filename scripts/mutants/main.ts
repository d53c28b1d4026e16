/**
 * `npm run check -- mutants`: tests the checks. It plants one known bug (a mutant) after the other
 * in a copy of the checkout, and prints whether the check that should notice the bug kills it, and
 * at what cost.
 */
import { existsSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, resolve } from "node:path";
import { Option } from "@commander-js/extra-typings";
import { ensureBuilt } from "../../harness/checkout.ts";
import { EVERYTHING, parseShard, shardOf } from "../../harness/shard.ts";
import {
  atLeast,
  commandLine,
  integer,
  type OptionsOf,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { quoted } from "../../src/common/untrusted-text.ts";
import { GROUPS, mutantsOf, type SourceMutant } from "./catalog.ts";
import { killedBy } from "./checks.ts";
import { MutantCheckout, validateMutant } from "./mutant-checkout.ts";
import { Scoring } from "./score.ts";
import { firstSuites, shortSuites } from "./suites.ts";
import { cpuSecondsSoFar, measurements, record, TABLE_PAGE } from "./table.ts";

const command = commandLine(
  "npm run check -- mutants",
  `Plants bugs in a copy of the source, one at a time, and runs on each the check that must kill it.
  Prints a line for each: verdict, check, seconds, mutant, finding. A file of your own has a JSON
  array of {"name", "file", "before", "after"}, or, as NAME.jsonl, one such object per line.

  Exit code: 0 all were killed, 1 one has survived, 2 wrong usage.`,
)
  .argument("[sources...]", "files, or our groups", GROUPS)
  .option("--only <texts...>", "only the mutants whose names or checks contain one of these")
  .option(
    "--check <names...>",
    "runs these checks instead of each mutant's own: simulator, operators, faults, proof, " +
      'changed (npm run simulate -- --changed), "test FILE NAME", "crowds CASE", or a search of ' +
      "npm run check -- models",
  )
  .option("--seconds <n>", "CPU time of the simulator for each mutant", atLeast(1), 120)
  .option(
    "--from <n>",
    "the simulator's first seed (default: one that has killed the mutant " +
      "before, or else a random one)",
    integer(0),
  )
  .option(
    "--diagrams <dir>",
    "write a page into this directory for each counterexample of a search",
  )
  .option(
    "--record",
    `enter the results in the table of ${TABLE_PAGE}; ` +
      "this runs one mutant at a time, and counts CPU seconds (needs Linux)",
  )
  .addOption(
    new Option("--table", "run the checks that this table has for each mutant, and record them")
      .conflicts("check")
      .implies({ record: true }),
  )
  .option("--jobs <n>", "number of mutants at the same time", integer(1), availableParallelism())
  .option("--shard <n/of>", "only this shard of the mutants, such as 2/4", parseShard)
  .optionsGroup("To measure the mutation score:")
  .option(
    "--draw <file>",
    "run nothing, but write a random sample of Stryker's mutants of spec and src/server into " +
      "this file, such as sample.jsonl",
  )
  .option("--draw-seed <n>", "seed of that sample", integer(0), 1)
  .option("--draw-size <n>", "number of mutants in it", integer(1), 100)
  .addOption(
    new Option(
      "--score <file>",
      "run all short checks instead of each mutant's own, and write the mutants into this file, " +
        "each with the check that has killed it; 100 mutants take about a CPU hour",
    ).conflicts(["check", "record", "table", "from", "diagrams", "draw"]),
  );
type Options = OptionsOf<typeof command>;

/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

async function main(sources: readonly string[], options: Options): Promise<number> {
  if (options.draw !== undefined) return writeSample(options.draw, options);

  const { only = [""], shard = EVERYTHING } = options;
  const isChosen = ({ name, check = "simulator" }: SourceMutant) =>
    only.some((text) => name.includes(text) || check.includes(text));
  const chosen = sources
    .flatMap(mutantsOf)
    .filter((mutant) => isChosen(mutant) && checksOf(mutant, options).length > 0);
  if (chosen.length === 0) throw new UsageError("There is no such mutant.");

  // A mutant that no longer fits the source is reported before any check has taken its time.
  for (const mutant of chosen) validateMutant(mutant);
  const mutants = shardOf(chosen, shard);

  // A copy cannot build. A test that failed there for want of a page would count as a kill.
  ensureBuilt("pages");

  // A normal exit lets each copy remove its directory.
  process.once("SIGINT", () => process.exit(INTERRUPTED));

  if (options.score !== undefined) return measureScore(mutants, options.score, options.jobs);

  // Each worker has its own copy, and takes the next mutant from the shared iterator.
  const queue = mutants.values();
  const survivors = new Set(mutants);
  const withGit = mutants.some((mutant) => checksOf(mutant, options).includes("changed"));
  const work = async (): Promise<void> => {
    const copy = new MutantCheckout({ withGit });
    for (const mutant of queue) {
      for (const check of checksOf(mutant, options)) {
        if (await kills(check, mutant, copy, options)) survivors.delete(mutant);
      }
    }
  };

  // The CPU time of checks that run together cannot be told apart.
  const workers = options.record ? 1 : Math.min(options.jobs, mutants.length);
  await Promise.all(Array.from({ length: workers }, work));

  console.log(`${mutants.length - survivors.size} of ${mutants.length} mutants are killed.`);
  return survivors.size === 0 ? 0 : 1;
}

async function writeSample(file: string, { drawSeed, drawSize }: Options): Promise<number> {
  if (!file.endsWith(".jsonl")) throw new UsageError("The name of the file must end in .jsonl.");

  // Stryker is slow to load.
  console.error("Listing all mutants.");
  const { drawMutants } = await import("./draw.ts");
  const { sample, population } = await drawMutants(drawSeed, drawSize);
  writeLines(file, sample);

  console.log(`${sample.length} of ${population} mutants are drawn. To run them:`);
  console.log(`npm run check -- mutants ${quoted(file)} --score results.jsonl`);
  return 0;
}

async function measureScore(
  mutants: readonly SourceMutant[],
  file: string,
  jobs: number,
): Promise<number> {
  // A wrong path must not cost the results of an hour.
  writeLines(file, []);

  const copies = Array.from({ length: jobs }, () => new MutantCheckout());
  const scoring = new Scoring(mutants, copies, console.log);
  await scoring.tryEach(firstSuites);
  await scoring.trySuites(await shortSuites());

  const { kills, survivors, brokenSuites } = scoring;
  writeLines(
    file,
    mutants.map((mutant) => ({ ...mutant, ...(kills.get(mutant) ?? { killedBy: null }) })),
  );

  for (const { name } of survivors) console.log(`SURVIVED\t${name}`);
  for (const name of brokenSuites)
    console.log(`Not counted, since it fails without a mutant: ${name}`);
  console.log(`${kills.size} of ${mutants.length} mutants are killed. The results are in ${file}.`);
  return survivors.length === 0 ? 0 : 1;
}

function writeLines(file: string, values: readonly object[]): void {
  if (!existsSync(dirname(file))) throw new UsageError(`There is no directory ${dirname(file)}.`);
  writeFileSync(file, values.map((value) => `${JSON.stringify(value)}\n`).join(""));
}

/** The checks to run on this mutant. */
function checksOf(mutant: SourceMutant, { table, check }: Options): readonly string[] {
  if (!table) return check ?? [mutant.check ?? "simulator"];

  return measurements()
    .filter((measured) => measured.mutant === mutant.name)
    .map((measured) => measured.check);
}

/** Runs one check on one mutant, and prints its line. Returns whether the mutant was killed. */
async function kills(
  check: string,
  mutant: SourceMutant,
  copy: MutantCheckout,
  { seconds, from = mutant.seed, diagrams, record: records }: Options,
): Promise<boolean> {
  const trial = {
    directory: copy.directory,
    mutant,
    options: [`--seconds=${seconds}`, ...(from === undefined ? [] : [`--from=${from}`])],
    diagrams: diagrams && resolve(diagrams),
  };

  const clock = records ? cpuSecondsSoFar : () => performance.now() / 1000;
  const startSeconds = clock();
  const finding = await copy
    .with(mutant, () => killedBy(check, trial))
    .catch((error: Error) => error);
  const tookSeconds = Number((clock() - startSeconds).toFixed(1));

  const verdict = verdictOf(finding);
  console.log([verdict, check, tookSeconds, mutant.name, finding ?? ""].join("\t"));

  if (records && !(finding instanceof Error)) {
    record({ mutant: mutant.name, check, cpuSeconds: tookSeconds, finding });
  }
  return verdict === "killed";
}

/** @param finding what the check has reported, null if nothing, or the error that stopped it */
function verdictOf(finding: string | Error | null): "killed" | "SURVIVED" | "NO VERDICT" {
  if (finding === null) return "SURVIVED";
  return finding instanceof Error ? "NO VERDICT" : "killed";
}

await runTool(command, main);
