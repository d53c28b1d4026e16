/**
 * Applies the logs to the database, from the snapshot's zxid to the end or to a limit, and determines what recovery
 * must cut. A gap, a damaged record followed by valid ones, or an unreadable txn stops the start, because continuing
 * might silently lose acknowledged txns.
 */
import { type Cut, wayOut } from "../../../../spec/storage/recovery-setup.ts";
import { epochOf, formatZxid, type Zxid } from "../../../../spec/vocabulary.ts";
import { messageOf } from "../../../common/errors.ts";
import type { Reporter } from "../../../common/io/environment.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { decodeTxn, type Txn } from "../../../common/protocol/txn.ts";
import type { Database } from "../../tree/database.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, type SnapshotFile } from "../file-names.ts";
import type { SnapshotDigest } from "../snapshot/snapshot-format.ts";
import type { LoggedTxn, ReplayedTxn, StorageFailure } from "../storage-facts.ts";
import {
  follows,
  isTornHeader,
  judgeTail,
  lengthWithoutZeros,
  RECORD_HEAD_BYTES,
  RECORD_OVERHEAD_BYTES,
  type RecordScanner,
  type Tail,
} from "./log-format.ts";
import { type LogEnd, LogWalk, type Step } from "./log-walk.ts";

export interface LogReplayOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  /** All logs, oldest first. */
  readonly logs: readonly LogFile[];
  /** Last zxid to keep; null = keep all. */
  readonly limit: Zxid | null;
  /** Newer snapshots that could not be loaded. */
  readonly unusable: readonly SnapshotFile[];
  /** Digest section of the loaded snapshot. */
  readonly digest: SnapshotDigest | null;
  /** Later txns are not applied but returned, unless the snapshot may show parts of them; null = all are applied. */
  readonly committed: Zxid | null;
  /**
   * Whether the server has served after the snapshot's txn, so that its log has all that the snapshot shows. Give it
   * only if other servers can replace the history: digests that show a gap then refuse it, and are not only reported.
   */
  readonly hasServedSince?: boolean;
  readonly replayed: ReplayedTxn;
  readonly report: Reporter;
  readonly done: (lastZxid: Zxid, cuts: readonly Cut[], beyond: readonly LoggedTxn[]) => void;
  readonly refused: (failure: StorageFailure) => void;
  readonly failed: (failure: StorageFailure) => void;
}

export class LogReplay {
  readonly #options: LogReplayOptions;
  readonly #walk: LogWalk;
  readonly #unusable: readonly Zxid[];
  readonly #digest: SnapshotDigest | null;
  /** Last zxid in the tree. */
  #last: Zxid;
  /**
   * Up to this zxid, the tree may already contain effects of txns that were not replayed yet. Without a digest it is
   * unknown, and this is the largest number.
   */
  readonly #fuzzyUpTo: Zxid;
  /** Txns after this one are returned instead of applied. */
  readonly #applyUpTo: Zxid;
  readonly #beyond: LoggedTxn[] = [];
  #digestDiffers = false;
  #count = 0;
  /**
   * End of the valid records in the last file that has any. The file is cut there even if nothing follows, because that
   * syncs it: the last process may have died between a write and its sync.
   */
  #tail: { file: LogFile; length: number } | null = null;
  /** The first file that has begun an epoch since the tree last had a txn's digest, and the txn before it. */
  #seam: { readonly file: LogFile; readonly after: Zxid } | null = null;
  #file: LogFile | null = null;
  #hasAgreed = false;
  /** Whether the last digest in the log is not the tree's. */
  #disagrees = false;
  /** A file without a header. It is harmless only if nothing was written after it. */
  #headless: LogFile | null = null;

