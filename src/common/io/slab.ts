/**
 * Reusable memory for bytes that are being sent. Allocating 64 KB per turn and connection would
 * cost page faults, cache misses and garbage collections, which together take longer than all other
 * work for a small request.
 */

const SHARED_BELOW_BYTES = 4096;

export class Slab {
  readonly memory: Buffer;
  readonly view: DataView;
  /**
   * To be called once by the holder, when the bytes are not needed any more. If it is never called,
   * the memory is garbage-collected.
   */
  readonly release: () => void;

  /** `free`: receives the slab when it is released, unless it contains `maxFree` slabs already. */
  constructor(bytes: number, free: Slab[], maxFree: number) {
    // Small slabs share an allocation.
    this.memory =
      bytes < SHARED_BELOW_BYTES ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes);
    this.view = new DataView(this.memory.buffer, this.memory.byteOffset, bytes);
    this.release = () => {
      if (free.length < maxFree) free.push(this);
    };
  }
}

export class SlabPool {
  readonly slabBytes: number;
  readonly #maxFree: number;
  readonly #free: Slab[] = [];

  /** `maxFree`: maximum number of free slabs to keep. */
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
 * A copy with memory of its own. One by `Buffer.from` would keep Node's whole pool alive, which has
 * 64 KB in Node 26.
 */
export function unpooledCopy(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(copy);
  return copy;
}
