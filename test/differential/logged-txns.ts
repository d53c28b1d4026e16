/**
 * Reads the txns in a server's log and describes them, so that a differential test can compare what
 * Zoetrope and Apache ZooKeeper have logged for the same requests.
 */
import {
  entryAt,
  readServerLogs,
} from "../../linearizability/checker/zxid-check/logs/server-log.ts";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { decodeTxn, type Txn, type TxnBody } from "../../src/common/protocol/txn.ts";

export function describeTxns(txns: readonly Txn[]): readonly unknown[] {
  return txns.filter(({ body }) => !isMalformed(body)).map(describeTxn);
}

/** Apache logs an error for a read that it cannot decode; here, only writes are logged. */
function isMalformed(body: TxnBody): boolean {
  return body.type === OpCode.error && body.err === ErrorCode.MARSHALLINGERROR;
}

/**
 * A txn without the parts that differ between servers: zxids (because of malformed reads), times,
 * session ids, and digests, which depend on these.
 */
function describeTxn({ cxid, digest, body }: Txn): unknown {
  const common = { cxid, digest: digest === null ? "none" : digest.version };

  if (body.type === OpCode.closeSession) {
    return { ...common, type: body.type, paths: [...(body.paths ?? [])].sort() };
  }

  if (body.type === OpCode.multi && body.txns.some(isError)) {
    // For a failed multi, Apache logs the ops before the failed one as if they had succeeded; all
    // readers treat them as errors.
    return {
      ...common,
      type: body.type,
      txns: body.txns.map((sub) => (isError(sub) ? sub : { type: OpCode.error, err: 0 })),
    };
  }

  return { ...common, ...body };
}

function isError(body: TxnBody): boolean {
  return body.type === OpCode.error;
}

/** All txns in a server's data directory. */
export function txnsIn(directory: string): Txn[] {
  const log = readServerLogs(1, directory)[0]!;
  return Array.from(log.zxids, (_, index) => decodeTxn(entryAt(log, index)));
}
