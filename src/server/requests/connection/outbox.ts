import { SlabPool } from "../../../common/io/slab.ts";
import { JuteWriter } from "../../../common/protocol/jute/jute-writer.ts";

/**
 * Bytes of a writer's slab. A writer that is nearly full is emptied into a chunk before it would
 * grow.
 */
export const SLAB_BYTES = 65_536;
/** 8 MB in total, which is sufficient for a turn with many busy connections. */
const SLABS_KEPT = 128;
/** Large enough for the answer to a ping, a write or a watch. */
const SMALL_SLAB_BYTES = 512;
const SMALL_SLABS_KEPT = 1024;
/** Limit for each kind. */
const WRITERS_KEPT = 1024;

/**
 * The connections with output in this turn, and the writers lent to them, so that memory depends on
 * the traffic instead of the number of connections. If very many connections have output in the
 * same turn, it is usually short (pings, or a common watch). Beyond a certain number they therefore
 * get small slabs: ten thousand of normal size would take more than half a gigabyte.
 */
export class Outbox<Connection> {
  /** All connections that a writer was lent to since the list was last emptied. */
  readonly dirty: Connection[] = [];
  readonly #large = new Lending(new SlabPool(SLAB_BYTES, SLABS_KEPT));
  readonly #small = new Lending(new SlabPool(SMALL_SLAB_BYTES, SMALL_SLABS_KEPT));

  lend(to: Connection): JuteWriter {
    const kind = this.dirty.length < SLABS_KEPT ? this.#large : this.#small;
    this.dirty.push(to);
    return kind.idle.pop() ?? new JuteWriter(kind.slabs);
  }

  giveBack(writer: JuteWriter): void {
    const kind = writer.slabBytes === SLAB_BYTES ? this.#large : this.#small;
    if (kind.idle.length < WRITERS_KEPT) kind.idle.push(writer);
  }
}

/** Writers of one kind. */
class Lending {
  readonly idle: JuteWriter[] = [];
  readonly slabs: SlabPool;

  constructor(slabs: SlabPool) {
    this.slabs = slabs;
  }
}
