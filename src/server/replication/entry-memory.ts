/**
 * Memory for log entries from their proposal until the committed log removes them. Entries are
 * added and removed in the order of their zxids, so a slab can be reused as soon as its last entry
 * is removed. Allocating memory for each entry would cause frequent full garbage collections.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { unpooledCopy } from "../../common/io/slab.ts";
import { threshold } from "../../common/threshold.ts";

const SLAB_BYTES = threshold("entry slab", 64 * 1024, 1000);
/** 4 MB in total. */
const SLABS_KEPT = 64;

interface FullSlab {
  readonly memory: Buffer;
  /** The highest zxid of its entries. */
  readonly last: Zxid;
}

export class EntryMemory {
  #memory: Buffer = Buffer.alloc(0);
  #used = 0;
  #last: Zxid = NO_ZXID;
  /** Oldest first, starting at `#oldest`. */
  #full: FullSlab[] = [];
  #oldest = 0;
  readonly #free: Buffer[] = [];

  /** Returns a copy of `entry` that is valid until `forget` reaches its zxid. */
  keep(zxid: Zxid, entry: Buffer): Buffer {
    const size = entry.length;
    // Longer entries have their own memory, since they would waste the rest of too many slabs.
    if (size * 8 > SLAB_BYTES.value) return unpooledCopy(entry);
    if (this.#memory.length - this.#used < size) this.#next();
    const at = this.#used;
    this.#memory.set(entry, at);
    this.#used = at + size;
    if (zxid > this.#last) this.#last = zxid;
    return this.#memory.subarray(at, at + size);
  }

  /** Releases the memory of all entries up to this one. */
  forget(upTo: Zxid): void {
    for (
      let full = this.#full[this.#oldest];
      full !== undefined && full.last <= upTo;
      full = this.#full[this.#oldest]
    ) {
      this.#oldest++;
      if (this.#free.length < SLABS_KEPT) this.#free.push(full.memory);
    }
    if (this.#oldest > 64 && this.#oldest * 2 > this.#full.length) {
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

  #next(): void {
    if (this.#memory.length > 0) this.#full.push({ memory: this.#memory, last: this.#last });
    this.#memory = this.#free.pop() ?? Buffer.allocUnsafeSlow(SLAB_BYTES.value);
    this.#used = 0;
  }
}
