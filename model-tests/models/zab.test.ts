import { expect, test, vi } from "vitest";
import { explore } from "../model-checker/explorer.ts";
import type { Words } from "../model-checker/model.ts";
import { zabModel } from "./zab/zab-model.ts";
import { ALL_FAULTS, ONE_CRASH } from "./zab/zab-searches.ts";

// Visits thousands of states, possibly on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

// `npm run check -- models` has the larger searches.
test("Zab's invariants hold for three servers and a txn, whoever crashes at whatever moment", () => {
  const report = explore(zabModel({ bounds: ONE_CRASH }), { symmetry: true });
  expect(report).toMatchObject({ complete: true, violations: [] });
  expect(report.distinct).toBeGreaterThan(5000);
});

/**
 * A state that the search `zab/all faults` found: a truncation corrects a currentEpoch that is
 * behind the log, and the leader is lost at that moment. Each step is as `trace-display.ts` prints
 * it.
 */
const EPOCH_PUT_RIGHT = `
elect s1 by s1 s2
s1 takes FOLLOWERINFO(0) of s2
s1 epoch written
s2 takes LEADERINFO(1) of s1
s2 epoch written
s1 takes ACKEPOCH(0, 0.0) of s2
s1 epoch written
s2 takes DIFF(0.0) of s1
s2 takes NEWLEADER(1) of s1
s2 epoch written
s1 takes ACK(1.0) of s2
s1 propose
s1 propose
s2 takes UPTODATE of s1
s1 log synced
s2 takes PROPOSAL(1.1=1) of s1
s1 takes ACK(1.0) of s2
s2 log synced
s3 joins s1
s1 takes ACK(1.1) of s2
s1 takes FOLLOWERINFO(0) of s3
s3 takes LEADERINFO(1) of s1
s3 epoch written
s1 takes ACKEPOCH(0, 0.0) of s3
s3 takes SNAP(1.1) of s1
s3 takes tree [1.1=1] of s1
s1 crashes, 1 unsynced kept
s3 snapshot step
s2 notices that s1 is gone
s3 notices that s1 is gone
elect s1 by s1 s3
s1 takes FOLLOWERINFO(1) of s3
s1 epoch written
s3 takes LEADERINFO(2) of s1
s3 epoch written
s1 takes ACKEPOCH(0, 1.1) of s3
s1 epoch written
s1 leader times out
s3 takes DIFF(1.2) of s1
s3 takes PROPOSAL(1.2=2) of s1
s3 takes COMMIT(1.2) of s1
s3 takes NEWLEADER(2) of s1
s3 notices that s1 is gone
elect s2 by s2 s3
s2 takes FOLLOWERINFO(2) of s3
s2 epoch written
s3 takes LEADERINFO(3) of s2
s3 epoch written
s2 takes ACKEPOCH(0, 1.2) of s3
s2 epoch written
s2 crashes
s3 takes TRUNC(1.1) of s2
s3 notices that s2 is gone
`;

test("after a truncation, a server votes with the epoch on its disk", () => {
  const model = zabModel({
    bounds: { ...ALL_FAULTS, apacheLearners: true },
    everyTake: true,
  });

  let words: Words = new Int32Array(model.width);
  model.initial((start) => words.set(start));

  for (const text of EPOCH_PUT_RIGHT.trim().split("\n")) {
    const taken: Words[] = [];
    model.successors(words, (next, action) => {
      if (model.display.describe(action).text === text) taken.push(next.slice());
    });
    expect(taken, text).toHaveLength(1);
    words = taken[0]!;
  }

  const state = model.decode(words, undefined);
  expect(
    model.properties.always.filter((property) => !property.holds(state)).map(({ name }) => name),
  ).toEqual([]);
});
