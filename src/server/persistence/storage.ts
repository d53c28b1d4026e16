/**
 * Everything that a server keeps on disk: txn log, snapshots, epoch files. It does no I/O itself:
 * it emits effects, receives their results, and reports facts to the rest of the server.
 *
 * After STORAGE_FAILED, nothing is written or acknowledged any more: after a failed write or sync
 * the content of the disk is unknown, and a gap in the log is worse than a stopped server
 * (ZOOKEEPER-4882).
 */

import type { Identity } from "../../../spec/ensemble/identity.ts";
import { treeDiffers } from "../../../spec/storage/recovery-setup.ts";
import {
  MAX_REPAIRS,
  type RecoveryOrder,
  type StorageEffect,
  type StorageEvent,
  type StorageJob,
  storageMachine,
} from "../../../spec/storage/storage.machine.ts";
import {
  type Epoch,
  formatZxid,
  NO_EPOCH,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Timers } from "../../common/io/timers.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { Database } from "../tree/database.ts";
import { CommitMark } from "./commit-mark.ts";
import { DiskClient } from "./disk-client.ts";
import { writeEpochEnds } from "./epoch-ends.ts";
import { EpochFiles } from "./epoch-files.ts";
import { type Job, run, type StorageError, until } from "./job.ts";
import { cutLogAfter, removeSnapshotsAfter } from "./log/log-cut.ts";
import { RECORD_OVERHEAD_BYTES } from "./log/log-format.ts";
import { type LogReaderOptions, readLog } from "./log/log-reader.ts";
import { LogWriter } from "./log/log-writer.ts";
import { purge } from "./purge.ts";
import { Recovery, type RecoveryOptions } from "./recovery.ts";
import { Scrubber } from "./scrubber.ts";
import { ReceivedTree } from "./snapshot/received-tree.ts";
import { SnapshotSchedule, type Turn } from "./snapshot/snapshot-schedule.ts";
import { writeSnapshot } from "./snapshot/snapshot-writer.ts";
import {
  DEFAULT_SNAP_COUNT,
  type EpochKind,
  type LoggedTxn,
  type LogReading,
  type LogReadingEnd,
  type LogVisitor,
  type LostLog,
  type RareFact,
  REPAIR_NOTE,
  type ReplayedTxn,
  type SnapshotReason,
  type StorageConfig,
  type StorageCounters,
  type StorageFact,
  type StorageFailure,
  traceFact,
} from "./storage-facts.ts";

export interface StorageOptions {
  readonly database: Database;
  /** Returns the effects array of the present step. */
  readonly effects: () => { push(effect: DiskEffect): unknown };
  readonly fact?: (fact: StorageFact) => void;
  /** Called for every txn that recovery applies from the log (to fill the committed log). */
  readonly replayed?: ReplayedTxn;
  readonly logger: Logger;
  readonly environment: Environment;
  /**
   * Earliest monotonic time in ms at which the present disk result can have been ready; default:
   * now. See StepClock.
   */
  readonly earliestMs?: () => number;
  readonly config: StorageConfig;
  /**
   * Whether other servers can have a quorum without this one, and replace damaged files; default:
   * no.
   */
  readonly mayRepair?: () => boolean;
  readonly lostLog?: LostLog | undefined;
  readonly stepped?: ChartStepListener;
  readonly tracer?: Tracer | null;
  /** Without it, snapshots do not pause. */
  readonly pacing?: { readonly timers: Timers; turn(): Turn };
  /** Receives measurements. */
  readonly counters?: StorageCounters;
}

export interface StorageListener {
  /** Everything appended up to this zxid is durable. Called once per group, in order. */
  appended(upTo: Zxid): void;
  fact(fact: RareFact): void;
}

