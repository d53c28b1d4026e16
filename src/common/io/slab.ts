/**
 * Reusable memory for bytes that are being sent. Allocating 64 KB per turn and connection would
 * cost page faults, cache misses and garbage collections, which together take longer than all other
 * work for a small request.
 */

/** Smaller slabs are cut from Node's shared buffer pool; larger ones get memory of their own. */
const SHARED_BELOW_BYTES = 4096;

/** A block of memory that returns to its pool when it is released. */
export class Slab {
  readonly memory: Buffer;
  /** A view of the same bytes as `memory`. */
  readonly view: DataView;
  /**
   * The holder calls this once, when the bytes are not needed any more. A slab that is never
   * released is garbage-collected.
   */
  readonly release: () => void;

  /** `free` is the pool's list. A released slab joins it, unless it has `maxFree` slabs already. */
  constructor(bytes: number, free: Slab[], maxFree: number) {
    this.memory =
      bytes < SHARED_BELOW_BYTES ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes);
    this.view = new DataView(this.memory.buffer, this.memory.byteOffset, bytes);

    this.release = () => {
      if (free.length < maxFree) free.push(this);
    };
  }
}

/** Hands out slabs of one size, and keeps released ones for reuse. */
export class SlabPool {
  readonly slabBytes: number;
  readonly #maxFree: number;
  readonly #free: Slab[] = [];

  /** The pool keeps at most `maxFree` released slabs; more are left to the garbage collector. */
  constructor(slabBytes: number, maxFree: number) {
    this.slabBytes = slabBytes;
    this.#maxFree = maxFree;
  }

  /** Returns the slab released last, which is most likely still in a CPU cache. */
  take(): Slab {
    return this.#free.pop() ?? new Slab(this.slabBytes, this.#free, this.#maxFree);
  }

  /** Number of free slabs. */
  get freeCount(): number {
    return this.#free.length;
  }
}

/**
 * Copies bytes into memory of their own, for data that is kept for long. A small copy made by
 * `Buffer.from` would keep a whole block of Node's shared pool alive, which has 64 KB in Node 26.
 */
export function unpooledCopy(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(copy);
  return copy;
}
