import { expect, test } from "vitest";
import type { Epoch } from "../../../spec/vocabulary.ts";
import { ExpiryFloor } from "./floor.ts";

const FIRST = 1 as Epoch;
const SECOND = 2 as Epoch;
const THIRD = 3 as Epoch;

function newFloor() {
  const time = { ms: 0 };
  return { time, floor: new ExpiryFloor({ monotonicMs: () => time.ms }, 10_000) };
}

test("a pre-vote makes only later leaders wait, until syncLimit has passed", () => {
  const { time, floor } = newFloor();
  floor.preVoted(FIRST);
  time.ms = 3000;
  expect([FIRST, SECOND, THIRD].map((epoch) => floor.remainingMs(epoch))).toEqual([0, 7000, 7000]);

  time.ms = 10_000;
  expect(floor.remainingMs(SECOND)).toBe(0);
});

test("a pre-vote against the new leader leaves that leader's floor as it is", () => {
  const { time, floor } = newFloor();
  floor.preVoted(FIRST);
  time.ms = 3000;
  floor.preVoted(SECOND);
  expect(floor.remainingMs(SECOND)).toBe(7000);
  expect(floor.remainingMs(THIRD)).toBe(10_000);
});

test("a leader takes the highest floor of its learners, but no more than syncLimit", () => {
  const { floor } = newFloor();
  floor.learnerSaid(SECOND, 5000);
  floor.learnerSaid(SECOND, 2000);
  floor.learnerSaid(SECOND, -1);
  expect(floor.remainingMs(SECOND)).toBe(5000);

  floor.learnerSaid(SECOND, 2 ** 31 - 1);
  expect(floor.remainingMs(SECOND)).toBe(10_000);
});

test("a learner passes its leader's floor only to later leaders", () => {
  const { floor } = newFloor();
  floor.leaderSaid(SECOND, 5000);
  expect(floor.remainingMs(SECOND)).toBe(0);
  expect(floor.remainingMs(THIRD)).toBe(5000);
});
