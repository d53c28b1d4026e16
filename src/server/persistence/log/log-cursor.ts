/**
 * Reads the records of one txn log, chunk by chunk, as part of a job. Every chunk starts at a
 * record, so the entries are views into the chunk and nothing is copied.
 *
 * ```ts
 * const log = new LogCursor(disk, file);
 * while (yield* log.read()) {
 *   while (log.next()) use(log.zxid, log.entry);
 * }
 * ```
 */
import { NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { isMarshallingError } from "../../../common/protocol/txn.ts";
import { threshold } from "../../../common/threshold.ts";
import type { LogFile } from "../file-names.ts";
import { type Job, type Reader, read } from "../job.ts";
import {
  isLogHeader,
  LOG_HEADER_BYTES,
  lengthWithoutZeros,
  previousZxidIn,
  RECORD_HEAD_BYTES,
  RECORD_LENGTH_AT,
  RECORD_OVERHEAD_BYTES,
  RecordScanner,
} from "./log-format.ts";

const CHUNK_BYTES = threshold("log chunk", 2 ** 20, 1500);

/** No write to a log is longer than this, unless it has a single record that is longer. */
const MAX_WRITE_BYTES = 16 * 2 ** 20;

/** Where the valid records of a file end, and what follows them. */
export interface LogEnd {
  readonly file: LogFile;
  /** Length of the valid part in bytes. */
  readonly length: number;
  /** Last zxid in this file; NO_ZXID if it has no records. */
  readonly lastZxid: Zxid;
  /** The file header is missing: nothing in the file was ever durable, or the file is not a log. */
  readonly headless: boolean;
  /** Nothing follows the valid part, not even padding. */
  readonly exact: boolean;
}

export class LogCursor {
  readonly file: LogFile;

  /**
   * The txn before this file, as its header says. NO_ZXID if the header does not tell, and
   * ZERO_ZXID if Apache ZooKeeper has written the file or the header has not been read.
   */
  previous = ZERO_ZXID;

  /** The zxid of the current record. */
  zxid = NO_ZXID;

  readonly #disk: Reader;
  readonly #scanner: RecordScanner;

  /** Where the scanner's chunk begins in the file. */
  #chunkOffset: number;

  #isLastChunk = false;

  /** The last txn before the next record, also if it is in an earlier file. */
  #lastTxn: Zxid;

  /**
   * @param from the offset of a record, or 0 to begin with the header
   * @param after the last txn of the log before this one, if the caller has read that
   */
  constructor(disk: Reader, file: LogFile, from = 0, after = NO_ZXID) {
    this.#disk = disk;
    this.file = file;
    this.#scanner = new RecordScanner(file.size);
    this.#chunkOffset = from;
    this.#lastTxn = after;
  }

  /** Reads the next chunk. @returns false at the end of the valid records */
  *read(): Job<boolean> {
    const scanner = this.#scanner;
    if (scanner.stop !== "more" || this.#isLastChunk) return false;

    // The chunk begins with the record that was incomplete, and must have room for all of it.
    const wanted = Math.max(CHUNK_BYTES.value, scanner.needed);
    this.#chunkOffset += scanner.offset;
    const bytes = yield* read(this.#disk, "log", this.file.name, this.#chunkOffset, wanted);
    this.#isLastChunk = bytes.length < wanted;
    scanner.reset(bytes, 0);
    if (this.#chunkOffset > 0) return true;

    // The first chunk begins with the header.
    if (!isLogHeader(bytes)) return false;
    this.previous = previousZxidIn(bytes);
    scanner.offset = LOG_HEADER_BYTES;
    return true;
  }

  /** Moves to the next txn of the chunk, if there is one. */
  next(): boolean {
    while (this.#scanner.next()) {
      const { zxid } = this.#scanner;
      if (zxid === this.#lastTxn && this.mayRepeatZxid) continue;

      this.zxid = zxid;
      this.#lastTxn = zxid;
      return true;
    }

    return false;
  }

  /**
   * Whether the current record may have the zxid of the txn before it. Apache ZooKeeper 3.9 logs
   * such an error for a write that it cannot decode. That record is no txn of the history.
   */
  get mayRepeatZxid(): boolean {
    return this.previous === ZERO_ZXID && isMarshallingError(this.entry);
  }

  /** Like `next`, but also stops at the records that are no txns. */
  nextRecord(): boolean {
    if (!this.#scanner.next()) return false;

    this.zxid = this.#scanner.zxid;
    return true;
  }

  /** The encoded txn of the current record. It stays valid when the cursor moves on. */
  get entry(): Buffer {
    return this.#scanner.entry;
  }

  /** Where the current record begins in the file. */
  get offset(): number {
    return this.#chunkOffset + this.#scanner.recordAt;
  }

  /** Where the valid records end. To be asked once `read` has returned false. */
  get end(): LogEnd {
    const length = this.#chunkOffset + this.#scanner.offset;
    return {
      file: this.file,
      length,
      lastZxid: this.zxid,
      headless: length === 0,
      exact: this.#scanner.exhausted,
    };
  }

  /**
   * Reads the bytes after the valid records, without the padding.
   * @returns null if there are more than one write can leave, so that they cannot be a torn write
   */
  *tail(): Job<Buffer | null> {
    const { length: start, exact } = this.end;
    if (exact) return Buffer.alloc(0);

    // The padding can be large, so it is searched in chunks for the last byte that is not zero.
    // All chunks are read into the same memory.
    let end = start;
    let maxBytes = MAX_WRITE_BYTES;
    let bytes: Buffer | undefined;
    for (let from = start; ; from += CHUNK_BYTES.value) {
      bytes = yield* read(this.#disk, "log", this.file.name, from, CHUNK_BYTES.value, {
        spare: bytes,
      });
      const used = lengthWithoutZeros(bytes);
      if (used > 0) end = from + used;

      if (from === start && used >= RECORD_HEAD_BYTES) {
        const firstRecordBytes = bytes.readInt32BE(RECORD_LENGTH_AT) + RECORD_OVERHEAD_BYTES;
        maxBytes = Math.max(maxBytes, firstRecordBytes);
      }

      if (end - start > maxBytes) return null;
      if (bytes.length < CHUNK_BYTES.value) break;
    }

    if (end === start) return Buffer.alloc(0);
    return yield* read(this.#disk, "log", this.file.name, start, end - start);
  }
}
