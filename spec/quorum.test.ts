import * as fc from "fast-check";
import { expect, test } from "vitest";
import { canLead, isQuorum, type QuorumConfig } from "./quorum.ts";
import type { ServerId } from "./vocabulary.ts";

const ids = (...numbers: number[]) => numbers as ServerId[];
const containsQuorum = (config: QuorumConfig, members: readonly ServerId[]): boolean =>
  isQuorum(config, (id) => members.includes(id));

/** Three groups of three; server 9 has weight 0. */
const grouped: QuorumConfig = {
  voters: ids(1, 2, 3, 4, 5, 6, 7, 8, 9),
  groups: [ids(1, 2, 3), ids(4, 5, 6), ids(7, 8, 9)],
  weights: { 9: 0 },
};

test("a majority is more than half of the voters; other servers do not count", () => {
  const config = { voters: ids(1, 2, 3, 4) };
  expect(containsQuorum(config, ids(1, 2, 9, 10))).toBe(false);
  expect(containsQuorum(config, ids(1, 2, 3))).toBe(true);
});

test("a hierarchical quorum is more than half of the weight in more than half of the groups", () => {
  expect(containsQuorum(grouped, ids(1, 2, 4, 5))).toBe(true);
  expect(containsQuorum(grouped, ids(1, 2, 3, 4, 7))).toBe(false);
  expect(containsQuorum(grouped, ids(1, 2, 7, 9))).toBe(false);
});

test("half of the groups is not more than half", () => {
  const config = { voters: ids(1, 2, 3, 4, 5, 6), groups: [ids(1, 2, 3), ids(4, 5, 6)] };
  expect(containsQuorum(config, ids(1, 2, 3, 4))).toBe(false);
  expect(containsQuorum(config, ids(1, 2, 4, 5))).toBe(true);
});

test("a server with weight 0 cannot lead", () => {
  expect(canLead(grouped, 9 as ServerId)).toBe(false);
  expect(canLead(grouped, 8 as ServerId)).toBe(true);
});

test("a group without weight is ignored", () => {
  const config = { voters: ids(1, 2, 3), groups: [ids(1, 2), ids(3)], weights: { 3: 0 } };
  expect(containsQuorum(config, ids(1, 2))).toBe(true);
});

test("any two quorums of one configuration share a server", async () => {
  const configs = [{ voters: ids(1, 2, 3, 4, 5) }, grouped];
  const members = fc.uniqueArray(fc.integer({ min: 1, max: 9 }));
  await fc.assert(
    fc.property(fc.constantFrom(...configs), members, members, (config, a, b) => {
      if (!containsQuorum(config, ids(...a)) || !containsQuorum(config, ids(...b))) return;
      const shared = a.filter((id) => b.includes(id) && config.voters.includes(id as ServerId));
      expect(shared).not.toEqual([]);
    }),
  );
});
