/** Adds up the settings of a chart, and compares the transitions that they took with untaken.ts. */
import type { Covered } from "./cover.ts";
import { UNTAKEN } from "./untaken.ts";

export interface ChartResult {
  readonly paths: number;
  /** Number of different pairs of consecutive transitions. */
  readonly pairs: number;
  readonly mismatches: readonly string[];
  /** How often each transition of the chart was taken, by its key. */
  readonly counts: ReadonlyMap<string, number>;
  /** The keys of the transitions that no path has taken. */
  readonly untaken: readonly string[];
}

export function chartResult(settings: readonly Covered[]): ChartResult {
  const counts = new Map<string, number>();
  for (const { coverage } of settings) {
    for (const [key, count] of coverage.taken) counts.set(key, (counts.get(key) ?? 0) + count);
  }

  return {
    paths: settings.reduce((sum, { paths }) => sum + paths, 0),
    pairs: new Set(settings.flatMap(({ pairs }) => [...pairs])).size,
    mismatches: settings.flatMap(({ mismatches }) => mismatches),
    counts,
    untaken: [...counts.keys()].filter((key) => counts.get(key) === 0),
  };
}

/** One sentence for each transition about which the list is wrong. */
export function listingErrors(
  chart: string,
  { counts, untaken }: Pick<ChartResult, "counts" | "untaken">,
  listed = UNTAKEN[chart] ?? {},
): string[] {
  const file = "model-tests/model-based/untaken.ts";

  const unlisted = untaken
    .filter((key) => !(key in listed))
    .map(
      (key) => `${chart}: no path takes "${key}". Extend the harness, or give a reason in ${file}.`,
    );

  const needless = Object.keys(listed)
    .filter((key) => !untaken.includes(key))
    .map((key) => {
      const fact = counts.has(key) ? "a path takes" : "the chart has no transition";
      return `${chart}: ${fact} "${key}". Remove it from ${file}.`;
    });

  return [...unlisted, ...needless];
}
