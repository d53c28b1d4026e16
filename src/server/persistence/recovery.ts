/**
 * Loads a server's history from its disk, at the start and for a TRUNC or a repair.
 *
 * The recovery chart (spec/storage/recovery.machine.ts) decides what happens next: list the files,
 * load the newest usable snapshot, replay the logs, check the epoch files, and only then change the
 * disk. This class performs each of these steps as a job, and sends the result back to the chart.
 *
 * - A "cut" is one removal or truncation that must be made before the server may use its files.
 * - The "commit mark" is a file with a zxid that the log is known to have reached.
 * - Damaged files are "set aside": they are renamed, so that only an operator deletes them.
 */
import { hasNothingToKeep, originOf, withOrigin } from "../../../spec/ensemble/histories.ts";
import { decidedId } from "../../../spec/ensemble/identity.ts";
import type { Declaration } from "../../../spec/ensemble/standing.machine.ts";
import { recoveryMachine } from "../../../spec/storage/recovery.machine.ts";
import {
  type Cut,
  type RecoveryEffect,
  type RecoveryEvent,
  type RecoveryInput,
  snapshotAhead,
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
import { decodeTxn } from "../../common/protocol/txn.ts";
import type { Database } from "../tree/database.ts";
import { changesNodes } from "../tree/lineage.ts";
import {
  COMMIT_MARK_COPY,
  COMMIT_MARK_FILE,
  type CommitMark,
  isCommitMark,
  readMarkCopy,
} from "./commit-mark.ts";
import type { DiskClient } from "./disk-client.ts";
import { EPOCH_ENDS_FILE, isInEpochOfEarlierRestore, withEpochEnds } from "./earlier-records.ts";
import { ACCEPTED_COPY, type EpochFiles, type EpochRead, filesOf } from "./epoch-files.ts";
import { NO_CONFIGURATIONS, originIn, REPAIR_METADATA } from "./epoch-metadata.ts";
import {
  hasImpossibleZxid,
  isTemporary,
  type LogFile,
  logsOf,
  type SnapshotFile,
  type StoredFile,
  snapshotName,
  snapshotsOf,
} from "./file-names.ts";
import { IDENTITY_FILE, SECRET_FILE } from "./identity-file.ts";
import {
  DamageError,
  failureOf,
  type Job,
  list,
  remove,
  run,
  StorageError,
  truncateLog,
  until,
  write,
} from "./job.ts";
import { LogCursor } from "./log/log-cursor.ts";
import { LogReplay, type Replayed } from "./log/log-replay.ts";
import { asidePrefix, type PlacedFile, placed, setAside } from "./set-aside.ts";
import type { SnapshotDigest } from "./snapshot/snapshot-format.ts";
import { inspectSnapshot, loadSnapshot } from "./snapshot/snapshot-reader.ts";
import { writeSnapshot } from "./snapshot/snapshot-writer.ts";
import type {
  EpochKind,
  KnownCommits,
  ReplayedTxn,
  StorageConfig,
  StorageFailure,
} from "./storage-facts.ts";

/** The same limit as in FileSnap. Older snapshots can hardly be completed from the logs. */
const MAX_SNAPSHOTS = 100;

/** The files in dataDir with which an operator declares something, the stronger one first. */
const DECLARATIONS: readonly Declaration[] = ["force-new-ensemble", "initialize"];

/** What an interrupted write of currentEpoch leaves behind. */
const UNFINISHED_EPOCH_FILE = "currentEpoch.tmp";

/** Errors that occur if the log belongs to another user or its file system is read-only. */
const NOT_WRITABLE_CODES: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EROFS"]);

/** The directory of the file that each kind of cut removes. */
const AREA_OF_CUT = {
  removeSnapshot: "snap",
  removeLeftover: "snap",
  removeLog: "log",
  removeMarker: "data",
} as const;

/** What this recovery is for, and what is known before it begins. */
export type RecoveryTask = Pick<
  RecoveryInput,
  "truncateTo" | "observes" | "mayRepair" | "damage" | "setsAside"
>;

type RecoveryResult = Extract<RecoveryEffect, { type: "recovery.recovered" }>;

/** What a recovery has found that its chart does not need. */
interface RecoveryFindings {
  /** The second line of currentEpoch. */
  readonly epochMetadata: string | null;

  readonly declaration: Declaration | null;

  /** null unless only committed txns were to be applied. */
  readonly commits: KnownCommits | null;

  /** The last txn that a damaged history is known to have had committed; otherwise NO_ZXID. */
  readonly hadCommitted: Zxid;

  /** The snapshot that the history begins with, and the id of the ensemble in it. */
  readonly snapshot: { readonly name: string | null; readonly ensembleId: string | null };

  /** The logs that were there when the recovery began. */
  readonly logs: readonly LogFile[];
}

const NO_SNAPSHOT = { name: null, ensembleId: null };

export interface RecoveryOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly epochs: EpochFiles;
  readonly mark: CommitMark;
  readonly config: StorageConfig;
  readonly environment: Environment;
  readonly logger: Logger;

  /** Called for each txn of the log that is applied to the database. */
  readonly replayed: ReplayedTxn;

  /** Waits until no write is under way. */
  readonly settle: () => Job;

  /** Called at the end, unless the recovery fails. */
  readonly recovered: (result: RecoveryResult, found: RecoveryFindings) => void;

  readonly failed: (failure: StorageFailure) => void;

  /** Receives every step of the recovery chart. */
  readonly stepped?: ChartStepListener | undefined;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  readonly #chart: ChartRunner<typeof recoveryMachine, RecoveryEffect>;
  readonly #truncateTo: Zxid | null;

  /** Goes before the name of every file that this recovery sets aside. */
  readonly #asidePrefix: string;

  /** The snapshots that may be loaded, newest first. */
  #snapshots: readonly SnapshotFile[] = [];

  /** All logs, oldest first. */
  #logs: readonly LogFile[] = [];

  /** All names in the snapshot directory, including epoch files and temporary files. */
  #snapFileNames: ReadonlySet<string> = new Set();

  /**
   * The files that a repair sets aside: the commit mark, the logs and the snapshots. They are in an
   * order in which an interruption leaves an earlier state of the history.
   */
  #historyFiles: readonly PlacedFile[] = [];

  /** The files to remove before the logs are cut. */
  #removals: readonly Cut[] = [];

  #snapshot: RecoveryFindings["snapshot"] = NO_SNAPSHOT;

  /** The txn that the commit mark says these files must reach; NO_ZXID if it says nothing. */
  #mustReach = NO_ZXID;

  /** The digest section of the loaded snapshot. */
  #digest: SnapshotDigest | null = null;

  /** The end of the log that is copied to a file of its own before it is cut off. */
  #tornWrite: Replayed["tornWrite"] = null;

  #commits: KnownCommits | null = null;

  /** The second line of currentEpoch. */
  #epochMetadata: string | null = null;

  /** Whether Apache ZooKeeper has written currentEpoch, which then has no second line. */
  #isEpochOfApache = false;

  #declaration: Declaration | null = null;

  /** Epoch files whose old content is copied for the operator before they are overwritten. */
  readonly #epochFilesToKeep = new Set<string>();

  constructor(options: RecoveryOptions, task: RecoveryTask) {
    const { epochFiles, autoCreate, trustEmptySnapshot } = options.config;
    this.#options = options;
    this.#truncateTo = task.truncateTo;
    this.#asidePrefix = asidePrefix(options.environment.wallMs());

    this.#chart = new ChartRunner<typeof recoveryMachine, RecoveryEffect>(recoveryMachine, {
      name: "recovery",
      input: { ...task, epochFiles, autoCreate, trustEmptySnapshot },
      perform: (effect) => this.#perform(effect),
      timer: () => assert(false, "The statechart of recovery sets no timers."),
      unexpected: (state, event) =>
        assert(false, `Recovery gets no event ${event} while it is in the state ${state}.`),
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

  /** Runs the job of an effect, and sends its result or its failure to the chart. */
  #perform(effect: RecoveryEffect): void {
    const done = (event: RecoveryEvent | null): void => {
      if (event !== null) this.#chart.send(event);
    };

    const failed = (error: StorageError): void => {
      // A log that vanishes after it was listed is as lost as one that was missing before.
      const logHasVanished = effect.type === "recovery.replay" && error.failure.code === "ENOENT";
      const isDamage = error instanceof DamageError || logHasVanished;
      this.#chart.send({ type: isDamage ? "DATA_REFUSED" : "DISK_FAILED", failure: error.failure });
    };

    run(this.#jobOf(effect), done, failed);
  }

  /** @returns the chart's next event; null if the chart does not wait for one */
  *#jobOf(effect: RecoveryEffect): Job<RecoveryEvent | null> {
    const { database, settle, failed } = this.#options;

    switch (effect.type) {
      case "recovery.settle":
        yield* settle();
        return { type: "WRITES_SETTLED" };

      case "recovery.list":
        return yield* this.#listFiles();

      case "recovery.inspectSnapshot":
        return yield* this.#inspectSnapshot(this.#snapshotNamed(effect.file));

      case "recovery.loadSnapshot":
        return yield* this.#loadSnapshot(this.#snapshotNamed(effect.file));

      case "recovery.probeLogs":
        return yield* this.#probeLogs();

      case "recovery.startEmpty":
        database.clear();
        database.lastProcessedZxid = effect.zxid;
        this.#snapshot = NO_SNAPSHOT;
        return null;

      case "recovery.replay":
        return yield* this.#replayLogs();

      case "recovery.readEpochs":
        return yield* this.#readEpochs();

      case "recovery.cut":
        yield* this.#makeCut(effect.cut);
        return { type: "CUT_MADE" };

      case "recovery.createSnapshot":
        return yield* this.#createSnapshot();

      case "recovery.writeEpoch":
        return yield* this.#writeEpoch(effect.kind, effect.epoch);

      case "recovery.revokeVote":
        return yield* this.#revokeVote();

      case "recovery.setAside":
        return yield* this.#setHistoryAside();

      case "recovery.discard":
        return yield* this.#discardHistory();

      case "recovery.recovered":
        yield* this.#finish(effect);
        return null;

      case "recovery.failed":
        failed(this.#withExtent(effect.failure));
        return null;
    }
  }

  // ---- reading the history

  *#listFiles(): Job<RecoveryEvent> {
    const { disk, mark, config, logger } = this.#options;
    const snapFiles = yield* list(disk, "snap");
    const logFiles = yield* list(disk, "log");
    const dataFiles = yield* list(disk, "data");

    const names = new Set([...snapFiles, ...logFiles].map((file) => file.name));
    for (const file of [...names].filter(hasImpossibleZxid)) {
      const message = "A file in version-2 is ignored, because no txn has the zxid in its name.";
      logger({ level: "warn", message, data: { file } });
    }

    const snapshots = snapshotsOf(snapFiles);
    this.#logs = logsOf(logFiles);
    this.#snapFileNames = new Set(snapFiles.map((file) => file.name));

    // If a path is wrong, the server would overlook these files and start with a part of its
    // history.
    if (config.separateLogDir) refuseMisplacedFiles(snapFiles, logFiles);

    if (this.#snapFileNames.has(SECRET_FILE)) yield* this.#options.epochs.readSecret();

    // A snapshot after the zxid of a TRUNC has txns that must go. It is not loaded, and it must be
    // removed, or the next start would bring them back.
    const limit = this.#truncateTo ?? Number.POSITIVE_INFINITY;
    this.#snapshots = snapshots.filter((file) => file.zxid <= limit).slice(0, MAX_SNAPSHOTS);

    // A declaration counts only once. If it stayed, a later loss of the data would look intended. A
    // commit mark among the snapshots is from an earlier version, and is not written any more.
    const earlierMarks = config.separateLogDir ? snapFiles.filter(isCommitMark) : [];
    const declared = DECLARATIONS.filter((file) => dataFiles.some(({ name }) => name === file));
    this.#declaration = declared[0] ?? null;
    this.#removals = [
      ...snapshots.filter((file) => file.zxid > limit).map(removeSnapshot),
      ...snapFiles.filter((file) => isLeftover(file.name)).map(removeLeftover),
      ...earlierMarks.map(removeLeftover),
      ...declared.map((file): Cut => ({ kind: "removeMarker", file })),
    ];

    this.#historyFiles = [
      ...placed("snap", earlierMarks),
      ...placed("log", [...logFiles.filter(isCommitMark), ...this.#logs.toReversed()]),
      ...placed("snap", snapshots),
    ];

    // The replay needs the mark to tell a log that has lost its end from an interrupted write.
    this.#mustReach = yield* mark.load({ logFiles, snapFiles });

    return {
      type: "LISTED",
      snapshots: this.#snapshots.map((file) => file.name),
      hasLogs: this.#logs.length > 0,
      initialize: declared.length > 0,
    };
  }

  #snapshotNamed(name: string): SnapshotFile {
    const file = this.#snapshots.find((snapshot) => snapshot.name === name);
    assert(
      file !== undefined,
      "Recovery loads only snapshots that it has found in the data directory.",
    );
    return file;
  }

  *#inspectSnapshot(file: SnapshotFile): Job<RecoveryEvent> {
    const verdict = yield* inspectSnapshot(this.#options.disk, file);
    if (verdict.type === "unusable") return this.#skipSnapshot(file, verdict.reason);

    return { type: "SNAPSHOT_WHOLE" };
  }

  *#loadSnapshot(file: SnapshotFile): Job<RecoveryEvent> {
    const { config, database, disk } = this.#options;
    const load = config.withoutTree ? inspectSnapshot : loadSnapshot;
    const verdict = yield* load(disk, file, database);
    if (verdict.type === "unusable") return this.#skipSnapshot(file, verdict.reason);

    // A snapshot is fuzzy: it may contain parts of the txns that were applied while it was written,
    // up to the zxid of its digest. If a TRUNC discards some of those, replay cannot undo them.
    const { digest } = verdict;
    if (this.#truncateTo !== null && digest !== null && digest.zxid > this.#truncateTo) {
      this.#removals = [removeSnapshot(file), ...this.#removals];
      const last = formatZxid(digest.zxid);
      return this.#skipSnapshot(file, `it contains changes up to ${last}, which must be discarded`);
    }

    database.loadedAt(file.zxid);
    this.#snapshot = { name: file.name, ensembleId: verdict.ensembleId ?? null };
    this.#digest = digest;

    return { type: "SNAPSHOT_LOADED" };
  }

  #skipSnapshot({ name }: SnapshotFile, reason: string): RecoveryEvent {
    this.#options.logger({
      level: "warn",
      message: `snap/${name} is not a usable snapshot: ${reason}. The next older one is tried.`,
      data: { code: "SNAPSHOT_SKIPPED", file: `snap/${name}` },
    });
    return { type: "SNAPSHOT_UNUSABLE" };
  }

  /**
   * Checks whether logs without a snapshot contain any txn. If they do, the snapshot that they
   * continue may be lost, and replaying them onto an empty tree would give a wrong one.
   */
  *#probeLogs(): Job<RecoveryEvent> {
    for (const file of this.#logs) {
      const log = new LogCursor(this.#options.disk, file);
      while (yield* log.read()) {
        if (log.next()) return { type: "LOGS_HOLD_TXNS", file: `log/${file.name}` };
      }
    }

    return { type: "LOGS_EMPTY" };
  }

  *#replayLogs(): Job<RecoveryEvent> {
    const { disk, database, mark, replayed, logger, config } = this.#options;
    const limit = this.#truncateTo;

    // A server that may serve read-only clients without a quorum must not show them txns that were
    // never committed, so it applies only those up to the mark.
    const committedUpTo = config.appliesOnlyCommitted && limit === null ? mark.zxid : null;

    let txns = 0;
    const replay = new LogReplay({
      disk,
      database,
      logger,
      limit,
      logs: this.#logs,
      mark: this.#mustReach,
      unusable: this.#snapshots.filter(({ zxid }) => zxid > database.lastProcessedZxid),
      digest: this.#digest,
      // Only the digest section says up to which txn a snapshot is fuzzy.
      committed: config.digestEnabled ? committedUpTo : null,
      replayed: (txn, entry) => {
        txns += 1;
        replayed(txn, entry);
      },
    });
    const { lastZxid, cuts, unapplied, tornWrite } = yield* replay.run();

    if (committedUpTo !== null) {
      this.#commits = { upTo: Math.min(committedUpTo, lastZxid) as Zxid, beyond: unapplied };
    }
    this.#tornWrite = tornWrite;

    if (lastZxid !== NO_ZXID) {
      const data = { code: "REPLAYED", txns, lastZxid: formatZxid(lastZxid) };
      logger({ level: "info", message: "Loaded the snapshot and the log.", data });
    }

    const isWhole = (unapplied.at(-1)?.zxid ?? database.lastProcessedZxid) === lastZxid;
    assert(
      isWhole,
      "After recovery, each transaction in the log is either applied or waiting to be applied.",
    );

    // The chart treats a log that ends before the mark as damaged. That would be wrong without
    // fsync, where a power failure shortens the logs of all servers, and for a TRUNC below the
    // mark.
    const mustReachMark = config.forceSync && mark.zxid <= (limit ?? mark.zxid);

    // For the same reason, a snapshot is often ahead of its log without fsync.
    const snapshotUpTo = this.#digest?.zxid ?? NO_ZXID;
    if (!config.forceSync && lastZxid < snapshotUpTo) {
      const { code, message } = snapshotAhead({ lastZxid, snapshotUpTo });
      const consequence = "Clients may see incomplete transactions, as forceSync=no allows.";
      logger({ level: "warn", message: `${message} ${consequence}`, data: { code } });
    }

    return {
      type: "REPLAYED",
      lastZxid,
      ...(config.forceSync && { snapshotUpTo }),
      committed: mustReachMark ? this.#mustReach : NO_ZXID,
      cuts: [...this.#removals, ...this.#cutOfForeignMark(lastZxid), ...cuts],
    };
  }

  /** Removes a mark that is ahead of these files because it was written for others. */
  #cutOfForeignMark(lastZxid: Zxid): Cut[] {
    const { mark, logger } = this.#options;
    if (this.#mustReach !== NO_ZXID || mark.zxid <= lastZxid) return [];

    if (lastZxid > 0 && this.#truncateTo === null) {
      const message =
        `These files are a copy that ends at ${formatZxid(lastZxid)}. The original continued to ` +
        `at least ${formatZxid(mark.zxid)}, so later writes are missing here, as in any backup.`;
      logger({ level: "warn", message, data: { code: "EARLIER_COPY" } });
    }

    mark.forget();
    return [{ kind: "removeLog", file: COMMIT_MARK_FILE }];
  }

  // ---- reading the epoch files

  *#readEpochs(): Job<RecoveryEvent> {
    const { config, epochs, mark } = this.#options;
    if (this.#snapFileNames.has(IDENTITY_FILE)) yield* epochs.readIdentity();

    const current = yield* this.#readEpochFile("currentEpoch");
    this.#epochMetadata = current.epochMetadata;
    this.#isEpochOfApache =
      config.logsTxns && (current.epoch ?? 0) > 0 && current.epochMetadata === null;
    const accepted = yield* this.#readAcceptedEpochs();

    // An interrupted write of currentEpoch can explain why the log is ahead of that file. If the
    // temporary file holds no number, nobody was told of that epoch, so this is no damage.
    const unfinished = yield* epochs.read(UNFINISHED_EPOCH_FILE, {
      exists: this.#snapFileNames.has(UNFINISHED_EPOCH_FILE),
    });

    // The mark is written without a sync, and may be the only sign of the damage. If a power
    // failure erased it now, the next start would take the shortened log for a whole one.
    const isDamaged = this.#chart.context.damage !== null;
    if (isDamaged) yield* mark.sync();

    const isReadable = !isDamaged && current.unreadable === null;
    if (isReadable) this.#recordOrigin(current.epoch);
    const isEmpty = isReadable && this.#hasNothingToKeep();

    return {
      type: "EPOCHS_READ",
      epochs: {
        currentEpoch: current.epoch,
        ...accepted,
        unfinishedEpoch: unfinished.epoch,
        origin: this.#epochMetadata === REPAIR_METADATA ? "repair" : originIn(this.#epochMetadata),
      },
      unreadable: current.unreadable,
      ...(isEmpty && this.#truncateTo === null && { hasNothingToKeep: true }),
    };
  }

  /** Decides which origin the file currentEpoch names, if this recovery has to write it. */
  #recordOrigin(currentEpoch: Epoch | null): void {
    const { database } = this.#options;

    // A standalone server has no epoch files, and a copy may lack them. The metadata must remember
    // such an origin, because the file will no longer be missing.
    if (currentEpoch === null) {
      const isRestored = isInEpochOfEarlierRestore(database);
      const origin = isRestored ? "restored" : originOf(database.lineage.current);
      if (origin !== "ensemble") this.#epochMetadata = origin;
      return;
    }

    // A crash came after a leader's txns were stored, and before its epoch was.
    const isContinued = epochOf(this.#chart.context.lastZxid) > currentEpoch;
    const endsWithLeader = originOf(database.lineage.current) === "ensemble";
    if (this.#epochMetadata === "standalone" && isContinued && endsWithLeader) {
      this.#epochMetadata = null;
    }
  }

  #hasNothingToKeep(): boolean {
    const lineage = this.#options.database.lineage.current;
    const unapplied = this.#commits?.beyond ?? [];
    return (
      hasNothingToKeep(originIn(this.#epochMetadata), lineage) &&
      !unapplied.some(({ entry }) => changesNodes(decodeTxn(entry).body))
    );
  }

  /** Reads acceptedEpoch and its copy. One of them is enough. */
  *#readAcceptedEpochs(): Job<Record<"acceptedEpoch" | "acceptedCopy", Epoch | null>> {
    const original = yield* this.#readEpochFile("acceptedEpoch");
    const copy = yield* this.#readEpochFile(ACCEPTED_COPY);

    const unreadable = original.unreadable ?? copy.unreadable;
    if (unreadable !== null) {
      // A server that has forgotten its promise could help a deposed leader to commit.
      if (original.epoch === null && copy.epoch === null) throw new DamageError(unreadable);

      this.#options.logger({
        level: "warn",
        message: `${unreadable.message} The file is restored from its other copy.`,
        data: { code: "EPOCH_RESTORED", file: unreadable.file },
      });
    }

    // Apache ZooKeeper also writes -1 if no epoch was ever accepted.
    const acceptedIn = ({ epoch }: EpochRead): Epoch | null => (epoch === NO_EPOCH ? null : epoch);
    return { acceptedEpoch: acceptedIn(original), acceptedCopy: acceptedIn(copy) };
  }

  *#readEpochFile(file: string): Job<EpochRead> {
    const exists = this.#snapFileNames.has(file);
    const found = yield* this.#options.epochs.readDurable(file, { exists });
    if (found.unreadable !== null) this.#epochFilesToKeep.add(file);

    return found;
  }

  // ---- changing the disk

  *#makeCut(cut: Cut): Job {
    const { disk, mark } = this.#options;

    // The mark goes first: after a crash, a log that ends before its mark would count as damaged.
    if (this.#truncateTo !== null) yield* mark.lowerTo(this.#truncateTo);

    // What looks like a torn write could be damage, so its records are kept for the operator. The
    // copy is only a precaution, so a full disk does not stop the start.
    if (this.#tornWrite !== null) {
      const { name, bytes } = this.#tornWrite;
      yield* failureOf(write(disk, "log", name, 0, [bytes], { sync: true }));
      this.#tornWrite = null;
    }

    if (cut.kind === "truncateLog") {
      yield* this.#truncateLog(cut.file, cut.length);
    } else {
      yield* remove(disk, AREA_OF_CUT[cut.kind], cut.file);
    }
  }

  *#truncateLog(file: string, length: number): Job {
    const { disk, logger } = this.#options;
    const failure = yield* failureOf(truncateLog(disk, file, length));
    if (failure === null) return;

    // At a normal start, only padding or an unacknowledged partial write follows the last txn, and
    // the next start ignores it again. The txns after a TRUNC would come back.
    const isHarmless = this.#truncateTo === null && NOT_WRITABLE_CODES.has(failure.code);
    if (!isHarmless) throw new StorageError(failure);

    const message =
      `log/${file} cannot be written to (${failure.code}) and is left as it is; new ` +
      "transactions go to another file.";
    logger({ level: "warn", message, data: { code: "LOG_NOT_WRITABLE", file: `log/${file}` } });
  }

  *#writeEpoch(kind: EpochKind, epoch: Epoch): Job<RecoveryEvent> {
    const { disk, epochs } = this.#options;

    // Like the other damaged files, a damaged epoch file is kept for the operator.
    for (const file of filesOf(kind)) {
      const isKept = this.#epochFilesToKeep.delete(file);
      const content = isKept ? epochs.contentOf(file) : undefined;
      if (content === undefined) continue;

      const options = { sync: true, retryOnFullDisk: true };
      yield* write(disk, "snap", this.#asidePrefix + file, 0, [content], options);
    }

    // A copy without epoch files keeps its id, so the new file must not look like Apache's.
    const keepsId = this.#snapshot.ensembleId !== null && !this.#isEpochOfApache;
    const epochMetadata = this.#epochMetadata ?? (keepsId ? NO_CONFIGURATIONS : null);

    yield* epochs.store(kind, epoch, kind === "currentEpoch" ? epochMetadata : null);
    return { type: "EPOCH_WRITTEN" };
  }

  *#createSnapshot(): Job<RecoveryEvent> {
    const { config, disk, database, environment } = this.#options;
    yield* writeSnapshot({ ...config, disk, database, environment });

    const name = snapshotName(database.lastProcessedZxid, config.compression);
    this.#snapshot = { name, ensembleId: null };
    return { type: "SNAPSHOT_CREATED" };
  }

  /** Sets aside a history that has only sessions, so that the server joins as a new one. */
  *#discardHistory(): Job<RecoveryEvent> {
    const { disk, mark, environment, logger } = this.#options;
    const prefix = asidePrefix(environment.wallMs(), "replaced");

    mark.forget();
    yield* setAside(disk, this.#historyFiles, prefix);
    this.#commits = null;
    this.#epochMetadata = null;

    logger({
      level: "info",
      message:
        "This server has run standalone and never had a znode, so it joins its ensemble as a " +
        `new member. Its former snapshots and logs are kept as ${prefix}*.`,
      data: { code: "HISTORY_REPLACED", files: this.#historyFiles.length },
    });
    return { type: "FILES_SET_ASIDE" };
  }

  // ---- repairing

  /**
   * Stores that this server has no vote, before any file is set aside. Otherwise the files that a
   * crash leaves in place could look like a whole history, with which the server would vote.
   */
  *#revokeVote(): Job<RecoveryEvent> {
    const { config, disk } = this.#options;

    // Unfinished snapshots of an earlier attempt may have filled the disk.
    for (const name of this.#snapFileNames) {
      if (isLeftover(name) && name.startsWith("snapshot")) yield* remove(disk, "snap", name);
    }

    // A server that keeps no log never writes currentEpoch again, so its repair would never end on
    // the disk. It has no vote anyway.
    this.#epochMetadata = config.logsTxns ? REPAIR_METADATA : null;
    this.#epochFilesToKeep.add("currentEpoch");

    return yield* this.#writeEpoch("currentEpoch", NO_EPOCH);
  }

  *#setHistoryAside(): Job<RecoveryEvent> {
    const { disk, mark, logger } = this.#options;

    // The mark speaks of the old log. Beside a new one, it would make that log look too short.
    mark.forget();
    yield* setAside(disk, this.#historyFiles, this.#asidePrefix);

    logger({
      level: "warn",
      message:
        "The old snapshots and logs were renamed. This server will copy the data from " +
        "its leader and then vote again.",
      data: { code: "SET_ASIDE", files: this.#historyFiles.length, as: `${this.#asidePrefix}*` },
    });
    return { type: "FILES_SET_ASIDE" };
  }

  // ---- the end

  *#finish(result: RecoveryResult): Job {
    const { epochs, mark, config, recovered } = this.#options;
    const hadCommitted = result.damage === null ? NO_ZXID : yield* this.#lastKnownCommit();
    if (result.damage !== null) this.#logDamage(result.damage, hadCommitted);

    // Without a mark, this member would take its first txns for committed ones, and refuse a leader
    // that rightly removes them.
    const beginsEmpty = result.damage === null && result.lastZxid <= 0;
    if (beginsEmpty && config.epochFiles && config.logsTxns) mark.create();

    // A standalone server ignores the epochs of an earlier ensemble, but it needs their metadata:
    // it refuses to run on an unfinished repair, or on a history that it shares with other voters.
    if (!config.epochFiles) {
      const exists = this.#snapFileNames.has("currentEpoch");
      yield* failureOf(epochs.read("currentEpoch", { exists }));
      this.#epochMetadata = epochs.epochMetadata;
    }

    if (result.damage === null && result.lastZxid > 0) yield* this.#completeLineage();
    if (config.epochFiles) yield* this.#settleIdentity(result);

    const hasHistory = result.lastZxid !== NO_ZXID;
    recovered(result, {
      epochMetadata: this.#epochMetadata,
      declaration: this.#declaration,
      commits: hasHistory && config.epochFiles ? this.#commits : null,
      hadCommitted,
      snapshot: this.#snapshot,
      logs: this.#logs,
    });
  }

  /** Decides which id of an ensemble this server has, and whether that id is still decided. */
  *#settleIdentity({ acceptedEpoch, damage }: RecoveryResult): Job {
    const { epochs } = this.#options;

    // The id in the data counts, because an operator may have copied the data without the file.
    const inFile = decidedId(epochs.identity);
    const id = this.#snapshot.ensembleId ?? inFile;

    // A damaged currentEpoch does not show who has written it.
    const hasApacheRun = this.#isEpochOfApache && damage === null;
    if (id === null || (id === inFile && !hasApacheRun)) return;

    // Apache's servers do not pass the id on to a new disk, so a quorum may have forgotten it. It
    // becomes a proposal again, which is as recent as any that this server may have accepted.
    const proposedIn = hasApacheRun ? acceptedEpoch : null;
    yield* until((done) => epochs.writeIdentity({ id, proposedIn }, done));

    // Otherwise the next start would take the id from the snapshot again.
    if (hasApacheRun && this.#snapshot.ensembleId !== null) yield* this.#renewSnapshot(null);
  }

  /** Adds to the lineage what earlier builds have recorded in other places. */
  *#completeLineage(): Job {
    const { disk, database } = this.#options;
    const { lineage } = database;

    const loaded = this.#loadedSnapshot;
    if (loaded !== undefined && this.#snapFileNames.has(EPOCH_ENDS_FILE)) {
      lineage.adopt(yield* withEpochEnds(disk, lineage.current, loaded.zxid));
    }

    // After a TRUNC, the history is a part of the leader's, whatever its origin was.
    if (this.#truncateTo !== null) return;

    const recorded = lineage.current;
    const completed = withOrigin(recorded, originIn(this.#epochMetadata));
    if (completed === recorded) return;

    // The next start txn, or an attempt to lead, erases the evidence, so the result is stored now.
    lineage.adopt(completed);
    yield* this.#renewSnapshot(this.#snapshot.ensembleId);
  }

  get #loadedSnapshot(): SnapshotFile | undefined {
    return this.#snapshots.find(({ name }) => name === this.#snapshot.name);
  }

  /** Writes the tree to a snapshot that the next start loads instead of the present one. */
  *#renewSnapshot(ensembleId: string | null): Job {
    const { config, disk, database, environment } = this.#options;
    const compression = this.#loadedSnapshot?.compression ?? config.compression;
    yield* writeSnapshot({ ...config, compression, disk, database, environment, ensembleId });
    this.#snapshot = { name: snapshotName(database.lastProcessedZxid, compression), ensembleId };
  }

  /** Adds how far the history is whole, if that is why the recovery has failed. */
  #withExtent(failure: StorageFailure): StorageFailure {
    const { damage, hasSnapshot } = this.#chart.context;
    if (failure !== damage || !hasSnapshot) return failure;

    return { ...failure, wholeUpTo: this.#options.database.lastProcessedZxid };
  }

  /** The mark may have been lost with the logs, or replaced by an older one. */
  *#lastKnownCommit(): Job<Zxid> {
    const { disk, mark } = this.#options;
    const inCopy = this.#snapFileNames.has(COMMIT_MARK_COPY) ? yield* readMarkCopy(disk) : NO_ZXID;

    return Math.max(mark.zxid, inCopy) as Zxid;
  }

  /** @param zxid the last txn that is known to have been committed */
  #logDamage({ code, message, file, offset }: StorageFailure, zxid: Zxid): void {
    const extent =
      zxid === NO_ZXID ? "" : ` It had the transactions up to at least ${formatZxid(zxid)}.`;
    const remedy =
      "This server cannot vote or serve clients until it has been repaired. " +
      "That needs a quorum of other servers that are intact; until then its snapshots and logs " +
      "stay as they are.";

    this.#options.logger({
      level: "error",
      message: `${message}${extent} ${remedy}`,
      data: { code: "DAMAGED", cause: code, file, offset },
    });
  }
}

