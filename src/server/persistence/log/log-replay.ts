/**
 * Applies the logs to the database, from the snapshot's zxid to the end or to a limit, and
 * determines what recovery must cut. A gap, a damaged record followed by valid ones, or an
 * unreadable txn stops the start, because continuing might silently lose acknowledged txns.
 */
import { type Cut, wayOut } from "../../../../spec/storage/recovery-setup.ts";
import { formatZxid, ZERO_ZXID, type Zxid } from "../../../../spec/vocabulary.ts";
import { messageOf } from "../../../common/errors.ts";
import type { Logger } from "../../../common/io/environment.ts";
import { JuteError } from "../../../common/protocol/jute/jute-reader.ts";
import { decodeTxn, type Txn } from "../../../common/protocol/txn.ts";
import type { Database } from "../../tree/database.ts";
import type { DiskClient } from "../disk-client.ts";
import { type LogFile, logsFrom, type SnapshotFile } from "../file-names.ts";
import { DamageError, type Job } from "../job.ts";
import type { SnapshotDigest } from "../snapshot/snapshot-format.ts";
import type { LoggedTxn, ReplayedTxn } from "../storage-facts.ts";
import { LogCursor } from "./log-cursor.ts";
import { follows, holdsRecord, isTornHeader, judgeTail, lacksSector } from "./log-format.ts";

export interface LogReplayOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  /** All logs, oldest first. */
  readonly logs: readonly LogFile[];
  /** Last zxid to keep; null = keep all. */
  readonly limit: Zxid | null;
  /** The last txn that is known to have been durable in this log; NO_ZXID if there is none. */
  readonly mark: Zxid;
  /** Newer snapshots that could not be loaded. */
  readonly unusable: readonly SnapshotFile[];
  /** Digest section of the loaded snapshot. */
  readonly digest: SnapshotDigest | null;
  /**
   * Later txns are not applied but returned, unless the snapshot may show parts of them; null = all
   * are applied.
   */
  readonly committed: Zxid | null;
  readonly replayed: ReplayedTxn;
  readonly logger: Logger;
}

export interface Replayed {
  readonly lastZxid: Zxid;
  readonly cuts: readonly Cut[];
  /** The txns after `committed`. */
  readonly beyond: readonly LoggedTxn[];
  /**
   * The end of a write that lacks a sector, if it has whole records. It is kept, in case that it
   * was damage.
   */
  readonly torn: { readonly name: string; readonly bytes: Buffer } | null;
}

export class LogReplay {
  readonly #options: LogReplayOptions;
  readonly #unusable: readonly Zxid[];
  readonly #digest: SnapshotDigest | null;
  /** Last zxid in the tree. */
  #last: Zxid;
  /**
   * Up to this zxid, the tree may already contain effects of txns that were not replayed yet.
   * Without a digest it is unknown, and this is the largest number.
   */
  readonly #fuzzyUpTo: Zxid;
  /** Txns after this one are returned instead of applied. */
  readonly #applyUpTo: Zxid;
  readonly #beyond: LoggedTxn[] = [];
  #digestDiffers = false;
  #count = 0;
  /**
   * End of the valid records in the last file that has any. The file is cut there even if nothing
   * follows, because that syncs it: the last process may have died between a write and its sync.
   */
  #tail: { file: LogFile; length: number } | null = null;
  #torn: Replayed["torn"] = null;
  /** A file without a header. It is harmless only if nothing was written after it. */
  #headless: LogFile | null = null;

  constructor(options: LogReplayOptions) {
    this.#options = options;
    this.#unusable = options.unusable.map(({ zxid }) => zxid);
    this.#last = options.database.lastProcessedZxid;
    // Replay would never reach a digest that is older than the snapshot's name; Java ignores it
    // too.
    this.#digest =
      options.digest !== null && options.digest.zxid >= this.#last ? options.digest : null;
    this.#fuzzyUpTo = this.#digest?.zxid ?? (Number.MAX_SAFE_INTEGER as Zxid);
    const { committed } = options;
    // A snapshot without a digest came from a leader. If this server knows of a later commit, it
    // has served since then and has every txn that such a snapshot can contain.
    const showsUpTo = this.#digest?.zxid ?? this.#last + 1;
    const knowsEnd = committed !== null && committed >= showsUpTo;
    this.#applyUpTo = knowsEnd ? committed : (Number.MAX_SAFE_INTEGER as Zxid);
    options.database.exact = this.#last >= this.#fuzzyUpTo;
  }

