/**
 * Everything that a server keeps on disk: txn log, snapshots, epoch files. It does no I/O itself: it emits effects,
 * receives their results, and reports facts to the rest of the server.
 *
 * After STORAGE_FAILED, nothing is written or acknowledged any more: after a failed write or sync the content of the
 * disk is unknown, and a gap in the log is worse than a stopped server (ZOOKEEPER-4882).
 */
import { treeDiffers } from "../../../spec/storage/recovery-setup.ts";
import { type Epoch, formatZxid, NO_EPOCH, NO_ZXID, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import type { ChartSteps } from "../../common/charts/chart-trace.ts";
import type { DiskEffect } from "../../common/io/disk-io.ts";
import type { Environment, Reporter } from "../../common/io/environment.ts";
import type { Timers } from "../../common/io/timers.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { Database } from "../tree/database.ts";
import { CommitMark } from "./commit-mark.ts";
import { DiskClient } from "./disk-client.ts";
import { EpochFiles } from "./epoch-files.ts";
import { cutLogAfter } from "./log/log-cut.ts";
import { RECORD_OVERHEAD_BYTES } from "./log/log-format.ts";
import { LogReader } from "./log/log-reader.ts";
import { LogWriter } from "./log/log-writer.ts";
import { Purge } from "./purge.ts";
import { Recovery } from "./recovery.ts";
import { Scrubber } from "./scrubber.ts";
import { SnapshotSchedule, type Turn } from "./snapshot/snapshot-schedule.ts";
import { SnapshotWriter } from "./snapshot/snapshot-writer.ts";
import {
  DEFAULT_SNAP_COUNT,
  type EpochKind,
  type LogReading,
  type LogVisitor,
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
  readonly report: Reporter;
  readonly environment: Environment;
  /**
   * Earliest monotonic time in ms at which the present disk result can have been ready; default: now. See StepClock.
   */
  readonly earliestMs?: () => number;
  readonly config: StorageConfig;
  /** Whether other servers can have a quorum without this one, and replace damaged files; default: no. */
  readonly mayRepair?: () => boolean;
  readonly stepped?: ChartSteps;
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
  /** Whether appended txns and received snapshots are written. If not, `append` is never answered. */
  readonly logsTxns: boolean;
  /** Receives the results of disk effects. */
  readonly disk: DiskClient;
  readonly #options: StorageOptions;
  /** Receives facts that the rest of the server may rely on. */
  listener: StorageListener;
  readonly #tracer: Tracer | null;
  readonly #log: LogWriter;
  readonly #epochs: EpochFiles;
  readonly #mark: CommitMark;
  #committed = NO_ZXID;
  /** Why the files must not be used; null once they have been set aside. */
  #damage: StorageFailure | null = null;
  /** null until the server serves for the first time. */
  #scrubber: Scrubber | null = null;
  readonly #readers = new Set<LogReader>();
  /** The `awaitedWrite` when a reader was last cancelled. */
  #writeAtCancel: number | null = null;
  #recovery: Recovery | null = null;
  /** A recovery requested while another one is under way. Only the outcome of the last one is reported. */
  #recoverAgain: { readonly truncateTo: Zxid | null } | null = null;
  #replayedCount = 0;
  #replayedBytes = 0;
  #snapshot: SnapshotWriter | null = null;
  readonly #schedule: SnapshotSchedule;
  /** What the timer of a pause continues with. */
  #nextSlice: (() => void) | null = null;
  #purge: Purge | null = null;
  /** A purge was requested or cancelled during a recovery and starts after it. */
  #purgeWaits = false;
  /** Recovery has finished, so txns may be appended. */
  #ready = false;
  /** Storage has failed or was closed. */
  #over = false;

  constructor(options: StorageOptions) {
    const { config, environment, report } = options;
    this.#options = options;
    this.logsTxns = config.logsTxns;
    this.#tracer = options.tracer ?? null;
    const { fact = () => {} } = options;
    this.listener = { fact, appended: (upTo) => fact({ type: "LOG_APPENDED", upTo }) };
    this.disk = new DiskClient(options.effects, { report, environment });
    this.#log = new LogWriter({
      disk: this.disk,
      config,
      txnsPerFile: config.snapCount ?? DEFAULT_SNAP_COUNT,
      environment,
      earliestMs: options.earliestMs ?? (() => environment.monotonicMs()),
      report,
      counters: options.counters ?? null,
      appended: (upTo) => {
        if (this.#tracer !== null) this.#tracer.persisted("LOG_APPENDED", upTo);
        this.listener.appended(upTo);
      },
      failed: (failure) => this.#fail(failure),
    });
    this.#mark = new CommitMark(this.disk);
    this.#epochs = new EpochFiles(this.disk, (failure) => this.#fail(failure));
    this.#schedule = new SnapshotSchedule(config, environment, options.database, this.#log);
  }

  /**
   * Empties the database and loads snapshot and log into it, once pending writes are done. Ends with RECOVERED or
   * STORAGE_FAILED.
   */
  recover(): void {
    this.#recover(null);
  }

  /** The next recovery takes the files for damaged, because the tree in them differs from a quorum's after this txn. */
  distrust(zxid: Zxid): void {
    this.#damage = treeDiffers(zxid);
  }

  /** After a recovery that has found damage: revokes this server's vote and sets the files aside. Ends like `recover`. */
  repair(): void {
    this.#recover(null, true);
  }

  /** What is wrong with the history, until a leader's has been acknowledged; otherwise null. */
  get damage(): string | null {
    return this.#damage?.message ?? (this.#isUnderRepair ? "Its damaged files are set aside." : null);
  }

  get #isUnderRepair(): boolean {
    return this.logsTxns && this.#epochs.note === REPAIR_NOTE;
  }

  /** Verifies a little of the files. To be called every half tick while everything in the tree is committed. */
  scrub(): void {
    if (this.#over || !this.logsTxns) return;
    const { database, environment, report, counters = null, stepped, config } = this.#options;
    this.#scrubber ??= new Scrubber({
      ...{ database, environment, report, counters, stepped },
      disk: this.disk,
      log: this.#log,
      verifyEpochs: (listed) => this.#epochs.verify(listed, (file) => this.#epochRestored(file)),
      compression: config.compression,
      writesSnapshot: () => this.#snapshot?.pauses === false,
      takeSnapshot: () => this.snapshot("count"),
    });
    this.#scrubber.step();
  }

  /** TRUNC: like `recover`, but also removes all log records and snapshots after `zxid` from the disk. */
  truncate(zxid: Zxid): void {
    this.#recover(zxid);
  }

  /**
   * Queues an encoded txn (header, record and digest, as in a PROPOSAL). It is durable when LOG_APPENDED reaches its
   * zxid.
   */
  append(zxid: Zxid, entry: Buffer): void {
    if (this.#over) return;
    assert(this.#ready && this.#recovery === null, "Txns are logged only after recovery.");
    if (this.#tracer !== null) this.#tracer.logged(zxid);
    if (this.logsTxns) this.#log.append(zxid, entry);
  }

  /** Called at the end of a turn: writes the collected txns, or does so right after the group that is under way. */
  flush(): void {
    if (this.disk.isFull) this.disk.retry();
    if (this.#log.unwritten > 0) this.#log.flush();
    if (this.#committed === NO_ZXID || this.#over) return;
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

  /** Writes the epoch file atomically. EPOCH_WRITTEN reports that it is durable. */
  writeEpoch(kind: EpochKind, epoch: Epoch, note: string | null = null): void {
    if (this.#over) return;
    // currentEpoch says how recent the history on the disk is. That history does not change.
    if (kind === "currentEpoch" && !this.logsTxns) return this.#fact({ type: "EPOCH_WRITTEN", kind, epoch });
    this.#epochs.write(kind, epoch, note, () => this.#fact({ type: "EPOCH_WRITTEN", kind, epoch }));
  }

  /** Records that a quorum has everything up to this zxid. `flush` writes it, and nothing waits for that. */
  markCommitted(zxid: Zxid): void {
    if (this.logsTxns && this.#options.config.epochFiles) this.#committed = zxid;
  }

  /**
   * Changes the note in currentEpoch. NOTE_WRITTEN reports that it is durable. Txns that are appended later are written
   * after it: the next change of the configuration must not be found beside a note that does not know of this one.
   */
  writeNote(currentEpoch: Epoch, note: string | null): void {
    if (this.#over || !this.logsTxns) return;
    this.#log.hold();
    const kept = currentEpoch === NO_EPOCH && this.#isUnderRepair ? REPAIR_NOTE : note;
    this.#epochs.write("currentEpoch", currentEpoch, kept, () => {
      this.#log.release();
      this.#fact({ type: "NOTE_WRITTEN" });
    });
  }

  /**
   * Whether no recovery, log write or epoch write is under way, so that the disk has everything that memory has. Running
   * snapshots are ignored, because they add nothing to the log. The exception is a snapshot from a leader: until
   * SNAPSHOT_TAKEN the disk may still hold the old history.
   */
  get isQuiet(): boolean {
    return this.#recovery === null && this.#epochs.underWay === 0 && this.#log.durable >= this.#log.lastAppended;
  }

  /** Null if no txn or epoch waits for the disk. Otherwise a number that stays the same until one of them is written. */
  get awaitedWrite(): number | null {
    const isWaiting =
      this.#epochs.underWay > 0 || (this.#recovery === null && this.#log.durable < this.#log.lastAppended);
    return isWaiting ? this.#log.durable + this.#epochs.written : null;
  }

  /** Whether writes are waiting because the disk is full. */
  get diskIsFull(): boolean {
    return this.disk.isFull;
  }

  /** Whether enough was logged since the last snapshot. */
  get snapshotDue(): boolean {
    if (!this.#ready || !this.logsTxns || this.#snapshot !== null || this.#recovery !== null) return false;
    return this.#schedule.isDue;
  }

  /** Nobody waits for such a snapshot, so it pauses between its slices. */
  snapshotIfDue(): void {
    if (!this.snapshotDue || this.#over) return;
    this.#schedule.draw();
    this.#log.snapshotBegins();
    this.#startSnapshot("due");
  }

  resumeSnapshot(): void {
    const next = this.#nextSlice;
    this.#nextSlice = null;
    if (!this.#over) next?.();
  }

  /**
   * Writes a fuzzy snapshot of the database in slices, and starts a new log file.
   * - count: somebody waits for it, so it replaces one that pauses, and does nothing beside any other. If it fails, the
   *   log just stays longer.
   * - sync: the database came from a leader (SNAP) and replaces the history on disk. A running snapshot is abandoned,
   *   txns in the log after the database's zxid are removed, and later appends are written after that.
   */
  snapshot(reason: SnapshotReason): void {
    if (this.#over) return;
    const { database } = this.#options;
    assert(this.#ready && this.#recovery === null, "Snapshots are taken only after recovery.");
    assert(database.lastProcessedZxid >= ZERO_ZXID, "There is a history to take a snapshot of.");
    if (!this.logsTxns) {
      // A snapshot that is written while the tree changes is useless without the log.
      if (reason === "sync") this.#fact({ type: "SNAPSHOT_TAKEN", reason, zxid: database.lastProcessedZxid });
      return;
    }
    this.#schedule.draw();
    if (reason === "sync") return this.#replaceHistory();
    if (this.#snapshot?.pauses === false) return;
    this.#abandonSnapshot(() => {});
    this.#log.snapshotBegins();
    this.#startSnapshot("count");
  }

  /** Gives up the running snapshot, if there is one. Another is due with the next txn. */
  postponeSnapshot(): void {
    if (this.#snapshot === null) return;
    this.#abandonSnapshot(() => {});
    this.#schedule.dueWithNextTxn();
  }

  /**
   * Reads the txn log from the newest entry <= `from` up to `to`. `maxBytes`: ends with `tooLarge` if the log files are
   * larger (snapshotSizeFactor); 0 = no limit. Waits for pending appends, because a quorum of other servers may have
   * committed a txn that is not yet in this log. It fails at once if an earlier reader was cancelled during the write
   * that is still under way: the disk may hang, and a learner can get the tree from memory instead.
   */
  readLog(from: Zxid, to: Zxid, visitor: LogVisitor, maxBytes = 0): LogReading {
    const reader = new LogReader({
      disk: this.disk,
      from,
      to,
      maxBytes,
      active: () => this.#log.active,
      visitor,
      closed: (closed) => this.#readers.delete(closed),
    });
    this.#readers.add(reader);
    const mayHang = this.#writeAtCancel !== null && this.#writeAtCancel === this.awaitedWrite;
    if (this.#over || this.#recovery !== null || mayHang) reader.fail();
    else this.#log.whenDurable(to < this.#log.lastAppended ? to : this.#log.lastAppended, () => reader.start());
    const cancel = (): void => {
      if (this.#readers.has(reader)) this.#writeAtCancel = this.awaitedWrite;
      reader.cancel();
    };
    return { resume: () => reader.resume(), cancel };
  }

  /**
   * Removes the files that no recovery needs any more: all but the newest valid snapshots, and the logs before the
   * oldest of these.
   */
  purge(): void {
    if (this.#over || this.#purge !== null) return;
    this.#purgeWaits = !this.#ready || this.#recovery !== null || this.#damage !== null;
    if (this.#purgeWaits) return;
    const { config, report } = this.#options;
    this.#purge = new Purge(this.disk, config.snapRetainCount, report, () => {
      this.#purge = null;
    });
    this.#purge.start();
  }

  /** Writes the appended txns, then stops. */
  close(): void {
    if (this.#over) return;
    this.#settle(() => {
      this.#over = true;
      this.#log.stop();
      this.disk.abandon();
    });
  }

  #recover(truncateTo: Zxid | null, setsAside = false): void {
    if (this.#over) return;
    if (this.#recovery !== null) {
      this.#recoverAgain = { truncateTo };
      return;
    }
    const { database, config, environment, report, replayed, stepped, counters, mayRepair } = this.#options;
    this.#committed = NO_ZXID;
    this.#replayedCount = 0;
    this.#replayedBytes = 0;
    const sinceMs = environment.monotonicMs();
    this.#recovery = new Recovery(
      {
        disk: this.disk,
        database,
        epochs: this.#epochs,
        mark: this.#mark,
        config,
        environment,
        report,
        replayed: (txn, entry) => {
          this.#replayedCount += 1;
          this.#replayedBytes += entry.length + RECORD_OVERHEAD_BYTES;
          replayed?.(txn, entry);
        },
        settle: (settled) => this.#settle(settled),
        recovered: ({ lastZxid, currentEpoch, acceptedEpoch, damage }, note, commits) => {
          counters?.recoveryMs.add(Math.floor(environment.monotonicMs() - sinceMs));
          if (setsAside && counters !== undefined) counters.repairs++;
          this.#damage = damage;
          this.#recovered(lastZxid, {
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
        stepped,
      },
      { truncateTo, setsAside, mayRepair: mayRepair?.() ?? false, damage: this.#damage },
    );
    this.#recovery.start();
  }

  #recovered(lastZxid: Zxid, fact: RareFact): void {
    this.#recovery = null;
    this.#ready = true;
    // Replayed txns count towards the next snapshot; otherwise starts would take longer and longer.
    this.#log.start(lastZxid, this.#replayedCount, this.#replayedBytes);
    const again = this.#recoverAgain;
    this.#recoverAgain = null;
    if (again !== null) this.#recover(again.truncateTo);
    else this.#fact(fact);
    if (this.#purgeWaits) this.purge();
  }

  /** Calls back when no write is under way or pending. */
  #settle(settled: () => void): void {
    if (this.#purge !== null) this.#purgeWaits = true;
    this.#purge?.cancel();
    for (const reader of [...this.#readers]) reader.fail();
    const written = (): void => this.#log.whenDurable(this.#log.lastAppended, () => this.#epochs.whenQuiet(settled));
    this.#stopScrubbing(() => this.#abandonSnapshot(written));
  }

  #stopScrubbing(stopped: () => void): void {
    if (this.#scrubber === null) stopped();
    else this.#scrubber.stop(stopped);
  }

  #epochRestored(file: string): void {
    const { report, counters } = this.#options;
    if (counters !== undefined) counters.scrubFindings++;
    const message = `snap/${file} had changed on the disk, and has been written again. Check the disk.`;
    report({ level: "error", message, data: { code: "SCRUB_FOUND_DAMAGE", file: `snap/${file}` } });
    this.#fact({ type: "NOTE_WRITTEN" });
  }

  /** Calls back when the running snapshot has been removed, at once if there is none. */
  #abandonSnapshot(gone: () => void): void {
    const snapshot = this.#snapshot;
    this.#snapshot = null;
    if (snapshot === null) gone();
    else snapshot.abandon(gone);
  }

  #replaceHistory(): void {
    const zxid = this.#options.database.lastProcessedZxid;
    const beyond = this.#log.lastAppended > zxid;
    this.#committed = NO_ZXID;
    this.#stopScrubbing(() => {});
    this.#log.replaceHistory(zxid, () => {
      if (!beyond) return this.#log.release();
      const data = { code: "LOG_REPLACED", zxid: formatZxid(zxid) };
      this.#options.report({ level: "warn", message: "The leader's history ends before this server's log.", data });
      this.#stopScrubbing(() =>
        cutLogAfter({
          disk: this.disk,
          zxid,
          done: () => this.#log.release(),
          failed: (failure) => this.#fail(failure),
        }),
      );
    });
    this.#abandonSnapshot(() => this.#startSnapshot("sync"));
  }

  #startSnapshot(cause: SnapshotReason | "due"): void {
    const { database, environment, counters, config, pacing } = this.#options;
    const reason = cause === "sync" ? "sync" : "count";
    let sinceMs = environment.monotonicMs();
    const pause = (next: () => void): void => {
      const pauseMs = pacing === undefined ? 0 : this.#schedule.pauseMs(pacing.turn());
      if (pauseMs === 0) return next();
      // Operators take a long snapshottime for a slow disk, so pauses do not count.
      sinceMs += pauseMs;
      this.#nextSlice = next;
      pacing?.timers.set("snapshot", pauseMs, () => this.resumeSnapshot());
    };
    const snapshot = new SnapshotWriter({
      disk: this.disk,
      database,
      environment,
      compression: config.compression,
      // The leader waits for it, and only for initLimit.
      isUrgent: cause === "sync",
      // The leader's tree changed while it was sent, and the last zxid that it may contain is unknown here.
      digestEnabled: config.digestEnabled && cause !== "sync",
      pause: cause === "due" ? pause : undefined,
      whenLogDurable: (callback) => this.#log.whenDurable(this.#log.lastAppended, callback),
      done: (zxid) => {
        this.#snapshot = null;
        counters?.snapshotMs.add(Math.max(0, Math.floor(environment.monotonicMs() - sinceMs)));
        this.#scrubber?.snapshotTaken(zxid);
        this.#fact({ type: "SNAPSHOT_TAKEN", reason, zxid });
      },
      failed: (failure) => (cause === "sync" ? this.#fail(failure) : this.#snapshotFailed(failure)),
      overtaken: () => this.#abandonSnapshot(() => {}),
    });
    this.#snapshot = snapshot;
    snapshot.start();
  }

  /** The server continues without this snapshot: the older ones and the log are still complete. */
  #snapshotFailed(failure: StorageFailure): void {
    const message = `No snapshot was taken: ${failure.message}. The log is kept and continues to grow.`;
    this.#options.report({ level: "error", message, data: { ...failure } });
    if (this.#options.counters !== undefined) this.#options.counters.snapshotsFailed++;
    this.#abandonSnapshot(() => {});
  }

  #fail({ advice, ...failure }: StorageFailure): void {
    if (this.#over) return;
    this.#over = true;
    this.#recovery = null;
    this.#snapshot = null;
    this.#log.stop();
    for (const reader of [...this.#readers]) reader.fail();
    this.disk.abandon();
    this.#fact({
      type: "STORAGE_FAILED",
      ...failure,
      message: advice === undefined ? failure.message : `${failure.message} ${advice}`,
    });
  }

  #fact(fact: RareFact): void {
    if (this.#over && fact.type !== "STORAGE_FAILED") return;
    if (this.#tracer !== null) traceFact(this.#tracer, fact);
    this.listener.fact(fact);
  }
}
