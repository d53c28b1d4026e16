/** The statistics with simulated measurements: which changes are suspected, and which are not. */
import { expect, test } from "vitest";
import { Random } from "../../src/testing/random.ts";
import {
  combined,
  estimateOf,
  estimateOfWindows,
  intervalOf,
  judge,
  pooled,
  type Verdict,
  verdictOf,
} from "./statistics.ts";

function normal(random: Random): number {
  return Math.sqrt(-2 * Math.log(random.next())) * Math.cos(2 * Math.PI * random.next());
}

/**
 * Simulates turns on a shared machine: they vary by 10 %, and every twelfth costs up to twice as
 * much.
 */
function compared(seed: number, slower: number): Verdict {
  const random = new Random(seed);
  const cost = (): number =>
    Math.exp(0.1 * normal(random)) * (random.chance(1 / 12) ? 1 + random.next() : 1);

  const blocks: number[][] = [];
  for (;;) {
    // One pass of three blocks, each in order and in reverse.
    for (let i = 0; i < 3; i++) {
      blocks.push([0, 1].map(() => Math.log((cost() * (1 + slower)) / cost())));
    }
    const verdict = judge(estimateOf(blocks));
    if (verdict !== "undecided" || blocks.length >= 60) return verdict;
  }
}

function countOf(verdict: Verdict, slower: number): number {
  return Array.from({ length: 40 }, (_, i) => compared(7919 * (i + 1), slower)).filter(
    (one) => one === verdict,
  ).length;
}

test("a slowdown of 10 % is suspected, unchanged code rarely is", () => {
  expect(countOf("slower", 0.1)).toBeGreaterThanOrEqual(35);
  expect(countOf("same", 0)).toBeGreaterThanOrEqual(36);
});

test("with too few turns the result is undecided", () => {
  expect(judge(estimateOf([]))).toBe("undecided");
  expect(judge(estimateOf([[0.5, 0.5]]))).toBe("undecided");
});

test("a figure is unchanged only if its whole range is within 10 %, in both directions", () => {
  expect(judge({ change: -0.18, error: 0.085 })).toBe("undecided");
  const estimates = [-0.3, -0.12, -0.06, 0, 0.06, 0.12, 0.3].flatMap((change) =>
    [0.008, 0.03, 0.09].map((error) => ({ change, error })),
  );

  for (const first of estimates) {
    for (const second of estimates) {
      const { change, error } = pooled([first, second]);
      if (verdictOf([first, second]) === "same") {
        expect(Math.abs(change) + 2 * error).toBeLessThan(0.1);
      }
    }
  }
});

test("two measurements are weighted by their precision", () => {
  const { change, error } = pooled([
    { change: 0.1, error: 0.01 },
    { change: 0, error: 0.02 },
  ]);
  expect(change).toBeCloseTo(0.08, 2);
  expect(error).toBeLessThan(0.01);
});

const passes = (...changes: number[]) => changes.map((change) => ({ change, error: 0.02 }));

test.for([
  [0.5, "slower"],
  [-0.5, "faster"],
  [0, "same"],
] as const)("a change of %f is %s only after a second pass", ([change, verdict]) => {
  expect(verdictOf(passes(change))).toBe("undecided");
  expect(verdictOf(passes(change, change))).toBe(verdict);
});

test("a change that only the earlier or the later passes show is undecided", () => {
  expect(verdictOf(passes(0.3, 0.3, 0, 0))).toBe("undecided");
  expect(verdictOf(passes(0, 0, 0.3, 0.3))).toBe("undecided");
});

test("passes that contradict each other widen the interval, and are not called unchanged", () => {
  const [low, high] = intervalOf(combined(passes(0.25, -0.2)));
  expect(low).toBeLessThan(-0.2);
  expect(high).toBeGreaterThan(0.25);
  expect(verdictOf(passes(0.25, -0.2))).toBe("undecided");
});

test("a stall in only one window of each pass is not called unchanged", () => {
  const pass = estimateOfWindows([0, 0, 0, 2, 0, 0, 0, 0]);
  expect(verdictOf([pass, pass, pass, pass], 0.2)).toBe("undecided");
});
