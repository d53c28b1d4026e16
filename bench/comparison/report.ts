/** Prints a comparison as a table with a conclusion. */

import { formatTable } from "../../src/cli/table.ts";
import { inUnit } from "../report/table.ts";
import type { Change, Drift } from "../results.ts";
import { percent } from "./history.ts";
import type { Measured } from "./in-turns.ts";

export const HEAD = ["cost of", "now", "before", "change", "sure to", "", "since the best commit"];

export function changesTable(changes: readonly Change[], drifts: readonly Drift[]): string {
  return formatTable([HEAD, ...changes.map((it) => cells(it, drifts))], {
    right: [1, 2, 3, 4],
  }).join("\n");
}

export function cells(change: Change, drifts: readonly Drift[]): string[] {
  const drift = drifts.find(({ name }) => name === change.name);
  const { name, now, before, verdict } = change;
  return [
    name,
    value(now, change),
    value(before, change),
    changeText(change),
    `± ${sureTo(change)}`,
    verdict === "same" ? "unchanged" : verdict.toUpperCase(),
    drift === undefined ? "–" : `${changeText(drift)} (${drift.best.slice(0, 7)})`,
  ];
}

function value(cost: number, { unit }: Measured): string {
  return Number.isFinite(cost) ? inUnit(cost, unit) : "–";
}

function changeText({ change }: Pick<Measured, "change">): string {
  return Number.isFinite(change) ? percent(change) : "–";
}

/** Two standard errors. */
function sureTo({ error }: Measured): string {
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
  const named = (wanted: Change["verdict"]): readonly Change[] =>
    changes.filter(({ verdict }) => verdict === wanted);
  const slower = named("slower");
  const faster = named("faster");
  const undecided = named("undecided");
  const sentence =
    (what: string) =>
    (change: Change): string =>
      `${what}: ${change.name} costs ${changeText(change)} (± ${sureTo(change)})`;
  const crept = drifts
    .filter(({ name, isUnexplained }) => isUnexplained && !slower.some((it) => it.name === name))
    .map(
      (it) =>
        `DRIFT: ${it.name} costs ${changeText(it)} since ${it.best.slice(0, 7)}, ` +
        "more than the recorded reasons cover. --against measures that directly.",
    );
  const lines = [
    ...slower.map(sentence("REGRESSION")),
    ...crept,
    ...faster.map(sentence("IMPROVED")),
  ];
  if (undecided.length > 0) {
    const names = undecided.map(({ name }) => name).join(", ");
    lines.push(
      "UNDECIDED: other work on this machine left too little time to rule out a change of 10 % " +
        `of ${names}. --minutes gives it more.`,
    );
  }
  if (lines.length === 0) lines.push("No cost has changed by 10 % or more.");
  return {
    exitCode: slower.length + crept.length > 0 ? 1 : undecided.length > 0 ? 2 : 0,
    text: lines.join("\n"),
  };
}
