import { expect, test } from "vitest";
import { chaos } from "../../simulator/chaos.ts";
import { checkTraces } from "./check.ts";
import { TraceRecorder } from "./recorder.ts";

// Crashes, torn writes, partitions, pauses, observers, and snapshots to learners that are far behind. For a longer run,
// use `npm run tool -- chart-coverage`.
test.each([2, 13, 23])("the traces of simulated chaos are accepted: seed %i", { timeout: 60_000 }, async (seed) => {
  const recorder = new TraceRecorder();
  await chaos({ seed, faultMs: 6000, traced: recorder.traced });
  const sources = recorder.sources();
  const verdict = checkTraces(sources);
  expect(verdict.violation).toBeNull();
  expect(verdict.lines).toBeGreaterThan(3000);
});

test("so are those of chaos with leadership transfers", { timeout: 60_000 }, async () => {
  const recorder = new TraceRecorder();
  let transfers = 0;
  const traced = (server: number, line: string): void => {
    if (line.includes("SUCCESSOR_VOTED")) transfers++;
    recorder.traced(server, line);
  };
  const { violations } = await chaos({ seed: 5, faultMs: 6000, leadershipTransfers: true, traced });
  expect({ violations, violation: checkTraces(recorder.sources()).violation }).toEqual({
    violations: [],
    violation: null,
  });
  expect(transfers).toBeGreaterThan(0);
});
