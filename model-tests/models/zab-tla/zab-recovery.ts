/**
 * The actions of discovery (CEPOCH, NEWEPOCH, ACKEPOCH) and synchronization (NEWLEADER, ACKLD,
 * COMMITLD), Zab's phases 1 and 2, translated from ZooKeeper's Zab.tla under their names there.
 * Server `i` acts, on a message from `j`. Each action reads the state `now`, and emits a changed
 * copy `next`; `at` has the position of each variable in them. A set of servers is a bit mask.
 */

import {
  BROADCAST,
  DISCOVERY,
  epochLeaderShift,
  FOLLOWING,
  NULL_POINT,
  SYNCHRONIZATION,
  Violated,
} from "./zab-layout.ts";
import { cepochConnected, cepochMax, cepochSenders, withCepoch, type ZabStep } from "./zab-step.ts";
import { type History, lastZxidOf, MessageType, zxidToIndex } from "./zab-values.ts";

/** Follower `j` connects to leader `i`, and reports its accepted epoch. */
export function connectAndFollowerSendCEPOCH(step: ZabStep, i: number, j: number): void {
  const at = step.at;
  const now = step.now;
  if ((now[at.learners + i]! & (1 << j)) !== 0 || now[at.leaderOracle] !== i + 1) return;
  if (now[at.state + j] !== FOLLOWING || now[at.connectInfo + j] !== NULL_POINT) return;

  const next = step.begin();
  next[at.learners + i] = now[at.learners + i]! | (1 << j);
  next[at.connectInfo + j] = i + 1;
  step.send(j, i, step.values.message(MessageType.CEPOCH, now[at.acceptedEpoch + j] as number));
  step.finish("ConnectAndFollowerSendCEPOCH", i, j);
}

/** Once a quorum has reported, the leader announces an epoch after all that they have accepted. */
export function leaderProcessCEPOCH(step: ZabStep, i: number, j: number, epoch: number): void {
  const at = step.at;
  const now = step.now;
  if (now[at.maxEpoch]! >= step.bounds.epochs) return;

  const next = step.begin();
  const before = now[at.cepochRecv + i] as number;
  const after = withCepoch(before, j, epoch);
  next[at.cepochRecv + i] = after;

  if (step.isQuorum(cepochSenders(before, at.servers))) {
    // The epoch is already chosen, so a late follower is told at once.
    step.reply(
      i,
      j,
      step.values.message(MessageType.NEWEPOCH, now[at.acceptedEpoch + i] as number),
    );
  } else {
    if (now[at.zabState + i] !== DISCOVERY) step.flag(Violated.stateInconsistent);
    step.discard(j, i);
    if (step.isQuorum(cepochSenders(after, at.servers))) {
      const newEpoch = cepochMax(after, at.servers) + 1;
      next[at.acceptedEpoch + i] = newEpoch;
      step.broadcast(
        i,
        cepochConnected(after, at.servers),
        step.values.message(MessageType.NEWEPOCH, newEpoch),
      );
    }
  }

  let maxEpoch = 0;
  for (let s = 0; s < at.servers; s++) {
    maxEpoch = Math.max(maxEpoch, next[at.acceptedEpoch + s] as number);
  }
  next[at.maxEpoch] = maxEpoch;
  step.finish("LeaderProcessCEPOCH", i, j);
}

/** A follower promises the epoch and reports its history, unless it has promised a later epoch. */
export function followerProcessNEWEPOCH(step: ZabStep, i: number, j: number, epoch: number): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();

  if (epoch < now[at.acceptedEpoch + i]!) {
    step.followerShutdown(i);
    step.clean(i, j);
    step.removeLearner(j, i);
  } else if (now[at.zabState + i] === DISCOVERY) {
    next[at.acceptedEpoch + i] = epoch;
    next[at.zabState + i] = SYNCHRONIZATION;
    const currentEpoch = now[at.currentEpoch + i] as number;
    step.reply(
      i,
      j,
      step.values.message(MessageType.ACKEPOCH, currentEpoch, 0, now[at.history + i] as number),
    );
  } else {
    step.flag(Violated.stateInconsistent);
    step.discard(j, i);
  }

  step.finish("FollowerProcessNEWEPOCH", i, j);
}

/** Once a quorum has promised, the leader adopts their most recent history and sends it to all. */
export function leaderProcessACKEPOCH(
  step: ZabStep,
  i: number,
  j: number,
  epoch: number,
  history: History,
): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();

  const before = now[at.ackeRecv + i] as number;
  const peerHistory = step.values.histories.intern(history);
  const after = step.values.setAckEpoch(before, j, epoch, peerHistory);
  const accepted = now[at.acceptedEpoch + i] as number;
  next[at.ackeRecv + i] = after;

  if (step.isQuorum(ackEpochSenders(step, before))) {
    // The initial history is already chosen, so a late follower gets the leader's at once.
    const toSend = now[at.history + i] as number;
    step.reply(i, j, step.values.message(MessageType.NEWLEADER, accepted, 0, toSend));
    recordBroadcast(step, i, accepted, toSend);
  } else {
    if (now[at.zabState + i] !== DISCOVERY) step.flag(Violated.stateInconsistent);
    step.discard(j, i);
    if (step.isQuorum(ackEpochSenders(step, after))) {
      const initial = step.values.ackedOnlyBy(initialHistory(step, after), i);
      next[at.currentEpoch + i] = accepted;
      next[at.epochLeader] =
        now[at.epochLeader]! | (1 << (epochLeaderShift(at.servers, accepted) + i));
      next[at.history + i] = initial;
      next[at.zabState + i] = SYNCHRONIZATION;

      const newLeader = step.values.message(MessageType.NEWLEADER, accepted, 0, initial);
      step.broadcast(i, ackEpochConnected(step, after), newLeader);
      recordBroadcast(step, i, accepted, initial);
    }
  }

  step.finish("LeaderProcessACKEPOCH", i, j);
}

