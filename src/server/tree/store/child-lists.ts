import { NO_NODE, type Znode } from "./znode-records.ts";

/** Estimated size of a short name with its length field. */
const CHILD_BYTES = 24;
/** Longer names are rare, and are counted with their true length. */
const SHORT_NAME_BYTES = 64;

/** What is known about lists of children without building them. */
export class ChildLists {
  /** The node whose children were listed last, until they change. */
  listed: Znode = NO_NODE;
  /** Total length of the long names among a node's children, if there are any. */
  readonly #longNames = new Map<Znode, number>();

  /** Estimated size of the encoded list of a node with `count` children. The true size is less than three times this. */
  bytes(parent: Znode, count: number): number {
    return count * CHILD_BYTES + (this.#longNames.get(parent) ?? 0);
  }

  /** A child was added (1) or removed (-1). */
  changed(parent: Znode, nameBytes: number, change: 1 | -1): void {
    if (parent === this.listed) this.listed = NO_NODE;
    if (nameBytes <= SHORT_NAME_BYTES) return;
    const bytes = (this.#longNames.get(parent) ?? 0) + change * nameBytes;
    if (bytes === 0) this.#longNames.delete(parent);
    else this.#longNames.set(parent, bytes);
  }
}
