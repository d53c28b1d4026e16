/** Runs the recovery chart: performs its effects on the disk and the database, and reports the results to it. */
import { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import type { Cut, RecoveryEffect, RecoveryEvent, RecoveryInput } from "../../../spec/storage/recovery-setup.ts";
import { type Epoch, epochOf, formatZxid, NO_EPOCH, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { ChartSteps } from "../../common/charts/chart-trace.ts";
import type { Environment, Reporter } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import { COMMIT_MARK_FILE, type CommitMark } from "./commit-mark.ts";
import type { DiskClient } from "./disk-client.ts";
import { ACCEPTED_COPY, type EpochFiles, type EpochRead, filesOf } from "./epoch-files.ts";
import { isTemporary, type LogFile, logsOf, type SnapshotFile, type StoredFile, snapshotsOf } from "./file-names.ts";
import { LogReplay } from "./log/log-replay.ts";
import { LogWalk } from "./log/log-walk.ts";
import { asidePrefix, type PlacedFile, placed, setAside } from "./set-aside.ts";
import type { SnapshotDigest } from "./snapshot/snapshot-format.ts";
import { inspectSnapshot, loadSnapshot, type SnapshotVerdict } from "./snapshot/snapshot-reader.ts";
import { SnapshotWriter } from "./snapshot/snapshot-writer.ts";
import {
  type EpochKind,
  type KnownCommits,
  REPAIR_NOTE,
  type ReplayedTxn,
  STANDALONE_NOTE,
  type StorageConfig,
  type StorageFailure,
} from "./storage-facts.ts";

/** The same limit as in FileSnap. Older snapshots can hardly be completed from the logs. */
const MAX_SNAPSHOTS = 100;
const INITIALIZE = "initialize";
/** Errors that occur if the log belongs to another user or its file system is read-only. */
const NOT_WRITABLE: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EROFS"]);
const UNFINISHED_EPOCH = "currentEpoch.tmp";

/** What this run is for. */
export type RecoveryTask = Pick<RecoveryInput, "truncateTo" | "mayRepair" | "damage" | "setsAside">;

export interface RecoveryOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly epochs: EpochFiles;
  readonly mark: CommitMark;
  readonly config: StorageConfig;
  readonly environment: Environment;
  readonly replayed: ReplayedTxn;
  readonly report: Reporter;
  /** Calls back once no write is under way. */
  readonly settle: (settled: () => void) => void;
  readonly recovered: (
    end: Extract<RecoveryEffect, { type: "recovery.recovered" }>,
    note: string | null,
    commits: KnownCommits | null,
  ) => void;
  readonly failed: (failure: StorageFailure) => void;
  /** Receives every step of the recovery chart. */
  readonly stepped?: ChartSteps | undefined;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  readonly #chart: ChartRunner<typeof recoveryMachine, RecoveryEffect>;
  readonly #truncateTo: Zxid | null;
  readonly #mayRepair: boolean;
  #snapshots: readonly SnapshotFile[] = [];
  #logs: readonly LogFile[] = [];
  /** Names in the snapshot directory, including epoch files and the remains of interrupted writes. */
  #snapFiles: ReadonlySet<string> = new Set();
  #leftovers: readonly Cut[] = [];
  #digest: SnapshotDigest | null = null;
  /** The second line of currentEpoch. */
  #note: string | null = null;
  #replayedCount = 0;
  #commits: KnownCommits | null = null;
  #committed = NO_ZXID;
  #history: readonly PlacedFile[] = [];
  /** Epoch files whose content is kept under another name before they are written. */
  readonly #keptEpochs = new Set<string>();
  readonly #asidePrefix: string;

  constructor(options: RecoveryOptions, task: RecoveryTask) {
    const { epochFiles, autoCreate, trustEmptySnapshot } = options.config;
    this.#options = options;
    this.#truncateTo = task.truncateTo;
    this.#mayRepair = task.mayRepair;
    this.#asidePrefix = asidePrefix(options.environment.wallMs());
    this.#chart = new ChartRunner<typeof recoveryMachine, RecoveryEffect>(recoveryMachine, {
      name: "recovery",
      input: { ...task, epochFiles, autoCreate, trustEmptySnapshot },
      perform: (effect) => this.#perform(effect),
      timer: () => assert(false, "The recovery chart sets no timers."),
      unexpected: (state, event) => assert(false, `Recovery does not expect ${event} in ${state}.`),
    });
    const { stepped } = options;
    if (stepped !== undefined)
      this.#chart.onTransition = (from, event, to) => stepped("recovery", from, event, to, this.#chart);
  }

  start(): void {
    this.#chart.start();
  }

  /** State of the chart for the operator: "history.replaying", "epochs.reading". */
  get state(): string {
    return this.#chart.state;
  }

  #send(event: RecoveryEvent): void {
    this.#chart.send(event);
  }

  #perform(effect: RecoveryEffect): void {
    switch (effect.type) {
      case "recovery.settle":
        return this.#options.settle(() => this.#send({ type: "WRITES_SETTLED" }));
      case "recovery.list":
        return this.#list();
      case "recovery.inspectSnapshot":
        return inspectSnapshot(this.#options.disk, this.#snapshot(effect.file), (v) => this.#inspected(effect.file, v));
      case "recovery.loadSnapshot":
        return this.#load(effect.file);
      case "recovery.probeLogs":
        return this.#probe();
      case "recovery.startEmpty":
        this.#options.database.clear();
        this.#options.database.lastProcessedZxid = effect.zxid;
        return;
      case "recovery.replay":
        return this.#replay();
      case "recovery.cut":
        return this.#cut(effect.cut);
      case "recovery.createSnapshot":
        return this.#createSnapshot();
      case "recovery.readEpochs":
        return this.#readEpochs();
      case "recovery.writeEpoch":
        return this.#writeEpoch(effect.kind, effect.epoch);
      case "recovery.revokeVote":
        return this.#revokeVote([...this.#snapFiles].filter((name) => isLeftover(name) && name.startsWith("snapshot")));
      case "recovery.setAside":
        return this.#setAside();
      case "recovery.recovered":
        return this.#recovered(effect);
      case "recovery.failed":
        return this.#options.failed(effect.failure);
      default:
        effect satisfies never;
    }
  }

  readonly #diskFailed = (failure: StorageFailure): void => this.#send({ type: "DISK_FAILED", failure });
  readonly #refused = (failure: StorageFailure): void => this.#send({ type: "DATA_REFUSED", failure });

  #list(): void {
    const { disk } = this.#options;
    disk.list("snap", (snapFailure, snapFiles) => {
      if (snapFailure !== null) return this.#diskFailed(snapFailure);
      disk.list("log", (logFailure, logFiles) => {
        if (logFailure !== null) return this.#diskFailed(logFailure);
        disk.list("data", (dataFailure, dataFiles) => {
          if (dataFailure !== null) return this.#diskFailed(dataFailure);
          this.#listed(snapFiles, logFiles, dataFiles);
        });
      });
    });
  }

  #listed(snapFiles: readonly StoredFile[], logFiles: readonly StoredFile[], dataFiles: readonly StoredFile[]): void {
    const snapshots = snapshotsOf(snapFiles);
    this.#logs = logsOf(logFiles);
    this.#snapFiles = new Set(snapFiles.map((file) => file.name));
    const stray = this.#options.config.separateLogDir ? strayFile(snapFiles, logFiles) : null;
    if (stray !== null) {
      const message = `${stray} is in the wrong directory: dataDir holds snapshots, dataLogDir holds logs.`;
      return this.#refused({ code: "MISPLACED_FILE", message, file: stray, offset: 0 });
    }
    const { limit, keep } = { limit: this.#truncateTo, keep: this.#truncateTo ?? Number.POSITIVE_INFINITY };
    this.#snapshots = snapshots.filter((file) => file.zxid <= keep).slice(0, MAX_SNAPSHOTS);
    const initialize = dataFiles.some((file) => file.name === INITIALIZE);
    this.#leftovers = [
      ...(limit === null ? [] : snapshots.filter((file) => file.zxid > limit).map(removeSnapshot)),
      ...snapFiles.filter((file) => isLeftover(file.name)).map((file) => removeLeftover(file.name)),
      ...(initialize ? [{ kind: "removeMarker", file: INITIALIZE } as const] : []),
    ];
    const names = this.#snapshots.map((file) => file.name);
    const marks = snapFiles.filter(({ name }) => name === COMMIT_MARK_FILE);
    this.#history = [...placed("log", this.#logs), ...placed("snap", [...snapshots, ...marks])];
    const listed = (): void =>
      this.#send({ type: "LISTED", snapshots: names, hasLogs: this.#logs.length > 0, initialize });
    if (!this.#options.config.epochFiles) return listed();
    this.#options.mark.read(this.#snapFiles, (committed) => {
      this.#committed = committed;
      listed();
    });
  }

  #snapshot(name: string): SnapshotFile {
    const file = this.#snapshots.find((snapshot) => snapshot.name === name);
    assert(file !== undefined, "The chart names snapshots from the listing.");
    return file;
  }

  #inspected(file: string, verdict: SnapshotVerdict): void {
    if (verdict.type === "failed") this.#diskFailed(verdict.failure);
    else if (verdict.type === "unusable") this.#skip(file, verdict.reason);
    else this.#send({ type: "SNAPSHOT_WHOLE" });
  }

  #skip(file: string, reason: string): void {
    const message = `snap/${file} is not a usable snapshot: ${reason}. The next older one is tried.`;
    this.#options.report({ level: "warn", message, data: { code: "SNAPSHOT_SKIPPED", file: `snap/${file}` } });
    this.#send({ type: "SNAPSHOT_UNUSABLE" });
  }

  #load(name: string): void {
    const { database, disk } = this.#options;
    const file = this.#snapshot(name);
    loadSnapshot(disk, file, database, (verdict) => {
      if (verdict.type === "failed") return this.#diskFailed(verdict.failure);
      if (verdict.type === "unusable") return this.#skip(name, verdict.reason);
      const { digest } = verdict;
      if (this.#truncateTo !== null && digest !== null && digest.zxid > this.#truncateTo) {
        // The snapshot was written while those txns were applied and may contain parts of them, which replay cannot
        // undo.
        this.#leftovers = [removeSnapshot(file), ...this.#leftovers];
        return this.#skip(name, `it contains changes up to ${formatZxid(digest.zxid)}, which must be discarded`);
      }
      database.lastProcessedZxid = file.zxid;
      this.#digest = digest;
      this.#send({ type: "SNAPSHOT_LOADED" });
    });
  }

  /** Checks whether logs without a snapshot contain any txn, by reading up to the first complete record. */
  #probe(): void {
    new LogWalk(this.#options.disk, this.#logs, {
      record: (_scanner, file) => {
        this.#send({ type: "LOGS_HOLD_TXNS", file: `log/${file.name}` });
        return "stop";
      },
      fileEnded: (_end, next) => next(),
      done: () => this.#send({ type: "LOGS_EMPTY" }),
      failed: this.#diskFailed,
    }).start();
  }

  #replay(): void {
    const { disk, database, replayed, report, config } = this.#options;
    const committed = config.appliesOnlyCommitted && this.#truncateTo === null ? this.#committed : null;
    new LogReplay({
      disk,
      database,
      logs: this.#logs,
      limit: this.#truncateTo,
      unusable: this.#snapshots.filter(({ zxid }) => zxid > database.lastProcessedZxid),
      digest: this.#digest,
      committed: config.digestEnabled ? committed : null,
      ...(this.#mayRepair && {
        hasServedSince: this.#truncateTo === null && this.#committed > database.lastProcessedZxid,
      }),
      replayed: (txn, entry) => {
        this.#replayedCount += 1;
        replayed(txn, entry);
      },
      report,
      done: (lastZxid, cuts, beyond) => {
        if (committed !== null) this.#commits = { upTo: committed, beyond };
        this.#replayed(lastZxid, cuts);
      },
      refused: this.#refused,
      failed: this.#diskFailed,
    }).start();
  }

  #replayed(lastZxid: Zxid, cuts: readonly Cut[]): void {
    const { database, report } = this.#options;
    const data = { code: "REPLAYED", txns: this.#replayedCount, lastZxid: formatZxid(lastZxid) };
    if (lastZxid !== NO_ZXID) report({ level: "info", message: "Snapshot and log are loaded.", data });
    const isWhole = database.lastProcessedZxid === lastZxid || this.#commits?.beyond.at(-1)?.zxid === lastZxid;
    assert(isWhole, "The database stands where the log ends, but for what is kept apart.");
    // Without fsync, a power failure shortens the logs of all servers.
    const committed = this.#options.config.forceSync && this.#truncateTo === null ? this.#committed : NO_ZXID;
    this.#send({ type: "REPLAYED", lastZxid, committed, cuts: [...this.#leftovers, ...cuts] });
  }

  /** `unfinished`: snapshots of an earlier attempt, which may have filled the disk. */
  #revokeVote([unfinished, ...rest]: readonly string[]): void {
    const { config, disk } = this.#options;
    if (unfinished !== undefined)
      return disk.remove("snap", unfinished, (failure) =>
        failure === null ? this.#revokeVote(rest) : this.#diskFailed(failure),
      );
    // A server that keeps no log never writes currentEpoch again, and has no vote anyway.
    this.#note = config.logsTxns ? REPAIR_NOTE : null;
    this.#keptEpochs.add("currentEpoch");
    this.#writeEpoch("currentEpoch", NO_EPOCH);
  }

  #setAside(): void {
    const { disk, mark, report } = this.#options;
    mark.forget();
    setAside(disk, this.#history, this.#asidePrefix, (failure) => {
      if (failure !== null) return this.#diskFailed(failure);
      const message = "The damaged history is set aside. This server gets its leader's, and then votes again.";
      const data = { code: "SET_ASIDE", files: this.#history.length, as: `${this.#asidePrefix}*` };
      report({ level: "warn", message, data });
      this.#send({ type: "FILES_SET_ASIDE" });
    });
  }

  #cut(cut: Cut): void {
    const { disk } = this.#options;
    const done = (failure: StorageFailure | null): void => {
      if (failure !== null) this.#diskFailed(failure);
      else this.#send({ type: "CUT_MADE" });
    };
    switch (cut.kind) {
      case "removeSnapshot":
      case "removeLeftover":
        return disk.remove("snap", cut.file, done);
      case "removeLog":
        return disk.remove("log", cut.file, done);
      case "removeMarker":
        return disk.remove("data", cut.file, done);
      case "truncateLog":
        return disk.truncate("log", cut.file, cut.length, (failure) => {
          if (failure === null || this.#truncateTo !== null || !NOT_WRITABLE.has(failure.code)) return done(failure);
          // After the last txn there is only padding or an unacknowledged partial write, which the next start ignores
          // again.
          const message = `log/${cut.file} cannot be written to (${failure.code}) and is left as it is; new txns go to another file.`;
          this.#options.report({ level: "warn", message, data: { code: "LOG_NOT_WRITABLE", file: `log/${cut.file}` } });
          done(null);
        });
    }
  }

  #createSnapshot(): void {
    const { disk, database, environment, config } = this.#options;
    new SnapshotWriter({
      disk,
      database,
      environment,
      compression: config.compression,
      digestEnabled: config.digestEnabled,
      whenLogDurable: (callback) => callback(),
      done: () => this.#send({ type: "SNAPSHOT_CREATED" }),
      failed: this.#diskFailed,
      overtaken: () => assert(false, "Nobody else touches the database during recovery."),
    }).start();
  }

  #writeEpoch(kind: EpochKind, epoch: Epoch): void {
    const { disk, epochs } = this.#options;
    const kept = filesOf(kind).find((file) => this.#keptEpochs.delete(file));
    const content = kept === undefined ? undefined : epochs.contentOf(kept);
    if (content !== undefined)
      return disk.write("snap", this.#asidePrefix + kept, 0, [content], { sync: true, patient: true }, (failure) =>
        failure === null ? this.#writeEpoch(kind, epoch) : this.#diskFailed(failure),
      );
    const note = kind === "currentEpoch" ? (this.#note ?? this.#standaloneNote()) : null;
    epochs.write(kind, epoch, note, () => this.#send({ type: "EPOCH_WRITTEN" }), this.#diskFailed);
  }

  /** A history without epochs belongs to a standalone server, so no other server has acknowledged it. */
  #standaloneNote(): string | null {
    const { lastProcessedZxid } = this.#options.database;
    const standalone =
      !this.#snapFiles.has("currentEpoch") && lastProcessedZxid > 0 && epochOf(lastProcessedZxid) === 0;
    if (standalone) this.#note = STANDALONE_NOTE;
    return this.#note;
  }

  /** A standalone server ignores the epochs from an earlier ensemble, but not the note beside them. */
  #recovered(end: Extract<RecoveryEffect, { type: "recovery.recovered" }>): void {
    const { epochs, config, recovered } = this.#options;
    if (end.damage !== null) this.#tellDamage(end.damage);
    if (config.epochFiles) return recovered(end, this.#note, end.lastZxid === NO_ZXID ? null : this.#commits);
    epochs.read("currentEpoch", this.#snapFiles.has("currentEpoch"), (_failure, _epoch, note) =>
      recovered(end, note, null),
    );
  }

  #tellDamage({ code, message, file, offset }: StorageFailure): void {
    const had = this.#committed === NO_ZXID ? "" : ` It had the txns up to at least ${formatZxid(this.#committed)}.`;
    const plan =
      "This server has no vote and serves nobody until it has been repaired. That needs a quorum of other servers that are intact; until then its snapshots and logs stay as they are.";
    const data = { code: "DAMAGED", cause: code, file, offset };
    this.#options.report({ level: "error", message: `${message}${had} ${plan}`, data });
  }

  #readEpochs(): void {
    this.#readEpoch("currentEpoch", (unreadable, currentEpoch, note) => {
      this.#note = note;
      const origin = note === STANDALONE_NOTE || note === REPAIR_NOTE ? note : "ensemble";
      this.#readPromise((acceptedEpoch, acceptedCopy) =>
        // If it holds no number, the write was interrupted, so this epoch was never promised to anybody.
        this.#readEpoch(UNFINISHED_EPOCH, (_unreadable, unfinishedEpoch) => {
          const epochs = { currentEpoch, acceptedEpoch, acceptedCopy, unfinishedEpoch, origin } as const;
          this.#send({ type: "EPOCHS_READ", epochs, unreadable });
        }),
      );
    });
  }

  #readPromise(done: (acceptedEpoch: Epoch | null, copy: Epoch | null) => void): void {
    // Apache ZooKeeper also writes -1 if no epoch was ever accepted.
    const known = (epoch: Epoch | null): Epoch | null => (epoch === NO_EPOCH ? null : epoch);
    this.#readEpoch("acceptedEpoch", (firstUnreadable, first) =>
      this.#readEpoch(ACCEPTED_COPY, (copyUnreadable, copy) => {
        const unreadable = firstUnreadable ?? copyUnreadable;
        if (unreadable !== null && first === null && copy === null) return this.#refused(unreadable);
        if (unreadable !== null) {
          const message = `${unreadable.message} It is written again from its twin.`;
          this.#options.report({ level: "warn", message, data: { code: "EPOCH_RESTORED", file: unreadable.file } });
        }
        done(known(first), known(copy));
      }),
    );
  }

  /** `done` gets a failure only for a file that holds no number. */
  #readEpoch(file: string, done: EpochRead): void {
    const { epochs } = this.#options;
    const read: EpochRead = (failure, epoch, note) => {
      if (failure !== null && failure.code !== "BAD_EPOCH_FILE") return this.#diskFailed(failure);
      if (failure !== null) this.#keptEpochs.add(file);
      done(failure, epoch, note);
    };
    if (file === UNFINISHED_EPOCH) epochs.read(file, this.#snapFiles.has(file), read);
    else epochs.readDurable(file, this.#snapFiles.has(file), read);
  }
}

const removeSnapshot = (file: SnapshotFile): Cut => ({ kind: "removeSnapshot", file: file.name });
const removeLeftover = (file: string): Cut => ({ kind: "removeLeftover", file });

/**
 * `currentEpoch.tmp` is not removed here: it can explain why the log is ahead of currentEpoch. The chart decides about
 * it later.
 */
function isLeftover(name: string): boolean {
  return isTemporary(name) && name !== UNFINISHED_EPOCH;
}

function strayFile(snapFiles: readonly StoredFile[], logFiles: readonly StoredFile[]): string | null {
  const log = logsOf(snapFiles)[0];
  if (log !== undefined) return `snap/${log.name}`;
  const snapshot = snapshotsOf(logFiles)[0];
  return snapshot === undefined ? null : `log/${snapshot.name}`;
}
