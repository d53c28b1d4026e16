/**
 * Format of a txn log (FileTxnLog): a 16-byte header, then records without alignment, then zeros up
 * to the preallocated size. A record consists of the Adler-32 of the entry as a long, the entry's
 * length as an int, the entry, and 'B'.
 */
import { counterOf, epochOf, NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { ADLER_START, adler32 } from "../adler32.ts";

export const LOG_HEADER_BYTES = 16;
/** Checksum and length, which precede the entry. */
export const RECORD_HEAD_BYTES = 12;
/** Bytes that a record adds to its entry. */
export const RECORD_OVERHEAD_BYTES = RECORD_HEAD_BYTES + 1;
/** Size of a TxnHeader; every entry has at least one. */
const MIN_ENTRY_BYTES = 32;

const MAGIC = 0x5a4b4c47;
const VERSION = 2;
const PREVIOUS_AT = 8;
/** The smallest unit that a disk writes as a whole. */
const SECTOR_BYTES = 512;
const END_OF_RECORD = 0x42;
/** Largest txn with default settings, in bytes. */
const USUAL_ENTRY_BYTES = 2 * 0xfffff;
/** Offset of the zxid in an entry, after clientId and cxid. */
const ZXID_AT = 12;
const TWO_32 = 2 ** 32;

/**
 * `previous`: the txn before the file's first one, if that begins an epoch; otherwise NO_ZXID.
 * Zxids alone would not show that the end of an epoch, or a whole one, is missing. It is stored as
 * the dbid, which Apache ZooKeeper sets to 0 and ignores.
 */
export function logHeader(previous: Zxid = ZERO_ZXID): Buffer {
  const header = Buffer.alloc(LOG_HEADER_BYTES);
  header.writeUInt32BE(MAGIC, 0);
  header.writeUInt32BE(VERSION, 4);
  header.writeBigInt64BE(BigInt(previous), PREVIOUS_AT);
  return header;
}

/** NO_ZXID if the header does not tell, and ZERO_ZXID if Apache ZooKeeper has written it. */
export function previousIn(header: Buffer): Zxid {
  return Number(header.readBigInt64BE(PREVIOUS_AT)) as Zxid;
}

/** Only the magic is checked, as in Java. */
export function isLogHeader(bytes: Buffer): boolean {
  return bytes.length >= LOG_HEADER_BYTES && bytes.readUInt32BE(0) === MAGIC;
}

/** Whether the header is incomplete. Then nothing in this file was ever durable. */
export function isTornHeader(bytes: Buffer): boolean {
  const written = bytes.subarray(0, lengthWithoutZeros(bytes));
  const fixed = written.subarray(0, PREVIOUS_AT);
  return written.length <= LOG_HEADER_BYTES && logHeader().subarray(0, fixed.length).equals(fixed);
}

/**
 * Writes the record of `entry` into `target` at `at`, where there must be room for it. Returns the
 * end of the record.
 */
export function putRecord(target: Buffer, at: number, entry: Buffer): number {
  const length = entry.length;
  target.writeUInt32BE(0, at);
  target.writeUInt32BE(adler32(ADLER_START, entry, 0, length), at + 4);
  target.writeUInt32BE(length, at + 8);
  target.set(entry, at + RECORD_HEAD_BYTES);
  target[at + RECORD_HEAD_BYTES + length] = END_OF_RECORD;
  return at + RECORD_OVERHEAD_BYTES + length;
}

/**
 * Why a scan stopped:
 * - more: the next record is incomplete; `needed` bytes from `offset` are required.
 * - zeros: the padding starts here, or a record that was never written.
 * - damaged: there is no valid record here, whatever follows.
 */
export type ScanStop = "more" | "zeros" | "damaged";

/**
 * Steps through the records of a chunk without allocating. The fields describe the last valid
 * record.
 */
export class RecordScanner {
  /** Start of the next record. */
  offset = 0;
  /** Start of the current record, and the range of its entry. */
  recordAt = 0;
  entryFrom = 0;
  entryTo = 0;
  zxid: Zxid = NO_ZXID;
  /** Why `next` returned false. */
  stop: ScanStop = "more";
  needed = RECORD_HEAD_BYTES;

  readonly #maxEntryBytes: number;
  #bytes: Buffer = Buffer.alloc(0);

  /**
   * `maxEntryBytes` must come from the file's size, never from a setting: a record with a valid
   * checksum was acknowledged, whatever jute.maxbuffer is today.
   */
  constructor(maxEntryBytes: number) {
    this.#maxEntryBytes = maxEntryBytes;
  }

  reset(bytes: Buffer, offset: number): void {
    this.#bytes = bytes;
    this.offset = offset;
  }

  /** Whether all bytes have been read. */
  get exhausted(): boolean {
    return this.offset === this.#bytes.length;
  }

  get entry(): Buffer {
    return this.#bytes.subarray(this.entryFrom, this.entryTo);
  }

  /** Moves to the next record; false if there is no complete, valid record. */
  next(): boolean {
    const bytes = this.#bytes;
    const at = this.offset;
    const available = bytes.length - at;
    if (available < RECORD_HEAD_BYTES) return this.#stopped("more", RECORD_HEAD_BYTES);
    const high = bytes.readUInt32BE(at);
    const sum = bytes.readUInt32BE(at + 4);
    const length = bytes.readInt32BE(at + 8);
    if (length === 0 && sum === 0 && high === 0) return this.#stopped("zeros", 0);
    if (high !== 0 || length < MIN_ENTRY_BYTES || length > this.#maxEntryBytes) {
      return this.#stopped("damaged", 0);
    }
    const size = length + RECORD_OVERHEAD_BYTES;
    if (available < size) return this.#stopped("more", size);
    const from = at + RECORD_HEAD_BYTES;
    const to = from + length;
    if (bytes[to] !== END_OF_RECORD || adler32(ADLER_START, bytes, from, to) !== sum) {
      return this.#stopped("damaged", 0);
    }
    this.recordAt = at;
    this.entryFrom = from;
    this.entryTo = to;
    this.zxid = zxidAt(bytes, from);
    this.offset = at + size;
    return true;
  }

  #stopped(stop: ScanStop, needed: number): false {
    this.stop = stop;
    this.needed = needed;
    return false;
  }
}

