/**
 * A queue of the bytes received on a stream. The decoders of all protocols use it to reassemble
 * messages. It has two parts: the unread bytes of earlier chunks, which lie together in a slab, and
 * then the latest chunk.
 *
 * `take(n)` provides the next n bytes as one contiguous range. If they lie within one part, nothing
 * is copied or allocated; that is why the range is returned in fields and not as an object. It is
 * valid until the next `copyUnread`, and for ever if that is never called.
 */
import { assert } from "../../assert.ts";
import { type Slab, slabPool } from "../../io/slab.ts";

const EMPTY_BUFFER = Buffer.alloc(0);

/**
 * A peer that announces a long message gets at most this many times the memory that it has filled.
 */
const MAX_GROWTH = 8;

export class ChunkQueue {
  /**
   * The result of the last successful `take` or `peek`: `bytes` from `start` to `end`, exclusive.
   */
  bytes: Buffer = EMPTY_BUFFER;
  start = 0;
  end = 0;

  /** Number of bytes not yet taken. */
  length = 0;

  /** The unread bytes of earlier chunks are `#slab.memory[#from, #to)`; null if there are none. */
  #slab: Slab | null = null;
  #from = 0;
  #to = 0;

  /** The latest chunk, and the position of its first byte that has not been taken or copied. */
  #chunk: Buffer = EMPTY_BUFFER;
  #at = 0;

  /** The size for which `take` has last returned false; 0 after it has returned true. */
  #awaitedBytes = 0;

  /** Slabs in which only bytes that were taken may still be in use. */
  #spent: Slab[] | null = null;

  /** The memory that the unread bytes occupy. */
  get memoryBytes(): number {
    return (this.#slab?.memory.length ?? 0) + this.#chunk.length - this.#at;
  }

  /**
   * Adds received bytes. The queue keeps a reference to the chunk, so a caller that wants to reuse
   * the chunk's memory must call `copyUnread` first.
   */
  push(chunk: Buffer): void {
    this.#copyChunk();

    // What was taken from these slabs may be in use for ever, so they cannot be released.
    this.#spent = null;

    this.#chunk = chunk;
    this.length += chunk.length;
  }

  /**
   * Consumes the next `size` bytes, and sets `bytes`, `start` and `end` to them. Returns false, and
   * consumes nothing, if they have not all arrived.
   */
  take(size: number): boolean {
    if (size > this.length) {
      this.#awaitedBytes = size;
      return false;
    }
    this.#awaitedBytes = 0;
    this.length -= size;

    if (this.#slab === null) {
      this.bytes = this.#chunk;
      this.start = this.#at;
      this.#at += size;
    } else {
      this.#takeFromSlab(size);
    }
    this.end = this.start + size;
    return true;
  }

  /**
   * Copies the bytes of the latest chunk that have not been taken, so that the caller may reuse its
   * memory. All bytes that were taken become invalid.
   */
  copyUnread(): void {
    this.bytes = EMPTY_BUFFER;
    this.start = 0;
    this.end = 0;
    this.#copyChunk();

    if (this.#spent === null) return;
    for (const slab of this.#spent) slab.release();
    this.#spent = null;
  }

  /**
   * Sets `bytes`, `start` and `end` to the contiguous bytes that are available, without consuming
   * them.
   */
  peek(): void {
    const slab = this.#slab;
    this.bytes = slab === null ? this.#chunk : slab.memory;
    this.start = slab === null ? this.#at : this.#from;
    this.end = slab === null ? this.#chunk.length : this.#to;
  }

  /** Consumes all remaining bytes, and returns them in one piece. */
  takeRest(): Buffer {
    const taken = this.take(this.length);
    assert(taken, "A queue of bytes can hand out all the bytes that it holds.");
    return this.bytes.subarray(this.start, this.end);
  }

  #takeFromSlab(size: number): void {
    const missing = size - (this.#to - this.#from);
    if (missing > 0) this.#append(missing, size);

    this.bytes = this.#slab!.memory;
    this.start = this.#from;
    this.#from += size;
    if (this.#from === this.#to) this.#moveTo(null);
  }

  /** Moves the rest of the latest chunk to the slab. */
  #copyChunk(): void {
    const count = this.#chunk.length - this.#at;
    if (count > 0) this.#append(count, this.#nextSlabBytes());

    this.#chunk = EMPTY_BUFFER;
    this.#at = 0;
  }

  /** The size of a new slab for all unread bytes. It grows so fast that few are copied twice. */
  #nextSlabBytes(): number {
    // The sender of a single chunk may have to wait, and must then need no more than it has sent.
    if (this.#slab === null) return this.length;
    if (this.#awaitedBytes < this.length) return 2 * this.length;
    return Math.min(this.#awaitedBytes, MAX_GROWTH * this.length);
  }

  /** Moves `count` bytes from the chunk to the slab. If that is full, a new one has `slabBytes`. */
  #append(count: number, slabBytes: number): void {
    if (this.#slab === null || this.#slab.memory.length - this.#to < count) {
      this.#moveTo(slabPool.take(slabBytes));
    }

    this.#to += this.#chunk.copy(this.#slab!.memory, this.#to, this.#at, this.#at + count);
    this.#at += count;
  }

  /** Replaces the slab, and takes its unread bytes along. */
  #moveTo(next: Slab | null): void {
    const slab = this.#slab;
    if (slab !== null) {
      if (next !== null) slab.memory.copy(next.memory, 0, this.#from, this.#to);
      this.#spent ??= [];
      this.#spent.push(slab);
    }

    this.#slab = next;
    this.#to -= this.#from;
    this.#from = 0;
  }
}
