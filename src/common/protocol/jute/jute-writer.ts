/**
 * Writes Jute, ZooKeeper's serialisation: big endian, no tags, no padding
 * (org.apache.jute.BinaryOutputArchive). Every reply, packet and log record is written with it.
 */
import { assert } from "../../assert.ts";
import type { Slab, SlabPool } from "../../io/slab.ts";

const TWO_32 = 2 ** 32;
const EMPTY_BUFFER = Buffer.alloc(0);
const NO_VIEW = viewOf(EMPTY_BUFFER);

/** Up to this length, a loop in JavaScript is faster than a call of Node's encoder. */
const MAX_LOOP_ENCODED_CHARACTERS = 16;
/** Up to this length, copying bytes in a loop is faster than a native call. */
const MAX_LOOP_COPIED_BYTES = 32;

/** Room for what follows the data in a reply, a packet or a txn. */
const TAIL_BYTES = 128;

/** Appends a message's value, which may be long, after the fields that a `JuteWriter` has got. */
export interface ValueWriter {
  raw(value: Buffer): void;
}

/**
 * Writes messages into a block of memory, called a *slab*, which grows when necessary. Offsets
 * count from the start of the current message, that is from the last `take` or `reset`.
 *
 * `take` returns a message without copying it and continues in the rest of the same slab, so a
 * stream of small messages costs one allocation per slab. With a pool, each message has a slab of
 * its own, which its receiver releases to the pool.
 */
export class JuteWriter {
  /** Size in bytes of each allocation, unless a message needs more. */
  readonly slabBytes: number;

  /** With a pool: the slab with the result of the last `take`, for its receiver to release. */
  takenSlab: Slab | null = null;

  #slab: Buffer = EMPTY_BUFFER;
  /** View of the same memory: a DataView stores a number in one instruction instead of four. */
  #view: DataView = NO_VIEW;
  /** The current message is `#slab` from `#start` to `#at`, where the next value is written. */
  #start = 0;
  #at = 0;

  readonly #pool: SlabPool | null;
  /** The slab borrowed from the pool that is being written to. */
  #borrowed: Slab | null = null;

  /** Nothing is allocated before the first write. */
  constructor(slabBytes = 1024, pool: SlabPool | null = null) {
    this.slabBytes = slabBytes;
    this.#pool = pool;
  }

  /** Bytes written since the last `take` or `reset`. */
  get offset(): number {
    return this.#at - this.#start;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#slab[this.#at++] = value;
  }

  bool(value: boolean): void {
    this.#reserve(1);
    this.#slab[this.#at++] = value ? 1 : 0;
  }

  /** 32 bits, signed or unsigned. */
  int(value: number): void {
    this.#reserve(4);

    // After one unsigned value without the `| 0`, V8 would no longer inline this call.
    this.#view.setInt32(this.#at, value | 0);
    this.#at += 4;
  }

  /** Each value as by `int`. This is faster, because it checks for room only once. */
  ints(values: Int32Array): void {
    const { length } = values;
    this.#reserve(4 * length);

    const view = this.#view;
    const at = this.#at;
    for (let i = 0; i < length; i++) view.setInt32(at + 4 * i, values[i]!);
    this.#at = at + 4 * length;
  }

  /** A safe integer as 64 bits. */
  long(value: number): void {
    assert(
      Number.isSafeInteger(value),
      "A number that is encoded in 64 bits is an integer between -2^53 and 2^53.",
    );
    const high = Math.floor(value / TWO_32);
    this.#reserve(8);
    this.#view.setInt32(this.#at, high);
    this.#view.setUint32(this.#at + 4, value - high * TWO_32);
    this.#at += 8;
  }

  /** All 64 bits; signed and unsigned forms give the same bytes. */
  int64(value: bigint): void {
    this.#reserve(8);
    this.#view.setBigInt64(this.#at, value);
    this.#at += 8;
  }

  /** Length and bytes; null is length -1. The bytes are copied. */
  buffer(value: Buffer | null): void {
    if (value === null) {
      this.int(-1);
    } else {
      this.int(value.length);
      this.raw(value);
    }
  }

  /** Length and UTF-8 bytes; null is length -1. */
  ustring(value: string | null): void {
    if (value === null) {
      this.int(-1);
      return;
    }

    // Three bytes per UTF-16 unit is the most that UTF-8 can need.
    this.#reserve(4 + value.length * 3);
    const at = this.#at + 4;

    // Try the fast loop for short ASCII text first; -1 means that Node's encoder is needed.
    let length = value.length > MAX_LOOP_ENCODED_CHARACTERS ? -1 : this.#putAscii(at, value);
    if (length < 0) length = this.#slab.write(value, at, "utf8");

    this.#view.setInt32(this.#at, length);
    this.#at = at + length;
  }

  /** Element count; -1 for the null vector. */
  vectorCount(count: number): void {
    this.int(count);
  }

