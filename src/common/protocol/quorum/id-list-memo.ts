import type { Id } from "../../../../spec/vocabulary.ts";

/** Longer schemes and ids are rare, and are left to the decoder, which checks their limits. */
const MAX_TEXT_BYTES = 256;
const SHORT_LIST_BYTES = 256;

/** Ids as they are encoded in a packet; `bytes` is the encoded size including the count. */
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
  #last: { readonly bytes: Buffer; readonly found: IdList } | null = null;

  /**
   * The list whose count is at `at`; undefined if it is incomplete before `end`, null or invalid,
   * or if one of its texts is too long.
   */
  find(bytes: Buffer, at: number, end: number): IdList | undefined {
    const count = intAt(bytes, at);
    if (count < 0) return undefined;
    let to = at + 4;
    for (let texts = count * 2; texts > 0; texts--) {
      if (end - to < 4) return undefined;
      const length = intAt(bytes, to);
      if (length < 0 || length > MAX_TEXT_BYTES || length > end - to - 4) return undefined;
      to += 4 + length;
    }
    if (to - at <= SHORT_LIST_BYTES) return { list: read(bytes, at + 4, count), bytes: to - at };
    if (this.#last?.bytes.compare(bytes, at, to) === 0) return this.#last.found;
    const found = { list: read(bytes, at + 4, count), bytes: to - at };
    this.#last = { bytes: Buffer.from(bytes.subarray(at, to)), found };
    return found;
  }
}

/** 32 bits, signed, big endian. */
export function intAt(bytes: Buffer, at: number): number {
  return (
    ((bytes[at] as number) << 24) |
    ((bytes[at + 1] as number) << 16) |
    ((bytes[at + 2] as number) << 8) |
    (bytes[at + 3] as number)
  );
}

function read(bytes: Buffer, from: number, count: number): Id[] {
  const ids: Id[] = [];
  let at = from;
  const text = (): string => {
    const start = at + 4;
    at = start + intAt(bytes, at);
    return bytes.toString("utf8", start, at);
  };
  for (let i = 0; i < count; i++) ids.push({ scheme: text(), id: text() });
  return ids;
}
