import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { setLongTimeout } from "./long-timeout.ts";

const DAY_MS = 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([5, 2 ** 31 - 1, 2 ** 31, 30 * DAY_MS, 365 * DAY_MS])(
  "a timer of %d ms fires once, and not early",
  (delayMs) => {
    const fire = vi.fn();
    setLongTimeout(fire, delayMs);

    vi.advanceTimersByTime(delayMs - 1);
    expect(fire).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(fire).toHaveBeenCalledOnce();
    expect(vi.getTimerCount()).toBe(0);
  },
);

test("a timer can still be cancelled after its first 25 days", () => {
  const cancel = setLongTimeout(() => {}, 60 * DAY_MS);
  vi.advanceTimersByTime(30 * DAY_MS);
  cancel();
  expect(vi.getTimerCount()).toBe(0);
});
