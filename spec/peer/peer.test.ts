import { expect, test } from "vitest";
import { initialTransition, transition } from "xstate";
import {
  type Epoch,
  MAX_EPOCH,
  makeZxid,
  NO_EPOCH,
  NO_ZXID,
  type ServerId,
  type Zxid,
} from "../vocabulary.ts";
import { peerMachine } from "./peer.machine.ts";
import { MAX_CONNECT_ATTEMPTS, type PeerEvent } from "./setup.ts";

const self = 1 as ServerId;
const voters = [1, 2, 3] as ServerId[];

const stateAfter = (...events: readonly PeerEvent[]): unknown => stateAmong(voters, events);

function stateAmong(members: readonly ServerId[], events: readonly PeerEvent[]): unknown {
  const quorum = { voters: members };
  const input = {
    self,
    kind: "participant",
    standalone: false,
    quorum,
    initLimitMs: 1000,
  } as const;
  let [snapshot] = initialTransition(peerMachine, input);
  for (const event of events) [snapshot] = transition(peerMachine, snapshot, event);
  return snapshot.value;
}

function recovered(acceptedEpoch: number): PeerEvent {
  return {
    type: "RECOVERED",
    lastZxid: 0 as Zxid,
    acceptedEpoch: acceptedEpoch as Epoch,
    currentEpoch: 0 as Epoch,
  };
}

const joined = (acceptedEpoch: number): PeerEvent => ({
  type: "LEARNER_JOINED",
  from: 2 as ServerId,
  voter: true,
  acceptedEpoch: acceptedEpoch as Epoch,
  standing: "member",
});

/** No configuration has had txns, so any quorum will do; witnesses.test.ts has the other cases. */
const electionOf = (leader: number): PeerEvent => ({
  type: "ELECTED",
  leader: leader as ServerId,
  standing: "member",
  pastVoters: [],
});

const promise = (from: number): PeerEvent => ({
  type: "EPOCH_ACKED",
  from: from as ServerId,
  voter: true,
  currentEpoch: 0,
  lastZxid: 0 as Zxid,
});

test("an elected leader stops if a follower has accepted the last possible epoch", () => {
  const elected: PeerEvent = electionOf(self);
  const accepting = { leading: { discovery: "awaitingEpochAcks" } };
  expect(stateAfter(recovered(0), elected, joined(MAX_EPOCH - 1))).toEqual(accepting);
  expect(stateAfter(recovered(0), elected, joined(MAX_EPOCH))).toBe("failed");
});

// An observer accepts epochs like a follower, and would refuse a leader whose epoch is not larger,
// forever.
test("the new epoch is larger than any that an observer has accepted", () => {
  const observer = { ...joined(7), from: 9, voter: false } as PeerEvent;
  const discovery = [recovered(0), electionOf(self), observer, joined(0)];
  const waiting = { leading: { discovery: "awaitingEpochAcks" } };
  const written = (epoch: number): PeerEvent => ({
    type: "ACCEPTED_EPOCH_WRITTEN",
    epoch: epoch as Epoch,
  });
  expect(stateAfter(...discovery, written(1), promise(2))).toEqual(waiting);
  expect(stateAfter(...discovery, written(8), promise(2))).toEqual({ leading: "synchronization" });
});

// The epochs are sent to the followers while the leader's own disk writes them.
test("a leader waits for its own disk, even if a quorum of followers has answered", () => {
  const epoch = 1 as Epoch;
  const accepting = [recovered(0), electionOf(self), joined(0), promise(2), promise(3)];
  expect(stateAfter(...accepting)).toEqual({ leading: { discovery: "awaitingEpochAcks" } });

  const synced = (from: number): PeerEvent => ({
    type: "NEWLEADER_ACKED",
    from: from as ServerId,
    voter: true,
  });
  const synchronizing = [
    ...accepting,
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch } as const,
    synced(2),
    synced(3),
  ];
  expect(stateAfter(...synchronizing)).toEqual({ leading: "synchronization" });
  expect(stateAfter(...synchronizing, { type: "CURRENT_EPOCH_WRITTEN", epoch })).toEqual({
    leading: "broadcast",
  });
});

