/**
 * `npm run check:model`: explores models and reports the results. With `--mutants` it explores
 * faulty variants, each of which must be detected.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { charts } from "../../spec/charts.ts";
import {
  atLeast,
  commandLine,
  integer,
  type OptionsOf,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { LiveCoverage, summed } from "../checker/chart-coverage.ts";
import type { Check, Mutant } from "../checker/check.ts";
import type { CounterexamplePage } from "../checker/counterexample-page.tsx";
import { explore, type Progress } from "../checker/explorer.ts";
import type { FiredCounts, Model } from "../checker/model.ts";
import { printTrace } from "../checker/print-trace.ts";
import { randomWalks } from "../checker/random-walk.ts";
import { ReplayFile } from "../checker/replay-file.schema.ts";
import { detailLines, group, type Report, summaryLine, verdictOf } from "../checker/report.ts";
import { type MutantResult, runMutants } from "../checker/run-mutants.ts";
import type { Counterexample } from "../checker/trace.ts";
import { FAMILIES, killersOf } from "../suite/killers.ts";
import { CHECKS, MUTANTS } from "../suite/searches.ts";

const command = commandLine(
  "npm run check:model --",
  `Searches the states of models and checks their properties. Ends with a line per check: bounds, states, time,
  verdict.

  Exit code: 0 all as expected, 1 a property failed, a count differs or a mutant survived, 2 wrong usage.`,
)
  .argument("[names...]", "checks or families of checks; default: all quick checks")
  .option("--list", "show the names")
  .option("--except <family>", "leave out the checks of this family")
  .option("--long", "the long checks of the named families too")
  .option("--seconds <n>", "stop a check, incomplete, after this time", atLeast(0))
  .option("--walks <n>", "do random walks instead of a search", integer(1))
  .option("--seed <n>", "seed of the walks", integer(0), 1)
  .option("--steps <n>", "maximum length of a walk", integer(1), 200)
  .option(
    "--mutants",
    "run the wrong variants, each of which must be detected; " +
      "with a name (or its beginning), show the trace",
  )
  .option(
    "--coverage <file>",
    'write how often each transition was run: chart → "path EVENT#index" → count',
  )
  .option(
    "--diagrams <dir>",
    "write a replay file of each counterexample there, " +
      "and a page with its steps and the model's charts, if it has any",
  );

const MUTANT_NOTE =
  "This is a mutant's trace. Charts are shown as in production, without its change.";

async function main(names: readonly string[], options: OptionsOf<typeof command>): Promise<number> {
  if (options.list) {
    for (const line of formatTable(
      CHECKS.map(({ name, length, bounds }) => [name, length, bounds]),
    )) {
      print(line);
    }
    return 0;
  }
  const diagrams = options.diagrams === undefined ? null : await diagramsIn(options.diagrams);
  if (options.mutants) {
    const showTrace = ({ mutant, model, counterexample }: MutantResult) => {
      if (counterexample !== null) {
        show(
          model,
          counterexample,
          `${mutant.name} ${counterexample.property}`,
          diagrams,
          MUTANT_NOTE,
        );
      }
    };
    const tell = names.length > 0 || diagrams !== null ? showTrace : undefined;
    const mutants = named(MUTANTS, names);
    if (mutants.length === 0) {
      throw new UsageError(`No mutant's name begins with ${names.join(" or ")}.`);
    }
    const killed = await runMutants(mutants, print, tell);
    const sound = names.length > 0 || tellKillers(killed);
    return sound && killed.size === mutants.length ? 0 : 1;
  }

  const checks = CHECKS.filter(
    (check) => isChosen(check, names, options.long === true) && familyOf(check) !== options.except,
  );
  if (checks.length === 0) {
    throw new UsageError(`No check is named ${names.join(" ")}; --list shows the names.`);
  }
  if (options.walks !== undefined) {
    const walk = { walks: options.walks, seed: options.seed, maxSteps: options.steps };
    let sound = true;
    for (const check of checks) sound = (await walkThrough(check, walk, diagrams)) && sound;
    return sound ? 0 : 1;
  }
  const limits = options.seconds === undefined ? {} : { maxSeconds: options.seconds };
  const lines: string[] = [];
  let sound = true;
  let counts: FiredCounts = {};
  for (const check of checks) {
    const live = new LiveCoverage(charts.map(({ machine }) => machine));
    const done = await live.during(() => run(check, limits, diagrams));
    lines.push(done.line);
    sound = sound && done.asExpected;
    // Models that run their own charts also count hot events.
    counts = summed(counts, { ...live.counts, ...done.counts });
  }
  if (options.coverage !== undefined) {
    writeFileSync(options.coverage, `${JSON.stringify(counts, null, 1)}\n`);
  }
  print("");
  for (const line of lines) print(line);
  return sound ? 0 : 1;
}

/** Returns true if every invariant has detected a mutant or has a reason. */
function tellKillers(killed: ReadonlySet<Mutant>): boolean {
  const { lines, bare } = killersOf(FAMILIES, (mutant) => killed.has(mutant));
  print("");
  for (const line of lines) print(line);
  print(
    bare.length === 0
      ? `all ${lines.length} invariants accounted for`
      : `no mutant offends ${bare.join(", ")}`,
  );
  return bare.length === 0;
}

