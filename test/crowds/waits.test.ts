import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MAX_WAIT_MS } from "./case.ts";
import { Waits } from "./waits.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance"] });
});
afterEach(() => {
  vi.useRealTimers();
});

test("a wait is the CPU time that the server has used since the request", async () => {
  let cpuMs = 1000;
  const waits = new Waits(
    () => cpuMs,
    () => 0,
  );
  void waits.measure("read", new Promise(() => {}));

  cpuMs += 300;
  vi.advanceTimersByTime(900);
  await waits.sample();

  expect(waits.longest).toEqual({ read: 300, write: 0, ping: 0, connect: 0 });
});

test("an answer that this process handles late is not the server's fault", async () => {
  let cpuMs = 0;
  const waits = new Waits(
    () => cpuMs,
    () => 0,
  );
  void waits.measure("read", new Promise(setImmediate));

  cpuMs += 300;
  vi.advanceTimersByTime(900);
  await waits.sample();

  expect(waits.longest.read).toBe(0);
});

test("a request becomes overdue by the clock of the case, even if the server is idle", async () => {
  let caseMs = 0;
  const waits = new Waits(
    () => 0,
    () => caseMs,
  );
  void waits.measure("write", new Promise(() => {}));

  caseMs = MAX_WAIT_MS;
  vi.advanceTimersByTime(10 * MAX_WAIT_MS);
  await waits.sample();
  expect([...waits.overdue]).toEqual([]);

  caseMs++;
  await waits.sample();
  expect([...waits.overdue]).toEqual(["write"]);
});
