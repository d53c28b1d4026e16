/**
 * Finds uses after free in a simulated server. The server reuses received chunks, the slabs of its
 * pool, and within those the entries (serialized txns) of its committed log. Here each is
 * overwritten as soon as it must not be read any more, so that code that still reads it gets
 * invalid data. Production reuses the memory only later, which could hide such errors.
 */
import type { Zxid } from "../spec/vocabulary.ts";
import { type Slab, slabPool } from "../src/common/io/slab.ts";
import { EntryMemory, hasOwnSlab } from "../src/server/replication/replica/entry-memory.ts";
import type { VirtualClock } from "../src/testing/host/clock.ts";
import type { MemoryRules, SocketWrites } from "../src/testing/host/sim-host.ts";
import type { Random } from "../src/testing/random.ts";

/** A byte that occurs in no request of the tests. */
const POISON = 0xa5;

/**
 * An entry is overwritten when it is removed, even if others in its slab are still needed. The pool
 * overwrites an entry that has its own slab, once the log and the links have released it too.
 */
export class PoisonedEntryMemory extends EntryMemory {
  #inUse: { readonly zxid: Zxid; readonly entry: Buffer }[] = [];

  override keep(zxid: Zxid, entry: Buffer): Buffer {
    const kept = super.keep(zxid, entry);
    if (!hasOwnSlab(kept)) this.#inUse.push({ zxid, entry: kept });
    return kept;
  }

  override forget(upTo: Zxid): void {
    for (const { zxid, entry } of this.#inUse) {
      if (zxid <= upTo) entry.fill(POISON);
    }
    this.#inUse = this.#inUse.filter(({ zxid }) => zxid > upTo);
    super.forget(upTo);
  }

  /** Current holders of an entry may keep it. */
  override abandon(): void {
    this.#inUse = [];
    super.abandon();
  }
}

interface Write {
  readonly bytes: Buffer;
  readonly slab: Slab | null;
}

/**
 * The writes to a socket that the kernel has not accepted yet. Their bytes are read only when it
 * accepts them, which reveals memory that the server has reused too early.
 */
class LateWrites implements SocketWrites {
  readonly #taken: (bytes: Buffer) => void;
  /** Draws the delay of a write; null for none. */
  readonly #delayMs: () => number | null;
  readonly #clock: VirtualClock;
  #waiting: Write[] = [];

  constructor(taken: (bytes: Buffer) => void, clock: VirtualClock, delayMs: () => number | null) {
    this.#taken = taken;
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  write(bytes: Buffer, slab: Slab | null): void {
    this.#waiting.push({ bytes, slab });

    // A write without a delay must still wait behind earlier ones.
    const delayMs = this.#delayMs();
    if (delayMs !== null) {
      this.#clock.after(delayMs, () => this.flush());
    } else if (this.#waiting.length === 1) {
      this.flush();
    }
  }

  flush(): void {
    for (const { bytes, slab } of this.#waiting.splice(0)) {
      this.#taken(bytes);
      slab?.release();
    }
  }
}

/** The share of the writes that the kernel accepts late, and their longest delay. */
const LATE_SHARE = 0.2;
const MAX_LATE_MS = 5;

/**
 * The rules for a simulated host. With `late`, its kernel accepts some writes only after a delay.
 */
export function poisonedMemory(clock: VirtualClock, random: Random, late: boolean): MemoryRules {
  slabPool.poison = POISON;

  // Earlier runs would leave the pool no room to retain slabs.
  slabPool.clear();

  return {
    created: (server) => {
      Object.assign(server.replica.committedLog, { memory: new PoisonedEntryMemory() });
    },
    lend: (chunk) => Buffer.from(chunk),
    takeBack: (chunk) => {
      chunk.fill(POISON);
    },
    writes: (taken) =>
      new LateWrites(taken, clock, () =>
        late && random.chance(LATE_SHARE) ? random.next() * MAX_LATE_MS : null,
      ),
  };
}
