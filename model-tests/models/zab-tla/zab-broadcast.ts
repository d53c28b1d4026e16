/**
 * The actions of broadcast (PROPOSE, ACK, COMMIT), Zab's phase 3, translated from ZooKeeper's
 * Zab.tla under their names there. Server `i` acts, on a message from `j`. Each action reads the
 * state `now`, and emits a changed copy `next`; `at` has the position of each variable in them. A
 * set of servers is a bit mask, and indexes of histories count from 1.
 */

import { BROADCAST, Violated } from "./zab-layout.ts";
import { ackEpochConnected } from "./zab-recovery.ts";
import type { ZabStep } from "./zab-step.ts";
import {
  counterOfZxid,
  epochOfZxid,
  lastZxidOf,
  MessageType,
  type Txn,
  zxid,
  zxidToIndex,
} from "./zab-values.ts";

/** The leader appends a client's request to its history, with the next zxid of its epoch. */
export function leaderProcessRequest(step: ZabStep, i: number): void {
  const at = step.at;
  const now = step.now;
  if (now[at.nTransaction]! >= step.bounds.txns || now[at.zabState + i] !== BROADCAST) return;

  const next = step.begin();
  const epoch = now[at.currentEpoch + i] as number;
  const last = lastZxidOf(step.history(i));
  const inEpoch = zxidEpoch(step, i);
  const newZxid = zxid(inEpoch, epochOfZxid(last) === inEpoch ? counterOfZxid(last) + 1 : 1);
  const txn = { zxid: newZxid, value: now[at.nClientRequest] as number, ackSid: 1 << i, epoch };
  next[at.history + i] = logged(step, i, txn);

  let maxLength = 0;
  for (let s = 0; s < at.servers; s++) {
    maxLength = Math.max(
      maxLength,
      step.values.histories.get(next[at.history + s] as number).length,
    );
  }
  next[at.nTransaction] = maxLength;
  next[at.nClientRequest] = now[at.nClientRequest]! + 1;
  step.finish("LeaderProcessRequest", i);
}

/** The id of the leader's history with the txn. Only mutants put it anywhere but at the end. */
function logged(step: ZabStep, i: number, txn: Txn): number {
  const history = step.history(i);
  const allCommitted = (step.now[step.at.committedIndex + i] as number) >= history.length;
  const rule = step.rules.leaderLogs;
  return rule === "atTheEnd" || (rule === "beforeUncommitted" && allCommitted)
    ? step.values.appendTxn(step.now[step.at.history + i] as number, txn)
    : step.values.histories.intern([...history.slice(0, -1), txn, ...history.slice(-1)]);
}

/** The epoch in the zxids of leader i. */
function zxidEpoch(step: ZabStep, i: number): number {
  const epoch = step.now[step.at.currentEpoch + i] as number;
  return step.rules.zxidEpoch === "countsDown" ? step.bounds.epochs + 1 - epoch : epoch;
}

/** Proposes the next txn of this epoch. */
export function leaderBroadcastPROPOSE(step: ZabStep, i: number): void {
  const at = step.at;
  const now = step.now;
  if (now[at.zabState + i] !== BROADCAST) return;

  const history = step.history(i);
  const last = lastZxidOf(history);
  const epoch = now[at.currentEpoch + i] as number;
  const inEpoch = zxidEpoch(step, i);
  const counter = epochOfZxid(last) === inEpoch ? counterOfZxid(last) : 0;
  const sent = now[at.sendCounter + i] as number;
  if (sent >= counter) return;
  const txn = history[zxidToIndex(history, zxid(inEpoch, sent + 1)) - 1];
  if (txn === undefined) return;

  const next = step.begin();
  next[at.sendCounter + i] = sent + 1;

  // A follower that was sent NEWLEADER needs every later proposal, or its history has a gap.
  const receivers =
    step.rules.proposeTo === "ackldRecv"
      ? (now[at.ackldConnected + i] as number)
      : ackEpochConnected(step, now[at.ackeRecv + i] as number);
  step.broadcast(i, receivers, step.values.message(MessageType.PROPOSE, txn.zxid, txn.value));

  const proposal = { source: i, epoch, zxid: txn.zxid, data: txn.value };
  next[at.proposalMsgsLog] = step.values.addProposal(now[at.proposalMsgsLog] as number, proposal);
  step.finish("LeaderBroadcastPROPOSE", i);
}

