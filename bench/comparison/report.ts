/**
 * Formats the comparison of two revisions: the three headlines, a table of all figures, and the
 * reason for each undecided one. The terminal and the page show the same text.
 */
import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Change, Verdict } from "../results.ts";
import { GROUPS, HEADLINES } from "./figures.ts";
import { percent } from "./statistics.ts";

export const HEAD = ["", "now", "before", "change", "95 % confidence interval", "verdict"];

/** The sentences below the table. */
export const NOTES = [
  GROUPS.Costs,
  'The p99 is the mean of the p99 of short turns. "Sustained" is one long turn with 90 % reads.',
  '"Not slower" rules out a loss of 10 %; for the p99 of 25 %, and for "sustained" of 15 %.',
];

/** The verdict on a group is the first of these that one of its figures has. */
const PRECEDENCE: readonly Verdict[] = ["worse", "undecided", "better", "not-worse"];

export interface Headline {
  /** Such as "Throughput: SLOWER". */
  readonly heading: string;
  readonly verdict: Verdict;
  readonly meaning: string;
}

/** The verdict on each group of speeds whose loads have run. */
export function headlinesOf(changes: readonly Change[]): Headline[] {
  return [...HEADLINES, "Other requests" as const].flatMap((group) => {
    const own = changes.filter((change) => change.group === group);
    const verdict = PRECEDENCE.find((wanted) => own.some((change) => change.verdict === wanted));
    if (verdict === undefined) return [];

    return { heading: `${group}: ${wordsFor(verdict, own)}`, verdict, meaning: GROUPS[group] };
  });
}

/** The whole result for a terminal. */
export function resultText(changes: readonly Change[]): string {
  const paragraphs = [
    headlinesOf(changes).map(({ heading, meaning }) => `${heading}\n  ${meaning}`),
    formatTable([HEAD, ...changes.map(cells)], { right: [1, 2, 3, 4] }),
    NOTES,
    conclusionOf(changes),
  ];
  return paragraphs.map((lines) => lines.join("\n")).join("\n\n");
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
    .map(({ name, change }) => `REGRESSION: ${name} has changed by ${percent(change)}.`);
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
