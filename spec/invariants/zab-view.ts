/**
 * The state of an ensemble as the properties of Zab see it, without packets in transit. Both the
 * model checker and checkers of running ensembles create it.
 */

import {
  counterOf,
  type Epoch,
  epochOf,
  type ServerId,
  ZERO_ZXID,
  type Zxid,
} from "../vocabulary.ts";

/** A txn with its content, since an error could assign the same zxid to two txns. */
export type Txn = readonly [zxid: Zxid, value: number];
/** Oldest first. */
export type History = readonly Txn[];

export type Phase = "looking" | "discovery" | "synchronization" | "broadcast" | "stopped";

export interface ServerView {
  readonly self: ServerId;
  /**
   * LEADING, FOLLOWING (or OBSERVING), or neither: looking for a leader, or settling after a role.
   */
  readonly role: "leading" | "following" | "none";
  readonly phase: Phase;
  /** How it is being synchronized at present. */
  readonly bringing: "truncation" | "snapshot" | "history" | null;
  /** The server it follows; for a leader, itself. */
  readonly leader: ServerId | null;
  /** The epoch of its role; 0 before it is known. */
  readonly epoch: Epoch;
  /** On disk. */
  readonly acceptedEpoch: Epoch;
  readonly currentEpoch: Epoch;
  /**
   * The history that a restart would load from snapshot and log; null if the restart would fail.
   */
  readonly durable: History | null;
  /** `durable` and the txns passed to the log since. */
  readonly logged: History | null;
  /** The applied txns; null while a leader's snapshot or a truncation replaces them. */
  readonly tree: History | null;
  /** Recent committed txns in memory, from which learners are synchronized. */
  readonly window: History;
  /** Whether it has acknowledged NEWLEADER of its epoch, or is an established leader. */
  readonly synchronized: boolean;
  /**
   * Zxid of the txn that made the configuration which it uses; 0 for a configuration from a file.
   */
  readonly configurationVersion: number;
  /** What it reports in elections and to leaders; null if it reports nothing at present. */
  readonly reported: { readonly epoch: Epoch; readonly zxid: Zxid } | null;
}

/** The history of the whole run, which no server stores. */
export interface GhostView {
  /**
   * Everything that a leader has committed, in order. Without it, a committed write that all
   * servers have lost could not be detected.
   */
  readonly committed: History;
  /** Everything that a primary has broadcast, in zxid order. */
  readonly broadcast: History;
  /**
   * The epoch of each leader that was ever established, in order. The leaders' ids are not needed:
   * see Z9.
   */
  readonly established: readonly Epoch[];
  /** Violations that are detected within a step, as "NAME: description". */
  readonly alarms: readonly string[];
}

export interface ConfigurationView {
  /** The txn that contains it; null for a configuration from a file. */
  readonly txn: Txn | null;
  /** Whether this server has a vote. */
  has(id: ServerId): boolean;
  isQuorum(has: (server: ServerView) => boolean): boolean;
}

export interface ZabView {
  readonly servers: readonly ServerView[];
  readonly ghost: GhostView;
  /**
   * Whether the servers for which `has` is true are a quorum of the present configuration, which is
   * the last of `configurations`.
   */
  isQuorum(has: (server: ServerView) => boolean): boolean;
  /**
   * The configurations that were committed, oldest first; a single one if the configuration never
   * changes.
   */
  readonly configurations: readonly ConfigurationView[];
}

export function lastZxid(history: History): Zxid {
  return history[history.length - 1]?.[0] ?? ZERO_ZXID;
}

export const sameTxn = (a: Txn, b: Txn): boolean => a[0] === b[0] && a[1] === b[1];

export const holds = (history: History, txn: Txn): boolean =>
  history.some((other) => sameTxn(other, txn));

export function isPrefix(prefix: History, history: History): boolean {
  return (
    prefix.length <= history.length && prefix.every((txn, i) => sameTxn(txn, history[i] as Txn))
  );
}

export const comparable = (a: History, b: History): boolean => isPrefix(a, b) || isPrefix(b, a);

export const isSuffix = (suffix: History, history: History): boolean =>
  suffix.length <= history.length &&
  suffix.every((txn, i) => sameTxn(txn, history[history.length - suffix.length + i] as Txn));

/** Whether each zxid directly follows its predecessor or is the first of a later epoch. */
export const isContinuous = (history: History): boolean =>
  history.every(([zxid], i) => {
    const previous = i === 0 ? ZERO_ZXID : (history[i - 1] as Txn)[0];
    return zxid === previous + 1 || (counterOf(zxid) === 1 && epochOf(zxid) > epochOf(previous));
  });
