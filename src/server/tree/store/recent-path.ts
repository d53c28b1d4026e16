import { threshold } from "../../../common/threshold.ts";
import { NO_NODE, type Znode } from "./znode-records.ts";

/** Shorter paths have few levels. */
export const LONG_PATH_BYTES = threshold("long path", 1024, 4);

/**
 * The long path that was found last. To find a path, the name of each of its levels is compared,
 * and there may be half a million. A write finds its path several times.
 */
export class RecentPath {
  #node: Znode = NO_NODE;
  #bytes: Buffer = Buffer.alloc(0);

  /** Returns NO_NODE if `bytes[start, end)` is another path. */
  find(bytes: Uint8Array, start: number, end: number): Znode {
    if (this.#node === NO_NODE || end - start !== this.#bytes.length) return NO_NODE;
    return this.#bytes.compare(bytes, start, end) === 0 ? this.#node : NO_NODE;
  }

  keep(node: Znode, bytes: Uint8Array, start: number, end: number): void {
    this.#node = node;
    this.#bytes = Buffer.from(bytes.subarray(start, end));
  }

  /** To be called for each node that is removed. */
  removed(node: Znode): void {
    if (node === this.#node) this.clear();
  }

  clear(): void {
    this.#node = NO_NODE;
    this.#bytes = Buffer.alloc(0);
  }
}
