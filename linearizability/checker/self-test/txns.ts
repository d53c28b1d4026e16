/** The txns that a leader would log, and the bytes of such a log. */

import type { Outcome, Stamp, Write } from "../../../spec/models/znode-tree.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { encodeTxn, makeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import { logHeader, putRecord, RECORD_OVERHEAD_BYTES } from "../../../src/server/persistence/log/log-format.ts";
import { txnBodyOf } from "../../../src/testing/support/model-txns.ts";

/**
 * `owned`: ephemeral nodes of the session, for a close. The parent's cversion is left to be computed when a create is
 * applied.
 */
export function txnOf(write: Write, outcome: Outcome, stamp: Stamp, cxid: number, owned: readonly string[]): Txn {
  return makeTxn(stamp.session, cxid, stamp.zxid as Zxid, stamp.time, txnBodyOf(write, outcome, { owned }), null);
}

/** A log file with these txns. */
export function logOf(txns: readonly Txn[]): Buffer {
  const parts = [logHeader()];
  const writer = new JuteWriter();
  for (const txn of txns) {
    encodeTxn(writer, txn);
    const entry = writer.take();
    const record = Buffer.alloc(entry.length + RECORD_OVERHEAD_BYTES);
    putRecord(record, 0, entry);
    parts.push(record);
  }
  return Buffer.concat(parts);
}
