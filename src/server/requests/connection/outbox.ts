import { slabPool } from "../../../common/io/slab.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";

/** Size of a normal slab, which is the reusable buffer that a writer writes into. */
export const SLAB_BYTES = 65_536;

/** 8 MB in total, which is sufficient for a turn with many busy connections. */
const MAX_NORMAL_WRITERS = 128;

/** Large enough for the answer to a ping or a write, or for a watch event. */
const SMALL_SLAB_BYTES = 512;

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

  // The idle writers for each size of slab.
  readonly #normal: JuteWriter[] = [];
  readonly #small: JuteWriter[] = [];

  /** The number of writers that connections have, from this turn or from earlier ones. */
  #lent = 0;

  /** Returns an empty writer, and marks the connection as dirty. */
  lend(to: Connection): JuteWriter {
    const slabBytes = this.#lent < MAX_NORMAL_WRITERS ? SLAB_BYTES : SMALL_SLAB_BYTES;
    this.#lent++;
    this.dirty.push(to);
    return this.#idle(slabBytes).pop() ?? new JuteWriter(slabBytes, slabPool);
  }

  /** Takes back a writer, and discards what it still contains. */
  giveBack(writer: JuteWriter): void {
    this.#lent--;
    writer.discard();

    const idle = this.#idle(writer.slabBytes);
    if (idle.length < WRITERS_KEPT) idle.push(writer);
  }

  #idle(slabBytes: number): JuteWriter[] {
    return slabBytes === SLAB_BYTES ? this.#normal : this.#small;
  }
}
