/**
 * Appends to the txn log with group commit (FileTxnLog, SyncRequestProcessor): txns are collected
 * while the previous group is written and synced. Each group takes one write and one sync, and only
 * one group is under way at a time, so the durable part is always a prefix.
 */
import { NO_ZXID, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import type { Environment, Logger } from "../../../common/io/environment.ts";
import { threshold } from "../../../common/threshold.ts";
import type { DiskClient } from "../disk-client.ts";
import { logName } from "../file-names.ts";
import { type Job, until } from "../job.ts";
import type { StorageConfig, StorageCounters, StorageFailure } from "../storage-facts.ts";
import { LOG_HEADER_BYTES, logHeader, putRecord, RECORD_OVERHEAD_BYTES } from "./log-format.ts";

const FIRST_GROUP_BYTES = threshold("first group", 64 * 1024, 64);
/**
 * Largest group in bytes, unless a single entry is larger. It limits how long a torn write can be.
 */
export const MAX_GROUP_BYTES = threshold("largest group", 4 * 2 ** 20, 400);
/** The file is extended when fewer bytes than this are left (FilePadding). */
const GROW_BEFORE_BYTES = 4096;

export interface LogWriterOptions {
  readonly disk: DiskClient;
  readonly config: Pick<
    StorageConfig,
    "preAllocSizeBytes" | "forceSync" | "fsyncWarningThresholdMs"
  >;
  /** The next group begins a new file if the present one has so many txns. */
  readonly txnsPerFile: number;
  readonly counters: StorageCounters | null;
  readonly environment: Environment;
  /** Earliest monotonic time in ms at which the present disk result can have been ready. */
  readonly earliestMs: () => number;
  readonly logger: Logger;
  /** Called when everything up to this zxid is durable. */
  readonly appended: (upTo: Zxid) => void;
  readonly failed: (failure: StorageFailure) => void;
}

/** The file that is being written, and how far. */
export interface ActiveLog {
  readonly name: string;
  /** Bytes written, including those under way. */
  readonly end: number;
}

interface Group {
  bytes: Buffer;
  used: number;
  txns: number;
  firstZxid: Zxid;
  lastZxid: Zxid;
}

export class LogWriter {
  readonly #options: LogWriterOptions;
  /** Full groups that wait to be written, oldest first. */
  readonly #full: Group[] = [];
  #gathering: Group = emptyGroup();
  /** Buffer of the last written group, for reuse. */
  #spare: Buffer | null = null;
  #underWay = false;
  #flushWanted = false;
  #file: string | null = null;
  #end = 0;
  #size = 0;
  #lastAppended: Zxid = NO_ZXID;
  #lastWritten: Zxid = NO_ZXID;
  #durable: Zxid = NO_ZXID;
  /** While this is above zero, txns are only collected, not written. */
  #holds = 0;
  /** The group under way belongs to a history that has been replaced. */
  #underWayIsStale = false;
  #stopped = false;
  #waiting: { readonly zxid: Zxid; readonly callback: () => void }[] = [];
  #txnsInFile = 0;
  /** Txns and their bytes since the last snapshot began. */
  txns = 0;
  bytes = 0;
  /** Bytes of txns that are not durable yet. */
  unwritten = 0;

  constructor(options: LogWriterOptions) {
    this.#options = options;
  }

  /**
   * Called after recovery: the log contains entries up to `zxid`, of which `txns` with `bytes` are
   * not in a snapshot. The next entry starts a new file.
   */
  start(zxid: Zxid, txns: number, bytes: number): void {
    assert(!this.#underWay && this.#holds === 0, "Recovery waits for what is being written.");
    this.#restart(zxid, txns, bytes);
  }

  /**
   * The history has been replaced by a leader's snapshot (SNAP) and ends at `zxid`. Discards
   * collected txns, does not acknowledge the group under way, and writes nothing until `release`
   * has been called once for each call.
   */
  replaceHistory(zxid: Zxid): void {
    this.#waiting.length = 0;
    this.#restart(zxid, 0, 0);
    this.#holds += 1;
    this.#underWayIsStale = this.#underWay;
  }

  /**
   * Writes nothing until `release` has been called once for each call. A group under way is
   * finished.
   */
  hold(): void {
    this.#holds += 1;
  }

  release(): void {
    if (this.#stopped) return;
    this.#holds -= 1;
    if (this.#flushWanted) this.flush();
    this.#tell();
  }

  append(zxid: Zxid, entry: Buffer): void {
    if (this.#stopped) return;
    assert(zxid > this.#lastAppended, "The log only grows.");
    const size = entry.length + RECORD_OVERHEAD_BYTES;
    let group = this.#gathering;
    if (group.used + size > MAX_GROUP_BYTES.value && group.used > 0) {
      this.#full.push(group);
      group = this.#gathering = emptyGroup();
    }
    if (group.bytes.length - group.used < size) this.#grow(group, size);
    if (group.used === 0) group.firstZxid = zxid;
    group.used = putRecord(group.bytes, group.used, entry);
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
      this.#write();
    }
  }

  snapshotBegins(): void {
    this.txns = 0;
    this.bytes = 0;
    this.roll();
  }

  /** Starts a new file with the next group, named after its first zxid. */
  roll(): void {
    const file = this.#file;
    if (file === null) return;
    const { disk, logger } = this.#options;
    const length = this.#end;
    this.#file = null;
    if (this.#size <= length) return;
    // Removes the padding of the closed log, so that its size is the true one for readers and
    // purges. This is optional.
    this.whenDurable(this.#lastWritten, () =>
      disk.truncate("log", file, length, (failure) => {
        if (failure !== null) {
          logger({ level: "warn", message: failure.message, data: { code: failure.code } });
        }
      }),
    );
  }

  /**
   * Calls back once everything up to `zxid` is durable, at once if it already is. Never after a
   * failure.
   */
  whenDurable(zxid: Zxid, callback: () => void): void {
    if (this.#isDurable(zxid)) return callback();
    this.#waiting.push({ zxid, callback });
    this.flush();
  }

  /** `whenDurable` as a step of a job; by default, for everything that has been appended. */
  untilDurable(zxid = this.#lastAppended): Job {
    return until((resume) => this.whenDurable(zxid, resume));
  }

  /** Last zxid appended, durable or not. */
  get lastAppended(): Zxid {
    return this.#lastAppended;
  }

  get durable(): Zxid {
    return this.#durable;
  }

  /** About how many bytes wait for the disk, of the txns up to `zxid`. */
  unwrittenUpTo(zxid: Zxid): number {
    return this.#full.reduce((sum, { lastZxid, used }) => (lastZxid <= zxid ? sum + used : sum), 0);
  }

  get active(): ActiveLog | null {
    return this.#file === null ? null : { name: this.#file, end: this.#end };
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

  #write(): void {
    const { disk, config, environment } = this.#options;
    if (this.#txnsInFile >= this.#options.txnsPerFile) this.roll();
    const group = this.#takeGroup();
    const name = this.#file ?? logName(group.firstZxid);
    const bytes = [group.bytes.subarray(0, group.used)];
    if (this.#file === null) {
      this.#file = name;
      this.#end = 0;
      this.#size = 0;
      this.#txnsInFile = 0;
      const leaps = this.#lastWritten > ZERO_ZXID && group.firstZxid !== this.#lastWritten + 1;
      bytes.unshift(logHeader(leaps ? this.#lastWritten : NO_ZXID));
    }
    this.#lastWritten = group.lastZxid;
    this.#txnsInFile += group.txns;
    const offset = this.#end;
    this.#end += group.used + (bytes.length === 1 ? 0 : LOG_HEADER_BYTES);
    this.#underWay = true;
    const since = environment.monotonicMs();
    const growth = this.#growth();
    const options = { sync: config.forceSync, retryOnFullDisk: true, ...growth };
    disk.write("log", name, offset, bytes, options, (failure) => {
      if (failure === null) {
        this.#written(group, since, name);
      } else {
        this.#failed(failure);
      }
    });
  }

  #takeGroup(): Group {
    this.#flushWanted = false;
    const full = this.#full.shift();
    if (full !== undefined) {
      this.#flushWanted = true;
      return full;
    }
    const group = this.#gathering;
    this.#gathering = { ...emptyGroup(), bytes: this.#spare ?? EMPTY };
    this.#spare = null;
    return group;
  }

  #growth(): { size: number } | undefined {
    const ahead = this.#options.config.preAllocSizeBytes;
    if (ahead === 0 || this.#end + GROW_BEFORE_BYTES < this.#size) return undefined;
    this.#size = this.#end + ahead;
    return { size: this.#size };
  }

  #written(group: Group, since: number, file: string): void {
    this.#underWay = false;
    if (this.#stopped) return;
    if (this.#underWayIsStale) {
      this.#underWayIsStale = false;
      return;
    }
    const { environment, earliestMs, config, logger, counters } = this.#options;
    if (counters !== null) counters.fsyncMs.add(Math.floor(environment.monotonicMs() - since));
    counters?.groupTxns.add(group.txns);
    // The disk is not to blame for an answer that had to wait because this server was busy.
    const tookMs = Math.round(earliestMs() - since);
    if (tookMs > config.fsyncWarningThresholdMs) {
      if (counters !== null) counters.slowFsyncs++;
      const data = { code: "SLOW_FSYNC", file: `log/${file}`, tookMs, bytes: group.used };
      logger({
        level: "warn",
        message: "Writing to the log was slow; every client waits for it.",
        data,
      });
    }
    if (group.bytes.length <= MAX_GROUP_BYTES.value) this.#spare = group.bytes;
    this.#durable = group.lastZxid;
    this.unwritten = Math.max(0, this.unwritten - group.used);
    // Txns appended by this callback join the next group.
    this.#options.appended(group.lastZxid);
    if (this.#flushWanted) this.flush();
    if (this.#waiting.length > 0) this.#tell();
  }

  #tell(): void {
    const due = this.#waiting.filter(({ zxid }) => this.#isDurable(zxid));
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter(({ zxid }) => !this.#isDurable(zxid));
    for (const { callback } of due) callback();
  }

  /**
   * The file may now contain any part of the group, and a second sync could report success wrongly.
   * The file may be read again only after a restart.
   */
  #failed(failure: StorageFailure): void {
    this.#underWay = false;
    if (this.#stopped) return;
    this.stop();
    this.#options.failed(failure);
  }

  #grow(group: Group, size: number): void {
    let capacity = Math.max(group.bytes.length, FIRST_GROUP_BYTES.value);
    while (capacity - group.used < size) capacity *= 2;
    const grown = Buffer.allocUnsafeSlow(capacity);
    group.bytes.copy(grown, 0, 0, group.used);
    group.bytes = grown;
  }
}

const EMPTY = Buffer.alloc(0);

function emptyGroup(): Group {
  return { bytes: EMPTY, used: 0, txns: 0, firstZxid: NO_ZXID, lastZxid: NO_ZXID };
}
