/**
 * The storage behind WatchTable. A "registration" is the pair of a watcher (a client connection)
 * and a path, with four bits that say which kinds of watches the watcher has there. The meaning of
 * the bits is left to WatchTable.
 *
 * A server may have millions of registrations, so each is not an object but a record of eight
 * 32-bit words, identified by its number. Paths and watchers are numbered too. Each record is in
 * two doubly linked lists, and in a hash table that finds it by the pair:
 *
 *                     path /a       path /b
 *                        |             |
 *     watcher 1 ----- record ------ record      a row: what to remove when a connection closes
 *                        |
 *     watcher 2 ----- record                    a column: whom to notify of a change
 *
 * The hash table grows by one bucket with each record (Litwin's linear hashing), and the records
 * are in pages, so growing never copies them.
 */

import { assert } from "../../../common/assert.ts";
import { threshold } from "../../../common/threshold.ts";
import { TextMap } from "../store/text-map.ts";

// Offsets of the fields in a record, in words. In links, record 0 means none.

/** The path's number. */
const PATH = 0;

/** The watcher's number, shifted left by KIND_BITS, and below it the bits of the registration. */
const WATCHER = 1;

/**
 * Record n also stores the head of hash bucket n, which saves a separate array. This word has
 * nothing to do with the rest of the record.
 */
const BUCKET = 2;

const NEXT_OF_PATH = 3;
const PREVIOUS_OF_PATH = 4;
const NEXT_OF_WATCHER = 5;
const PREVIOUS_OF_WATCHER = 6;

/** The hash chain. It also links the free records. */
const NEXT_IN_BUCKET = 7;

const KIND_BITS = 4;
const KIND_MASK = (1 << KIND_BITS) - 1;

/** A record has 2^RECORD_BITS words, and a page has 2^PAGE_BITS records. */
const RECORD_BITS = 3;
const PAGE_BITS = 10;
const PAGE_MASK = (1 << PAGE_BITS) - 1;

// Compaction is worthwhile if many records were allocated, and quick if little is still in use.
const MIN_ALLOCATED_TO_COMPACT = threshold("watch records", 65_536, 3);
const MAX_RECORDS_TO_COPY = 8192;
const MAX_PATH_CHARACTERS_TO_COPY = 2 ** 21;

/** Allocates numbers and reuses those that were freed. */
class NumberPool {
  readonly #free: number[] = [];
  #used = 0;

  take(): number {
    return this.#free.pop() ?? this.#used++;
  }

  release(number: number): void {
    this.#free.push(number);
  }
}

const BYTES_OF_RECORD = 4 << RECORD_BITS;

/**
 * Memory for a path apart from its characters: the string's header, and its entries in a Map and
 * two arrays, which are two thirds full on average.
 */
const BYTES_OF_PATH = 96;

/** Estimates the memory for a path. V8 needs two bytes per character if any is outside Latin-1. */
function bytesOfPath(path: string): number {
  return BYTES_OF_PATH + path.length * (/[\u0100-\uffff]/.test(path) ? 2 : 1);
}

function newPage(): Int32Array {
  return new Int32Array(1 << (PAGE_BITS + RECORD_BITS));
}

/**
 * A set of registrations. W is the type of the watchers. Where a record is returned, 0 means none.
 */
export class WatchRecords<W extends object> {
  readonly #pages = [newPage()];

  /** Number of records, in use or free, including record 0. It is also the number of buckets. */
  #records = 1;

  /** Head of the list of free records. */
  #freeRecord = 0;

  /** Number of registrations. */
  count = 0;

  // The watched paths. The arrays are indexed by the number of a path.
  readonly #pathNumbers = new NumberPool();
  readonly #numberOfPath = new TextMap<number>();
  readonly #paths: (string | null)[] = [];
  #pathCharacters = 0;
  readonly #firstOfPath: number[] = [];

  // The watchers. The arrays are indexed by the number of a watcher.
  readonly #watcherNumbers = new NumberPool();
  readonly #numberOfWatcher = new Map<W, number>();
  readonly #watchers: (W | null)[] = [];
  readonly #firstOfWatcher: number[] = [];

  /** Per watcher: the number of the last event for which it was gathered as a recipient. */
  readonly #lastEvent: number[] = [];

