import { createHistogram } from "node:perf_hooks";
import { expect, test } from "vitest";
import { latenciesOf, recordLatency } from "./latencies.ts";

function histogramOf(values: readonly number[]) {
  const histogram = createHistogram();
  for (const value of values) recordLatency(histogram, value);
  return histogram;
}

const THOUSAND = Array.from({ length: 1000 }, (_, i) => i + 1.5);

test("percentiles of small values are exact, and the curve ends where the values do", () => {
  const { count, percentiles, curve } = latenciesOf(histogramOf(THOUSAND));
  expect(count).toBe(1000);
  expect(percentiles).toEqual({ p50: 500, p95: 950, p99: 990, p999: 999, max: 1000 });
  expect(curve[0]).toEqual([0, 1]);
  expect(curve.at(-1)).toEqual([99.75, 998]);
});

test("large values are accurate to 0.1 % and never too small", () => {
  for (const value of [2047, 2048, 2049, 4095, 4096, 12_345, 999_999, 123_456_789, 2_000_000_000]) {
    const { p50 } = latenciesOf(histogramOf([value, value * 2])).percentiles;
    expect(p50).toBeGreaterThanOrEqual(value);
    expect(p50).toBeLessThanOrEqual(value * 1.001);
  }
});

test("every value is counted, however small or large", () => {
  expect(latenciesOf(histogramOf([-1, 0, 0.5, 1e15]))).toMatchObject({
    count: 4,
    percentiles: { p50: 1 },
  });
});

test("several histograms are summarised together", () => {
  const parts = [THOUSAND.slice(0, 300), THOUSAND.slice(300)].map(histogramOf);
  expect(latenciesOf(...parts)).toEqual(latenciesOf(histogramOf(THOUSAND)));
});

test("the percentiles of no values are 0", () => {
  const percentiles = { p50: 0, p95: 0, p99: 0, p999: 0, max: 0 };
  expect(latenciesOf(histogramOf([]))).toEqual({ count: 0, percentiles, curve: [[0, 0]] });
});
