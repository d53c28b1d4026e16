import { expect, test } from "vitest";
import { Random } from "../../src/testing/random.ts";
import { estimateOf, verdictOf } from "./statistics.ts";

test("a doubling and a halving cancel out", () => {
  expect(estimateOf([2, 0.5]).change).toBeCloseTo(0);
});

test.for([2, 4, 8, 14, 30])("with %i passes, 95 % of the intervals contain the truth", (length) => {
  const random = new Random(length);
  const noise = () => random.below(1000) + random.below(1000) + random.below(1000) - 1498.5;

  const estimates = Array.from({ length: 4000 }, () =>
    estimateOf(Array.from({ length }, () => 1.2 * Math.exp(noise() / 5000))),
  );
  const right = estimates.filter(({ low, high }) => low < 0.2 && 0.2 < high);
  expect(Math.abs(right.length / estimates.length - 0.95)).toBeLessThan(0.015);
});

test.for([
  [-0.2, -0.06, "/s", "worse"],
  [-0.2, -0.06, "µs", "better"],
  [0.06, 0.2, "/s", "better"],
  [0.06, 0.09, "µs", "worse"],
  [-0.09, 0.09, "/s", "not-worse"],
  [0.01, 0.04, "µs", "not-worse"],
  [-0.056, 0.145, "/s", "not-worse"],
  [-0.3, 0.09, "µs", "not-worse"],
  [-0.11, 0.02, "/s", "undecided"],
  [0.04, 0.3, "µs", "undecided"],
  [Number.NaN, Number.NaN, "µs", "undecided"],
] as const)("an interval from %f to %f in %s is %s", ([low, high, unit, verdict]) => {
  const estimate = { change: (low + high) / 2, low, high };
  expect(verdictOf(estimate, { tolerance: 0.1, unit })).toBe(verdict);
});

test("passes that contradict each other are undecided, although their mean is no change", () => {
  const estimate = estimateOf([1.2, 1.2, 1 / 1.2, 1 / 1.2]);
  expect(verdictOf(estimate, { tolerance: 0.1, unit: "µs" })).toBe("undecided");
});
