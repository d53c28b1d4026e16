/**
 * Runs the recovery chart: performs its effects on the disk and the database, and reports the
 * results to it.
 */
import { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import type {
  Cut,
  RecoveryEffect,
  RecoveryEvent,
  RecoveryInput,
} from "../../../spec/storage/recovery-setup.ts";
import {
  type Epoch,
  epochOf,
  formatZxid,
  NO_EPOCH,
  NO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { ChartRunner } from "../../common/charts/chart-runner.ts";
import type { ChartStepListener } from "../../common/charts/chart-trace.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { Database } from "../tree/database.ts";
import { COMMIT_MARK_FILE, type CommitMark } from "./commit-mark.ts";
import type { DiskClient } from "./disk-client.ts";
import { EPOCH_ENDS_FILE, readEpochEnds } from "./epoch-ends.ts";
import { ACCEPTED_COPY, type EpochFiles, type EpochRead, filesOf } from "./epoch-files.ts";
import {
  isTemporary,
  type LogFile,
  logsOf,
  type SnapshotFile,
  type StoredFile,
  snapshotsOf,
} from "./file-names.ts";
import { IDENTITY_FILE } from "./identity-file.ts";
import {
  DamageError,
  failureOf,
  type Job,
  list,
  remove,
  run,
  StorageError,
  truncate,
  write,
} from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";
import { LogReplay, type Replayed } from "./log/log-replay.ts";
import { asidePrefix, type PlacedFile, placed, setAside } from "./set-aside.ts";
import type { SnapshotDigest } from "./snapshot/snapshot-format.ts";
import { inspectSnapshot, loadSnapshot } from "./snapshot/snapshot-reader.ts";
import { writeSnapshot } from "./snapshot/snapshot-writer.ts";
import {
  type EpochKind,
  type KnownCommits,
  REPAIR_METADATA,
  type ReplayedTxn,
  STANDALONE_METADATA,
  type StorageConfig,
  type StorageFailure,
} from "./storage-facts.ts";

/** The same limit as in FileSnap. Older snapshots can hardly be completed from the logs. */
const MAX_SNAPSHOTS = 100;
const INITIALIZE = "initialize";
/** Errors that occur if the log belongs to another user or its file system is read-only. */
const NOT_WRITABLE: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EROFS"]);
const AREA_OF = {
  removeSnapshot: "snap",
  removeLeftover: "snap",
  removeLog: "log",
  removeMarker: "data",
} as const;
const UNFINISHED_EPOCH = "currentEpoch.tmp";

/** What this run is for. */
export type RecoveryTask = Pick<
  RecoveryInput,
  "truncateTo" | "observes" | "mayRepair" | "damage" | "setsAside"
>;

export interface RecoveryOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly epochs: EpochFiles;
  readonly mark: CommitMark;
  readonly config: StorageConfig;
  readonly environment: Environment;
  readonly replayed: ReplayedTxn;
  readonly logger: Logger;
  /** Waits until no write is under way. */
  readonly settle: () => Job;
  readonly recovered: (
    end: Extract<RecoveryEffect, { type: "recovery.recovered" }>,
    epochMetadata: string | null,
    commits: KnownCommits | null,
  ) => void;
  readonly failed: (failure: StorageFailure) => void;
  /** Receives every step of the recovery chart. */
  readonly stepped?: ChartStepListener | undefined;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  readonly #chart: ChartRunner<typeof recoveryMachine, RecoveryEffect>;
  readonly #truncateTo: Zxid | null;
  #snapshots: readonly SnapshotFile[] = [];
  #logs: readonly LogFile[] = [];
  /**
   * Names in the snapshot directory, including epoch files and the remains of interrupted writes.
   */
  #snapFiles: ReadonlySet<string> = new Set();
  #leftovers: readonly Cut[] = [];
  #digest: SnapshotDigest | null = null;
  /** The second line of currentEpoch. */
  #epochMetadata: string | null = null;
  #torn: Replayed["torn"] = null;
  #commits: KnownCommits | null = null;
  #history: readonly PlacedFile[] = [];
  /** Epoch files whose content is kept under another name before they are written. */
  readonly #keptEpochs = new Set<string>();
  readonly #asidePrefix: string;

  constructor(options: RecoveryOptions, task: RecoveryTask) {
    const { epochFiles, autoCreate, trustEmptySnapshot } = options.config;
    this.#options = options;
    this.#truncateTo = task.truncateTo;
    this.#asidePrefix = asidePrefix(options.environment.wallMs());
    this.#chart = new ChartRunner<typeof recoveryMachine, RecoveryEffect>(recoveryMachine, {
      name: "recovery",
      input: { ...task, epochFiles, autoCreate, trustEmptySnapshot },
      perform: (effect) => this.#perform(effect),
      timer: () => assert(false, "The recovery chart sets no timers."),
      unexpected: (state, event) => assert(false, `Recovery does not expect ${event} in ${state}.`),
    });
    const { stepped } = options;
    if (stepped !== undefined) {
      this.#chart.onTransition = (from, event, to) =>
        stepped("recovery", from, event, to, this.#chart);
    }
  }

  start(): void {
    this.#chart.start();
  }

  /** Each effect is a job that ends with the chart's next event. */
  #perform(effect: RecoveryEffect): void {
    const chart = this.#chart;
    // A log that vanishes after it was listed is as lost as one that was missing before.
    const isDamage = (error: StorageError): boolean =>
      error instanceof DamageError ||
      (effect.type === "recovery.replay" && error.failure.code === "ENOENT");
    run(
      this.#jobOf(effect),
      (event) => event !== null && chart.send(event),
      (error) =>
        chart.send({
          type: isDamage(error) ? "DATA_REFUSED" : "DISK_FAILED",
          failure: error.failure,
        }),
    );
  }

  *#jobOf(effect: RecoveryEffect): Job<RecoveryEvent | null> {
    const { disk, database, environment, config, settle, failed } = this.#options;
    switch (effect.type) {
      case "recovery.settle":
        yield* settle();
        return { type: "WRITES_SETTLED" };
      case "recovery.list":
        return yield* this.#list();
      case "recovery.inspectSnapshot": {
        const verdict = yield* inspectSnapshot(disk, this.#snapshot(effect.file));
        return verdict.type === "whole"
          ? { type: "SNAPSHOT_WHOLE" }
          : this.#skip(effect.file, verdict.reason);
      }
      case "recovery.loadSnapshot":
        return yield* this.#load(this.#snapshot(effect.file));
      case "recovery.probeLogs":
        return yield* this.#probe();
      case "recovery.startEmpty":
        database.clear();
        database.lastProcessedZxid = effect.zxid;
        return null;
      case "recovery.replay":
        return yield* this.#replay();
      case "recovery.cut":
        yield* this.#cut(effect.cut);
        return { type: "CUT_MADE" };
      case "recovery.createSnapshot":
        yield* writeSnapshot({ ...config, disk, database, environment });
        return { type: "SNAPSHOT_CREATED" };
      case "recovery.readEpochs":
        return yield* this.#readEpochs();
      case "recovery.writeEpoch":
        return yield* this.#writeEpoch(effect.kind, effect.epoch);
      case "recovery.revokeVote":
        return yield* this.#revokeVote();
      case "recovery.setAside":
        return yield* this.#setAside();
      case "recovery.recovered":
        yield* this.#recovered(effect);
        return null;
      case "recovery.failed":
        failed(effect.failure);
        return null;
    }
  }

  *#list(): Job<RecoveryEvent> {
    const { disk, mark } = this.#options;
    const snapFiles = yield* list(disk, "snap");
    const logFiles = yield* list(disk, "log");
    const dataFiles = yield* list(disk, "data");
    const snapshots = snapshotsOf(snapFiles);
    this.#logs = logsOf(logFiles);
    this.#snapFiles = new Set(snapFiles.map((file) => file.name));
    const stray = this.#options.config.separateLogDir ? strayFile(snapFiles, logFiles) : null;
    if (stray !== null) {
      const message = `${stray} is in the wrong directory: dataDir holds snapshots, dataLogDir holds logs.`;
      throw new DamageError({ code: "MISPLACED_FILE", message, file: stray, offset: 0 });
    }
    const { limit, keep } = {
      limit: this.#truncateTo,
      keep: this.#truncateTo ?? Number.POSITIVE_INFINITY,
    };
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
    if (marks.length > 0) yield* mark.load();
    return { type: "LISTED", snapshots: names, hasLogs: this.#logs.length > 0, initialize };
  }

  #snapshot(name: string): SnapshotFile {
    const file = this.#snapshots.find((snapshot) => snapshot.name === name);
    assert(file !== undefined, "The chart names snapshots from the listing.");
    return file;
  }

  #skip(file: string, reason: string): RecoveryEvent {
    const message = `snap/${file} is not a usable snapshot: ${reason}. The next older one is tried.`;
    this.#options.logger({
      level: "warn",
      message,
      data: { code: "SNAPSHOT_SKIPPED", file: `snap/${file}` },
    });
    return { type: "SNAPSHOT_UNUSABLE" };
  }

  *#load(file: SnapshotFile): Job<RecoveryEvent> {
    const { database, disk } = this.#options;
    const verdict = yield* loadSnapshot(disk, file, database);
    if (verdict.type === "unusable") return this.#skip(file.name, verdict.reason);
    const { digest } = verdict;
    if (this.#truncateTo !== null && digest !== null && digest.zxid > this.#truncateTo) {
      // The snapshot was written while those txns were applied and may contain parts of them, which
      // replay cannot undo.
      this.#leftovers = [removeSnapshot(file), ...this.#leftovers];
      return this.#skip(
        file.name,
        `it contains changes up to ${formatZxid(digest.zxid)}, which must be discarded`,
      );
    }
    database.lastProcessedZxid = file.zxid;
    const ends = this.#snapFiles.has(EPOCH_ENDS_FILE)
      ? yield* readEpochEnds(disk, this.#snapshots)
      : null;
    if (ends !== null) database.lineage.inherit(ends, file.zxid);
    this.#digest = digest;
    return { type: "SNAPSHOT_LOADED" };
  }

  /**
   * Checks whether logs without a snapshot contain any txn, by reading up to the first complete
   * record.
   */
  *#probe(): Job<RecoveryEvent> {
    for (const file of this.#logs) {
      const log = new LogCursor(this.#options.disk, file);
      while (yield* log.read()) {
        if (log.next()) return { type: "LOGS_HOLD_TXNS", file: `log/${file.name}` };
      }
    }
    return { type: "LOGS_EMPTY" };
  }

  *#replay(): Job<RecoveryEvent> {
    const { disk, database, mark, replayed, logger, config } = this.#options;
    const limit = this.#truncateTo;
    const upTo = config.appliesOnlyCommitted && limit === null ? mark.zxid : null;
    let txns = 0;
    const { lastZxid, cuts, beyond, torn } = yield* new LogReplay({
      disk,
      database,
      logger,
      limit,
      logs: this.#logs,
      mark: mark.zxid,
      unusable: this.#snapshots.filter(({ zxid }) => zxid > database.lastProcessedZxid),
      digest: this.#digest,
      committed: config.digestEnabled ? upTo : null,
      replayed: (txn, entry) => {
        txns += 1;
        replayed(txn, entry);
      },
    }).run();
    if (upTo !== null) this.#commits = { upTo, beyond };
    this.#torn = torn;
    const data = { code: "REPLAYED", txns, lastZxid: formatZxid(lastZxid) };
    if (lastZxid !== NO_ZXID) {
      logger({ level: "info", message: "Snapshot and log are loaded.", data });
    }
    const isWhole = (beyond.at(-1)?.zxid ?? database.lastProcessedZxid) === lastZxid;
    assert(isWhole, "The database stands where the log ends, but for what is kept apart.");
    // Without fsync, a power failure shortens the logs of all servers.
    const committed = config.forceSync && mark.zxid <= (limit ?? mark.zxid) ? mark.zxid : NO_ZXID;
    return { type: "REPLAYED", lastZxid, committed, cuts: [...this.#leftovers, ...cuts] };
  }

  *#revokeVote(): Job<RecoveryEvent> {
    const { config, disk } = this.#options;
    // Unfinished snapshots of an earlier attempt may have filled the disk.
    for (const name of this.#snapFiles) {
      if (isLeftover(name) && name.startsWith("snapshot")) yield* remove(disk, "snap", name);
    }
    // A server that keeps no log never writes currentEpoch again, and has no vote anyway.
    this.#epochMetadata = config.logsTxns ? REPAIR_METADATA : null;
    this.#keptEpochs.add("currentEpoch");
    return yield* this.#writeEpoch("currentEpoch", NO_EPOCH);
  }

  *#setAside(): Job<RecoveryEvent> {
    const { disk, mark, logger } = this.#options;
    mark.forget();
    yield* setAside(disk, this.#history, this.#asidePrefix);
    const message =
      "The damaged history is set aside. This server gets its leader's, and then votes again.";
    const data = { code: "SET_ASIDE", files: this.#history.length, as: `${this.#asidePrefix}*` };
    logger({ level: "warn", message, data });
    return { type: "FILES_SET_ASIDE" };
  }

  *#cut(cut: Cut): Job {
    const { disk, mark, logger } = this.#options;
    if (this.#truncateTo !== null) yield* mark.lowerTo(this.#truncateTo);
    // The copy is a precaution, so a full disk does not stop the start.
    if (this.#torn !== null) {
      yield* failureOf(write(disk, "log", this.#torn.name, 0, [this.#torn.bytes], { sync: true }));
    }
    this.#torn = null;
    if (cut.kind !== "truncateLog") return yield* remove(disk, AREA_OF[cut.kind], cut.file);
    const failure = yield* failureOf(truncate(disk, "log", cut.file, cut.length));
    if (failure === null) return;
    if (this.#truncateTo !== null || !NOT_WRITABLE.has(failure.code)) {
      throw new StorageError(failure);
    }
    // After the last txn there is only padding or an unacknowledged partial write, which the next
    // start ignores again.
    const message =
      `log/${cut.file} cannot be written to (${failure.code}) and is left as it is; ` +
      "new txns go to another file.";
    logger({ level: "warn", message, data: { code: "LOG_NOT_WRITABLE", file: `log/${cut.file}` } });
  }

  *#writeEpoch(kind: EpochKind, epoch: Epoch): Job<RecoveryEvent> {
    const { disk, epochs } = this.#options;
    for (const file of filesOf(kind)) {
      const content = this.#keptEpochs.delete(file) ? epochs.contentOf(file) : undefined;
      if (content !== undefined) {
        yield* write(disk, "snap", this.#asidePrefix + file, 0, [content], {
          sync: true,
          retryOnFullDisk: true,
        });
      }
    }
    yield* epochs.store(
      kind,
      epoch,
      kind === "currentEpoch" ? (this.#epochMetadata ?? this.#standaloneMetadata()) : null,
    );
    return { type: "EPOCH_WRITTEN" };
  }

  /**
   * A history without epochs belongs to a standalone server, so no other server has acknowledged
   * it.
   */
  #standaloneMetadata(): string | null {
    const { lastProcessedZxid } = this.#options.database;
    const standalone =
      !this.#snapFiles.has("currentEpoch") &&
      lastProcessedZxid > 0 &&
      epochOf(lastProcessedZxid) === 0;
    if (standalone) this.#epochMetadata = STANDALONE_METADATA;
    return this.#epochMetadata;
  }

  /**
   * A standalone server ignores the epochs from an earlier ensemble, but not the epoch metadata
   * beside them.
   */
  *#recovered(end: Extract<RecoveryEffect, { type: "recovery.recovered" }>): Job {
    const { epochs, config, recovered } = this.#options;
    if (end.damage !== null) this.#tellDamage(end.damage);
    if (config.epochFiles) {
      return recovered(end, this.#epochMetadata, end.lastZxid === NO_ZXID ? null : this.#commits);
    }
    yield* failureOf(epochs.read("currentEpoch", this.#snapFiles.has("currentEpoch")));
    recovered(end, epochs.epochMetadata, null);
  }

  #tellDamage({ code, message, file, offset }: StorageFailure): void {
    const { zxid } = this.#options.mark;
    const had = zxid === NO_ZXID ? "" : ` It had the txns up to at least ${formatZxid(zxid)}.`;
    const plan =
      "This server has no vote and serves nobody until it has been repaired. " +
      "That needs a quorum of other servers that are intact; until then its snapshots and logs " +
      "stay as they are. If there is no such quorum, see `zoetrope salvage`.";
    const data = { code: "DAMAGED", cause: code, file, offset };
    this.#options.logger({ level: "error", message: `${message}${had} ${plan}`, data });
  }

  *#readEpochs(): Job<RecoveryEvent> {
    if (this.#snapFiles.has(IDENTITY_FILE)) yield* this.#options.epochs.readIdentity();
    const {
      epoch: currentEpoch,
      epochMetadata,
      unreadable,
    } = yield* this.#readEpoch("currentEpoch");
    this.#epochMetadata = epochMetadata;
    const origin =
      epochMetadata === STANDALONE_METADATA || epochMetadata === REPAIR_METADATA
        ? epochMetadata
        : "ensemble";
    const promise = yield* this.#readPromise();
    // If it holds no number, the write was interrupted, so this epoch was never promised to
    // anybody.
    const unfinished = yield* this.#options.epochs.read(
      UNFINISHED_EPOCH,
      this.#snapFiles.has(UNFINISHED_EPOCH),
    );
    if (this.#chart.context.damage !== null) yield* this.#options.mark.sync();
    return {
      type: "EPOCHS_READ",
      epochs: { currentEpoch, ...promise, unfinishedEpoch: unfinished.epoch, origin },
      unreadable,
    };
  }

  *#readPromise(): Job<Record<"acceptedEpoch" | "acceptedCopy", Epoch | null>> {
    const first = yield* this.#readEpoch("acceptedEpoch");
    const copy = yield* this.#readEpoch(ACCEPTED_COPY);
    const unreadable = first.unreadable ?? copy.unreadable;
    if (unreadable !== null && first.epoch === null && copy.epoch === null) {
      throw new DamageError(unreadable);
    }
    if (unreadable !== null) {
      const message = `${unreadable.message} It is written again from its twin.`;
      this.#options.logger({
        level: "warn",
        message,
        data: { code: "EPOCH_RESTORED", file: unreadable.file },
      });
    }
    // Apache ZooKeeper also writes -1 if no epoch was ever accepted.
    const known = ({ epoch }: EpochRead): Epoch | null => (epoch === NO_EPOCH ? null : epoch);
    return { acceptedEpoch: known(first), acceptedCopy: known(copy) };
  }

  *#readEpoch(file: string): Job<EpochRead> {
    const found = yield* this.#options.epochs.readDurable(file, this.#snapFiles.has(file));
    if (found.unreadable !== null) this.#keptEpochs.add(file);
    return found;
  }
}

const removeSnapshot = (file: SnapshotFile): Cut => ({ kind: "removeSnapshot", file: file.name });
const removeLeftover = (file: string): Cut => ({ kind: "removeLeftover", file });

/**
 * `currentEpoch.tmp` is not removed here: it can explain why the log is ahead of currentEpoch. The
 * chart decides about it later.
 */
function isLeftover(name: string): boolean {
  return isTemporary(name) && name !== UNFINISHED_EPOCH;
}

function strayFile(
  snapFiles: readonly StoredFile[],
  logFiles: readonly StoredFile[],
): string | null {
  const log = logsOf(snapFiles)[0];
  if (log !== undefined) return `snap/${log.name}`;
  const snapshot = snapshotsOf(logFiles)[0];
  return snapshot === undefined ? null : `log/${snapshot.name}`;
}
