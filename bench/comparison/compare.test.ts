/**
 * Whole comparisons with the real schedule, verdicts and exit code, on a simulated clock. Instead
 * of starting servers, each pass draws its estimates from recorded noise: the passes of real runs
 * that compared a commit with itself on a busy machine.
 */

import * as S from "effect/Schema";
import { expect, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import { readJsonFile } from "../../src/cli/json-files.ts";
import { Random } from "../../src/testing/random.ts";
import type { Change } from "../results.ts";
import { bareSocket } from "../systems/system.ts";
import { compare, roundOf } from "./compare.ts";
import { isSpeed, P99_LATENCY, THROUGHPUT } from "./figures.ts";
import { exitCodeOf, resultText } from "./report.ts";

/** By figure, the change and the error of each pass, copied from the runs' JSON files. */
const NOISE = readJsonFile(
  S.Record({ key: S.String, value: S.Array(S.Tuple(S.Number, S.Number)) }),
  inCheckout("bench/comparison/recorded-noise.json"),
);

const DEFAULT_MS = 270_000;

/** @param planted the true change of some figures, as a share */
function simulate(
  seed: number,
  planted: Readonly<Record<string, number>> = {},
  endMs = DEFAULT_MS,
): Promise<Change[]> {
  const random = new Random(seed);
  let clockMs = 0;

  // Both sides ran the same code, so the opposite of a recorded change is just as likely.
  const draw = (name: string) => {
    const [change, error] = random.pick(NOISE[name]!);
    const ratio = (1 + change) ** random.pick([1, -1]);
    return { change: ratio * (1 + (planted[name] ?? 0)) - 1, error };
  };

  const round = roundOf({ now: bareSocket(), before: bareSocket() }, null).map((pass) => ({
    ...pass,
    measure: async () => {
      clockMs += pass.limitMs;
      return pass.figures.map((figure) => ({ ...figure, before: 1000, ...draw(figure.name) }));
    },
  }));
  return compare(round, { nowMs: () => clockMs, endMs, onPass: () => {} });
}

/** How many of the simulated runs exit with 1. */
async function failures(runs: number, planted: Record<string, number> = {}): Promise<number> {
  let count = 0;
  for (let seed = 1; seed <= runs; seed++) count += exitCodeOf(await simulate(seed, planted));
  return count;
}

test("an unchanged tree fails in fewer than 1 of 50 runs", async () => {
  expect(await failures(1000)).toBeLessThan(1000 / 50);
});

const CPU_TIMES = Object.keys(NOISE).filter(
  (name) => !isSpeed({ name }) && name !== "memory of a server",
);

test.for([
  ["20 % less throughput", { [THROUGHPUT]: -0.2 }],
  ["a p99 that is 50 % higher", { [P99_LATENCY]: 0.5 }],
  ["15 % more CPU time", Object.fromEntries(CPU_TIMES.map((name) => [name, 0.15]))],
] as const)("%s is found in at least 9 of 10 runs", async ([, planted]) => {
  expect(await failures(100, planted)).toBeGreaterThanOrEqual(90);
});

test("the result begins with throughput and p99, and more throughput is faster", async () => {
  const changes = await simulate(1, { [THROUGHPUT]: 1, [P99_LATENCY]: 2 });

  const [first, second] = resultText(changes, []).split("\n");
  expect(first).toMatch(/^Read-heavy throughput: FASTER\. .*95 % confidence interval \+.* to \+/);
  expect(second).toMatch(/^Read-heavy p99 latency: SLOWER\. .*95 % confidence interval \+/);
});

test("without time for a confirmation nothing is decided, and nothing fails", async () => {
  const changes = await simulate(1, { [THROUGHPUT]: -0.9 }, 20_000);
  const drifts = changes.map((change) => ({
    ...change,
    best: "0123456",
    since: "0123456",
    isUnexplained: true,
  }));

  expect(new Set(changes.map(({ verdict }) => verdict))).toEqual(new Set(["undecided"]));
  expect(exitCodeOf(changes)).toBe(0);

  const text = resultText(changes, drifts);
  expect(text).toMatch(/no time to confirm it.*not measured/s);
  expect(text).not.toMatch(/NaN|Infinity|REGRESSION|small steps/);
});
