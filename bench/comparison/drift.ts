/**
 * Looks for drift: a figure that becomes worse over several baselines, in steps that are each too
 * small to be reported.
 *
 * Every commit in bench/baseline.json was measured beside the one before it. The product of these
 * ratios therefore compares any two of them, even if they were recorded on different machines. The
 * errors of the steps add up, so this is only a suspicion until a direct comparison confirms it.
 */
import type { Drift, Recorded } from "../results.ts";
import { asCost, type NamedEstimate, toleranceOf } from "./figures.ts";
import { type Estimate, judge } from "./statistics.ts";

/**
 * Compares each figure with the recorded commit at which it was best.
 * @param changes the changes since the last recorded commit
 */
export function driftsOf(changes: readonly NamedEstimate[], recorded: Recorded): Drift[] {
  const baseline = recorded.at(-1);

  return changes.map(asCost).map(({ name, change, error }) => {
    // The loop goes back in time. `sinceCommit` is the change from the visited commit until now.
    let sinceCommit: Estimate = { change, error };
    let largest = { ...sinceCommit, best: baseline?.revision ?? "" };
    let since: string | null = null;
    let isAccepted = false;

    for (const commit of recorded.toReversed()) {
      if (sinceCommit.change > largest.change) largest = { ...sinceCommit, best: commit.revision };

      // A change since the baseline is an ordinary regression, and no drift. A commit that was
      // recorded with a reason for this figure explains all growth up to that commit.
      const needsReason = !isAccepted && commit !== baseline;
      if (needsReason && hasDrifted(sinceCommit, toleranceOf({ name }))) since = commit.revision;
      if (commit.worse?.names.includes(name)) isAccepted = true;

      const step = commit.changes.find((figure) => figure.name === name);
      if (step !== undefined) sinceCommit = chained(asCost(step), sinceCommit);
    }

    return asCost({
      name,
      ...largest,
      isUnexplained: since !== null,
      since: since ?? largest.best,
    });
  });
}

/** The figures that seem worse, in this step or by drift. If confirmed, they need a reason. */
export function worseFigures(changes: readonly NamedEstimate[], recorded: Recorded): string[] {
  const drifts = driftsOf(changes, recorded);
  const isSlower = (change: NamedEstimate) =>
    judge(asCost(change), toleranceOf(change)) === "slower";
  return changes
    .filter((change, index) => isSlower(change) || drifts[index]!.isUnexplained)
    .map(({ name }) => name);
}

/**
 * The error grows with each step, so the change over a long chain would never be significant. An
 * increase by the tolerance that is merely likely also counts: it is worth a direct comparison.
 */
function hasDrifted(estimate: Estimate, tolerance: number): boolean {
  const isLikely = estimate.change >= Math.max(tolerance, 1.5 * estimate.error);
  return isLikely || judge(estimate, tolerance) === "slower";
}

/** The effect of two successive changes, whose errors are independent. */
function chained(first: Estimate, second: Estimate): Estimate {
  return {
    change: (1 + first.change) * (1 + second.change) - 1,
    error: Math.hypot(first.error, second.error),
  };
}
