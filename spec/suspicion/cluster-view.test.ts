/**
 * Server 2 of five, and what it concludes. `model-tests/scenarios/partitions.test.ts` shows what
 * all of them achieve together.
 */
import { describe, expect, test } from "vitest";
import { type Epoch, NO_ZXID, type ServerId, type Zxid } from "../vocabulary.ts";
import {
  type ClusterView,
  type LocalStatus,
  type PeerStatus,
  statusOf,
  verdictOf,
} from "./cluster-view.ts";

const ids = (...numbers: number[]) => numbers as ServerId[];

const LOOKS: LocalStatus = {
  leader: null,
  isLooking: true,
  isEstablished: false,
  disk: "works",
  currentEpoch: 1 as Epoch,
  acceptedEpoch: 1 as Epoch,
  zxid: 5 as Zxid,
};
const elected = (id: number) => ({ leader: id as ServerId, isLooking: false });
const serves = (id: number) => ({ ...elected(id), isEstablished: true });
const LATER = { zxid: 6 as Zxid };

function peer(id: number, status: Partial<PeerStatus> = {}): PeerStatus {
  return {
    ...LOOKS,
    id: id as ServerId,
    hearsUs: true,
    sharesIdentity: true,
    isQuorumConnected: true,
    hasPreVotes: false,
    isElectable: false,
    ...status,
  };
}

function view(
  own: Partial<LocalStatus>,
  peers: PeerStatus[],
  more: Partial<ClusterView> = {},
): ClusterView {
  return {
    self: 2 as ServerId,
    quorum: { voters: ids(1, 2, 3, 4, 5) },
    own: { ...LOOKS, ...own },
    peers,
    withoutHeartbeats: [],
    unsteady: [],
    followers: null,
    isLeaderSilent: false,
    lastPlausibleEpoch: 100,
    ...more,
  };
}

describe("a follower whose leader is silent", () => {
  test.for<[string, string, PeerStatus[]]>([
    ["stays with less than a quorum", "none", [peer(1), peer(3, serves(5))]],
    ["leaves with a quorum", "with us", [peer(1), peer(3)]],
    [
      "does not count a server that does not hear it",
      "none",
      [peer(1), peer(3, { hearsUs: false })],
    ],
    ["does not count a server with a slow disk", "none", [peer(1), peer(3, { disk: "busy" })]],
    ["does not count a server without a history", "none", [peer(1), peer(3, { zxid: -1 as Zxid })]],
    [
      "takes the word of a server that sees a quorum",
      "without us",
      [peer(1, { hasPreVotes: true })],
    ],
    ["leaves for another established leader", "without us", [peer(4, serves(4))]],
    [
      "does not leave for one that does not hear it",
      "none",
      [peer(4, { ...serves(4), hearsUs: false })],
    ],
    ["does not leave for one that is only elected", "none", [peer(4, elected(4))]],
  ])("%s", ([, quorum, peers]) => {
    const silent = view(serves(5), peers, { isLeaderSilent: true });
    expect(verdictOf(silent)).toMatchObject({ quorum, leader: 5, failing: "silent" });
    expect(statusOf(silent, true).leader).toBeNull();
    expect(statusOf(silent, false).leader).toBe(5);
  });
});

describe("a leader", () => {
  const QUORUM = { followers: ids(1, 3) };
  const ahead = (acceptedEpoch: number, currentEpoch = 1) => [
    peer(4, { acceptedEpoch, currentEpoch } as PeerStatus),
  ];

  test.for<[string, ClusterView, object]>([
    [
      "needs no heartbeats if it hears its followers",
      view(serves(2), [], QUORUM),
      { type: "LEADER_WORKS" },
    ],
    [
      "counts servers that send no heartbeats",
      view(elected(2), [], { withoutHeartbeats: ids(1, 3) }),
      { type: "LEADER_WORKS" },
    ],
    [
      "fails without a quorum",
      view(serves(2), [], { followers: ids(1) }),
      { failing: "no quorum" },
    ],
    [
      "fails if its disk has failed",
      view({ ...serves(2), disk: "failed" }, [], QUORUM),
      { failing: "disk" },
    ],
    [
      "that is only elected gives way to a better one",
      view(elected(2), [peer(1), peer(3, elected(3))]),
      { quorum: "without us", failing: "rival" },
    ],
    [
      "does not give way to a worse one",
      view(elected(2), [peer(1, elected(1)), peer(3)]),
      { type: "LEADER_WORKS" },
    ],
    [
      "that serves gives way to nobody",
      view(serves(2), [peer(4, elected(4))], QUORUM),
      { type: "LEADER_WORKS" },
    ],
    [
      "notices a later accepted epoch",
      view(serves(2), ahead(7), QUORUM),
      { type: "EPOCH_OVERTAKEN", epoch: 7 },
    ],
    ["ignores an impossible one", view(serves(2), ahead(101), QUORUM), { type: "LEADER_WORKS" }],
    [
      "notices a foreign history",
      view(serves(2), ahead(7, 6), QUORUM),
      { type: "OTHER_HISTORY", epoch: 6 },
    ],
  ])("%s", ([, seen, verdict]) => {
    expect(verdictOf(seen)).toMatchObject(verdict);
  });
});

describe("a server that looks for a leader", () => {
  const WEIGHTLESS = {
    quorum: { voters: ids(1, 2, 3), groups: [ids(1, 2, 3)], weights: { 1: 1, 2: 0, 3: 1 } },
  };

  test.for<[string, ClusterView, number | null]>([
    ["joins a leader that waits for followers", view({}, [peer(4, elected(4))]), 4],
    [
      "does not join such a leader if that lacks its txns",
      view(LATER, [peer(4, elected(4))]),
      null,
    ],
    [
      "does not join such a leader if it has lost its own history",
      view({ zxid: NO_ZXID }, [peer(4, elected(4))]),
      null,
    ],
    ["leads if it reaches a quorum", view({}, [peer(1, { isElectable: true }), peer(3)]), 2],
    ["leaves that to a better server", view({}, [peer(1), peer(3, { isElectable: true })]), null],
    ["leaves that to a server with a later history", view({}, [peer(1), peer(3, LATER)]), null],
    ["does not lead without a weight", view({}, [peer(1), peer(3)], WEIGHTLESS), null],
  ])("%s", ([, seen, appointed]) => {
    const verdict = verdictOf(seen);
    if (appointed === null) {
      expect(verdict.type).toBe("NO_LEADER");
    } else {
      expect(verdict).toMatchObject({ vote: { leader: appointed } });
    }
  });

  test("takes no single peer's word that it is an established leader, or that of one whose ensemble is unknown", () => {
    expect(verdictOf(view({}, [peer(4, serves(4))]))).toEqual({
      type: "LEADER_CLAIMED",
      leader: 4,
    });
    expect(verdictOf(view({}, [peer(4, { ...elected(4), sharesIdentity: false })]))).toEqual({
      type: "NO_LEADER",
    });
  });

  test("says that nobody can lead if the later history is on servers without a quorum", () => {
    const seen = view({}, [peer(1), peer(3, { ...LATER, isQuorumConnected: false })]);
    expect(verdictOf(seen)).toEqual({ type: "HISTORY_ELSEWHERE", ahead: [3] });
  });
});
