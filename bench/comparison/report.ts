/**
 * Formats the comparison of two revisions: the three headlines, a table of all figures, and the
 * reason for each undecided one. The terminal and the page show the same text.
 */
import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Cause, Change, GrownFunction, Verdict } from "../results.ts";
import { GROUPS, HEADLINES } from "./figures.ts";
import { percent } from "./statistics.ts";

export const HEAD = ["", "now", "before", "change", "95 % confidence interval", "verdict"];

/** The sentences below the table, as far as they concern its figures. */
export function notesOf(changes: readonly Change[]): string[] {
  const notes: readonly (readonly [figures: RegExp, note: string])[] = [
    [/^CPU time/, GROUPS.Costs],
    [/sustained/, '"Sustained" is one long turn with 90 % reads.'],
    [/^latency/, "A latency is the geometric mean over periods with at least 100 such requests."],
    [/^latency/, "A read that waits behind a write of its own session counts as a read."],
    [/./, '"Not slower" rules out a loss of 10 %, unless another tolerance follows here.'],
    [/sustained/, 'The tolerance of "sustained" is 15 %.'],
    [/p99/, "The tolerance of a p99 is 25 % for reads, and 40 % for writes."],
  ];

  return notes
    .filter(([figures]) => changes.some(({ name }) => figures.test(name)))
    .map(([, note]) => note);
}

/** The verdict on a group is the first of these that one of its figures has. */
const PRECEDENCE: readonly Verdict[] = ["worse", "undecided", "better", "not-worse"];

export interface Headline {
  /** Such as "Throughput: SLOWER". */
  readonly heading: string;
  readonly verdict: Verdict;
  readonly meaning: string;
}

/** The verdict on each group of speeds whose loads have run, and on costs that have risen. */
export function headlinesOf(changes: readonly Change[]): Headline[] {
  const speeds = [...HEADLINES, "Other requests" as const].flatMap((group) => {
    const own = changes.filter((change) => change.group === group);
    const verdict = PRECEDENCE.find((wanted) => own.some((change) => change.verdict === wanted));
    if (verdict === undefined) return [];

    return { heading: `${group}: ${wordsFor(verdict, own)}`, verdict, meaning: GROUPS[group] };
  });

  const risen = changes.filter(({ group, verdict }) => group === "Costs" && verdict === "worse");
  if (risen.length === 0) return speeds;

  const meaning = risen.map(({ name, change }) => `${name}: ${percent(change)}`).join("; ");
  return [...speeds, { heading: `Costs: ${wordsFor("worse", risen)}`, verdict: "worse", meaning }];
}

/** The whole result for a terminal. */
export function resultText(changes: readonly Change[], cause: Cause | null = null): string {
  const paragraphs = [
    headlinesOf(changes).map(({ heading, meaning }) => `${heading}\n  ${meaning}`),
    formatTable([HEAD, ...changes.map(cells)], { right: [1, 2, 3, 4] }),
    notesOf(changes),
    conclusionOf(changes),
    ...(cause === null ? [] : causeParagraphs(cause)),
  ];
  return paragraphs.map((lines) => lines.join("\n")).join("\n\n");
}

export function causeTitle({ figure }: Cause): string {
  return `Where the time goes, under the load of "${figure}"`;
}

export const FUNCTIONS_HEAD = ["growth", "now", "before", "function", "mostly called by"];

/** What the table of functions shows; or that it is empty. */
export function functionsNote({ functions }: Cause): string {
  return functions.length === 0
    ? "No function takes measurably longer."
    : "These functions grew most, in µs per request on all servers. Their calls of Node.js and " +
        "of libraries are included.";
}

/** One row in the order of `FUNCTIONS_HEAD`. */
export function functionCells({ label, now, before, caller }: GrownFunction): string[] {
  return [`+${(now - before).toFixed(2)}`, now.toFixed(2), before.toFixed(2), label, caller ?? ""];
}

function causeParagraphs(cause: Cause): string[][] {
  const rows = cause.functions.map(functionCells);
  const table = rows.length > 0 ? formatTable([FUNCTIONS_HEAD, ...rows], { right: [0, 1, 2] }) : [];
  return [
    [`${causeTitle(cause)}:`, ...cause.findings.map((finding) => `  ${finding}`)],
    [functionsNote(cause), ...table],
  ];
}

/** One row of the table, in the order of `HEAD`. */
export function cells(change: Change): string[] {
  const { name, now, before, unit, verdict } = change;
  const values = [inUnit(now, unit), inUnit(before, unit), percent(change.change)];
  return [name, ...values, intervalText(change), wordsFor(verdict, [change])];
}

/** A sentence for each figure that is worse, and the reasons for the undecided ones. */
export function conclusionOf(changes: readonly Change[]): string[] {
  const lines = changes
    .filter(({ verdict }) => verdict === "worse")
    .map(({ name, change }) => `REGRESSION: ${name} changed by ${percent(change)}.`);
  if (lines.length === 0) lines.push("No regression was found.");

  // Figures with the same reason share a line.
  for (const doubt of new Set(changes.flatMap((change) => change.doubt ?? []))) {
    const own = changes.filter((change) => change.doubt === doubt);
    const label = own.every(({ verdict }) => verdict === "undecided") ? "UNDECIDED" : "NOTE";
    lines.push(`${label}: ${own.map(({ name }) => name).join("; ")}. ${doubt}`);
  }
  return lines;
}

/** The exit code of a comparison: 1 if a figure is confirmed to be worse, otherwise 0. */
export function exitCodeOf(changes: readonly Change[]): 0 | 1 {
  return changes.some(({ verdict }) => verdict === "worse") ? 1 : 0;
}

export function intervalText({ low, high }: Pick<Change, "low" | "high">): string {
  return `${percent(low)} to ${percent(high)}`;
}

/** The verdict on one figure, or on all figures of a group. */
function wordsFor(verdict: Verdict, changes: readonly Change[]): string {
  const [worse, better] =
    changes[0]?.group === "Costs" ? ["higher", "lower"] : ["slower", "faster"];
  if (verdict === "worse") return worse.toUpperCase();
  if (verdict === "better") return better.toUpperCase();
  if (verdict === "not-worse") return `not ${worse}`;

  const maxLoss = Math.max(...changes.map((change) => change.maxLoss ?? Number.NaN));
  const isKnown = Number.isFinite(maxLoss);
  return isKnown ? `UNDECIDED, at most ${Math.ceil(100 * maxLoss)} % ${worse}` : "UNDECIDED";
}
