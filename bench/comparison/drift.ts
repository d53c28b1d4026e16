/**
 * Costs that creep: each step is too small to be reported, and the next baseline includes it. Every
 * recorded commit was measured beside the one before it, so the product of these ratios compares
 * any two, whatever their machines were.
 */
import type { Drift, Recorded } from "../results.ts";
import { type Estimate, judge } from "./statistics.ts";

type Named = Estimate & { readonly name: string };

/** @param changes since the last of the recorded commits */
export function driftsOf(changes: readonly Named[], recorded: Recorded): Drift[] {
  return changes.map(({ name, change, error }) => {
    let since: Estimate = { change, error };
    let largest = { ...since, best: recorded.at(-1)?.revision ?? "" };
    let isUnexplained = false;
    let isAccepted = false;
    for (const commit of recorded.toReversed()) {
      if (since.change > largest.change) largest = { ...since, best: commit.revision };
      isUnexplained ||= !isAccepted && commit !== recorded.at(-1) && hasCrept(since);
      isAccepted ||= commit.worse?.names.includes(name) === true;
      const step = commit.changes.find((it) => it.name === name);
      if (step !== undefined) since = chained(step, since);
    }
    return { name, ...largest, isUnexplained };
  });
}

/** The figures for which a new baseline needs a reason. */
export function worseFigures(changes: readonly Named[], recorded: Recorded): string[] {
  const drifts = driftsOf(changes, recorded);
  return changes
    .filter((it, at) => judge(it) === "slower" || drifts[at]!.isUnexplained)
    .map(({ name }) => name);
}

/**
 * The error grows with each step, so a long chain would never be certain. A likely 10 % is worth a
 * direct comparison.
 */
function hasCrept(since: Estimate): boolean {
  return judge(since) === "slower" || since.change >= Math.max(0.1, 1.5 * since.error);
}

function chained(first: Estimate, second: Estimate): Estimate {
  return {
    change: (1 + first.change) * (1 + second.change) - 1,
    error: Math.hypot(first.error, second.error),
  };
}
