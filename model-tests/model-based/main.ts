/**
 * `npm run check -- model-based`: checks that the server's and the client's objects behave as their
 * charts say. It generates paths through each chart (cover.ts), replays them on the real objects
 * (replay.ts), and reports which transitions were taken. See docs/model-based-tests.md.
 */
import { writeFileSync } from "node:fs";
import { Argument } from "@commander-js/extra-typings";
import {
  commandLine,
  integer,
  type OptionsOf,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { formatRow } from "../../src/cli/table.ts";
import { type ChartResult, chartResult, listingErrors } from "./chart-result.ts";
import { CHARTS_UNDER_TEST, type ChartUnderTest } from "./charts-under-test.ts";
import { type Covered, type CoverOptions, cover } from "./cover.ts";
import { formatPath, PathFinder, type ReplayedPath } from "./path-text.ts";
import type { Setting } from "./setting.ts";
import { UNTAKEN } from "./untaken.ts";

const command = commandLine(
  "npm run check -- model-based",
  `Generates paths through the statecharts, makes the real objects follow them, and compares each
  step with the chart. Prints the coverage of each chart, and why a transition is not taken. All
  charts take about five minutes. See docs/model-based-tests.md.

  Exit code: 0 all is well; 1 an object differs from its chart, a setting has too few pairs, or the
  transitions that were not taken are not exactly those in model-tests/model-based/untaken.ts.`,
)
  .addArgument(
    new Argument("[charts...]", "only these charts").choices(
      CHARTS_UNDER_TEST.map(({ machine }) => machine.id),
    ),
  )
  .option(
    "--show <name>",
    'print the shortest paths to an event, a state or a transition ("STATE EVENT") as steps',
  )
  .option("--setting <name>", "only this setting of the chart")
  .option("--path <number>", "print this path of the setting as steps", integer(1))
  .option("--missed", "list the pairs of transitions that were not taken, by reason")
  .option(
    "--json <file>",
    "write how often each transition was taken: {chart: {transition: count}}",
  );

type Options = OptionsOf<typeof command>;

const HEADINGS = ["chart", "real object", "transitions", "not taken", "pairs", "paths", "result"];
const WIDTHS = [19, 19, 11, 9, 5, 6];

/** One fault usually spoils many paths, so only the first few of a chart are printed. */
const MAX_MISMATCHES = 3;

const PATHS_PER_REDRAW = 50;
const CLEAR_LINE = "\r\x1b[K";

const say = (line = ""): void => void process.stdout.write(`${line}\n`);

const sayRow = (row: readonly string[]): void =>
  say(formatRow(row, WIDTHS, { right: [2, 3, 4, 5] }));

function main(ids: readonly string[], options: Options): Promise<number> {
  const charts = selectCharts(ids, options.setting);
  if (options.path !== undefined) return showPath(charts, options.path);
  if (options.show !== undefined) return showPathsTo(charts, options.show);
  return reportCoverage(charts, options);
}

function selectCharts(ids: readonly string[], settingName: string | undefined): ChartUnderTest[] {
  const charts = CHARTS_UNDER_TEST.filter(
    ({ machine }) => ids.length === 0 || ids.includes(machine.id),
  );
  if (settingName === undefined) return charts;

  const [chart] = charts;
  if (chart === undefined || charts.length > 1) throw new UsageError("--setting needs one chart.");

  const settings = chart.settings.filter(({ name }) => name === settingName);
  if (settings.length === 0) {
    const names = chart.settings.map(({ name }) => `"${name}"`).join(", ");
    throw new UsageError(`The settings of ${chart.machine.id} are ${names}.`);
  }
  return [{ ...chart, settings }];
}

/** Replays the paths of all settings of a chart. A terminal shows how far that has come. */
async function coverChart(chart: ChartUnderTest, options: CoverOptions = {}): Promise<Covered[]> {
  const { machine, settings } = chart;
  const showProgress = (text: string): void => {
    if (process.stderr.isTTY) process.stderr.write(`${CLEAR_LINE}${text}`);
  };

  const coverSetting = (setting: Setting, index: number): Promise<Covered> => {
    const place = `${machine.id}, setting ${index + 1} of ${settings.length}`;
    const onPath = (path: ReplayedPath): void => {
      if (path.number % PATHS_PER_REDRAW === 1) showProgress(`${place}: path ${path.number}`);
      options.onPath?.(path);
    };
    return cover(machine, setting, { ...options, onPath });
  };

  const covered: Covered[] = [];
  for (const [index, setting] of settings.entries()) {
    covered.push(await coverSetting(setting, index));
  }
  showProgress("");
  return covered;
}

// ---- the coverage

async function reportCoverage(
  charts: readonly ChartUnderTest[],
  { setting, missed, json }: Options,
): Promise<number> {
  // One setting takes only a part of the transitions, so it cannot be compared with the list.
  const hasAllSettings = setting === undefined;
  const results = new Map<string, ChartResult>();
  const missedPairs: string[] = [];
  const failures: string[] = [];

  sayRow(HEADINGS);
  for (const chart of charts) {
    const { id } = chart.machine;
    const covered = await coverChart(chart);
    const result = chartResult(covered);
    results.set(id, result);
    if (missed) missedPairs.push(...describeMissed(chart, covered));

    // A mismatch ends its path early, so transitions behind it may be missing for that reason.
    const { mismatches } = result;
    const errors = hasAllSettings && mismatches.length === 0 ? listingErrors(id, result) : [];
    const lostPairs = mismatches.length === 0 ? describeTooFewPairs(chart, covered) : [];
    failures.push(...mismatches.slice(0, MAX_MISMATCHES), ...errors, ...lostPairs);

    let verdict = "ok";
    if (lostPairs.length > 0) verdict = "too few pairs";
    if (errors.length > 0) verdict = "untaken.ts is wrong";
    if (mismatches.length > 0) verdict = `mismatches: ${mismatches.length}`;
    sayRow([id, chart.object, ...figuresOf([result]), verdict]);
  }
  if (charts.length > 1) sayRow(["all", "", ...figuresOf([...results.values()])]);

  if (hasAllSettings) printReasons(results);
  for (const paragraph of [...missedPairs, ...failures]) say(`\n${paragraph}`);

  if (json !== undefined) writeCounts(json, results);
  return failures.length === 0 ? 0 : 1;
}

/** A sentence for each setting whose paths have become poorer than they were. */
function describeTooFewPairs(chart: ChartUnderTest, covered: readonly Covered[]): string[] {
  return chart.settings.flatMap(({ name, minPairs }, index) => {
    const { size } = covered[index]!.pairs;
    if (size >= minPairs) return [];
    return `${chart.machine.id}, ${name}: paths take ${size} pairs, but minPairs is ${minPairs}.`;
  });
}

/** The numeric columns of the table, added up over these charts. */
function figuresOf(results: readonly ChartResult[]): string[] {
  const sum = (of: (result: ChartResult) => number): number =>
    results.reduce((total, result) => total + of(result), 0);

  const transitions = sum(({ counts }) => counts.size);
  const untaken = sum((result) => result.untaken.length);
  const others = [untaken, sum(({ pairs }) => pairs), sum(({ paths }) => paths)];
  return [`${transitions - untaken} / ${transitions}`, ...others.map(String)];
}

function printReasons(results: ReadonlyMap<string, ChartResult>): void {
  for (const [id, { untaken }] of results) {
    const reasons = Object.entries(UNTAKEN[id] ?? {}).filter(([key]) => untaken.includes(key));
    if (reasons.length === 0) continue;

    say(`\nNot taken in ${id}:`);
    for (const [reason, keys] of byReason(reasons)) {
      for (const key of keys) say(`  ${key.trim()}`);
      say(`      ${reason}`);
    }
  }
}

/** One paragraph for each setting that has missed pairs of transitions. */
function describeMissed(chart: ChartUnderTest, covered: readonly Covered[]): string[] {
  return covered.flatMap(({ missed }, index) => {
    if (missed.size === 0) return [];

    const lines = [`Pairs not taken in ${chart.machine.id}, "${chart.settings[index]?.name}":`];
    for (const [reason, pairs] of byReason(missed)) {
      lines.push(`  ${reason}:`, ...pairs.map((pair) => `    ${pair}`));
    }
    return [lines.join("\n")];
  });
}

function byReason(reasons: Iterable<readonly [string, string]>): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const [key, reason] of reasons) groups.set(reason, [...(groups.get(reason) ?? []), key]);
  return groups;
}

