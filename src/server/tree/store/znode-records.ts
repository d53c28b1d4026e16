/**
 * The fixed-size part of every znode, stored as a record of integers. There is no JavaScript object
 * per node, so even a million znodes add no work for the garbage collector. A node is a number: 0
 * means no node, and 1 is the root. ZnodeStore builds the tree from these records.
 *
 * A node keeps its number, but its record can move. When a node is deleted, the last record takes
 * its place, so that a few remaining nodes do not hold on to the memory of many deleted ones.
 *
 * Records lie in pages (Int32Arrays) of 512, which are as long as the Arena's slabs, so that each
 * can reuse the other's memory. A record has 32 words of 32 bits, which is two cache lines. A
 * 64-bit value takes two words, the upper half first.
 *
 *     words    content
 *      0-14    the stat: czxid, mzxid, pzxid, ctime, mtime, three versions, ephemeral owner
 *     15-16    key of the ACL, number of children
 *     17-20    lengths of data, name and path; reference to the memory of name and data
 *     21-23    checksums, each continuing the one before: path, + data, + stat
 *     24-30    links to other nodes: parent, hash chain, siblings, first child, same owner
 *     31       flag for system nodes, and the node's age in snapshots
 */

/**
 * Handle of a node. It is valid until the node is deleted, and then reused: do not keep it while a
 * txn is applied.
 */
export type Znode = number & { readonly __brand: "Znode" };

// Offsets of the fields in a record, in words. The stat comes first, in the order in which the
// digest reads it.

export const CZXID = 0;
export const MZXID = 2;
export const PZXID = 4;
export const CTIME = 6;
export const MTIME = 8;
export const VERSION = 10;
export const CVERSION = 11;
export const AVERSION = 12;
export const OWNER = 13;
export const STAT_WORDS = 15;

/** The key of the node's ACL in the AclCache. */
export const ACL = 15;

export const CHILD_COUNT = 16;

/** In bytes; -1 if the data is null. */
export const DATA_LENGTH = 17;

/** Length in bytes of the last component of the path. */
export const NAME_LENGTH = 18;

/** Reference to the block of the Arena that holds the name, followed by the data. */
export const CELL = 19;

/** Length of the whole path in bytes; 0 for the root. */
export const PATH_BYTES = 20;

/** CRC-32 of the whole path: hash for the index, and start value for CONTENT_CRC. */
export const PATH_CRC = 21;

/** CRC-32 of path and data. */
export const CONTENT_CRC = 22;

/**
 * CRC-32 of path, data and stat, as added to the tree's digest; 0 if the node is not part of the
 * digest.
 */
export const DIGEST = 23;

export const PARENT = 24;

/** The hash chain of PathIndex. It is next to the CRCs, so that a lookup reads one cache line. */
export const NEXT_IN_BUCKET = 25;

/** The children of a node form a doubly linked list, newest first. */
export const NEXT_SIBLING = 26;
export const PREVIOUS_SIBLING = 27;
export const FIRST_CHILD = 28;

/** Links between nodes of one session, between container nodes, or between TTL nodes. */
export const NEXT_OWNED = 29;
export const PREVIOUS_OWNED = 30;

/**
 * Bit 0: the node is below /zookeeper and not part of the digest. Other bits: number of snapshots
 * started before the node was created.
 */
export const MARKS = 31;

/** A record has 2^RECORD_BITS words, and a page has 2^PAGE_BITS records. */
const RECORD_BITS = 5;
const PAGE_BITS = 9;
const PAGE_RECORDS = 1 << PAGE_BITS;
const INITIAL_NODES = 16;
const TWO_32 = 2 ** 32;

const RECORD_WORDS = 1 << RECORD_BITS;

/**
 * What a node takes besides its name and data: its record, two words here to find that, the number
 * of its descendants, two buckets of the PathIndex, and one word in the Arena.
 */
export const NODE_BYTES = 4 * (RECORD_WORDS + 6);

export const NO_NODE = 0 as Znode;
export const ROOT = 1 as Znode;

/** Allocates records, and reads and writes their fields. */
export class ZnodeRecords {
  #pages: Int32Array[] = [];

  /** Number of records in use, including the record of NO_NODE, which stays filled with zeros. */
  #records = 1;

  /** The position of each node's record, counted through all pages; 0 for a deleted node. */
  #positions: Int32Array = new Int32Array(INITIAL_NODES);

