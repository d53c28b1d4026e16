/**
 * Uses digests to bridge gaps between logs. The entry of a txn contains the digest of the tree after it. If the txn
 * after a gap has the digest that results from the txns before the gap, nothing in between changed a znode; even a node
 * that was created and deleted would have changed its parent's Stat. Only a change that this txn itself overwrites
 * could be hidden, unless a client was told of it. The gap may still contain refused writes and session txns.
 */
import { Database } from "../../../src/server/tree/database.ts";
import { DIGEST_VERSION } from "../../../src/server/tree/digest.ts";
import type { LogGap, MergedLog } from "./merged-log.ts";

/**
 * Number of gaps, from the first one on, that are bridged. After an unbridged gap, the tree is unknown.
 * @param answered returns the largest zxid up to a given one that a client received
 */
export function bridgedBy(log: MergedLog, gaps: readonly LogGap[], answered: (upTo: number) => number): number {
  if (gaps.length === 0 || gaps[0]!.before < 0) return 0;
  const database = new Database({ extendedTypes: true });
  let bridged = 0;
  for (let row = 0; row < log.count && bridged < gaps.length; row++) {
    const txn = log.txn(row);
    const { digest } = database;
    database.apply(txn);
    const { certain, next } = gaps[bridged]!;
    if (txn.zxid !== next) continue;
    if (txn.digest?.version !== DIGEST_VERSION || !database.agreesWith(txn.digest)) break;
    const hidesNothing = database.agreesWith(digest) || answered(next - 1) <= certain;
    if (!hidesNothing) break;
    bridged++;
  }
  return bridged;
}