  /** @throws DamageError */
  *run(): Job<Replayed> {
    if (this.#digest?.zxid === this.#last) this.#compareDigest(this.#digest.digest, this.#last);
    yield* this.#readLogs();
    return this.#result();
  }

  *#readLogs(): Job {
    const { disk, logs } = this.#options;
    const limit = this.#options.limit ?? Number.POSITIVE_INFINITY;
    for (const file of logsFrom(logs, (this.#last + 1) as Zxid)) {
      const log = new LogCursor(disk, file);
      while (yield* log.read()) {
        while (log.next()) {
          if (log.zxid > limit) {
            this.#tail = { file, length: log.offset };
            return;
          }
          this.#record(log);
        }
      }
      const { end } = log;
      if (file.zxid <= this.#last) this.#tail = end;
      if (this.#last >= limit) return;
      if (end.headless) this.#headless = file;
      if (!end.exact) this.#judge(log, yield* log.tail());
    }
  }

  #record(log: LogCursor): void {
    const { zxid, file, offset } = log;
    const { database } = this.#options;
    // The snapshot already contains this txn.
    if (this.#count === 0 && zxid <= this.#last) return;
    const skipsTxns = zxid !== this.#last + 1 && log.previous > this.#last;
    if (skipsTxns || !follows(this.#last, zxid) || leapsOver(this.#unusable, this.#last, zxid)) {
      const message =
        `log/${file.name} continues with ${formatZxid(zxid)} at offset ${offset} after ` +
        `${formatZxid(this.#last)}: txns are missing or out of order.`;
      throw damageIn(file, offset, "LOG_GAP", message);
    }
    if (this.#headless !== null) throw lostHeader(this.#headless);
    let txn: Txn;
    const { entry } = log;
    try {
      txn = decodeTxn(entry);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      const message =
        `Txn ${formatZxid(zxid)} in log/${file.name} at offset ${offset} cannot be read: ` +
        `${messageOf(error)}`;
      throw damageIn(file, offset, "BAD_TXN", message);
    }
    this.#last = zxid;
    this.#count += 1;
    if (zxid > this.#applyUpTo) return void this.#beyond.push({ zxid, entry: Buffer.from(entry) });
    database.exact = zxid >= this.#fuzzyUpTo;
    database.apply(txn);
    this.#checkDigest(txn);
    this.#options.replayed(txn, entry);
  }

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
   * difference is only reported, once.
   */
  #compareDigest(digest: SnapshotDigest["digest"], zxid: Zxid): void {
    if (this.#digestDiffers || this.#options.database.agreesWith(digest)) return;
    this.#digestDiffers = true;
    const message =
      "The tree differs from what the digest in the log or snapshot says. " +
      "Compare this server's data with the others'.";
    this.#options.logger({
      level: "error",
      message,
      data: { code: "DIGEST_MISMATCH", zxid: formatZxid(zxid) },
    });
  }

  #judge(log: LogCursor, tail: Buffer | null): void {
    const { file, length, headless } = log.end;
    const last = formatZxid(this.#last);
    if (tail?.length === 0 && !headless) return;
    const isPrefix =
      tail !== null && (headless ? isTornHeader(tail) : judgeTail(tail, this.#last) === "torn");
    if (
      tail === null ||
      !(isPrefix || (this.#mayBeLastWrite(log, tail) && lacksSector(tail, length)))
    ) {
      if (headless) {
        throw damageIn(file, 0, "BAD_LOG_HEADER", `log/${file.name} does not start with ZKLG.`);
      }
      const message =
        `log/${file.name} is damaged at offset ${length}, after ${last}, ` +
        "where a complete record is expected: what follows may have been acknowledged.";
      throw new DamageError({
        code: "CORRUPT_RECORD",
        message,
        advice: wayOut(last),
        file: `log/${file.name}`,
        offset: length,
      });
    }
    if (!isPrefix && holdsRecord(tail, this.#last)) {
      this.#torn = { name: `torn-${file.name}-${length}`, bytes: tail };
    }
    const message =
      `log/${file.name} ends inside a write at offset ${length}, after ${last}: ` +
      `${tail.length} bytes that were never acknowledged.`;
    const data = {
      code: "TORN_RECORD",
      file: `log/${file.name}`,
      offset: length,
      bytes: tail.length,
    };
    this.#options.logger({ level: "warn", message, data });
  }

  /**
   * A write is synced before the next log begins, and before a snapshot that shows its txns gets
   * its name.
   */
  #mayBeLastWrite(
    { end: { file, lastZxid, headless }, previous }: LogCursor,
    tail: Buffer,
  ): boolean {
    if (this.#options.mark > this.#last) return false;
    // Apache keeps no mark, so whole records in its log may all be acknowledged. The zeros can be a
    // node's data.
    if (!headless && previous === ZERO_ZXID && holdsRecord(tail, this.#last)) return false;
    const isInSnapshot =
      (lastZxid < this.#last && file.zxid <= this.#last) || this.#last < (this.#digest?.zxid ?? 0);
    return file === this.#options.logs.at(-1) && !isInSnapshot;
  }

  #result(): Replayed {
    const { logs, limit, unusable } = this.#options;
    const lost = unusable.find(({ zxid }) => zxid > this.#last);
    if (lost !== undefined) throw lostSnapshot(lost, formatZxid(this.#last));
    if (this.#headless !== null && this.#headless.zxid <= this.#last) {
      throw lostHeader(this.#headless);
    }
    const cuts: Cut[] = [];
    // Newest first. These files contain only txns after the limit, or none, and the next log file
    // may need the same name.
    for (const log of logs.toReversed()) {
      if (log.zxid > this.#last) cuts.push({ kind: "removeLog", file: log.name });
    }
    const tail = this.#tail;
    if (tail !== null && tail.file.zxid <= this.#last) {
      cuts.push({ kind: "truncateLog", file: tail.file.name, length: tail.length });
    }
    if (limit !== null && this.#last < limit) {
      const data = {
        code: "TRUNC_BEYOND_LOG",
        asked: formatZxid(limit),
        last: formatZxid(this.#last),
      };
      this.#options.logger({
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
        "The snapshot shows parts of txns that the log has lost; " +
        "they come back when this server synchronizes.";
      this.#options.logger({ level: "warn", message, data });
    }
    return { lastZxid: this.#last, cuts, beyond: this.#beyond, torn: this.#torn };
  }
}

function damageIn({ name }: LogFile, offset: number, code: string, message: string): DamageError {
  return new DamageError({ code, message, file: `log/${name}`, offset });
}

function lostHeader(file: LogFile): DamageError {
  const message =
    `log/${file.name} has no header, though its txns were written: ` +
    "later ones are in the log or in the snapshot.";
  return damageIn(file, 0, "BAD_LOG_HEADER", message);
}

/**
 * A snapshot gets its name only when it is complete, so a crash does not explain an unusable one.
 */
function lostSnapshot({ name }: SnapshotFile, last: string): DamageError {
  const message = `snap/${name} cannot be used, and the log ends before it, at ${last}.`;
  return new DamageError({
    code: "SNAPSHOT_LOST",
    message,
    advice: wayOut(last),
    file: `snap/${name}`,
    offset: 0,
  });
}

/**
 * Whether the txn that one of these snapshots is named after is missing between two records. A
 * snapshot that a server takes itself is named after a txn in its log. The txns before a snapshot
 * received from a leader (SNAP) were never logged here; the log may continue with the first txn of
 * a later epoch and look complete.
 */
export function leapsOver(snapshots: readonly Zxid[], last: Zxid, zxid: Zxid): boolean {
  return snapshots.some((snapshot) => snapshot > last && snapshot < zxid);
}