test("the same applies if the leader itself has accepted the last epoch", () => {
  expect(stateAfter(recovered(MAX_EPOCH), electionOf(self), joined(0))).toBe("failed");
});

// Otherwise two leaders could synchronize in the same epoch, both with the promise of a server
// whose disk was emptied in between.
test("the promise of a server that has lost its history does not count", () => {
  const acked = (from: number, lastZxid: number) =>
    ({ ...promise(from), lastZxid: lastZxid as Zxid }) as PeerEvent;
  const written: PeerEvent = { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 1 as Epoch };
  const discovery = [recovered(0), electionOf(self), joined(0), written];
  const waiting = { leading: { discovery: "awaitingEpochAcks" } };
  expect(stateAfter(...discovery, acked(2, -1))).toEqual(waiting);
  expect(stateAfter(...discovery, acked(2, -1), acked(3, 0))).toEqual({
    leading: "synchronization",
  });
});

// It may have accepted an epoch whose leader died before a quorum accepted it. It cannot lead, so
// another election would not help.
test("an observer with a newer history does not end the leader's epoch", () => {
  const acked = (from: number, voter: boolean, currentEpoch: number): PeerEvent => ({
    type: "EPOCH_ACKED",
    from: from as ServerId,
    voter,
    currentEpoch: currentEpoch as Epoch,
    lastZxid: 0 as Zxid,
  });

  const written: PeerEvent = { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 3 as Epoch };
  const discovery = [recovered(2), electionOf(self), joined(2), written];
  const waiting = { leading: { discovery: "awaitingEpochAcks" } };

  expect(stateAfter(...discovery, acked(9, false, 2))).toEqual(waiting);
  expect(stateAfter(...discovery, acked(9, false, 2), acked(2, true, 0))).toEqual({
    leading: "synchronization",
  });
  expect(stateAfter(...discovery, acked(2, true, 2))).toBe("settling");
});

test("a learner disconnects from a leader whose NEWLEADER has another epoch than it promised", () => {
  const upToNewLeader: readonly PeerEvent[] = [
    recovered(0),
    electionOf(2),
    { type: "LEADER_CONNECTED" },
    { type: "LEADERINFO", epoch: 1 as Epoch, checksWitnesses: true },
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 1 as Epoch },
  ];

  const newLeader = (epoch: number): PeerEvent => ({ type: "NEWLEADER", epoch: epoch as Epoch });
  const plans: readonly (readonly PeerEvent[])[] = [
    [{ type: "DIFF", zxid: 0 as Zxid }],
    [{ type: "TRUNC", zxid: 0 as Zxid }],
    [
      { type: "SNAP", zxid: 0 as Zxid },
      { type: "SNAPSHOT_RECEIVED", zxid: 0 as Zxid },
    ],
  ];

  for (const plan of plans) {
    expect(stateAfter(...upToNewLeader, ...plan, newLeader(2))).toBe("settling");
    expect(stateAfter(...upToNewLeader, ...plan, newLeader(1))).not.toBe("settling");
  }
});

const NEW_LEADER: PeerEvent = { type: "NEWLEADER", epoch: 1 as Epoch };
const TRUNC: PeerEvent = { type: "TRUNC", zxid: 0 as Zxid };
const TRUNCATED: PeerEvent = {
  type: "LOG_TRUNCATED",
  lastZxid: 0 as Zxid,
  currentEpoch: 0 as Epoch,
};
const SNAP: PeerEvent = { type: "SNAP", zxid: 0 as Zxid };
const RECEIVED: PeerEvent = { type: "SNAPSHOT_RECEIVED", zxid: 0 as Zxid };
const TAKEN: PeerEvent = { type: "SNAPSHOT_TAKEN", zxid: 0 as Zxid };

