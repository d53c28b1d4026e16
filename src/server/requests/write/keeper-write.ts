/**
 * A write with Keeper's extensions, on the server to which its client is connected.
 *
 * Such a write always goes to the leader as a multi, even if it is a single op. A leader that does
 * not know an op of a multi answers with an error txn, whereas an unknown request would get no
 * answer from Apache's leader.
 *
 * The leader turns each op into txns that Apache ZooKeeper knows (`PrepareChange`), so the txn does
 * not show what was asked. This class remembers that, and writes the reply from both.
 */
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { isKeeperChange, KeeperRequests } from "../../../common/protocol/keeper.ts";
import {
  MULTI_HEADER_BYTES,
  readOpType,
  skipChange,
  writeMultiEnd,
  writeMultiHeader,
} from "../../../common/protocol/multi.ts";
import { KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import type { Txn } from "../../../common/protocol/txn.ts";
import type { ApplyResult } from "../../tree/database.ts";
import { beginReply, endReply } from "../connection/reply.ts";
import type { TranslatedWrite } from "../connection/request-queue.ts";
import { writeOpResult } from "./txn-reply.ts";

export class KeeperWrite implements TranslatedWrite {
  /** Whether the client has sent one op by itself, and not a multi. */
  readonly #isAlone: boolean;

  /** The opcode of each op. */
  readonly #types: number[] = [];

  /** The paths of the ops that are a removeRecursive, in their order. */
  readonly #removals: string[] = [];

  /** Length of the record of a single op, without any bytes behind it; null if it is invalid. */
  #recordBytes: number | null = null;

  private constructor(isAlone: boolean) {
    this.#isAlone = isAlone;
  }

  /** Examines the write with the record `bytes[start, end)`; null if it has no op of Keeper's. */
  static of(op: number, bytes: Buffer, start: number, end: number): KeeperWrite | null {
    if (op !== OpCode.multi && !isKeeperChange(op)) return null;

    const write = new KeeperWrite(op !== OpCode.multi);
    const reader = new JuteReader(bytes, start, end);
    try {
      if (write.#isAlone) {
        write.#addOp(op, reader);
        write.#recordBytes = reader.offset - start;
      } else {
        for (let type = readOpType(reader); type !== null; type = readOpType(reader)) {
          write.#addOp(type, reader);
        }
      }
    } catch (error) {
      // The leader refuses an invalid record, so that the answer keeps its place in the order.
      if (!(error instanceof JuteError)) throw error;
    }

    return write.#types.some(isKeeperChange) ? write : null;
  }

  #addOp(type: number, reader: JuteReader): void {
    this.#types.push(type);

    if (type === KeeperOpCode.removeRecursive) {
      this.#removals.push(KeeperRequests.removeRecursive.read(reader).path);
    } else {
      skipChange(reader, type);
    }
  }

  /** The record of the multi for the leader, made from the record that the client has sent. */
  asMulti(record: Buffer): Buffer {
    if (!this.#isAlone) return record;

    // No bytes are an invalid multi too.
    if (this.#recordBytes === null) return Buffer.alloc(0);

    const writer = new JuteWriter(this.#recordBytes + 2 * MULTI_HEADER_BYTES);
    writeMultiHeader(writer, this.#types[0]!, -1);
    writer.rawRange(record, 0, this.#recordBytes);
    writeMultiEnd(writer);
    return writer.take();
  }

  /** Writes the reply to the write that became this txn, and returns its length in bytes. */
  writeReply(writer: JuteWriter, txn: Txn, { err, results }: ApplyResult): number {
    const start = beginReply(writer, txn.cxid, txn.zxid);
    if (txn.body.type === OpCode.error) return endReply(writer, start, txn.body.err);
    if (err !== ErrorCode.OK) return endReply(writer, start, err);

    const ofOps = this.#resultsOfOps(results ?? []);
    if (!this.#isAlone) {
      for (const [index, result] of ofOps.entries()) {
        writeResult(writer, this.#types[index]!, result);
      }
      writeMultiEnd(writer);
      return endReply(writer, start, ErrorCode.OK);
    }

    const [result] = ofOps;
    if (this.#types[0] === KeeperOpCode.createIfNotExists) writer.ustring(result?.path ?? null);
    return endReply(writer, start, result?.err ?? ErrorCode.SYSTEMERROR);
  }

  /**
   * One result for each op. Only a successful removeRecursive has several in the txn: one for each
   * descendant, and then the one with its own path.
   */
  #resultsOfOps(results: readonly ApplyResult[]): ApplyResult[] {
    const ofOps: ApplyResult[] = [];
    let removal = 0;

    for (const result of results) {
      const isRemoval = this.#types[ofOps.length] === KeeperOpCode.removeRecursive;
      if (isRemoval && result.type !== OpCode.error) {
        if (result.path !== this.#removals[removal]) continue;
        removal++;
      }
      ofOps.push(result);
    }

    return ofOps;
  }
}

/** Writes the result of the op of a multi with the opcode `type`. */
function writeResult(writer: JuteWriter, type: number, result: ApplyResult): void {
  if (!isKeeperChange(type) || result.type === OpCode.error) {
    writeOpResult(writer, result);
    return;
  }

  writeMultiHeader(writer, type, ErrorCode.OK);
  if (type === KeeperOpCode.createIfNotExists) writer.ustring(result.path);
}
