/**
 * Copies of long data in one piece, from which responses are sent without a further copy
 * (ZooKeeper's ResponseCache). All clients that read the same data share one copy.
 *
 * A copy exists for as long as its slab has a holder: the output of a connection, or the pool,
 * which retains it while it has room.
 */
import { type Slab, slabPool } from "../../../common/io/slab.ts";
import type { Znode } from "./znode-records.ts";

/** When copies of this many nodes are known, all are forgotten. */
const MAX_NODES = 10_000;

interface Copy {
  readonly slab: WeakRef<Slab>;

  /** The slab has the node's data for as long as it has this generation. */
  readonly generation: number;
}

export class SharedData {
  readonly #copies = new Map<Znode, Copy>();

  /** The slab that begins with the node's data, if there is one. */
  find(node: Znode): Slab | undefined {
    const copy = this.#copies.get(node);
    const slab = copy?.slab.deref();
    return slab?.generation === copy?.generation ? slab : undefined;
  }

  /** Remembers that this slab, which has a holder, begins with the node's data. */
  add(node: Znode, slab: Slab): void {
    if (this.#copies.size >= MAX_NODES && !this.#copies.has(node)) this.clear();

    this.#copies.set(node, { slab: new WeakRef(slab), generation: slab.generation });
    slabPool.retain(slab);
  }

  /** The node's data changes, or the node is removed. Unsent responses keep the old data. */
  forget(node: Znode): void {
    if (this.#copies.size === 0) return;

    const slab = this.find(node);
    if (slab !== undefined) slabPool.stopRetaining(slab);
    this.#copies.delete(node);
  }

  clear(): void {
    for (const node of this.#copies.keys()) this.forget(node);
  }
}
