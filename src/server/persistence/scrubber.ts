/**
 * Finds damage in the files of a running server before a restart needs them (`storage.scrubber`;
 * decision 14, after TigerBeetle's scrubber). The tree in memory is a good copy, so the scrubber
 * can repair what it finds. A round has up to three jobs, each a state of the storage chart:
 *
 * 1. Verify: read all snapshots and logs slowly, and check their checksums.
 * 2. Cover: after damage, take a snapshot, so that no recovery needs the damaged file any more.
 * 3. Set aside: rename the damaged file and all older ones.
 */
import { MAX_REPAIRS, type StorageEvent } from "../../../spec/storage/storage.machine.ts";
import { counterOf, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { EpochFiles } from "./epoch-files.ts";
import { type LogFile, logsOf, type SnapshotFile, snapshotsOf } from "./file-names.ts";
import { failureOf, type Job, list, type Reader, run, StorageError, until } from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";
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
  readonly log: Pick<LogWriter, "durable" | "lastAppended" | "roll">;
  readonly epochFiles: Pick<EpochFiles, "verify">;
  readonly snapshots: Pick<Snapshots, "request">;
}

export class Scrubber {
  readonly #services: StorageServices;
  readonly #parts: ScrubbedParts;
  #cancelJob = (): void => {};

  /** Continues the running job; the next `step` calls it. */
  #continuation: (() => void) | null = null;

  #restedSteps = 0;

  /** The zxid in the name of the file that is being verified, or that was found damaged. */
  #fileZxid = NO_ZXID;

  /** The zxid of the newest snapshot that was taken during the running job. */
  #takenZxid = NO_ZXID;

  constructor(services: StorageServices, parts: ScrubbedParts) {
    this.#services = services;
    this.#parts = parts;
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

    if (chart.matches("open.ready.scrub.resting")) {
      this.#restedSteps++;
      if (this.#restedSteps % RESTING_STEPS === 0) chart.send({ type: "RESTED" });
    } else {
      continuation?.();
    }
  }

  /** To be called for every new snapshot, whoever has asked for it. */
  snapshotTaken(zxid: Zxid): void {
    this.#takenZxid = Math.max(this.#takenZxid, zxid) as Zxid;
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
    this.#logDamage(damage, `${MAX_REPAIRS} new snapshots have not helped. Replace the disk.`);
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
          message: `The files are not verified: ${message}`,
          data: { code },
        });
      }
      chart.send({ type: "SCRUB_ENDED" });
    };

    this.#cancelJob = run(job, (event) => chart.send(event), failed);
  }

  /** Checks each file, newest first, and that the files together make a history without a gap. */
  *#verify(): Job<StorageEvent> {
    const { disk, counters } = this.#services;
    const { durable } = this.#parts.log;
    this.#takenZxid = NO_ZXID;

    // A purge removes logs before snapshots, so in this order no log seems to be missing.
    const logs = logsOf(yield* list(disk, "log")).filter(({ zxid }) => zxid <= durable);
    const snapFiles = yield* list(disk, "snap");
    const snapshots = snapshotsOf(snapFiles);

    const listed = new Set(snapFiles.map(({ name }) => name));
    this.#parts.epochFiles.verify(listed, (file) => this.#epochFileRestored(file));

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

    const [newest] = snapshots;
    if (newest === undefined || needed > newest.zxid) {
      // No single file is to blame, so the new snapshot replaces them all.
      this.#fileZxid = durable;
      const damage =
        newest === undefined
          ? missingFile("snap", "Every snapshot is missing.")
          : missingFile("log", `The log with the txn ${formatZxid(needed)} is missing.`);

      return { type: "DAMAGE_FOUND", damage };
    }

    if (counters !== undefined) counters.scrubRounds++;
    return { type: "FILES_WHOLE" };
  }

  /** Takes a snapshot that has every txn which is in the files now. */
  *#cover(damage: StorageFailure): Job<StorageEvent> {
    const { database, chart } = this.#services;
    const { log, snapshots } = this.#parts;
    const isWritingSnapshot = () => chart.matches("open.ready.snapshot.requested");
    const nextStep = () => until((resume) => this.#atNextStep(resume));
    this.#logDamage(damage, "A new snapshot replaces it. Check the disk.");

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

    return { type: this.#takenZxid >= needed ? "SNAPSHOT_COVERS" : "SCRUB_ENDED" };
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
        "A new snapshot has replaced the damaged file, which is set aside with the older ones.",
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

function missingFile(area: "log" | "snap", message: string): StorageFailure {
  return { code: "FILE_MISSING", message, file: area, offset: 0 };
}