  /**
   * Per watcher: the memory that is charged to it. That is the memory of its records, and of each
   * path whose oldest registration it holds.
   */
  readonly #bytes: number[] = [];

  /** The number of the event whose recipients are being gathered. */
  #currentEvent = 0;

  readonly #bytesOfBits: (bits: number) => number;

  /** @param bytesOfBits the memory that a registration with these bits takes outside this class */
  constructor(bytesOfBits: (bits: number) => number = () => 0) {
    this.#bytesOfBits = bytesOfBits;
  }

  /** Memory in bytes that is charged to this watcher. */
  bytesOf(watcher: W): number {
    const number = this.#numberOfWatcher.get(watcher);
    return number === undefined ? 0 : this.#bytes[number]!;
  }

  /** The kinds of watches of a registration, one bit each. */
  bits(record: number): number {
    return this.#word(record, WATCHER) & KIND_MASK;
  }

  /** Replaces the bits of a registration. They must fit into KIND_BITS. */
  setBits(record: number, bits: number): void {
    const growth = this.#bytesOfBits(bits) - this.#bytesOfBits(this.bits(record));
    this.#bytes[this.#watcherOf(record)]! += growth;
    this.#set(record, WATCHER, (this.#word(record, WATCHER) & ~KIND_MASK) | bits);
  }

  watcher(record: number): W {
    return this.#watchers[this.#watcherOf(record)]!;
  }

  path(record: number): string {
    return this.#paths[this.#word(record, PATH)]!;
  }

  /** The newest registration on this path. `nextOfPath` leads to the older ones. */
  firstOfPath(path: string): number {
    const number = this.#numberOfPath.get(path);
    return number === undefined ? 0 : this.#firstOfPath[number]!;
  }

  nextOfPath(record: number): number {
    return this.#word(record, NEXT_OF_PATH);
  }

  /** The newest registration of this watcher. `nextOfWatcher` leads to the older ones. */
  firstOfWatcher(watcher: W): number {
    const number = this.#numberOfWatcher.get(watcher);
    return number === undefined ? 0 : this.#firstOfWatcher[number]!;
  }

  nextOfWatcher(record: number): number {
    return this.#word(record, NEXT_OF_WATCHER);
  }

  /** Starts to gather the recipients of a new event. */
  startGathering(): void {
    this.#currentEvent++;
  }

