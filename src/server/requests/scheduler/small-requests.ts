/**
 * Recognizes input that takes about as long to answer as to receive. Making it wait for a crowd
 * would save nothing, so the `Scheduler` serves it at once.
 */
import type { FrameDecoder } from "../../../common/protocol/jute/frame-decoder.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { kindOf, OP_OFFSET, REQUEST_HEADER_BYTES, RequestKind } from "../base/request-kinds.ts";
import { LENGTH_PREFIX_BYTES } from "../connection/reply.ts";
import { answerBytes, SMALL_BYTES } from "../read/answer-size.ts";

/** Whether the decoder's unread bytes are exactly one small request. Nothing is consumed. */
export function hasOneSmallRequest(decoder: FrameDecoder, tree: DataTree): boolean {
  if (decoder.pendingBytes > SMALL_BYTES.value) return false;

  // A request that has arrived in pieces is not looked at.
  decoder.peek();
  const { bytes, end } = decoder;
  if (end - decoder.start !== decoder.pendingBytes) return false;

  const start = decoder.start + LENGTH_PREFIX_BYTES;
  const recordStart = start + REQUEST_HEADER_BYTES;
  const isOneFrame = recordStart <= end && bytes.readInt32BE(decoder.start) === end - start;
  if (!isOneFrame) return false;

  // The token of a SASL login is short, but has to be decrypted.
  const op = bytes.readInt32BE(start + OP_OFFSET);
  if (kindOf(op) === RequestKind.sasl) return false;

  return answerBytes(tree, op, bytes, recordStart, end) <= SMALL_BYTES.value;
}
