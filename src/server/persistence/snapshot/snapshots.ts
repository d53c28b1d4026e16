/**
 * Takes the snapshots of a running server (`storage.snapshots`). There are three reasons for one:
 *
 * - It is due: enough has been logged, or the server has started with txns in its logs, or the
 *   newest snapshot lacks the id of the ensemble. Nobody waits for it, so it is throttled.
 * - An operator or the scrubber has requested it. It runs at full speed.
 * - A tree was received from a leader (SNAP), and replaces the history on the disk.
 *
 * The first group of methods sends events to the storage chart. The chart decides whether a
 * snapshot may begin, and its effects call the second group.
 */
import { ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import type { Timers } from "../../../common/io/timers.ts";
import { logsOf, snapshotName, snapshotsOf } from "../file-names.ts";
import { type Job, list, run, until } from "../job.ts";
import { removeSnapshotsAfter } from "../log/log-cut.ts";
import type { LogWriter } from "../log/log-writer.ts";
import { asidePrefix, placed, setAside } from "../set-aside.ts";
import type { SnapshotReason, StorageFailure } from "../storage-facts.ts";
import type { StorageServices } from "../storage-services.ts";
import { ReceivedTree } from "./received-tree.ts";
import { SnapshotSchedule, type Turn } from "./snapshot-schedule.ts";
import { writeSnapshot } from "./snapshot-writer.ts";

/** What a throttled snapshot needs in order to pause. */
export interface SnapshotPacing {
  readonly timers: Timers;
  /** The servers of an ensemble take turns at writing; this returns the turn of this server. */
  turn(): Turn;
}

export interface SnapshotsOptions {
  readonly log: LogWriter;
  /** The id of the ensemble; null until it is decided. */
  readonly ensembleId: () => string | null;
  /** Without it, no snapshot pauses. */
  readonly pacing: SnapshotPacing | undefined;
  /** Called with the zxid of each new snapshot, before SNAPSHOT_TAKEN is reported. */
  readonly taken: (zxid: Zxid) => void;
}

/** What a recovery has found of the newest snapshot. */
export interface LoadedSnapshot {
  /** null if the server has no history. */
  readonly name: string | null;
  readonly ensembleId: string | null;
  /** Whether the logs have later txns. */
  readonly isOutdated: boolean;
}

export class Snapshots {
  /** The name of the snapshot that a recovery would load; null if there is none. */
  newestName: string | null = null;

  readonly #services: StorageServices;
  readonly #options: SnapshotsOptions;
  readonly #schedule: SnapshotSchedule;

  /** The latest tree that a leader has begun to send. */
  #received: ReceivedTree | undefined;

  /** Whether the files of this server must be set aside once that tree is stored. */
  #replacesOtherHistory = false;

  /** The id in the snapshot that was loaded or begun last. */
  #storedEnsembleId: string | null = null;

  /** Whether the recovery has replayed txns, and no snapshot was begun since. */
  #hasReplayed = false;

  #lastFailure: StorageFailure | null = null;
  #cancelJob = (): void => {};

  constructor(services: StorageServices, options: SnapshotsOptions) {
    const { config, environment, database } = services;
    this.#services = services;
    this.#options = options;
    this.#schedule = new SnapshotSchedule(config, environment, database, options.log);
  }

  // ---- for the rest of the server

  /** To be called at the end of each recovery. */
  recovered({ name, ensembleId, isOutdated }: LoadedSnapshot): void {
    this.newestName = name;
    this.#storedEnsembleId = ensembleId;
    this.#hasReplayed = isOutdated;
  }

  /** Whether enough was logged since the last snapshot, and no snapshot is running. */
  get isDue(): boolean {
    return this.#mayBegin && this.#schedule.isDue;
  }

  get #mayBegin(): boolean {
    const { config, chart } = this.#services;
    return config.logsTxns && chart.matches("open.ready.snapshot.idle");
  }

  /**
   * Takes a snapshot if operators could otherwise lose something with their usual scripts. To be
   * called regularly while everything in the tree is committed.
   *
   * - Each start begins a new log. Scripts keep as many logs as snapshots, and would remove a log
   *   that the newest snapshot needs.
   * - Scripts copy snapshots and logs, and would leave the id of the ensemble behind.
   */
  takeIfOwed(): void {
    const id = this.#options.ensembleId();
    const isOwed = this.#hasReplayed || (id !== null && id !== this.#storedEnsembleId);
    if (isOwed && this.#mayBegin) this.#services.chart.send({ type: "SNAPSHOT_DUE" });
  }

  takeIfDue(): void {
    if (this.isDue) this.#services.chart.send({ type: "SNAPSHOT_DUE" });
  }

  /**
   * Takes a snapshot at full speed, in place of a throttled one that may be running. Does nothing
   * if a requested snapshot is running already, or if the server has no history.
   */
  request(): void {
    const { config, database, chart } = this.#services;
    const hasHistory = database.lastProcessedZxid >= ZERO_ZXID;

    if (config.logsTxns && hasHistory && chart.matches("open.ready")) {
      chart.send({ type: "SNAPSHOT_REQUESTED" });
    }
  }

  /** Gives up the running snapshot, if there is one. Another is due with the next txn. */
  postpone(): void {
    const { chart } = this.#services;
    if (!chart.hasTag("writesSnapshot")) return;

    chart.send({ type: "SNAPSHOT_ENDED" });
    this.#schedule.dueWithNextTxn();
  }

  /**
   * Empties the database, and returns the loader for the tree that a leader sends. The caller must
   * end with `storeReceivedTree`, or with `Storage.recover` if the tree does not arrive in full.
   */
  receiveTree(zxid: Zxid): ReceivedTree {
    const { config, database, chart } = this.#services;
    this.#received = new ReceivedTree(database, zxid, chart, this.#options.ensembleId());
    if (!config.logsTxns) this.#received.close();

    return this.#received;
  }

  /**
   * Makes the tree in memory, which came from a leader, the history on the disk. Txns after the
   * tree's zxid are removed from the log. Answered by SNAPSHOT_TAKEN with the reason "received".
   * @param options.isOtherHistory whether the old files may have other txns under the same zxids
   */
  storeReceivedTree({ isOtherHistory = false } = {}): void {
    const { config, database, chart, report } = this.#services;
    this.#replacesOtherHistory = isOtherHistory;

    if (config.logsTxns) {
      chart.send({ type: "TREE_RECEIVED" });
    } else {
      // Nothing is written: a snapshot of a tree that keeps changing is useless without the log.
      report({ type: "SNAPSHOT_TAKEN", reason: "received", zxid: database.lastProcessedZxid });
    }
  }

  /** Why the last snapshot has failed; null if it has not. */
  get lastFailure(): StorageFailure | null {
    return this.#lastFailure;
  }

  // ---- the effects of the storage chart

  /** Begins a snapshot of the tree in memory. */
  start(reason: SnapshotReason): void {
    if (reason === "received") {
      // The tree is written from memory, so what was copied while it arrived is not needed.
      this.#received = undefined;
    } else {
      this.#options.log.snapshotBegins();
    }

    this.#write(reason);
  }

  /** Begins to write the leader's tree to a file while it is still arriving. */
  startCopy(): void {
    this.#write("received", this.#received);
  }

  /** The whole tree has arrived, so its file gets its end. */
  sealCopy(): void {
    this.#received?.seal();
  }

  cancel(): void {
    this.#cancelJob();
  }

  /** @param content the bytes of the file; by default, the database is serialised */
  #write(reason: SnapshotReason, content?: ReceivedTree): void {
    const { config, database, disk, environment, fail } = this.#services;
    const { log, pacing } = this.#options;
    const ensembleId = this.#options.ensembleId();
    this.#schedule.chooseThresholds();
    this.#storedEnsembleId = ensembleId;
    this.#hasReplayed = false;

    let sinceMs = environment.monotonicMs();
    const pause = (resume: () => void): void => {
      const isThrottled = reason === "due" && pacing !== undefined;
      const pauseMs = isThrottled ? this.#schedule.pauseMs(pacing.turn()) : 0;

      // Operators take a long `snapshottime` for a slow disk, so pauses do not count towards it.
      sinceMs += pauseMs;

      if (pauseMs === 0) {
        resume();
      } else {
        pacing?.timers.set("snapshot", pauseMs, resume);
      }
    };

    const isFromLeader = reason === "received";
    const job = writeSnapshot({
      disk,
      database,
      content,
      ensembleId,
      environment,
      compression: config.compression,
      // The leader waits for this snapshot, and only for initLimit.
      isUrgent: isFromLeader,
      // The leader's tree changed while it was sent, and the last zxid that it may contain is
      // unknown here.
      digestEnabled: config.digestEnabled && !isFromLeader,
      pause: () => until(pause),
      logDurable: () => log.untilDurable(),
    });
    const ended = (zxid: Zxid | null): void => this.#ended(reason, zxid, sinceMs);

    // A leader's tree is in no other file, so the server cannot go on without that snapshot.
    this.#cancelJob = isFromLeader
      ? run(this.#asNewest(job), ended, ({ failure }) => fail(failure))
      : run(job, ended, ({ failure }) => this.#failed(failure));
  }

  /**
   * Recovery loads the snapshot with the highest zxid, so later ones of the old history must go.
   */
  *#asNewest(snapshot: Job<Zxid | null>): Job<Zxid | null> {
    const zxid = yield* snapshot;
    if (zxid === null) return null;

    if (this.#replacesOtherHistory) {
      yield* this.#setOtherFilesAside(zxid);
    } else {
      yield* removeSnapshotsAfter(this.#services.disk, zxid);
    }
    return zxid;
  }

  /**
   * Renames all logs, and all snapshots but the new one. Their txns must never be taken for those
   * of the leader's history, by a learner of this server or by a backup.
   */
  *#setOtherFilesAside(zxid: Zxid): Job {
    const { config, disk, environment, logger } = this.#services;
    const kept = snapshotName(zxid, config.compression);
    const snapshots = snapshotsOf(yield* list(disk, "snap")).filter(({ name }) => name !== kept);
    const logs = logsOf(yield* list(disk, "log"));

    // Logs go first, as in a purge, and the newest snapshot last, as in `removeSnapshotsAfter`.
    const files = [...placed("log", logs), ...placed("snap", snapshots.reverse())];
    const prefix = asidePrefix(environment.wallMs(), "replaced");
    yield* setAside(disk, files, prefix);
    if (files.length === 0) return;

    logger({
      level: "warn",
      message:
        "The leader's data has replaced the data that this server had before it joined. Its " +
        `former snapshots and logs are kept as ${prefix}*.`,
      data: { code: "HISTORY_REPLACED", files: files.length },
    });
  }

  /** @param zxid that of the new file; null if the database was emptied before it was complete */
  #ended(reason: SnapshotReason, zxid: Zxid | null, sinceMs: number): void {
    const { config, chart, environment, counters, report } = this.#services;
    chart.send({ type: "SNAPSHOT_ENDED" });
    if (zxid === null) return;

    this.newestName = snapshotName(zxid, config.compression);
    this.#lastFailure = null;
    counters?.snapshotMs.add(Math.max(0, Math.floor(environment.monotonicMs() - sinceMs)));
    this.#options.taken(zxid);
    report({ type: "SNAPSHOT_TAKEN", reason, zxid });
  }

  /** The server continues without this snapshot: the older ones and the log are still complete. */
  #failed(failure: StorageFailure): void {
    const { chart, logger, counters } = this.#services;
    logger({
      level: "error",
      message: `No snapshot was taken: ${failure.message}. The log is kept and continues to grow.`,
      data: { ...failure },
    });
    if (counters !== undefined) counters.snapshotsFailed++;

    this.#lastFailure = failure;
    chart.send({ type: "SNAPSHOT_ENDED" });
  }
}
