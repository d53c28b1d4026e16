import { expect, test } from "vitest";
import { type Epoch, makeZxid, type Zxid } from "../vocabulary.ts";
import {
  apacheSender,
  compareHistories,
  epochInVotes,
  hasNothingToKeep,
  isWholeEnsemble,
  mayKeepHistory,
  type Origin,
  originOf,
  type Sender,
  withOrigin,
  wouldEraseOtherHistory,
} from "./histories.ts";
import type { Finding, Lineage, Period, Writer } from "./lineage.ts";
import { mayVoteFor } from "./standing.ts";

function period(writer: Writer, first: number, last: number, id = "a"): Period {
  return { writer, first: first as Zxid, last: last as Zxid, id };
}

/** By default, its last txn is a change. */
function lineage(
  periods: readonly Period[],
  lastChange: number = periods.at(-1)?.last ?? 0,
): Lineage {
  return { periods, lastChange: lastChange as Zxid, lastTxnId: null };
}

function sender(periods: readonly Period[], more: Partial<Sender> = {}): Sender {
  return {
    lineage: lineage(periods),
    finding: "unknown",
    isEstablished: true,
    mayLag: false,
    ...more,
  };
}

/** What a learner does, by the guards of the peer chart. */
function reaction(own: Lineage, mark: number | null, from: Sender, epoch = 2) {
  const found = compareHistories(own, mark as Zxid | null, from, epoch as Epoch);
  if (found.lastAcknowledged > found.lastCommon) return "refuses";
  return found.isOtherHistory ? "sets its files aside" : "obeys";
}

const FIRST = period("leader", 0x1_0000_0001, 0x1_0000_0009);
const SECOND = period("leader", 0x2_0000_0001, 0x2_0000_0005);
const SHORTER = period("leader", 0x2_0000_0001, 0x2_0000_0003);
const RIVAL = period("leader", 0x2_0000_0001, 0x2_0000_0009, "b");
const ALONE = period("standalone", 0x1_0000_000a, 0x1_0000_000c);
const MEMBER = lineage([FIRST, SECOND]);

test.for<[who: string, epoch: number, zxid: number, isObserver: boolean, expected: string]>([
  ["a leader of a later epoch", 3, 0x2_0000_0004, false, "refuses"],
  ["a second leader of the same epoch", 2, 0x1_0000_0009, false, "refuses"],
  ["a leader that has not applied it yet", 2, 0x2_0000_0004, false, "obeys"],
  ["a leader that has applied nothing yet", 2, 0x2_0000_0000, false, "obeys"],
  ["an observer master that lags", 2, 0x1_0000_0009, true, "obeys"],
])("Apache takes back a committed txn as %s", ([, epoch, zxid, isObserver, expected]) => {
  const apache = apacheSender(zxid as Zxid, epoch as Epoch, { isObserver });

  expect(reaction(MEMBER, SECOND.last, apache, epoch)).toBe(expected);
});

test("a learner gives up txns that were never committed", () => {
  expect(reaction(MEMBER, SHORTER.last, sender([FIRST, SHORTER]))).toBe("obeys");
});

test("a learner keeps a committed change, also if the leader has used its zxid again", () => {
  expect(reaction(MEMBER, SECOND.last, sender([FIRST, SHORTER]))).toBe("refuses");
  expect(reaction(MEMBER, SECOND.last, sender([FIRST, RIVAL]))).toBe("refuses");
});

test("a learner gives up committed sessions, but keeps its files", () => {
  const own = lineage([FIRST, SECOND], SHORTER.last);

  expect(reaction(own, SECOND.last, sender([FIRST, SHORTER]))).toBe("sets its files aside");
});

test("all that a standalone server has written counts as acknowledged, whatever the mark says", () => {
  const leader = sender([FIRST, SECOND]);

  expect(reaction(lineage([FIRST, ALONE]), FIRST.last, leader)).toBe("refuses");
  expect(reaction(lineage([FIRST, ALONE], FIRST.last), null, leader)).toBe("sets its files aside");
});

test("without a mark, all txns count as committed until a quorum follows the leader", () => {
  expect(reaction(MEMBER, null, sender([FIRST, RIVAL], { isEstablished: false }))).toBe("refuses");
  expect(reaction(MEMBER, null, sender([FIRST, RIVAL]))).toBe("sets its files aside");
});