function writeCounts(file: string, results: ReadonlyMap<string, ChartResult>): void {
  const charts = [...results].map(([id, { counts }]) => [id, Object.fromEntries(counts)]);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(charts), null, 1)}\n`);
}

// ---- paths as steps

async function showPathsTo(charts: readonly ChartUnderTest[], name: string): Promise<number> {
  const paragraphs: string[] = [];
  const mismatches: string[] = [];

  for (const chart of charts) {
    const finder = new PathFinder(name);
    const covered = await coverChart(chart, { onPath: (path) => finder.consider(path) });
    mismatches.push(...chartResult(covered).mismatches.slice(0, MAX_MISMATCHES));

    for (const [key, path] of finder.found) {
      paragraphs.push(`Transition ${key.trim()}\n${formatPath(path)}`);
    }
  }

  if (paragraphs.length + mismatches.length === 0) {
    throw new UsageError(`No path takes an event or a transition, or enters a state, "${name}".`);
  }
  say([...paragraphs, ...mismatches].join("\n\n"));
  return mismatches.length === 0 ? 0 : 1;
}

/** Each path depends on what the earlier ones have found, so these are replayed first. */
async function showPath(charts: readonly ChartUnderTest[], number: number): Promise<number> {
  const [chart] = charts;
  if (chart === undefined || charts.length > 1 || chart.settings.length > 1) {
    throw new UsageError("--path needs one chart and its --setting.");
  }

  const paths: ReplayedPath[] = [];
  const onPath = (path: ReplayedPath): void => {
    if (path.number === number) paths.push(path);
  };
  const [covered] = await coverChart(chart, { lastPath: number, onPath });

  const [path] = paths;
  if (path === undefined) throw new UsageError(`This setting has only ${covered?.paths} paths.`);
  say(formatPath(path));
  return path.steps.every(({ mismatch }) => mismatch === null) ? 0 : 1;
}

await runTool(command, main);
