/**
 * Formats the comparison of two revisions: a table with one row for each measured cost, and a
 * conclusion with the exit code of `npm run bench`. The terminal and the page show the same text.
 */

import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Change, Drift } from "../results.ts";
import { percent } from "./history.ts";
import type { Measured } from "./in-turns.ts";

export const HEAD = ["cost of", "now", "before", "change", "sure to", "", "since the best commit"];

export function changesTable(changes: readonly Change[], drifts: readonly Drift[]): string {
  return formatTable([HEAD, ...changes.map((change) => cells(change, drifts))], {
    right: [1, 2, 3, 4],
  }).join("\n");
}

/** One row of the table, in the order of `HEAD`. */
export function cells(change: Change, drifts: readonly Drift[]): string[] {
  const drift = drifts.find(({ name }) => name === change.name);
  const { name, now, before, verdict } = change;
  return [
    name,
    costText(now, change),
    costText(before, change),
    changeText(change),
    `± ${marginText(change)}`,
    verdict === "same" ? "unchanged" : verdict.toUpperCase(),
    drift === undefined ? "–" : `${changeText(drift)} (${drift.best.slice(0, 7)})`,
  ];
}

function costText(cost: number, { unit }: Measured): string {
  return Number.isFinite(cost) ? inUnit(cost, unit) : "–";
}

function changeText({ change }: Pick<Measured, "change">): string {
  return Number.isFinite(change) ? percent(change) : "–";
}

/** The margin of error, which is two standard errors, in percent. */
function marginText({ error }: Measured): string {
  return Number.isFinite(error) ? `${(200 * error).toFixed(1)} %` : "?";
}

/**
 * The conclusion of a comparison. Exit code 1: something is slower. 2: nothing is known to be
 * slower, but a change of 10 % could not be excluded for every figure.
 */
export function conclusionOf(
  changes: readonly Change[],
  drifts: readonly Drift[],
): { readonly exitCode: 0 | 1 | 2; readonly text: string } {
  const withVerdict = (wanted: Change["verdict"]): readonly Change[] =>
    changes.filter(({ verdict }) => verdict === wanted);
  const slower = withVerdict("slower");
  const faster = withVerdict("faster");
  const undecided = withVerdict("undecided");

  // A figure that is reported as a regression is not reported again for its drift.
  const drifted = drifts.filter(
    ({ name, isUnexplained }) => isUnexplained && !slower.some((change) => change.name === name),
  );

  const lines = [
    ...slower.map((change) => `REGRESSION: ${describeChange(change)}`),
    ...drifted.map((drift) => `DRIFT: ${describeDrift(drift)}`),
    ...faster.map((change) => `IMPROVED: ${describeChange(change)}`),
  ];
  if (undecided.length > 0) {
    const names = undecided.map(({ name }) => name).join(", ");
    lines.push(
      "UNDECIDED: other work on this machine left too little time to rule out a change of 10 % " +
        `of ${names}. --minutes gives it more.`,
    );
  }
  if (lines.length === 0) lines.push("No cost has changed by 10 % or more.");

  const text = lines.join("\n");
  if (slower.length > 0 || drifted.length > 0) return { exitCode: 1, text };
  return { exitCode: undecided.length > 0 ? 2 : 0, text };
}

function describeChange(change: Change): string {
  return `${change.name} costs ${changeText(change)} (± ${marginText(change)})`;
}

function describeDrift(drift: Drift): string {
  return (
    `${drift.name} costs ${changeText(drift)} since ${drift.best.slice(0, 7)}, ` +
    "more than the recorded reasons cover. --against measures that directly."
  );
}
