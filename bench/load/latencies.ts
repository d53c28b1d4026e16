/**
 * Latencies in whole microseconds, in Node's HdrHistogram, which is accurate to 0.1 %. A histogram
 * cannot be sent to another process, so the load generator sends its summary.
 */
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import type { Percentiles } from "../results.ts";

/** The percentiles of which the page plots a curve. */
const CURVE = [0, 10, 25, 50, 75, 90, 95, 97.5, 99, 99.5, 99.75, 99.9, 99.95, 99.99, 99.999];

export interface Latencies {
  readonly count: number;

  /** All are 0 if nothing was recorded. */
  readonly percentiles: Percentiles;

  /** Percentage and microseconds, as far into the tail as there are enough values. */
  readonly curve: readonly (readonly [number, number])[];
}

/** What latencies are recorded in. */
export type Recorder = Pick<RecordableHistogram, "record">;

export function recordLatency(histogram: Recorder, micros: number): void {
  // The histogram accepts only positive integers.
  histogram.record(micros < 1 ? 1 : Math.floor(micros));
}

/** Summarises the values of all given histograms together. */
export function latenciesOf(...histograms: readonly RecordableHistogram[]): Latencies {
  const all = createHistogram();
  for (const histogram of histograms) all.add(histogram);
  const { count, max } = all;

  const at = (percent: number): number => {
    if (count === 0) return 0;
    return percent === 0 ? all.min : all.percentile(percent);
  };

  // A percentile is known if at least one value lies beyond it.
  const known = CURVE.filter((percent) => (100 - percent) * count >= 100 || percent === 0);
  return {
    count,
    percentiles: { p50: at(50), p95: at(95), p99: at(99), p999: at(99.9), max },
    curve: known.map((percent) => [percent, at(percent)]),
  };
}
