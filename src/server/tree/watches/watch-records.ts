/**
 * Watch registrations as records of integers: each is in the list of its path and in the list of
 * its watcher, and is found through a hash of the pair. A registration takes 32 bytes. The table
 * grows by one bucket with each record (Litwin's linear hashing) and records are in pages, so they
 * are never copied.
 */

import { assert } from "../../../common/assert.ts";
import { TextMap } from "../store/text-map.ts";

/** Offsets in a record, in words. Record 0 means none. */
const PATH = 0;
/** The watcher's number, and below it the bits of the registration. */
const WATCHER = 1;
/**
 * The first record of the bucket that has this record's number. It has nothing to do with the rest
 * of the record.
 */
const BUCKET = 2;
const NEXT_OF_PATH = 3;
const PREVIOUS_OF_PATH = 4;
const NEXT_OF_WATCHER = 5;
const PREVIOUS_OF_WATCHER = 6;
const NEXT_IN_BUCKET = 7;
const RECORD_BITS = 3;
const KIND_BITS = 4;
const KINDS = (1 << KIND_BITS) - 1;
const PAGE_BITS = 10;
const IN_PAGE = (1 << PAGE_BITS) - 1;

/** Allocates numbers and reuses those that were freed. */
class Numbers {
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
 * A string's header, and its entries in a Map and two arrays, which are two thirds full on average.
 */
const BYTES_OF_PATH = 96;

/** V8 needs two bytes for each character if one of them is not in Latin-1. */
function bytesOfPath(path: string): number {
  return BYTES_OF_PATH + path.length * (/[\u0100-\uffff]/.test(path) ? 2 : 1);
}

const newPage = () => new Int32Array(1 << (PAGE_BITS + RECORD_BITS));

export class WatchRecords<W extends object> {
  readonly #pages = [newPage()];
  /** Number of records, in use or free, including record 0. It is also the number of buckets. */
  #records = 1;
  #freeRecord = 0;
  count = 0;
  readonly #pathNumbers = new Numbers();
  readonly #numberOfPath = new TextMap<number>();
  readonly #paths: (string | null)[] = [];
  #pathCharacters = 0;
  readonly #firstOfPath: number[] = [];
  readonly #watcherNumbers = new Numbers();
  readonly #numberOfWatcher = new Map<W, number>();
  readonly #watchers: (W | null)[] = [];
  readonly #firstOfWatcher: number[] = [];
  /** Per watcher: the last event for which it was collected. */
  readonly #gathered: number[] = [];
  /**
   * Per watcher: memory used by its records, and by the paths that it has watched for longer than
   * any other.
   */
  readonly #bytes: number[] = [];
  #gathering = 0;
  readonly #bytesOfBits: (bits: number) => number;

  /** `bytesOfBits`: the memory that a registration with these bits takes elsewhere. */
  constructor(bytesOfBits: (bits: number) => number = () => 0) {
    this.#bytesOfBits = bytesOfBits;
  }

  bytesOf(watcher: W): number {
    const number = this.#numberOfWatcher.get(watcher);
    return number === undefined ? 0 : this.#bytes[number]!;
  }

  bits(record: number): number {
    return this.#word(record, WATCHER) & KINDS;
  }

  /** `bits` is less than 16. */
  setBits(record: number, bits: number): void {
    this.#bytes[this.#watcherOf(record)]! +=
      this.#bytesOfBits(bits) - this.#bytesOfBits(this.bits(record));
    this.#set(record, WATCHER, (this.#word(record, WATCHER) & ~KINDS) | bits);
  }

  watcher(record: number): W {
    return this.#watchers[this.#watcherOf(record)]!;
  }

  path(record: number): string {
    return this.#paths[this.#word(record, PATH)]!;
  }

  firstOfPath(path: string): number {
    const number = this.#numberOfPath.get(path);
    return number === undefined ? 0 : this.#firstOfPath[number]!;
  }

  nextOfPath(record: number): number {
    return this.#word(record, NEXT_OF_PATH);
  }

  firstOfWatcher(watcher: W): number {
    const number = this.#numberOfWatcher.get(watcher);
    return number === undefined ? 0 : this.#firstOfWatcher[number]!;
  }

  nextOfWatcher(record: number): number {
    return this.#word(record, NEXT_OF_WATCHER);
  }

  /** Starts a new event: `gatherOnce` is then true once per watcher. */
  startGathering(): void {
    this.#gathering++;
  }

