import { expect, test } from "vitest";
import { Random } from "./random.ts";

function expectUniformDigits(
  draws: number,
  tolerance: number,
  digit: (draw: number) => number,
): void {
  const counts = new Array<number>(10).fill(0);
  for (let draw = 0; draw < draws; draw++) counts[digit(draw)]!++;
  for (const count of counts) expect(Math.abs(count - draws / 10)).toBeLessThan(tolerance);
}

test("a seed and a name determine the sequence", () => {
  expect(Random.of(7, "a").bytes(16)).toEqual(Random.of(7, "a").bytes(16));
  expect(Random.of(7, "a").bytes(16)).not.toEqual(Random.of(7, "b").bytes(16));
});

test("each value is drawn with about the same probability", () => {
  const random = new Random(1);
  expectUniformDigits(100_000, 500, () => random.below(10));
});

test("neighbouring seeds are unrelated from the first number on", () => {
  const first = (seed: number) => new Random(seed).below(10);
  expectUniformDigits(2000, 50, first);
  expectUniformDigits(2000, 50, (seed) => (10 + first(seed + 1) - first(seed)) % 10);
});
