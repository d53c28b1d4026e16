/**
 * Detects drift: a cost that grows over several baselines, in steps that are each too small to be
 * reported.
 *
 * Every commit in bench/baseline.json was measured beside the one before it. The product of these
 * ratios therefore compares any two of them, even if they were recorded on different machines.
 */
import type { Drift, Recorded } from "../results.ts";
import { type Estimate, judge } from "./statistics.ts";

/** The estimated change of one figure, such as the CPU time of a getData. */
type NamedEstimate = Estimate & { readonly name: string };

/**
 * Compares each figure with the recorded commit at which it was lowest.
 * @param changes the changes since the last recorded commit
 */
export function driftsOf(changes: readonly NamedEstimate[], recorded: Recorded): Drift[] {
  const baseline = recorded.at(-1);

  return changes.map(({ name, change, error }) => {
    // The loop goes back in time. `sinceCommit` is the change from the visited commit until now.
    let sinceCommit: Estimate = { change, error };
    let largest = { ...sinceCommit, best: baseline?.revision ?? "" };
    let isUnexplained = false;
    let isAccepted = false;

    for (const commit of recorded.toReversed()) {
      if (sinceCommit.change > largest.change) largest = { ...sinceCommit, best: commit.revision };

      // A change since the baseline is an ordinary regression, and no drift. A commit that was
      // recorded with a reason for this figure explains all growth up to that commit.
      if (!isAccepted && commit !== baseline && hasDrifted(sinceCommit)) isUnexplained = true;
      if (commit.worse?.names.includes(name)) isAccepted = true;

      const step = commit.changes.find((figure) => figure.name === name);
      if (step !== undefined) sinceCommit = chained(step, sinceCommit);
    }

    return { name, ...largest, isUnexplained };
  });
}

/** The figures for which a new baseline needs a reason. */
export function worseFigures(changes: readonly NamedEstimate[], recorded: Recorded): string[] {
  const drifts = driftsOf(changes, recorded);
  return changes
    .filter((change, index) => judge(change) === "slower" || drifts[index]!.isUnexplained)
    .map(({ name }) => name);
}

/**
 * The error grows with each step, so the change over a long chain would never be significant. An
 * increase of 10 % that is merely likely also counts, because it is worth a direct comparison.
 */
function hasDrifted(estimate: Estimate): boolean {
  return judge(estimate) === "slower" || estimate.change >= Math.max(0.1, 1.5 * estimate.error);
}

/** The effect of two successive changes, whose errors are independent. */
function chained(first: Estimate, second: Estimate): Estimate {
  return {
    change: (1 + first.change) * (1 + second.change) - 1,
    error: Math.hypot(first.error, second.error),
  };
}