  gatherOnce(record: number): boolean {
    const watcher = this.#watcherOf(record);
    if (this.#gathered[watcher] === this.#gathering) return false;
    this.#gathered[watcher] = this.#gathering;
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

  /** 0 if there is none. */
  find(watcher: W, path: string): number {
    const watcherNumber = this.#numberOfWatcher.get(watcher);
    const pathNumber = this.#numberOfPath.get(path);
    if (watcherNumber === undefined || pathNumber === undefined) return 0;
    return this.#findPair(watcherNumber, pathNumber);
  }

  /** Returns the record of this pair, creating one without bits if necessary. */
  ensure(watcher: W, path: string): number {
    const watcherNumber = this.#numberWatcher(watcher);
    const pathNumber = this.#numberPath(path);
    return this.#findPair(watcherNumber, pathNumber) || this.#insert(watcherNumber, pathNumber);
  }

  remove(record: number): void {
    const path = this.#word(record, PATH);
    const watcher = this.#watcherOf(record);
    this.#removeFromBucket(record, path, watcher);
    this.#bytes[watcher]! -= BYTES_OF_RECORD;
    if (this.#word(record, NEXT_OF_PATH) === 0) {
      const bytes = bytesOfPath(this.#paths[path]!);
      const heir = this.#word(record, PREVIOUS_OF_PATH);
      this.#bytes[watcher]! -= bytes;
      if (heir !== 0) this.#bytes[this.#watcherOf(heir)]! += bytes;
    }
    if (this.#unlink(record, NEXT_OF_PATH, PREVIOUS_OF_PATH, this.#firstOfPath, path)) {
      this.#forgetPath(path);
    }
    if (this.#unlink(record, NEXT_OF_WATCHER, PREVIOUS_OF_WATCHER, this.#firstOfWatcher, watcher)) {
      this.#forgetWatcher(watcher);
    }
    this.setBits(record, 0);
    this.#set(record, NEXT_IN_BUCKET, this.#freeRecord);
    this.#freeRecord = record;
    this.count--;
  }

  /** Whether megabytes are unused, and the rest can be copied in a few milliseconds. */
  get isMostlyUnused(): boolean {
    return this.#records > 65_536 && this.count < 8192 && this.#pathCharacters < 2 ** 21;
  }

  /** A copy without unused memory. The records of each watcher keep their order. */
  compacted(): WatchRecords<W> {
    const copy = new WatchRecords<W>(this.#bytesOfBits);
    for (const watcher of this.#numberOfWatcher.keys()) {
      const records: number[] = [];
      for (let at = this.firstOfWatcher(watcher); at !== 0; at = this.nextOfWatcher(at)) {
        records.push(at);
      }
      for (const record of records.reverse()) {
        copy.setBits(copy.ensure(watcher, this.path(record)), this.bits(record));
      }
    }
    return copy;
  }

  #word(record: number, field: number): number {
    return this.#pages[record >>> PAGE_BITS]![((record & IN_PAGE) << RECORD_BITS) + field]!;
  }

  #set(record: number, field: number, value: number): void {
    this.#pages[record >>> PAGE_BITS]![((record & IN_PAGE) << RECORD_BITS) + field] = value;
  }

  #watcherOf(record: number): number {
    return this.#word(record, WATCHER) >>> KIND_BITS;
  }

  #numberWatcher(watcher: W): number {
    const known = this.#numberOfWatcher.get(watcher);
    if (known !== undefined) return known;
    const number = this.#watcherNumbers.take();
    this.#numberOfWatcher.set(watcher, number);
    this.#watchers[number] = watcher;
    this.#firstOfWatcher[number] = 0;
    this.#gathered[number] = 0;
    this.#bytes[number] = 0;
    return number;
  }

  #numberPath(path: string): number {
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
    this.#bytes[watcher]! +=
      BYTES_OF_RECORD + (this.#firstOfPath[path] === 0 ? bytesOfPath(this.#paths[path]!) : 0);
    this.#set(record, PATH, path);
    this.#set(record, WATCHER, watcher << KIND_BITS);
    this.#link(record, NEXT_OF_PATH, PREVIOUS_OF_PATH, this.#firstOfPath, path);
    this.#link(record, NEXT_OF_WATCHER, PREVIOUS_OF_WATCHER, this.#firstOfWatcher, watcher);
    this.#addToBucket(record);
    this.count++;
    return record;
  }

  #link(record: number, next: number, previous: number, heads: number[], list: number): void {
    const first = heads[list]!;
    this.#set(record, next, first);
    this.#set(record, previous, 0);
    if (first !== 0) this.#set(first, previous, record);
    heads[list] = record;
  }

  /** Returns true if the list is now empty. */
  #unlink(record: number, next: number, previous: number, heads: number[], list: number): boolean {
    const after = this.#word(record, next);
    const before = this.#word(record, previous);
    if (after !== 0) this.#set(after, previous, before);
    if (before !== 0) {
      this.#set(before, next, after);
    } else {
      heads[list] = after;
    }
    return heads[list] === 0;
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
    if (here === record) return this.#set(bucket, BUCKET, next);
    while (this.#word(here, NEXT_IN_BUCKET) !== record) {
      assert(here !== 0, "A registration is in its bucket.");
      here = this.#word(here, NEXT_IN_BUCKET);
    }
    this.#set(here, NEXT_IN_BUCKET, next);
  }

  #bucketOf(watcher: number, path: number): number {
    const mixed = Math.imul(watcher, 0x9e3779b1) ^ Math.imul(path, 0x85ebca6b);
    const mask = -1 >>> Math.clz32(this.#records);
    const bucket = (mixed ^ (mixed >>> 15)) & mask;
    return bucket < this.#records ? bucket : bucket & (mask >>> 1);
  }

  #takeRecord(): number {
    const free = this.#freeRecord;
    if (free !== 0) {
      this.#freeRecord = this.#word(free, NEXT_IN_BUCKET);
      return free;
    }
    const record = this.#records++;
    if ((record & IN_PAGE) === 0) this.#pages.push(newPage());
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