async function run(check: Check, limits: { maxSeconds?: number }, diagrams: Diagrams | null) {
  const model = await check.load();
  const cpu = process.cpuUsage();
  print(`${check.name}: ${check.bounds}`);
  const depth = check.maxDepth === undefined ? {} : { maxDepth: check.maxDepth };
  const options = {
    ...limits,
    ...depth,
    symmetry: check.symmetry ?? false,
    onProgress: showProgress,
  };
  const report = explore(model, options);
  for (const line of detailLines(report)) print(line);
  // CPU time, since elapsed time is meaningless on a busy machine.
  const { user, system } = process.cpuUsage(cpu);
  const cpuSeconds = (user + system) / 1e6;
  print(
    `  ${cpuSeconds.toFixed(1)} s of CPU, ` +
      `${group(report.generated / cpuSeconds)} generated states per second of it`,
  );
  for (const violation of report.violations) {
    show(model, violation, `${check.name} ${violation.property}`, diagrams);
  }
  const { verdict, asExpected } = judged(report, check);
  return {
    line: summaryLine(report, check.name, check.bounds, verdict),
    asExpected,
    counts: report.coverage?.counts ?? {},
  };
}

/**
 * If the expected counts are known, they decide, and goals that the bounds are too small for do not
 * matter.
 */
function judged(
  report: Report,
  { expected, maxDepth }: Check,
): { verdict: string; asExpected: boolean } {
  const verdict = verdictOf(report);
  if (verdict === "incomplete" && report.depth === maxDepth) {
    return { verdict: `holds to depth ${maxDepth}`, asExpected: true };
  }
  if (expected === undefined) return { verdict, asExpected: verdict === "holds" };
  if (verdict === "violated" || verdict === "incomplete") return { verdict, asExpected: false };
  const { distinct, generated, depth } = expected;
  const equal =
    report.distinct === distinct && report.generated === generated && report.depth === depth;
  if (equal) return { verdict: "holds, counts as TLC's", asExpected: true };
  return {
    verdict: `COUNTS DIFFER from ${group(distinct)} / ${group(generated)} / ${depth}`,
    asExpected: false,
  };
}

async function walkThrough(
  check: Check,
  walk: { walks: number; seed: number; maxSteps: number },
  diagrams: Diagrams | null,
): Promise<boolean> {
  const model = await check.load();
  const { walks, steps, seconds, sometimes, violation } = randomWalks(model, walk);
  const reached = sometimes.filter((goal) => goal.reached).length;
  if (violation !== null) show(model, violation, `${check.name} ${violation.property}`, diagrams);
  print(
    `${check.name}: ${group(walks)} walks, ${group(steps)} steps, ${seconds.toFixed(1)} s, ` +
      `seed ${walk.seed}; ${reached} of ${sometimes.length} goals reached; ` +
      `${violation === null ? "nothing failed" : "violated"}`,
  );
  return violation === null;
}

interface Diagrams {
  readonly directory: string;
  readonly page: CounterexamplePage;
}

async function diagramsIn(directory: string): Promise<Diagrams> {
  // The bundler is slow to load.
  const { counterexamplePages } = await import("../checker/counterexample-page.tsx");
  return { directory, page: await counterexamplePages() };
}

function show(
  model: Model<unknown>,
  violation: Counterexample,
  title: string,
  diagrams: Diagrams | null,
  note?: string,
): void {
  for (const line of printTrace(model, violation)) print(line);
  if (diagrams === null) return;
  const { directory, page } = diagrams;
  mkdirSync(directory, { recursive: true });
  const file = join(directory, title.replace(/[^A-Za-z0-9]+/g, "-").toLowerCase());
  writeFileSync(`${file}.html`, page(model, violation.trace, title, note));
  const actions = violation.trace
    .slice(1)
    .map(({ action }) => model.storyboard.describe(action as number).text);
  const { property, kind, ordinals } = violation;
  writeJsonFile(ReplayFile, `${file}.json`, { check: title, property, kind, ordinals, actions });
  print(`  written: ${file}.html, ${file}.json`);
}

function familyOf({ name }: Check): string {
  return name.split("/", 1)[0] as string;
}

function isChosen(check: Check, names: readonly string[], long: boolean): boolean {
  if (names.includes(check.name)) return true;
  return (
    (names.length === 0 || names.includes(familyOf(check))) && (long || check.length === "quick")
  );
}

function named<T extends { readonly name: string }>(
  items: readonly T[],
  names: readonly string[],
): T[] {
  return items.filter(
    ({ name }) => names.length === 0 || names.some((wanted) => name.startsWith(wanted)),
  );
}

let lastProgress = 0;
function showProgress(progress: Progress): void {
  if (progress.seconds - lastProgress < 10 && progress.seconds > lastProgress) return;
  lastProgress = progress.seconds;
  const { depth, distinct, generated, queue, seconds } = progress;
  print(
    `  depth ${depth}  distinct ${group(distinct)}  generated ${group(generated)}  queue ` +
      `${group(queue)}  ${seconds.toFixed(0)} s`,
  );
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

await runTool(command, main);
