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