export class Storage {
  /**
   * Whether appended txns and received snapshots are written. If not, `append` is never answered.
   */
  readonly logsTxns: boolean;
  /** Receives the results of disk effects. */
  readonly disk: DiskClient;
  readonly #options: StorageOptions;
  #lostLog: LostLog | undefined;
  /** Receives facts that the rest of the server may rely on. */
  listener: StorageListener;
  readonly #tracer: Tracer | null;
  readonly #log: LogWriter;
  readonly #epochs: EpochFiles;
  readonly #mark: CommitMark;
  #committed = NO_ZXID;
  readonly #chart: ChartRunner<typeof storageMachine, StorageEffect>;
  readonly #scrubber: Scrubber;
  readonly #schedule: SnapshotSchedule;
  /** What cancels each running job. */
  readonly #jobs = new Map<StorageJob, () => void>();
  /** What makes each reading for a learner fail. */
  readonly #readers = new Set<() => void>();
  /** The `awaitedWrite` when a reader was last cancelled. */
  #writeAtCancel: number | null = null;
  /** The latest tree that a leader has begun to send. */
  #received: ReceivedTree | undefined;
  #snapshotFailure: StorageFailure | null = null;

  constructor(options: StorageOptions) {
    const { config, environment, logger, database, counters, stepped } = options;
    this.#options = options;
    this.#lostLog = options.lostLog;
    this.logsTxns = config.logsTxns;
    this.#tracer = options.tracer ?? null;
    const { fact = () => {} } = options;
    this.listener = { fact, appended: (upTo) => fact({ type: "LOG_APPENDED", upTo }) };
    this.disk = new DiskClient(options.effects, { logger, environment });
    this.#log = new LogWriter({
      disk: this.disk,
      config,
      txnsPerFile: config.snapCount ?? DEFAULT_SNAP_COUNT,
      environment,
      earliestMs: options.earliestMs ?? (() => environment.monotonicMs()),
      logger,
      counters: options.counters ?? null,
      appended: (upTo) => {
        if (this.#tracer !== null) this.#tracer.persisted("LOG_APPENDED", upTo);
        this.listener.appended(upTo);
      },
      failed: (failure) => this.#fail(failure),
    });
    this.#mark = new CommitMark(this.disk, !config.epochFiles);
    this.#epochs = new EpochFiles(this.disk, (failure) => this.#fail(failure));
    this.#schedule = new SnapshotSchedule(config, environment, database, this.#log);
    this.#scrubber = new Scrubber({
      database,
      environment,
      logger,
      counters,
      disk: this.disk,
      log: this.#log,
      verifyEpochs: (listed) => this.#epochs.verify(listed, (file) => this.#epochRestored(file)),
      compression: config.compression,
      writesSnapshot: () => this.#chart.matches("open.ready.snapshot.requested"),
      takeSnapshot: () => this.snapshot("count"),
    });
    this.#chart = new ChartRunner<typeof storageMachine, StorageEffect>(storageMachine, {
      name: "storage",
      perform: (effect) => this.#perform(effect),
      timer: () => assert(false, "The storage chart sets no timers."),
      unexpected: (state, event) => assert(false, `Storage does not expect ${event} in ${state}.`),
    });
    if (stepped !== undefined) {
      this.#chart.onTransition = (from, event, to) =>
        stepped("storage", from, event, to, this.#chart);
    }
  }

  /**
   * Empties the database and loads snapshot and log into it, once pending writes are done. Ends
   * with RECOVERED or STORAGE_FAILED.
   */
  recover(): void {
    this.#send({ type: "RECOVER", truncateTo: null, setsAside: false });
  }

  /**
   * The next recovery takes the files for damaged, because the tree in them differs from a quorum's
   * after this txn.
   */
  distrust(zxid: Zxid): void {
    const damage = treeDiffers(zxid);
    this.#send({ type: "DISTRUSTED", damage });
    if (!this.logsTxns || this.#hasEnded) return;
    // No checksum would tell the next process that these files are wrong.
    this.#epochs.write("currentEpoch", NO_EPOCH, REPAIR_NOTE, () => {
      if ((this.#options.counters?.repairs ?? 0) < MAX_REPAIRS) {
        return this.#fact({ type: "NOTE_WRITTEN" });
      }
      this.#fail({
        ...damage,
        advice: `${MAX_REPAIRS} repairs have not helped. Check this machine's memory.`,
      });
    });
  }

  /**
   * After a recovery that has found damage: revokes this server's vote and sets the files aside.
   * Ends like `recover`.
   */
  repair(): void {
    this.#send({ type: "RECOVER", truncateTo: null, setsAside: true });
  }

  /** What is wrong with the history, until a leader's has been acknowledged; otherwise null. */
  get damage(): string | null {
    return (
      this.#context?.damage?.message ??
      (this.#isUnderRepair ? "Its damaged files are set aside." : null)
    );
  }

  /** Lasting faults of the disk under which the server goes on, as sentences. */
  get troubles(): string[] {
    const found =
      this.#snapshotFailure === null
        ? []
        : [`Its last snapshot has failed: ${this.#snapshotFailure.message}.`];
    if ((this.#context?.badRounds ?? 0) > MAX_REPAIRS) {
      found.push("Its disk damages every new copy of its data.");
    }
    return found;
  }

  get #isUnderRepair(): boolean {
    return this.logsTxns && this.#epochs.note === REPAIR_NOTE;
  }

  /**
   * Verifies a little of the files. To be called every half tick while everything in the tree is
   * committed.
   */
  scrub(): void {
    if (!this.logsTxns || !this.#chart.matches("open.ready")) return;
    if (!this.#chart.matches("open.ready.scrub.resting")) {
      this.#scrubber.step();
    } else if (this.#scrubber.rest()) {
      this.#send({ type: "RESTED" });
    }
  }

  /**
   * TRUNC: like `recover`, but also removes all log records and snapshots after `zxid` from the
   * disk.
   */
  truncate(zxid: Zxid, { observes = false } = {}): void {
    this.#send({
      type: "RECOVER",
      truncateTo: zxid,
      setsAside: false,
      ...(observes && { observes }),
    });
  }

  /**
   * Queues an encoded txn (header, record and digest, as in a PROPOSAL). It is durable when
   * LOG_APPENDED reaches its zxid.
   */
  append(zxid: Zxid, entry: Buffer): void {
    if (!this.#chart.hasTag("takesTxns")) {
      return assert(this.#hasEnded, "Txns are logged only after recovery.");
    }
    if (this.#tracer !== null) this.#tracer.logged(zxid);
    if (this.logsTxns) this.#log.append(zxid, entry);
  }

  /**
   * Called at the end of a turn: writes the collected txns, or does so right after the group that
   * is under way.
   */
  flush(): void {
    if (this.disk.isFull) this.disk.retry();
    if (this.#log.unwritten > 0) this.#log.flush();
    if (this.#committed <= this.#mark.zxid || !this.#chart.matches("open.ready")) return;
    const marked = Math.min(this.#committed, this.#log.durable) as Zxid;
    this.#mark.write(marked, marked === this.#log.lastAppended, this.#options.environment);
  }

  /** Last zxid appended or recovered, durable or not. */
  get lastAppended(): Zxid {
    return this.#log.lastAppended;
  }

  /** Everything up to this zxid is durable. */
  get durable(): Zxid {
    return this.#log.durable;
  }

  /**
   * The last txn in the log that is known to be committed, also from before a restart; NO_ZXID if
   * there is none.
   */
  get committed(): Zxid {
    // Without fsync, the others may lose a committed txn in a power failure, and the operator has
    // accepted that.
    if (!this.#options.config.forceSync) return NO_ZXID;
    return Math.min(Math.max(this.#committed, this.#mark.zxid), this.#log.lastAppended) as Zxid;
  }

  /**
   * About how many bytes wait in memory for this disk, of the txns that other servers have
   * committed without it.
   */
  get backlogBytes(): number {
    return this.#log.unwrittenUpTo(this.#committed);
  }

  /** Writes the epoch file atomically. EPOCH_WRITTEN reports that it is durable. */
  writeEpoch(kind: EpochKind, epoch: Epoch, note: string | null = null): void {
    if (this.#hasEnded) return;
    // currentEpoch says how recent the history on the disk is. That history does not change.
    if (kind === "currentEpoch" && !this.logsTxns) {
      return this.#fact({ type: "EPOCH_WRITTEN", kind, epoch });
    }
    this.#epochs.write(kind, epoch, note, () => this.#fact({ type: "EPOCH_WRITTEN", kind, epoch }));
  }

  /**
   * The id of the ensemble, or a proposal for it; null before the recovery, or if there is none.
   */
  get identity(): Identity | null {
    return this.#epochs.identity;
  }

  get isIdentityDurable(): boolean {
    return this.#epochs.underWay === 0;
  }

  /** NOTE_WRITTEN reports that it is durable. */
  writeIdentity(identity: Identity): void {
    if (!this.#hasEnded) {
      this.#epochs.writeIdentity(identity, () => this.#fact({ type: "NOTE_WRITTEN" }));
    }
  }

  /**
   * Records that a quorum has everything up to this zxid. `flush` writes it, and nothing waits for
   * that.
   */
  markCommitted(zxid: Zxid): void {
    if (this.logsTxns) this.#committed = zxid;
  }

  /**
   * The next `flush` writes the mark even if it has been written often. This limits how far it
   * lags.
   */
  catchUpMark(): void {
    this.#mark.allow(this.#options.environment.monotonicMs());
  }

  /**
   * Changes the note in currentEpoch. NOTE_WRITTEN reports that it is durable. Txns that are
   * appended later are written after it: the next change of the configuration must not be found
   * beside a note that does not know of this one.
   */
  writeNote(currentEpoch: Epoch, note: string | null): void {
    if (this.#hasEnded || !this.logsTxns) return;
    this.#log.hold();
    const kept = currentEpoch === NO_EPOCH && this.#isUnderRepair ? REPAIR_NOTE : note;
    this.#epochs.write("currentEpoch", currentEpoch, kept, () => {
      this.#log.release();
      this.#fact({ type: "NOTE_WRITTEN" });
    });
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
      this.#epochs.underWay === 0 &&
      this.#log.durable >= this.#log.lastAppended
    );
  }

  /**
   * Null if no txn or epoch waits for the disk. Otherwise a number that stays the same until one of
   * them is written.
   */
  get awaitedWrite(): number | null {
    const isWaiting =
      this.#epochs.underWay > 0 ||
      (!this.#chart.matches("open.recovering") && this.#log.durable < this.#log.lastAppended);
    return isWaiting ? this.progress : null;
  }

  /** A number that changes whenever a txn or an epoch has been written. */
  get progress(): number {
    return this.#log.durable + this.#epochs.written;
  }

  /** Whether writes are waiting because the disk is full. */
  get diskIsFull(): boolean {
    return this.disk.isFull;
  }

  /** Whether enough was logged since the last snapshot. */
  get snapshotDue(): boolean {
    return this.logsTxns && this.#chart.matches("open.ready.snapshot.idle") && this.#schedule.isDue;
  }

  snapshotIfDue(): void {
    if (this.snapshotDue) this.#send({ type: "SNAPSHOT_DUE" });
  }

  /**
   * Writes a fuzzy snapshot of the database at full speed, and starts a new log file.
   * - count: cancels a throttled snapshot; ignored if an unthrottled one is running, or if there is
   *   no history.
   * - sync: the database came from a leader (SNAP) and replaces the history on disk. Txns in the
   *   log after the database's zxid are removed, and later appends are written after that.
   */
  snapshot(reason: SnapshotReason): void {
    const zxid = this.#options.database.lastProcessedZxid;
    if (reason === "count") {
      if (this.logsTxns && zxid >= ZERO_ZXID && this.#chart.matches("open.ready")) {
        this.#send({ type: "SNAPSHOT_REQUESTED" });
      }
    } else if (this.logsTxns) {
      this.#send({ type: "TREE_RECEIVED" });
    }
    // A snapshot that is written while the tree changes is useless without the log.
    else {
      this.#fact({ type: "SNAPSHOT_TAKEN", reason, zxid });
    }
  }

  /**
   * Empties the database, and returns the loader for a leader's tree. `snapshot("sync")` or
   * `recover` must follow.
   */
  receive(zxid: Zxid): ReceivedTree {
    this.#received = new ReceivedTree(this.#options.database, zxid, (type) => this.#send({ type }));
    if (!this.logsTxns) this.#received.close();
    return this.#received;
  }

  /** Gives up the running snapshot, if there is one. Another is due with the next txn. */
  postponeSnapshot(): void {
    if (!this.#chart.hasTag("writesSnapshot")) return;
    this.#send({ type: "SNAPSHOT_ENDED" });
    this.#schedule.dueWithNextTxn();
  }

  /**
   * Reads the txn log from the newest entry <= `from` up to `to`. `maxBytes`: ends with `tooLarge`
   * if the log files are larger (snapshotSizeFactor); 0 = no limit. Waits for pending appends,
   * because a quorum of other servers may have committed a txn that is not yet in this log. It
   * fails at once if an earlier reader was cancelled during the write that is still under way: the
   * disk may hang, and a learner can get the tree from memory instead.
   */
  readLog(from: Zxid, to: Zxid, visitor: LogVisitor, maxBytes = 0): LogReading {
    let resume = (): void => {};
    let stop = (): void => {};
    const end = (outcome: LogReadingEnd): void => {
      stop();
      if (this.#readers.delete(fail)) visitor.end(outcome);
    };
    const fail = (): void => end("failed");
    const take = ({ zxid, entry }: LoggedTxn): Job | null => {
      if (visitor.entry(zxid, entry) && this.#readers.has(fail)) return null;
      return until((resumed) => {
        resume = resumed;
      });
    };
    this.#readers.add(fail);
    stop = run(
      this.#readLog({ disk: this.disk, from, to, maxBytes, active: () => this.#log.active, take }),
      end,
      fail,
    );
    const cancel = (): void => {
      stop();
      if (this.#readers.delete(fail)) this.#writeAtCancel = this.awaitedWrite;
    };
    return { resume: () => resume(), cancel };
  }

  /**
   * Removes the files that no recovery needs any more: all but the newest valid snapshots, and the
   * logs before the oldest of these.
   */
  purge(): void {
    this.#send({ type: "PURGE_DUE" });
  }

  /** Writes the appended txns, then stops. */
  close(): void {
    this.#send({ type: "CLOSE" });
  }

  // ---- the chart

  get #hasEnded(): boolean {
    return this.#chart.done || this.#chart.matches("closing");
  }

  get #context() {
    return this.#chart.state === "" ? null : this.#chart.context;
  }

  /**
   * The chart starts with the first event, which comes after the beginning of the server's trace.
   */
  #send(event: StorageEvent): void {
    if (this.#chart.state === "") this.#chart.start();
    if (!this.#hasEnded) this.#chart.send(event);
  }

  #perform(effect: StorageEffect): void {
    const { config, logger } = this.#options;
    switch (effect.type) {
      case "recovery.start": {
        const { type: _, ...order } = effect;
        return this.#recover(order);
      }
      case "log.cut":
        // The cut is not cancelled: it holds the log, for which a recovery waits.
        return void run(this.#cutLog(), () => this.#log.release(), this.#failed);
      case "tree.store":
        this.#received = undefined;
        return this.#startSnapshot("sync", false);
      case "copy.start":
        return this.#startSnapshot("sync", false, this.#received);
      case "copy.seal":
        return this.#received?.seal();
      case "snapshot.write":
        this.#log.snapshotBegins();
        return this.#startSnapshot("count", effect.isThrottled);
      case "purge.start": {
        const ended = (): void => this.#send({ type: "PURGE_ENDED" });
        return void this.#jobs.set(
          "purge",
          run(purge(this.disk, config.snapRetainCount, logger), ended, ended),
        );
      }
      case "scrub.verify":
        return this.#startScrub(this.#scrubber.verify());
      case "scrub.cover":
        return this.#startScrub(this.#scrubber.cover(effect.damage));
      case "scrub.setAside":
        return this.#startScrub(this.#scrubber.setAside());
      case "scrub.giveUp":
        return this.#scrubber.report(
          effect.damage,
          `${MAX_REPAIRS} new snapshots have not helped. Replace the disk.`,
        );
      case "job.cancel":
        return this.#jobs.get(effect.job)?.();
      case "readers.fail":
        for (const fail of [...this.#readers]) fail();
        return;
      case "writes.settle":
        return void run(
          this.#settle(),
          () => this.#chart.done || this.#chart.send({ type: "WRITES_SETTLED" }),
          this.#failed,
        );
      case "disk.abandon":
        this.#log.stop();
        return this.disk.abandon();
      default:
        effect satisfies never;
    }
  }

  // ---- the jobs

  #recover(order: RecoveryOrder): void {
    const { truncateTo, setsAside } = order;
    const { database, config, environment, logger, replayed, stepped, counters, mayRepair } =
      this.#options;
    const sinceMs = environment.monotonicMs();
    this.#committed = NO_ZXID;
    let txns = 0;
    let bytes = 0;
    const options: RecoveryOptions = {
      database,
      config,
      environment,
      logger,
      stepped,
      disk: this.disk,
      epochs: this.#epochs,
      mark: this.#mark,
      replayed: (txn, entry) => {
        txns += 1;
        bytes += entry.length + RECORD_OVERHEAD_BYTES;
        replayed?.(txn, entry);
      },
      settle: () => this.#settle(),
      recovered: ({ lastZxid, currentEpoch, acceptedEpoch, damage }, note, commits) => {
        counters?.recoveryMs.add(Math.floor(environment.monotonicMs() - sinceMs));
        counters?.recoveredTxns.add(txns);
        if (setsAside && counters !== undefined) counters.repairs++;
        if (setsAside) {
          this.#lostLog?.givenUp();
          this.#lostLog = undefined;
        }
        // Replayed txns count towards the next snapshot; otherwise starts would take longer and
        // longer.
        this.#log.start(lastZxid, txns, bytes);
        this.#send({ type: "RECOVERY_ENDED", damage });
        this.#fact({
          type: "RECOVERED",
          lastZxid,
          currentEpoch,
          acceptedEpoch,
          truncatedTo: truncateTo,
          ...(damage === null ? {} : { damaged: true }),
          ...(note === null ? {} : { note }),
          ...(commits === null ? {} : { commits }),
        });
      },
      failed: (failure) => this.#fail(failure),
    };
    const damage = this.#chart.context.damage ?? this.#lostLog?.damage ?? null;
    new Recovery(options, { ...order, mayRepair: mayRepair?.() ?? false, damage }).start();
  }

  /** Waits until no write is under way or pending. Never ends after a failure. */
  *#settle(): Job {
    yield* this.#logDurable();
    yield* until((quiet) => this.#epochs.whenQuiet(quiet));
    yield* until((settled) => this.disk.whenSettled(() => this.#chart.done || settled()));
  }

  #logDurable(upTo = this.#log.lastAppended): Job {
    return until((durable) => this.#log.whenDurable(upTo, durable));
  }

  *#readLog(options: LogReaderOptions): Job<LogReadingEnd> {
    const mayHang = this.#writeAtCancel !== null && this.#writeAtCancel === this.awaitedWrite;
    if (!this.#chart.matches("open.ready") || mayHang) return "failed";
    yield* this.#logDurable(Math.min(options.to, this.#log.lastAppended) as Zxid);
    return yield* readLog(options);
  }

  /** Makes the log end where the leader's tree does. */
  *#cutLog(): Job {
    const zxid = this.#options.database.lastProcessedZxid;
    const isAhead = this.#log.lastAppended > zxid;
    this.#committed = NO_ZXID;
    this.#log.replaceHistory(zxid);
    yield* until((settled) => this.disk.whenSettled(settled));
    if (!isAhead || this.#chart.done) return;
    const data = { code: "LOG_REPLACED", zxid: formatZxid(zxid) };
    this.#options.logger({
      level: "warn",
      message: "The leader's history ends before this server's log.",
      data,
    });
    yield* this.#mark.lowerTo(zxid);
    yield* cutLogAfter(this.disk, zxid);
  }

  #startSnapshot(reason: SnapshotReason, isThrottled: boolean, content?: ReceivedTree): void {
    const { database, environment, counters, config, pacing } = this.#options;
    this.#schedule.draw();
    let sinceMs = environment.monotonicMs();
    const pause = (resume: () => void): void => {
      const pauseMs =
        isThrottled && pacing !== undefined ? this.#schedule.pauseMs(pacing.turn()) : 0;
      // Operators take a long snapshottime for a slow disk, so pauses do not count.
      sinceMs += pauseMs;
      if (pauseMs === 0) {
        resume();
      } else {
        pacing?.timers.set("snapshot", pauseMs, resume);
      }
    };
    const job = writeSnapshot({
      disk: this.disk,
      database,
      content,
      environment,
      compression: config.compression,
      // The leader waits for it, and only for initLimit.
      isUrgent: reason === "sync",
      // The leader's tree changed while it was sent, and the last zxid that it may contain is
      // unknown here.
      digestEnabled: config.digestEnabled && reason !== "sync",
      pause: () => until(pause),
      logDurable: () => this.#logDurable(),
    });
    const ended = (zxid: Zxid | null): void => {
      this.#send({ type: "SNAPSHOT_ENDED" });
      if (zxid === null) return;
      this.#snapshotFailure = null;
      counters?.snapshotMs.add(Math.max(0, Math.floor(environment.monotonicMs() - sinceMs)));
      this.#scrubber.snapshotTaken(zxid);
      if (config.epochFiles) writeEpochEnds(this.disk, zxid, database.lineage.epochEnds);
      this.#fact({ type: "SNAPSHOT_TAKEN", reason, zxid });
    };
    this.#jobs.set(
      "snapshot",
      reason === "sync"
        ? run(this.#asNewest(job), ended, this.#failed)
        : run(job, ended, this.#snapshotFailed),
    );
  }

  *#asNewest(snapshot: Job<Zxid | null>): Job<Zxid | null> {
    const zxid = yield* snapshot;
    if (zxid !== null) yield* removeSnapshotsAfter(this.disk, zxid);
    return zxid;
  }

  #startScrub(job: Job<StorageEvent>): void {
    const failed = ({ failure: { code, message } }: StorageError): void => {
      // A purge may remove a file before it is set aside.
      if (code !== "ENOENT") {
        this.#options.logger({
          level: "warn",
          message: `The files are not verified: ${message}`,
          data: { code },
        });
      }
      this.#send({ type: "SCRUB_ENDED" });
    };
    this.#jobs.set(
      "scrub",
      run(job, (event) => this.#send(event), failed),
    );
  }

  #epochRestored(file: string): void {
    const { logger, counters } = this.#options;
    if (counters !== undefined) counters.scrubFindings++;
    const message = `snap/${file} had changed on the disk, and has been written again. Check the disk.`;
    logger({ level: "error", message, data: { code: "SCRUB_FOUND_DAMAGE", file: `snap/${file}` } });
    this.#fact({ type: "NOTE_WRITTEN" });
  }

  /** The server continues without this snapshot: the older ones and the log are still complete. */
  readonly #snapshotFailed = ({ failure }: StorageError): void => {
    const message = `No snapshot was taken: ${failure.message}. The log is kept and continues to grow.`;
    this.#options.logger({ level: "error", message, data: { ...failure } });
    if (this.#options.counters !== undefined) this.#options.counters.snapshotsFailed++;
    this.#snapshotFailure = failure;
    this.#send({ type: "SNAPSHOT_ENDED" });
  };

  readonly #failed = ({ failure }: StorageError): void => this.#fail(failure);

  #fail(failure: StorageFailure): void {
    if (this.#chart.done) return;
    this.#chart.send({ type: "FAILED" });
    this.#fact({
      type: "STORAGE_FAILED",
      ...failure,
    });
  }

  #fact(fact: RareFact): void {
    if (this.#chart.done && fact.type !== "STORAGE_FAILED") return;
    if (this.#tracer !== null) traceFact(this.#tracer, fact);
    this.listener.fact(fact);
  }
}
