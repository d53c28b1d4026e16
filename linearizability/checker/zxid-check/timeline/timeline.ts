/**
 * The timeline is the order in which the writes of a run took effect: one row per write, sorted by
 * zxid, with the operation that requested it. The rules of the zxid check (the checker that relies
 * on zxids) are all checked against it.
 *
 * With the servers' logs, there is one row for each committed txn (from-logs.ts). Without them, in
 * black-box mode, there is one row for each write that was answered or whose zxid appeared in a
 * Stat (from-answers.ts).
 */
import type { Txn } from "../../../../src/common/protocol/txn.ts";
import type { UncertainState } from "./uncertain-state.ts";

/** What became of an operation. */
export const Fate = {
  /** Did not take effect, or provides no information. */
  none: 0,

  /** An answered write with a position in the order. */
  ordered: 1,

  /** An unanswered write that was found in the order. */
  resolved: 2,

  /** Any other answered operation with a zxid: reads, sync, watches. */
  observed: 3,

  /** A write with an unknown result, because logs are missing. */
  unknown: 4,

  /**
   * A write that was refused for a reason that the model does not know: its txn says so, or it has
   * none because it was too long.
   */
  refused: 5,
} as const;

/** The columns from `zxids` to `type` are indexed by row; `fate` and `orderedAt` by operation. */
export interface Timeline {
  /** The number of rows. */
  readonly count: number;

  /** Ascending and distinct. */
  readonly zxids: Float64Array;

  /** Index of the operation; -1 for txns of sessions and of clients that were not recorded. */
  readonly op: Int32Array;

  /** Index into `operations.sessions`. */
  readonly session: Int32Array;

  /** The time of the txn in ms since 1970; NaN if unknown. */
  readonly time: Float64Array;

  /** The txn of a row, and its type; null in black-box mode. */
  readonly txn: ((row: number) => Txn) | null;
  readonly type: Int32Array | null;

  /** By operation: a value of Fate. */
  readonly fate: Uint8Array;

  /** By operation: its zxid in the order, for reads that of their reply; -1 if it has none. */
  readonly orderedAt: Float64Array;

  /** The znodes that may have changed unnoticed, in black-box mode. */
  readonly uncertain: UncertainState;

  /** Whether no row is missing. */
  readonly complete: boolean;

  /** No row is missing up to this zxid; after it, the tree is unknown. */
  readonly completeUntil: number;
}

/** The errors that follow from the state of the tree alone. */
const STATE_ERRORS = ["NONODE", "NODEEXISTS", "BADVERSION", "NOTEMPTY", "NOCHILDRENFOREPHEMERALS"];

export function isStateError(err: string): boolean {
  return STATE_ERRORS.includes(err);
}

/**
 * The errors that the leader decides and logs as a txn, so that they have a position in the order.
 * With any other error, a request was refused before it was ordered.
 */
const ORDERED_ERRORS: ReadonlySet<string> = new Set([
  ...STATE_ERRORS,
  "BADARGUMENTS",
  "RUNTIMEINCONSISTENCY",
  "NOAUTH",
  "INVALIDACL",
  "QUOTAEXCEEDED",
]);

/**
 * The errors that the reference tree cannot always predict, because they depend on identities and
 * settings. Where those are unknown, the answer or the log is believed.
 */
export const BEYOND_MODEL: ReadonlySet<string> = new Set([
  "NOAUTH",
  "INVALIDACL",
  "QUOTAEXCEEDED",
  "RUNTIMEINCONSISTENCY",
]);

/** Whether a write that failed with this error has a zxid of its own. */
export function isOrderedError(err: string): boolean {
  return ORDERED_ERRORS.has(err);
}
