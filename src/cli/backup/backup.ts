/**
 * The work behind `zoetrope backup`: copies a data directory (the source) in repeated passes while
 * its server is running. The copy is a valid data directory itself: it has the snapshots, and logs
 * with the same records.
 *
 * A backup keeps no state apart from the copy. Each pass finds the last copied record in the source
 * by comparing bytes, so a copy can be continued after any interruption, and from another server of
 * the ensemble. Txns that the ensemble has discarded are also removed from the copy, and the
 * history of a different ensemble is refused.
 */
import { follows, formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import { JuteWriter } from "../../common/protocol/jute/jute-writer.ts";
import { TXN_HEADER_BYTES } from "../../common/protocol/txn.ts";
import { markCopy } from "../../server/persistence/commit-mark.ts";
import {
  type LogFile,
  logName,
  logsFrom,
  type SnapshotFile,
} from "../../server/persistence/file-names.ts";
import {
  LOG_END_BYTES,
  LOG_HEADER_BYTES,
  logHeader,
  RECORD_HEAD_BYTES,
  RECORD_OVERHEAD_BYTES,
  writeRecord,
} from "../../server/persistence/log/log-format.ts";
import { leapsOver } from "../../server/persistence/log/log-replay.ts";
import type { DataDirectory, LoggedEntry } from "./data-directory.ts";
import { completion, read, runJob, write } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";
import { setAsideAfter } from "./set-aside.ts";
import { copySnapshot } from "./snapshot-copy.ts";

/** Where the last copied record is in the source. */
interface SourcePosition {
  readonly file: string;
  /** Offset and length in bytes of the record's entry, which is the serialized txn. */
  readonly offset: number;
  readonly length: number;
  /** The txn's header, by which the next pass recognizes the record. */
  readonly txnHeader: Buffer;
}

/** The result of comparing a log of the copy with the logs of the source. */
interface Comparison {
  /** The newest txn that both have; NO_ZXID if there is none. */
  readonly common: Zxid;
  /** The txn that follows it in the source; NO_ZXID if the source ends there. */
  readonly next: Zxid;
  /** Where the common txn is in the source. */
  readonly position: SourcePosition | null;
}

/** The log of the copy to which txns are being appended. */
interface OpenLog {
  readonly name: string;
  /** The log of the source that the txns come from. */
  readonly sourceName: string;
  length: number;
}

export interface BackupOptions {
  readonly source: DataDirectory;
  /** The directory of the copy. */
  readonly target: DataDirectory;
  /** Opens a directory for the copied txns after `after`, when the ensemble has discarded them. */
  readonly aside: (after: Zxid) => DataDirectory;
  readonly logger: Logger;
}

/** What one pass has copied. */
export interface PassResult {
  /** Number of txns. */
  readonly txns: number;
  /** File names of the snapshots. */
  readonly snapshots: readonly string[];
  /**
   * The last txn of the copy; NO_ZXID if there is nothing to copy yet, or the source is behind the
   * copy.
   */
  readonly lastZxid: Zxid;
}

/** Keeps a copy up to date. The caller runs `pass` again and again, one call at a time. */
export class Backup {
  readonly #source: DataDirectory;
  readonly #target: DataDirectory;
  readonly #aside: (after: Zxid) => DataDirectory;
  readonly #logger: Logger;

  /** Where to continue reading; null if the next pass has to search for it. */
  #position: SourcePosition | null = null;

  /** The last txn or snapshot of the copy, which the next record must follow. */
  #lastCopied: Zxid = NO_ZXID;

  /** Whether the last txn of the copy is known to be part of the source's history. */
  #isInSourceHistory = false;

  #openLog: OpenLog | null = null;

  /** Name and size of each snapshot that was found incomplete, so that it is reported once. */
  readonly #incompleteSnapshots = new Set<string>();

  /** The end of the copy at the last `checkedPass`, or before the first. */
  #lastChecked: Zxid | null = null;

  constructor({ source, target, aside, logger }: BackupOptions) {
    this.#source = source;
    this.#target = target;
    this.#aside = aside;
    this.#logger = logger;
  }

  /**
   * Copies new data and makes it durable.
   *
   * @throws Refusal if source and copy do not fit together, or a disk fails; the next pass may
   * succeed
   */
  async pass(): Promise<PassResult> {
    try {
      // A snapshot appears only after all txns that it shows are in the log, so the snapshots
      // listed here can be copied after the log.
      const snapshots = await this.#source.snapshots();
      const logs = await this.#source.logs();

      if (!(await this.#isPositionValid(logs))) await this.#findPosition(logs, snapshots);
      if (this.#lastCopied === NO_ZXID) return { txns: 0, snapshots: [], lastZxid: NO_ZXID };

      const txns = await this.#copyTxns(logs, snapshots);
      const newSnapshots = await this.#copyNewSnapshots(snapshots);
      await this.#raiseMark();
      return { txns, snapshots: newSnapshots, lastZxid: this.#lastCopied };
    } catch (error) {
      // It is unknown how much was written, so the next pass compares the files again.
      this.#position = null;
      throw error;
    }
  }

  /**
   * Like `pass`, but also says what the copy lacks of the source. That reads the newest logs again.
   * It loads no tree, for which a server's machine may have no memory left.
   */
  async checkedPass({ isLast = false }): Promise<PassResult & { readonly problems: string[] }> {
    const unchecked = this.#lastChecked ?? (await this.#target.lastZxid());
    const { mustReach } = await this.#source.commitMark();
    const sourceEnd = Math.max(mustReach, await this.#source.lastZxid()) as Zxid;
    const result = await this.pass();

    // A snapshot from a leader or a restore is normally copied with the first txn after it.
    const snapshots = await this.#source.snapshots();
    const endsWithSnapshot = snapshots[0]?.zxid === sourceEnd && sourceEnd > result.lastZxid;
    if (isLast && endsWithSnapshot && result.lastZxid !== NO_ZXID) {
      await this.#bridgeGap({ zxid: sourceEnd, previous: sourceEnd }, snapshots);
      await this.#raiseMark();
    }

    const logs = logsFrom(await this.#source.logs(), unchecked);
    const problems = await this.#source.corruptionIn(logs);
    for (const { kind, message } of await this.#source.gapsIn(logs)) {
      if (kind !== "received") problems.push(message);
    }

    this.#lastChecked = await this.#target.lastZxid();
    if (this.#lastChecked < sourceEnd) {
      const end =
        this.#lastChecked === NO_ZXID ? "is empty" : `ends at ${formatZxid(this.#lastChecked)}`;
      problems.push(`The copy ${end}, but the source once reached ${formatZxid(sourceEnd)}.`);
    }

    const problem = await this.#target.replayProblem();
    if (problem !== null) problems.push(problem);
    return { ...result, lastZxid: this.#lastCopied, problems };
  }

  /** With its commit mark, a recovery of the copy notices if the newest files are lost later. */
  async #raiseMark(): Promise<void> {
    if (this.#lastCopied > (await this.#target.commitMark()).zxid) {
      await runJob(markCopy(this.#target.disk, this.#lastCopied));
    }
  }

  /** Whether the last copied record is still there. The server may have cut or removed its log. */
  async #isPositionValid(logs: readonly LogFile[]): Promise<boolean> {
    const position = this.#position;
    if (position === null || !logs.some(({ name }) => name === position.file)) return false;

    const { file, offset, txnHeader } = position;
    return txnHeader.equals(await read(this.#source.disk, "log", file, offset, txnHeader.length));
  }

  /** Finds out where the copy continues, by comparing the newest records of both sides. */
  async #findPosition(logs: readonly LogFile[], snapshots: readonly SnapshotFile[]): Promise<void> {
    this.#position = null;
    this.#openLog = null;
    this.#isInSourceHistory = true;
    this.#lastCopied = await this.#target.lastZxid();
    if (this.#lastCopied === NO_ZXID) {
      await this.#copyOldestSnapshot(snapshots);
      return;
    }

    for (const log of (await this.#target.logs()).reverse()) {
      // A log of Apache's may be named after a txn of the log before (`LogCursor.mayRepeatZxid`).
      const sourceLogs = logsFrom(logs, (log.zxid - 1) as Zxid);
      const { common, next, position } = await this.#compare(log, sourceLogs);
      if (common === NO_ZXID) continue;

      this.#position = position;
      const endsWithCommonSnapshot = snapshots.some(({ zxid }) => zxid === this.#lastCopied);
      if (common === this.#lastCopied || endsWithCommonSnapshot) return;

      // The copy goes further than the common txn. If the source does too, the histories have
      // forked there.
      if (next === NO_ZXID) {
        this.#waitForSource(common);
      } else {
        await this.#setAsideAfter(common, snapshots);
      }
      return;
    }

    await this.#resumeWithoutCommonTxn(logs, snapshots);
  }

  /** Skips this pass. The copy may come from a server that was ahead, and this one can catch up. */
  #waitForSource(lastInSource: Zxid): void {
    this.#logger({
      level: "info",
      message:
        "The source has fewer transactions than the copy. The backup waits until " +
        "the source has caught up.",
      data: {
        code: "SOURCE_BEHIND",
        source: formatZxid(lastInSource),
        copy: formatZxid(this.#lastCopied),
      },
    });

    this.#position = null;
    this.#lastCopied = NO_ZXID;
  }

  /** The logs of source and copy have no txn in common, so a common snapshot has to decide. */
  async #resumeWithoutCommonTxn(
    logs: readonly LogFile[],
    snapshots: readonly SnapshotFile[],
  ): Promise<void> {
    let oldestTxn = NO_ZXID;
    await this.#source.walk(logs, ({ zxid }) => {
      oldestTxn = zxid;
      return false;
    });

    const copied = new Set((await this.#target.snapshots()).map(({ name }) => name));
    const common = snapshots.find(({ name }) => copied.has(name))?.zxid ?? NO_ZXID;
    if (common === this.#lastCopied) return;

    // The source's log begins right after the common snapshot, with other txns than the copy has.
    if (common !== NO_ZXID && oldestTxn !== NO_ZXID && follows(common, oldestTxn)) {
      // Every ensemble begins with the same snapshot.0, so that file proves no relationship.
      if (common === 0) throw differentHistoryAt(oldestTxn);

      await this.#setAsideAfter(common, snapshots);
      return;
    }

    // The source may have purged the common txns. Then it has something newer than the copy, and
    // the copy continues from a snapshot.
    this.#isInSourceHistory = false;
    const isSourceAhead =
      oldestTxn > this.#lastCopied || snapshots.some(({ zxid }) => zxid > this.#lastCopied);
    if (!isSourceAhead) throw differentHistoryAt(this.#lastCopied);
  }

  /** Compares one log of the copy with the logs of the source that can contain its txns. */
  async #compare(copiedLog: LogFile, sourceLogs: readonly LogFile[]): Promise<Comparison> {
    const copiedHeaders = new Map<Zxid, Buffer>();
    const [end] = await this.#target.walk([copiedLog], ({ zxid, entry }) => {
      copiedHeaders.set(zxid, txnHeaderOf(entry));
      return true;
    });

    // An interrupted pass may have left a part of a record.
    if (end !== undefined && !end.exact) {
      await completion((done) => this.#target.disk.truncateLog(copiedLog.name, end.length, done));
    }

    let lastCommon: LoggedEntry | null = null;
    let next = NO_ZXID;
    await this.#source.walk(sourceLogs, (logged) => {
      const copiedHeader = copiedHeaders.get(logged.zxid);
      if (copiedHeader === undefined) {
        // Read on only while a common txn can still follow.
        next = logged.zxid;
        return lastCommon === null && next <= this.#lastCopied;
      }

      // Two leaders of an ensemble never assign the same zxid, so this is another ensemble.
      if (!copiedHeader.equals(txnHeaderOf(logged.entry))) throw differentHistoryAt(logged.zxid);

      lastCommon = logged;
      next = NO_ZXID;
      return true;
    });

    if (lastCommon === null) return { common: NO_ZXID, next, position: null };
    return { common: (lastCommon as LoggedEntry).zxid, next, position: positionOf(lastCommon) };
  }

  /**
   * Removes the txns after `zxid` from the copy. Normally they were logged only by a leader that
   * then died. But the ensemble may also have lost data, so they are kept in a separate directory.
   */
  async #setAsideAfter(zxid: Zxid, snapshots: readonly SnapshotFile[]): Promise<void> {
    await runJob(markCopy(this.#target.disk, zxid));
    const files = await setAsideAfter(this.#target, zxid, this.#aside(zxid));
    this.#logger({
      level: "warn",
      message:
        "The ensemble continued without the last transactions of the copy, so they are set " +
        "aside. This may happen only to transactions that were never acknowledged.",
      data: {
        code: "COPY_CUT",
        after: formatZxid(zxid),
        last: formatZxid(this.#lastCopied),
        files,
      },
    });

    // Snapshots are written while txns are applied, so one with an earlier name may still contain
    // parts of the discarded txns. Its server has then removed it, and the copy does the same.
    const oldestInSource = snapshots.at(-1)?.zxid ?? zxid;
    for (const copied of await this.#target.snapshots()) {
      const isInSource = snapshots.some(({ name }) => name === copied.name);
      if (copied.zxid > oldestInSource && !isInSource) {
        await completion((done) => this.#target.disk.remove("snap", copied.name, done));
      }
    }

    this.#lastCopied = zxid;
  }

  /** An empty copy starts with the oldest snapshot that is complete. */
  async #copyOldestSnapshot(snapshots: readonly SnapshotFile[]): Promise<void> {
    for (const file of snapshots.toReversed()) {
      if (await this.#copySnapshot(file)) {
        this.#lastCopied = file.zxid;
        return;
      }
    }
  }

  /** Copies the new txns, up to a gap that no snapshot bridges, and returns their number. */
  async #copyTxns(logs: readonly LogFile[], snapshots: readonly SnapshotFile[]): Promise<number> {
    // The next txn may be in the same log as the last one, even if another log is named after it.
    const position = this.#position;
    const unreadLogs =
      position === null
        ? logsFrom(logs, this.#lastCopied)
        : logs.slice(logs.findIndex(({ name }) => name === position.file));
    // One byte after the entry marks the end of its record.
    const offset = position === null ? 0 : position.offset + position.length + 1;

    let count = 0;
    for await (const batch of this.#source.batches(unreadLogs, offset)) {
      let unwritten: LoggedEntry[] = [];

      for (const logged of batch) {
        const { zxid, file } = logged;
        if (zxid <= this.#lastCopied) continue;

        if (!this.#continuesCopy(logged, snapshots)) {
          await this.#append(unwritten);
          unwritten = [];
          if (!(await this.#bridgeGap(logged, snapshots))) return count;
          if (zxid <= this.#lastCopied) continue;
        }

        // The copy begins a new log where the source does.
        if (unwritten.length > 0 && unwritten[0]!.file !== file) {
          await this.#append(unwritten);
          unwritten = [];
        }

        unwritten.push(logged);
        this.#lastCopied = zxid;
        count++;
      }

      await this.#append(unwritten);
    }
    return count;
  }

  /** Whether no txn is missing between the end of the copy and this record. */
  #continuesCopy({ zxid, previous }: LoggedEntry, snapshots: readonly SnapshotFile[]): boolean {
    const snapshotZxids = snapshots.map((file) => file.zxid);
    return (
      this.#isInSourceHistory &&
      previous <= this.#lastCopied &&
      follows(this.#lastCopied, zxid) &&
      !leapsOver(snapshotZxids, this.#lastCopied, zxid)
    );
  }

  /**
   * Copies a snapshot in place of the txns that are missing before this record. The server received
   * those txns as a snapshot from its leader, or removed them before they were copied.
   *
   * @returns false if the source has no such snapshot yet
   */
  async #bridgeGap(
    { zxid, previous }: Pick<LoggedEntry, "zxid" | "previous">,
    snapshots: readonly SnapshotFile[],
  ): Promise<boolean> {
    const after = formatZxid(this.#lastCopied);

    for (const file of snapshots.toReversed()) {
      const endsRightBeforeRecord = file.zxid >= previous && follows(file.zxid, zxid);
      const coversGap =
        file.zxid > this.#lastCopied && (file.zxid >= zxid || endsRightBeforeRecord);
      if (!coversGap || !(await this.#copySnapshot(file))) continue;

      this.#logger({
        level: "warn",
        message:
          "The logs of the source lack the transactions that come next, so the backup " +
          "continues from a snapshot.",
        data: { code: "COPY_GAP", after, upTo: formatZxid(file.zxid) },
      });
      this.#lastCopied = file.zxid;
      this.#openLog = null;
      this.#isInSourceHistory = true;
      return true;
    }

    this.#logger({
      level: "warn",
      message:
        "The logs of the source lack the transactions that come next, so the backup waits for " +
        "the source's next snapshot.",
      data: { code: "COPY_WAITS", after, next: formatZxid(zxid) },
    });
    return false;
  }

  /** Appends txns from one log of the source, and makes them durable. */
  async #append(txns: readonly LoggedEntry[]): Promise<void> {
    const [first] = txns;
    if (first === undefined) return;

    const sourceName = first.file.name;
    const isNewLog = this.#openLog?.sourceName !== sourceName;
    const log = isNewLog ? { name: logName(first.zxid), sourceName, length: 0 } : this.#openLog!;

    const bytes = encodeRecords(txns, { withLogHeader: isNewLog });
    const padded = Buffer.concat([bytes, Buffer.alloc(LOG_END_BYTES)]);
    await write(this.#target.disk, "log", log.name, log.length, padded);

    log.length += bytes.length;
    this.#openLog = log;
    this.#position = positionOf(txns.at(-1)!);
  }

  /** Copies the snapshots that lie within the copy's history, and returns their names. */
  async #copyNewSnapshots(snapshots: readonly SnapshotFile[]): Promise<readonly string[]> {
    const existing = await this.#target.snapshots();
    const oldest = existing.at(-1)?.zxid ?? NO_ZXID;

    const copied: string[] = [];
    for (const file of snapshots.toReversed()) {
      const isNew =
        file.zxid > oldest &&
        file.zxid <= this.#lastCopied &&
        !existing.some(({ name }) => name === file.name);
      if (isNew && (await this.#copySnapshot(file))) copied.push(file.name);
    }
    return copied;
  }

  /** @returns false if the snapshot is incomplete. It is tried again only if its size changes. */
  async #copySnapshot(file: SnapshotFile): Promise<boolean> {
    const key = `${file.name} ${file.size}`;
    if (this.#incompleteSnapshots.has(key)) return false;
    if (await copySnapshot(this.#source.disk, this.#target.disk, file)) return true;

    this.#incompleteSnapshots.add(key);
    this.#logger({
      level: "warn",
      message: `${file.name} of the source is incomplete and is not copied.`,
      data: { code: "SNAPSHOT_SKIPPED", file: file.name },
    });
    return false;
  }
}

/** Encodes txns as the records of a log file. */
function encodeRecords(
  txns: readonly LoggedEntry[],
  { withLogHeader }: { withLogHeader: boolean },
): Buffer {
  const size = txns.reduce((sum, { entry }) => sum + entry.length + RECORD_OVERHEAD_BYTES, 0);
  const writer = new JuteWriter(LOG_HEADER_BYTES + size);

  if (withLogHeader) writer.raw(logHeader(txns[0]!.previous));
  for (const { entry } of txns) writeRecord(writer, entry);
  return writer.take();
}

function differentHistoryAt(zxid: Zxid): Refusal {
  return new Refusal(
    "The source is not the one that this backup was made from: their transactions differ at " +
      `${formatZxid(zxid)}. If it is another ensemble, back it up into an empty directory.`,
  );
}

/** A copy of the txn's header: session, cxid, zxid and time, which together identify a txn. */
function txnHeaderOf(entry: Buffer): Buffer {
  return Buffer.from(entry.subarray(0, TXN_HEADER_BYTES));
}

function positionOf({ file, offset, entry }: LoggedEntry): SourcePosition {
  return {
    file: file.name,
    offset: offset + RECORD_HEAD_BYTES,
    length: entry.length,
    txnHeader: txnHeaderOf(entry),
  };
}
