/**
 * The jobs of the storage chart's `scrub` region: they verify the files, and replace damaged ones
 * by a new snapshot.
 */
import type { StorageEvent } from "../../../spec/storage/storage.machine.ts";
import { counterOf, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import type { DiskClient } from "./disk-client.ts";
import {
  type LogFile,
  logsOf,
  type SnapshotCompression,
  type SnapshotFile,
  snapshotsOf,
} from "./file-names.ts";
import { failureOf, type Job, list, type Reader, StorageError, until } from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";
import type { LogWriter } from "./log/log-writer.ts";
import { asidePrefix, placed, setAside } from "./set-aside.ts";
import type { StorageCounters, StorageFailure } from "./storage-facts.ts";
import { verifyLog, verifySnapshot } from "./verify-file.ts";

/** Calls of `step` between two rounds: ten ticks. */
const RESTING_STEPS = 20;
/** Other errors, such as too many open files, say nothing about a file's content. */
const DAMAGE: ReadonlySet<string> = new Set(["BAD_SNAPSHOT", "CORRUPT_RECORD", "LOG_GAP", "EIO"]);

export interface ScrubberOptions {
  readonly disk: DiskClient;
  readonly log: Pick<LogWriter, "durable" | "lastAppended" | "roll">;
  readonly database: Pick<Database, "lastProcessedZxid">;
  readonly environment: Pick<Environment, "wallMs">;
  readonly logger: Logger;
  readonly counters: StorageCounters | undefined;
  /** Gets the names in the snapshot directory. */
  verifyEpochs(listed: ReadonlySet<string>): void;
  /** That of new snapshots. */
  readonly compression: SnapshotCompression;
  /** Whether a snapshot is being written without pauses. */
  writesSnapshot(): boolean;
  takeSnapshot(): void;
}

export class Scrubber {
  readonly #options: ScrubberOptions;
  /** What the next step continues with. */
  #next: (() => void) | null = null;
  #restedSteps = 0;
  /** The zxid in the name of the file that is being verified, or is damaged. */
  #at = NO_ZXID;
  /** The zxid of the last snapshot that was taken during the present job. */
  #taken = NO_ZXID;

  constructor(options: ScrubberOptions) {
    this.#options = options;
  }

  /**
   * Reads a megabyte at most. To be called every half tick while everything in the tree is
   * committed.
   */
  step(): void {
    const next = this.#next;
    this.#next = null;
    next?.();
  }

  /** In place of `step` between two rounds. @returns whether the next one is due */
  rest(): boolean {
    this.#next = null;
    return ++this.#restedSteps % RESTING_STEPS === 0;
  }

  snapshotTaken(zxid: Zxid): void {
    this.#taken = Math.max(this.#taken, zxid) as Zxid;
  }

  *verify(): Job<StorageEvent> {
    const { disk, log, counters, verifyEpochs } = this.#options;
    const { durable } = log;
    this.#taken = NO_ZXID;
    // A purge removes logs before snapshots, so in this order no log seems to be missing.
    const logs = logsOf(yield* list(disk, "log")).filter(({ zxid }) => zxid <= durable);
    const snapFiles = yield* list(disk, "snap");
    const snapshots = snapshotsOf(snapFiles);
    verifyEpochs(new Set(snapFiles.map(({ name }) => name)));
    const slowly: Reader = { read: (...what) => this.#later(() => disk.read(...what)) };
    /** The newest txn that no file has shown yet. A snapshot stands for the txns before it. */
    let needed = durable;
    for (const file of [...snapshots, ...logs].sort((a, b) => b.zxid - a.zxid)) {
      this.#at = file.zxid;
      const cursor = new LogCursor(slowly, file);
      const snapshot = snapshots.find((one) => one === file);
      const failure = yield* failureOf(
        snapshot ? verifySnapshot(slowly, snapshot) : verifyLog(cursor, durable, needed),
      );
      if (failure?.code === "ENOENT") {
        // A purge has removed this file and the older ones.
        needed = NO_ZXID;
        break;
      }
      // A new snapshot has replaced the file under its name.
      if (failure !== null && snapshot && this.#taken === file.zxid) return { type: "SCRUB_ENDED" };
      if (failure !== null && !DAMAGE.has(failure.code)) throw new StorageError(failure);
      if (failure !== null) return { type: "DAMAGE_FOUND", damage: failure };
      if (!snapshot) {
        needed = counterOf(file.zxid) > 1 ? ((file.zxid - 1) as Zxid) : cursor.previous;
      }
      if (snapshot && file.zxid >= needed) needed = NO_ZXID;
    }
    const [newest] = snapshots;
    if (newest === undefined || needed > newest.zxid) {
      this.#at = durable;
      const message = `${newest === undefined ? "Every snapshot" : `The log with the txn ${formatZxid(needed)}`} is missing.`;
      return {
        type: "DAMAGE_FOUND",
        damage: { code: "FILE_MISSING", message, file: newest ? "log" : "snap", offset: 0 },
      };
    }
    if (counters !== undefined) counters.scrubRounds++;
    return { type: "FILES_WHOLE" };
  }

  *cover(damage: StorageFailure): Job<StorageEvent> {
    const { log, database, writesSnapshot, takeSnapshot } = this.#options;
    this.report(damage, "A new snapshot replaces it. Check the disk.");
    log.roll();
    const needed = log.lastAppended;
    const nextStep = () => until((resume) => this.#later(resume));
    do {
      yield* nextStep();
    } while (writesSnapshot() || database.lastProcessedZxid < needed);
    this.#taken = NO_ZXID;
    takeSnapshot();
    while (writesSnapshot() && this.#taken < needed) yield* nextStep();
    return { type: this.#taken >= needed ? "SNAPSHOT_COVERS" : "SCRUB_ENDED" };
  }

  /** In the order of a purge, for the same reason. */
  *setAside(): Job<StorageEvent> {
    const { disk, environment, logger, compression } = this.#options;
    const covering = this.#taken;
    const isOld = ({ zxid }: LogFile): boolean => zxid <= this.#at;
    const isNew = (file: SnapshotFile): boolean =>
      file.zxid >= covering && file.compression === compression;
    const snapshots = snapshotsOf(yield* list(disk, "snap")).filter(
      (file) => isOld(file) && !isNew(file),
    );
    const files = [
      ...placed("log", logsOf(yield* list(disk, "log")).filter(isOld)),
      ...placed("snap", snapshots.reverse()),
    ];
    const prefix = asidePrefix(environment.wallMs());
    yield* setAside(disk, files, prefix);
    const message =
      "A new snapshot has replaced the damaged file, which is set aside with the older ones.";
    logger({
      level: "warn",
      message,
      data: { code: "SCRUB_REPAIRED", files: files.length, as: `${prefix}*` },
    });
    return { type: "SCRUB_ENDED" };
  }

  report({ code, message, file, offset }: StorageFailure, plan: string): void {
    const { logger, counters } = this.#options;
    if (counters !== undefined) counters.scrubFindings++;
    logger({
      level: "error",
      message: `${message} ${plan}`,
      data: { code: "SCRUB_FOUND_DAMAGE", cause: code, file, offset },
    });
  }

  #later(next: () => void): void {
    this.#next = next;
  }
}
