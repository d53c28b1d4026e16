import { expect, onTestFinished, test, vi } from "vitest";
import { patientClock } from "./patient-clock.ts";
import { until, within } from "./until.ts";

test.for([
  { machine: "quiet", threadsPerCore: 0.5, realMs: 1000, shownMs: 1000 },
  { machine: "busy", threadsPerCore: 4, realMs: 1000, shownMs: 250 },
  { machine: "suspended", threadsPerCore: 1, realMs: 60_000, shownMs: 2000 },
])("on a $machine machine, $realMs ms count as $shownMs", ({ threadsPerCore, realMs, shownMs }) => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const clock = patientClock(() => threadsPerCore);

  now.mockReturnValue(realMs);
  expect(clock()).toBe(shownMs);
});

test("a wait for something that never happens still ends", async () => {
  await expect(within(20, "nothing", new Promise(() => {}))).rejects.toThrow("Gave up");
  await expect(until("nothing", () => false, { timeoutMs: 20 })).rejects.toThrow("Gave up");
});