function removeSnapshot({ name }: StoredFile): Cut {
  return { kind: "removeSnapshot", file: name };
}

function removeLeftover({ name }: StoredFile): Cut {
  return { kind: "removeLeftover", file: name };
}

/**
 * Whether an interrupted write has left this file, and it can be removed. `currentEpoch.tmp` can
 * explain why the log is ahead of currentEpoch, so the chart decides about that file later.
 */
function isLeftover(name: string): boolean {
  return isTemporary(name) && name !== UNFINISHED_EPOCH_FILE;
}

/** @throws DamageError if there is a log among the snapshots, or a snapshot among the logs */
function refuseMisplacedFiles(
  snapFiles: readonly StoredFile[],
  logFiles: readonly StoredFile[],
): void {
  const [log] = logsOf(snapFiles);
  if (log !== undefined) throw misplaced(`snap/${log.name}`);

  const [snapshot] = snapshotsOf(logFiles);
  if (snapshot !== undefined) throw misplaced(`log/${snapshot.name}`);
}

function misplaced(file: string): DamageError {
  const rule = "snapshots belong in dataDir, and transaction logs in dataLogDir.";
  const message = `${file} is in the wrong directory: ${rule}`;
  return new DamageError({ code: "MISPLACED_FILE", message, file, offset: 0 });
}
