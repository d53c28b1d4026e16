/**
 * Overwrites memory as soon as it must not be read any more, so that code that still reads it gets
 * invalid data. Production reuses the same memory, but only later, which could hide such errors.
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import type { Slab } from "../../common/io/slab.ts";
import { EntryMemory } from "../../server/replication/entry-memory.ts";
import type { VirtualClock } from "../host/clock.ts";
import type { MemoryRules, SocketWrites } from "../host/sim-host.ts";
import type { Random } from "../random.ts";

/** A byte that occurs in no request of the tests. */
const SPOILT = 0xa5;

/** Every entry has its own memory, which is overwritten as soon as it may be reused. */
export class PoisonedEntryMemory extends EntryMemory {
  #living: { readonly zxid: Zxid; readonly entry: Buffer }[] = [];

  override keep(zxid: Zxid, entry: Buffer): Buffer {
    const kept = Buffer.from(entry);
    this.#living.push({ zxid, entry: kept });
    return kept;
  }

  override forget(upTo: Zxid): void {
    for (const { zxid, entry } of this.#living) if (zxid <= upTo) entry.fill(SPOILT);
    this.#living = this.#living.filter(({ zxid }) => zxid > upTo);
  }

  /** Current holders of an entry may keep it. */
  override abandon(): void {
    this.#living = [];
  }
}

interface Write {
  readonly bytes: Buffer;
  readonly slab: Slab | null;
}

/**
 * Bytes written to a socket that the kernel has not accepted yet; they are read at that time, not
 * when they were written.
 */
class LateWrites implements SocketWrites {
  readonly #taken: (bytes: Buffer) => void;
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
      if (slab === null) continue;
      slab.memory.fill(SPOILT);
      slab.release();
    }
  }
}

const LATE_SHARE = 0.2;
const LATE_MS = 5;

/** `late`: whether the kernel accepts some writes only after a delay. */
export function poisonedMemory(clock: VirtualClock, random: Random, late: boolean): MemoryRules {
  return {
    created: (server) =>
      void Object.assign(server.replica.committedLog, { memory: new PoisonedEntryMemory() }),
    lend: (chunk) => Buffer.from(chunk),
    takeBack: (chunk) => void chunk.fill(SPOILT),
    writes: (taken) =>
      new LateWrites(taken, clock, () =>
        late && random.chance(LATE_SHARE) ? random.next() * LATE_MS : null,
      ),
  };
}