  constructor(options: LogReplayOptions) {
    this.#options = options;
    this.#unusable = options.unusable.map(({ zxid }) => zxid);
    this.#last = options.database.lastProcessedZxid;
    // Replay would never reach a digest that is older than the snapshot's name; Java ignores it too.
    this.#digest = options.digest !== null && options.digest.zxid >= this.#last ? options.digest : null;
    this.#fuzzyUpTo = this.#digest?.zxid ?? (Number.MAX_SAFE_INTEGER as Zxid);
    const { committed } = options;
    // A snapshot without a digest came from a leader. If this server knows of a later commit, it has served since then
    // and has every txn that such a snapshot can contain.
    const showsUpTo = this.#digest?.zxid ?? this.#last + 1;
    const knowsEnd = committed !== null && committed >= showsUpTo;
    this.#applyUpTo = knowsEnd ? committed : (Number.MAX_SAFE_INTEGER as Zxid);
    options.database.exact = this.#last >= this.#fuzzyUpTo;
    const files = logsFrom(options.logs, (this.#last + 1) as Zxid);
    this.#walk = new LogWalk(options.disk, files, {
      record: (scanner, file, offset) => this.#record(scanner, file, offset),
      fileEnded: (end, next) => this.#fileEnded(end, next),
      done: () => this.#done(),
      failed: options.failed,
    });
  }