/** A follower logs and acknowledges the next txn, and ignores one that it already has. */
export function followerProcessPROPOSE(
  step: ZabStep,
  i: number,
  j: number,
  proposed: number,
  data: number,
): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();
  const history = step.history(i);
  const isNew =
    step.rules.followerLogs === "everyNew" && zxidToIndex(history, proposed) > history.length;

  if (isNew || isNextZxid(lastZxidOf(history), proposed)) {
    const txn = {
      zxid: proposed,
      value: data,
      ackSid: 0,
      epoch: now[at.currentEpoch + i] as number,
    };
    next[at.history + i] = step.values.appendTxn(now[at.history + i] as number, txn);
    step.reply(i, j, step.values.message(MessageType.ACK, proposed));
  } else {
    const index = zxidToIndex(history, proposed);
    const exists = index > 0 && index <= history.length;
    if (!exists || step.rules.redundantPropose === "error")
      step.flag(Violated.proposalInconsistent);
    step.discard(j, i);
  }

  step.finish("FollowerProcessPROPOSE", i, j);
}

/** The leader records an ack, and commits the txn if it is the next one and has a quorum. */
export function leaderProcessACK(step: ZabStep, i: number, j: number, acked: number): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();
  const history = step.history(i);
  const index = zxidToIndex(history, acked);
  const lastAck = history.findLastIndex((txn) => (txn.ackSid & (1 << j)) !== 0) + 1;
  const exists = index >= 1 && index <= history.length;
  step.discard(j, i);

  // A follower acknowledges existing txns, one after the other.
  if (!exists || !(lastAck === 0 || lastAck + 1 === index)) {
    step.flag(Violated.ackInconsistent);
    step.finish("LeaderProcessACK", i, j);
    return;
  }

  next[at.history + i] = step.values.ackTxn(now[at.history + i] as number, index, j);
  const committed = now[at.committedIndex + i] as number;
  const nothingOutstanding = committed >= history.length;
  const alreadyCommitted = acked <= now[at.committedZxid + i]!;
  if (nothingOutstanding || alreadyCommitted) {
    step.finish("LeaderProcessACK", i, j);
    // Two branches of the action are true, so TLC generates the successor twice.
    if (nothingOutstanding && alreadyCommitted) step.finish("LeaderProcessACK", i, j);
    return;
  }

  const isFirst = committed >= index - 1;
  const acks = (history[index - 1]?.ackSid ?? 0) | (1 << j);
  const hasQuorum = step.rules.commitNeeds === "leaderAlone" || step.isQuorum(acks);
  if (!isFirst || !hasQuorum) {
    step.finish("LeaderProcessACK", i, j);
    // Two branches of LeaderTryToCommit are true, so TLC generates the successor twice.
    if (!isFirst && !hasQuorum) step.finish("LeaderProcessACK", i, j);
    return;
  }

  if (committed + 1 !== index) step.flag(Violated.commitInconsistent);
  next[at.committedIndex + i] = index;
  next[at.committedZxid + i] = acked;
  step.broadcast(
    i,
    now[at.ackldConnected + i] as number,
    step.values.message(MessageType.COMMIT, acked),
  );
  step.finish("LeaderProcessACK", i, j);
}

/** A follower commits its first uncommitted txn, which must be the one that the COMMIT names. */
export function followerProcessCOMMIT(
  step: ZabStep,
  i: number,
  j: number,
  zxidToCommit: number,
): void {
  const at = step.at;
  const now = step.now;
  const next = step.begin();

  const first = step.history(i)[now[at.committedIndex + i] as number];
  if (first !== undefined) {
    if (first.zxid === zxidToCommit) {
      next[at.committedIndex + i] = now[at.committedIndex + i]! + 1;
      next[at.committedZxid + i] = first.zxid;
    } else {
      step.flag(Violated.commitInconsistent);
    }
  }

  step.discard(j, i);
  step.finish("FollowerProcessCOMMIT", i, j);
}

function isNextZxid(last: number, next: number): boolean {
  const counter = counterOfZxid(next);
  return counter === 1
    ? epochOfZxid(last) < epochOfZxid(next)
    : epochOfZxid(last) === epochOfZxid(next) && counterOfZxid(last) + 1 === counter;
}
