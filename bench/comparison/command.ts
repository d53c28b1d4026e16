/**
 * `npm run bench` without options, or with `--against`: checks whether the working tree is slower
 * than another revision, and adds the figures to the history.
 */
import { UsageError } from "../../src/cli/command-line.ts";
import { writeJsonFile } from "../../src/cli/json-files.ts";
import { addToHistory, type PastRun, pastFigureOf, readHistory } from "../history/history.ts";
import { HAS_USAGE, NO_USAGE } from "../load/process-usage.ts";
import type { CompareOptions } from "../options.ts";
import { CHECKOUT, prepareFolder, resultFile } from "../paths.ts";
import { writeBeside } from "../report/files.ts";
import { Comparison, thisMachine } from "../results.ts";
import { type MeasuredSystem, zoetrope } from "../systems/system.ts";
import { measureAlone } from "./alone.ts";
import { type Choice, chooseRevision } from "./choice.ts";
import { compare } from "./compare.ts";
import { describeLoad, isBusy, measureFreeShare } from "./machine.ts";
import { exitCodeOf, resultText } from "./report.ts";
import { buildRevision, headOf } from "./revision.ts";
import "../../harness/pages/jsx.ts";

const NOTHING_TO_COMPARE =
  "There is nothing to compare with, because this copy has no earlier commit. To get a verdict, " +
  "use a full clone (git fetch --unshallow).";

/** What is known about a run before it begins. */
interface Run extends Omit<PastRun, "comparedWith" | "figures"> {
  /** The working tree's servers. */
  readonly now: MeasuredSystem;

  /** The file for the results. */
  readonly out: string;
}

/**
 * Prints the result, and writes it as JSON and as a page.
 * @returns the exit code (report.ts)
 */
export async function compareRevisions(options: CompareOptions): Promise<number> {
  const { against, serverBuild, slowdown } = options;

  // An unusable history is reported before minutes are spent.
  prepareFolder(options.history);
  const history = readHistory(options.history);
  const choice =
    against === null
      ? chooseRevision(CHECKOUT, history)
      : { revision: against, reason: "the commit that you named with --against" };
  if (choice === null && options.failsUndecided) throw new UsageError(NOTHING_TO_COMPARE);

  const freeShare = await measureFreeShare();
  if (isBusy(freeShare)) {
    announce(
      `This machine is too busy: ${describeLoad(freeShare)}. If it stays busy, the bench ` +
        'can still find a large slowdown, but will never say "not slower".',
    );
  }
  if (!HAS_USAGE) announce(NO_USAGE);

  const date = new Date().toISOString();
  const head = headOf(CHECKOUT);
  const run: Run = {
    date,
    machine: thisMachine(),
    wasBusy: isBusy(freeShare),
    commit: head?.commit ?? null,
    wasChanged: head?.isChanged === true || isDirect(options),
    now: zoetrope(CHECKOUT, {
      build: isDirect(options) ? (serverBuild ?? CHECKOUT) : null,
      slowdown,
    }),
    out: resultFile(options.out, date),
  };
  return choice === null ? runAlone(run, options) : runBeside(choice, run, options);
}

/** Whether servers run from sources, and not from a bundle. If one side does, both must. */
function isDirect({ serverBuild, slowdown }: CompareOptions): boolean {
  return serverBuild !== null || slowdown !== null;
}

async function runBeside(choice: Choice, run: Run, options: CompareOptions): Promise<number> {
  const { date, machine, now, out } = run;
  const other = buildRevision(choice.revision, announce);
  const before = zoetrope(other.directory, { build: isDirect(options) ? other.directory : null });
  const titles = { now: now.title, before: `${other.title}, which is ${choice.reason}` };
  say(`Comparing with ${titles.before}.`);

  const { changes, cause, freeShare } = await compare({ now, before }, options);
  say(`${resultText(changes, cause)}\n\nnow:    ${titles.now}\nbefore: ${titles.before}`);

  const figures = changes.map(pastFigureOf);
  const wasBusy = isBusy(freeShare);
  addToHistory(options.history, { ...run, wasBusy, comparedWith: other.commit, figures });

  const comparison = { date, machine, ...titles, changes, cause };
  const { comparisonPage } = await import("./comparison-page.tsx");
  writeJsonFile(Comparison, out, comparison, 1);
  writeBeside(out, await comparisonPage(comparison, readHistory(options.history)), figures);
  return exitCodeOf(changes, options);
}

async function runAlone(run: Run, options: CompareOptions): Promise<number> {
  const { text, figures } = await measureAlone(run.now, options, run.out);
  say(`${text}\n\n${NOTHING_TO_COMPARE}`);
  addToHistory(options.history, { ...run, comparedWith: null, figures });

  const { trendPage } = await import("../history/trend.tsx");
  writeBeside(run.out, trendPage(readHistory(options.history)), figures);
  return 0;
}

/** Prints what is being done. Like the progress bar, it stays out of the result. */
function announce(line: string): void {
  process.stderr.write(`${line}\n`);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