// Reading the disk again can take minutes, so it must happen only if the tree may differ from it.
test.each<[string, readonly PeerEvent[], boolean]>([
  ["after a DIFF", [{ type: "DIFF", zxid: 0 as Zxid }], false],
  ["during a truncation", [TRUNC], true],
  ["during a truncation, after NEWLEADER", [TRUNC, NEW_LEADER], true],
  ["after a truncation", [TRUNC, TRUNCATED], false],
  ["after a truncation that NEWLEADER has overtaken", [TRUNC, NEW_LEADER, TRUNCATED], false],
  ["while it receives a tree", [SNAP], true],
  ["before the received tree is on disk", [SNAP, RECEIVED], true],
  ["after the received tree is on disk", [SNAP, RECEIVED, TAKEN], false],
  ["after a snapshot that NEWLEADER has overtaken", [SNAP, RECEIVED, NEW_LEADER, TAKEN], false],
])("whether a learner reads its disk again if it loses its leader %s", (_, steps, readsAgain) => {
  const state = stateAfter(
    recovered(0),
    electionOf(2),
    { type: "LEADER_CONNECTED" },
    { type: "LEADERINFO", epoch: 1 as Epoch, checksWitnesses: true },
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 1 as Epoch },
    ...steps,
    { type: "LEADER_LOST", reason: "a test" },
    { type: "SETTLED", lastZxid: 0 as Zxid, sinceElectionMs: 0 },
  );

  expect(JSON.stringify(state)).toContain(readsAgain ? "recovering" : "looking");
});

// The server had lost its disk, received a snapshot from a leader that may have been deposed, and
// was restarted.
test("a server that has lost its history reports none until it has acknowledged a leader's history", () => {
  const input = {
    self,
    kind: "participant",
    standalone: false,
    quorum: { voters },
    initLimitMs: 1000,
  } as const;

  const snapshotAt = makeZxid(1, 5);
  const said: unknown[] = [];

  let [snapshot] = initialTransition(peerMachine, input);

  const events: readonly PeerEvent[] = [
    { type: "RECOVERED", lastZxid: snapshotAt, acceptedEpoch: 1 as Epoch, currentEpoch: NO_EPOCH },
    electionOf(2),
    { type: "LEADER_CONNECTED" },
    { type: "LEADERINFO", epoch: 2 as Epoch, checksWitnesses: true },
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch: 2 as Epoch },
    { type: "SNAP", zxid: snapshotAt },
    { type: "SNAPSHOT_RECEIVED", zxid: snapshotAt },
    { type: "SNAPSHOT_TAKEN", zxid: snapshotAt },
    { type: "LEADER_LOST", reason: "a test" },
    { type: "SETTLED", lastZxid: snapshotAt, sinceElectionMs: 0 },
    electionOf(2),
    { type: "LEADER_CONNECTED" },
    { type: "LEADERINFO", epoch: 2 as Epoch, checksWitnesses: true },
    { type: "SNAP", zxid: snapshotAt },
    { type: "SNAPSHOT_RECEIVED", zxid: snapshotAt },
    { type: "SNAPSHOT_TAKEN", zxid: snapshotAt },
    { type: "NEWLEADER", epoch: 2 as Epoch },
    { type: "HISTORY_LOGGED" },
    { type: "CURRENT_EPOCH_WRITTEN", epoch: 2 as Epoch },
    { type: "LEADER_LOST", reason: "a test" },
    { type: "SETTLED", lastZxid: snapshotAt, sinceElectionMs: 0 },
  ];

  for (const event of events) {
    const [next, actions] = transition(peerMachine, snapshot, event);
    snapshot = next;
    for (const { type, params } of actions) {
      const { packet, zxid } = (params ?? {}) as { packet?: string; zxid?: Zxid };
      if (type === "election.start") said.push(["vote", zxid]);
      if (packet === "ACKEPOCH") said.push(["ACKEPOCH", zxid]);
    }
  }

  expect(said).toEqual([
    ["vote", NO_ZXID],
    ["ACKEPOCH", NO_ZXID],
    ["vote", NO_ZXID],
    ["ACKEPOCH", NO_ZXID],
    ["vote", snapshotAt],
  ]);
});

