/**
 * Writes the frames that a server sends to a client with a session: replies and watch events.
 *
 *     length (4) | xid (4) | zxid (8) | err (4) | record
 *
 * The record is written straight into the output, before its length and the outcome are known. So a
 * reply begins with placeholders, which `endReply` fills in.
 */
import { ErrorCode } from "../../../common/protocol/error-codes.ts";
import type { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { Xid } from "../../../common/protocol/opcodes.ts";
import { type EventType, KeeperState } from "../../../common/protocol/watch-events.ts";

/** Size of the length with which every frame begins. The length does not count itself. */
export const LENGTH_PREFIX_BYTES = 4;

/** Size of the length prefix and the ReplyHeader together. */
const HEADER_BYTES = 20;
const ERR_OFFSET = 16;

/** Starts a reply, to be followed by its record. Returns its offset, for the functions below. */
export function beginReply(writer: JuteWriter, xid: number, zxid: number): number {
  const start = writer.offset;
  writer.int(0);
  writer.int(xid);
  writer.long(zxid);
  writer.int(ErrorCode.OK);
  return start;
}

/**
 * Completes the frame and returns its length. An error has no record; anything written after the
 * header is removed.
 */
export function endReply(writer: JuteWriter, start: number, err: number): number {
  if (err !== ErrorCode.OK) {
    writer.truncate(start + HEADER_BYTES);
    writer.patchInt(start + ERR_OFFSET, err);
  }

  const length = writer.offset - start - LENGTH_PREFIX_BYTES;
  writer.patchInt(start, length);
  return length;
}

/** Like `endReply`, but keeps the record even if `err` is an error. SASL replies need that. */
export function failReply(writer: JuteWriter, start: number, err: number): number {
  writer.patchInt(start + ERR_OFFSET, err);
  return endReply(writer, start, ErrorCode.OK);
}

/**
 * Writes a complete WatcherEvent frame. `zxid` is that of the txn that caused the event, or -1 for
 * a change that setWatches has found. (Before 3.9.0, Apache ZooKeeper always sent -1.)
 */
export function writeWatchEvent(
  writer: JuteWriter,
  type: EventType,
  path: string,
  zxid: number,
): void {
  const start = beginReply(writer, Xid.notification, zxid);
  writer.int(type);
  writer.int(KeeperState.syncConnected);
  writer.ustring(path);
  endReply(writer, start, ErrorCode.OK);
}
