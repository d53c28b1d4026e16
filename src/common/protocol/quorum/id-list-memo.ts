/**
 * The fast way to decode the `authinfo` of a quorum packet: the list of identities (scheme and id)
 * of the client whose request a learner forwards to the leader. On the wire it is a count, followed
 * by two length-prefixed texts for each identity.
 */

import type { Id } from "../../../../spec/vocabulary.ts";
import { intAt } from "../jute/jute-reader.ts";

/** Longer schemes and ids are rare, and are left to the decoder, which checks their limits. */
const MAX_TEXT_BYTES = 256;

/** A list up to this size is decoded each time, and does not replace the remembered one. */
const SHORT_LIST_BYTES = 256;

/** A decoded list of ids. `bytes` is its encoded size, including the count. */
export interface IdList {
  readonly list: readonly Id[] | null;
  readonly bytes: number;
}

/** The null list. */
export const NO_IDS: IdList = { list: null, bytes: 4 };

/**
 * Decodes id lists, and keeps the last long one. A client with thousands of identities sends them
 * with each of its writes, and all of these then share one list.
 */
export class IdListMemo {
  #last: { readonly bytes: Buffer; readonly decoded: IdList } | null = null;

  /**
   * Decodes the list whose count is at position `at`. Returns undefined, so that the caller decodes
   * it in the slow way, if the list is null, invalid, not complete before `end`, or has a long
   * text.
   */
  find(bytes: Buffer, at: number, end: number): IdList | undefined {
    const count = intAt(bytes, at);
    if (count < 0) return undefined;

    // Find the end of the list, without decoding anything.
    let to = at + 4;
    for (let texts = count * 2; texts > 0; texts--) {
      if (end - to < 4) return undefined;
      const length = intAt(bytes, to);
      if (length < 0 || length > MAX_TEXT_BYTES || length > end - to - 4) return undefined;
      to += 4 + length;
    }

    if (to - at <= SHORT_LIST_BYTES) return { list: readIds(bytes, at + 4, count), bytes: to - at };
    if (this.#last?.bytes.compare(bytes, at, to) === 0) return this.#last.decoded;

    const decoded = { list: readIds(bytes, at + 4, count), bytes: to - at };
    this.#last = { bytes: Buffer.from(bytes.subarray(at, to)), decoded };
    return decoded;
  }
}

/** Decodes `count` ids whose lengths have been checked. */
function readIds(bytes: Buffer, from: number, count: number): Id[] {
  let at = from;
  const readText = (): string => {
    const start = at + 4;
    at = start + intAt(bytes, at);
    return bytes.toString("utf8", start, at);
  };

  const ids: Id[] = [];
  for (let i = 0; i < count; i++) ids.push({ scheme: readText(), id: readText() });
  return ids;
}
