/**
 * Read-only access to a data directory: of a running or stopped server, of Zoetrope or Apache
 * ZooKeeper, or a backup. A running server may append to its newest log at the same time; the last
 * complete record then counts as the end.
 */
import { epochOf, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { LogMessage } from "../../common/io/environment.ts";
import { JuteError } from "../../common/protocol/jute/jute-reader.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { decodeTxn, type TxnBody, timeOfEntry } from "../../common/protocol/txn.ts";
import { CommitMark } from "../../server/persistence/commit-mark.ts";
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import {
  type LogFile,
  logsFrom,
  logsOf,
  type SnapshotFile,
  type StoredFile,
  snapshotsOf,
} from "../../server/persistence/file-names.ts";
import { LogCursor, type LogEnd } from "../../server/persistence/log/log-cursor.ts";
import { follows } from "../../server/persistence/log/log-format.ts";
import { LogReplay, leapsOver } from "../../server/persistence/log/log-replay.ts";
import {
  inspectSnapshot,
  loadSnapshot,
  type SnapshotVerdict,
} from "../../server/persistence/snapshot/snapshot-reader.ts";
import { type DataTree, newestChange } from "../../server/tree/data-tree.ts";
import { Database } from "../../server/tree/database.ts";
import { finished } from "./disk-calls.ts";
import { DiskRefusal, Refusal } from "./refusal.ts";

/**
 * A record of a log. `entry` has the same bytes as in a PROPOSAL and is a view into a larger chunk.
 */
export interface LoggedEntry {
  readonly zxid: Zxid;
  readonly entry: Buffer;
  readonly file: LogFile;
  /** Offset of the record in its file. */
  readonly offset: number;
  /** The txn before its file, if the header tells. */
  readonly previous: Zxid;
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

export class DataDirectory {
  readonly disk: DiskClient;

  constructor(disk: DiskClient) {
    this.disk = disk;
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
   * @returns the end of each file that
   * was read completely
   */
  async walk(
    logs: readonly LogFile[],
    visit: (logged: LoggedEntry) => boolean,
  ): Promise<readonly LogEnd[]> {
    const ends: LogEnd[] = [];
    for await (const batch of this.batches(logs, 0, (end) => ends.push(end))) {
      for (const logged of batch) if (!visit(logged)) return ends;
    }
    return ends;
  }

  /**
   * The records of these logs in order, in batches of about 1 MiB. `from`: offset of a record in
   * the first log; 0 = after its header.
   */
  async *batches(
    logs: readonly LogFile[],
    from = 0,
    ended: (end: LogEnd) => void = () => {},
  ): AsyncGenerator<readonly LoggedEntry[]> {
    for (const file of logs) {
      const log = new LogCursor(this.disk, file, file === logs[0] ? from : 0);
      while (await finished(log.read())) {
        const batch: LoggedEntry[] = [];
        while (log.next()) {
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
      ended(log.end);
    }
  }

  /** The last txn in the logs or in the name of a snapshot; NO_ZXID if there is none. */
  async lastZxid(): Promise<Zxid> {
    const newestSnapshot = (await this.snapshots())[0]?.zxid ?? NO_ZXID;
    let last = NO_ZXID;
    // The newest log may not contain a record yet.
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
   */
  async lastZxidBy(timeMs: number): Promise<Zxid> {
    const logs = await this.logs();
    const moment = new Date(timeMs).toISOString();
    let from = logs.length;
    let firstMs = Number.POSITIVE_INFINITY;
    while (from > 0 && firstMs > timeMs) {
      from--;
      await this.walk([logs[from]!], ({ entry }) => {
        firstMs = timeOfEntry(entry);
        return false;
      });
    }
    if (firstMs > timeMs) {
      const begins =
        firstMs === Number.POSITIVE_INFINITY
          ? "there is no txn in the logs"
          : `the logs begin at ${new Date(firstMs).toISOString()}`;
      throw new Refusal(`The tree at ${moment} is unknown: ${begins}.`);
    }
    let last = NO_ZXID;
    let lastMs = 0;
    let next = NO_ZXID;
    await this.walk(logs.slice(from), ({ zxid, entry }) => {
      const ms = timeOfEntry(entry);
      if (ms > timeMs) {
        next = zxid;
      } else {
        last = zxid;
        lastMs = ms;
      }
      return next === NO_ZXID;
    });
    if (next !== NO_ZXID && !isGap(await this.snapshots(), last, next)) return last;
    throw new Refusal(
      `The logs ${next === NO_ZXID ? "end" : "have a gap that begins"} at ` +
        `${new Date(lastMs).toISOString()}, before ${moment}: ` +
        "later writes, if there were any, are missing. " +
        `To use the existing data, omit the moment or give the last txn: ${formatZxid(last)}.`,
    );
  }

  /**
   * The nodes of one snapshot as stored in the file. They may be from different moments while it
   * was written.
   * @throws Refusal if the snapshot is incomplete
   */
  async treeIn(
    file: SnapshotFile,
  ): Promise<{ readonly database: Database; readonly showsUpTo: Zxid }> {
    const database = new Database({ extendedTypes: true });
    const verdict = await this.#load(file, database);
    if (verdict.type !== "whole") {
      throw new Refusal(`${file.name} is not a usable snapshot: ${verdict.reason}.`);
    }
    database.lastProcessedZxid = file.zxid;
    return { database, showsUpTo: verdict.digest?.zxid ?? newestChange(database.tree) };
  }

  /**
   * The tree right after the txn `zxid`, or after the last one.
   * @throws Refusal if it cannot be determined from the snapshots and logs
   */
  async treeAt(zxid: Zxid | null): Promise<TreeAt> {
    const last = await this.lastZxid();
    const limit = zxid ?? last;
    if (limit > last) {
      throw new Refusal(
        `The history here ends at ${formatZxid(last)}, before ${formatZxid(limit)}.`,
      );
    }
    const remarks: LogMessage[] = [];
    const snapshots = await this.snapshots();
    const earlier = snapshots.filter((file) => file.zxid <= limit);
    for (const file of earlier) {
      const ignore = (reason: string) =>
        remarks.push({ level: "warn", message: `${file.name} is ignored: ${reason}.` });
      const database = new Database({ extendedTypes: true });
      const verdict = await this.#load(file, database);
      const reason = verdict.type === "whole" ? beyond(verdict, database, limit) : verdict.reason;
      if (verdict.type !== "whole" || reason !== null) {
        ignore(reason!);
        continue;
      }
      database.lastProcessedZxid = file.zxid;
      const unusable = earlier.filter((one) => one.zxid > file.zxid);
      const ofReplay: LogMessage[] = [];
      await this.#replay(database, verdict, limit, unusable, (logMessage) =>
        ofReplay.push(logMessage),
      );
      if (zxid !== null && database.lastProcessedZxid < zxid) {
        const before = formatZxid(database.lastProcessedZxid);
        throw new Refusal(
          `There is no txn ${formatZxid(zxid)} here; the last one before it is ${before}.`,
        );
      }
      const shown = verdict.digest === null ? await this.#laterTxnIn(database.tree, limit) : null;
      if (shown !== null) {
        ignore(`it shows txn ${formatZxid(shown)}`);
        continue;
      }
      remarks.push(...ofReplay, ...(await this.#doubtsAbout(limit)));
      const mayLackEphemerals = verdict.digest === null && limit < last;
      return {
        database,
        zxid: database.lastProcessedZxid,
        snapshot: file.name,
        mayLackEphemerals,
        remarks,
      };
    }
    const oldest = snapshots.at(-1);
    const known = oldest === undefined ? "there is none" : `the oldest is ${oldest.name}`;
    const passed = remarks.map(({ message }) => ` ${message}`).join("");
    throw new Refusal(
      `The tree at ${formatZxid(limit)} requires a complete earlier snapshot, ` +
        `and ${known}.${passed}`,
    );
  }

  list(area: DiskArea): Promise<readonly StoredFile[]> {
    return new Promise((resolve, reject) =>
      this.disk.list(area, (failure, files) =>
        failure === null ? resolve(files) : reject(new DiskRefusal(failure)),
      ),
    );
  }

  /**
   * Passes the logged txns after `zxid` to `visit`, up to a gap or until it returns false.
   * @returns the last one passed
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
   * A txn after `limit` whose effect the tree already has. A delete and a setACL leave no zxid in a
   * node that the snapshot writes afterwards, so only the log tells of them.
   */
  async #laterTxnIn(tree: DataTree, limit: Zxid): Promise<Zxid | null> {
    const created = new Set<string | null>();
    const isShown = (body: TxnBody): boolean => {
      if (body.type === OpCode.multi) return body.txns.some(isShown);
      if ("parentCVersion" in body) created.add(body.path);
      const deletes = body.type === OpCode.delete || body.type === OpCode.deleteContainer;
      const paths =
        "paths" in body ? body.paths : deletes || body.type === OpCode.setACL ? [body.path] : null;
      return (paths ?? []).some((path) => {
        if (path === null || created.has(path)) return false;
        const node = tree.get(path);
        return (
          node === undefined || (body.type === OpCode.setACL && tree.aversion(node) >= body.version)
        );
      });
    };
    let shown = false;
    const last = await this.#walkAfter(limit, ({ entry }) => {
      try {
        shown = isShown(decodeTxn(entry).body);
      } catch (error) {
        // An unreadable txn is a reason to restore an earlier tree.
        if (!(error instanceof JuteError)) throw error;
      }
      return !shown;
    });
    return shown ? last : null;
  }

  /**
   * A leader that sends a snapshot does not truncate the log, which may end with txns that the
   * leader never had.
   */
  async #doubtsAbout(zxid: Zxid): Promise<LogMessage[]> {
    const last = await this.#walkAfter(zxid, (logged) => epochOf(logged.zxid) === epochOf(zxid));
    const received = (await this.snapshots()).findLast((file) => file.zxid > last);
    if (
      epochOf(last) > epochOf(zxid) ||
      received === undefined ||
      epochOf(received.zxid) === epochOf(zxid)
    ) {
      return [];
    }
    const message =
      `The log breaks off at ${formatZxid(last)}, and ${received.name} of a later leader ` +
      "follows. The last txns up to there may never have been committed. " +
      "Another server's log may tell.";
    return [{ level: "warn", message, data: { code: "MAYBE_UNCOMMITTED" } }];
  }

  async #load(file: SnapshotFile, database: Database): Promise<SnapshotVerdict> {
    const end = await finished(inspectSnapshot(this.disk, file));
    return end.type === "whole" ? finished(loadSnapshot(this.disk, file, database)) : end;
  }

  async #replay(
    database: Database,
    { digest }: Extract<SnapshotVerdict, { type: "whole" }>,
    limit: Zxid,
    unusable: readonly SnapshotFile[],
    logger: (logMessage: LogMessage) => void,
  ): Promise<void> {
    const logs = await this.logs();
    if (logsFrom(logs, limit).length === 0) return;
    // A torn end of the log is left unchanged, since this directory may belong to a server.
    const options = { disk: this.disk, database, logs, limit, unusable, digest, logger };
    const mark = await finished(new CommitMark(options.disk).load());
    await finished(new LogReplay({ ...options, mark, committed: null, replayed: () => {} }).run());
  }
}

/**
 * A snapshot is written while txns are applied. If it contains txns after the limit, it cannot be
 * used, because they cannot be removed from it.
 */
function beyond(
  { digest }: { digest: { zxid: Zxid } | null },
  database: Database,
  limit: Zxid,
): string | null {
  const upTo = digest?.zxid ?? newestChange(database.tree);
  return upTo > limit ? `it shows txns up to ${formatZxid(upTo)}` : null;
}

/** Whether txns are missing between two records that follow each other in the logs. */
function isGap(snapshots: readonly SnapshotFile[], last: Zxid, next: Zxid): boolean {
  const zxids = snapshots.map((file) => file.zxid);
  return !follows(last, next) || leapsOver(zxids, last, next);
}
