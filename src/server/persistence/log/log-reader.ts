/**
 * Reads the log for a learner that is too far behind for the committed log in memory (LearnerHandler,
 * TxnLogProposalIterator). The writer goes on at the same time, so the newest file may end with an incomplete record.
 *
 * The learner treats the entries as committed, but a log can contain txns that never were: those that only a deposed
 * leader had logged remain when a SNAP replaces its history, and only the gap after them reveals it. The log is
 * therefore read twice: entries are returned only after the whole range was found to be complete.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, logsOf, type StoredFile, snapshotsOf } from "../file-names.ts";
import type { LogReading, LogReadingEnd, LogVisitor } from "../storage-facts.ts";
import { follows } from "./log-format.ts";
import { leapsOver, readTail } from "./log-replay.ts";
import { type LogEnd, LogWalk, type Step } from "./log-walk.ts";
import type { ActiveLog } from "./log-writer.ts";

/**
 * Beyond a few files, each counts as at least so many bytes. Reading hundreds of small files from a slow disk can take
 * longer than initLimit, at each attempt of the learner, while a snapshot needs no disk.
 */
const FEW_FILES = 16;
const BYTES_PER_FILE = 2 ** 20;

export interface LogReaderOptions {
  readonly disk: DiskClient;
  readonly from: Zxid;
  readonly to: Zxid;
  /** Largest total size of log files to read, in bytes; 0 = no limit. */
  readonly maxBytes: number;
  /** The file that is being written. */
  readonly active: () => ActiveLog | null;
  readonly visitor: LogVisitor;
  /** Called when the reader has finished, with any outcome. */
  readonly closed: (reader: LogReader) => void;
}

export class LogReader implements LogReading {
  readonly #options: LogReaderOptions;
  #walk: LogWalk | null = null;
  /** True during the first pass, which returns no entries. */
  #surveying = true;
  /** Zxids of the snapshots on disk. */
  #snapshots: readonly Zxid[] = [];
  /** The newest entry below `from`, kept until it is known whether an entry equals `from`. */
  #anchor: { readonly zxid: Zxid; readonly entry: Buffer } | null = null;
  /** Zxid of the last entry that was checked or returned in this pass. */
  #last: Zxid | null = null;
  #paused = false;
  #over = false;

  constructor(options: LogReaderOptions) {
    this.#options = options;
  }

  /** Starts reading. Everything that was appended up to `to` must be in the files. */
  start(): void {
    if (this.#over) return;
    const { disk } = this.#options;
    disk.list("snap", (snapFailure, snapFiles) => {
      if (this.#over) return;
      if (snapFailure !== null) return this.#end("failed");
      this.#snapshots = snapshotsOf(snapFiles).map((file) => file.zxid);
      disk.list("log", (failure, files) => {
        if (this.#over) return;
        if (failure !== null) this.#end("failed");
        else this.#open(files);
      });
    });
  }

  resume(): void {
    if (this.#over || !this.#paused) return;
    this.#paused = false;
    if (this.#last !== null && this.#last >= this.#options.to) return this.#end("complete");
    this.#walk?.resume();
  }

  cancel(): void {
    if (!this.#over) this.#close();
  }

  /** Ends the reading because the storage starts a recovery, which may change the history. */
  fail(): void {
    this.#end("failed");
  }

  #open(files: readonly StoredFile[]): void {
    const { from, maxBytes } = this.#options;
    const active = this.#options.active();
    const logs = logsFrom(logsOf(files), from);
    if (logs.length === 0 || logs[0]!.zxid > from) return this.#end("missing");
    // The padding of the active file is not read and does not count.
    const bytes = logs.reduce((sum, log) => sum + (log.name === active?.name ? active.end : log.size), 0);
    if (maxBytes > 0 && (bytes > maxBytes || logs.length > Math.max(FEW_FILES, maxBytes / BYTES_PER_FILE)))
      return this.#end("tooLarge");
    this.#read(logs);
  }

  #read(logs: readonly LogFile[]): void {
    const { disk } = this.#options;
    this.#walk = new LogWalk(disk, logs, {
      record: ({ zxid, entry }) => this.#record(zxid, entry, logs),
      fileEnded: (end, next) => this.#fileEnded(end, next),
      done: () => this.#short(this.#last === null ? "missing" : "gap"),
      failed: () => this.#end("failed"),
    });
    this.#walk.start();
  }

  #record(zxid: Zxid, entry: Buffer, logs: readonly LogFile[]): Step {
    if (this.#last === null) {
      if (zxid < this.#options.from) {
        this.#anchor = { zxid, entry };
        return "on";
      }
      if (zxid > this.#options.from && !this.#takeAnchor()) return "stop";
    }
    // After a SNAP, a log has gaps. A learner that received such a history would keep them forever.
    if (this.#last !== null && (!follows(this.#last, zxid) || leapsOver(this.#snapshots, this.#last, zxid))) {
      this.#short("gap");
      return "stop";
    }
    this.#take(zxid, entry);
    if (this.#over) return "stop";
    if (this.#paused) return "pause";
    if (zxid < this.#options.to) return "on";
    if (this.#surveying) this.#readAgain(logs);
    else this.#end("complete");
    return "stop";
  }

  /** If the next file begins an epoch, its zxids would not show that damage has hidden the rest of this one. */
  #fileEnded({ file, length, exact }: LogEnd, next: () => void): void {
    if (exact) return next();
    readTail(this.#options.disk, file, length, (failure, tail) => {
      if (failure !== null) this.#end("failed");
      else if (tail?.length === 0) next();
      else this.#short("gap");
    });
  }

  #takeAnchor(): boolean {
    const anchor = this.#anchor;
    this.#anchor = null;
    if (anchor === null) this.#short("missing");
    else this.#take(anchor.zxid, anchor.entry);
    return !this.#over;
  }

  #take(zxid: Zxid, entry: Buffer): void {
    this.#last = zxid;
    if (!this.#surveying && !this.#options.visitor.entry(zxid, entry)) this.#paused = true;
  }

  #readAgain(logs: readonly LogFile[]): void {
    this.#surveying = false;
    this.#last = null;
    this.#read(logs);
  }

  /** The first pass found everything, so anything that is missing in the second pass is a failure. */
  #short(outcome: "missing" | "gap"): void {
    this.#end(this.#surveying ? outcome : "failed");
  }

  #end(outcome: LogReadingEnd): void {
    if (this.#over) return;
    this.#close();
    this.#options.visitor.end(outcome);
  }

  #close(): void {
    this.#over = true;
    this.#anchor = null;
    this.#walk?.stop();
    this.#options.closed(this);
  }
}
