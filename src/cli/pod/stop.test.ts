import { expect, test } from "vitest";
import type { PeerState } from "./peers.ts";
import { canSpare } from "./stop.ts";

const voters = (...states: PeerState[]) => new Map(states.entries());

test.each<[PeerState[], boolean]>([
  [["staying", "staying"], true],
  [["staying", "waiting"], true],
  [["staying", "leaving"], false],
  [["staying", "down"], false],
  [["staying", "staying", "down"], false],
  [["staying", "staying", "staying", "down"], true],
  [["staying", "staying", "leaving", "down"], false],
])("beside voters that are %j, a voter may stop: %s", (states, expected) => {
  expect(canSpare(voters(...states), { remainsVoter: true })).toBe(expected);
});

test("a fourth voter that removes itself may stop although a founder is down", () => {
  expect(canSpare(voters("staying", "staying", "down"), { remainsVoter: false })).toBe(true);
});
