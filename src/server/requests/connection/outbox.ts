import { SlabPool } from "../../../common/io/slab.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";

/** Size of a normal slab, which is the reusable buffer that a writer writes into. */
export const SLAB_BYTES = 65_536;

/** 8 MB in total, which is sufficient for a turn with many busy connections. */
const SLABS_KEPT = 128;

/** Large enough for the answer to a ping or a write, or for a watch event. */
const SMALL_SLAB_BYTES = 512;
const SMALL_SLABS_KEPT = 1024;

/** Maximum number of idle writers, for each size of slab. */
const WRITERS_KEPT = 1024;

/**
 * Lends writers to the client connections that have output in the current turn of the event loop.
 * An idle connection has no buffer, so memory depends on the traffic instead of the number of
 * connections.
 *
 * If very many connections have output in the same turn, it is usually short (pings, or a common
 * watch). Beyond a certain number they therefore get small slabs: ten thousand of normal size would
 * take more than half a gigabyte.
 */
export class Outbox<Connection> {
  /** The connections that have borrowed a writer. Whoever flushes them empties this list. */
  readonly dirty: Connection[] = [];

  readonly #large = new WriterPool(new SlabPool(SLAB_BYTES, SLABS_KEPT));
  readonly #small = new WriterPool(new SlabPool(SMALL_SLAB_BYTES, SMALL_SLABS_KEPT));

  /** The number of writers that connections have, from this turn or from earlier ones. */
  #lent = 0;

  /** Returns an empty writer, and marks the connection as dirty. */
  lend(to: Connection): JuteWriter {
    const pool = this.#lent < SLABS_KEPT ? this.#large : this.#small;
    this.#lent++;
    this.dirty.push(to);
    return pool.idle.pop() ?? new JuteWriter(pool.slabs);
  }

  /** Takes back a writer, which must be empty. */
  giveBack(writer: JuteWriter): void {
    this.#lent--;
    const pool = writer.slabBytes === SLAB_BYTES ? this.#large : this.#small;
    if (pool.idle.length < WRITERS_KEPT) pool.idle.push(writer);
  }
}

/** The idle writers for one size of slab. */
class WriterPool {
  readonly idle: JuteWriter[] = [];
  readonly slabs: SlabPool;

  constructor(slabs: SlabPool) {
    this.slabs = slabs;
  }
}
