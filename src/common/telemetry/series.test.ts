import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Distribution, Histogram } from "./series.ts";

test("a quantile is accurate to an eighth, rounded down", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat(2 ** 31 - 1), { minLength: 1, maxLength: 200 }),
      fc.constantFrom(0.5, 0.9, 0.99),
      (values, q) => {
        const series = new Distribution();
        for (const value of values) series.add(value);
        const exact = [...values].sort((a, b) => a - b)[Math.ceil(q * values.length) - 1]!;
        expect(series.quantile(q)).toBeLessThanOrEqual(exact);
        expect(series.quantile(q)).toBeGreaterThan(exact * (8 / 9) - 1);
      },
    ),
  );
});

test("quantiles cover two windows, the sum covers everything", () => {
  const series = new Distribution();
  series.add(500);
  series.rotate();
  series.add(1);
  expect(series.quantile(0.99)).toBe(480);
  series.rotate();
  expect(series.quantile(0.99)).toBe(1);
  series.rotate();
  expect(series.quantile(0.5)).toBeNaN();
  expect(series.sum).toBe(501);
});

test("a value equal to a bound belongs to the lower bucket", () => {
  const histogram = new Histogram();
  for (const ms of [0, 0.1, 0.11, 20_000]) histogram.add(ms);
  expect([...histogram.counts].filter((count) => count > 0)).toEqual([2, 1, 1]);
  expect(histogram.counts.at(-1)).toBe(1);
});
