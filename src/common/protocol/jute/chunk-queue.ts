/**
 * A queue of the bytes received on a stream, in the chunks that the network delivered. The decoders
 * of all protocols use it to reassemble messages.
 *
 * `take(n)` provides the next n bytes as one contiguous range. If they lie within one chunk,
 * nothing is copied or allocated; that is why the range is returned in fields and not as an object.
 */
import { assert } from "../../assert.ts";

const EMPTY_BUFFER = Buffer.alloc(0);

/** When this many chunks are waiting, new ones below `MERGE_BELOW_BYTES` are merged. */
const MERGE_FROM_CHUNKS = 16;
const MERGE_BELOW_BYTES = 4096;

export class ChunkQueue {
  /**
   * The result of the last successful `take` or `peek`: `bytes` from `start` to `end`, exclusive.
   */
  bytes: Buffer = EMPTY_BUFFER;
  start = 0;
  end = 0;

  /** The oldest chunk, and the position of its first byte that has not been taken. */
  #chunk: Buffer = EMPTY_BUFFER;
  #at = 0;
  /** Chunks after `#chunk`, oldest first. */
  #later: Buffer[] = [];

  /** Number of bytes not yet taken. */
  length = 0;

  /** Number of buffers held. */
  get chunks(): number {
    return this.length === 0 ? 0 : 1 + this.#later.length;
  }

  /**
   * Adds received bytes. The queue keeps a reference to the chunk, so a caller that wants to reuse
   * the chunk's memory must call `copyUnread` first.
   */
  push(chunk: Buffer): void {
    if (chunk.length === 0) return;

    if (this.length === 0) {
      this.#chunk = chunk;
      this.#at = 0;
    } else {
      this.#append(chunk);
    }
    this.length += chunk.length;
  }

  /**
   * Consumes the next `size` bytes, and sets `bytes`, `start` and `end` to them. Returns false, and
   * consumes nothing, if they have not all arrived.
   */
  take(size: number): boolean {
    if (size > this.length) return false;
    this.length -= size;

    // Go on to the next chunk if the current one is used up.
    if (this.#at === this.#chunk.length && this.#later.length > 0) {
      this.#chunk = this.#later.shift()!;
      this.#at = 0;
    }

    const at = this.#at;
    if (size <= this.#chunk.length - at) {
      this.bytes = this.#chunk;
      this.start = at;
      this.end = at + size;
      this.#at = at + size;
    } else {
      this.#gather(size);
    }

    if (this.length === 0) {
      // An idle connection does not keep a consumed chunk in memory.
      this.#chunk = EMPTY_BUFFER;
      this.#at = 0;
    }
    return true;
  }

  /**
   * Copies the bytes of the last pushed chunk that have not been taken, so that the caller may
   * reuse its memory.
   */
  copyUnread(): void {
    this.bytes = EMPTY_BUFFER;
    this.start = 0;
    this.end = 0;
    if (this.length === 0) return;

    const last = this.#later.pop();
    if (last !== undefined) {
      this.#later.push(Buffer.from(last));
      return;
    }

    // The last pushed chunk is the only one.
    this.#chunk = Buffer.from(this.#chunk.subarray(this.#at));
    this.#at = 0;
  }

  /**
   * Sets `bytes`, `start` and `end` to the contiguous bytes that are available, without consuming
   * them.
   */
  peek(): void {
    this.bytes = this.#chunk;
    this.start = this.#at;
    this.end = this.#chunk.length;
  }

  /** Consumes all remaining bytes, and returns them in one piece. */
  takeRest(): Buffer {
    const taken = this.take(this.length);
    assert(taken, "A queue of bytes can hand out all the bytes that it holds.");
    return this.bytes.subarray(this.start, this.end);
  }

  /**
   * Joins small chunks once there are many, so that a peer that sends single bytes does not cost an
   * object per byte. Chunks are joined in growing sizes, so each byte is copied only a few times.
   */
  #append(chunk: Buffer): void {
    const later = this.#later;
    let joined = chunk;
    while (
      later.length >= MERGE_FROM_CHUNKS &&
      joined.length < MERGE_BELOW_BYTES &&
      later.at(-1)!.length <= joined.length
    ) {
      joined = Buffer.concat([later.pop()!, joined]);
    }
    later.push(joined);
  }

  /** Copies the next `size` bytes out of several chunks. */
  #gather(size: number): void {
    const gathered = Buffer.allocUnsafe(size);
    let filled = this.#chunk.copy(gathered, 0, this.#at);

    // The last chunk that is needed becomes the current one, and may have bytes left.
    let usedChunks = 0;
    while (filled < size) {
      this.#chunk = this.#later[usedChunks]!;
      usedChunks++;
      this.#at = this.#chunk.copy(gathered, filled, 0, Math.min(this.#chunk.length, size - filled));
      filled += this.#at;
    }
    this.#later.splice(0, usedChunks);

    this.bytes = gathered;
    this.start = 0;
    this.end = size;
  }
}