  /** Bytes without a length. */
  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#slab.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes `bytes[from, to)` without a length and without creating a view. */
  rawRange(bytes: Buffer, from: number, to: number): void {
    this.#reserve(to - from);
    this.#copy(bytes, from, to - from);
  }

  /** Writes `bytes[from, to)` with its length. */
  bufferRange(bytes: Buffer, from: number, to: number): void {
    const length = to - from;
    this.#reserve(4 + length);
    this.#view.setInt32(this.#at, length);
    this.#at += 4;
    this.#copy(bytes, from, length);
  }

  /** Overwrites four bytes written earlier, for lengths that are known only afterwards. */
  patchInt(at: number, value: number): void {
    assert(
      at >= 0 && at + 4 <= this.offset,
      "A writer overwrites only bytes that it has already written.",
    );
    this.#view.setInt32(this.#start + at, value);
  }

  /** Discards everything from `offset` on, for example a reply that was begun before an error. */
  truncate(offset: number): void {
    assert(
      offset >= 0 && offset <= this.offset,
      "A writer discards only bytes that it has already written.",
    );
    this.#at = this.#start + offset;
  }

  /** A view of what was written, valid until the next call. */
  bytes(): Buffer {
    return this.#slab.subarray(this.#start, this.#at);
  }

  /**
   * Returns what was written since the last `take` and starts a new message. The bytes stay valid.
   */
  take(): Buffer {
    const taken = this.bytes();

    // A pooled slab goes with the message, so the next write borrows another one.
    if (this.#pool !== null) {
      this.takenSlab = this.#borrowed;
      this.#borrowed = null;
      this.#useMemory(EMPTY_BUFFER, NO_VIEW, 0);
      return taken;
    }

    this.#start = this.#at;
    // A slab that grew for one large message is not reused for small ones.
    if (this.#slab.length > this.slabBytes) this.#useMemory(EMPTY_BUFFER, NO_VIEW, 0);
    return taken;
  }

  /** Discards what was written and keeps the memory. */
  reset(): void {
    this.#at = this.#start;
  }

  /** Discards what was written, and lets go of the memory. */
  discard(): void {
    this.#borrowed?.release();
    this.#borrowed = null;
    this.#useMemory(EMPTY_BUFFER, NO_VIEW, 0);
  }

  /** Reserves room for this many bytes at once, so that the buffer need not grow repeatedly. */
  ensureCapacity(size: number): void {
    this.#reserve(size);
  }

  /** Appends bytes for which room has been reserved. */
  #copy(bytes: Buffer, from: number, length: number): void {
    const slab = this.#slab;
    const at = this.#at;
    this.#at = at + length;

    if (length > MAX_LOOP_COPIED_BYTES) {
      bytes.copy(slab, at, from, from + length);
      return;
    }

    let i = 0;
    // V8 checks both buffers again in each round, so a round copies four bytes.
    for (; i + 4 <= length; i += 4) {
      slab[at + i] = bytes[from + i]!;
      slab[at + i + 1] = bytes[from + i + 1]!;
      slab[at + i + 2] = bytes[from + i + 2]!;
      slab[at + i + 3] = bytes[from + i + 3]!;
    }
    for (; i < length; i++) slab[at + i] = bytes[from + i]!;
  }

  #reserve(size: number): void {
    if (this.#slab.length - this.#at < size) this.#grow(size);
  }

  /** Moves the current message to memory that has room for `size` more bytes. */
  #grow(size: number): void {
    const used = this.#at - this.#start;

    // A few fields usually follow a long value, and must not make the message move again.
    const needed = used + size;
    const capacity =
      needed <= this.slabBytes ? this.slabBytes : Math.max(2 * used, needed + TAIL_BYTES);

    const borrowed = this.#pool?.take(capacity) ?? null;
    const slab = borrowed?.memory ?? Buffer.allocUnsafe(capacity);
    if (used > 0) this.#slab.copy(slab, 0, this.#start, this.#at);

    this.#borrowed?.release();
    this.#borrowed = borrowed;
    this.#useMemory(slab, borrowed?.view ?? viewOf(slab), used);
  }

  /** Continues in other memory, whose first `used` bytes are the current message. */
  #useMemory(slab: Buffer, view: DataView, used: number): void {
    this.#slab = slab;
    this.#view = view;
    this.#start = 0;
    this.#at = used;
  }

  /** Writes the text at `at` and returns its length, or returns -1 if it is not all ASCII. */
  #putAscii(at: number, value: string): number {
    const slab = this.#slab;
    for (let i = 0; i < value.length; i++) {
      const unit = value.charCodeAt(i);
      if (unit >= 0x80) return -1;
      slab[at + i] = unit;
    }
    return value.length;
  }
}

function viewOf(slab: Buffer): DataView {
  return new DataView(slab.buffer, slab.byteOffset, slab.length);
}
