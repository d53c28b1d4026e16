/**
 * The format of a txn log, which is Apache ZooKeeper's (FileTxnLog). All numbers are big-endian.
 *
 * ```
 * file:    header, records without alignment, zeros up to the preallocated size (the padding)
 * header:  "ZKLG", int version, long dbid
 * record:  long Adler-32 of the entry, int length of the entry, entry, "B"
 * entry:   an encoded txn, which begins with long clientId, int cxid, long zxid
 * ```
 *
 * The second half of this file classifies the "tail", the bytes after the last valid record: are
 * they a write that a crash has torn, or damage?
 */
import { follows, NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import type { JuteWriter, ValueWriter } from "../../../common/protocol/jute/jute-writer.ts";
import { ADLER_START, adler32 } from "../adler32.ts";

export const LOG_HEADER_BYTES = 16;

/** "ZKLG". */
const MAGIC = 0x5a4b4c47;
const VERSION = 2;

/** The offset of the dbid in the header; see `logHeader`. */
const PREVIOUS_AT = 8;

/** Checksum and length, which precede the entry. */
export const RECORD_HEAD_BYTES = 12;

/**
 * A finished log keeps this much of its padding. Apache ZooKeeper keeps all of it, so other tools
 * expect to find the head of a record that is all zeros before the end of the file.
 */
export const LOG_END_BYTES = 12;

/** The bytes that a record adds to its entry. */
export const RECORD_OVERHEAD_BYTES = RECORD_HEAD_BYTES + 1;

/** The checksum has only 32 bits, so every record begins with this many zeros. */
const CHECKSUM_AT = 4;
export const RECORD_LENGTH_AT = 8;

/** "B". */
const END_OF_RECORD = 0x42;

/** The size of a TxnHeader, which every entry has. */
const MIN_ENTRY_BYTES = 32;

/** The size of the largest txn with default settings. */
const MAX_USUAL_ENTRY_BYTES = 2 * 0xfffff;

/** The offset of the zxid in an entry. */
const ZXID_AT = 12;
const ZXID_BYTES = 8;
const TWO_32 = 2 ** 32;

/** The smallest unit that a disk writes as a whole. */
const SECTOR_BYTES = 512;

const ZEROS = Buffer.alloc(65_536);

/**
 * @param previous the txn before the file's first one, if that begins an epoch; otherwise NO_ZXID.
 * Zxids alone would not show that the end of an epoch, or a whole epoch, is missing. It is stored
 * as the dbid, which Apache ZooKeeper sets to 0 and ignores.
 */
export function logHeader(previous: Zxid = ZERO_ZXID): Buffer {
  const header = Buffer.alloc(LOG_HEADER_BYTES);
  header.writeUInt32BE(MAGIC, 0);
  header.writeUInt32BE(VERSION, 4);
  header.writeBigInt64BE(BigInt(previous), PREVIOUS_AT);
  return header;
}

/** The `previous` of `logHeader`; ZERO_ZXID if Apache ZooKeeper has written the header. */
export function previousZxidIn(header: Buffer): Zxid {
  return Number(header.readBigInt64BE(PREVIOUS_AT)) as Zxid;
}

/** Only the magic is checked, as in Apache ZooKeeper. */
export function isLogHeader(bytes: Buffer): boolean {
  return bytes.length >= LOG_HEADER_BYTES && bytes.readUInt32BE(0) === MAGIC;
}

/** Whether a file has only the beginning of a header. Then nothing in it was ever durable. */
export function isTornHeader(bytes: Buffer): boolean {
  const written = bytes.subarray(0, lengthWithoutZeros(bytes));
  if (written.length > LOG_HEADER_BYTES) return false;

  // Magic and version are the same in every header.
  const fixedPart = written.subarray(0, PREVIOUS_AT);
  return logHeader().subarray(0, fixedPart.length).equals(fixedPart);
}

/** Writes the record of this entry. */
export function writeRecord(writer: JuteWriter, entry: Buffer, values: ValueWriter = writer): void {
  writer.int(0);
  writer.int(adler32(ADLER_START, entry, 0, entry.length));
  writer.int(entry.length);
  values.raw(entry);
  writer.byte(END_OF_RECORD);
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
  /** The start of the next record. */
  offset = 0;

  /** The start of the current record, and the range of its entry. */
  recordAt = 0;
  entryFrom = 0;
  entryTo = 0;
  zxid: Zxid = NO_ZXID;

  /** Why `next` returned false. */
  stop: ScanStop = "more";

  /** After the stop "more": how many bytes from `offset` the next chunk must have. */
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

  /** Continues with another chunk, in which a record begins at `offset`. */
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

    const leadingZeros = bytes.readUInt32BE(at);
    const checksum = bytes.readUInt32BE(at + CHECKSUM_AT);
    const length = bytes.readInt32BE(at + RECORD_LENGTH_AT);
    if (length === 0 && checksum === 0 && leadingZeros === 0) return this.#stopped("zeros", 0);
    if (leadingZeros !== 0 || length < MIN_ENTRY_BYTES || length > this.#maxEntryBytes) {
      return this.#stopped("damaged", 0);
    }

    const size = length + RECORD_OVERHEAD_BYTES;
    if (available < size) return this.#stopped("more", size);

    const from = at + RECORD_HEAD_BYTES;
    const to = from + length;
    if (bytes[to] !== END_OF_RECORD || adler32(ADLER_START, bytes, from, to) !== checksum) {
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
 * Classifies the bytes between the last valid record and the end of the file, on the assumption
 * that a crash leaves a prefix of a write. For other torn writes, see `lacksSector`.
 */
export function classifyTail(tail: Buffer, lastZxid: Zxid): Tail {
  const end = lengthWithoutZeros(tail);
  if (end === 0) return "clean";
  if (holdsRecord(tail.subarray(0, end), lastZxid)) return "corrupt";
  if (end < RECORD_HEAD_BYTES) return "torn";

  const length = tail.readInt32BE(RECORD_LENGTH_AT);
  if (tail.readUInt32BE(0) !== 0 || length < 0) return "corrupt";

  // A damaged length must not make the records after it look like one torn record. So an unusually
  // long record must also have a zxid that can come next.
  const showsZxid = end >= RECORD_HEAD_BYTES + ZXID_AT + ZXID_BYTES;
  const isUnusuallyLong = length > MAX_USUAL_ENTRY_BYTES;
  if (isUnusuallyLong && showsZxid && !mayBeNext(lastZxid, zxidAt(tail, RECORD_HEAD_BYTES))) {
    return "corrupt";
  }

  // A torn record claims to be longer than the bytes that are there.
  return RECORD_OVERHEAD_BYTES + length > end ? "torn" : "corrupt";
}

/**
 * Whether a sector of the first record in `tail` was never written. A power failure may keep any
 * subset of the sectors of the last write (Pillai et al., OSDI 2014), and the others hold zeros.
 * @param offset where `tail` begins in its file
 */
export function lacksSector(tail: Buffer, offset: number): boolean {
  const hasHead = offset > 0 && tail.length >= RECORD_HEAD_BYTES;
  const entryBytes = hasHead ? tail.readUInt32BE(RECORD_LENGTH_AT) : 0;
  const recordEnd = Math.min(tail.length, RECORD_OVERHEAD_BYTES + entryBytes);

  // The record usually begins in the middle of a sector.
  let from = 0;
  let to = SECTOR_BYTES - (offset % SECTOR_BYTES);
  while (from < recordEnd) {
    // The zeros with which every record begins prove nothing.
    if (to > CHECKSUM_AT && lengthWithoutZeros(tail.subarray(from, to)) === 0) return true;

    from = to;
    to += SECTOR_BYTES;
  }

  return false;
}

/**
 * Like `follows`, but also true for earlier txns. If `last` comes from a snapshot that is newer
 * than the log, the next record may be a txn that the snapshot already contains.
 */
function mayBeNext(last: Zxid, zxid: Zxid): boolean {
  return (zxid > ZERO_ZXID && zxid <= last) || follows(last, zxid);
}

/**
 * The zxid of the entry that starts at `from`. Damaged bytes may give an unsafe integer, which
 * follows no zxid.
 */
function zxidAt(bytes: Buffer, from: number): Zxid {
  const epoch = bytes.readInt32BE(from + ZXID_AT);
  const counter = bytes.readUInt32BE(from + ZXID_AT + 4);
  return (epoch * TWO_32 + counter) as Zxid;
}

/** Length of `bytes` without the zeros at the end. */
export function lengthWithoutZeros(bytes: Buffer): number {
  let end = bytes.length;

  // The padding can have many megabytes, so most of it is compared in large blocks.
  while (
    end >= ZEROS.length &&
    bytes.compare(ZEROS, 0, ZEROS.length, end - ZEROS.length, end) === 0
  ) {
    end -= ZEROS.length;
  }

  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

/**
 * Whether the bytes contain a whole record: one after `lastZxid` at any later position, or one at
 * their start of which only the length field is wrong.
 */
export function holdsRecord(bytes: Buffer, lastZxid: Zxid): boolean {
  if (bytes.length >= RECORD_OVERHEAD_BYTES && isWholeButForItsLength(bytes)) return true;

  const scanner = new RecordScanner(bytes.length);
  const lastStart = bytes.length - RECORD_OVERHEAD_BYTES - MIN_ENTRY_BYTES;
  for (let at = 1; at <= lastStart; at++) {
    // Every record begins with four zeros, which excludes most positions quickly.
    if (bytes[at] !== 0 || bytes[at + 3] !== 0) continue;

    scanner.reset(bytes, at);
    if (scanner.next() && scanner.zxid > lastZxid) return true;
  }

  return false;
}

/** Tries each "B" as the end of the first record, and checks whether the checksum then matches. */
function isWholeButForItsLength(bytes: Buffer): boolean {
  const expected = bytes.readUInt32BE(CHECKSUM_AT);
  let checksum = ADLER_START;
  let from = RECORD_HEAD_BYTES;

  let at = bytes.indexOf(END_OF_RECORD, from);
  while (at >= 0) {
    checksum = adler32(checksum, bytes, from, at);
    if (checksum === expected) return true;

    from = at;
    at = bytes.indexOf(END_OF_RECORD, at + 1);
  }

  return false;
}