// With five servers; with three, any single follower completes a quorum, and the error would not
// show.
test("messages of followers to an earlier epoch of this leader do not count in the next one", () => {
  const five = [1, 2, 3, 4, 5] as ServerId[];
  const says = (
    type: "LEARNER_JOINED" | "EPOCH_ACKED" | "NEWLEADER_ACKED",
    from: number,
  ): PeerEvent =>
    ({
      type,
      from: from as ServerId,
      voter: true,
      acceptedEpoch: 0,
      currentEpoch: 0,
      lastZxid: 0,
    }) as PeerEvent;

  const lead = (epoch: number): PeerEvent[] => [
    electionOf(self),
    says("LEARNER_JOINED", 2),
    says("LEARNER_JOINED", 3),
    { type: "ACCEPTED_EPOCH_WRITTEN", epoch: epoch as Epoch },
  ];

  const synchronize = (epoch: number): PeerEvent[] => [
    ...lead(epoch),
    says("EPOCH_ACKED", 2),
    says("EPOCH_ACKED", 3),
    { type: "CURRENT_EPOCH_WRITTEN", epoch: epoch as Epoch },
  ];

  const again: readonly PeerEvent[] = [
    { type: "QUORUM_LOST" },
    { type: "SETTLED", lastZxid: 0 as Zxid, sinceElectionMs: 0 },
  ];

  const after = (...events: readonly PeerEvent[]): unknown =>
    stateAmong(five, [recovered(0), ...events]);

  const elected: PeerEvent = electionOf(self);
  expect(
    after(elected, says("LEARNER_JOINED", 2), ...again, elected, says("LEARNER_JOINED", 3)),
  ).toEqual({
    leading: { discovery: "awaitingFollowers" },
  });

  expect(
    after(...lead(1), says("EPOCH_ACKED", 2), ...again, ...lead(2), says("EPOCH_ACKED", 3)),
  ).toEqual({
    leading: { discovery: "awaitingEpochAcks" },
  });

  const synced = [...synchronize(1), says("NEWLEADER_ACKED", 2), ...again, ...synchronize(2)];
  expect(after(...synced, says("NEWLEADER_ACKED", 3))).toEqual({ leading: "synchronization" });
  expect(after(...synced, says("NEWLEADER_ACKED", 3), says("NEWLEADER_ACKED", 2))).toEqual({
    leading: "broadcast",
  });
});

test("every leader gets the same number of connection attempts", () => {
  const failed: PeerEvent = { type: "LEADER_CONNECT_FAILED" };
  const elected: PeerEvent = electionOf(2);
  let [snapshot] = initialTransition(peerMachine, {
    self,
    kind: "participant",
    standalone: false,
    quorum: { voters },
    initLimitMs: 1000,
  });

  const hear = (event: PeerEvent): void => {
    [snapshot] = transition(peerMachine, snapshot, event);
  };
  const tries = (): number => {
    hear(elected);
    for (let count = 1; ; count++) {
      hear(failed);
      if (snapshot.value === "settling") return count;
      // The delay between connection attempts has passed.
      hear({ type: "xstate.after.connectRetry.peer.following.discovery.retrying" } as never);
    }
  };

  hear(recovered(0));
  expect(tries()).toBe(MAX_CONNECT_ATTEMPTS + 1);
  hear({ type: "SETTLED", lastZxid: 0 as Zxid, sinceElectionMs: 0 });
  expect(tries()).toBe(MAX_CONNECT_ATTEMPTS + 1);
});
