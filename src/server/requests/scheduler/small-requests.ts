/**
 * Recognizes input that takes about as long to answer as to receive. Making it wait for a crowd
 * would save nothing, so the `Scheduler` serves it at once.
 */
import type { FrameDecoder } from "../../../common/protocol/jute/frame-decoder.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { kindOf, OP_OFFSET, REQUEST_HEADER_BYTES, RequestKind } from "../base/request-kinds.ts";
import { LENGTH_PREFIX_BYTES } from "../connection/reply.ts";
import { answerBytes } from "../read/answer-size.ts";

/** A request is small if neither it nor its answer is longer than this. */
export const SMALL_BYTES = threshold("small request", 4096, 140);

/** A client that sends more requests together than this is pipelining. */
const MAX_SMALL_REQUESTS = 8;

/** Whether the decoder's unread bytes are a few small requests. Nothing is consumed. */
export function hasOnlySmallRequests(decoder: FrameDecoder, tree: DataTree): boolean {
  if (decoder.pendingBytes > SMALL_BYTES.value) return false;

  // A request that has arrived in pieces is not looked at.
  decoder.peek();
  const { bytes, end } = decoder;
  if (end - decoder.start !== decoder.pendingBytes) return false;

  // The frames have not been validated, so none of their lengths is trusted.
  let at = decoder.start;
  for (let count = 0; count < MAX_SMALL_REQUESTS && at < end; count++) {
    const start = at + LENGTH_PREFIX_BYTES;
    const recordStart = start + REQUEST_HEADER_BYTES;
    if (recordStart > end) return false;

    at = start + bytes.readInt32BE(at);
    if (at < recordStart || at > end) return false;

    // The token of a SASL login is short, but has to be decrypted.
    const op = bytes.readInt32BE(start + OP_OFFSET);
    if (kindOf(op) === RequestKind.sasl) return false;
    if (answerBytes(tree, op, bytes, recordStart, at) > SMALL_BYTES.value) return false;
  }

  return at === end;
}
