import { expect, test } from "vitest";
import { type Epoch, makeZxid, NO_ZXID, type Zxid } from "../vocabulary.ts";
import {
  committedWithoutMark,
  epochInVotes,
  type Finding,
  hasNothingToKeep,
  isWholeEnsemble,
  lastSharedBy,
  lossBy,
  mayTrustZxids,
  mayVoteFor,
  type Origin,
  type Relation,
  relationOf,
  type Stamp,
} from "./histories.ts";

test.for<[who: string, epoch: number, zxid: number, isObserver: boolean, obeys: boolean]>([
  ["a leader of a later epoch", 3, 0x2_0000_0004, false, false],
  ["a second leader of the same epoch", 2, 0x1_0000_0009, false, false],
  ["a leader that has not applied it yet", 2, 0x2_0000_0004, false, true],
  ["an observer master that lags", 2, 0x1_0000_0009, true, true],
])("Apache takes back a committed txn as %s", ([, epoch, zxid, isObserver, obeys]) => {
  const committed = 0x2_0000_0005 as Zxid;
  const lastShared = lastSharedBy(
    { zxid: zxid as Zxid, epoch: epoch as Epoch, isObserver },
    committed,
  );
  const own = {
    origin: "ensemble",
    lastZxid: committed,
    lastChange: null,
    changedUpTo: committed,
  } as const;

  const loss = lossBy({ own, committed, relation: null, lastShared });
  if (obeys) expect(loss).toBeNull();
  else expect(loss).not.toBeNull();
});

const stampAt = (zxid: number): Stamp => ({ zxid: zxid as Zxid, timeMs: 0, sessionId: null });

/** The learner has a committed change at 5, and then sessions. The leader's zxids reach `upTo`. */
test.for<[Origin, Relation | null, upTo: number, "obeys" | "loses" | "may lose"]>([
  ["ensemble", "shared", 4, "loses"],
  ["ensemble", "shared", 5, "obeys"],
  ["ensemble", "diverged", 9, "loses"],
  ["standalone", "sameChanges", 5, "obeys"],
  ["standalone", "unproven", 9, "may lose"],
  ["standalone", null, 9, "may lose"],
  ["restored", "unproven", 9, "may lose"],
  ["restored", "sameChanges", 9, "obeys"],
  ["restored", "sameChanges", 1000 * 2 ** 32, "may lose"],
  ["restored", "shared", 1000 * 2 ** 32, "obeys"],
  ["restored", "unproven", 4, "loses"],
  ["restored", "diverged", 9, "loses"],
])("a learner of the origin %s, %s up to %i, %s", ([origin, relation, upTo, expected]) => {
  const lastZxid = (origin === "restored" ? 1000 * 2 ** 32 : 9) as Zxid;
  const own = { origin, lastZxid, lastChange: stampAt(5), changedUpTo: 5 as Zxid };
  const loss = lossBy({ own, committed: 9 as Zxid, relation, lastShared: upTo as Zxid });

  const verdict = loss?.isCertain ? "loses" : "may lose";
  expect(loss === null ? "obeys" : verdict).toBe(expected);
});

test("a leader that has the last named change may still lack a later removal of a node", () => {
  const lastZxid = 9 as Zxid;
  const own = {
    origin: "standalone",
    lastZxid,
    lastChange: stampAt(5),
    changedUpTo: 7 as Zxid,
  } as const;
  const loss = lossBy({ own, committed: lastZxid, relation: "sameChanges", lastShared: lastZxid });

  expect(loss).toEqual({ after: null, upTo: 7, isCertain: false });
});

test.for([
  { lastShared: 8, isInDoubt: true },
  { lastShared: 9, isInDoubt: false },
])("the zxid of a removal is trusted only if no committed txn is dropped: %o", (expected) => {
  const committed = 9 as Zxid;
  const own = {
    origin: "ensemble",
    lastZxid: 10 as Zxid,
    lastChange: stampAt(5),
    changedUpTo: 7 as Zxid,
  } as const;
  const lastShared = expected.lastShared as Zxid;
  const loss = lossBy({ own, committed, relation: "shared", lastShared });

  expect(loss).toEqual(expected.isInDoubt ? { after: null, upTo: 7, isCertain: false } : null);
});

test.for<[Origin, peerEpoch: number, mayVote: boolean]>([
  ["restored", 0, true],
  ["restored", 4, false],
  ["restored", 5, true],
  ["ensemble", 4, true],
  ["standalone", 4, true],
])("a server of the origin %s in epoch 5, and a candidate of epoch %i", ([origin, epoch, may]) => {
  const own = { origin, lastZxid: makeZxid(5 as Epoch, 1) };

  expect(mayVoteFor(own, { peerEpoch: epoch as Epoch })).toBe(may);
  expect(epochInVotes(origin, 5 as Epoch)).toBe(origin === "restored" ? 0 : 5);
});

test.for<[Origin, lastZxid: number, changedUpTo: number, hasNothing: boolean]>([
  ["standalone", 3, 0, true],
  ["standalone", 3, 1, false],
  ["standalone", 0, 0, false],
  ["standalone", 2 ** 32 + 3, 0, false],
  ["ensemble", 3, 0, false],
])("a history of the origin %s up to %i, changed up to %i", ([origin, last, changed, expected]) => {
  const zxids = { lastZxid: last as Zxid, changedUpTo: changed as Zxid };
  expect(hasNothingToKeep({ origin, lastTxn: null, lastChange: null, ...zxids })).toBe(expected);
});

test.for<[lastTxn: Finding, lastChange: Finding, trusting: Relation, distrusting: Relation]>([
  ["same", "unknown", "shared", "shared"],
  ["unknown", "unknown", "shared", "unproven"],
  ["unknown", "same", "shared", "sameChanges"],
  ["unknown", "other", "diverged", "diverged"],
  ["other", "same", "sameChanges", "sameChanges"],
  ["other", "unknown", "unproven", "unproven"],
])("the last txn is %s, and the last change %s", ([lastTxn, lastChange, trusting, distrusting]) => {
  expect(relationOf({ lastTxn, lastChange }, true)).toBe(trusting);
  expect(relationOf({ lastTxn, lastChange }, false)).toBe(distrusting);
});

test("zxids are trusted only if leaders of one ensemble have written both histories", () => {
  expect(mayTrustZxids(["ensemble", "ensemble"], true)).toBe(true);
  expect(mayTrustZxids(["ensemble", "ensemble"], false)).toBe(false);
  expect(mayTrustZxids(["ensemble", "restored"], true)).toBe(false);
});

test("without a mark, all txns count as committed until a quorum follows the leader", () => {
  expect(committedWithoutMark(9 as Zxid, { isLeaderEstablished: false })).toBe(9);
  expect(committedWithoutMark(9 as Zxid, { isLeaderEstablished: true })).toBe(NO_ZXID);
});

test("only all voters together are a whole ensemble", () => {
  expect([2, 3].map((servers) => isWholeEnsemble(servers, [1, 2, 3]))).toEqual([false, true]);
});
