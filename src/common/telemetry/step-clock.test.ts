import { expect, test } from "vitest";
import { StepClock } from "./step-clock.ts";

test("the time does not change during a step", () => {
  let reads = 0;
  const clock = new StepClock({
    monotonicMs: () => ++reads,
    wallMs: () => 1000 + ++reads,
    random: () => 0.25,
  });

  expect(clock.monotonicMs()).toBe(1);
  expect(clock.wallMs()).toBe(1002);
  expect(clock.monotonicMs()).toBe(1);
  expect(clock.wallMs()).toBe(1002);

  clock.beginStep();
  expect(clock.monotonicMs()).toBe(3);
  expect(clock.wallMs()).toBe(1004);
  expect(clock.monotonicMs()).toBe(3);

  // A step in which nobody asks for the time does not read the clock.
  clock.beginStep();
  clock.beginStep();
  expect(reads).toBe(4);
  expect(clock.random()).toBe(0.25);
});

function settable() {
  const world = { nowMs: 1000, monotonicMs: () => world.nowMs, wallMs: () => 0, random: () => 0 };
  return { world, clock: new StepClock(world) };
}

test("a result that was waiting when the loop returned may have arrived at any time while the loop was busy", () => {
  const { world, clock } = settable();
  clock.beginStep();
  world.nowMs = 3000;
  clock.turnEnded();
  clock.beginStep();
  expect(clock.earliestInputMs()).toBe(1000);
});

test("a result for which the loop was waiting arrived at the beginning of the turn", () => {
  const { world, clock } = settable();
  clock.beginStep();
  clock.turnEnded();
  world.nowMs = 3000;
  clock.beginStep();
  world.nowMs = 4000;
  clock.beginStep();
  expect(clock.earliestInputMs()).toBe(3000);
});
