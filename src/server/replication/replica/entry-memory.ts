/**
 * Memory for log entries (serialized txns), from their proposal until the committed log removes
 * them. Allocating a buffer for each entry would cause frequent full garbage collections, so
 * entries are copied into large buffers, called slabs. Entries are added and removed in the order
 * of their zxids, so a slab can be reused as soon as its last entry is removed.
 */
import { NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { unpooledCopy } from "../../../common/io/slab.ts";
import { threshold } from "../../../common/threshold.ts";

const SLAB_BYTES = threshold("entry slab", 64 * 1024, 1000);

/** Maximum number of free slabs that are kept for reuse: 4 MB in total. */
const MAX_FREE_SLABS = threshold("free entry slabs", 64, 1);

/** A slab has room for at least this many entries. Longer ones would waste too much of its end. */
const MIN_ENTRIES_PER_SLAB = 8;

/** The list of full slabs is compacted only after this many have been released. */
const COMPACT_AFTER_SLABS = threshold("released entry slabs", 64, 1);

interface FullSlab {
  readonly memory: Buffer;

  /** The highest zxid of its entries. */
  readonly last: Zxid;
}

export class EntryMemory {
  /** The slab that is being filled, the bytes used in it, and the highest zxid so far. */
  #memory: Buffer = Buffer.alloc(0);
  #used = 0;
  #last: Zxid = NO_ZXID;

  /** The slabs whose entries are still needed, oldest first, starting at the index `#oldest`. */
  #full: FullSlab[] = [];
  #oldest = 0;

  readonly #free: Buffer[] = [];

  /** Returns a copy of `entry` that is valid until `forget` reaches its zxid. */
  keep(zxid: Zxid, entry: Buffer): Buffer {
    const size = entry.length;
    if (size * MIN_ENTRIES_PER_SLAB > SLAB_BYTES.value) return unpooledCopy(entry);
    if (this.#memory.length - this.#used < size) this.#startSlab();

    const at = this.#used;
    this.#memory.set(entry, at);
    this.#used = at + size;
    if (zxid > this.#last) this.#last = zxid;
    return this.#memory.subarray(at, at + size);
  }

  /** Releases the memory of all entries up to this one. */
  forget(upTo: Zxid): void {
    while (this.#oldest < this.#full.length) {
      const slab = this.#full[this.#oldest] as FullSlab;
      if (slab.last > upTo) break;

      this.#oldest++;
      if (this.#free.length < MAX_FREE_SLABS.value) this.#free.push(slab.memory);
    }

    if (this.#oldest > COMPACT_AFTER_SLABS.value && this.#oldest * 2 > this.#full.length) {
      this.#full = this.#full.slice(this.#oldest);
      this.#oldest = 0;
    }
  }

  /**
   * Called when the history was replaced. Existing references to entries remain valid, because
   * their memory is not reused.
   */
  abandon(): void {
    this.#full = [];
    this.#oldest = 0;
    this.#memory = Buffer.alloc(0);
    this.#used = 0;
    this.#last = NO_ZXID;
  }

  #startSlab(): void {
    if (this.#memory.length > 0) this.#full.push({ memory: this.#memory, last: this.#last });
    this.#memory = this.#free.pop() ?? Buffer.allocUnsafeSlow(SLAB_BYTES.value);
    this.#used = 0;
  }
}
