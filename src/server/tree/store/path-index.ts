/**
 * The hash table in which ZnodeStore finds a znode by the CRC-32 of its path. A bucket holds the
 * number of its first node, and the nodes of a bucket are chained through a field of their records:
 *
 *     heads[bucket] -> node -NEXT_IN_BUCKET-> node -NEXT_IN_BUCKET-> NO_NODE
 *
 * The table grows by linear hashing (Litwin 1980): an insertion splits at most two buckets, so the
 * server never pauses to rehash the whole tree.
 */

import { threshold } from "../../../common/threshold.ts";
import {
  NEXT_IN_BUCKET,
  NO_NODE,
  PATH_CRC,
  type Znode,
  type ZnodeRecords,
} from "./znode-records.ts";

const INITIAL_BUCKETS = 64;

/** Longer chains do not occur by chance, only with paths that were chosen to collide. */
const MAX_IN_CHAIN = threshold("hash chain", 32, 1);

/** Maps the CRC-32 of a path to a chain of candidates. The caller compares the paths. */
export class PathIndex {
  readonly #records: ZnodeRecords;

  /** The first node of each bucket. Only the first `#buckets` entries are in use. */
  #heads = new Int32Array(INITIAL_BUCKETS);
  #buckets = INITIAL_BUCKETS;

  /** `#buckets` rounded up to a power of two, minus one. */
  #mask = INITIAL_BUCKETS - 1;

  /** Number of nodes in the index. */
  #count = 0;

  constructor(records: ZnodeRecords) {
    this.#records = records;
  }

  /** First node of the chain for this CRC; the chain also holds nodes with other CRCs. */
  first(crc: number): Znode {
    return this.#heads[this.#bucketOf(crc)]! as Znode;
  }

  /**
   * Adds a node whose PATH_CRC is set. Returns false if the chain is full, since searching a longer
   * one would be too slow.
   */
  add(node: Znode): boolean {
    if (this.#isFull(this.first(this.#records.word(node, PATH_CRC)))) return false;
    this.#count++;

    // Two buckets per node keep most chains at one node; each further node would cost a cache miss.
    for (let i = 0; i < 2 && this.#buckets < this.#count * 2; i++) this.#splitBucket();

    const bucket = this.#bucketOf(this.#records.word(node, PATH_CRC));
    this.#records.setWord(node, NEXT_IN_BUCKET, this.#heads[bucket]!);
    this.#heads[bucket] = node;
    return true;
  }

  /** Removes a node, which must be in the index. */
  remove(node: Znode): void {
    const records = this.#records;
    const bucket = this.#bucketOf(records.word(node, PATH_CRC));
    const next = records.word(node, NEXT_IN_BUCKET);
    this.#count--;

    let previous = this.#heads[bucket]! as Znode;
    if (previous === node) {
      this.#heads[bucket] = next;
      return;
    }

    while (records.word(previous, NEXT_IN_BUCKET) !== node) {
      previous = records.word(previous, NEXT_IN_BUCKET) as Znode;
    }
    records.setWord(previous, NEXT_IN_BUCKET, next);
  }

  /** Empties the index. */
  reset(): void {
    this.#heads = new Int32Array(INITIAL_BUCKETS);
    this.#buckets = INITIAL_BUCKETS;
    this.#mask = INITIAL_BUCKETS - 1;
    this.#count = 0;
  }

  /** Grows the index at once for this many nodes. */
  reserve(nodes: number): void {
    let buckets = this.#heads.length;
    while (buckets < nodes * 2) buckets *= 2;
    if (buckets === this.#heads.length) return;

    const oldHeads = this.#heads;
    const oldBuckets = this.#buckets;
    this.#heads = new Int32Array(buckets);
    this.#buckets = buckets;
    this.#mask = buckets - 1;

    for (let bucket = 0; bucket < oldBuckets; bucket++) this.#rehash(oldHeads[bucket]! as Znode);
  }

  #isFull(chain: Znode): boolean {
    let length = 0;
    let node = chain;
    while (node !== NO_NODE) {
      length++;
      if (length === MAX_IN_CHAIN.value) return true;
      node = this.#records.word(node, NEXT_IN_BUCKET) as Znode;
    }
    return false;
  }

  /**
   * If a bucket has not been split off yet, its nodes are in the bucket without the highest bit.
   */
  #bucketOf(crc: number): number {
    const bucket = crc & this.#mask;
    return bucket < this.#buckets ? bucket : bucket & (this.#mask >>> 1);
  }

  /** Adds one bucket and divides the nodes of the corresponding existing bucket between the two. */
  #splitBucket(): void {
    const added = this.#buckets;
    if (added === this.#heads.length) {
      const heads = new Int32Array(added * 2);
      heads.set(this.#heads);
      this.#heads = heads;
    }
    if (added > this.#mask) this.#mask = this.#mask * 2 + 1;

    const source = added & (this.#mask >>> 1);
    const chain = this.#heads[source]! as Znode;
    this.#heads[source] = NO_NODE;
    this.#buckets = added + 1;
    this.#rehash(chain);
  }

  /** Puts each node of a detached chain into the bucket where it now belongs. */
  #rehash(chain: Znode): void {
    const records = this.#records;
    for (let node = chain; node !== NO_NODE;) {
      const next = records.word(node, NEXT_IN_BUCKET) as Znode;
      const bucket = this.#bucketOf(records.word(node, PATH_CRC));
      records.setWord(node, NEXT_IN_BUCKET, this.#heads[bucket]!);
      this.#heads[bucket] = node;
      node = next;
    }
  }
}
