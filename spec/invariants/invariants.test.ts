/**
 * A search passes also if its invariant is too weak, or its goal too easy. So these tests give such
 * properties states that they must tell apart.
 */
import { expect, test } from "vitest";
import { makeZxid, type ServerId } from "../vocabulary.ts";
import {
  ELECTION_STEP_INVARIANTS,
  type ElectionServer,
  type ElectionView,
} from "./election.invariants.ts";
import { ZAB_GOALS } from "./zab.invariants.ts";
import { type History, isContinuous, type ServerView, type ZabView } from "./zab-view.ts";

/** The history whose zxids are written as "epoch.counter", with blanks between them. */
function history(zxids: string): History {
  return zxids.split(" ").map((zxid) => {
    const [epoch, counter] = zxid.split(".").map(Number);
    return [makeZxid(epoch!, counter!), 0];
  });
}

test.each([
  ["1.1 1.2 1.3", true],
  ["1.1 3.1 3.2", true],
  ["1.2", false],
  ["1.1 1.3", false],
  ["1.1 1.1", false],
  ["1.1 2.2", false],
  ["2.1 1.1", false],
])("whether the history %s is continuous", (zxids, expected) => {
  expect(isContinuous(history(zxids))).toBe(expected);
});

test.each([
  { syncStep: "history", logged: "1.1 1.2", isReached: true },
  { syncStep: "history", logged: "1.1", isReached: false },
  { syncStep: "truncation", logged: "1.1 1.2", isReached: false },
  { syncStep: null, logged: "1.1 1.2", isReached: false },
] as const)(
  "the goal G6 needs a learner that logs while it is synchronized: $syncStep, $logged",
  ({ syncStep, logged, isReached }) => {
    const goal = ZAB_GOALS.find(({ id }) => id === "G6")!;
    const server = { syncStep, logged: history(logged), durable: history("1.1") } as ServerView;
    const view: Pick<ZabView, "servers"> = { servers: [server] };

    expect(goal.holds(view as ZabView)).toBe(isReached);
  },
);

test.each([
  { from: "looking", to: "looking", round: 1, isViolated: true },
  { from: "looking", to: "settled", round: 1, isViolated: true },
  { from: "settled", to: "looking", round: 0, isViolated: true },
  { from: "looking", to: "looking", round: 2, isViolated: false },
  { from: "looking", to: "idle", round: 0, isViolated: false },
  { from: "idle", to: "looking", round: 1, isViolated: false },
] as const)(
  "ClockNeverGoesBack, for a voter that goes from $from in round 2 to $to in round $round",
  ({ from, to, round, isViolated }) => {
    const invariant = ELECTION_STEP_INVARIANTS.find(({ name }) => name === "ClockNeverGoesBack")!;
    const self = 1 as ServerId;
    const viewOf = (server: Partial<ElectionServer>): ElectionView => ({
      quorum: { voters: [self] },
      servers: [{ self, ...server } as ElectionServer],
      historyOf: () => expect.unreachable("The invariant does not depend on histories."),
    });

    const before = viewOf({ phase: from, round: 2 });
    const after = viewOf({ phase: to, round });
    expect(invariant.happens({ before, after, decision: null })).toBe(isViolated);
  },
);