/**
 * What follows the last valid record of a file:
 * - clean: nothing, or padding.
 * - torn: the beginning of an unfinished write, which was never acknowledged and may be cut off.
 * - corrupt: a damaged record that had been written completely, or one with valid records after it;
 *   it must not be cut off.
 */
export type Tail = "clean" | "torn" | "corrupt";

/**
 * Classifies the bytes between the last valid record and the end of the file. If a crash leaves a
 * prefix of a write, the torn record claims to be longer than the bytes that are there (for the
 * rest, see `lacksSector`). A wrong length field must not make valid records after it look like a
 * torn write, so an unusually long record must also have the zxid that comes next.
 */
export function judgeTail(tail: Buffer, lastZxid: Zxid): Tail {
  const end = lengthWithoutZeros(tail);
  if (end === 0) return "clean";
  if (holdsRecord(tail.subarray(0, end), lastZxid)) return "corrupt";
  if (end < RECORD_HEAD_BYTES) return "torn";
  const length = tail.readInt32BE(8);
  if (tail.readUInt32BE(0) !== 0 || length < 0) return "corrupt";
  const showsZxid = end >= RECORD_HEAD_BYTES + ZXID_AT + 8;
  if (
    length > USUAL_ENTRY_BYTES &&
    showsZxid &&
    !mayBeNext(lastZxid, zxidAt(tail, RECORD_HEAD_BYTES))
  ) {
    return "corrupt";
  }
  return RECORD_OVERHEAD_BYTES + length > end ? "torn" : "corrupt";
}

/**
 * Whether a sector of the first record in `tail` was never written. A power failure may keep any
 * subset of the sectors of the last write (Pillai et al., OSDI 2014), and the others hold zeros.
 * `offset`: where `tail` begins in its file.
 */
export function lacksSector(tail: Buffer, offset: number): boolean {
  const hasHead = offset > 0 && tail.length >= RECORD_HEAD_BYTES;
  const end = Math.min(tail.length, RECORD_OVERHEAD_BYTES + (hasHead ? tail.readUInt32BE(8) : 0));
  for (
    let from = 0, to = SECTOR_BYTES - (offset % SECTOR_BYTES);
    from < end;
    from = to, to += SECTOR_BYTES
  ) {
    // The first four bytes of every record are zeros.
    if (to > 4 && lengthWithoutZeros(tail.subarray(from, to)) === 0) return true;
  }
  return false;
}

/**
 * Whether `zxid` is the next txn of the same leader, or the first of a later one (verification: log
 * continuity).
 */
export function follows(last: Zxid, zxid: Zxid): boolean {
  if (zxid === last + 1) return true;
  return counterOf(zxid) === 1 && epochOf(zxid) > epochOf(last < ZERO_ZXID ? ZERO_ZXID : last);
}

/**
 * If a snapshot is newer than the log, the next record may be of a txn that the snapshot already
 * contains.
 */
function mayBeNext(last: Zxid, zxid: Zxid): boolean {
  return (zxid > ZERO_ZXID && zxid <= last) || follows(last, zxid);
}

/**
 * The zxid of the entry that starts at `from`. Damaged bytes may give an unsafe integer, which
 * follows no zxid.
 */
function zxidAt(bytes: Buffer, from: number): Zxid {
  return (bytes.readInt32BE(from + ZXID_AT) * TWO_32 +
    bytes.readUInt32BE(from + ZXID_AT + 4)) as Zxid;
}

/** Length of `bytes` without the zeros at the end. */
export function lengthWithoutZeros(bytes: Buffer): number {
  let end = bytes.length;
  while (
    end >= ZEROS.length &&
    bytes.compare(ZEROS, 0, ZEROS.length, end - ZEROS.length, end) === 0
  ) {
    end -= ZEROS.length;
  }
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

const ZEROS = Buffer.alloc(65_536);

/**
 * Whether there is a complete record at any position, or one at the start of which only the length
 * field is wrong.
 */
export function holdsRecord(bytes: Buffer, lastZxid: Zxid): boolean {
  if (bytes.length >= RECORD_OVERHEAD_BYTES && isWholeButForItsLength(bytes)) return true;
  const scanner = new RecordScanner(bytes.length);
  const last = bytes.length - RECORD_OVERHEAD_BYTES - MIN_ENTRY_BYTES;
  for (let at = 1; at <= last; at++) {
    // The upper half of every record's checksum is zero, which excludes most positions quickly.
    if (bytes[at] !== 0 || bytes[at + 3] !== 0) continue;
    scanner.reset(bytes, at);
    if (scanner.next() && scanner.zxid > lastZxid) return true;
  }
  return false;
}

function isWholeButForItsLength(bytes: Buffer): boolean {
  const wanted = bytes.readUInt32BE(4);
  let sum = ADLER_START;
  let from = RECORD_HEAD_BYTES;
  for (
    let at = bytes.indexOf(END_OF_RECORD, from);
    at >= 0;
    at = bytes.indexOf(END_OF_RECORD, at + 1)
  ) {
    sum = adler32(sum, bytes, from, at);
    from = at;
    if (sum === wanted) return true;
  }
  return false;
}