test("a follower that lags may take back committed txns, unless it has changes of its own", () => {
  expect(reaction(MEMBER, SECOND.last, sender([FIRST, SHORTER], { mayLag: true }))).toBe("obeys");
  expect(reaction(MEMBER, SECOND.last, sender([FIRST, RIVAL], { mayLag: true }))).toBe("refuses");
});

test("a leader that has another txn at the learner's last zxid does not have that period", () => {
  expect(reaction(MEMBER, SECOND.last, sender([FIRST, SECOND], { finding: "other" }))).toBe(
    "refuses",
  );
});

test("Apache's zxids prove nothing of a period that was written alone", () => {
  const apache = apacheSender(0x3_0000_0001 as Zxid, 3 as Epoch);
  const found = compareHistories(lineage([FIRST, ALONE]), null, apache, 3 as Epoch);

  expect(found).toMatchObject({ lastCommon: FIRST.last, isCertain: false });
});

const ANCESTOR = lineage([period("standalone", 1, 9)]);
const GROWN = period("unknown", 0, 0x2_0000_0005);

test.for<[string, isAccepted: boolean, Sender, lastCommon: number]>([
  ["an unknown writer", true, sender([GROWN]), 9],
  ["a snapshot of that server", true, sender([period("standalone", 0, 9, "b")]), 9],
  ["an unknown writer, before a leader has accepted them", false, sender([GROWN]), 0],
  ["another standalone server", true, sender([period("standalone", 1, 9, "b")]), 0],
  ["a member that has run alone", true, sender([period("standalone", 0, GROWN.last)]), 0],
  ["another txn", true, sender([GROWN], { finding: "other" }), 0],
  ["Apache's leader", true, apacheSender(GROWN.last, 3 as Epoch), 0],
])("the txns of a standalone ancestor are compared with %s", ([, isAccepted, from, common]) => {
  const found = compareHistories(ANCESTOR, null, from, 3 as Epoch, { isAccepted });

  expect(found.lastCommon).toBe(common);
});

const BEGINNING = period("unknown", 0, 0x9_0000_0000);
const AFTER_IT = period("leader", 0x9_0000_0001, 0x9_0000_0004);

test.for<[Origin, Period[], Writer[]]>([
  ["ensemble", [FIRST, SECOND], ["leader", "leader"]],
  ["standalone", [FIRST, SECOND], ["leader", "standalone"]],
  ["standalone", [FIRST, ALONE], ["leader", "standalone"]],
  ["standalone", [period("unknown", 0, FIRST.last), ALONE], ["standalone", "standalone"]],
  ["restored", [BEGINNING, AFTER_IT], ["restore", "standalone"]],
  ["restored", [period("restore", 0, FIRST.last), SECOND], ["restore", "leader"]],
])(
  "the origin %s corrects the writers that an earlier build left",
  ([origin, periods, writers]) => {
    const corrected = withOrigin(lineage(periods), origin);

    expect(corrected.periods.map(({ writer }) => writer)).toEqual(writers);
    expect(withOrigin(corrected, origin)).toBe(corrected);
  },
);

test("a leader's period that a standalone server may have continued gets another id", () => {
  const own = withOrigin({ ...lineage([FIRST, SHORTER]), lastTxnId: "z" }, "standalone");

  expect(reaction(own, null, sender([FIRST, SECOND]))).toBe("refuses");
});

const UNKNOWN = period("unknown", 0, 0x2_0000_0005);

test.for<[string, "DIFF" | "TRUNC", leaders: Period, learners: Period, Finding, mayKeep: boolean]>([
  ["the same period", "DIFF", SECOND, SHORTER, "unknown", true],
  ["the same period", "TRUNC", SHORTER, SECOND, "unknown", true],
  ["the same period with another txn", "DIFF", SECOND, SHORTER, "other", false],
  ["another period", "DIFF", RIVAL, SECOND, "unknown", false],
  ["another period", "TRUNC", SHORTER, RIVAL, "unknown", false],
  ["an unknown period", "DIFF", RIVAL, UNKNOWN, "unknown", true],
  ["an unknown period", "TRUNC", SHORTER, UNKNOWN, "unknown", false],
  ["a period written alone", "DIFF", UNKNOWN, ALONE, "unknown", false],
  ["a period written alone whose last txn is found", "DIFF", UNKNOWN, ALONE, "same", true],
  ["the same period written alone", "TRUNC", ALONE, ALONE, "unknown", false],
])("a learner with %s and the plan %s", ([, plan, leaders, learners, finding, expected]) => {
  expect(mayKeepHistory(plan, lineage([leaders]), lineage([learners]), finding)).toBe(expected);
});

