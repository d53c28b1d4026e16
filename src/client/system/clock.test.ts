import { expect, onTestFinished, test, vi } from "vitest";
import { systemEnvironment, Timers } from "./clock.ts";
import { systemRuntime } from "./system-runtime.ts";

test("a timer that is longer than Node's limit does not fire early", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const fired: string[] = [];
  const delayMs = 2 ** 32;

  new Timers((id) => fired.push(id)).set("expiry", delayMs);
  vi.advanceTimersByTime(delayMs - 1);
  expect(fired).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(fired).toEqual(["expiry"]);
});

/** Attaches a client to the real runtime, and records its timers and the ends of its turns. */
function openRuntime() {
  const fired: string[] = [];
  const perform = systemRuntime.open({
    socketConnected: () => {},
    socketData: () => {},
    socketClosed: () => {},
    timerFired: (id) => fired.push(id),
    turnEnded: () => fired.push("turn"),
    pending: false,
    waits: new Set(),
  });
  return { fired, perform };
}

test("a timer fires once, at the time that was set last, unless it is cleared", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { fired, perform } = openRuntime();

  perform({ type: "timer.set", id: "moved", delayMs: 10 });
  perform({ type: "timer.set", id: "moved", delayMs: 20 });
  perform({ type: "timer.set", id: "cleared", delayMs: 10 });
  perform({ type: "timer.clear", id: "cleared" });

  vi.advanceTimersByTime(19);
  expect(fired).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(fired).toEqual(["moved"]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a timer that sets itself again can still be cleared", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const timers: Timers = new Timers((id) => timers.set(id, 10));

  timers.set("ping", 10);
  vi.advanceTimersByTime(10);
  timers.clear("ping");
  expect(vi.getTimerCount()).toBe(0);
});

test("a timer keeps the process alive, because a client between two servers has no socket", () => {
  const active = () => process.getActiveResourcesInfo().filter((type) => type === "Timeout");
  const timers = new Timers(() => {});
  onTestFinished(() => timers.clear("backoff"));

  const before = active().length;
  timers.set("backoff", 1000);
  expect(active()).toHaveLength(before + 1);
});

test("a turn ends after the callbacks of its promises", async () => {
  const { fired, perform } = openRuntime();
  perform({ type: "turn.end" });

  await Promise.resolve();
  expect(fired).toEqual([]);
  await new Promise(setImmediate);
  expect(fired).toEqual(["turn"]);
});

test("leases and time limits use the monotonic clock, which ignores a change of the date", () => {
  vi.setSystemTime(0);
  onTestFinished(() => void vi.useRealTimers());

  const beforeMs = performance.now();
  const nowMs = systemEnvironment.monotonicMs();
  expect(nowMs).toBeGreaterThanOrEqual(beforeMs);
  expect(nowMs).toBeLessThanOrEqual(performance.now());
  expect(systemEnvironment.wallMs()).toBe(0);
});

test("random numbers cover the range from 0 to 1, even if Math.random repeats itself", () => {
  const random = vi.spyOn(Math, "random").mockReturnValue(0);
  onTestFinished(() => random.mockRestore());

  const numbers = Array.from({ length: 400 }, systemEnvironment.random);
  expect(new Set(numbers).size).toBeGreaterThan(390);
  expect(new Set(numbers.map((number) => Math.floor(4 * number)))).toEqual(new Set([0, 1, 2, 3]));
});