  start(): void {
    if (this.#digest?.zxid === this.#last) this.#compareDigest(this.#digest.digest, this.#last);
    this.#walk.start();
  }

  #record(scanner: RecordScanner, file: LogFile, offset: number): Step {
    const { zxid } = scanner;
    const { limit, database } = this.#options;
    // The snapshot already contains this txn.
    if (this.#count === 0 && zxid <= this.#last) return "on";
    if (limit !== null && zxid > limit) {
      this.#tail = { file, length: offset };
      this.#done();
      return "stop";
    }
    if (!follows(this.#last, zxid)) return this.#gap(zxid, file, offset);
    if (leapsOver(this.#unusable, this.#last, zxid)) return this.#gap(zxid, file, offset);
    if (this.#headless !== null) return this.#refuseHeadless(this.#headless);
    let txn: Txn;
    const { entry } = scanner;
    try {
      txn = decodeTxn(entry);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      const message = `Txn ${formatZxid(zxid)} in log/${file.name} at offset ${offset} cannot be read: ${messageOf(error)}`;
      return this.#refuse("BAD_TXN", message, file, offset);
    }
    if (zxid > this.#applyUpTo) {
      this.#beyond.push({ zxid, entry: Buffer.from(entry) });
      this.#last = zxid;
      this.#count += 1;
      return "on";
    }
    if (file !== this.#file && epochOf(zxid) !== epochOf(this.#last)) this.#seam ??= { file, after: this.#last };
    this.#file = file;
    database.exact = zxid >= this.#fuzzyUpTo;
    database.apply(txn);
    this.#last = zxid;
    this.#count += 1;
    if (txn.digest !== null) {
      this.#disagrees = !database.agreesWith(txn.digest);
      this.#hasAgreed ||= !this.#disagrees;
      if (!this.#disagrees) this.#seam = null;
    }
    this.#checkDigest(txn);
    this.#options.replayed(txn, entry);
    return "on";
  }

  #gap(zxid: Zxid, file: LogFile, offset: number): Step {
    const found = formatZxid(zxid);
    const last = formatZxid(this.#last);
    const message = `log/${file.name} continues with ${found} at offset ${offset} after ${last}: txns are missing or out of order.`;
    return this.#refuse("LOG_GAP", message, file, offset);
  }

  #refuse(code: string, message: string, file: LogFile, offset: number): Step {
    this.#options.refused({ code, message, file: `log/${file.name}`, offset });
    return "stop";
  }

  /**
   * If a file begins an epoch, its zxids do not show that the end of the one before is missing. The digests do, once
   * the tree is no longer fuzzy.
   */
  #hiddenGap(): StorageFailure | null {
    const seam = this.#seam;
    const isExact = this.#hasAgreed || this.#last >= this.#fuzzyUpTo || this.#options.hasServedSince === true;
    if (this.#options.hasServedSince === undefined || seam === null || !this.#disagrees || !isExact) return null;
    const message = `The digests from log/${seam.file.name} on do not match the tree: txns after ${formatZxid(seam.after)} are missing.`;
    return { code: "LOG_GAP", message, file: `log/${seam.file.name}`, offset: 0 };
  }

  #refuseHeadless(file: LogFile): Step {
    const message = `log/${file.name} has no header, though its txns were written: later ones are in the log or in the snapshot.`;
    return this.#refuse("BAD_LOG_HEADER", message, file, 0);
  }

  #checkDigest(txn: Txn): void {
    const snapshot = this.#digest;
    if (snapshot !== null && txn.zxid === snapshot.zxid) this.#compareDigest(snapshot.digest, txn.zxid);
    else if (txn.digest !== null && txn.zxid > this.#fuzzyUpTo) this.#compareDigest(txn.digest, txn.zxid);
  }

  /** Apache ZooKeeper 3.8 logs wrong digests in rare cases, so a difference is only reported, once. */
  #compareDigest(digest: SnapshotDigest["digest"], zxid: Zxid): void {
    if (this.#digestDiffers || this.#options.database.agreesWith(digest)) return;
    this.#digestDiffers = true;
    const message =
      "The tree differs from what the digest in the log or snapshot says. Compare this server's data with the others'.";
    this.#options.report({ level: "error", message, data: { code: "DIGEST_MISMATCH", zxid: formatZxid(zxid) } });
  }

  /**
   * A snapshot gets its name only when it is complete, so a crash does not explain an unusable one. Its txns may have
   * been acknowledged.
   */
  #refuseLost(snapshot: SnapshotFile): void {
    const file = `snap/${snapshot.name}`;
    const message = `${file} cannot be used, and the log ends before it, at ${formatZxid(this.#last)}.`;
    this.#options.refused({ code: "SNAPSHOT_LOST", message, advice: wayOut(formatZxid(this.#last)), file, offset: 0 });
  }

  #fileEnded(end: LogEnd, next: () => void): void {
    const { limit } = this.#options;
    if (limit !== null && this.#last >= limit) {
      this.#tail = end;
      return this.#done();
    }
    if (end.headless) this.#headless = end.file;
    if (!end.exact) return this.#readTail(end, next);
    if (end.file.zxid <= this.#last) this.#tail = end;
    next();
  }

  #readTail(end: LogEnd, next: () => void): void {
    readTail(this.#options.disk, end.file, end.length, (failure, tail) => {
      if (failure !== null) this.#options.failed(failure);
      else this.#judge(end, tail, next);
    });
  }

  #judge(end: LogEnd, tail: Buffer | null, next: () => void): void {
    const { file, length, headless } = end;
    const verdict = tail === null ? "corrupt" : this.#verdictOn(tail, headless);
    if (verdict === "corrupt") {
      if (headless) return void this.#refuse("BAD_LOG_HEADER", `log/${file.name} does not start with ZKLG.`, file, 0);
      const last = formatZxid(this.#last);
      const message = `log/${file.name} is damaged at offset ${length}, after ${last}, where a complete record is expected: what follows may have been acknowledged.`;
      const place = { file: `log/${file.name}`, offset: length };
      return this.#options.refused({ code: "CORRUPT_RECORD", message, advice: wayOut(last), ...place });
    }
    if (verdict === "torn") {
      const lost = tail?.length ?? 0;
      const message = `log/${file.name} ends inside a write at offset ${length}, after ${formatZxid(this.#last)}: ${lost} bytes that were never acknowledged.`;
      const data = { code: "TORN_RECORD", file: `log/${file.name}`, offset: length, bytes: lost };
      this.#options.report({ level: "warn", message, data });
    }
    this.#tail = { file, length };
    next();
  }

  #verdictOn(tail: Buffer, headless: boolean): Tail {
    if (headless) return isTornHeader(tail) ? "torn" : "corrupt";
    return judgeTail(tail, this.#last);
  }

  #done(): void {
    const { logs, limit, unusable } = this.#options;
    const lost = unusable.find(({ zxid }) => zxid > this.#last);
    if (lost !== undefined) return this.#refuseLost(lost);
    if (this.#headless !== null && this.#headless.zxid <= this.#last) return void this.#refuseHeadless(this.#headless);
    const gap = this.#hiddenGap();
    if (gap !== null) return this.#options.refused(gap);
    const cuts: Cut[] = [];
    // Newest first. These files contain only txns after the limit, or none, and the next log file may need the same
    // name.
    for (const log of logs.toReversed()) {
      if (log.zxid > this.#last) cuts.push({ kind: "removeLog", file: log.name });
    }
    const tail = this.#tail;
    if (tail !== null && tail.file.zxid <= this.#last) {
      cuts.push({ kind: "truncateLog", file: tail.file.name, length: tail.length });
    }
    if (limit !== null && this.#last < limit) {
      const data = { code: "TRUNC_BEYOND_LOG", asked: formatZxid(limit), last: formatZxid(this.#last) };
      this.#options.report({
        level: "warn",
        message: "The log ends before the zxid at which it should be truncated.",
        data,
      });
    }
    if (this.#digest !== null && this.#fuzzyUpTo > this.#last) {
      const data = {
        code: "SNAPSHOT_AHEAD_OF_LOG",
        log: formatZxid(this.#last),
        snapshot: formatZxid(this.#fuzzyUpTo),
      };
      const message =
        "The snapshot shows parts of txns that the log has lost; they come back when this server synchronizes.";
      this.#options.report({ level: "warn", message, data });
    }
    this.#options.done(this.#last, cuts, this.#beyond);
  }
}

/**
 * Whether the txn that one of these snapshots is named after is missing between two records. A snapshot that a server
 * takes itself is named after a txn in its log. The txns before a snapshot received from a leader (SNAP) were never
 * logged here; the log may continue with the first txn of a later epoch and look complete.
 */
export function leapsOver(snapshots: readonly Zxid[], last: Zxid, zxid: Zxid): boolean {
  return snapshots.some((snapshot) => snapshot > last && snapshot < zxid);
}

// Reads the bytes after the last valid record of a log, without the padding.

/**
 * Limit for a torn write: no write is longer than a group of records, or a single record that is longer than a group.
 */
const LONGEST_GROUP_BYTES = 16 * 2 ** 20;
/** Bytes per read. There can be 64 MB of padding. */
const WINDOW_BYTES = 2 ** 20;

/**
 * `tail`: the bytes from `offset` to the last one that is not zero; null if there are more than one torn write can
 * leave.
 */
type TailRead = (failure: StorageFailure | null, tail: Buffer | null) => void;

export function readTail(disk: Pick<DiskClient, "read">, file: LogFile, offset: number, done: TailRead): void {
  let end = offset;
  let longestTear = LONGEST_GROUP_BYTES;
  const look = (from: number): void => {
    const looked = (failure: StorageFailure | null, bytes: Buffer): void => {
      if (failure !== null) return done(failure, null);
      const used = lengthWithoutZeros(bytes);
      if (used > 0) end = from + used;
      if (from === offset && used >= RECORD_HEAD_BYTES) {
        longestTear = Math.max(longestTear, bytes.readInt32BE(8) + RECORD_OVERHEAD_BYTES);
      }
      if (end - offset > longestTear) done(null, null);
      else if (bytes.length === WINDOW_BYTES) look(from + WINDOW_BYTES);
      else if (end === offset) done(null, NOTHING);
      else disk.read("log", file.name, offset, end - offset, done);
    };
    disk.read("log", file.name, from, WINDOW_BYTES, looked);
  };
  look(offset);
}

const NOTHING = Buffer.alloc(0);
