/** Prints a comparison as a table with a conclusion, and as an HTML page. */

import { formatTable } from "../../src/cli/table.ts";
import { STYLE } from "../report/page-style.ts";
import { escaped } from "../report/svg.ts";
import { inUnit } from "../report/table.ts";
import type { Change } from "../results.ts";
import { percent } from "./history.ts";
import type { Measured } from "./in-turns.ts";

const HEAD = ["cost of", "now", "before", "change", "sure to", ""];
/** The change that fills half of the width of a bar in the page. */
const FULL = 0.3;

export function changesTable(changes: readonly Change[]): string {
  return formatTable([HEAD, ...changes.map(cells)], { right: [1, 2, 3, 4] }).join("\n");
}

function cells(change: Change): string[] {
  const { name, now, before, verdict } = change;
  return [
    name,
    value(now, change),
    value(before, change),
    changeText(change),
    `± ${sureTo(change)}`,
    verdict.toUpperCase().replace("SAME", ""),
  ];
}

function value(cost: number, { unit }: Measured): string {
  return Number.isFinite(cost) ? inUnit(cost, unit) : "–";
}

function changeText({ change }: Measured): string {
  return Number.isFinite(change) ? percent(change) : "–";
}

/** Two standard errors. */
function sureTo({ error }: Measured): string {
  return Number.isFinite(error) ? `${(200 * error).toFixed(1)} %` : "?";
}

/**
 * The conclusion of a comparison. Exit code 1: something is slower. 2: nothing is known to be slower, but a change of
 * 10 % could not be excluded for every figure.
 */
export function conclusionOf(changes: readonly Change[]): { readonly exitCode: 0 | 1 | 2; readonly text: string } {
  const named = (wanted: Change["verdict"]): readonly Change[] => changes.filter(({ verdict }) => verdict === wanted);
  const [slower, faster, undecided] = [named("slower"), named("faster"), named("undecided")];
  const sentence =
    (what: string) =>
    (change: Change): string =>
      `${what}: ${change.name} costs ${changeText(change)} (± ${sureTo(change)})`;
  const lines = [...slower.map(sentence("REGRESSION")), ...faster.map(sentence("IMPROVED"))];
  if (undecided.length > 0) {
    const names = undecided.map(({ name }) => name).join(", ");
    lines.push(
      `UNDECIDED: other work on this machine left too little time to rule out a slowdown of 10 % of ${names}. --minutes gives it more.`,
    );
  }
  if (lines.length === 0) lines.push("No cost has changed by 10 % or more.");
  return { exitCode: slower.length > 0 ? 1 : undecided.length > 0 ? 2 : 0, text: lines.join("\n") };
}

export interface ComparisonPage {
  readonly date: string;
  readonly machine: string;
  readonly now: string;
  readonly before: string;
  readonly changes: readonly Change[];
}

/** A self-contained HTML file. */
export function comparisonPage({ date, machine, now, before, changes }: ComparisonPage): string {
  const rows = changes.map((change) => {
    const [name, ours, theirs, size, sure, verdict] = cells(change).map(escaped);
    return `<tr><td>${name}</td><td>${ours}</td><td>${theirs}</td><td>${size}</td><td>${sure}</td><td>${bar(change)}</td><td><b>${verdict}</b></td></tr>`;
  });
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Zoetrope bench, ${date.slice(0, 10)}</title><style>${STYLE}</style></head><body><main>
<header><h1>${escaped(conclusionOf(changes).text.split("\n")[0]!)}</h1><p>${date.slice(0, 16).replace("T", " ")} UTC · ${escaped(machine)}</p>
<ul class="legend"><li><b>now</b> ${escaped(now)}</li><li><b>before</b> ${escaped(before)}</li></ul></header>
<section><h2>CPU time per request, now and before</h2><p>Both ran side by side, in turns of a moment. The bar is the change, the thin line what it is sure to: right of the middle is slower.</p>
<table class="goals"><tr>${HEAD.slice(0, 5)
    .map((head) => `<th>${head}</th>`)
    .join("")}<th></th><th></th></tr>${rows.join("")}</table></section>
</main></body></html>
`;
}

function bar({ change, error, verdict }: Change): string {
  if (!Number.isFinite(error)) return "";
  const at = (share: number): number => 100 + (100 * Math.max(-FULL, Math.min(FULL, share))) / FULL;
  const [from, to] = [Math.min(at(0), at(change)), Math.max(at(0), at(change))];
  const colour = verdict === "slower" ? "var(--kill)" : verdict === "faster" ? "var(--met)" : "var(--s0)";
  const sure = `<line x1="${at(change - 2 * error)}" x2="${at(change + 2 * error)}" y1="8" y2="8" class="axis"/>`;
  return `<svg viewBox="0 0 200 16" style="width:200px"><line x1="100" x2="100" y1="0" y2="16" class="axis"/><rect x="${from}" y="4" width="${to - from}" height="8" style="fill:${colour}"/>${sure}</svg>`;
}
