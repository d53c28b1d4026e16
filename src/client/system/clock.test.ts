import { expect, onTestFinished, test, vi } from "vitest";
import { Timers } from "./clock.ts";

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
