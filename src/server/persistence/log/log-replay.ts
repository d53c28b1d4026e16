/**
 * The step of recovery that applies the logs to a database, from the zxid of the loaded snapshot to
 * their end or to a limit. It changes no file, but returns the "cuts": the removals and truncations
 * that recovery must make.
 *
 * The hard part is the end of the log. A crash can leave a "torn" write there, which was never
 * acknowledged and may be cut off. Anything else that is wrong (a gap, a damaged record before
 * valid ones, an unreadable txn) is damage and ends the replay with an error, because continuing
 * might silently lose acknowledged txns.
 */
import type { Cut } from "../../../../spec/storage/recovery-setup.ts";
import {
  epochOf,
  follows,
  formatZxid,
  NO_ZXID,
  ZERO_ZXID,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { messageOf } from "../../../common/errors.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { txnIdOfEntry } from "../../../common/protocol/lineage-text.ts";
import { decodeTxn, type Txn } from "../../../common/protocol/txn.ts";
import type { Database } from "../../tree/database.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, type SnapshotFile } from "../file-names.ts";
import { DamageError, type Job } from "../job.ts";
import type { SnapshotDigest } from "../snapshot/snapshot-format.ts";
import type { LoggedTxn, ReplayedTxn } from "../storage-facts.ts";
import { LogCursor } from "./log-cursor.ts";
import { classifyTail, holdsRecord, isTornHeader, lacksSector } from "./log-format.ts";

/** Stands for a limit that is unknown or does not exist. */
const MAX_ZXID = Number.MAX_SAFE_INTEGER as Zxid;

export interface LogReplayOptions {
  readonly disk: DiskClient;
  /** Holds the loaded snapshot. */
  readonly database: Database;
  readonly logger: Logger;

  /** All logs, oldest first. */
  readonly logs: readonly LogFile[];

  /** The last zxid to keep; null to keep all. */
  readonly limit: Zxid | null;

  /** The commit mark: a txn that is known to have been durable in this log, or NO_ZXID. */
  readonly mark: Zxid;

  /** Newer snapshots that could not be loaded. */
  readonly unusable: readonly SnapshotFile[];

  /** The digest section of the loaded snapshot, if it has one. */
  readonly digest: SnapshotDigest | null;

  /**
   * Txns after this zxid are returned instead of applied, unless the snapshot may already show
   * parts of them; null to apply all.
   */
  readonly committed: Zxid | null;

  /** Called for each txn that is applied. */
  readonly replayed: ReplayedTxn;
}

export interface Replayed {
  /** The last txn of the history, whether it was applied or not. */
  readonly lastZxid: Zxid;

  /** What must be done to the logs, in this order, so that they end at `lastZxid`. */
  readonly cuts: readonly Cut[];

  /** The txns after `committed` that were not applied. */
  readonly unapplied: readonly LoggedTxn[];

  /**
   * Set if the last write lacks a sector, and whole records follow the hole. That could also be
   * damage, so recovery keeps these bytes in a file with this name.
   */
  readonly tornWrite: { readonly name: string; readonly bytes: Buffer } | null;
}

export class LogReplay {
  readonly #options: LogReplayOptions;
  readonly #unusableZxids: readonly Zxid[];
  readonly #digest: SnapshotDigest | null;

  /**
   * The snapshot was written while txns were applied. Up to this zxid, the tree may therefore show
   * effects of txns that were not replayed yet. Without a digest it is unknown: MAX_ZXID.
   */
  readonly #fuzzyUpTo: Zxid;

  /** Txns after this one are returned instead of applied. */
  readonly #applyUpTo: Zxid;

  readonly #unapplied: LoggedTxn[] = [];

  /** The last txn of the history so far. At first it is the zxid of the snapshot. */
  #lastZxid: Zxid;

  #hasPassedSnapshot = false;
  #hasLoggedMismatch = false;

  /** Where the records that are kept end, in the last file that has any. */
  #logEnd: { file: LogFile; length: number } | null = null;

  #tornWrite: Replayed["tornWrite"] = null;

  /** A file without a header. It is harmless only if nothing was written after it. */
  #headlessFile: LogFile | null = null;

  constructor(options: LogReplayOptions) {
    const { database, digest, committed } = options;
    this.#options = options;
    this.#unusableZxids = options.unusable.map(({ zxid }) => zxid);
    this.#lastZxid = database.lastProcessedZxid;

    // Replay would never reach a digest that is older than the snapshot's name. Apache ZooKeeper
    // ignores such a digest too.
    this.#digest = digest !== null && digest.zxid >= this.#lastZxid ? digest : null;
    this.#fuzzyUpTo = this.#digest?.zxid ?? MAX_ZXID;
    database.exact = this.#lastZxid >= this.#fuzzyUpTo;

    // The replay may stop early only where the tree is no longer fuzzy. A snapshot without a digest
    // came from a leader. If this server knows of a later commit, it has served since then, and
    // that commit covers every txn that such a snapshot can contain.
    const earliestStop = this.#digest?.zxid ?? this.#lastZxid + 1;
    const mayStopEarly = committed !== null && committed >= earliestStop;
    this.#applyUpTo = mayStopEarly ? committed : MAX_ZXID;
  }

  /** @throws DamageError */
  *run(): Job<Replayed> {
    // If no txn was applied while the snapshot was written, its digest can be compared at once.
    if (this.#digest?.zxid === this.#lastZxid) {
      this.#compareDigest(this.#digest.digest, this.#lastZxid);
    }

    yield* this.#readLogs(logsFrom(this.#options.logs, (this.#lastZxid + 1) as Zxid));
    this.#checkNothingIsLost();
    this.#warnIfLogEndsEarly();

    return {
      lastZxid: this.#lastZxid,
      cuts: this.#cuts(),
      unapplied: this.#unapplied,
      tornWrite: this.#tornWrite,
    };
  }

  *#readLogs(logs: readonly LogFile[]): Job {
    const { disk } = this.#options;
    const limit = this.#options.limit ?? Number.POSITIVE_INFINITY;

    let lastTxn = NO_ZXID;
    for (const file of logs) {
      const log = new LogCursor(disk, file, 0, lastTxn);
      while (yield* log.read()) {
        while (log.next()) {
          // Apache names a log after its first record. If that record only repeats a zxid, the txn
          // with this zxid is at the end of the log before.
          const earlier =
            lastTxn === NO_ZXID && file === logs[0] ? this.#logBefore(log) : undefined;
          if (earlier !== undefined) return yield* this.#readLogs([earlier, ...logs]);
          lastTxn = log.zxid;

          if (log.zxid > limit) {
            this.#logEnd = { file, length: log.offset };
            return;
          }
          this.#replayRecord(log);
        }
      }

      const { end } = log;
      if (file.zxid <= this.#lastZxid) this.#logEnd = end;

      // Everything after the limit is cut off, so damage there does not matter.
      if (this.#lastZxid >= limit) return;

      if (end.headless) this.#headlessFile = file;
      if (!end.exact) this.#checkTail(log, yield* log.tail());
    }
  }

  /** The log before the cursor's, if it may have the txn whose zxid the current record has. */
  #logBefore(log: LogCursor): LogFile | undefined {
    if (log.zxid <= this.#lastZxid || !log.mayRepeatZxid) return undefined;

    const { logs } = this.#options;
    return logs[logs.indexOf(log.file) - 1];
  }

  // ---- each record

  #replayRecord(log: LogCursor): void {
    const { zxid } = log;
    const { database } = this.#options;

    // The first log may begin with txns that the snapshot already contains.
    if (!this.#hasPassedSnapshot && zxid <= this.#lastZxid) {
      if (zxid === this.#lastZxid) database.lineage.recordLastOfSnapshot(txnIdOfEntry(log.entry));
      return;
    }

    this.#checkNoGapBefore(log);
    const { entry } = log;
    const txn = decodeRecord(log, entry);
    this.#lastZxid = zxid;
    this.#hasPassedSnapshot = true;

    if (zxid > this.#applyUpTo) {
      this.#unapplied.push({ zxid, entry: Buffer.from(entry) });
      return;
    }

    database.exact = zxid >= this.#fuzzyUpTo;
    database.apply(txn);
    this.#checkDigest(txn);
    this.#options.replayed(txn, entry);
  }

  /** @throws DamageError unless the cursor's record is the next txn of the history */
  #checkNoGapBefore(log: LogCursor): void {
    const { zxid, file, offset } = log;
    const last = this.#lastZxid;

    // The first txn of an epoch may follow any earlier txn. So if the end of an epoch is missing,
    // only the header of the next file shows it, or the name of a snapshot in between.
    const skipsTxns = zxid !== last + 1 && log.previous > last;
    if (skipsTxns || !follows(last, zxid) || leapsOver(this.#unusableZxids, last, zxid)) {
      const message =
        `Transactions are missing or out of order in log/${file.name}: ${formatZxid(last)} ` +
        `is followed by ${formatZxid(zxid)}, at offset ${offset}.`;
      throw damageIn(file, offset, "LOG_GAP", message);
    }

    // An old copy of the log before this one has brought back txns that a leader had truncated.
    const hasEndedEarlier = log.previous > ZERO_ZXID && epochOf(log.previous) === epochOf(last);
    if (this.#hasPassedSnapshot && hasEndedEarlier && log.previous < last) {
      const message =
        `log/${file.name} continues from ${formatZxid(log.previous)}, but the log before it goes ` +
        `on to ${formatZxid(last)}. That log is an old copy, with discarded transactions.`;
      throw damageIn(file, offset, "LOG_GAP", message);
    }

    // A file is synced before the next one begins, so an earlier file once had its header.
    if (this.#headlessFile !== null) throw lostHeader(this.#headlessFile);
  }

  /** The digest of a txn can be right only once the tree is no longer fuzzy. */
  #checkDigest(txn: Txn): void {
    const snapshot = this.#digest;

    if (snapshot !== null && txn.zxid === snapshot.zxid) {
      this.#compareDigest(snapshot.digest, txn.zxid);
    } else if (txn.digest !== null && txn.zxid > this.#fuzzyUpTo) {
      this.#compareDigest(txn.digest, txn.zxid);
    }
  }

  /**
   * Apache ZooKeeper's digests depend on its default charset and are sometimes wrong, so a
   * difference is only logged, and only once.
   */
  #compareDigest(digest: SnapshotDigest["digest"], zxid: Zxid): void {
    if (this.#hasLoggedMismatch || this.#options.database.agreesWith(digest)) return;

    this.#hasLoggedMismatch = true;
    this.#options.logger({
      level: "error",
      message:
        "The loaded tree does not match the digest in the log or snapshot. Compare this " +
        "server's data with that of the other servers: see `zoetrope compare --help`.",
      data: { code: "DIGEST_MISMATCH", zxid: formatZxid(zxid) },
    });
  }

  // ---- the end of each file

  /**
   * Checks that the bytes after the valid records of a file are padding or a torn write.
   * @param tail these bytes without the padding; null if no single write can have left that many
   * @throws DamageError
   */
  #checkTail(log: LogCursor, tail: Buffer | null): void {
    const { file, length, headless } = log.end;
    if (tail === null) throw this.#corruptTail(log);
    if (tail.length === 0 && !headless) return;

    // A crash usually leaves the beginning of the last write.
    const isPrefix = headless ? isTornHeader(tail) : classifyTail(tail, this.#lastZxid) === "torn";

    if (!isPrefix) {
      // A power failure can leave any subset of its sectors.
      const hasHole = this.#mayBeLastWrite(log, tail) && lacksSector(tail, length);
      if (!hasHole) throw this.#corruptTail(log);

      if (holdsRecord(tail, this.#lastZxid)) {
        this.#tornWrite = { name: `torn-${file.name}-${length}`, bytes: tail };
      }
    }

    const last = formatZxid(this.#lastZxid);
    this.#options.logger({
      level: "warn",
      message:
        `log/${file.name} ends with an incomplete write at offset ${length}, after ` +
        `transaction ${last}. That is normal after a crash. Its ${tail.length} bytes are ignored.`,
      data: { code: "TORN_RECORD", file: `log/${file.name}`, offset: length, bytes: tail.length },
    });
  }

  /** Whether nothing shows that the write of these bytes was once synced. */
  #mayBeLastWrite(log: LogCursor, tail: Buffer): boolean {
    const { file, lastZxid: lastInFile, headless } = log.end;

    // The mark names a later txn, so that txn was durable.
    if (this.#options.mark > this.#lastZxid) return false;

    // Apache ZooKeeper keeps no mark, so whole records in its log may all be acknowledged. The
    // zeros that look like a hole can be the data of a node.
    const isApachesLog = !headless && log.previous === ZERO_ZXID;
    if (isApachesLog && holdsRecord(tail, this.#lastZxid)) return false;

    // A write is synced before the next log begins, and before a snapshot that shows its txns gets
    // its name.
    const breaksOffBeforeSnapshot = lastInFile < this.#lastZxid && file.zxid <= this.#lastZxid;
    const snapshotShowsLaterTxns = this.#lastZxid < (this.#digest?.zxid ?? 0);
    const isNewestLog = file === this.#options.logs.at(-1);

    return isNewestLog && !breaksOffBeforeSnapshot && !snapshotShowsLaterTxns;
  }

  #corruptTail(log: LogCursor): DamageError {
    const { file, length, headless } = log.end;
    if (headless) {
      return damageIn(
        file,
        0,
        "BAD_LOG_HEADER",
        `log/${file.name} is not a valid transaction log: it does not start with ZKLG.`,
      );
    }

    const last = formatZxid(this.#lastZxid);
    return new DamageError({
      code: "CORRUPT_RECORD",
      message:
        `log/${file.name} is corrupt at offset ${length}, after transaction ${last}. The ` +
        "part that cannot be read may contain acknowledged writes.",
      file: `log/${file.name}`,
      offset: length,
    });
  }

  // ---- the end of the history

  /** @throws DamageError if a file shows that there were txns which the replay has not found */
  #checkNothingIsLost(): void {
    // A snapshot gets its name only when it is complete, so no crash explains an unusable one. It
    // may be skipped only if the log has all of its txns.
    const lost = this.#options.unusable.find(({ zxid }) => zxid > this.#lastZxid);
    if (lost !== undefined) throw lostSnapshot(lost, formatZxid(this.#lastZxid));

    // The first txn of this file is part of the history, so its header was once durable.
    const headless = this.#headlessFile;
    if (headless !== null && headless.zxid <= this.#lastZxid) throw lostHeader(headless);
  }

  #warnIfLogEndsEarly(): void {
    const { limit, logger } = this.#options;
    const last = formatZxid(this.#lastZxid);

    if (limit !== null && this.#lastZxid < limit) {
      logger({
        level: "warn",
        message:
          "The leader has asked this server to truncate its log, but the log already ends " +
          "before the requested zxid.",
        data: { code: "TRUNC_BEYOND_LOG", asked: formatZxid(limit), last },
      });
    }
  }

  #cuts(): Cut[] {
    const cuts: Cut[] = [];

    // These files contain only txns after the limit, or none, and the next log may need the same
    // name. The newest goes first, so that a crash in between leaves no gap.
    for (const log of this.#options.logs.toReversed()) {
      if (log.zxid > this.#lastZxid) cuts.push({ kind: "removeLog", file: log.name });
    }

    // The last log is truncated even if nothing follows its records, because that syncs it. The
    // last process may have died between a write and its sync, and this one will acknowledge those
    // txns.
    const end = this.#logEnd;
    if (end !== null && end.file.zxid <= this.#lastZxid) {
      cuts.push({ kind: "truncateLog", file: end.file.name, length: end.length });
    }

    return cuts;
  }
}

/**
 * Whether one of these snapshots is named after a txn between two consecutive records, which means
 * that the log has a gap there.
 *
 * A snapshot that a server takes itself is named after a txn in its log. But the txns before a
 * snapshot from a leader (SNAP) were never logged here, and the log may continue with the first txn
 * of a later epoch and look complete.
 */
export function leapsOver(snapshots: readonly Zxid[], last: Zxid, zxid: Zxid): boolean {
  return snapshots.some((snapshot) => snapshot > last && snapshot < zxid);
}

/** @throws DamageError if the entry of the cursor's record is not a txn */
function decodeRecord({ zxid, file, offset }: LogCursor, entry: Buffer): Txn {
  try {
    return decodeTxn(entry);
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;

    const message =
      `Transaction ${formatZxid(zxid)} in log/${file.name} at ` +
      `offset ${offset} cannot be read: ${messageOf(error)}`;
    throw damageIn(file, offset, "BAD_TXN", message);
  }
}

function damageIn({ name }: LogFile, offset: number, code: string, message: string): DamageError {
  return new DamageError({ code, message, file: `log/${name}`, offset });
}

function lostHeader(file: LogFile): DamageError {
  const message =
    `The header of log/${file.name} is lost. The file must have had transactions, because ` +
    "later ones are in the log or in the snapshot.";
  return damageIn(file, 0, "BAD_LOG_HEADER", message);
}

function lostSnapshot({ name }: SnapshotFile, last: string): DamageError {
  return new DamageError({
    code: "SNAPSHOT_LOST",
    message:
      `The snapshot snap/${name} cannot be used, and the log cannot replace it, because the ` +
      `log ends earlier, at ${last}.`,
    file: `snap/${name}`,
    offset: 0,
  });
}
