/**
 * Turns the txns of a generated history into a log file in the servers' format, so that tests can
 * give the checker logs without running a server.
 */

import { JuteWriter } from "../../../src/common/protocol/jute/jute-writer.ts";
import { encodeTxn, type Txn } from "../../../src/common/protocol/txn.ts";
import { logHeader, writeRecord } from "../../../src/server/persistence/log/log-format.ts";
import { Database } from "../../../src/server/tree/database.ts";

/**
 * Adds to each txn the digest of the tree after it. Where `isWrong` is true, one bit is flipped.
 */
export function withDigests(
  txns: readonly Txn[],
  isWrong: (txn: Txn) => boolean = () => false,
): Txn[] {
  const database = new Database({ extendedTypes: true });
  return txns.map((txn) => {
    database.apply(txn);
    const { version, hi, lo } = database.digest!;
    return { ...txn, digest: { version, hi, lo: isWrong(txn) ? (lo ^ 1) >>> 0 : lo } };
  });
}

/** A log file with these txns. */
export function logOf(txns: readonly Txn[]): Buffer {
  const parts = [logHeader()];
  const writer = new JuteWriter();
  for (const txn of txns) {
    encodeTxn(writer, txn);
    writeRecord(writer, writer.take());
    parts.push(writer.take());
  }
  return Buffer.concat(parts);
}
