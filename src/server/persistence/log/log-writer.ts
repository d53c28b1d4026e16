/**
 * Appends to the txn log with group commit (FileTxnLog, SyncRequestProcessor): txns are collected
 * in a group while the previous group is written and synced. Each group takes one write and one
 * sync. Only one group is under way at a time, so the durable part of the log is always a prefix.
 *
 * The rest of the server uses this class through `TxnLog`.
 */
import { NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import { GatherWriter } from "../../../common/protocol/jute/gather-writer.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DiskClient, WriteOptions } from "../disk-client.ts";
import { logName } from "../file-names.ts";
import { type Job, until } from "../job.ts";
import type { StorageConfig, StorageCounters, StorageFailure } from "../storage-facts.ts";
import { LOG_HEADER_BYTES, logHeader, RECORD_OVERHEAD_BYTES, writeRecord } from "./log-format.ts";

/** The size of the slabs into which short records are copied. */
const SLAB_BYTES = threshold("first group", 64 * 1024, 64);

/** No group is larger, unless it has a single entry. This limits how long a torn write can be. */
export const MAX_GROUP_BYTES = threshold("largest group", 16 * 2 ** 20, 400);

/** About this many txns lie between two places at which a reader of the current file can begin. */
const TXNS_PER_BOOKMARK = threshold("log bookmark", 10_000, 5);

/** The file is extended when fewer bytes than this are left (FilePadding). */
const MIN_PADDING_BYTES = 4096;

export interface LogWriterOptions {
  readonly disk: DiskClient;
  readonly config: Pick<
    StorageConfig,
    "preAllocSizeBytes" | "forceSync" | "fsyncWarningThresholdMs"
  >;
  readonly counters: StorageCounters | null;
  readonly environment: Environment;
  readonly logger: Logger;

  /** The earliest monotonic time at which the disk result that is being processed was ready. */
  readonly earliestMs: () => number;

  /** Called when everything up to this zxid is durable. */
  readonly appended: (upTo: Zxid) => void;

  /** Called if a write fails. The writer has stopped by then. */
  readonly failed: (failure: StorageFailure) => void;
}

/** The file that is being written, and how far. */
export interface ActiveLog {
  readonly name: string;
  /** Bytes written, including those under way. */
  readonly end: number;
  /** Where some of its records begin, oldest first, so that a reader can skip what lies before. */
  readonly bookmarks: readonly Bookmark[];
}

interface Bookmark {
  readonly zxid: Zxid;
  readonly offset: number;
}

/** Records that are written and synced together. */
interface Group {
  readonly records: GatherWriter;
  /** The size of the records. */
  used: number;
  txns: number;
  firstZxid: Zxid;
  lastZxid: Zxid;
}

export class LogWriter {
  /** The number of txns that were appended since the last snapshot began, and their bytes. */
  txns = 0;
  bytes = 0;

  /** The bytes of the txns that are not durable yet. */
  unwritten = 0;

  readonly #options: LogWriterOptions;

  /** Full groups that wait to be written, oldest first. */
  readonly #full: Group[] = [];

  /** The group that new txns join. */
  #gathering: Group = emptyGroup();

  /** Whether a group is being written and synced. */
  #underWay = false;

  /** Whether the group under way belongs to a history that has been replaced. */
  #underWayIsStale = false;

  /** Whether the next group is to be written as soon as that is possible. */
  #flushWanted = false;

  /** While this is above zero, txns are only collected, not written. */
  #holds = 0;

  #stopped = false;

  /** The name of the current file; null if the next group begins a new one. */
  #file: string | null = null;

  /** Where the records of the current file end, and its size including the padding. */
  #end = 0;
  #size = 0;

  #bookmarks: Bookmark[] = [];
  #txnsSinceBookmark = 0;

  // A txn is first appended to a group, then written with its group, and then durable.
  #lastAppended: Zxid = NO_ZXID;
  #lastWritten: Zxid = NO_ZXID;
  #durable: Zxid = NO_ZXID;

  /** The callers of `whenDurable`. */
  #waiting: { readonly zxid: Zxid; readonly callback: () => void }[] = [];

  constructor(options: LogWriterOptions) {
    this.#options = options;
  }

  /**
   * Called after recovery: the log contains entries up to `zxid`, of which `txns` with `bytes` are
   * not in a snapshot. The next entry starts a new file.
   */
  start(zxid: Zxid, txns: number, bytes: number): void {
    assert(
      !this.#underWay && this.#holds === 0,
      "No write to the log is in progress when recovery restarts the log.",
    );
    this.#restart(zxid, txns, bytes);
  }

  /**
   * The history has been replaced by a leader's snapshot (SNAP), and now ends at `zxid`. Discards
   * the collected txns, and does not acknowledge the group under way. Includes a `hold`, so the
   * caller must call `release` when the files are ready for new txns.
   */
  replaceHistory(zxid: Zxid): void {
    this.#waiting.length = 0;
    this.#restart(zxid, 0, 0);
    this.#holds += 1;
    this.#underWayIsStale = this.#underWay;
  }

  /**
   * Begins no write until each call has been matched by a `release`. A group under way is finished.
   */
  hold(): void {
    this.#holds += 1;
  }

  release(): void {
    if (this.#stopped) return;

    assert(this.#holds > 0, "Writes to the log are resumed only after they were held back.");
    this.#holds -= 1;
    if (this.#flushWanted) this.flush();
    this.#notifyWaiting();
  }

  /** Adds a txn to the next group. Nothing is written before `flush`. */
  append(zxid: Zxid, entry: Buffer): void {
    if (this.#stopped) return;
    assert(
      zxid > this.#lastAppended,
      "Each transaction that is logged has a higher zxid than the one before it.",
    );

    const size = entry.length + RECORD_OVERHEAD_BYTES;
    let group = this.#gathering;
    if (group.used + size > MAX_GROUP_BYTES.value && group.used > 0) {
      this.#full.push(group);
      group = emptyGroup();
      this.#gathering = group;
    }

    const { records } = group;
    records.makeRoom(entry.length);
    writeRecord(records.fields, entry, records);

    if (group.used === 0) group.firstZxid = zxid;
    group.used += size;
    group.lastZxid = zxid;
    group.txns += 1;

    this.#lastAppended = zxid;
    this.unwritten += size;
    this.txns += 1;
    this.bytes += size;
  }

  /** Writes the collected txns: now, or as soon as the group under way is durable. */
  flush(): void {
    if (this.#stopped || (this.#gathering.used === 0 && this.#full.length === 0)) return;

    if (this.#underWay || this.#holds > 0) {
      this.#flushWanted = true;
    } else {
      this.#writeNextGroup();
    }
  }

  /**
   * Begins to count for the next snapshot, and begins a new file, so that a purge can later remove
   * the txns before this snapshot.
   */
  snapshotBegins(): void {
    this.txns = 0;
    this.bytes = 0;
    this.roll();
  }

  /**
   * Makes the next group begin a new file, which is named after its first zxid. A snapshot must
   * follow: scripts that keep the newest three logs and snapshots rely on one log per snapshot.
   */
  roll(): void {
    const file = this.#file;
    if (file === null) return;

    const { disk, logger } = this.#options;
    const length = this.#end;
    this.#file = null;
    if (this.#size <= length) return;

    // Most of the closed log's padding is removed, so that readers and purges see its size. The
    // log is valid with the padding too, so a failure is only logged.
    this.whenDurable(this.#lastWritten, () =>
      disk.truncateLog(file, length, (failure) => {
        if (failure !== null && failure.code !== "ENOENT") {
          logger({ level: "warn", message: failure.message, data: { code: failure.code } });
        }
      }),
    );
  }

  /**
   * Flushes, and calls back once everything up to `zxid` is durable and there is no hold. The
   * callback is called at once if that is so already, and never after a failure.
   */
  whenDurable(zxid: Zxid, callback: () => void): void {
    if (this.#isDurable(zxid)) {
      callback();
      return;
    }

    this.#waiting.push({ zxid, callback });
    this.flush();
  }

  /** `whenDurable` as a step of a job; by default, for everything that has been appended. */
  untilDurable(zxid = this.#lastAppended): Job {
    return until((resume) => this.whenDurable(zxid, resume));
  }

  /** The last zxid that was appended, durable or not. */
  get lastAppended(): Zxid {
    return this.#lastAppended;
  }

  /** Everything up to this zxid is durable. */
  get durable(): Zxid {
    return this.#durable;
  }

  /** About how many bytes of the txns up to `zxid` wait behind the group under way. */
  unwrittenUpTo(zxid: Zxid): number {
    let bytes = 0;
    for (const { firstZxid, txns, used } of [...this.#full, this.#gathering]) {
      // The txns of a group are taken to be equally long.
      const count = Math.min(txns, zxid - firstZxid + 1);
      if (count > 0) bytes += Math.round((used * count) / txns);
    }
    return bytes;
  }

  get active(): ActiveLog | null {
    if (this.#file === null) return null;
    return { name: this.#file, end: this.#end, bookmarks: this.#bookmarks };
  }

  /** Discards what has not been written yet, and acknowledges nothing from now on. */
  stop(): void {
    this.#stopped = true;
    this.#full.length = 0;
    this.#gathering = emptyGroup();
    this.#waiting.length = 0;
  }

  #restart(zxid: Zxid, txns: number, bytes: number): void {
    this.#full.length = 0;
    this.#gathering = emptyGroup();
    this.#flushWanted = false;
    this.#file = null;
    this.#lastAppended = zxid;
    this.#lastWritten = zxid;
    this.#durable = zxid;
    this.txns = txns;
    this.bytes = bytes;
    this.unwritten = 0;
  }

  #isDurable(zxid: Zxid): boolean {
    return this.#durable >= zxid && this.#holds === 0;
  }

  #writeNextGroup(): void {
    assert(!this.#underWay, "Only one write to the log is in progress at a time.");

    const { disk, config, environment } = this.#options;
    const group = this.#takeGroup();
    assert(group.firstZxid > this.#lastWritten, "Transactions reach the log in zxid order.");

    const name = this.#file ?? logName(group.firstZxid);
    const parts = group.records.take();
    const bytes = parts.map((part) => part.bytes);

    const beginsFile = this.#file === null;
    if (beginsFile) {
      this.#file = name;
      this.#end = 0;
      this.#size = 0;
      this.#bookmarks = [];
      this.#txnsSinceBookmark = 0;

      // If the zxids leap to a new epoch, the header names the txn before this file. Otherwise a
      // reader could not tell whether the end of the last epoch is missing.
      const leaps = this.#lastWritten > ZERO_ZXID && group.firstZxid !== this.#lastWritten + 1;
      bytes.unshift(logHeader(leaps ? this.#lastWritten : NO_ZXID));
    }

    const offset = this.#end;
    if (this.#txnsSinceBookmark >= TXNS_PER_BOOKMARK.value) {
      this.#bookmarks.push({ zxid: group.firstZxid, offset });
      this.#txnsSinceBookmark = 0;
    }

    this.#end += group.used + (beginsFile ? LOG_HEADER_BYTES : 0);
    this.#lastWritten = group.lastZxid;
    this.#txnsSinceBookmark += group.txns;
    this.#underWay = true;

    const sinceMs = environment.monotonicMs();
    const options: WriteOptions = {
      sync: config.forceSync,
      retryOnFullDisk: true,
      size: this.#preallocate(),
      // A log that has this name already holds txns that this server does not know of.
      requires: beginsFile ? "new" : undefined,
    };
    disk.write("log", name, offset, bytes, options, (failure) => {
      for (const { slab } of parts) slab.release();

      if (failure === null) {
        this.#groupWritten(group, sinceMs, name);
      } else {
        this.#writeFailed(failure);
      }
    });
  }

  #takeGroup(): Group {
    this.#flushWanted = false;
    const full = this.#full.shift();
    if (full !== undefined) {
      // The txns after a full group belong to the same flush.
      this.#flushWanted = true;
      return full;
    }

    const group = this.#gathering;
    this.#gathering = emptyGroup();
    return group;
  }

  /**
   * Extends the file in large steps, so that a sync need not also store a new file size each time.
   * @returns the size of the file after the next write; undefined if enough padding is left
   */
  #preallocate(): number | undefined {
    const { preAllocSizeBytes } = this.#options.config;
    if (preAllocSizeBytes === 0 || this.#end + MIN_PADDING_BYTES < this.#size) return undefined;

    this.#size = this.#end + preAllocSizeBytes;
    return this.#size;
  }

  #groupWritten(group: Group, sinceMs: number, file: string): void {
    this.#underWay = false;
    if (this.#stopped) return;

    // These txns are not part of the new history, so they must not be acknowledged.
    if (this.#underWayIsStale) {
      this.#underWayIsStale = false;
      return;
    }

    assert(
      group.firstZxid > this.#durable && group.lastZxid === this.#lastWritten,
      "A finished write to the log continues the durable part of the present history.",
    );
    assert(group.used <= this.unwritten, "Each byte that waits for the log is written only once.");

    this.#measureWrite(group, sinceMs, file);
    this.#durable = group.lastZxid;
    this.unwritten -= group.used;

    // This comes before the flush, so that txns appended by the callback join the next group.
    this.#options.appended(group.lastZxid);
    if (this.#flushWanted) this.flush();
    if (this.#waiting.length > 0) this.#notifyWaiting();
  }

  #measureWrite(group: Group, sinceMs: number, file: string): void {
    const { environment, earliestMs, config, logger, counters } = this.#options;
    if (counters !== null) {
      counters.fsyncMs.add(Math.floor(environment.monotonicMs() - sinceMs));
      counters.groupTxns.add(group.txns);
    }

    // The disk is not to blame for an answer that had to wait because this server was busy.
    const tookMs = Math.round(earliestMs() - sinceMs);
    if (tookMs > config.fsyncWarningThresholdMs) {
      if (counters !== null) counters.slowFsyncs++;
      logger({
        level: "warn",
        message:
          "Writing to the log was slow; clients wait for such writes. Check the load on the " +
          "disk that holds the transaction log.",
        data: { code: "SLOW_FSYNC", file: `log/${file}`, tookMs, bytes: group.used },
      });
    }
  }

  #notifyWaiting(): void {
    const due = this.#waiting.filter(({ zxid }) => this.#isDurable(zxid));
    if (due.length === 0) return;

    this.#waiting = this.#waiting.filter(({ zxid }) => !this.#isDurable(zxid));
    for (const { callback } of due) callback();
  }

  /**
   * The write is not repeated. The file may now contain any part of the group, and a second sync
   * could wrongly report success. Only a new process may read the file again.
   */
  #writeFailed(failure: StorageFailure): void {
    this.#underWay = false;
    if (this.#stopped) return;

    this.stop();
    this.#options.failed(failure);
  }
}

function emptyGroup(): Group {
  const records = new GatherWriter(SLAB_BYTES.value);
  return { records, used: 0, txns: 0, firstZxid: NO_ZXID, lastZxid: NO_ZXID };
}
