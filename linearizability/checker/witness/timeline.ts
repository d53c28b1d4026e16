/**
 * The global order of events: all writes by zxid, with the operation that requested each, if its
 * client was recorded. White box: one row for each txn of the merged log. Black box: one row for
 * each write that was answered or whose trace was found (black-box.ts).
 */
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { UncertainState } from "./uncertain-state.ts";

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
   * A write without an answer that the log shows as refused, for a reason that the model does not
   * know.
   */
  refused: 5,
} as const;

export interface Timeline {
  readonly count: number;
  /** Ascending and distinct. */
  readonly zxids: Float64Array;
  /** Index of the operation; -1 for txns of sessions and of clients that were not recorded. */
  readonly op: Int32Array;
  /** Index into `operations.sessions`. */
  readonly session: Int32Array;
  /** In ms since 1970; NaN if unknown. */
  readonly time: Float64Array;
  /** The txn of a row, and its type; null in black-box mode. */
  readonly txn: ((row: number) => Txn) | null;
  readonly type: Int32Array | null;
  /** By operation: a value of Fate. */
  readonly fate: Uint8Array;
  /** By operation: its zxid in the order, for reads that of their reply; -1 if it has none. */
  readonly place: Float64Array;
  /** Empty with logs. */
  readonly uncertain: UncertainState;
  /** Whether no row is missing. */
  readonly complete: boolean;
  /** No row is missing up to this zxid; after it, the tree is unknown. */
  readonly wholeUntil: number;
}

/**
 * Errors that the leader decides and that have a position in the order; all others are refusals
 * before that.
 */
const ORDERED_ERRORS: ReadonlySet<string> = new Set([
  "NONODE",
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
  "BADARGUMENTS",
  "RUNTIMEINCONSISTENCY",
  "NOAUTH",
  "INVALIDACL",
  "QUOTAEXCEEDED",
]);

/**
 * Errors that depend on identities and settings. Where those are unknown, the answer or the log is
 * believed.
 */
export const BEYOND_MODEL: ReadonlySet<string> = new Set([
  "NOAUTH",
  "INVALIDACL",
  "QUOTAEXCEEDED",
  "RUNTIMEINCONSISTENCY",
]);

export function isOrderedError(err: string): boolean {
  return ORDERED_ERRORS.has(err);
}
