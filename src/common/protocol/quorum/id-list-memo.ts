import type { Id } from "../../../../spec/vocabulary.ts";

const PLACES = 64;
/** Longer lists are rare. Only the last one is cached. */
const MAX_BYTES = 256;

/** Ids as they are encoded in a packet; `bytes` is the encoded size including the count. */
export interface IdList {
  readonly list: readonly Id[] | null;
  readonly bytes: number;
}

/** The null list. */
export const NO_IDS: IdList = { list: null, bytes: 4 };

/**
 * Cache of decoded id lists. The same few clients send most requests: comparing bytes is cheaper than creating objects,
 * and all requests of a client share one list.
 */
export class IdListMemo {
  readonly #known: (IdList | undefined)[] = new Array(PLACES).fill(undefined);
  readonly #bytes: (Buffer | undefined)[] = new Array(PLACES).fill(undefined);
  #long: { readonly bytes: Buffer; readonly found: IdList } | null = null;

  /**
   * The list whose count is at `at`; undefined if it is incomplete before `end`, null or invalid, or if one of its texts
   * is too long for the cache.
   */
  find(bytes: Buffer, at: number, end: number): IdList | undefined {
    const count = intAt(bytes, at);
    if (count < 0) return undefined;
    let to = at + 4;
    for (let texts = count * 2; texts > 0; texts--) {
      if (end - to < 4) return undefined;
      const length = intAt(bytes, to);
      if (length < 0 || length > MAX_BYTES || length > end - to - 4) return undefined;
      to += 4 + length;
    }
    if (to - at > MAX_BYTES) return this.#findLong(bytes, at, to, count);
    const place = ((to - at) * 31 + (bytes[to - 1] as number)) & (PLACES - 1);
    const known = this.#known[place];
    if (known?.bytes === to - at && isAt(this.#bytes[place] as Buffer, bytes, at)) return known;
    const found = { list: read(bytes, at + 4, count), bytes: to - at };
    this.#known[place] = found;
    this.#bytes[place] = Buffer.from(bytes.subarray(at, to));
    return found;
  }

  /** A client with thousands of identities sends them with each of its writes. */
  #findLong(bytes: Buffer, at: number, to: number, count: number): IdList {
    if (this.#long?.bytes.compare(bytes, at, to) === 0) return this.#long.found;
    const found = { list: read(bytes, at + 4, count), bytes: to - at };
    this.#long = { bytes: Buffer.from(bytes.subarray(at, to)), found };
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

function isAt(known: Buffer, bytes: Buffer, start: number): boolean {
  for (let i = 0; i < known.length; i++) if (known[i] !== bytes[start + i]) return false;
  return true;
}
