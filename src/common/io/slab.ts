/**
 * Reusable memory for bytes that pass through a server: requests, responses, packets and txns.
 *
 * A new Buffer costs page faults and cache misses. It also lies outside V8's heap, and V8 answers a
 * growth of such memory with full garbage collections. Together, these take longer than all other
 * work for a request.
 */

/** The sizes of slabs begin here. There are four in each doubling, so at most a fifth is unused. */
const MIN_SLAB_BYTES = 256;
const CLASSES_PER_DOUBLING = 4;

/** Smaller slabs are cut from Node's shared buffer pool; larger ones get memory of their own. */
const SHARED_BELOW_BYTES = 4096;

/** `keep` copies bytes that fill less of their slab than this, which would waste the rest. */
const MIN_HELD_SHARE = 0.75;

/** The share of a pool's limit that retained slabs may take. */
const MAX_RETAINED_SHARE = 0.25;

/**
 * A block of memory that returns to its pool when its last holder has released it. A slab that is
 * never released is garbage-collected. Bytes that another holder may read must not be overwritten.
 */
export class Slab {
  readonly memory: Buffer;

  /** A view of the same bytes as `memory`. */
  readonly view: DataView;

  /** Each holder calls this once, when it does not need the bytes any more. */
  readonly release: () => void;

  /** How often the slab has become free. While this is unchanged, it has the same content. */
  generation = 0;

  #holders = 0;

  constructor(bytes: number, freed: (slab: Slab) => void) {
    this.memory =
      bytes < SHARED_BELOW_BYTES ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes);
    this.view = new DataView(this.memory.buffer, this.memory.byteOffset, bytes);

    this.release = () => {
      if (this.#holders <= 0) throw new Error("Reusable memory was released twice.");
      if (--this.#holders > 0) return;

      this.generation++;
      freed(this);
    };
  }

  /** Adds a holder. */
  hold(): this {
    this.#holders++;
    return this;
  }
}

/** Bytes that stay valid until their slab is released. */
export interface HeldBytes {
  readonly bytes: Buffer;
  readonly slab: Slab;
}

/** The free slabs of one size. */
interface SizeClass {
  /** The slab that was released last is at the end. */
  readonly free: Slab[];

  /** So many slabs at the start of the list have been free since the last `trim`. */
  unused: number;
}

export class SlabPool {
  /** The most memory that spare slabs may take. Others are left to the garbage collector. */
  limitBytes = 8 * 2 ** 20;

  /** The memory of the free slabs. */
  freeBytes = 0;

  /** For tests: the byte with which a slab is overwritten when it becomes free. */
  poison: number | null = null;

  readonly #classes: SizeClass[] = [];

  /** The slabs that the pool holds because their content may be needed again, and their memory. */
  readonly #retained = new Set<Slab>();
  #retainedBytes = 0;

  /** The slabs that have memory of their own. */
  readonly #slabOf = new WeakMap<ArrayBufferLike, Slab>();

  /** The memory that the pool can give up at any time: the free slabs and the retained ones. */
  get spareBytes(): number {
    return this.freeBytes + this.#retainedBytes;
  }

  /** Returns a slab of at least this size, with arbitrary content. The caller is its holder. */
  take(bytes: number): Slab {
    const index = classOf(bytes);
    const sizeClass = this.#classAt(index);

    // The slab that was released last is most likely still in a CPU cache.
    const slab = sizeClass.free.pop();
    if (slab === undefined) return this.#allocate(sizeOf(index)).hold();

    sizeClass.unused = Math.min(sizeClass.unused, sizeClass.free.length);
    this.freeBytes -= slab.memory.length;
    return slab.hold();
  }

  /** Keeps bytes that are valid now. If they fill most of a slab, that is held; else it copies. */
  keep(bytes: Buffer): HeldBytes {
    const found = bytes.length < SHARED_BELOW_BYTES ? undefined : this.#slabOf.get(bytes.buffer);
    if (found !== undefined && bytes.length >= MIN_HELD_SHARE * found.memory.length) {
      return { bytes, slab: found.hold() };
    }

    const slab = this.take(bytes.length);
    slab.memory.set(bytes);
    return { bytes: slab.memory.subarray(0, bytes.length), slab };
  }

  /**
   * Holds a slab until the next `trim`, as a cache. A full cache evicts nothing, because reads that
   * never hit it would then each write to memory that is not in a CPU cache.
   */
  retain(slab: Slab): void {
    const { length } = slab.memory;
    const isFull = this.#retainedBytes + length > MAX_RETAINED_SHARE * this.limitBytes;
    if (isFull || this.spareBytes + length > this.limitBytes) return;

    this.#retained.add(slab.hold());
    this.#retainedBytes += length;
  }

  /** The slab's content will not be needed again. */
  stopRetaining(slab: Slab): void {
    if (!this.#retained.delete(slab)) return;

    this.#retainedBytes -= slab.memory.length;
    slab.release();
  }

  /** Gives up the slabs that nobody has needed since the last call, and returns their bytes. */
  trim(): number {
    const before = this.freeBytes;
    for (const sizeClass of this.#classes) {
      for (const { memory } of sizeClass.free.splice(0, sizeClass.unused)) {
        this.freeBytes -= memory.length;
      }
      sizeClass.unused = sizeClass.free.length;
    }
    const trimmedBytes = before - this.freeBytes;

    for (const slab of this.#retained) this.stopRetaining(slab);
    return trimmedBytes;
  }

  /** Gives up all spare slabs. */
  clear(): void {
    for (const slab of this.#retained) this.stopRetaining(slab);
    this.#classes.length = 0;
    this.freeBytes = 0;
  }

  #classAt(index: number): SizeClass {
    while (this.#classes.length <= index) this.#classes.push({ free: [], unused: 0 });
    return this.#classes[index]!;
  }

  #allocate(bytes: number): Slab {
    const slab = new Slab(bytes, this.#freed);
    if (bytes >= SHARED_BELOW_BYTES) this.#slabOf.set(slab.memory.buffer, slab);
    return slab;
  }

  readonly #freed = (slab: Slab): void => {
    const { length } = slab.memory;
    if (this.poison !== null) slab.memory.fill(this.poison);
    if (this.spareBytes + length > this.limitBytes) return;

    this.#classAt(classOf(length)).free.push(slab);
    this.freeBytes += length;
  };
}

/** The pool of this process. Which slab it hands out has no influence on what a server does. */
export const slabPool = new SlabPool();

/** The number of the smallest size class with room for so many bytes. */
function classOf(bytes: number): number {
  if (bytes <= MIN_SLAB_BYTES) return 0;

  const doublings = Math.clz32(MIN_SLAB_BYTES) - Math.clz32(bytes - 1);
  const smaller = MIN_SLAB_BYTES << doublings;
  return CLASSES_PER_DOUBLING * doublings + Math.ceil(CLASSES_PER_DOUBLING * (bytes / smaller - 1));
}

function sizeOf(index: number): number {
  const smaller = MIN_SLAB_BYTES * 2 ** Math.floor(index / CLASSES_PER_DOUBLING);
  return smaller + (smaller / CLASSES_PER_DOUBLING) * (index % CLASSES_PER_DOUBLING);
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
