/**
 * Writes the reply to a write, from its txn and from the result of applying that txn (the writing
 * half of ZooKeeper's FinalRequestProcessor). It runs on the server to which the client is
 * connected.
 */
import { reportProgress } from "../../../common/progress.ts";
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { writeMultiEnd, writeMultiHeader } from "../../../common/protocol/multi.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import type { Txn } from "../../../common/protocol/txn.ts";
import type { ApplyResult } from "../../tree/database.ts";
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

/** Writes the reply to the write that became this txn, and returns its length in bytes. */
export function writeTxnReply(writer: JuteWriter, txn: Txn, result: ApplyResult): number {
  const { body } = txn;
  const start = beginReply(writer, txn.cxid, txn.zxid);

  // The leader may have refused the write, or applying it may have failed.
  const err = body.type === OpCode.error ? body.err : result.err;
  if (err === ErrorCode.OK) writeRecord(writer, body, result);

  return endReply(writer, start, err);
}

/** Writes the record that follows the header of a successful reply. */
function writeRecord(writer: JuteWriter, body: Txn["body"], result: ApplyResult): void {
  switch (body.type) {
    case OpCode.create:
      writer.ustring(result.path);
      return;

    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      writer.ustring(result.path);
      result.writeStat(writer);
      return;

    case OpCode.setData:
    case OpCode.setACL:
      result.writeStat(writer);
      return;

    case OpCode.reconfig:
      // On a server that has just synchronized, the node may already have a later configuration.
      writer.buffer(body.data);
      result.writeStat(writer);
      return;

    case OpCode.multi:
      writeMultiResults(writer, result.results ?? []);
      return;

    default:
      // delete and closeSession have no result.
      return;
  }
}

/** A multi that has failed is answered like a successful one, with an error as each op's result. */
function writeMultiResults(writer: JuteWriter, results: readonly ApplyResult[]): void {
  for (const result of results) writeOpResult(writer, result);
  writeMultiEnd(writer);
}

/** Writes the result of one op of a multi, with its header. */
export function writeOpResult(writer: JuteWriter, result: ApplyResult): void {
  reportProgress();

  switch (result.type) {
    case OpCode.create:
      writeMultiHeader(writer, result.type, ErrorCode.OK);
      writer.ustring(result.path);
      return;

    // All creates that return a Stat are answered as create2.
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTTL:
      writeMultiHeader(writer, OpCode.create2, ErrorCode.OK);
      writer.ustring(result.path);
      result.writeStat(writer);
      return;

    case OpCode.setData:
      writeMultiHeader(writer, result.type, ErrorCode.OK);
      result.writeStat(writer);
      return;

    case OpCode.delete:
    case OpCode.check:
      writeMultiHeader(writer, result.type, ErrorCode.OK);
      return;

    default:
      writeMultiHeader(writer, OpCode.error, result.err);
      writer.int(result.err);
  }
}
