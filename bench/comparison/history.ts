/**
 * The history of comparisons on this machine. `npm run bench` appends one line of JSON for each
 * comparison, and `npm run bench -- --history` draws a sparkline for each measured figure.
 */
import { appendFileSync, existsSync, mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { decodeJson, readLines } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { type Change, HistoryEntry } from "../results.ts";

const BARS = "▁▂▃▄▅▆▇█";

/** A sparkline shows at most this many comparisons. */
const MAX_SHOWN = 24;

/** Smallest range of the bars' scale, so that noise looks flat. */
const MIN_SPAN = 0.2;

/** The history's entry for one comparison. Figures with too few measurements are left out. */
export function entryOf(
  changes: readonly Change[],
  run: Omit<HistoryEntry, "changes">,
): HistoryEntry {
  const known = changes.filter(({ error }) => Number.isFinite(error));
  return {
    ...run,
    changes: Object.fromEntries(known.map(({ name, change }) => [name, Number(change.toFixed(4))])),
  };
}

export function appendHistory(file: string, entry: HistoryEntry): void {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, `${JSON.stringify(entry)}\n`);
}

/** Returns the entries, oldest first; none if the file does not exist. */
export function readHistory(file: string): HistoryEntry[] {
  if (!existsSync(file)) return [];

  return [...readLines(file)].flatMap((text, at) =>
    text === "" ? [] : decodeJson(HistoryEntry, text, file, at + 1),
  );
}

/** Formats the latest comparisons that were made against the same revision as the last one. */
export function formatTrend(entries: readonly HistoryEntry[]): string {
  const against = entries.at(-1)?.against;
  const shown = entries.filter((entry) => entry.against === against).slice(-MAX_SHOWN);
  const first = shown[0];
  const last = shown.at(-1);
  if (first === undefined || last === undefined) {
    return "No comparison has been made on this machine yet. To make one, run: npm run bench";
  }

  const names = [...new Set(shown.flatMap(({ changes }) => Object.keys(changes)))];
  const rows = names.map((name) => {
    const changes = shown.flatMap((entry) => entry.changes[name] ?? []);
    return [name, sparkline(changes), percent(changes.at(-1)!)];
  });

  return [
    `Compared with ${against}, ${shown.length} times from ` +
      `${first.date.slice(0, 16)} (${first.revision}) to ${last.date.slice(0, 16)} ` +
      `(${last.revision}); the oldest is on the left`,
    "",
    ...formatTable(rows, { right: [1, 2] }),
  ].join("\n");
}

function sparkline(values: readonly number[]): string {
  const min = Math.min(...values);
  const span = Math.max(Math.max(...values) - min, MIN_SPAN);
  const levelOf = (value: number) => Math.floor(((value - min) / span) * BARS.length);
  return values.map((value) => BARS[Math.min(BARS.length - 1, levelOf(value))]).join("");
}

/** Formats a relative change with its sign: 0.05 is "+5.0 %". */
export function percent(share: number): string {
  return `${share >= 0 ? "+" : ""}${(share * 100).toFixed(1)} %`;
}
