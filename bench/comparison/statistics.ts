/**
 * Decides whether one revision is slower than the other.
 *
 * Each value of one revision is compared with that of the other at the same or the next moment, by
 * the logarithm of their ratio. A pass turns these into an estimate: a change with its standard
 * error. `verdictOf` turns the estimates of several passes into the verdict.
 */
import { Random } from "../../src/testing/random.ts";
import type { Change } from "../results.ts";

/**
 * The change that must be ruled out for "unchanged", unless a figure has its own tolerance. Less
 * than half of it is not reported: the layout of the code in memory alone can cause that much.
 */
const TOLERANCE = 0.1;

/** A change is suspected if it differs from zero by this many standard errors. */
const SUSPECTED_ERRORS = 3;

/** The tolerance is ruled out if it is this many standard errors away. */
const RULED_OUT_ERRORS = 2.3;

/** A 95 % confidence interval extends this many standard errors to each side. */
const INTERVAL_ERRORS = 1.96;

/** With fewer blocks or windows, their variation is unknown. */
const MIN_BLOCKS = 5;

/**
 * Two processes of the same program differ by at least this much, which more turns cannot reduce.
 */
const MIN_ERROR = 0.008;

/**
 * Two ensembles of the same code differ by about this much for as long as they run, depending on
 * how their timers coincide. More windows do not reduce this error.
 */
const ERROR_OF_A_START = 0.025;

/** The number of resamples of the bootstrap. */
const RESAMPLES = 100;

/** A relative change (0.1 is a tenth more), and the standard error of its logarithm. */
export type Estimate = Pick<Change, "change" | "error">;

const UNKNOWN: Estimate = { change: Number.NaN, error: Number.POSITIVE_INFINITY };

/**
 * Estimates a change of CPU time from short turns. It is their interquartile mean, which
 * ignores turns that other processes have disturbed. Its error comes from the variation between
 * blocks of turns (a block bootstrap), and is infinite if there are too few blocks.
 * @param blocks logarithms of the ratios now / before; those of adjacent turns are in one block
 */
export function estimateOf(blocks: readonly (readonly number[])[]): Estimate {
  if (blocks.length === 0) return UNKNOWN;

  const change = Math.expm1(interquartileMean(blocks.flat()));
  if (blocks.length < MIN_BLOCKS) return { change, error: Number.POSITIVE_INFINITY };

  const samplingError = bootstrapError(blocks) * smallSampleFactor(blocks.length);
  return { change, error: Math.hypot(MIN_ERROR, samplingError) };
}

/**
 * Factor for the standard error. A few blocks may agree by chance, so the error is increased as in
 * Student's distribution.
 */
function smallSampleFactor(blocks: number): number {
  return 1 + 28 / (blocks - 1) ** 2;
}

/**
 * Estimates a change from windows of time in which both revisions ran. It is their mean, without
 * trimming: a stall that falls into only a few windows is part of what is measured. The error is
 * infinite if there are too few windows.
 * @param logRatios logarithms of the ratios now / before
 */
export function estimateOfWindows(logRatios: readonly number[]): Estimate {
  const count = logRatios.length;
  if (count < MIN_BLOCKS) return UNKNOWN;

  const mean = logRatios.reduce((sum, value) => sum + value, 0) / count;
  const squares = logRatios.reduce((sum, value) => sum + (value - mean) ** 2, 0);

  // Dividing by count - 3 instead of count - 1 gives the variance of Student's distribution.
  const samplingError = Math.sqrt(squares / (count - 3) / count);
  return { change: Math.expm1(mean), error: Math.hypot(ERROR_OF_A_START, samplingError) };
}

/** Like `estimateOfWindows`, but it ignores the highest and the lowest quarter of the windows. */
export function trimmedEstimateOfWindows(logRatios: readonly number[]): Estimate {
  const { change, error } = estimateOf(logRatios.map((logRatio) => [logRatio]));
  return { change, error: Math.hypot(ERROR_OF_A_START, error) };
}

export type Verdict = Change["verdict"];

/**
 * What one estimate of a cost suggests, without confirmation. Undecided: a change as large as the
 * tolerance, either way, can be neither suspected nor ruled out yet.
 */
export function judge(estimate: Estimate, tolerance = TOLERANCE): Verdict {
  const direction = directionOf(estimate, SUSPECTED_ERRORS, tolerance);
  return direction ?? (isWithin(estimate, tolerance) ? "same" : "undecided");
}