function recordBroadcast(step: ZabStep, i: number, epoch: number, history: number): void {
  if (!step.rules.newLeaderIsBroadcast) return;
  const log = step.at.proposalMsgsLog;
  step.next[log] = step.values.addProposals(step.now[log] as number, i, epoch, history);
}

function ackEpochSenders(step: ZabStep, ackeRecv: number): number {
  return step.values.ackEpochs
    .get(ackeRecv)
    .reduce((mask, ackEpoch, s) => (ackEpoch === null ? mask : mask | (1 << s)), 0);
}

export function ackEpochConnected(step: ZabStep, ackeRecv: number): number {
  const set = step.values.ackEpochs.get(ackeRecv);
  return set.reduce(
    (mask, ackEpoch, s) => (ackEpoch?.connected === true ? mask | (1 << s) : mask),
    0,
  );
}

/**
 * The history of the follower with the highest (currentEpoch, last zxid). If several followers have
 * the same values, their histories are equal.
 */
function initialHistory(step: ZabStep, ackeRecv: number): number {
  const prefersOldest = step.rules.initialHistory === "leastRecent";
  let best: { readonly peerLastEpoch: number; readonly peerHistory: History } | null = null;
  for (const ackEpoch of step.values.ackEpochs.get(ackeRecv)) {
    if (ackEpoch === null) continue;
    const order =
      best === null
        ? 1
        : ackEpoch.peerLastEpoch - best.peerLastEpoch ||
          lastZxidOf(ackEpoch.peerHistory) - lastZxidOf(best.peerHistory);
    if (best === null || (prefersOldest ? order < 0 : order > 0)) best = ackEpoch;
  }
  return step.values.histories.intern(best?.peerHistory ?? []);
}

/** A follower adopts the leader's history and epoch, if that is the epoch which it has promised. */
export function followerProcessNEWLEADER(
  step: ZabStep,
  i: number,
  j: number,
  epoch: number,
  history: History,
): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();

  if (now[at.acceptedEpoch + i] !== epoch) {
    step.followerShutdown(i);
    step.clean(i, j);
    step.removeLearner(j, i);
  } else {
    if (now[at.zabState + i] !== SYNCHRONIZATION) step.flag(Violated.stateInconsistent);
    next[at.currentEpoch + i] = epoch;
    const synced =
      step.rules.newLeaderHistory === "replaces" ? history : [...step.history(i), ...history];
    next[at.history + i] = step.values.histories.intern(synced);
    step.reply(i, j, step.values.message(MessageType.ACKLD, lastZxidOf(synced)));
  }

  step.finish("FollowerProcessNEWLEADER", i, j);
}

/** Once a quorum has its history, the leader commits all of it and begins to broadcast. */
export function leaderProcessACKLD(step: ZabStep, i: number, j: number, acked: number): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();

  const before = now[at.ackldRecv + i] as number;
  const after = before | (1 << j);
  next[at.ackldRecv + i] = after;
  next[at.ackldConnected + i] = now[at.ackldConnected + i]! | (1 << j);
  next[at.history + i] = step.values.ackUpTo(now[at.history + i] as number, acked, j);

  const history = step.history(i);
  if (step.isQuorum(before)) {
    // The leader already serves, so a late follower learns at once what is committed.
    if (now[at.zabState + i] !== BROADCAST) step.flag(Violated.stateInconsistent);
    const late =
      step.rules.lateCommitLdCarries === "ackedZxid"
        ? acked
        : (now[at.committedZxid + i] as number);
    step.reply(i, j, step.values.message(MessageType.COMMITLD, late));
  } else {
    if (now[at.zabState + i] !== SYNCHRONIZATION) step.flag(Violated.stateInconsistent);
    step.discard(j, i);
    if (step.isQuorum(after)) {
      const last = lastZxidOf(history);
      if (step.rules.establishedCommits === "wholeHistory") {
        next[at.committedIndex + i] = history.length;
        next[at.committedZxid + i] = last;
      }
      next[at.zabState + i] = BROADCAST;
      const receivers = next[at.ackldConnected + i] as number;
      step.broadcast(i, receivers, step.values.message(MessageType.COMMITLD, last));
    }
  }

  step.finish("LeaderProcessACKLD", i, j);
}

/** A follower commits its history up to the leader's zxid, and begins to take part in broadcast. */
export function followerProcessCOMMITLD(
  step: ZabStep,
  i: number,
  j: number,
  committed: number,
): void {
  const at = step.at;
  const next = step.begin();
  const history = step.history(i);
  const index =
    step.rules.commitLdCommits === "wholeLog" ? history.length : zxidToIndex(history, committed);
  if (index < 0 || index > history.length) step.flag(Violated.proposalInconsistent);

  next[at.committedIndex + i] = index;
  next[at.committedZxid + i] = committed;
  next[at.zabState + i] = BROADCAST;
  step.discard(j, i);
  step.finish("FollowerProcessCOMMITLD", i, j);
}
