import { expect, test } from "vitest";
import { isWarm, MAX_WARM_UP_RUNS, MIN_WARM_UP_RUNS, type WarmUpRun } from "./warm-up.ts";

function runsUntilWarm(runAt: (index: number) => Partial<WarmUpRun>): number {
  const runs: WarmUpRun[] = [];
  while (!isWarm(runs) && runs.length < MAX_WARM_UP_RUNS) {
    runs.push({ operationsPerSecond: 1000, compilerShare: 0, ...runAt(runs.length) });
  }
  return runs.length;
}

test("a server with a constant rate needs only the shortest warm-up", () => {
  expect(runsUntilWarm(() => ({}))).toBe(MIN_WARM_UP_RUNS);
});

test.for([5, 15, 30])("a rate that doubles within %i runs is not measured earlier", (length) => {
  const runs = runsUntilWarm((at) => ({ operationsPerSecond: 1 + Math.min(1, at / length) }));
  expect(runs).toBeGreaterThan(length);
  expect(runs).toBeLessThan(MAX_WARM_UP_RUNS);
});

test("a JVM is not warm while it compiles, even if its rate stands still", () => {
  expect(runsUntilWarm((at) => ({ compilerShare: at < 20 ? 0.5 : 0 }))).toBeGreaterThan(20);
});