/**
 * The verdict on a cost. Every verdict needs at least two passes, each on servers of its own. A
 * change must show in the earlier half of the passes, and again in the later half.
 * @param passes estimates with finite errors, oldest first
 */
export function verdictOf(passes: readonly Estimate[], tolerance = TOLERANCE): Verdict {
  if (passes.length < 2) return "undecided";

  const middle = Math.floor(passes.length / 2);
  const all = combined(passes);
  const suspected = directionOf(pooled(passes), SUSPECTED_ERRORS, tolerance);

  // The confidence interval of each half must exclude zero, and so must the one that is printed.
  const isConfirmed = [pooled(passes.slice(0, middle)), pooled(passes.slice(middle)), all].every(
    (estimate) => directionOf(estimate, INTERVAL_ERRORS, tolerance) === suspected,
  );
  if (suspected !== null && isConfirmed) return suspected;

  return isWithin(all, tolerance) ? "same" : "undecided";
}

/** Returns null if the change is too small to report, or within this many standard errors of 0. */
function directionOf({ change, error }: Estimate, errors: number, tolerance: number) {
  const log = Math.log1p(change);
  const isShown = Math.abs(log) > Math.max(Math.log1p(tolerance / 2), errors * error);
  if (!isShown) return null;

  return log > 0 ? "slower" : "faster";
}

/** Whether a change as large as the tolerance, in either direction, is ruled out. */
function isWithin({ change, error }: Estimate, tolerance: number): boolean {
  return Math.abs(Math.log1p(change)) + RULED_OUT_ERRORS * error < Math.log1p(tolerance);
}

/** The 95 % confidence interval of a change. */
export function intervalOf({ change, error }: Estimate): [low: number, high: number] {
  const log = Math.log1p(change);
  return [Math.expm1(log - INTERVAL_ERRORS * error), Math.expm1(log + INTERVAL_ERRORS * error)];
}

/** Whether a figure is undecided although its confidence interval excludes zero. */
export function awaitsConfirmation(change: Change): boolean {
  const [low, high] = intervalOf(change);
  return change.verdict === "undecided" && (low > 0 || high < 0);
}

/**
 * The estimate of all passes together. If they disagree by more than their errors explain, its
 * error grows accordingly.
 * @param passes estimates with finite errors
 */
export function combined(passes: readonly Estimate[]): Estimate {
  if (passes.length === 0) return UNKNOWN;

  const { change, error } = pooled(passes);
  const chiSquared = passes.reduce(
    (sum, pass) => sum + ((Math.log1p(pass.change) - Math.log1p(change)) / pass.error) ** 2,
    0,
  );
  const disagreement = Math.sqrt(chiSquared / Math.max(1, passes.length - 1));
  return { change, error: error * Math.max(1, disagreement) };
}

/** Combines several measurements, each weighted by the inverse of its variance. */
export function pooled(estimates: readonly Estimate[]): Estimate {
  const weight = estimates.reduce((sum, { error }) => sum + error ** -2, 0);
  const weighted = estimates.reduce(
    (sum, { change, error }) => sum + Math.log1p(change) * error ** -2,
    0,
  );
  return { change: Math.expm1(weighted / weight), error: weight ** -0.5 };
}

function interquartileMean(values: readonly number[]): number {
  const sorted = Float64Array.from(values).sort();
  const quarter = Math.floor(sorted.length / 4);
  const middle = sorted.subarray(quarter, sorted.length - quarter);
  return middle.reduce((sum, value) => sum + value, 0) / middle.length;
}

/** Standard deviation of the estimate when blocks are resampled with replacement. */
function bootstrapError(blocks: readonly (readonly number[])[]): number {
  // A fixed seed, so that a verdict does not depend on chance.
  const random = new Random(1);
  const estimates = Array.from({ length: RESAMPLES }, () =>
    interquartileMean(blocks.flatMap(() => random.pick(blocks))),
  );

  const mean = estimates.reduce((sum, value) => sum + value, 0) / RESAMPLES;
  const variance = estimates.reduce((sum, value) => sum + (value - mean) ** 2, 0) / RESAMPLES;
  return Math.sqrt((variance * blocks.length) / (blocks.length - 1));
}
