/**
 * Formats the comparison of two revisions: the verdicts on throughput and latency, a table with one
 * row for each cost, and a conclusion. The terminal and the page show the same text.
 */

import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Change, Drift } from "../results.ts";
import { isSpeed, toleranceOf } from "./figures.ts";
import { percent } from "./history.ts";
import { awaitsConfirmation, intervalOf } from "./statistics.ts";

export const HEAD = [
  "cost of",
  "now",
  "before",
  "change",
  "95 % confidence interval",
  "verdict",
  "since the best commit",
];

/** The sentences that explain the table. */
export const COSTS_NOTE = [
  "Costs: the servers' CPU time per request, per idle second and per start, and their memory.",
  '"Light load" is the load at which the p99 latency is measured.',
  "A cost is called unchanged if its confidence interval rules out a change of 10 %.",
];

/** The whole result for a terminal. It begins with throughput and latency. */
export function resultText(changes: readonly Change[], drifts: readonly Drift[]): string {
  const speeds = changes.filter(isSpeed).map((speed) => `${headingOf(speed)}. ${detailsOf(speed)}`);

  const rows = changes.filter((change) => !isSpeed(change)).map((cost) => cells(cost, drifts));
  const table = formatTable([HEAD, ...rows], { right: [1, 2, 3, 4] });

  const paragraphs = [speeds, COSTS_NOTE, table, conclusionOf(changes, drifts)];
  return paragraphs
    .map((lines) => lines.join("\n"))
    .join("\n\n")
    .trim();
}

/** The exit code of a comparison: 1 if a figure is confirmed to be worse, otherwise 0. */
export function exitCodeOf(changes: readonly Change[]): 0 | 1 {
  return changes.some(({ verdict }) => verdict === "slower") ? 1 : 0;
}

/** Such as "Read-heavy throughput: SLOWER". */
export function headingOf(change: Change): string {
  return `${change.name[0]!.toUpperCase()}${change.name.slice(1)}: ${verdictText(change)}`;
}

/** The sentences that follow a heading: the values, the interval, and what it rules out. */
export function detailsOf(change: Change): string {
  if (change.passes.length === 0) return "There was no time to measure it.";

  const { now, before, unit, verdict } = change;
  const both = `${inUnit(now, unit)} now, ${inUnit(before, unit)} before`;
  const values = `${both}: ${withInterval(change)}.`;

  const tolerance = `${toleranceOf(change) * 100} %`;
  if (verdict === "same") return `${values} A change of ${tolerance} or more is ruled out.`;
  if (verdict !== "undecided") return values;
  if (change.passes.length === 1) return `${values} There was no time to confirm it.`;
  if (awaitsConfirmation(change)) return `${values} Repeating it has not confirmed this change.`;
  return (
    `${values} The measurement shows no clear change, but a ` +
    `change of ${tolerance} is not ruled out.`
  );
}

/** One row of the table, in the order of `HEAD`. */
export function cells(change: Change, drifts: readonly Drift[]): string[] {
  const { name, now, before, unit } = change;
  if (change.passes.length === 0) return [name, "–", "–", "–", "not measured", "UNDECIDED", "–"];

  const drift = drifts.find((figure) => figure.name === name);
  return [
    name,
    inUnit(now, unit),
    inUnit(before, unit),
    percent(change.change),
    intervalText(change),
    verdictText(change),
    drift === undefined ? "–" : `${percent(drift.change)} (${drift.best.slice(0, 7)})`,
  ];
}

/** The lines below the table. The first says whether the comparison has failed. */
export function conclusionOf(changes: readonly Change[], drifts: readonly Drift[]): string[] {
  const withVerdict = (wanted: Change["verdict"]): readonly Change[] =>
    changes.filter(({ verdict }) => verdict === wanted);

  const lines = withVerdict("slower").map((change) => `REGRESSION: ${describeChange(change)}`);
  if (lines.length === 0) lines.push("No regression is confirmed.");
  lines.push(...withVerdict("faster").map((change) => `IMPROVED: ${describeChange(change)}`));

  const undecided = withVerdict("undecided").map(({ name }) => name);
  if (undecided.length > 0) {
    lines.push(
      `UNDECIDED, which is no failure: ${undecided.join("; ")}. ` +
        "A quieter machine or more --minutes may decide it.",
    );
  }

  // An undecided figure says too little about drift, and a regression is reported already.
  const unchanged = withVerdict("same").map(({ name }) => name);
  const suspected = drifts.filter(
    ({ name, isUnexplained }) => isUnexplained && unchanged.includes(name),
  );
  return [...lines, ...suspected.map(describeDrift)];
}

function verdictText({ verdict, unit }: Change): string {
  if (verdict === "same") return "unchanged";
  if (unit === "bytes" && verdict === "slower") return "LARGER";
  if (unit === "bytes" && verdict === "faster") return "SMALLER";
  return verdict.toUpperCase();
}

function intervalText(change: Change): string {
  return intervalOf(change).map(percent).join(" to ");
}

function withInterval(change: Change): string {
  return `${percent(change.change)} (95 % confidence interval ${intervalText(change)})`;
}

function describeChange(change: Change): string {
  return `${change.name} ${isSpeed(change) ? "changes by" : "costs"} ${withInterval(change)}`;
}

function describeDrift({ name, since }: Drift): string {
  const commit = since.slice(0, 7);
  return (
    `Not confirmed: ${name} may have become worse in small steps since ${commit}. ` +
    `To measure that: npm run bench -- --against ${commit}`
  );
}