  /**
   * Returns true only the first time that it is called for the record's watcher in this event. A
   * watcher gets an event once, even if several of its watches match.
   */
  gatherOnce(record: number): boolean {
    const watcher = this.#watcherOf(record);
    if (this.#lastEvent[watcher] === this.#currentEvent) return false;

    this.#lastEvent[watcher] = this.#currentEvent;
    return true;
  }

  /** Watched paths with the first record of each. */
  *paths(): Generator<readonly [string, number]> {
    for (const [path, number] of this.#numberOfPath.entries()) {
      yield [path, this.#firstOfPath[number]!];
    }
  }

  /**
   * Number of paths or watchers that have a record with one of these bits. Takes a few ms per
   * million records.
   */
  countDistinct(what: "paths" | "watchers", mask: number): number {
    const seen = new Uint8Array(this.#records);
    let count = 0;

    for (let record = 1; record < this.#records; record++) {
      const number = what === "paths" ? this.#word(record, PATH) : this.#watcherOf(record);
      if ((this.bits(record) & mask) === 0 || seen[number] === 1) continue;

      seen[number] = 1;
      count++;
    }

    return count;
  }

  /** The record of this pair; 0 if there is none. */
  find(watcher: W, path: string): number {
    const watcherNumber = this.#numberOfWatcher.get(watcher);
    const pathNumber = this.#numberOfPath.get(path);
    if (watcherNumber === undefined || pathNumber === undefined) return 0;
    return this.#findPair(watcherNumber, pathNumber);
  }

  /** Returns the record of this pair, creating one without bits if necessary. */
  ensure(watcher: W, path: string): number {
    const watcherNumber = this.#internWatcher(watcher);
    const pathNumber = this.#internPath(path);

    const existing = this.#findPair(watcherNumber, pathNumber);
    return existing !== 0 ? existing : this.#insert(watcherNumber, pathNumber);
  }

  /** Removes a registration, and forgets its path and its watcher if it was their last one. */
  remove(record: number): void {
    const path = this.#word(record, PATH);
    const watcher = this.#watcherOf(record);
    this.#removeFromBucket(record, path, watcher);

    // The oldest registration of a path is the last in its list. If this is the one, the path is
    // charged to the second oldest from now on.
    this.#bytes[watcher]! -= BYTES_OF_RECORD;
    if (this.#word(record, NEXT_OF_PATH) === 0) {
      const bytes = bytesOfPath(this.#paths[path]!);
      const nextOldest = this.#word(record, PREVIOUS_OF_PATH);
      this.#bytes[watcher]! -= bytes;
      if (nextOldest !== 0) this.#bytes[this.#watcherOf(nextOldest)]! += bytes;
    }

    this.#unlink(record, NEXT_OF_PATH, PREVIOUS_OF_PATH, this.#firstOfPath, path);
    if (this.#firstOfPath[path] === 0) this.#forgetPath(path);

    this.#unlink(record, NEXT_OF_WATCHER, PREVIOUS_OF_WATCHER, this.#firstOfWatcher, watcher);
    if (this.#firstOfWatcher[watcher] === 0) this.#forgetWatcher(watcher);

    this.setBits(record, 0);
    this.#set(record, NEXT_IN_BUCKET, this.#freeRecord);
    this.#freeRecord = record;
    this.count--;
  }

  /** Whether megabytes are unused, and the rest can be copied in a few milliseconds. */
  get isMostlyUnused(): boolean {
    return (
      this.#records > MIN_ALLOCATED_TO_COMPACT.value &&
      this.count < MAX_RECORDS_TO_COPY &&
      this.#pathCharacters < MAX_PATH_CHARACTERS_TO_COPY
    );
  }

  /** A copy without unused memory. The records of each watcher keep their order. */
  compacted(): WatchRecords<W> {
    const copy = new WatchRecords<W>(this.#bytesOfBits);

    for (const watcher of this.#numberOfWatcher.keys()) {
      const records: number[] = [];
      for (let at = this.firstOfWatcher(watcher); at !== 0; at = this.nextOfWatcher(at)) {
        records.push(at);
      }

      // A new record goes to the front of its list, so the oldest is copied first.
      for (const record of records.reverse()) {
        copy.setBits(copy.ensure(watcher, this.path(record)), this.bits(record));
      }
    }

    return copy;
  }

  #word(record: number, field: number): number {
    return this.#pages[record >>> PAGE_BITS]![((record & PAGE_MASK) << RECORD_BITS) + field]!;
  }

  #set(record: number, field: number, value: number): void {
    this.#pages[record >>> PAGE_BITS]![((record & PAGE_MASK) << RECORD_BITS) + field] = value;
  }

  /** The number of the record's watcher. */
  #watcherOf(record: number): number {
    return this.#word(record, WATCHER) >>> KIND_BITS;
  }

  /** Returns the watcher's number, and assigns one if the watcher is new. */
  #internWatcher(watcher: W): number {
    const known = this.#numberOfWatcher.get(watcher);
    if (known !== undefined) return known;

    const number = this.#watcherNumbers.take();
    this.#numberOfWatcher.set(watcher, number);
    this.#watchers[number] = watcher;
    this.#firstOfWatcher[number] = 0;
    this.#lastEvent[number] = 0;
    this.#bytes[number] = 0;
    return number;
  }

  /** Returns the path's number, and assigns one if the path is new. */
  #internPath(path: string): number {
    const known = this.#numberOfPath.get(path);
    if (known !== undefined) return known;

    const number = this.#pathNumbers.take();
    this.#numberOfPath.set(path, number);
    this.#paths[number] = path;
    this.#pathCharacters += path.length;
    this.#firstOfPath[number] = 0;
    return number;
  }

  #forgetPath(number: number): void {
    this.#numberOfPath.delete(this.#paths[number]!);
    this.#pathCharacters -= this.#paths[number]!.length;
    this.#paths[number] = null;
    this.#pathNumbers.release(number);
  }

  #forgetWatcher(number: number): void {
    this.#numberOfWatcher.delete(this.#watchers[number]!);
    this.#watchers[number] = null;
    this.#watcherNumbers.release(number);
  }

