/**
 * Decides whether one revision is slower than the other.
 *
 * Each pass gives one ratio of the two revisions. The spread of these ratios shows the noise of the
 * machine, and every verdict follows from their confidence interval.
 */
import { deviation, mean } from "d3-array";
import type { Estimate, Unit, Verdict } from "../results.ts";
import type { Figure } from "./figures.ts";

/** The 97.5 % quantiles of Student's t distribution, for 1 to 10 degrees of freedom. */
const STUDENT = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23];

function studentOf(degrees: number): number {
  // Beyond the table, this approximation is within 0.01.
  return STUDENT[degrees - 1] ?? 1.96 + 2.6 / degrees;
}

/**
 * Returns the geometric mean of the ratios as a change, with its 95 % confidence interval.
 * @param ratios now / before; there must be at least two
 * @param unseenRadius the uncertainty from errors that all ratios have in common
 */
export function estimateOf(ratios: readonly number[], unseenRadius = 0): Estimate {
  const logs = ratios.map(Math.log);
  const centre = mean(logs) ?? Number.NaN;
  const error = (deviation(logs) ?? Number.NaN) / Math.sqrt(logs.length);
  const radius = Math.hypot(studentOf(logs.length - 1) * error, unseenRadius);

  return {
    change: Math.expm1(centre),
    low: Math.expm1(centre - radius),
    high: Math.expm1(centre + radius),
  };
}

/**
 * A figure has changed if its whole interval lies beyond half of the tolerance. That margin keeps
 * false alarms rare, although many figures are judged again after each pass. It is not worse if the
 * interval rules out a loss as large as the tolerance, whatever gain it leaves open.
 */
export function verdictOf(
  { low, high }: Estimate,
  { tolerance, unit }: Pick<Figure, "tolerance" | "unit">,
): Verdict {
  const isMoreBetter = unit === "/s";
  if (low > tolerance / 2) return isMoreBetter ? "better" : "worse";
  if (high < -tolerance / 2) return isMoreBetter ? "worse" : "better";

  return maxLossOf({ low, high }, unit) < tolerance ? "not-worse" : "undecided";
}

/** The worse end of an interval: 0.13 means at most 13 % worse. */
export function maxLossOf({ low, high }: Pick<Estimate, "low" | "high">, unit: Unit): number {
  return unit === "/s" ? -low : high;
}

/** Formats a change with its sign: 0.05 is "+5.0 %". */
export function percent(share: number): string {
  return `${share >= 0 ? "+" : ""}${(share * 100).toFixed(1)} %`;
}
