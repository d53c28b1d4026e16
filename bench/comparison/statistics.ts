/**
 * Decides whether one revision is slower than the other, from costs that were measured in
 * alternating turns.
 *
 * Each turn of one revision is compared with the adjacent turn of the other, by the logarithm of
 * the ratio of their costs. The estimated change is the interquartile mean of these, which ignores
 * turns that were disturbed by short bursts of other processes. Its standard error is derived from
 * the variation between blocks of turns (a block bootstrap).
 */
import { Random } from "../../src/testing/random.ts";
import type { Change } from "../results.ts";

/**
 * Smaller changes are not reported: the layout of the code in memory alone can cause them between
 * two builds.
 */
const MIN_REPORTED_CHANGE = 0.05;

/** Changes of 10 % or more must be reported. Unlike the minimum, this is a logarithm. */
const MUST_BE_REPORTED = Math.log1p(0.1);

/** A change is suspected if it differs from zero by this many standard errors. */
const SUSPECTED_ERRORS = 3.3;

/**
 * In a second measurement on new servers, the change must show by itself with this many standard
 * errors.
 */
const CONFIRMED_ERRORS = 2.3;

/** A change of 10 % is excluded if it is this many standard errors away. */
const RULED_OUT_ERRORS = 2.3;

/** With fewer blocks, their variation is unknown. */
const MIN_BLOCKS = 5;

/**
 * Two processes of the same program differ by at least this much, which more turns cannot reduce.
 */
const MIN_ERROR = 0.008;

/** The number of resamples of the bootstrap. */
const RESAMPLES = 100;

/** A relative change (0.1 is a tenth more), and the standard error of its logarithm. */
export type Estimate = Pick<Change, "change" | "error">;

/**
 * Estimates the change. Its error is infinite if there are too few blocks.
 * @param blocks logarithms of the ratios now / before; those of adjacent turns are in one block
 */
export function estimateOf(blocks: readonly (readonly number[])[]): Estimate {
  if (blocks.length === 0) return { change: Number.NaN, error: Number.POSITIVE_INFINITY };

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

export type Verdict = Change["verdict"];

/**
 * Result of a first measurement. Undecided: a change of 10 %, either way, can be neither reported
 * nor excluded yet.
 */
export function judge({ change, error }: Estimate): Verdict {
  const log = Math.log1p(change);
  const size = Math.abs(log);

  if (size > Math.max(Math.log1p(MIN_REPORTED_CHANGE), SUSPECTED_ERRORS * error)) {
    return log > 0 ? "slower" : "faster";
  }
  return isSmall({ change, error }) ? "same" : "undecided";
}

/**
 * Verdict of two measurements together. A change that the second does not confirm needs more turns,
 * unless it is small.
 */
export function judgeBoth(first: Estimate, second: Estimate): Verdict {
  const both = pooled([first, second]);
  const verdict = judge(both);
  if (verdict === "same" || verdict === "undecided" || confirms(second, verdict)) return verdict;
  return isSmall(both) ? "same" : "undecided";
}

/** Whether a change of 10 %, in either direction, is excluded. */
function isSmall({ change, error }: Estimate): boolean {
  return Math.abs(Math.log1p(change)) + RULED_OUT_ERRORS * error < MUST_BE_REPORTED;
}

/** Whether a second measurement shows the same change. */
function confirms({ change, error }: Estimate, suspected: Verdict): boolean {
  const log = Math.log1p(change) * (suspected === "faster" ? -1 : 1);
  return log > Math.max(Math.log1p(MIN_REPORTED_CHANGE), CONFIRMED_ERRORS * error);
}

/** Whether a repeated measurement is precise enough to confirm its change, or to exclude 10 %. */
export function isSettled({ change, error }: Estimate): boolean {
  const size = Math.abs(Math.log1p(change));
  return CONFIRMED_ERRORS * error < Math.max(size, MUST_BE_REPORTED - size);
}

/** Combines several measurements, each weighted by the inverse of its variance. */
export function pooled(estimates: readonly Estimate[]): Estimate {
  const known = estimates.filter(({ error }) => Number.isFinite(error));
  const weight = known.reduce((sum, { error }) => sum + error ** -2, 0);
  if (weight === 0) return estimates[0]!;

  const log =
    known.reduce((sum, { change, error }) => sum + Math.log1p(change) * error ** -2, 0) / weight;
  return { change: Math.expm1(log), error: weight ** -0.5 };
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
