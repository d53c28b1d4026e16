/**
 * Memory for log entries (serialized txns), from their proposal until the committed log removes
 * them. Short entries lie side by side in a slab, and a long one has its own. Entries are added and
 * removed in the order of their zxids, so a slab is released when its last entry is removed.
 */
import { NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { type Slab, slabPool } from "../../../common/io/slab.ts";
import { threshold } from "../../../common/threshold.ts";

const SLAB_BYTES = threshold("entry slab", 64 * 1024, 1000);

/** A slab has room for at least this many entries. Longer ones would waste too much of its end. */
const MIN_ENTRIES_PER_SLAB = 8;

/** Whether the entry is so long that no other lies in its slab. Others may then hold that too. */
export function hasOwnSlab(entry: Buffer): boolean {
  return entry.length * MIN_ENTRIES_PER_SLAB > SLAB_BYTES.value;
}

interface FullSlab {
  readonly slab: Slab;

  /** No entry in it has a higher zxid. */
  readonly last: Zxid;
}

/** The list of full slabs is compacted only after this many have been released. */
const COMPACT_AFTER_SLABS = threshold("released entry slabs", 64, 1);

export class EntryMemory {
  /** The slab that is being filled, and the bytes used in it. */
  #slab: Slab | null = null;
  #used = 0;

  /** The highest zxid so far. */
  #last: Zxid = NO_ZXID;

  /** The slabs whose entries are still needed, oldest first, starting at the index `#oldest`. */
  #full: (FullSlab | null)[] = [];
  #oldest = 0;

  /** Returns the bytes of `entry` in memory that is valid until `forget` reaches its zxid. */
  keep(zxid: Zxid, entry: Buffer): Buffer {
    const size = entry.length;
    if (zxid > this.#last) this.#last = zxid;

    if (hasOwnSlab(entry)) {
      const { bytes, slab } = slabPool.keep(entry);
      this.#full.push({ slab, last: this.#last });
      return bytes;
    }

    const { memory } = this.#slabFor(size);
    const at = this.#used;
    memory.set(entry, at);
    this.#used = at + size;
    return memory.subarray(at, at + size);
  }

  /** Releases the memory of all entries up to this one. */
  forget(upTo: Zxid): void {
    while (this.#oldest < this.#full.length) {
      const { slab, last } = this.#full[this.#oldest] as FullSlab;
      if (last > upTo) break;

      this.#full[this.#oldest++] = null;
      slab.release();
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
    this.#slab = null;
    this.#last = NO_ZXID;
  }

  /** The slab that is being filled, with room for `size` bytes from `#used` on. */
  #slabFor(size: number): Slab {
    const slab = this.#slab;
    if (slab !== null && slab.memory.length - this.#used >= size) return slab;

    if (slab !== null) this.#full.push({ slab, last: this.#last });
    this.#slab = slabPool.take(SLAB_BYTES.value);
    this.#used = 0;
    return this.#slab;
  }
}
