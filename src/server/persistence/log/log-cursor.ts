/**
 * Reads one txn log chunk by chunk. Every chunk starts at a record, so entries are views into it
 * and nothing is copied.
 *
 * ```ts
 * while (yield* log.read()) while (log.next()) use(log.zxid, log.entry);
 * ```
 */
import { NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { threshold } from "../../../common/threshold.ts";
import type { LogFile } from "../file-names.ts";
import { type Job, type Reader, read } from "../job.ts";
import {
  isLogHeader,
  LOG_HEADER_BYTES,
  lengthWithoutZeros,
  previousIn,
  RECORD_HEAD_BYTES,
  RECORD_OVERHEAD_BYTES,
  RecordScanner,
} from "./log-format.ts";

const CHUNK_BYTES = threshold("log chunk", 2 ** 20, 1500);
/** No write is longer than a group of records, or a single record that is longer than a group. */
const LONGEST_GROUP_BYTES = 16 * 2 ** 20;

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
  /** The txn before this file, as its header says; ZERO_ZXID if it does not. */
  previous = ZERO_ZXID;
  /** Of the present record. */
  zxid = NO_ZXID;
  readonly #disk: Reader;
  readonly #scanner: RecordScanner;
  /** File offset of the scanner's chunk. */
  #base: number;
  #isLastChunk = false;

  /** `from`: where a record begins; 0 = at the header. */
  constructor(disk: Reader, file: LogFile, from = 0) {
    this.#disk = disk;
    this.file = file;
    this.#scanner = new RecordScanner(file.size);
    this.#base = from;
  }

  /** Reads the next chunk. @returns false at the end of the valid records */
  *read(): Job<boolean> {
    const scanner = this.#scanner;
    if (scanner.stop !== "more" || this.#isLastChunk) return false;
    const wanted = Math.max(CHUNK_BYTES.value, scanner.needed);
    this.#base += scanner.offset;
    const bytes = yield* read(this.#disk, "log", this.file.name, this.#base, wanted);
    this.#isLastChunk = bytes.length < wanted;
    scanner.reset(bytes, 0);
    if (this.#base > 0) return true;
    if (!isLogHeader(bytes)) return false;
    this.previous = previousIn(bytes);
    scanner.offset = LOG_HEADER_BYTES;
    return true;
  }

  /** Moves to the next record of the chunk, if there is one. */
  next(): boolean {
    if (!this.#scanner.next()) return false;
    this.zxid = this.#scanner.zxid;
    return true;
  }

  /** Stays valid. */
  get entry(): Buffer {
    return this.#scanner.entry;
  }

  /** Where the present record begins in the file. */
  get offset(): number {
    return this.#base + this.#scanner.recordAt;
  }

  /** Valid once `read` has returned false. */
  get end(): LogEnd {
    const length = this.#base + this.#scanner.offset;
    return {
      file: this.file,
      length,
      lastZxid: this.zxid,
      headless: length === 0,
      exact: this.#scanner.exhausted,
    };
  }

  /**
   * The bytes after the valid records, without the padding; null if there are more than one write
   * can leave.
   */
  *tail(): Job<Buffer | null> {
    const { length: start, exact } = this.end;
    let end = start;
    let mostBytes = LONGEST_GROUP_BYTES;
    for (let from = start; !exact; from += CHUNK_BYTES.value) {
      const bytes = yield* read(this.#disk, "log", this.file.name, from, CHUNK_BYTES.value);
      const used = lengthWithoutZeros(bytes);
      if (used > 0) end = from + used;
      if (from === start && used >= RECORD_HEAD_BYTES) {
        mostBytes = Math.max(mostBytes, bytes.readInt32BE(8) + RECORD_OVERHEAD_BYTES);
      }
      if (end - start > mostBytes) return null;
      if (bytes.length < CHUNK_BYTES.value) break;
    }
    return end === start
      ? Buffer.alloc(0)
      : yield* read(this.#disk, "log", this.file.name, start, end - start);
  }
}
