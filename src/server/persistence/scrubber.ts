/**
 * Finds damage in the files of a running server before a restart needs them (`storage.scrubber`;
 * docs/design/repair.md, after TigerBeetle's scrubber). The tree in memory is a good copy, so the
 * scrubber can repair what it finds. A round has up to three jobs, each a state of the storage
 * chart:
 *
 * 1. Verify: list the files. If a reading is due, read them all slowly and check their checksums.
 * 2. Cover: after damage, take a snapshot, so that no recovery needs the damaged file any more.
 * 3. Set aside: rename the damaged file and all older ones.
 *
 * A reading costs far more than all else that an idle server does. So it is due only after
 * `zoetrope.scrubInterval`, or when a file has disappeared, and most rounds end after the listing.
 *
 * A reading can take hours. So the scrubber also checks regularly that the current log and the
 * newest snapshot still exist, and begins a new round at once if somebody has removed them.
 */
import { MAX_REPAIRS, type StorageEvent } from "../../../spec/storage/storage.machine.ts";
import { counterOf, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { EpochFiles } from "./epoch-files.ts";
import {
  type LogFile,
  logsOf,
  parseLogName,
  type SnapshotFile,
  snapshotsOf,
} from "./file-names.ts";
import { failureOf, type Job, list, type Reader, run, StorageError, until } from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";
import { isLogHeader, LOG_HEADER_BYTES } from "./log/log-format.ts";
import type { LogWriter } from "./log/log-writer.ts";
import { asidePrefix, placed, setAside } from "./set-aside.ts";
import type { Snapshots } from "./snapshot/snapshots.ts";
import type { StorageFailure } from "./storage-facts.ts";
import type { StorageServices } from "./storage-services.ts";
import { verifyLog, verifySnapshot } from "./verify-file.ts";

/** Calls of `step` between two rounds: ten ticks. */
const RESTING_STEPS = 20;

/** Other errors, such as too many open files, say nothing about the content of a file. */
const DAMAGE_CODES: ReadonlySet<string> = new Set([
  "BAD_SNAPSHOT",
  "CORRUPT_RECORD",
  "LOG_GAP",
  "EIO",
]);

export interface ScrubbedParts {
  readonly log: Pick<LogWriter, "durable" | "lastAppended" | "roll" | "active">;
  readonly epochFiles: Pick<EpochFiles, "verify">;
  readonly snapshots: Pick<Snapshots, "request" | "newestName">;

  /** Called when a new snapshot has replaced files that were missing. */
  readonly filesRewritten: () => void;
}

export class Scrubber {
  /** Whether files are missing, without which the next start would lose txns. */
  lacksFiles = false;

  readonly #services: StorageServices;
  readonly #parts: ScrubbedParts;
  #cancelJob = (): void => {};

  /** Continues the running job; the next `step` calls it. */
  #continuation: (() => void) | null = null;

  #restedSteps = 0;

  /** A reading is due at 0, and stays due until one has found all files whole. */
  #stepsUntilReading: number;

  /** The names of the logs that had content when they were last seen. */
  readonly #knownLogs = new Set<string>();

  /** The files whose existence is being checked, or that were found missing by that check. */
  readonly #watched = new Set<string>();

  /** The zxid in the name of the file that is being verified, or that was found damaged. */
  #fileZxid = NO_ZXID;

  /** The zxid of the newest snapshot that was taken during the running job. */
  #takenZxid = NO_ZXID;

  constructor(services: StorageServices, parts: ScrubbedParts) {
    this.#services = services;
    this.#parts = parts;

    // The first reading can wait, because a start reads the files that the next start needs.
    this.#stepsUntilReading = services.config.stepsBetweenScrubs;
  }

  /**
   * Does a little work, and reads a megabyte at most. To be called every half tick while everything
   * in the tree is committed.
   */
  step(): void {
    const { config, chart } = this.#services;
    if (!config.logsTxns || !chart.matches("open.ready")) return;

    const continuation = this.#continuation;
    this.#continuation = null;
    if (this.#stepsUntilReading > 0) this.#stepsUntilReading--;

    if (chart.matches("open.ready.scrub.resting")) {
      this.#restedSteps++;
      if (this.#restedSteps % RESTING_STEPS === 0) chart.send({ type: "RESTED" });
    } else {
      continuation?.();
    }
  }

  /** Begins a new round if the current log or the newest snapshot is gone. Called with `step`. */
  watchFiles(): void {
    const { config, chart } = this.#services;
    if (!config.logsTxns || !chart.matches("open.ready")) return;

    const { log, snapshots } = this.#parts;
    const { active, durable } = log;

    // A log without a durable txn may not exist yet, because the disk is full. One that has been
    // emptied, as `: > log.1` does, has lost its header.
    const file = active && parseLogName({ name: active.name, size: active.end });
    if (file !== null && file.zxid <= durable) {
      this.#knownLogs.add(file.name);
      this.#watchFile("log", file.name, isLogHeader);
    }
    this.#watchFile("snap", snapshots.newestName, (bytes) => bytes.length > 0);
  }

  /** @param isThere judges the first bytes of the file */
  #watchFile(area: "log" | "snap", name: string | null, isThere: (bytes: Buffer) => boolean): void {
    const { disk, chart } = this.#services;
    if (name === null || this.#watched.has(name)) return;

    this.#watched.add(name);
    disk.read(area, name, 0, LOG_HEADER_BYTES, (failure, bytes) => {
      // A missing file stays in the set, so that it causes only one round.
      const isMissing = failure === null ? !isThere(bytes) : failure.code === "ENOENT";
      if (!isMissing) {
        this.#watched.delete(name);
        return;
      }

      this.lacksFiles ||= name === this.#parts.log.active?.name;
      this.#stepsUntilReading = 0;
      if (chart.matches("open.ready.scrub.verifying")) chart.send({ type: "SCRUB_ENDED" });
      if (chart.matches("open.ready.scrub.resting")) chart.send({ type: "RESTED" });
    });
  }

  /** To be called after each recovery, so that the first round can tell whether a log is gone. */
  recovered(logs: readonly LogFile[]): void {
    for (const name of namesWithContent(logs)) this.#knownLogs.add(name);
  }

  /** To be called for every new snapshot, whoever has asked for it. */
  snapshotTaken(zxid: Zxid): void {
    this.#takenZxid = Math.max(this.#takenZxid, zxid) as Zxid;

    // The new file may have the name of one that was missing.
    this.#watched.clear();
  }

  // ---- the effects of the storage chart

  startVerifying(): void {
    this.#start(this.#verify());
  }

  startCovering(damage: StorageFailure): void {
    this.#start(this.#cover(damage));
  }

  startSettingAside(): void {
    this.#start(this.#setAside());
  }

  /** Only logs the damage, because earlier repairs have not helped. */
  giveUp(damage: StorageFailure): void {
    this.#logDamage(
      damage,
      `The corruption keeps recurring, although ${MAX_REPAIRS} new snapshots were ` +
        "written. Replace the disk.",
    );
  }

  cancel(): void {
    this.#cancelJob();
  }

  // ---- the jobs, each of which ends with the chart's next event

  #start(job: Job<StorageEvent>): void {
    const { chart, logger } = this.#services;

    const failed = ({ failure: { code, message } }: StorageError): void => {
      // A missing file is no fault: a purge may remove it before it is set aside.
      if (code !== "ENOENT") {
        logger({
          level: "warn",
          message: `The background check of the data files failed: ${message}`,
          data: { code },
        });
      }
      chart.send({ type: "SCRUB_ENDED" });
    };

    this.#cancelJob = run(job, (event) => chart.send(event), failed);
  }

  /** Checks that no file is missing, and reads them all if that is due. */
  *#verify(): Job<StorageEvent> {
    const { disk } = this.#services;
    const { durable, active } = this.#parts.log;
    this.#takenZxid = NO_ZXID;

    // A purge removes logs before snapshots, so in this order no log seems to be missing.
    const logs = (yield* this.#listLogs()).filter(({ zxid }) => zxid <= durable);
    const snapFiles = yield* list(disk, "snap");
    const snapshots = snapshotsOf(snapFiles);

    const listed = new Set(snapFiles.map(({ name }) => name));
    this.#parts.epochFiles.verify(listed, (file) => this.#epochFileRestored(file));

    // These two cannot wait until all other files have been read.
    if (snapshots.length === 0)
      return this.#foundMissing(
        "snap",
        "All snapshot files have disappeared from the data directory.",
      );
    if (this.lacksFiles && active !== null && this.#watched.has(active.name)) {
      return this.#foundMissing(
        "log",
        `log/${active.name}, the current log, was removed or emptied.`,
      );
    }

    if (this.#stepsUntilReading > 0) return { type: "SCRUB_ENDED" };
    return yield* this.#readFiles(snapshots, logs, durable);
  }

  /** Lists the logs, and makes a reading due if one has been removed or emptied. */
  *#listLogs(): Job<LogFile[]> {
    // A log that is begun while the disk answers may not be in the listing yet.
    const expected = [...this.#knownLogs];
    const logs = logsOf(yield* list(this.#services.disk, "log"));
    const present = new Set(namesWithContent(logs));

    // It may have been purged. Only the contents of the others tell whether it leaves a gap.
    const gone = expected.filter((name) => !present.has(name));
    if (gone.length > 0) this.#stepsUntilReading = 0;

    for (const name of gone) this.#knownLogs.delete(name);
    for (const name of present) this.#knownLogs.add(name);
    return logs;
  }

  /**
   * Checks each file, newest first, and that the files together make a history without a gap.
   * @param durable the last txn that was durable before the files were listed
   */
  *#readFiles(snapshots: SnapshotFile[], logs: LogFile[], durable: Zxid): Job<StorageEvent> {
    const { config, disk, counters } = this.#services;
    const slowDisk: Reader = { read: (...args) => this.#atNextStep(() => disk.read(...args)) };
    const newestFirst = [...snapshots, ...logs].sort((a, b) => b.zxid - a.zxid);

    // The newest txn that no file has shown yet. A snapshot stands for all txns up to its zxid.
    let needed = durable;

    for (const file of newestFirst) {
      this.#fileZxid = file.zxid;
      const cursor = new LogCursor(slowDisk, file);
      const snapshot = snapshots.find((candidate) => candidate === file);
      const failure = yield* failureOf(
        snapshot ? verifySnapshot(slowDisk, snapshot) : verifyLog(cursor, durable, needed),
      );

      if (failure?.code === "ENOENT") {
        // A purge has removed this file and the older ones.
        needed = NO_ZXID;
        break;
      }

      if (failure !== null) {
        // A new snapshot with the same name has replaced the file while it was being read.
        if (snapshot && this.#takenZxid === file.zxid) return { type: "SCRUB_ENDED" };
        if (!DAMAGE_CODES.has(failure.code)) throw new StorageError(failure);

        return { type: "DAMAGE_FOUND", damage: failure };
      }

      if (!snapshot) {
        // If a log begins an epoch, only its header can tell which txn came before it.
        needed = counterOf(file.zxid) > 1 ? ((file.zxid - 1) as Zxid) : cursor.previous;
      } else if (file.zxid >= needed) {
        needed = NO_ZXID;
      }
    }

    if (snapshots.every(({ zxid }) => zxid < needed)) {
      return this.#foundMissing(
        "log",
        `The log with the transaction ${formatZxid(needed)} is missing.`,
      );
    }

    if (counters !== undefined) counters.scrubRounds++;
    this.#stepsUntilReading = config.stepsBetweenScrubs;
    this.#filesAreComplete();
    return { type: "FILES_WHOLE" };
  }

  #foundMissing(area: "log" | "snap", message: string): StorageEvent {
    // No single file is to blame, so the new snapshot replaces them all.
    this.#fileZxid = this.#parts.log.durable;
    this.lacksFiles = true;

    // Only a reading that finds the files whole shows that the repair has helped.
    this.#stepsUntilReading = 0;

    return {
      type: "DAMAGE_FOUND",
      damage: { code: "FILE_MISSING", message, file: area, offset: 0 },
    };
  }

  #filesAreComplete(): void {
    if (this.lacksFiles) this.#parts.filesRewritten();
    this.lacksFiles = false;
  }

  /** Takes a snapshot that has every txn which is in the files now. */
  *#cover(damage: StorageFailure): Job<StorageEvent> {
    const { database, chart } = this.#services;
    const { log, snapshots } = this.#parts;
    const isWritingSnapshot = () => chart.matches("open.ready.snapshot.requested");
    const nextStep = () => until((resume) => this.#atNextStep(resume));
    this.#logDamage(
      damage,
      damage.code === "FILE_MISSING"
        ? "Do not stop this server: it writes a new snapshot from its memory. " +
            "Find out what has removed the files."
        : "A new snapshot replaces it. Check the disk.",
    );

    // The damaged file may be the log that is being written, so later txns go to a new one.
    log.roll();
    const needed = log.lastAppended;

    // The tree must have applied those txns first. A requested snapshot that is running may have
    // begun too early, and a second request would be ignored.
    do {
      yield* nextStep();
    } while (isWritingSnapshot() || database.lastProcessedZxid < needed);

    this.#takenZxid = NO_ZXID;
    snapshots.request();
    while (isWritingSnapshot() && this.#takenZxid < needed) yield* nextStep();

    if (this.#takenZxid < needed) return { type: "SCRUB_ENDED" };

    this.#filesAreComplete();
    return { type: "SNAPSHOT_COVERS" };
  }

  /** Renames the damaged file and all older ones, so that the remaining files have no gap. */
  *#setAside(): Job<StorageEvent> {
    const { config, disk, environment, logger } = this.#services;
    const coveringZxid = this.#takenZxid;
    const isOld = ({ zxid }: LogFile): boolean => zxid <= this.#fileZxid;

    // On an idle server, the new snapshot can have the same zxid as the damaged file.
    const isNew = (file: SnapshotFile): boolean =>
      file.zxid >= coveringZxid && file.compression === config.compression;

    const snapshots = snapshotsOf(yield* list(disk, "snap")).filter(
      (file) => isOld(file) && !isNew(file),
    );
    const logs = logsOf(yield* list(disk, "log")).filter(isOld);

    // Logs go before snapshots, as in a purge: a snapshot from a leader is the only sign that txns
    // are missing in the log before it, so a crash must not leave that log without the snapshot.
    const files = [...placed("log", logs), ...placed("snap", snapshots.reverse())];
    const prefix = asidePrefix(environment.wallMs());
    yield* setAside(disk, files, prefix);

    logger({
      level: "warn",
      message:
        files.length === 0
          ? "A new snapshot replaced the missing files."
          : "A new snapshot replaced the corrupt file. That file and the older ones were " +
            "renamed and are no longer used.",
      data: { code: "SCRUB_REPAIRED", files: files.length, as: `${prefix}*` },
    });
    return { type: "SCRUB_ENDED" };
  }

  #atNextStep(continuation: () => void): void {
    this.#continuation = continuation;
  }

  /** @param remedy sentences that tell the operator what happens now */
  #logDamage({ code, message, file, offset }: StorageFailure, remedy: string): void {
    const { logger, counters } = this.#services;
    if (counters !== undefined) counters.scrubFindings++;

    logger({
      level: "error",
      message: `${message} ${remedy}`,
      data: { code: "SCRUB_FOUND_DAMAGE", cause: code, file, offset },
    });
  }

  #epochFileRestored(name: string): void {
    const { logger, counters, report } = this.#services;
    if (counters !== undefined) counters.scrubFindings++;

    const file = `snap/${name}`;
    logger({
      level: "error",
      message: `${file} had changed on the disk, and has been written again. Check the disk.`,
      data: { code: "SCRUB_FOUND_DAMAGE", file },
    });
    report({ type: "EPOCH_FILE_RESTORED" });
  }
}

function namesWithContent(logs: readonly LogFile[]): string[] {
  return logs.filter(({ size }) => size > 0).map(({ name }) => name);
}
