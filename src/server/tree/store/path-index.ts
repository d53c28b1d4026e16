/**
 * Hash index from the CRC-32 of a path to its nodes, which are chained through their records.
 * Linear hashing: an insertion splits at most two buckets, so growing never causes a pause.
 */

import { threshold } from "../../../common/threshold.ts";
import {
  NEXT_IN_BUCKET,
  NO_NODE,
  PATH_CRC,
  type Znode,
  type ZnodeRecords,
} from "./znode-records.ts";

const FIRST_BUCKETS = 64;

/** Longer chains do not occur by chance. */
const MAX_IN_CHAIN = threshold("hash chain", 32, 1);

export class PathIndex {
  readonly #records: ZnodeRecords;
  #heads = new Int32Array(FIRST_BUCKETS);
  /** Buckets in use; `#mask` is the power of two above, minus one. */
  #buckets = FIRST_BUCKETS;
  #mask = FIRST_BUCKETS - 1;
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

  remove(node: Znode): void {
    const records = this.#records;
    const bucket = this.#bucketOf(records.word(node, PATH_CRC));
    const next = records.word(node, NEXT_IN_BUCKET);
    this.#count--;
    let here = this.#heads[bucket]! as Znode;
    if (here === node) {
      this.#heads[bucket] = next;
      return;
    }
    while (records.word(here, NEXT_IN_BUCKET) !== node) {
      here = records.word(here, NEXT_IN_BUCKET) as Znode;
    }
    records.setWord(here, NEXT_IN_BUCKET, next);
  }

  reset(): void {
    this.#heads = new Int32Array(FIRST_BUCKETS);
    this.#buckets = FIRST_BUCKETS;
    this.#mask = FIRST_BUCKETS - 1;
    this.#count = 0;
  }

  /** Grows the index at once for this many nodes. */
  reserve(nodes: number): void {
    let buckets = this.#heads.length;
    while (buckets < nodes * 2) buckets *= 2;
    if (buckets === this.#heads.length) return;
    const old = this.#heads;
    const used = this.#buckets;
    this.#heads = new Int32Array(buckets);
    this.#buckets = buckets;
    this.#mask = buckets - 1;
    for (let bucket = 0; bucket < used; bucket++) this.#scatter(old[bucket]! as Znode);
  }

  #isFull(chain: Znode): boolean {
    let length = 0;
    for (
      let node = chain;
      node !== NO_NODE;
      node = this.#records.word(node, NEXT_IN_BUCKET) as Znode
    ) {
      if (++length === MAX_IN_CHAIN.value) return true;
    }
    return false;
  }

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
    const old = added & (this.#mask >>> 1);
    const node = this.#heads[old]! as Znode;
    this.#heads[old] = NO_NODE;
    this.#buckets = added + 1;
    this.#scatter(node);
  }

  /** Puts the nodes of a chain into their present buckets. */
  #scatter(chain: Znode): void {
    const records = this.#records;
    for (let node = chain; node !== NO_NODE; ) {
      const next = records.word(node, NEXT_IN_BUCKET) as Znode;
      const bucket = this.#bucketOf(records.word(node, PATH_CRC));
      records.setWord(node, NEXT_IN_BUCKET, this.#heads[bucket]!);
      this.#heads[bucket] = node;
      node = next;
    }
  }
}
