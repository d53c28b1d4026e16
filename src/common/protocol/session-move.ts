/**
 * A client that resumes its session in an ensemble is answered after a txn has recorded the move (decision 9). It is an
 * error txn, so Apache ZooKeeper's servers and tools read it, and it changes nothing there.
 */
import { ErrorCode } from "./error-codes.ts";
import { OpCode } from "./opcodes.ts";
import type { Txn } from "./txn.ts";

/** Clients number their requests from 1, and use -1, -2, -4 and -8 for special ones. */
export const MOVE_CXID = -16;

export function isSessionMove({ cxid, body }: Txn): boolean {
  return cxid === MOVE_CXID && body.type === OpCode.error && body.err === ErrorCode.SESSIONMOVED;
}
