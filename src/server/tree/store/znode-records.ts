/**
 * The fixed-size part of every znode, stored as a record of integers. There is no JavaScript object
 * per node, so even a million znodes add no work for the garbage collector. A node is the number of
 * its record: 0 means no node, and 1 is the root. ZnodeStore builds the tree from these records.
 *
 * Records lie in pages (Int32Arrays) of 1024. A record has 32 words of 32 bits, which is two cache
 * lines. A 64-bit value takes two words, the upper half first.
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
const PAGE_BITS = 10;
const PAGE_RECORDS = 1 << PAGE_BITS;
const TWO_32 = 2 ** 32;

export const RECORD_BYTES = 4 << RECORD_BITS;

export const NO_NODE = 0 as Znode;
export const ROOT = 1 as Znode;

/** Allocates records, and reads and writes their fields. */
export class ZnodeRecords {
  #pages: Int32Array[] = [];

  /** Number of records, in use or free, including the unused record 0. */
  #records = 1;

  /** Head of the list of free records, which are linked through NEXT_SIBLING; 0 if it is empty. */
  #freeRecord = 0;

  /** The memory of all pages in bytes. A page stays when its records are freed. */
  get pageBytes(): number {
    return this.#pages.length * PAGE_RECORDS * RECORD_BYTES;
  }

  /** The record of a node starts at word `at(node)` of `page(node)`. */
  page(node: Znode): Int32Array {
    return this.#pages[node >>> PAGE_BITS]!;
  }

  /** Index of the record's first word in its page. */
  at(node: Znode): number {
    return (node & (PAGE_RECORDS - 1)) << RECORD_BITS;
  }

  /** Reads the word at `field`, which is one of the offsets above. */
  word(node: Znode, field: number): number {
    return this.#pages[node >>> PAGE_BITS]![((node & (PAGE_RECORDS - 1)) << RECORD_BITS) + field]!;
  }

  setWord(node: Znode, field: number, value: number): void {
    this.#pages[node >>> PAGE_BITS]![((node & (PAGE_RECORDS - 1)) << RECORD_BITS) + field] = value;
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

  /** Allocates a record filled with zeros. */
  take(): Znode {
    const free = this.#freeRecord as Znode;
    if (free !== NO_NODE) {
      this.#freeRecord = this.word(free, NEXT_SIBLING);
      this.setWord(free, NEXT_SIBLING, 0);
      return free;
    }

    if (this.#records >>> PAGE_BITS === this.#pages.length) {
      this.#pages.push(new Int32Array(PAGE_RECORDS << RECORD_BITS));
    }
    return this.#records++ as Znode;
  }

  /** Frees a record. Its number will be reused. */
  release(node: Znode): void {
    const at = this.at(node);
    this.page(node).fill(0, at, at + (1 << RECORD_BITS));

    this.setWord(node, NEXT_SIBLING, this.#freeRecord);
    this.#freeRecord = node;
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
    this.#freeRecord = 0;
  }
}
