/** The arithmetic of the throttle, which is that of Apache ZooKeeper's BlueThrottle. */
import { expect, test } from "vitest";
import { LIMIT_DEFAULTS } from "../../config/keys/limit-keys.ts";
import { ConnectionThrottle } from "./connection-throttle.ts";

function throttleWith(settings: Partial<typeof LIMIT_DEFAULTS>, random = 0.99) {
  const clock = { ms: 0 };
  const environment = { monotonicMs: () => clock.ms, random: () => random };
  const throttle = new ConnectionThrottle({ ...LIMIT_DEFAULTS, ...settings }, environment);

  /** Lets time pass, and returns how many of these new sessions are then admitted. */
  const admittedAfter = (ms: number, sessions: number): number => {
    clock.ms += ms;
    return Array.from({ length: sessions }, () => throttle.admits("new")).filter(Boolean).length;
  };
  return { throttle, admittedAfter };
}

test.for([
  [100, 0],
  [101, 2],
  [350, 7],
  [10_000, 10],
] as const)("an empty bucket that gets 2 tokens in 100 ms has, after %i ms, %i", ([ms, tokens]) => {
  for (const throttleWeighted of [false, true]) {
    const rate = { throttleTokens: 10, throttleFillCount: 2, throttleFillTimeMs: 100 };
    const { admittedAfter } = throttleWith({ ...rate, throttleWeighted });

    expect(admittedAfter(0, 20)).toBe(10);
    expect(admittedAfter(ms, 20)).toBe(tokens);
  }
});

test.for(["local", "renewed"] as const)("a %s session takes at most a full bucket", (kind) => {
  const weights = { throttleWeighted: true, localSessionWeight: 50, renewSessionWeight: 50 };
  const { throttle } = throttleWith({ ...weights, throttleTokens: 2 });

  expect(throttle.admits(kind)).toBe(true);
  expect(throttle.admits(kind)).toBe(false);
});

const BLUE = {
  throttleTokens: 10,
  throttleFillTimeMs: 100,
  throttleFreezeTimeMs: 10,
  throttleDropIncrease: 0.5,
  throttleDropDecrease: 0.125,
  throttleDecreaseRatio: 0.3,
};

test.for([
  [0, 1],
  [6, 0.5],
  [7, 0.375],
] as const)("with %i of 10 tokens, a probability of 0.5 becomes %f", ([tokens, probability]) => {
  const { throttle, admittedAfter } = throttleWith(BLUE);
  admittedAfter(0, 10);
  admittedAfter(11, 1);
  expect(throttle.dropProbability).toBe(0.5);

  admittedAfter(tokens * 100 + 11, 1);
  expect(throttle.dropProbability).toBe(probability);
});

test("the probability changes only once in each freeze time, and refuses despite tokens", () => {
  const { throttle, admittedAfter } = throttleWith(BLUE, 0.4);
  admittedAfter(0, 10);
  admittedAfter(11, 5);
  admittedAfter(10, 5);

  expect(throttle.dropProbability).toBe(0.5);
  expect(admittedAfter(500, 5)).toBe(0);
});
