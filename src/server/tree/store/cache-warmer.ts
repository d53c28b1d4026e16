/**
 * Prefetches what a group of reads will need from a tree that is larger than the CPU caches. The
 * code that answers reads announces the paths of pipelined requests with `announce`, calls `warm`,
 * and then answers the requests one by one.
 *
 * A single read waits for memory up to four times in sequence:
 *
 *     bucket of the hash index -> node's record -> next record of the hash chain -> name and data
 *
 * Here each step is done for all reads of the group before the next step, so that the processor
 * waits for about a dozen cache misses at once. JavaScript has no prefetch instruction, so memory
 * is "touched" by reading it.
 *
 * This affects only the time that the reads take. A path that does not exist, or is deleted before
 * it is read, only costs the lookup.
 */

import { threshold } from "../../../common/threshold.ts";
import { crc32 } from "./crc32.ts";
import { PIECE_BYTES } from "./data-pieces.ts";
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
 * Reads per group. Their data, 20 to 60 KB, stays in the CPU core's own cache until they are
 * answered.
 */
export const READS_PER_GROUP = 96;

/** Smaller trees fit into the caches, since a node takes about 250 bytes. */
const LARGE_TREE_NODES = threshold("large tree", 4096, 1);

/** Links of a hash chain to follow. Longer chains are rare; the read itself follows the rest. */
const CHAIN_STEPS = 2;

const CACHE_LINE_BYTES = 64;

/** Bytes of a node's name and data to touch. The hardware prefetcher covers longer values. */
const TOUCHED_BYTES = 256;

/** Collects the paths of upcoming reads, and loads their nodes into the CPU cache. */
export class CacheWarmer {
  readonly #store: ZnodeStore;

  /** For each announced read: the CRC-32 of its path, and the node that its lookup has reached. */
  readonly #crcs = new Int32Array(READS_PER_GROUP);
  readonly #nodes = new Int32Array(READS_PER_GROUP);

  /** Number of announced reads. */
  #count = 0;

  /** Receives what was read, so that the compiler cannot remove the reads. */
  #sink = 0;

  constructor(store: ZnodeStore) {
    this.#store = store;
  }

  /** Whether the tree is large enough for prefetching to pay off. */
  get isWorthwhile(): boolean {
    return this.#store.count >= LARGE_TREE_NODES.value;
  }

  /**
   * Announces a lookup of the path `bytes[start, end)`. Paths beyond the size of a group are
   * ignored until `warm` is called.
   */
  announce(bytes: Uint8Array, start: number, end: number): void {
    if (this.#count < READS_PER_GROUP) this.#crcs[this.#count++] = crc32(bytes, start, end, 0);
  }

  /** Prefetches for all announced paths, then clears the list. */
  warm(): void {
    this.#touchIndex();
    this.#touchRecords();
    for (let step = 0; step < CHAIN_STEPS; step++) this.#followChains();
    this.#touchCells();
    this.#count = 0;
  }

  /** Finds the first node of each hash chain. */
  #touchIndex(): void {
    for (let i = 0; i < this.#count; i++) this.#nodes[i] = this.#store.firstInChain(this.#crcs[i]!);
  }

  /**
   * Touches both cache lines of each record. No branch depends on the values that are read, because
   * a misprediction would stop the cache misses from overlapping.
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

  /** Advances each lookup that has not found its CRC by one link, and touches that record. */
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

  /** Touches the name and the beginning of the data of each node. */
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

      const length = page[at + NAME_LENGTH]! + (page[at + DATA_LENGTH]! % PIECE_BYTES);
      const end = from + Math.min(length, TOUCHED_BYTES);
      for (let byte = from; byte < end; byte += CACHE_LINE_BYTES) sink ^= slab[byte]!;
      if (end > from) sink ^= slab[end - 1]!;
    }

    this.#sink = sink;
  }
}
