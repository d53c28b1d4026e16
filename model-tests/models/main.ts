/**
 * `npm run check -- models`: runs searches and prints a verdict for each. A search is a model with
 * its bounds, named `family/subject`; searches.ts lists them all. It visits every state
 * within the bounds, and checks the model's properties in each.
 */
import { EVERYTHING, parseShard } from "../../harness/shard.ts";
import {
  atLeast,
  commandLine,
  integer,
  type OptionsOf,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { explore, type Progress } from "../model-checker/explorer.ts";
import type { Model } from "../model-checker/model.ts";
import { randomWalks } from "../model-checker/random-walk.ts";
import {
  detailLines,
  formatCount,
  type Report,
  summaryLine,
  verdictOf,
} from "../model-checker/report.ts";
import type { Search } from "../model-checker/search.ts";
import {
  counterexamplePrinter,
  DIAGRAMS_HELP,
  type ShowCounterexample,
} from "../model-checker/show-counterexample.ts";
import { familyOf, searchesOf } from "./searches.ts";
import { searchesInTurn } from "./turns.ts";

const command = commandLine(
  "npm run check -- models",
  `Searches the states of models and checks their properties. Ends with a line per search: bounds,
  states, time, verdict.

  Exit code: 0 all hold, 1 a property failed or a search is incomplete, 2 wrong usage.`,
)
  .argument("[names...]", "searches or families of searches; default: all quick searches")
  .option("--list", "show the names")
  .option("--shard <n/of>", "only the searches that have their turn in this shard", parseShard)
  .option("--long", "the long searches of the named families too")
  .option("--property <name>", "check only this invariant or goal, even if another one fails first")
  .option("--seconds <n>", "stop a search, incomplete, after this time", atLeast(0))
  .option("--walks <n>", "do random walks instead of a search", integer(1))
  .option("--seed <n>", "seed of the walks", integer(0), 1)
  .option("--steps <n>", "maximum length of a walk", integer(1), 200)
  .option("--diagrams <dir>", DIAGRAMS_HELP);

async function main(names: readonly string[], options: OptionsOf<typeof command>): Promise<number> {
  if (options.list) {
    const rows = (await searchesOf()).map(({ name, length, bounds }) => [name, length, bounds]);
    for (const line of formatTable(rows)) print(line);
    return 0;
  }

  const show = await counterexamplePrinter(options.diagrams);
  const known = await searchesOf(names.length === 0 ? undefined : names.map(familyOf));
  const chosen = known.filter((search) => isChosen(search, names, options.long === true));
  if (chosen.length === 0) {
    throw new UsageError(`No search is named ${names.join(" ")}; --list shows the names.`);
  }

  const { property, shard = EVERYTHING } = options;
  const due = searchesInTurn(chosen, shard);
  const searches = property === undefined ? due : due.map((one) => checkingOnly(property, one));

  if (options.walks !== undefined) {
    const walk = { walks: options.walks, seed: options.seed, maxSteps: options.steps };
    let allPassed = true;
    for (const search of searches) {
      const passed = await walkThrough(search, walk, show);
      allPassed &&= passed;
    }
    return allPassed ? 0 : 1;
  }

  const limits = options.seconds === undefined ? {} : { maxSeconds: options.seconds };
  const lines: string[] = [];
  let allPassed = true;

  for (const search of searches) {
    const done = await run(search, limits, show);
    lines.push(done.line);
    allPassed &&= done.asExpected;
  }

  print("");
  for (const line of lines) print(line);
  return allPassed ? 0 : 1;
}

/** The same search with one property. Its `load` throws a UsageError if the model lacks that. */
function checkingOnly(property: string, search: Search): Search {
  const isWanted = ({ name }: { readonly name: string }) => name === property;

  const load = async (): Promise<Model<unknown>> => {
    const model = await search.load();
    const { always, neverStep, sometimes, reachable } = model.properties;

    const all = [...always, ...neverStep, ...sometimes, ...reachable];
    if (!all.some(isWanted)) {
      const names = all.map(({ name }) => name).join(", ");
      throw new UsageError(`${search.name} has no property ${property}. It has: ${names}.`);
    }

    const properties = {
      always: always.filter(isWanted),
      neverStep: neverStep.filter(isWanted),
      sometimes: sometimes.filter(isWanted),
      reachable: reachable.filter(isWanted),
    };
    return { ...model, properties };
  };
  return { ...search, load };
}

/** Runs one search and prints its details. Returns its line of the summary, and its coverage. */
async function run(search: Search, limits: { maxSeconds?: number }, show: ShowCounterexample) {
  const model = await search.load();
  const cpu = process.cpuUsage();
  print(`${search.name}: ${search.bounds}`);

  const depth = search.maxDepth === undefined ? {} : { maxDepth: search.maxDepth };
  const options = {
    ...limits,
    ...depth,
    symmetry: search.symmetry ?? false,
    onProgress: showProgress,
  };
  const report = explore(model, options);
  for (const line of detailLines(report)) print(line);

  // CPU time, since elapsed time is meaningless on a busy machine.
  const { user, system } = process.cpuUsage(cpu);
  const cpuSeconds = (user + system) / 1e6;
  print(
    `  ${cpuSeconds.toFixed(1)} s of CPU, ` +
      `${formatCount(report.generated / cpuSeconds)} generated states per second of it`,
  );

  for (const violation of report.violations) {
    show(search.name, model, violation);
  }

  const { verdict, asExpected } = judged(report, search);
  return {
    line: summaryLine(report, search.name, search.bounds, verdict),
    asExpected,
  };
}

/** A search with a maximum depth passes if it has come that far. */
function judged(report: Report, { maxDepth }: Search): { verdict: string; asExpected: boolean } {
  const verdict = verdictOf(report);
  if (verdict === "incomplete" && report.depth === maxDepth) {
    return { verdict: `holds to depth ${maxDepth}`, asExpected: true };
  }
  return { verdict, asExpected: verdict === "holds" };
}

/** Takes random walks through a model that is too large to search. Returns whether all held. */
async function walkThrough(
  search: Search,
  walk: { walks: number; seed: number; maxSteps: number },
  show: ShowCounterexample,
): Promise<boolean> {
  const model = await search.load();
  const { walks, steps, seconds, sometimes, violation } = randomWalks(model, walk);

  const reached = sometimes.filter((goal) => goal.reached).length;
  if (violation !== null) show(search.name, model, violation);
  print(
    `${search.name}: ${formatCount(walks)} walks, ${formatCount(steps)} steps, ` +
      `${seconds.toFixed(1)} s, seed ${walk.seed}; ` +
      `${reached} of ${sometimes.length} goals reached; ` +
      `${violation === null ? "nothing failed" : "violated"}`,
  );
  return violation === null;
}

/** A long search runs only if it is named in full, or with --long. */
function isChosen(search: Search, names: readonly string[], long: boolean): boolean {
  if (names.includes(search.name)) return true;
  return (
    (names.length === 0 || names.includes(familyOf(search.name))) &&
    (long || search.length === "quick")
  );
}

const PROGRESS_INTERVAL_SECONDS = 10;
let lastProgressSeconds = 0;

function showProgress(progress: Progress): void {
  // The difference is negative when the next search has begun, whose time starts at 0.
  const sinceLastSeconds = progress.seconds - lastProgressSeconds;
  if (sinceLastSeconds > 0 && sinceLastSeconds < PROGRESS_INTERVAL_SECONDS) return;
  lastProgressSeconds = progress.seconds;

  const { depth, distinct, generated, queue, seconds } = progress;
  print(
    `  depth ${depth}  distinct ${formatCount(distinct)}  ` +
      `generated ${formatCount(generated)}  queue ${formatCount(queue)}  ${seconds.toFixed(0)} s`,
  );
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

await runTool(command, main);