const RESTORE = period("restore", 0x9_0000_0000, 0x9_0000_0000);

test.for<[Origin, Period[]]>([
  ["ensemble", []],
  ["ensemble", [FIRST, ALONE, SECOND]],
  ["standalone", [FIRST, ALONE]],
  ["restored", [FIRST, RESTORE]],
  ["restored", [RESTORE, period("standalone", 0x9_0000_0001, 0x9_0000_0004)]],
  ["ensemble", [RESTORE, period("leader", 0xa_0000_0001, 0xa_0000_0001)]],
])("without epoch files, the lineage shows the origin %s", ([origin, periods]) => {
  expect(originOf(lineage(periods))).toBe(origin);
});

test.for<[Origin, peerEpoch: number, zxid: number, mayVote: boolean]>([
  ["restored", 0, 0x5_0000_0003, true],
  ["restored", 4, 0x4_0000_0001, false],
  ["restored", 6, 0x5_0000_0001, true],
  ["restored", 6, 0x6_0000_0001, false],
  ["restored", 6, 0x4_0000_0001, false],
  ["ensemble", 4, 0x4_0000_0001, true],
  ["standalone", 4, 0x4_0000_0001, true],
])("a server of the origin %s in epoch 5, and a vote of epoch %i", ([origin, epoch, zxid, may]) => {
  const lastZxid = makeZxid(5 as Epoch, 1);
  const vote = { peerEpoch: epoch as Epoch, zxid: zxid as Zxid };

  const standing = ({ ensemble: "member", standalone: "ranAlone", restored: "restored" } as const)[
    origin
  ];
  expect(mayVoteFor(standing, lastZxid, vote)).toBe(may);
  expect(epochInVotes(origin, 5 as Epoch)).toBe(origin === "restored" ? 0 : 5);
});

test.for<[Origin, lastZxid: number, changedUpTo: number, hasNothing: boolean]>([
  ["standalone", 3, 0, true],
  ["standalone", 3, 1, false],
  ["standalone", 0, 0, false],
  ["standalone", 2 ** 32 + 3, 0, false],
  ["ensemble", 3, 0, false],
])("a history of the origin %s up to %i, changed up to %i", ([origin, last, changed, expected]) => {
  const periods = last === 0 ? [] : [period("standalone", 1, last)];
  expect(hasNothingToKeep(origin, lineage(periods, changed))).toBe(expected);
});

test("only all voters together are a whole ensemble", () => {
  expect([2, 3].map((servers) => isWholeEnsemble(servers, [1, 2, 3]))).toEqual([false, true]);
});

const FIRST_EPOCH = 2 ** 32;
const LAST_PROPOSED = (2 * FIRST_EPOCH + 3) as Zxid;
const STARTED_EMPTY = [period("leader", FIRST_EPOCH + 1, FIRST_EPOCH + 9)];

test.for([
  ["has no txn", [], 5, true],
  ["started empty", STARTED_EMPTY, 5, true],
  ["started from Apache's empty snapshot", [period("unknown", 0, 0), ...STARTED_EMPTY], 5, true],
  ["grew from a standalone server", [period("standalone", 1, 5), ...STARTED_EMPTY], 5, false],
  ["does not know how it started", [period("unknown", 0, FIRST_EPOCH + 9)], 5, false],
  ["meets an empty learner", STARTED_EMPTY, 0, false],
  ["meets a learner that has lost its data", STARTED_EMPTY, -1, false],
  ["meets a learner with a txn that was never committed", [], FIRST_EPOCH + 1, false],
  ["meets a learner with its last proposal", STARTED_EMPTY, LAST_PROPOSED, false],
  ["meets a learner with more of its epoch than it proposed", [], LAST_PROPOSED + 1, true],
] as const)("whether a leader that %s rejects Apache's server", ([, periods, zxid, expected]) => {
  expect(wouldEraseOtherHistory(lineage(periods), LAST_PROPOSED, zxid as Zxid)).toBe(expected);
});
