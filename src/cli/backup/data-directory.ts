/**
 * Read-only access to a data directory: of a running or stopped server, of Zoetrope or Apache
 * ZooKeeper, or a backup. A running server may append to its newest log at the same time, so the
 * methods that read records stop at the first invalid one. `corruptionIn`, `gapsIn` and
 * `replayProblem` tell whether they have missed anything.
 *
 * The commands for backups and damaged directories use it to list the files, to read the logged
 * txns, and to rebuild the tree as it was after any txn.
 */

import { createHash } from "node:crypto";
import { decidedId } from "../../../spec/ensemble/identity.ts";
import { lastUpTo, periodAt } from "../../../spec/ensemble/lineage.ts";
import {
  counterOf,
  type Epoch,
  epochOf,
  follows,
  formatZxid,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { decodeTxn, type TxnBody, timeOfEntry } from "../../common/protocol/txn.ts";
import { CommitMark } from "../../server/persistence/commit-mark.ts";
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { EpochFiles, filesOf } from "../../server/persistence/epoch-files.ts";
import {
  type LogFile,
  logsFrom,
  logsOf,
  type SnapshotFile,
  type StoredFile,
  snapshotsOf,
} from "../../server/persistence/file-names.ts";
import { IDENTITY_FILE, SECRET_FILE } from "../../server/persistence/identity-file.ts";
import { LogCursor, type LogEnd } from "../../server/persistence/log/log-cursor.ts";
import { RECORD_HEAD_BYTES } from "../../server/persistence/log/log-format.ts";
import { leapsOver } from "../../server/persistence/log/log-replay.ts";
import {
  inspectSnapshot,
  loadSnapshot,
  type SnapshotVerdict,
} from "../../server/persistence/snapshot/snapshot-reader.ts";
import {
  DEFAULT_STORAGE_CONFIG,
  type StorageConfig,
} from "../../server/persistence/storage-facts.ts";
import { endsWithDigest, verifyLog } from "../../server/persistence/verify-file.ts";
import { type DataTree, newestChange } from "../../server/tree/data-tree.ts";
import { Database } from "../../server/tree/database.ts";
import { read, runJob } from "./disk-calls.ts";
import { DiskRefusal, Refusal } from "./refusal.ts";
import { type Trial, type Verdict, verdictWhileRunning } from "./trial-recovery.ts";

/**
 * A record of a log. `entry` has the same bytes as in a PROPOSAL and is a view into a larger chunk.
 */
export interface LoggedEntry {
  readonly zxid: Zxid;
  readonly entry: Buffer;
  readonly file: LogFile;
  /** Offset of the record in its file. */
  readonly offset: number;
  /** The last txn before the record's file, if the header of the file names it. */
  readonly previous: Zxid;
}

type RecordPlace = Pick<LoggedEntry, "zxid" | "file" | "previous">;

/** Txns that are missing between two records. */
export interface Gap {
  /**
   * - "received": a snapshot from a leader or a restore may replace them, which is normal.
   * - "truncated": the log before the gap ends within a record.
   * - "lost": there is no such explanation.
   */
  readonly kind: "received" | "truncated" | "lost";
  /** A sentence for the operator. */
  readonly message: string;
}

/** The tree right after a txn. */
export interface TreeAt {
  readonly database: Database;
  readonly zxid: Zxid;
  /** The snapshot from which it was built; later txns came from the logs. */
  readonly snapshot: string;
  /**
   * Whether ephemeral nodes may be missing, which a restore removes anyway. A snapshot without a
   * digest may show a later closeSession whose list of nodes was too long for its txn.
   */
  readonly mayLackEphemerals: boolean;
  /** Messages for the operator: snapshots that could not be used, digests that differ. */
  readonly remarks: readonly LogMessage[];
}

/** What a server's epoch files and its file with the id of the ensemble contain. */
export interface EpochFileContents {
  /** null if the file is missing or damaged. */
  readonly currentEpoch: Epoch | null;
  readonly epochMetadata: string | null;
  /** 0 if no file tells. */
  readonly acceptedEpoch: Epoch;
  readonly ensembleId: string | null;
}

/** The snapshots and logs of one server or backup. */
export class DataDirectory {
  readonly disk: DiskClient;

  /** Waits until a running server has completed its current write. */
  readonly pause: () => Promise<void>;

  /** Replaces `snap/` and `log/` in a message of the storage by the folders. */
  readonly #withPaths: (message: string) => string;

  constructor(
    disk: DiskClient,
    { pause = async () => {}, withPaths = (text: string) => text } = {},
  ) {
    this.pause = pause;
    this.disk = disk;
    this.#withPaths = withPaths;
  }

  /** Newest first. */
  async snapshots(): Promise<SnapshotFile[]> {
    return snapshotsOf(await this.list("snap"));
  }

  /** Oldest first. */
  async logs(): Promise<LogFile[]> {
    return logsOf(await this.list("log"));
  }

  /**
   * Passes the records of these logs to `visit` in order, until it returns false.
   *
   * @returns the end of each file that was read completely
   */
  async walk(
    logs: readonly LogFile[],
    visit: (logged: LoggedEntry) => boolean,
  ): Promise<readonly LogEnd[]> {
    const ends: LogEnd[] = [];
    for await (const batch of this.batches(logs, 0, (end) => ends.push(end))) {
      for (const logged of batch) {
        if (!visit(logged)) return ends;
      }
    }
    return ends;
  }

  /**
   * The records of these logs in order, in batches of about 1 MiB.
   *
   * @param firstOffset where a record begins in the first log; 0 to start after its header
   * @param onLogEnd is called after the last record of each log
   */
  async *batches(
    logs: readonly LogFile[],
    firstOffset = 0,
    onLogEnd: (end: LogEnd) => void = () => {},
  ): AsyncGenerator<readonly LoggedEntry[]> {
    let lastTxn = NO_ZXID;
    for (const file of logs) {
      const log = new LogCursor(this.disk, file, file === logs[0] ? firstOffset : 0, lastTxn);

      while (await runJob(log.read())) {
        const batch: LoggedEntry[] = [];
        while (log.next()) {
          lastTxn = log.zxid;
          batch.push({
            zxid: log.zxid,
            entry: log.entry,
            file,
            offset: log.offset,
            previous: log.previous,
          });
        }
        yield batch;
      }

      onLogEnd(log.end);
    }
  }

  /** A sentence for each of these logs that the server's scrubber would find corrupt. */
  async corruptionIn(logs: readonly LogFile[]): Promise<string[]> {
    const problemOf = (log: LogFile): Promise<string | null> =>
      runJob(
        verifyLog(new LogCursor(this.disk, log), Number.MAX_SAFE_INTEGER as Zxid, NO_ZXID),
      ).then(
        () => null,
        (error: unknown) => {
          if (!(error instanceof Refusal) || error instanceof DiskRefusal) throw error;
          return this.#withPaths(error.message);
        },
      );

    const problems: string[] = [];
    for (const log of logs) {
      const problem = await problemOf(log);
      if (problem === null) continue;

      // A log that grows while it is read looks corrupt, but at another place each time.
      await this.pause();
      if (problem === (await problemOf(log))) problems.push(problem);
    }
    return problems;
  }

  /** The gaps between the records of these consecutive logs. */
  async gapsIn(logs: readonly LogFile[]): Promise<Gap[]> {
    const leaps: [before: RecordPlace, after: RecordPlace][] = [];
    let last: RecordPlace | null = null;
    const ends = await this.walk(logs, ({ zxid, file, previous }) => {
      const place = { zxid, file, previous };
      if (last !== null && zxid > last.zxid + 1) leaps.push([last, place]);
      last = place;
      return true;
    });

    const snapshots = await this.snapshots();
    const gaps: Gap[] = [];
    for (const [before, after] of leaps) {
      if (after.previous <= before.zxid && !isGap(snapshots, before.zxid, after.zxid)) continue;

      const { file, length } = ends.find((end) => end.file === before.file)!;
      const rest = await read(this.disk, "log", file.name, length, RECORD_HEAD_BYTES);
      const snapshot = snapshots.find(({ zxid }) => zxid > before.zxid && zxid < after.zxid);

      const missing = this.#withPaths(
        `The transactions between ${formatZxid(before.zxid)} in log/${file.name} and ` +
          `${formatZxid(after.zxid)} in log/${after.file.name} are missing`,
      );
      if (rest.some((byte) => byte !== 0)) {
        gaps.push({ kind: "truncated", message: `${missing}: ${file.name} ends too early.` });
      } else if (snapshot !== undefined && (await this.#mayBeReceived(snapshot, after))) {
        const remark = `That is normal if ${snapshot.name} came from a leader or a restore.`;
        gaps.push({ kind: "received", message: `${missing}. ${remark}` });
      } else {
        gaps.push({ kind: "lost", message: `${missing}.` });
      }
    }
    return gaps;
  }

  /** Whether the log may continue with `next` because this snapshot came from elsewhere. */
  async #mayBeReceived(snapshot: SnapshotFile, next: RecordPlace): Promise<boolean> {
    if (snapshot.zxid < next.previous || !follows(snapshot.zxid, next.zxid)) return false;

    // A restore begins an epoch, and the epoch 0 has no leader.
    if (counterOf(snapshot.zxid) === 0) return true;
    if (epochOf(snapshot.zxid) === 0) return false;

    // A server's own snapshot also comes right before a log, but it has a digest. In the files of
    // Apache ZooKeeper, a received one may have a digest too.
    return next.previous === ZERO_ZXID || !(await runJob(endsWithDigest(this.disk, snapshot)));
  }

  /** The last txn in the logs or in the name of a snapshot; NO_ZXID if there is none. */
  async lastZxid(): Promise<Zxid> {
    const newestSnapshot = (await this.snapshots())[0]?.zxid ?? NO_ZXID;

    // The newest log may not contain a record yet.
    let last = NO_ZXID;
    for (const log of (await this.logs()).reverse()) {
      const [end] = await this.walk([log], () => true);
      last = end?.lastZxid ?? NO_ZXID;
      if (last !== NO_ZXID) break;
    }

    return Math.max(last, newestSnapshot) as Zxid;
  }

  /**
   * The last txn up to a given time, by the leaders' clocks. The history up to there contains
   * everything that was acknowledged by then, and nothing that was requested later. If a clock was
   * set back, the history ends before the first txn with a later time.
   *
   * @throws Refusal if the logs do not cover that time
   */
  async lastZxidBy(timeMs: number): Promise<Zxid> {
    const logs = await this.logs();
    const moment = new Date(timeMs).toISOString();

    // Find the newest log whose first txn is not later than that time.
    let logIndex = logs.length;
    let firstMs = Number.POSITIVE_INFINITY;
    while (logIndex > 0 && firstMs > timeMs) {
      logIndex--;
      await this.walk([logs[logIndex]!], ({ entry }) => {
        firstMs = timeOfEntry(entry);
        return false;
      });
    }

    if (firstMs > timeMs) {
      const begins =
        firstMs === Number.POSITIVE_INFINITY
          ? "there is no transaction in the logs"
          : `the logs begin at ${new Date(firstMs).toISOString()}`;
      throw new Refusal(`The tree cannot be rebuilt as it was at ${moment}, because ${begins}.`);
    }

    // Read on to the first txn that is later.
    let last = NO_ZXID;
    let lastMs = 0;
    let next = NO_ZXID;
    await this.walk(logs.slice(logIndex), ({ zxid, entry }) => {
      const txnMs = timeOfEntry(entry);
      if (txnMs > timeMs) {
        next = zxid;
      } else {
        last = zxid;
        lastMs = txnMs;
      }
      return next === NO_ZXID;
    });

    // Only a later txn that follows without a gap proves that no write is missing.
    if (next !== NO_ZXID && !isGap(await this.snapshots(), last, next)) return last;
    throw new Refusal(
      `The logs ${next === NO_ZXID ? "end" : "have a gap that begins"} at ` +
        `${new Date(lastMs).toISOString()}, before ${moment}: later writes, if there ` +
        "were any, are missing. To use the existing data, omit the moment or give " +
        `the last transaction: ${formatZxid(last)}.`,
    );
  }

  /**
   * The nodes of one snapshot as stored in the file. They may be from different moments while it
   * was written; `showsUpTo` is the newest txn whose effects they can contain.
   *
   * @throws Refusal if the snapshot is incomplete
   */
  async treeIn(
    file: SnapshotFile,
  ): Promise<{ readonly database: Database; readonly showsUpTo: Zxid }> {
    const database = new Database({ extendedTypes: true });
    const verdict = await this.#loadSnapshot(file, database);
    if (verdict.type !== "whole") {
      throw new Refusal(`${file.name} is not a usable snapshot: ${verdict.reason}.`);
    }

    database.loadedAt(file.zxid);
    return { database, showsUpTo: verdict.digest?.zxid ?? newestChange(database.tree) };
  }

  /**
   * The tree with which a server would start on these snapshots and logs, after it has discarded
   * the txns after `limit`.
   *
   * @throws Refusal if a server would not start, or if there is no txn `limit`
   */
  async treeAt(limit: Zxid | null): Promise<TreeAt> {
    const tooLate = new Set<string>();
    const remarks: LogMessage[] = [];

    for (;;) {
      const verdict = await this.recover({ limit, emptied: tooLate });
      const { failure, reach, snapshot, database } = verdict;
      const warnings = [...remarks, ...verdict.warnings.filter((it) => !isAbout(it, tooLate))];

      if (snapshot === null) {
        const reasons = [...warnings, failure ?? { message: "There is no snapshot." }];
        throw new Refusal(this.#withPaths(reasons.map(({ message }) => message).join(" ")));
      }
      if (failure !== null) {
        const reasons = [...remarks, failure].map(({ message }) => message);
        if (limit === null) {
          reasons.push(`To do without the later transactions, add --at ${formatZxid(reach)}.`);
        }
        throw new Refusal(this.#withPaths(reasons.join(" ")));
      }

      const tree = { database, zxid: reach, snapshot, mayLackEphemerals: false, remarks: warnings };
      if (limit === null) return tree;
      if (reach < limit) {
        throw new Refusal(
          `There is no transaction ${formatZxid(limit)} here; ` +
            `the last one before it is ${formatZxid(reach)}.`,
        );
      }

      // A snapshot is written while txns are applied. Recovery passes over one whose digest shows
      // later txns. Without a digest, only the nodes and the log can show them.
      const laterTxn = database.exact ? null : await this.#laterTxnIn(database.tree, limit);
      if (laterTxn === null) {
        warnings.push(...(await this.#warnIfMaybeUncommitted(limit)));
        return { ...tree, mayLackEphemerals: !database.exact && limit < (await this.lastZxid()) };
      }

      tooLate.add(snapshot);
      const message = `${snapshot} is ignored: it already contains ${formatZxid(laterTxn)}.`;
      remarks.push({ level: "warn", message });
    }
  }

  /** Recovers the history alone, without the epochs and the secret of the server that wrote it. */
  recover(
    options: Pick<Trial, "limit" | "emptied"> = {},
    config: StorageConfig = DEFAULT_STORAGE_CONFIG,
  ): Promise<Verdict> {
    return verdictWhileRunning(
      { disk: this.disk, pause: this.pause, without: SECRET_FILE, ...options },
      { ...config, epochFiles: false },
    );
  }

  /** Why a server would not replay the logs after the newest snapshot; null if it would. */
  async replayProblem(config: StorageConfig = DEFAULT_STORAGE_CONFIG): Promise<string | null> {
    const { failure, snapshot } = await this.recover({}, { ...config, withoutTree: true });
    return failure === null || snapshot === null ? null : this.#withPaths(failure.message);
  }

  /**
   * The last txn that the server of these files knew to be committed, or NO_ZXID. `mustReach` is
   * that txn too, unless the files are a copy that may have been made earlier.
   */
  async commitMark(): Promise<{ readonly zxid: Zxid; readonly mustReach: Zxid }> {
    const mark = new CommitMark(this.disk);
    const files = { logFiles: await this.list("log"), snapFiles: await this.list("snap") };
    const mustReach = await runJob(mark.load(files));
    return { zxid: mark.zxid, mustReach };
  }

  /**
   * Reads the epoch files and the file with the id of the ensemble, as far as they are intact.
   */
  async readEpochFiles(): Promise<EpochFileContents> {
    const names = new Set((await this.list("snap")).map(({ name }) => name));
    const files = new EpochFiles(this.disk);
    const readEpoch = (name: string) => runJob(files.read(name, { exists: names.has(name) }));

    const { epoch: currentEpoch, epochMetadata } = await readEpoch("currentEpoch");
    const promises = await Promise.all(filesOf("acceptedEpoch").map(readEpoch));
    if (names.has(IDENTITY_FILE)) await runJob(files.readIdentity());

    return {
      currentEpoch,
      epochMetadata,
      acceptedEpoch: Math.max(0, ...promises.map(({ epoch }) => epoch ?? 0)) as Epoch,
      ensembleId: decidedId(files.identity),
    };
  }

  /** All files in the folder of the snapshots or of the logs. */
  list(area: DiskArea): Promise<readonly StoredFile[]> {
    return new Promise((resolve, reject) =>
      this.disk.list(area, (failure, files) =>
        failure === null ? resolve(files) : reject(new DiskRefusal(failure)),
      ),
    );
  }

  /**
   * Passes the logged txns after `zxid` to `visit`, up to a gap or until it returns false.
   *
   * @returns the last txn that was passed, or `zxid` if there was none
   */
  async #walkAfter(zxid: Zxid, visit: (logged: LoggedEntry) => boolean): Promise<Zxid> {
    const snapshots = await this.snapshots();

    let last = zxid;
    await this.walk(logsFrom(await this.logs(), zxid), (logged) => {
      if (logged.zxid <= zxid) return true;
      if (isGap(snapshots, last, logged.zxid)) return false;

      last = logged.zxid;
      return visit(logged);
    });
    return last;
  }

  /**
   * A txn after `limit` whose effect the tree already has; null if there is none. A delete and a
   * setACL leave no zxid in a node that the snapshot writes afterwards, so only the log reveals
   * them.
   */
  async #laterTxnIn(tree: DataTree, limit: Zxid): Promise<Zxid | null> {
    const newest = newestChange(tree);
    if (newest > limit) return newest;

    // A node that is created after the limit is rightly missing from the tree. Such nodes are
    // remembered only while they exist, and by a hash, because their paths can fill the heap.
    const createdLater = new Set<string>();
    const keyOf = (path: string) => createHash("sha256").update(path).digest("binary");

    const hasEffectOf = (body: TxnBody): boolean => {
      if (body.type === OpCode.multi) return body.txns.some(hasEffectOf);

      const isCreate = "parentCVersion" in body;
      if (isCreate && body.path !== null) createdLater.add(keyOf(body.path));

      return pathsChangedWithoutZxid(body).some((path) => {
        if (path === null) return false;

        const key = keyOf(path);
        if (createdLater.has(key)) {
          if (body.type !== OpCode.setACL) createdLater.delete(key);
          return false;
        }

        const node = tree.get(path);
        if (node === undefined) return true;
        return body.type === OpCode.setACL && tree.aversion(node) >= body.version;
      });
    };

    let isFound = false;
    const last = await this.#walkAfter(limit, ({ entry }) => {
      try {
        isFound = hasEffectOf(decodeTxn(entry).body);
      } catch (error) {
        // An unreadable txn may be the very reason why an earlier tree is restored.
        if (!(error instanceof JuteError)) throw error;
      }
      return !isFound;
    });
    return isFound ? last : null;
  }

  /**
   * Returns a warning if `zxid` may never have been committed. A leader that sends a snapshot does
   * not truncate the learner's log, which may end with txns that the leader never had.
   * @throws Refusal if the lineage in that snapshot shows that the leaders have discarded the txn
   */
  async #warnIfMaybeUncommitted(zxid: Zxid): Promise<LogMessage[]> {
    const last = await this.#walkAfter(zxid, (logged) => epochOf(logged.zxid) === epochOf(zxid));
    const received = (await this.snapshots()).findLast((file) => file.zxid > last);

    const logReachesLaterEpoch = epochOf(last) > epochOf(zxid);
    const isOfLaterLeader = received !== undefined && epochOf(received.zxid) !== epochOf(zxid);
    if (logReachesLaterEpoch || !isOfLaterLeader) return [];

    const kept = await this.#lastKeptBy(received, zxid);
    if (kept === zxid) return [];
    if (kept !== null) {
      throw new Refusal(
        `Transaction ${formatZxid(zxid)} is not a part of the ensemble's history: ` +
          `${received.name} shows that a later leader continued from ${formatZxid(kept)}. ` +
          "To use the transaction anyway, copy the files without that snapshot and all later ones.",
      );
    }

    const message =
      `The log ends at ${formatZxid(last)}, and the next file is the snapshot ` +
      `${received.name} from a later leader. So the last transactions of the log may never ` +
      "have been committed. The log of another server may show whether they were.";
    return [{ level: "warn", message, data: { code: "MAYBE_UNCOMMITTED" } }];
  }

  /**
   * The last txn up to `zxid` in the history of a later snapshot. null if its lineage does not
   * tell, or if an operator and not a leader has ended that period.
   */
  async #lastKeptBy(snapshot: SnapshotFile, zxid: Zxid): Promise<Zxid | null> {
    const database = new Database({ extendedTypes: true });
    const verdict = await this.#loadSnapshot(snapshot, database);
    if (verdict.type !== "whole") return null;

    const lineage = database.lineage.current;
    const next = lineage.periods.find(({ first }) => first > zxid);
    const isBetweenLeaders = [periodAt(lineage, zxid), next].every((it) => it?.writer === "leader");
    return isBetweenLeaders ? lastUpTo(lineage, zxid) : null;
  }

  /** Loads a snapshot into `database`, unless the end of the file shows that it is incomplete. */
  async #loadSnapshot(file: SnapshotFile, database: Database): Promise<SnapshotVerdict> {
    const verdict = await runJob(inspectSnapshot(this.disk, file));
    return verdict.type === "whole" ? runJob(loadSnapshot(this.disk, file, database)) : verdict;
  }
}

/** Whether recovery has logged this message about one of these snapshots. */
function isAbout({ data }: LogMessage, snapshots: ReadonlySet<string>): boolean {
  return snapshots.has(String(data?.["file"]).replace("snap/", ""));
}

/** The nodes that a txn deletes, or whose ACL it sets. */
function pathsChangedWithoutZxid(body: TxnBody): readonly (string | null)[] {
  switch (body.type) {
    case OpCode.closeSession:
      return body.paths ?? [];
    case OpCode.delete:
    case OpCode.deleteContainer:
    case OpCode.setACL:
      return [body.path];
    default:
      return [];
  }
}

/** Whether txns are missing between two records that follow each other in the logs. */
function isGap(snapshots: readonly SnapshotFile[], last: Zxid, next: Zxid): boolean {
  const zxids = snapshots.map((file) => file.zxid);
  return !follows(last, next) || leapsOver(zxids, last, next);
}