  /** The node at each position. After those in use come the numbers of deleted nodes, and zeros. */
  #nodes: Int32Array = new Int32Array(INITIAL_NODES);

  /** The number of nodes below each node. A record has no room for it. */
  #descendants: Int32Array = new Int32Array(INITIAL_NODES);

  /** The memory of all pages in bytes. */
  get pageBytes(): number {
    return this.#pages.length * PAGE_RECORDS * RECORD_WORDS * 4;
  }

  /** The record of a node starts at word `at(node)` of `page(node)`, until any node is released. */
  page(node: Znode): Int32Array {
    return this.#pages[this.#positions[node]! >>> PAGE_BITS]!;
  }

  /** Index of the record's first word in its page. */
  at(node: Znode): number {
    return firstWordAt(this.#positions[node]!);
  }

  /** Reads the word at `field`, which is one of the offsets above. */
  word(node: Znode, field: number): number {
    const position = this.#positions[node]!;
    return this.#pages[position >>> PAGE_BITS]![firstWordAt(position) + field]!;
  }

  setWord(node: Znode, field: number, value: number): void {
    const position = this.#positions[node]!;
    this.#pages[position >>> PAGE_BITS]![firstWordAt(position) + field] = value;
  }

  /** Reads a zxid or time, which takes two words. */
  long(node: Znode, field: number): number {
    const page = this.page(node);
    const at = this.at(node) + field;
    return page[at]! * TWO_32 + (page[at + 1]! >>> 0);
  }

  /** Writes a zxid or time, which must be a safe integer. */
  setLong(node: Znode, field: number, value: number): void {
    const page = this.page(node);
    const at = this.at(node) + field;
    const high = Math.floor(value / TWO_32);
    page[at] = high;
    page[at + 1] = value - high * TWO_32;
  }

  descendantCount(node: Znode): number {
    return this.#descendants[node]!;
  }

  /** A child of `parent` was added (1) or removed (-1). */
  protected countDescendant(parent: Znode, change: 1 | -1): void {
    for (let above = parent; above !== NO_NODE; above = this.word(above, PARENT) as Znode) {
      this.#descendants[above]! += change;
    }
  }

  /** Allocates a record filled with zeros. */
  take(): Znode {
    const position = this.#records++;
    if (position >>> PAGE_BITS === this.#pages.length) {
      this.#pages.push(new Int32Array(PAGE_RECORDS * RECORD_WORDS));
    }
    if (position === this.#nodes.length) {
      this.#nodes = doubled(this.#nodes);
      this.#positions = doubled(this.#positions);
      this.#descendants = doubled(this.#descendants);
    }

    // If no deleted node has left its number here, all numbers below `position` are in use.
    const node = (this.#nodes[position] || position) as Znode;
    this.#place(node, position);
    return node;
  }

  /** Frees a record, and moves the last one into its place. The node's number will be reused. */
  release(node: Znode): void {
    const last = this.#nodes[--this.#records] as Znode;
    const source = this.page(last);
    const from = this.at(last);
    const target = this.page(node);
    const to = this.at(node);
    for (let word = 0; word < RECORD_WORDS; word++) {
      target[to + word] = source[from + word]!;
      source[from + word] = 0;
    }

    this.#place(last, this.#positions[node]!);
    this.#positions[node] = 0;
    this.#nodes[this.#records] = node;

    // One empty page is kept, for nodes that come and go.
    const freeRecords = this.#pages.length * PAGE_RECORDS - this.#records;
    if (freeRecords >= 2 * PAGE_RECORDS) this.#pages.pop();
  }

  #place(node: Znode, position: number): void {
    this.#nodes[position] = node;
    this.#positions[node] = position;
  }

  /**
   * Frees all records but keeps the first page, filled with zeros, because the tree is usually
   * loaded again at once.
   */
  releaseAll(): void {
    const first = this.#pages[0];
    first?.fill(0, 0, Math.min(this.#records, PAGE_RECORDS) << RECORD_BITS);

    this.#pages = first === undefined ? [] : [first];
    this.#records = 1;
    this.#positions = new Int32Array(INITIAL_NODES);
    this.#nodes = new Int32Array(INITIAL_NODES);
    this.#descendants = new Int32Array(INITIAL_NODES);
  }
}

function firstWordAt(position: number): number {
  return (position & (PAGE_RECORDS - 1)) << RECORD_BITS;
}

function doubled(numbers: Int32Array): Int32Array {
  const longer = new Int32Array(2 * numbers.length);
  longer.set(numbers);
  return longer;
}
