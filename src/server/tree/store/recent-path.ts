/**
 * A cache of one entry for ZnodeStore's lookups of very long paths.
 *
 * A lookup verifies its result by comparing the name of each level of the path, and a path may have
 * half a million levels. A single write looks up its path several times, so the store remembers
 * the long path that it found last.
 */
import { threshold } from "../../../common/threshold.ts";
import { NO_NODE, type Znode } from "./znode-records.ts";

/** Paths of at least this length are cached. Shorter ones have few levels. */
export const LONG_PATH_BYTES = threshold("long path", 1024, 4);

/** The long path that was found last, and its node. */
export class RecentPath {
  #node: Znode = NO_NODE;
  #bytes: Buffer = Buffer.alloc(0);

  /** The cached node if `bytes[start, end)` is its path; otherwise NO_NODE. */
  find(bytes: Uint8Array, start: number, end: number): Znode {
    if (this.#node === NO_NODE || end - start !== this.#bytes.length) return NO_NODE;
    return this.#bytes.compare(bytes, start, end) === 0 ? this.#node : NO_NODE;
  }

  /** Caches `node` under a copy of its path, `bytes[start, end)`. */
  remember(node: Znode, bytes: Uint8Array, start: number, end: number): void {
    this.#node = node;
    this.#bytes = Buffer.from(bytes.subarray(start, end));
  }

  /** Must be called for each node that is removed, because node numbers are reused. */
  forget(node: Znode): void {
    if (node === this.#node) this.clear();
  }

  clear(): void {
    this.#node = NO_NODE;
    this.#bytes = Buffer.alloc(0);
  }
}
