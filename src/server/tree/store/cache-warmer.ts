/**
 * Prefetches what a group of reads will need from a tree that is larger than the CPU caches. A
 * single read waits for memory four times in sequence: index, record, next record of the chain,
 * cell. Here each step is done for all reads of the group before the next step, so that the
 * processor waits for about a dozen cache misses at once.
 *
 * This affects only the time that the reads take. A path that does not exist, or is deleted before
 * it is read, only costs the lookup.
 */

import { threshold } from "../../../common/threshold.ts";
import { crc32 } from "./crc32.ts";
import {
  CELL,
  DATA_LENGTH,
  NAME_LENGTH,
  NEXT_IN_BUCKET,
  NO_NODE,
  PATH_CRC,
  type Znode,
} from "./znode-records.ts";
import type { ZnodeStore } from "./znode-store.ts";

/**
 * Reads per group. Their data, 20 to 60 KB, stays in the core's own cache until they are answered.
 */
export const GROUP = 96;
/** Smaller trees fit into the caches. Records and cells take 250 bytes per node. */
const LARGE_TREE_NODES = threshold("large tree", 4096, 1);
/** Longer chains are rare; the read itself follows the rest. */
const CHAIN_STEPS = 2;
const LINE_BYTES = 64;
/** Bytes of a value to touch. The hardware prefetcher covers longer values. */
const TOUCHED_BYTES = 256;

export class CacheWarmer {
  readonly #store: ZnodeStore;
  readonly #crcs = new Int32Array(GROUP);
  readonly #nodes = new Int32Array(GROUP);
  #count = 0;
  /** Receives what was read, so that the compiler cannot remove the reads. */
  #sink = 0;

  constructor(store: ZnodeStore) {
    this.#store = store;
  }

  /** Whether the tree is large enough for prefetching to pay off. */
  get worthwhile(): boolean {
    return this.#store.count >= LARGE_TREE_NODES.value;
  }

  /**
   * Announces a lookup of the path `bytes[start, end)`. At most GROUP calls between two calls of
   * `warm`.
   */
  expect(bytes: Uint8Array, start: number, end: number): void {
    if (this.#count < GROUP) this.#crcs[this.#count++] = crc32(bytes, start, end, 0);
  }

  /** Prefetches for all announced paths, then clears the list. */
  warm(): void {
    this.#touchIndex();
    this.#touchRecords();
    for (let step = 0; step < CHAIN_STEPS; step++) this.#followChains();
    this.#touchCells();
    this.#count = 0;
  }

  #touchIndex(): void {
    for (let i = 0; i < this.#count; i++) this.#nodes[i] = this.#store.firstWith(this.#crcs[i]!);
  }

  /**
   * No branch depends on the values read: a misprediction would stop the overlapping of cache
   * misses.
   */
  #touchRecords(): void {
    let sink = this.#sink;
    for (let i = 0; i < this.#count; i++) {
      const node = this.#nodes[i]! as Znode;
      const page = this.#store.page(node);
      const at = this.#store.at(node);
      sink ^= page[at]! ^ page[at + PATH_CRC]!;
    }
    this.#sink = sink;
  }

  #followChains(): void {
    let sink = this.#sink;
    for (let i = 0; i < this.#count; i++) {
      const node = this.#nodes[i]! as Znode;
      if (node === NO_NODE) continue;
      const page = this.#store.page(node);
      const at = this.#store.at(node);
      if (page[at + PATH_CRC] === this.#crcs[i]) continue;
      const next = page[at + NEXT_IN_BUCKET]! as Znode;
      this.#nodes[i] = next;
      sink ^= this.#store.word(next, PATH_CRC) ^ this.#store.word(next, 0);
    }
    this.#sink = sink;
  }

  #touchCells(): void {
    const { arena } = this.#store;
    let sink = this.#sink;
    for (let i = 0; i < this.#count; i++) {
      const node = this.#nodes[i]! as Znode;
      if (node === NO_NODE) continue;
      const page = this.#store.page(node);
      const at = this.#store.at(node);
      const ref = page[at + CELL]!;
      const slab = arena.slab(ref);
      const from = arena.offset(ref);
      const length = page[at + NAME_LENGTH]! + page[at + DATA_LENGTH]!;
      const end = from + Math.min(length, TOUCHED_BYTES);
      for (let byte = from; byte < end; byte += LINE_BYTES) sink ^= slab[byte]!;
      if (end > from) sink ^= slab[end - 1]!;
    }
    this.#sink = sink;
  }
}
