/**
 * The state of an ensemble as the invariants of Zab (zab.invariants.ts) see it, and functions on
 * histories of txns. Packets in transit are not part of this view. Both the model checker and the
 * checkers of running ensembles create it.
 */

import {
  counterOf,
  type Epoch,
  epochOf,
  type ServerId,
  ZERO_ZXID,
  type Zxid,
} from "../vocabulary.ts";

/** A txn: its zxid, and a number for its content, since a bug could give two txns the same zxid. */
export type Txn = readonly [zxid: Zxid, value: number];

/** A sequence of txns, oldest first. */
export type History = readonly Txn[];

/** The election, one of the three phases of Zab, or not running. */
export type Phase = "looking" | "discovery" | "synchronization" | "broadcast" | "stopped";

/** One server: its role, its disk and its memory. */
export interface ServerView {
  readonly self: ServerId;

  /**
   * Observers count as "following". "none": the server is looking for a leader, or waits for its
   * disk after a role has ended.
   */
  readonly role: "leading" | "following" | "none";

  readonly phase: Phase;

  /** What a learner is doing to get its leader's history: TRUNC, SNAP, or logging txns. */
  readonly syncStep: "truncation" | "snapshot" | "history" | null;

  /** The server it follows; for a leader, itself. */
  readonly leader: ServerId | null;

  /** The epoch of its role; 0 before it is known. */
  readonly epoch: Epoch;

  /**
   * On disk: the newest epoch that it has promised to follow, and the newest it has synchronized
   * with.
   */
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;

  /**
   * The history that a restart would load from snapshot and log; null if the restart would fail.
   */
  readonly durable: History | null;

  /** `durable`, followed by the txns that were passed to the log but are not on disk yet. */
  readonly logged: History | null;

  /** The applied txns; null while a leader's snapshot or a truncation replaces them. */
  readonly tree: History | null;

  /** Recent committed txns in memory, from which learners are synchronized. */
  readonly committedLog: History;

  /** Whether it has acknowledged NEWLEADER of its epoch, or is an established leader. */
  readonly synchronized: boolean;

  /**
   * Zxid of the txn that made the configuration which it uses; 0 for a configuration from a file.
   */
  readonly configurationVersion: number;

  /** The history that it reports in elections and to leaders; null if it is not reporting one. */
  readonly reported: { readonly epoch: Epoch; readonly zxid: Zxid } | null;
}

/** Ghost state: facts about the whole run, which only the checker records and no server stores. */
export interface GhostView {
  /**
   * Everything that a leader has committed, in order. Without it, a committed write that all
   * servers have lost could not be detected.
   */
  readonly committed: History;

  /** Everything that a primary (an established leader) has broadcast, in zxid order. */
  readonly broadcast: History;

  /**
   * The epoch of each leader that was ever established, in order. The leaders' ids are not needed,
   * because no epoch may occur twice (the invariant Leadership2).
   */
  readonly established: readonly Epoch[];

  /** Violations that can only be seen during a step, as "<id of the invariant>: description". */
  readonly alarms: readonly string[];
}

/** One configuration: a set of members with a rule for quorums. */
export interface ConfigurationView {
  /** The txn that contains it; null for a configuration from a file. */
  readonly txn: Txn | null;

  /** Whether the server has a vote in this configuration. */
  has(id: ServerId): boolean;

  /** Whether the servers for which `has` is true are a quorum of this configuration. */
  isQuorum(has: (server: ServerView) => boolean): boolean;
}

/** The whole ensemble in one state. */
export interface ZabView {
  readonly servers: readonly ServerView[];
  readonly ghost: GhostView;

  /**
   * Whether the servers for which `has` is true are a quorum of the current configuration, which is
   * the last of `configurations`.
   */
  isQuorum(has: (server: ServerView) => boolean): boolean;

  /**
   * The configurations that were committed, oldest first; a single one if the configuration never
   * changes.
   */
  readonly configurations: readonly ConfigurationView[];
}

/** The zxid of a txn. */
export function zxidOf(txn: Txn): Zxid {
  return txn[0];
}

/** The zxid of the newest txn; 0 for an empty history. */
export function lastZxid(history: History): Zxid {
  const last = history[history.length - 1];
  return last === undefined ? ZERO_ZXID : zxidOf(last);
}

/** Whether both txns have the same zxid and the same content. */
export function isSameTxn(a: Txn, b: Txn): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

/** Whether the txn is anywhere in the history. */
export function contains(history: History, txn: Txn): boolean {
  return history.some((other) => isSameTxn(other, txn));
}

/** Whether `history` begins with `prefix`, or is equal to it. */
export function isPrefix(prefix: History, history: History): boolean {
  return (
    prefix.length <= history.length && prefix.every((txn, i) => isSameTxn(txn, history[i] as Txn))
  );
}

/** Whether one of the histories is a prefix of the other. */
export function areComparable(a: History, b: History): boolean {
  return isPrefix(a, b) || isPrefix(b, a);
}

/** Whether `history` ends with `suffix`, or is equal to it. */
export function isSuffix(suffix: History, history: History): boolean {
  const start = history.length - suffix.length;
  return start >= 0 && suffix.every((txn, i) => isSameTxn(txn, history[start + i] as Txn));
}

/** Whether each zxid directly follows its predecessor or is the first of a later epoch. */
export function isContinuous(history: History): boolean {
  return history.every(([zxid], i) => {
    const previous = i === 0 ? ZERO_ZXID : zxidOf(history[i - 1] as Txn);
    const startsLaterEpoch = counterOf(zxid) === 1 && epochOf(zxid) > epochOf(previous);
    return zxid === previous + 1 || startsLaterEpoch;
  });
}
