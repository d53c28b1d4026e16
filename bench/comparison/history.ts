/**
 * `npm run bench:history`: how costs have changed over the comparisons made on this
 * machine, one line per figure.
 */
import { appendFileSync, existsSync, mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { decodeJson, readLines } from "../../src/cli/json-files.ts";
import { formatTable } from "../../src/cli/table.ts";
import { type Change, HistoryEntry } from "../results.ts";

const BARS = "▁▂▃▄▅▆▇█";
/** Number of comparisons per line. */
const SHOWN = 24;
/** Smallest range of the bars' scale, so that noise looks flat. */
const MIN_SPAN = 0.2;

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

export function remember(file: string, entry: HistoryEntry): void {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, `${JSON.stringify(entry)}\n`);
}

export function recall(file: string): HistoryEntry[] {
  if (!existsSync(file)) return [];
  return [...readLines(file)].flatMap((text, at) =>
    text === "" ? [] : decodeJson(HistoryEntry, text, file, at + 1),
  );
}

/** Shows the comparisons with the same revision as the last one. */
export function trend(entries: readonly HistoryEntry[]): string {
  const against = entries.at(-1)?.against;
  const own = entries.filter((entry) => entry.against === against).slice(-SHOWN);
  const first = own[0];
  const last = own.at(-1);
  if (first === undefined || last === undefined) {
    return "Nothing was compared here yet: npm run bench does.";
  }
  const names = [...new Set(own.flatMap(({ changes }) => Object.keys(changes)))];
  const rows = names.map((name) => {
    const changes = own.flatMap(({ changes: of }) => of[name] ?? []);
    return [name, bars(changes), percent(changes.at(-1)!)];
  });
  return [
    `Costs compared with ${against}, ${own.length} times from ${first.date.slice(0, 16)} ` +
      `(${first.revision}) to ${last.date.slice(0, 16)} (${last.revision}); oldest left`,
    "",
    ...formatTable(rows, { right: [1, 2] }),
  ].join("\n");
}

function bars(values: readonly number[]): string {
  const least = Math.min(...values);
  const span = Math.max(Math.max(...values) - least, MIN_SPAN);
  return values
    .map((value) => BARS[Math.min(7, Math.floor(((value - least) / span) * 8))])
    .join("");
}

export function percent(share: number): string {
  return `${share >= 0 ? "+" : ""}${(share * 100).toFixed(1)} %`;
}
