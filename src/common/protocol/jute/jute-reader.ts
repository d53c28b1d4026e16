/**
 * Reads Jute, ZooKeeper's serialisation: big endian, no tags, no padding
 * (org.apache.jute.BinaryInputArchive). Malformed input always throws a JuteError and nothing else.
 */

import { assert } from "../../assert.ts";

/**
 * - TRUNCATED: the bytes end inside a value.
 * - BAD_LENGTH: a length below -1, or above the limit of the stream.
 * - OUT_OF_RANGE: a 64-bit value that must be a safe integer is not.
 * - UNKNOWN_TYPE: an unknown tag (txn type, peer state).
 */
export type JuteErrorCode = "TRUNCATED" | "BAD_LENGTH" | "OUT_OF_RANGE" | "UNKNOWN_TYPE";

/** Malformed bytes from outside. `value` is the length, number or type that was refused. */
export class JuteError extends Error {
  override readonly name = "JuteError";
  readonly code: JuteErrorCode;
  readonly value: number;

  constructor(code: JuteErrorCode, message: string, value: number) {
    super(message);
    this.code = code;
    this.value = value;
  }
}

const TWO_32 = 2 ** 32;

const EMPTY_BUFFER = Buffer.alloc(0);

/** For reading 64-bit values: Node's own methods create three bigints, a DataView only one. */
const scratch = new DataView(new ArrayBuffer(8));

/** A cursor in a buffer. Each method for a type reads one value and moves on. */
export class JuteReader {
  #bytes: Buffer;
  #offset: number;
  #end: number;

  /**
   * Reads `bytes` from `offset` (default 0) up to `end` (exclusive, default all). Nothing is
   * copied.
   */
  constructor(bytes: Buffer, offset = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#offset = offset;
    this.#end = end;
  }

  /** Restarts on other bytes, so that a connection needs only one reader. */
  reset(bytes: Buffer, offset: number, end: number): void {
    this.#bytes = bytes;
    this.#offset = offset;
    this.#end = end;
  }

  /** Position of the next value, as an offset into the buffer given to the constructor. */
  get offset(): number {
    return this.#offset;
  }

  get end(): number {
    return this.#end;
  }

  get remaining(): number {
    return this.#end - this.#offset;
  }

  /** Bytes from the current offset to the end, as a view; consumes them. */
  rest(): Buffer {
    const view = this.#bytes.subarray(this.#offset, this.#end);
    this.#offset = this.#end;
    return view;
  }

  /** 8 bits, signed. */
  byte(): number {
    const at = this.#advance(1);
    return (this.#bytes[at]! << 24) >> 24;
  }

  bool(): boolean {
    const at = this.#advance(1);
    return this.#bytes[at] !== 0;
  }

  /** 32 bits, signed. */
  int(): number {
    return intAt(this.#bytes, this.#advance(4));
  }

  /**
   * A 64-bit integer that must be a safe one: zxids, times, versions. Throws OUT_OF_RANGE
   * otherwise.
   */
  long(): number {
    const value = this.#long();
    if (value > Number.MAX_SAFE_INTEGER || value < -Number.MAX_SAFE_INTEGER) {
      throw new JuteError(
        "OUT_OF_RANGE",
        `The data contains the 64-bit number ${value}, but Zoetrope supports only numbers ` +
          "between -2^53 and 2^53 in this field",
        value,
      );
    }
    return value;
  }

  /**
   * A 64-bit integer, clamped to ±(2^53 - 1): for values that are checked against a much smaller
   * bound.
   */
  clampedLong(): number {
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, this.#long()));
  }

  /** All 64 bits, signed: session ids. */
  int64(): bigint {
    scratch.setInt32(0, this.int());
    scratch.setInt32(4, this.int());
    return scratch.getBigInt64(0);
  }

  /** 32 bits, unsigned, such as one half of a 64-bit digest. */
  uint32(): number {
    return this.int() >>> 0;
  }

  /**
   * Bytes with their length, or null for the length -1. The result is a view and not a copy, so it
   * keeps the whole received chunk in memory.
   */
  buffer(): Buffer | null {
    const length = this.#length();
    if (length < 0) return null;
    if (length === 0) return EMPTY_BUFFER;

    const at = this.#offset;
    this.#offset = at + length;
    return this.#bytes.subarray(at, at + length);
  }

  /** If exactly these bytes come next, skips them and returns true. */
  skipIfNext(expected: Buffer): boolean {
    const bytes = this.#bytes;
    const at = this.#offset;
    if (this.#end - at < expected.length) return false;

    for (let i = 0; i < expected.length; i++) if (bytes[at + i] !== expected[i]) return false;

    this.#offset = at + expected.length;
    return true;
  }

  /** If the next bytes repeat the earlier bytes `[from, to)`, skips them and returns true. */
  skipIfRepeated(from: number, to: number): boolean {
    const bytes = this.#bytes;
    const at = this.#offset;
    const length = to - from;
    if (this.#end - at < length) return false;

    for (let i = 0; i < length; i++) if (bytes[at + i] !== bytes[from + i]) return false;

    this.#offset = at + length;
    return true;
  }

  /** UTF-8 text. Malformed bytes become U+FFFD, as in Java. */
  ustring(): string | null {
    const length = this.#length();
    if (length < 0) return null;
    if (length === 0) return "";

    const at = this.#offset;
    this.#offset = at + length;
    return this.#bytes.toString("utf8", at, at + length);
  }

  /** Skips a buffer or ustring and returns its length, -1 for null. Its bytes end at `offset`. */
  skip(): number {
    const length = this.#length();
    if (length > 0) this.#offset += length;
    return length;
  }

  /** Moves to a position that was read before, to decode it again differently. */
  seek(offset: number): void {
    assert(
      offset >= 0 && offset <= this.#end,
      "A reader moves only to positions inside the data that it reads.",
    );
    this.#offset = offset;
  }

  /** A new reader for a range of the same bytes. */
  slice(from: number, to: number): JuteReader {
    return new JuteReader(this.#bytes, from, to);
  }

  /**
   * The number of elements that follow, or -1 for the null vector. A count above the number of
   * remaining bytes is refused, so that a short message cannot cause a long loop.
   */
  vectorCount(): number {
    return this.#length();
  }

  /** Reads a length prefix, and checks that so much is left. -1 stands for null. */
  #length(): number {
    const length = this.int();
    if (length > this.#end - this.#offset) {
      throw new JuteError(
        "TRUNCATED",
        `The data ends too early: a field announces a length of ${length}, but only ` +
          `${this.remaining} bytes are left`,
        length,
      );
    }
    if (length < -1)
      throw new JuteError(
        "BAD_LENGTH",
        `The data is invalid: a field announces the negative length ${length}`,
        length,
      );

    return length;
  }

  /** 64 bits as a number, which is rounded beyond 2^53. */
  #long(): number {
    const high = this.int();
    return high * TWO_32 + (this.int() >>> 0);
  }

  /** Moves past the next `size` bytes, and returns the position of the first. */
  #advance(size: number): number {
    const at = this.#offset;
    if (this.#end - at < size) {
      throw new JuteError(
        "TRUNCATED",
        `The data ends too early: the next field needs ${size} bytes, but only ` +
          `${this.#end - at} are left`,
        size,
      );
    }

    this.#offset = at + size;
    return at;
  }
}

/**
 * Reads 32 bits, signed and big endian. The caller has checked that they are there, so this is
 * faster than `Buffer.readInt32BE`.
 */
export function intAt(bytes: Buffer, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}
