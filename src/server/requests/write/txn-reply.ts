import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { writeMultiEnd, writeMultiHeader } from "../../../common/protocol/multi.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { Txn } from "../../../common/protocol/txn.ts";
import type { ApplyResult, Database } from "../../tree/database.ts";
import { beginReply, endReply } from "../connection/reply.ts";

/**
 * Whether the write was refused because the session moved to another server. The client does not
 * get this error; its connection is closed instead.
 */
export function saysSessionMoved(txn: Txn): boolean {
  const { body } = txn;
  if (body.type === OpCode.error) return body.err === ErrorCode.SESSIONMOVED;
  return (
    body.type === OpCode.multi &&
    body.txns.some((sub) => sub.type === OpCode.error && sub.err === ErrorCode.SESSIONMOVED)
  );
}

/**
 * Writes the reply to the write that became this txn, and returns its length in bytes (the writing
 * half of FinalRequestProcessor).
 */
export function writeTxnReply(
  writer: JuteWriter,
  txn: Txn,
  result: ApplyResult,
  database: Database,
): number {
  const { body } = txn;
  const start = beginReply(writer, txn.cxid, txn.zxid);
  const err = body.type === OpCode.error ? body.err : result.err;
  if (err === ErrorCode.OK) writeRecord(writer, body.type, result, database);
  return endReply(writer, start, err);
}

function writeRecord(
  writer: JuteWriter,
  type: number,
  result: ApplyResult,
  database: Database,
): void {
  switch (type) {
    case OpCode.create:
      return writer.ustring(result.path);
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      writer.ustring(result.path);
      return result.writeStat(writer);
    case OpCode.setData:
    case OpCode.setACL:
      return result.writeStat(writer);
    case OpCode.reconfig:
      if (result.node !== undefined) database.tree.writeData(writer, result.node);
      return result.writeStat(writer);
    case OpCode.multi:
      return writeResults(writer, result.results ?? []);
    default:
      // delete and closeSession have no result.
      return;
  }
}

function writeResults(writer: JuteWriter, results: readonly ApplyResult[]): void {
  for (const result of results) writeResult(writer, result);
  writeMultiEnd(writer);
}

function writeResult(writer: JuteWriter, result: ApplyResult): void {
  switch (result.type) {
    case OpCode.create:
    case OpCode.delete:
    case OpCode.setData:
    case OpCode.check:
      writeMultiHeader(writer, result.type, ErrorCode.OK);
      if (result.type === OpCode.create) {
        writer.ustring(result.path);
      } else if (result.type === OpCode.setData) {
        result.writeStat(writer);
      }
      return;
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      writeMultiHeader(writer, OpCode.create2, ErrorCode.OK);
      writer.ustring(result.path);
      return result.writeStat(writer);
    default:
      writeMultiHeader(writer, OpCode.error, result.err);
      writer.int(result.err);
  }
}
