/** Tells which violations are about txns that were lost together. */
import { epochOf, type Zxid } from "../../../spec/vocabulary.ts";
import type { Violation } from "../findings/violation.ts";
import { lowerBound, type MergedLog } from "../zxid-check/logs/merged-log.ts";

/** These anomalies say no more than that the txn at their zxid is not in the merged log. */
const OF_A_MISSING_TXN: readonly string[] = [
  "lost write",
  "lost rejection",
  "response shows an uncommitted transaction",
  "session without a transaction",
  "expired without a close",
];

/** The hole in which the txn of a violation was lost; null if it is not about a lost txn. */
export function lossOf(log: MergedLog, { anomaly, zxid }: Violation): string | null {
  return OF_A_MISSING_TXN.includes(anomaly) ? holeAt(log, zxid) : null;
}

/**
 * Txns of one epoch that are missing between the same two committed txns were lost together.
 * Returns a key for that hole; null if the zxid is not that of a lost txn.
 */
export function holeAt(log: MergedLog, zxid: number): string | null {
  const isLost = zxid > 0 && log.find(zxid) < 0 && !log.isInGap(zxid);
  return isLost ? `epoch ${epochOf(zxid as Zxid)}, row ${lowerBound(log.zxids, zxid)}` : null;
}
