/**
 * Everything that a server keeps on disk. `Storage` has the lifecycle (recovery, repair, closing),
 * and passes the effects of the storage chart to its parts, each of which has one subject:
 *
 * - `log`: the txn log, with its commit mark and its readers
 * - `epochs`: acceptedEpoch, currentEpoch and the id of the ensemble
 * - `snapshots`: the server's own snapshots, and trees from a leader
 * - `scrubber`: the search for damage in the files of a running server
 * - `health`: what operators and the failure detector want to know about the disk
 *
 * The storage does no I/O itself. It emits disk effects, receives their results through `disk`, and
 * reports to its `listener` what has become durable. These reports are called facts.
 *
 * After STORAGE_FAILED, nothing is written or acknowledged any more: after a failed write or sync
 * the content of the disk is unknown, and a gap in the log is worse than a stopped server
 * (ZOOKEEPER-4882).
 */
import { decidedId } from "../../../spec/ensemble/identity.ts";
import { treeDiffers } from "../../../spec/storage/recovery-setup.ts";
import {
  MAX_REPAIRS,
  type RecoveryOrder,
  type StorageEffect,
  type StorageJob,
} from "../../../spec/storage/storage.machine.ts";
import { NO_EPOCH, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { unreachable } from "../../common/assert.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { Database } from "../tree/database.ts";
import { CommitMark } from "./commit-mark.ts";
import { DiskClient } from "./disk-client.ts";
import { EpochFiles } from "./epoch-files.ts";
import { REPAIR_METADATA } from "./epoch-metadata.ts";
import { EpochStore } from "./epoch-store.ts";
import { type Job, run, until } from "./job.ts";
import { RECORD_OVERHEAD_BYTES } from "./log/log-format.ts";
import { LogWriter } from "./log/log-writer.ts";
import { TxnLog } from "./log/txn-log.ts";
import { purge } from "./purge.ts";
import { Recovery, type RecoveryOptions } from "./recovery.ts";
import { Scrubber } from "./scrubber.ts";
import { type SnapshotPacing, Snapshots } from "./snapshot/snapshots.ts";
import { StorageChart } from "./storage-chart.ts";
import {
  type LostLog,
  type RareFact,
  type ReplayedTxn,
  type StorageConfig,
  type StorageCounters,
  type StorageFact,
  type StorageFailure,
  traceFact,
} from "./storage-facts.ts";
import { StorageHealth } from "./storage-health.ts";
import type { StorageServices } from "./storage-services.ts";

export interface StorageOptions {
  readonly config: StorageConfig;
  readonly database: Database;
  readonly environment: Environment;
  readonly logger: Logger;

  /** Returns the list for the effects of the input that is being processed. */
  readonly effects: () => { push(effect: DiskEffect): unknown };

  /** Receives all facts until another `listener` is set. */
  readonly fact?: (fact: StorageFact) => void;

  /** Called for every txn that recovery applies from the log (to fill the committed log). */
  readonly replayed?: ReplayedTxn;

  /**
   * The earliest monotonic time at which the disk result that is being processed can have been
   * ready; by default, now. It keeps a busy server from blaming its disk for the delay.
   */
  readonly earliestMs?: () => number;

  /**
   * Whether the other servers are a quorum without this one, so that they can replace its damaged
   * files; by default they are not.
   */
  readonly mayRepair?: () => boolean;

  /** Set if the host has found that the log directory has lost its files. */
  readonly lostLog?: LostLog | undefined;

  /** Called when a new snapshot has replaced files that were removed under the running server. */
  readonly filesRewritten?: (() => void) | undefined;

  /** Receives every transition of the storage chart and the recovery chart. */
  readonly stepped?: ChartStepListener;

  readonly tracer?: Tracer | null;

  /** Without it, snapshots do not pause. */
  readonly pacing?: SnapshotPacing;

  readonly counters?: StorageCounters;
}

/** Learns what has become durable. */
export interface StorageListener {
  /** Everything appended up to this zxid is durable. Called once per group, in order. */
  appended(upTo: Zxid): void;
  fact(fact: RareFact): void;
}

export class Storage {
  readonly log: TxnLog;
  readonly epochs: EpochStore;
  readonly snapshots: Snapshots;
  readonly scrubber: Scrubber;
  readonly health: StorageHealth;

  /** Receives the results of disk effects. */
  readonly disk: DiskClient;

  listener: StorageListener;

  readonly #options: StorageOptions;
  readonly #chart: StorageChart;
  readonly #tracer: Tracer | null;
  readonly #logWriter: LogWriter;
  readonly #mark: CommitMark;
  readonly #epochFiles: EpochFiles;

  /** Cleared when a repair has set the remaining files aside. */
  #lostLog: LostLog | undefined;

  #cancelPurge = (): void => {};

  constructor(options: StorageOptions) {
    const { config, database, environment, logger, counters, fact = () => {} } = options;
    this.#options = options;
    this.#lostLog = options.lostLog;
    this.#tracer = options.tracer ?? null;
    this.listener = { fact, appended: (upTo) => fact({ type: "LOG_APPENDED", upTo }) };
    this.disk = new DiskClient(options.effects, { logger, environment });
    this.#chart = new StorageChart((effect) => this.#perform(effect), options.stepped);

    const services: StorageServices = {
      config,
      database,
      environment,
      logger,
      counters,
      disk: this.disk,
      chart: this.#chart,
      report: (rareFact) => this.#report(rareFact),
      fail: (failure) => this.#fail(failure),
    };

    // The writers of the files, which the parts and the recovery share.
    const writer = this.#createLogWriter();
    const epochFiles = new EpochFiles(this.disk, services.fail);
    this.#logWriter = writer;
    this.#epochFiles = epochFiles;
    this.#mark = new CommitMark(this.disk, { isStandalone: !config.epochFiles });
    const copiesMark = config.epochFiles && config.separateLogDir;

    this.log = new TxnLog(services, {
      writer,
      mark: this.#mark,
      markCopy: copiesMark ? new CommitMark(this.disk, { isCopy: true }) : null,
      tracer: this.#tracer,
      awaitedWrite: () => this.health.awaitedWrite,
    });
    this.epochs = new EpochStore(services, epochFiles, writer);
    this.snapshots = new Snapshots(services, {
      log: writer,
      ensembleId: () => decidedId(epochFiles.identity),
      pacing: options.pacing,
      taken: (zxid) => this.scrubber.snapshotTaken(zxid),
    });

    const { log, epochs, snapshots } = this;
    const { filesRewritten = () => {} } = options;
    const scrubber = new Scrubber(services, { log: writer, epochFiles, snapshots, filesRewritten });
    this.scrubber = scrubber;
    this.health = new StorageHealth(services, { log, epochs, epochFiles, snapshots, scrubber });
  }

  /**
   * Empties the database and loads snapshot and log into it, once pending writes are done. Ends
   * with RECOVERED or STORAGE_FAILED.
   */
  recover(): void {
    this.#chart.send({ type: "RECOVER", truncateTo: null, setsAside: false });
  }

  /**
   * TRUNC: like `recover`, but also removes all log records and snapshots after `zxid`.
   * @param observes whether this server is an observer, which may lose more than it is asked to
   */
  truncate(zxid: Zxid, { observes = false } = {}): void {
    this.#chart.send({
      type: "RECOVER",
      truncateTo: zxid,
      setsAside: false,
      ...(observes && { observes }),
    });
  }

  /**
   * After a recovery that has found damage: revokes this server's vote and sets the files aside, so
   * that a leader's history can replace them. Ends like `recover`.
   */
  repair(): void {
    this.#chart.send({ type: "RECOVER", truncateTo: null, setsAside: true });
  }

  /**
   * Makes the next recovery treat the files as damaged, because the tree that comes from them
   * differs from a quorum's after this txn. Answered by VOTE_REVOKED if the server logs txns.
   */
  distrust(zxid: Zxid): void {
    const damage = treeDiffers(zxid);
    this.#chart.send({ type: "DISTRUSTED", damage });
    if (!this.log.logsTxns || !this.#chart.isOpen) return;

    // No checksum would tell the next process that these files are wrong, so the disk must say it.
    this.#epochFiles.write("currentEpoch", NO_EPOCH, REPAIR_METADATA, () => {
      const repairs = this.#options.counters?.repairs ?? 0;

      if (repairs < MAX_REPAIRS) {
        this.#report({ type: "VOTE_REVOKED" });
      } else {
        const advice =
          `The fault keeps recurring, although this server was repaired ${MAX_REPAIRS} ` +
          "times. Check this machine's memory.";
        this.#fail({ ...damage, advice });
      }
    });
  }

  /**
   * Removes the files that no recovery needs any more: all but the newest valid snapshots, and the
   * logs before the oldest of these.
   */
  purge(): void {
    this.#chart.send({ type: "PURGE_DUE" });
  }

  /** Writes the appended txns, then stops. */
  close(): void {
    this.#chart.send({ type: "CLOSE" });
  }

  /**
   * Whether no recovery, log write or epoch write is under way, so that the disk has everything
   * that memory has. Running snapshots are ignored, because they add nothing to the log. The
   * exception is a snapshot from a leader: until SNAPSHOT_TAKEN the disk may still hold the old
   * history.
   */
  get isQuiet(): boolean {
    return (
      !this.#chart.matches("open.recovering") &&
      this.#epochFiles.pendingWrites === 0 &&
      this.log.durable >= this.log.lastAppended
    );
  }

  #createLogWriter(): LogWriter {
    const { config, environment, earliestMs, logger, counters } = this.#options;

    return new LogWriter({
      disk: this.disk,
      config,
      environment,
      earliestMs: earliestMs ?? (() => environment.monotonicMs()),
      logger,
      counters: counters ?? null,
      appended: (upTo) => {
        if (this.#tracer !== null) this.#tracer.persisted("LOG_APPENDED", upTo);
        this.listener.appended(upTo);
      },
      failed: (failure) => this.#fail(failure),
    });
  }

  // ---- the effects of the storage chart

  #perform(effect: StorageEffect): void {
    switch (effect.type) {
      case "recovery.start":
        return this.#startRecovery(effect);
      case "log.cut":
        return this.log.cutAfter(this.#options.database.lastProcessedZxid);
      case "readers.fail":
        return this.log.failReadings();
      case "snapshot.write":
        return this.snapshots.start(effect.isThrottled ? "due" : "requested");
      case "tree.store":
        return this.snapshots.start("received");
      case "copy.start":
        return this.snapshots.startCopy();
      case "copy.seal":
        return this.snapshots.sealCopy();
      case "purge.start":
        return this.#startPurge();
      case "scrub.verify":
        return this.scrubber.startVerifying();
      case "scrub.replaceBySnapshot":
        return this.scrubber.startCovering(effect.damage);
      case "scrub.setAside":
        return this.scrubber.startSettingAside();
      case "scrub.giveUp":
        return this.scrubber.giveUp(effect.damage);
      case "job.cancel":
        return this.#cancel(effect.job);
      case "writes.settle":
        return this.#startClosing();
      case "disk.abandon":
        return this.#abandonWrites();
      default:
        unreachable(effect, "Every effect of the statechart has a handler.");
    }
  }

  #startRecovery({ truncateTo, setsAside, observes }: RecoveryOrder): void {
    const { database, config, environment, logger, replayed, stepped, counters } = this.#options;
    const sinceMs = environment.monotonicMs();
    this.log.forgetCommitted();

    let replayedTxns = 0;
    let replayedBytes = 0;
    const countReplayed: ReplayedTxn = (txn, entry) => {
      replayedTxns += 1;
      replayedBytes += entry.length + RECORD_OVERHEAD_BYTES;
      replayed?.(txn, entry);
    };

    const recovered: RecoveryOptions["recovered"] = (result, found) => {
      const { lastZxid, currentEpoch, acceptedEpoch, damage } = result;
      const { epochMetadata, declaration, commits, hadCommitted, snapshot, logs } = found;
      counters?.recoveryMs.add(Math.floor(environment.monotonicMs() - sinceMs));
      counters?.recoveredTxns.add(replayedTxns);
      if (setsAside) this.#filesSetAside();

      // Replayed txns count towards the next snapshot. Otherwise a server that restarts often would
      // never take one, and each start would take longer than the last.
      this.#logWriter.start(lastZxid, replayedTxns, replayedBytes);
      this.snapshots.recovered({ ...snapshot, isOutdated: replayedTxns > 0 && lastZxid > 0 });
      this.scrubber.recovered(logs);

      // The chart moves on first, because the listener may append or truncate at once.
      this.#chart.send({ type: "RECOVERY_ENDED", damage });
      this.#report({
        type: "RECOVERED",
        lastZxid,
        currentEpoch,
        acceptedEpoch,
        truncatedTo: truncateTo,
        ...(damage === null ? {} : { damaged: true }),
        ...(epochMetadata === null ? {} : { epochMetadata }),
        ...(declaration === null ? {} : { declaration }),
        ...(commits === null ? {} : { commits }),
        ...(hadCommitted === NO_ZXID ? {} : { hadCommitted }),
      });
    };

    const recovery = new Recovery(
      {
        database,
        config,
        environment,
        logger,
        stepped,
        disk: this.disk,
        epochs: this.#epochFiles,
        mark: this.#mark,
        replayed: countReplayed,
        settle: () => this.#settle(),
        recovered,
        failed: (failure) => this.#fail(failure),
      },
      {
        truncateTo,
        setsAside,
        ...(observes && { observes }),
        mayRepair: this.#options.mayRepair?.() ?? false,
        damage: this.#chart.damage ?? this.#lostLog?.damage ?? null,
      },
    );
    recovery.start();
  }

  #filesSetAside(): void {
    const { counters } = this.#options;
    if (counters !== undefined) counters.repairs++;

    // No snapshot is left that could be mistaken for a whole history, so a new log may begin.
    this.#lostLog?.givenUp();
    this.#lostLog = undefined;
  }

  #startPurge(): void {
    const { config, logger } = this.#options;
    const ended = (): void => this.#chart.send({ type: "PURGE_ENDED" });

    this.#cancelPurge = run(purge(this.disk, config.snapRetainCount, logger), ended, ended);
  }

  #cancel(job: StorageJob): void {
    switch (job) {
      case "snapshot":
        return this.snapshots.cancel();
      case "scrub":
        return this.scrubber.cancel();
      case "purge":
        return this.#cancelPurge();
    }
  }

  #startClosing(): void {
    run(
      this.#settle(),
      () => this.#chart.send({ type: "WRITES_SETTLED" }),
      ({ failure }) => this.#fail(failure),
    );
  }

  /** Waits until no write is under way or pending. Never ends after a failure. */
  *#settle(): Job {
    yield* this.#logWriter.untilDurable();
    yield* until((resume) => this.#epochFiles.whenQuiet(resume));

    // What remains are writes that nobody waits for: the commit mark, and those of cancelled jobs.
    yield* until((resume) =>
      this.disk.whenSettled(() => {
        if (!this.#chart.isDone) resume();
      }),
    );
  }

  #abandonWrites(): void {
    this.#logWriter.stop();
    this.disk.abandon();
  }

  // ---- facts

  #fail(failure: StorageFailure): void {
    if (this.#chart.isDone) return;

    this.#chart.send({ type: "FAILED" });
    this.#report({ type: "STORAGE_FAILED", ...failure });
  }

  #report(fact: RareFact): void {
    if (this.#chart.isDone && fact.type !== "STORAGE_FAILED") return;

    if (this.#tracer !== null) traceFact(this.#tracer, fact);
    this.listener.fact(fact);
  }
}
