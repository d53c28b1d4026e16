import * as fc from "fast-check";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { peerMachine } from "../../../../spec/peer/peer.machine.ts";
import { isQuorum, type QuorumConfig } from "../../../../spec/quorum.ts";
import {
  type Epoch,
  MAX_COUNTER,
  makeZxid,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { packetName } from "../../../common/protocol/quorum/quorum-packet.ts";
import { makeTxn, type TxnBody } from "../../../common/protocol/txn.ts";
import { type ForwardingLink, LeaderBroadcast } from "./leader-broadcast.ts";

const ENTRY = Buffer.from("entry");
const ids = (...numbers: number[]) => numbers as ServerId[];

/**
 * A leader (server 1) in epoch 1 that records its outputs: `log 1`, `2 PROPOSAL 1`, `deliver 1`.
 */
function leading(voters = 3, lastZxid = makeZxid(1, 0)) {
  const out: string[] = [];
  const turn = { hasTime: true };
  const counter = (zxid: number) => zxid - makeZxid(1, 0);
  const broadcast = new LeaderBroadcast(
    1 as ServerId,
    { voters: ids(1, 2, 3, 4, 5).slice(0, voters) },
    lastZxid,
    {
      openedBy: "leading.broadcast",
      log: { append: (zxid) => out.push(`log ${counter(zxid)}`) },
      deliver: ({ zxid }) => out.push(`deliver ${counter(zxid)}`),
      hasTime: () => turn.hasTime,
    },
  );

  const link = (sid: number, kind: "participant" | "observer" = "participant"): ForwardingLink => ({
    sid: sid as ServerId,
    kind,
    send: (type, zxid) => out.push(`${sid} ${packetName(type)} ${counter(zxid)}`),
  });

  return {
    broadcast,
    turn,
    link,
    out: () => out.splice(0),
    propose: (except: ForwardingLink | null = null): Zxid => {
      const zxid = broadcast.nextZxid();
      const txn = makeTxn(0n as SessionId, 0, zxid, 0, { type: OpCode.error, err: 0 }, null);
      broadcast.propose({ zxid, txn, entry: ENTRY, proposedAtMs: 5 }, except);
      return zxid;
    },
  };
}

test("a proposal is sent to learners before it is passed to the leader's own disk", () => {
  const leader = leading();
  leader.broadcast.forward(leader.link(2));
  leader.propose();
  expect(leader.out()).toEqual(["2 PROPOSAL 1", "log 1"]);
});

test("a learner that already has a proposal receives only its commit", () => {
  const leader = leading();
  const successor = leader.link(2);
  const other = leader.link(3);
  for (const link of [successor, other]) leader.broadcast.forward(link);
  const zxid = leader.propose(successor);
  expect(leader.out()).toEqual(["3 PROPOSAL 1", "log 1"]);
  leader.broadcast.appended(zxid);
  leader.broadcast.ack(3 as ServerId, zxid);
  expect(leader.out()).toEqual(["2 COMMIT 1", "3 COMMIT 1", "deliver 1"]);
});

test("an ack counts for every proposal before it", () => {
  const leader = leading();
  leader.broadcast.forward(leader.link(2));
  leader.propose();
  const second = leader.propose();
  leader.out();
  leader.broadcast.appended(second);
  expect(leader.out()).toEqual([]);
  leader.broadcast.ack(2 as ServerId, second);
  expect(leader.out()).toEqual(["2 COMMIT 1", "deliver 1", "2 COMMIT 2", "deliver 2"]);
});

test("the chart's guard quorumHasLogged alone decides what is committed", () => {
  const guards = peerMachine.implementations.guards as { quorumHasLogged(): boolean };
  const guard = vi.spyOn(guards, "quorumHasLogged");
  onTestFinished(() => guard.mockRestore());
  const leader = leading();
  const zxid = leader.propose();

  guard.mockReturnValue(false);
  for (const sid of ids(1, 2, 3)) leader.broadcast.ack(sid, zxid);
  expect(leader.out()).toEqual(["log 1"]);

  guard.mockReturnValue(true);
  leader.broadcast.appended(leader.propose());
  expect(leader.out()).toEqual(["log 2", "deliver 1", "deliver 2"]);
});

test("whatever the quorum rule is, exactly what a quorum has acknowledged is committed", async () => {
  const rules: QuorumConfig[] = [
    { voters: ids(1, 2, 3, 4) },
    { voters: ids(1, 2, 3, 4, 5) },
    { voters: ids(1, 2, 3), also: [{ voters: ids(3, 4, 5) }] },
    { voters: ids(1, 2, 3, 4, 5), groups: [ids(1, 2), ids(3, 4), ids(5)], weights: { 2: 0 } },
  ];
  const acks = fc.array(fc.tuple(fc.constantFrom(...ids(1, 2, 3, 4, 5)), fc.nat(3)));

  await fc.assert(
    fc.property(fc.constantFrom(...rules), acks, (quorum, given) => {
      const { broadcast, propose } = leading();
      broadcast.changeQuorum(quorum);
      const zxids = [propose(), propose(), propose(), propose()];
      for (const [sid, index] of given) broadcast.ack(sid, zxids[index]!);

      const logged = zxids.filter((_, index) =>
        isQuorum(quorum, (id) => given.some(([sid, acked]) => sid === id && acked >= index)),
      );
      expect(broadcast.lastCommitted).toBe(logged.at(-1) ?? makeZxid(1, 0));
    }),
  );
});

// Completed proposals are removed from the start of the list occasionally.
test("thousands of concurrent proposals are committed in order, each once", () => {
  const leader = leading();
  const zxids = Array.from({ length: 5000 }, () => leader.propose());
  leader.broadcast.appended(zxids.at(-1)!);
  leader.out();
  const delivered: string[] = [];
  for (let i = 699; i < zxids.length; i += 700) {
    leader.broadcast.ack(2 as ServerId, zxids[i]!);
    delivered.push(...leader.out());
    expect(leader.broadcast.outstandingCount).toBe(zxids.length - i - 1);
  }
  expect(delivered).toEqual(zxids.slice(0, 4900).map((_, i) => `deliver ${i + 1}`));
});

test("followers alone can commit while the leader's own disk is slow", () => {
  const leader = leading();
  for (const sid of [2, 3]) leader.broadcast.forward(leader.link(sid));
  const zxid = leader.propose();
  leader.out();
  leader.broadcast.ack(2 as ServerId, zxid);
  leader.broadcast.ack(3 as ServerId, zxid);
  expect(leader.out()).toContain("deliver 1");
});

test("late, duplicate and unknown acks have no effect", () => {
  const leader = leading();
  leader.broadcast.forward(leader.link(2));
  const first = leader.propose();
  leader.broadcast.appended(first);
  leader.broadcast.ack(2 as ServerId, first);
  leader.out();
  leader.broadcast.ack(2 as ServerId, first);
  leader.broadcast.ack(9 as ServerId, first);
  leader.broadcast.ack(3 as ServerId, makeZxid(2, 7));
  expect(leader.out()).toEqual([]);
});

test("observers receive the txn with its commit, and their acks never count", () => {
  const leader = leading();
  leader.broadcast.forward(leader.link(9, "observer"));
  const zxid = leader.propose();
  leader.broadcast.appended(zxid);
  leader.broadcast.ack(9 as ServerId, zxid);
  expect(leader.out()).toEqual(["log 1"]);
  leader.broadcast.ack(2 as ServerId, zxid);
  expect(leader.out()).toEqual(["9 INFORM 1", "deliver 1"]);
});

describe("the end of a connection", () => {
  // A learner that reconnects may be told to truncate txns that it acknowledged but that are not
  // committed. An ack from its old connection would then count for a txn that is no longer on its
  // disk.
  test("invalidates its acks", () => {
    const leader = leading();
    const link = leader.link(2);
    leader.broadcast.forward(link);
    const zxid = leader.propose();
    leader.broadcast.ack(2 as ServerId, zxid);
    leader.broadcast.forget(link);
    leader.out();
    leader.broadcast.appended(zxid);
    expect(leader.out()).toEqual([]);
  });

  test("does not invalidate acks on the connection that replaced it", () => {
    const leader = leading();
    const old = leader.link(2);
    leader.broadcast.forward(old);
    leader.broadcast.forget(old);
    leader.broadcast.forward(leader.link(2));
    const zxid = leader.propose();
    leader.broadcast.ack(2 as ServerId, zxid);
    leader.broadcast.forget(old);
    leader.out();
    leader.broadcast.appended(zxid);
    expect(leader.out()).toEqual(["2 COMMIT 1", "deliver 1"]);
  });
});

test("a learner that joins later receives the proposals in progress", () => {
  const leader = leading();
  leader.propose();
  leader.propose();
  leader.out();
  leader.broadcast.forward(leader.link(2));
  expect(leader.out()).toEqual(["2 PROPOSAL 1", "2 PROPOSAL 2"]);
});

test("the time since a learner's last ack is known", () => {
  const leader = leading();
  leader.broadcast.forward(leader.link(2));
  expect(leader.broadcast.unackedSince(2 as ServerId)).toBeNull();
  const zxid = leader.propose();
  expect(leader.broadcast.unackedSince(2 as ServerId)).toBe(5);
  leader.broadcast.ack(2 as ServerId, zxid);
  expect(leader.broadcast.unackedSince(2 as ServerId)).toBeNull();
});

test("a zxid's counter never overflows into the epoch", () => {
  const leader = leading(3, makeZxid(1, MAX_COUNTER - 2));
  expect(leader.broadcast.exhausted).toBe(false);
  leader.propose();
  expect(leader.broadcast.exhausted).toBe(true);
  expect(() => leader.broadcast.nextZxid()).toThrow("never overflows into the epoch");
});

test("a standalone server continues in the next epoch instead", () => {
  const alone = leading(1, makeZxid(1, MAX_COUNTER - 1));
  alone.broadcast.continueInEpoch(2 as Epoch);
  expect(alone.propose()).toBe(makeZxid(2, 1));
});

test("uncommitted txns are returned in order when the role ends", () => {
  const leader = leading();
  const first = leader.propose();
  const second = leader.propose();
  expect(leader.broadcast.takeUncommitted().map(({ zxid }) => zxid)).toEqual([first, second]);
  expect(leader.broadcast.outstandingCount).toBe(0);
});

test.each([
  ["follows in the next", "stays", ["2 COMMIT 1", "deliver 1"]],
  ["does not follow if the follower has left, because it may truncate the txn", "leaves", []],
])("a commit for which a turn has no time %s", (_, follower, expected) => {
  const { broadcast, turn, link, out, propose } = leading();
  const second = link(2);
  broadcast.forward(second);
  const zxid = propose();
  out();

  turn.hasTime = false;
  broadcast.appended(zxid);
  broadcast.ack(second.sid, zxid);
  expect(out()).toEqual([]);

  if (follower === "leaves") broadcast.forget(second);
  turn.hasTime = true;
  broadcast.continueCommits();
  expect(out()).toEqual(expected);
});

test("a txn behind a reconfig commits with it, if the new members have acknowledged it already", () => {
  const delivered: Zxid[] = [];
  const oldVoters = { voters: ids(1, 2, 3) };
  const newVoters = { voters: ids(1, 4, 5) };
  const broadcast: LeaderBroadcast = new LeaderBroadcast(1 as ServerId, oldVoters, makeZxid(1, 0), {
    openedBy: "leading.broadcast",
    log: { append: () => {} },
    deliver: ({ zxid }) => {
      delivered.push(zxid);
      broadcast.changeQuorum(newVoters);
    },
  });

  const propose = (body: TxnBody): Zxid => {
    const zxid = broadcast.nextZxid();
    const txn = makeTxn(0n as SessionId, 0, zxid, 0, body, null);
    broadcast.propose({ zxid, txn, entry: ENTRY, proposedAtMs: 5 }, null);
    return zxid;
  };

  broadcast.changeQuorum({ ...oldVoters, also: [newVoters] });
  const reconfig = propose({ type: OpCode.reconfig, path: "/c", data: null, version: -1 });
  const later = propose({ type: OpCode.error, err: 0 });

  broadcast.appended(later);
  broadcast.ack(4 as ServerId, later);
  expect(delivered).toEqual([]);

  // Server 2 leaves the ensemble, and may never acknowledge the later txn.
  broadcast.ack(2 as ServerId, reconfig);
  expect(delivered).toEqual([reconfig, later]);
});
