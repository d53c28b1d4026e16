/**
 * Formats the comparison of two revisions: the three headlines, a table of all figures, and the
 * reason for each undecided one. The terminal and the page show the same text.
 */
import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Cause, Change, GrownFunction } from "../results.ts";
import { undecidedSpeeds } from "./compare.ts";
import { GROUPS } from "./figures.ts";
import { headlinesOf, wordsFor } from "./headlines.ts";
import { percent } from "./statistics.ts";

const EXIT_UNDECIDED = 3;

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

/** The whole result for a terminal. */
export function resultText(changes: readonly Change[], cause: Cause | null = null): string {
  const paragraphs = [
    headlinesOf(changes).map(({ heading, details }) => [heading, ...details].join("\n  ")),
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
  const { name, now, before, unit } = change;
  const values = [inUnit(now, unit), inUnit(before, unit), percent(change.change)];
  return [name, ...values, intervalText(change), wordsFor(change)];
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

/** The exit code of a comparison: 1 if a figure is confirmed to be worse. */
export function exitCodeOf(changes: readonly Change[], { failsUndecided = false } = {}): number {
  if (changes.some(({ verdict }) => verdict === "worse")) return 1;
  return failsUndecided && undecidedSpeeds(changes).length > 0 ? EXIT_UNDECIDED : 0;
}

export function intervalText({ low, high }: Pick<Change, "low" | "high">): string {
  return `${percent(low)} to ${percent(high)}`;
}