  #findPair(watcher: number, path: number): number {
    let record = this.#word(this.#bucketOf(watcher, path), BUCKET);
    while (
      record !== 0 &&
      (this.#watcherOf(record) !== watcher || this.#word(record, PATH) !== path)
    ) {
      record = this.#word(record, NEXT_IN_BUCKET);
    }
    return record;
  }

  #insert(watcher: number, path: number): number {
    const record = this.#takeRecord();
    const isNewPath = this.#firstOfPath[path] === 0;
    this.#bytes[watcher]! += BYTES_OF_RECORD + (isNewPath ? bytesOfPath(this.#paths[path]!) : 0);

    this.#set(record, PATH, path);
    this.#set(record, WATCHER, watcher << KIND_BITS);
    this.#link(record, NEXT_OF_PATH, PREVIOUS_OF_PATH, this.#firstOfPath, path);
    this.#link(record, NEXT_OF_WATCHER, PREVIOUS_OF_WATCHER, this.#firstOfWatcher, watcher);
    this.#addToBucket(record);

    this.count++;
    return record;
  }

  /**
   * Puts a record at the front of the list whose head is `heads[list]`. `next` and `previous` are
   * the offsets of the two fields that link this kind of list.
   */
  #link(record: number, next: number, previous: number, heads: number[], list: number): void {
    const first = heads[list]!;
    this.#set(record, next, first);
    this.#set(record, previous, 0);
    if (first !== 0) this.#set(first, previous, record);
    heads[list] = record;
  }

  /** Takes a record out of a list. The parameters are those of `#link`. */
  #unlink(record: number, next: number, previous: number, heads: number[], list: number): void {
    const after = this.#word(record, next);
    const before = this.#word(record, previous);

    if (after !== 0) this.#set(after, previous, before);
    if (before !== 0) {
      this.#set(before, next, after);
    } else {
      heads[list] = after;
    }
  }

  #addToBucket(record: number): void {
    const bucket = this.#bucketOf(this.#watcherOf(record), this.#word(record, PATH));
    this.#set(record, NEXT_IN_BUCKET, this.#word(bucket, BUCKET));
    this.#set(bucket, BUCKET, record);
  }

  #removeFromBucket(record: number, path: number, watcher: number): void {
    const next = this.#word(record, NEXT_IN_BUCKET);
    const bucket = this.#bucketOf(watcher, path);

    let here = this.#word(bucket, BUCKET);
    if (here === record) {
      this.#set(bucket, BUCKET, next);
      return;
    }

    while (this.#word(here, NEXT_IN_BUCKET) !== record) {
      assert(here !== 0, "Each registered watch is in the hash bucket in which it is looked up.");
      here = this.#word(here, NEXT_IN_BUCKET);
    }
    this.#set(here, NEXT_IN_BUCKET, next);
  }

  #bucketOf(watcher: number, path: number): number {
    // The odd multipliers spread consecutive numbers over all 32 bits.
    const mixed = Math.imul(watcher, 0x9e3779b1) ^ Math.imul(path, 0x85ebca6b);

    // The mask has as many bits as the number of buckets. If a bucket does not exist yet, its
    // records are in the bucket whose number lacks the highest bit.
    const mask = -1 >>> Math.clz32(this.#records);
    const bucket = (mixed ^ (mixed >>> 15)) & mask;
    return bucket < this.#records ? bucket : bucket & (mask >>> 1);
  }

  /** Returns a free record, or else a new one, which also adds a bucket to the hash table. */
  #takeRecord(): number {
    const free = this.#freeRecord;
    if (free !== 0) {
      this.#freeRecord = this.#word(free, NEXT_IN_BUCKET);
      return free;
    }

    const record = this.#records++;
    if ((record & PAGE_MASK) === 0) this.#pages.push(newPage());

    // Until now, the records of the new bucket were in the one whose number lacks the highest bit.
    const split = record & ((-1 >>> Math.clz32(record)) >>> 1);
    let moved = this.#word(split, BUCKET);
    this.#set(split, BUCKET, 0);
    while (moved !== 0) {
      const next = this.#word(moved, NEXT_IN_BUCKET);
      this.#addToBucket(moved);
      moved = next;
    }

    return record;
  }
}
