/**
 * Decides whether one revision is slower than the other. Each turn of one is compared with the
 * adjacent turn of the other, by the logarithm of the ratio of their costs. The estimated change is
 * the interquartile mean, which ignores turns disturbed by short bursts of other processes. Its
 * standard error is derived from the variation between blocks of turns (a bootstrap over blocks).
 */
import { Random } from "../../src/testing/random.ts";
import type { Change } from "../results.ts";

/**
 * Smaller changes are not reported: the layout of the code in memory alone can cause them between
 * two builds.
 */
const MIN_NAMED = 0.05;
/** Changes of this size must be reported. */
const MUST_BE_NAMED = Math.log1p(0.1);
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
const FEWEST_BLOCKS = 5;
/**
 * Two processes of the same program differ by at least this much, which more turns cannot reduce.
 */
const MIN_ERROR = 0.008;
const RESAMPLED = 100;

export type Estimate = Pick<Change, "change" | "error">;

/** @param blocks logarithms of ratios; those of adjacent turns are in one block */
export function estimateOf(blocks: readonly (readonly number[])[]): Estimate {
  if (blocks.length === 0) return { change: Number.NaN, error: Number.POSITIVE_INFINITY };
  const change = Math.expm1(midmean(blocks.flat()));
  if (blocks.length < FEWEST_BLOCKS) return { change, error: Number.POSITIVE_INFINITY };
  return { change, error: Math.hypot(MIN_ERROR, bootstrapped(blocks) * doubtOf(blocks.length)) };
}

/**
 * Factor for the standard error. A few blocks may agree by chance, so the error is increased as in
 * Student's distribution.
 */
function doubtOf(blocks: number): number {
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
  if (size > Math.max(Math.log1p(MIN_NAMED), SUSPECTED_ERRORS * error)) {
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

function isSmall({ change, error }: Estimate): boolean {
  return Math.abs(Math.log1p(change)) + RULED_OUT_ERRORS * error < MUST_BE_NAMED;
}

/** Whether a second measurement shows the same change. */
function confirms({ change, error }: Estimate, suspected: Verdict): boolean {
  const log = Math.log1p(change) * (suspected === "faster" ? -1 : 1);
  return log > Math.max(Math.log1p(MIN_NAMED), CONFIRMED_ERRORS * error);
}

/** Whether a second measurement has enough data. */
export function isSettled({ change, error }: Estimate): boolean {
  const size = Math.abs(Math.log1p(change));
  return CONFIRMED_ERRORS * error < Math.max(size, MUST_BE_NAMED - size);
}

/** Combines several measurements, weighted by their precision. */
export function pooled(looks: readonly Estimate[]): Estimate {
  const known = looks.filter(({ error }) => Number.isFinite(error));
  const weight = known.reduce((sum, { error }) => sum + error ** -2, 0);
  if (weight === 0) return looks[0]!;
  const log =
    known.reduce((sum, { change, error }) => sum + Math.log1p(change) * error ** -2, 0) / weight;
  return { change: Math.expm1(log), error: weight ** -0.5 };
}

function midmean(values: readonly number[]): number {
  const sorted = Float64Array.from(values).sort();
  const quarter = Math.floor(sorted.length / 4);
  const middle = sorted.subarray(quarter, sorted.length - quarter);
  return middle.reduce((sum, value) => sum + value, 0) / middle.length;
}

/** Standard deviation of the estimate when blocks are resampled with replacement. */
function bootstrapped(blocks: readonly (readonly number[])[]): number {
  // A fixed seed, so that a verdict does not depend on chance.
  const random = new Random(1);
  const estimates = Array.from({ length: RESAMPLED }, () =>
    midmean(blocks.flatMap(() => random.pick(blocks))),
  );
  const mean = estimates.reduce((sum, value) => sum + value, 0) / RESAMPLED;
  const variance = estimates.reduce((sum, value) => sum + (value - mean) ** 2, 0) / RESAMPLED;
  return Math.sqrt((variance * blocks.length) / (blocks.length - 1));
}
