import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CaseClock } from "./case-clock.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["performance", "setInterval", "clearInterval"] });
});
afterEach(() => {
  vi.useRealTimers();
});

test("with half of a core, the clock runs at half speed, and nobody is starved", () => {
  using clock = new CaseClock(() => performance.now() / 2);
  vi.advanceTimersByTime(10_000);

  expect(clock.nowMs).toBe(5000);
  expect(clock.wasStarved).toBe(false);
});

test("a process that gets a tenth of a core for seconds is starved", () => {
  using clock = new CaseClock(() => performance.now() / 10);
  vi.advanceTimersByTime(3000);

  expect(clock.wasStarved).toBe(true);
});
