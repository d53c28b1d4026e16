/** Server 2 of five, and what it concludes. `model-tests/simulator/partitions.test.ts` shows what all of them achieve together. */
import { describe, expect, test } from "vitest";
import type { Epoch, ServerId, Zxid } from "../vocabulary.ts";
import { type Outlook, type Peer, patienceFor, type Standing, statusOf, verdictOf } from "./outlook.ts";

const ids = (...numbers: number[]) => numbers as ServerId[];

const LOOKS: Standing = {
  ...{ leader: null, isLooking: true, isEstablished: false, disk: "works" },
  ...{ currentEpoch: 1 as Epoch, acceptedEpoch: 1 as Epoch, zxid: 5 as Zxid },
};
const elected = (id: number) => ({ leader: id as ServerId, isLooking: false });
const serves = (id: number) => ({ ...elected(id), isEstablished: true });
const LATER = { zxid: 6 as Zxid };

function peer(id: number, status: Partial<Peer> = {}): Peer {
  return {
    ...LOOKS,
    id: id as ServerId,
    hearsUs: true,
    isFit: true,
    seesVacancy: false,
    isElectable: false,
    ...status,
  };
}

function outlook(own: Partial<Standing>, peers: Peer[], more: Partial<Outlook> = {}): Outlook {
  return {
    ...{ self: 2 as ServerId, quorum: { voters: ids(1, 2, 3, 4, 5) }, own: { ...LOOKS, ...own }, peers, others: [] },
    ...{ followers: null, isLeaderSilent: false, hasLeaderEnded: false, lastPlausibleEpoch: 100, ...more },
  };
}

describe("a follower whose leader is silent", () => {
  test.for<[string, string, Peer[]]>([
    ["stays with less than a quorum", "LEADER_MISSED", [peer(1), peer(3, serves(5))]],
    ["leaves with a quorum", "LEADER_DESERTED", [peer(1), peer(3)]],
    ["does not count a server that does not hear it", "LEADER_MISSED", [peer(1), peer(3, { hearsUs: false })]],
    ["does not count a server with a slow disk", "LEADER_MISSED", [peer(1), peer(3, { disk: "slow" })]],
    ["does not count a server without a history", "LEADER_MISSED", [peer(1), peer(3, { zxid: -1 as Zxid })]],
    ["takes the word of a server that sees a quorum", "LEADER_DESERTED", [peer(1, { seesVacancy: true })]],
    ["leaves for another established leader", "LEADER_DESERTED", [peer(4, serves(4))]],
    ["does not leave for one that does not hear it", "LEADER_MISSED", [peer(4, { ...serves(4), hearsUs: false })]],
    ["does not leave for one that is only elected", "LEADER_MISSED", [peer(4, elected(4))]],
  ])("%s", ([, type, peers]) => {
    const silent = outlook(serves(5), peers, { isLeaderSilent: true });
    expect(verdictOf(silent)).toEqual({ type, leader: 5, failing: "silent" });
    expect(statusOf(silent).leader).toBeNull();
  });
});

describe("a leader", () => {
  const QUORUM = { followers: ids(1, 3) };
  const ahead = (acceptedEpoch: number, currentEpoch = 1) => [peer(4, { acceptedEpoch, currentEpoch } as Peer)];

  test.for<[string, Outlook, object]>([
    ["needs no heartbeats if it hears its followers", outlook(serves(2), [], QUORUM), { type: "LEADER_WORKS" }],
    [
      "counts servers that send no heartbeats",
      outlook(elected(2), [], { others: ids(1, 3) }),
      { type: "LEADER_WORKS" },
    ],
    ["fails without a quorum", outlook(serves(2), [], { followers: ids(1) }), { failing: "no quorum" }],
    ["fails if its disk stalls", outlook({ ...serves(2), disk: "stalled" }, [], QUORUM), { failing: "disk" }],
    [
      "that is only elected gives way to a better one",
      outlook(elected(2), [peer(1), peer(3, elected(3))]),
      { type: "LEADER_DESERTED", failing: "rival" },
    ],
    ["does not give way to a worse one", outlook(elected(2), [peer(1, elected(1)), peer(3)]), { type: "LEADER_WORKS" }],
    ["that serves gives way to nobody", outlook(serves(2), [peer(4, elected(4))], QUORUM), { type: "LEADER_WORKS" }],
    ["notices a later accepted epoch", outlook(serves(2), ahead(7), QUORUM), { type: "EPOCH_OVERTAKEN", epoch: 7 }],
    ["ignores an impossible one", outlook(serves(2), ahead(101), QUORUM), { type: "LEADER_WORKS" }],
    ["notices a foreign history", outlook(serves(2), ahead(7, 6), QUORUM), { type: "OTHER_HISTORY", epoch: 6 }],
  ])("%s", ([, seen, verdict]) => {
    expect(verdictOf(seen)).toMatchObject(verdict);
  });
});

describe("a server that looks for a leader", () => {
  const WEIGHTLESS = { quorum: { voters: ids(1, 2, 3), groups: [ids(1, 2, 3)], weights: { 1: 1, 2: 0, 3: 1 } } };

  test.for<[string, Outlook, [leader: number, afterBeats: number] | null]>([
    ["joins an established leader", outlook(LATER, [peer(4, serves(4))]), [4, 5]],
    ["joins one sooner that waits for followers", outlook({}, [peer(4, elected(4))]), [4, 2]],
    ["does not join such a leader if that lacks its txns", outlook(LATER, [peer(4, elected(4))]), null],
    ["leads if it reaches a quorum", outlook({}, [peer(1, { isElectable: true }), peer(3)]), [2, 5]],
    ["leaves that to a better server", outlook({}, [peer(1), peer(3, { isElectable: true })]), null],
    ["leaves that to a server with a later history", outlook({}, [peer(1), peer(3, LATER)]), null],
    ["does not lead without a weight", outlook({}, [peer(1), peer(3)], WEIGHTLESS), null],
  ])("%s", ([, seen, appointed]) => {
    const verdict = verdictOf(seen);
    if (appointed === null) expect(verdict.type).toBe("NO_LEADER");
    else
      expect([verdict, patienceFor(seen, verdict)]).toMatchObject([{ vote: { leader: appointed[0] } }, appointed[1]]);
  });

  test("says that nobody can lead if the later history is on servers without a quorum", () => {
    const seen = outlook({}, [peer(1), peer(3, { ...LATER, isFit: false })]);
    expect(verdictOf(seen)).toEqual({ type: "HISTORY_ELSEWHERE", ahead: [3] });
  });
});
