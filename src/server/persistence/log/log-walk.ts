/**
 * Reads txn logs in order, chunk by chunk, and passes their records to a visitor; used by recovery and for learners
 * that receive a DIFF. Every chunk starts at a record, so entries are views into the chunk and nothing is copied.
 */
import { NO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskClient } from "../disk-client.ts";
import type { LogFile } from "../file-names.ts";
import type { StorageFailure } from "../storage-facts.ts";
import { isLogHeader, LOG_HEADER_BYTES, RecordScanner } from "./log-format.ts";

const CHUNK_BYTES = 2 ** 20;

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

/** What to do after a record: continue, wait for `resume`, or stop for good. */
export type Step = "on" | "pause" | "stop";

export interface LogWalkVisitor {
  /** `scanner` describes the record and is valid during the call. */
  record(scanner: RecordScanner, file: LogFile, offset: number): Step;
  /** Called at the end of a file; call `next` to continue with the next one. */
  fileEnded(end: LogEnd, next: () => void): void;
  /** Called after the last file. */
  done(): void;
  failed(failure: StorageFailure): void;
}

export class LogWalk {
  readonly #disk: Pick<DiskClient, "read">;
  readonly #files: readonly LogFile[];
  readonly #visitor: LogWalkVisitor;
  #scanner = new RecordScanner(0);
  #index = -1;
  /** File offset of the scanner's present chunk. */
  #base = 0;
  #wanted = CHUNK_BYTES;
  #from: number;
  #lastZxid: Zxid = NO_ZXID;
  #atEnd = false;
  #stopped = false;

  /** `files`: oldest first. `from`: where a record of the first one begins; 0 = at its header. */
  constructor(disk: Pick<DiskClient, "read">, files: readonly LogFile[], visitor: LogWalkVisitor, from = 0) {
    this.#disk = disk;
    this.#files = files;
    this.#visitor = visitor;
    this.#from = from;
  }

  start(): void {
    this.#nextFile();
  }

  /** Continues after a "pause". */
  resume(): void {
    if (!this.#stopped) this.#scan();
  }

  stop(): void {
    this.#stopped = true;
  }

  get #file(): LogFile {
    return this.#files[this.#index]!;
  }

  #nextFile(): void {
    if (this.#stopped) return;
    this.#index += 1;
    if (this.#index >= this.#files.length) return this.#visitor.done();
    this.#lastZxid = NO_ZXID;
    this.#scanner = new RecordScanner(this.#file.size);
    const from = this.#from;
    this.#from = 0;
    this.#read(from, CHUNK_BYTES);
  }

  #read(offset: number, length: number): void {
    this.#base = offset;
    this.#wanted = length;
    this.#disk.read("log", this.#file.name, offset, length, (failure, bytes) => {
      if (this.#stopped) return;
      if (failure !== null) this.#visitor.failed(failure);
      else this.#chunk(bytes);
    });
  }

  #chunk(bytes: Buffer): void {
    this.#atEnd = bytes.length < this.#wanted;
    if (this.#base > 0) {
      this.#scanner.reset(bytes, 0);
    } else {
      if (!isLogHeader(bytes)) return this.#ended(0, true, bytes.length === 0);
      this.#scanner.reset(bytes, LOG_HEADER_BYTES);
    }
    this.#scan();
  }

  #scan(): void {
    const scanner = this.#scanner;
    while (scanner.next()) {
      this.#lastZxid = scanner.zxid;
      const step = this.#visitor.record(scanner, this.#file, this.#base + scanner.recordAt);
      if (step === "stop") this.#stopped = true;
      if (step !== "on" || this.#stopped) return;
    }
    const offset = this.#base + scanner.offset;
    if (scanner.stop !== "more") return this.#ended(offset, false, false);
    if (!this.#atEnd) return this.#read(offset, Math.max(CHUNK_BYTES, scanner.needed));
    this.#ended(offset, false, scanner.exhausted);
  }

  #ended(length: number, headless: boolean, exact: boolean): void {
    const end: LogEnd = { file: this.#file, length, lastZxid: this.#lastZxid, headless, exact };
    this.#visitor.fileEnded(end, () => this.#nextFile());
  }
}
