/**
 * Copies a data directory in passes while its server is running. The copy is a valid data directory
 * itself: it has the snapshots, and logs with the same records. Each pass finds the last copied
 * record in the source by comparing bytes. A copy can therefore be continued after any
 * interruption, and from another server of the ensemble. Txns that the ensemble has discarded are
 * also removed from the copy, and the history of a different ensemble is refused.
 */
import { formatZxid, NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Logger } from "../../common/io/environment.ts";
import { TXN_HEADER_BYTES } from "../../common/protocol/txn.ts";
import {
  type LogFile,
  logName,
  logsFrom,
  type SnapshotFile,
} from "../../server/persistence/file-names.ts";
import {
  follows,
  LOG_HEADER_BYTES,
  logHeader,
  putRecord,
  RECORD_HEAD_BYTES,
  RECORD_OVERHEAD_BYTES,
} from "../../server/persistence/log/log-format.ts";
import { leapsOver } from "../../server/persistence/log/log-replay.ts";
import type { DataDirectory, LoggedEntry } from "./data-directory.ts";
import { done, read, write } from "./disk-calls.ts";
import { Refusal } from "./refusal.ts";
import { setAsideAfter } from "./set-aside.ts";
import { copySnapshot } from "./snapshot-copy.ts";

/** Position of the last copied record in the source. */
interface Place {
  readonly file: string;
  /** Offset of its entry. */
  readonly offset: number;
  readonly length: number;
  readonly mark: Buffer;
}

export interface BackupOptions {
  readonly source: DataDirectory;
  readonly target: DataDirectory;
  /** Where to keep what the ensemble has given up after a txn. */
  readonly aside: (after: Zxid) => DataDirectory;
  readonly logger: Logger;
}

export interface PassResult {
  readonly txns: number;
  readonly snapshots: readonly string[];
  /**
   * The last txn of the copy; NO_ZXID if there is nothing to copy yet, or the source is behind the
   * copy.
   */
  readonly lastZxid: Zxid;
}

export class Backup {
  readonly #source: DataDirectory;
  readonly #target: DataDirectory;
  readonly #aside: (after: Zxid) => DataDirectory;
  readonly #logger: Logger;
  #place: Place | null = null;
  /** The last txn or snapshot of the copy, which the next record must follow. */
  #last: Zxid = NO_ZXID;
  /** Whether the last txn of the copy is known to be part of the source's history. */
  #joined = false;
  /** The log of the copy that is being written. */
  #log: { readonly name: string; readonly of: string; length: number } | null = null;
  /** Incomplete snapshots that were reported. */
  readonly #unusable = new Set<string>();

  constructor({ source, target, aside, logger }: BackupOptions) {
    this.#source = source;
    this.#target = target;
    this.#aside = aside;
    this.#logger = logger;
  }

  /**
   * Copies new data and makes it durable.
   * @throws Refusal if source and copy do not fit together, or a disk fails; the
   * next pass may succeed
   */
  async pass(): Promise<PassResult> {
    try {
      // A snapshot appears only after all txns that it shows are in the log, so the snapshots
      // listed here can be copied after the log.
      const snapshots = await this.#source.snapshots();
      const logs = await this.#source.logs();
      if (!(await this.#isInPlace(logs))) await this.#findPlace(logs, snapshots);
      if (this.#last === NO_ZXID) return { txns: 0, snapshots: [], lastZxid: NO_ZXID };
      const txns = await this.#copyTxns(logs, snapshots);
      return { txns, snapshots: await this.#copySnapshots(snapshots), lastZxid: this.#last };
    } catch (error) {
      this.#place = null;
      throw error;
    }
  }

  async #isInPlace(logs: readonly LogFile[]): Promise<boolean> {
    const place = this.#place;
    if (place === null || !logs.some(({ name }) => name === place.file)) return false;
    const { file, offset, mark } = place;
    return mark.equals(await read(this.#source.disk, "log", file, offset, mark.length));
  }

  /** Compares the newest records of both sides. */
  async #findPlace(logs: readonly LogFile[], snapshots: readonly SnapshotFile[]): Promise<void> {
    this.#place = null;
    this.#log = null;
    this.#joined = true;
    this.#last = await this.#target.lastZxid();
    if (this.#last === NO_ZXID) return this.#begin(snapshots);
    for (const log of (await this.#target.logs()).reverse()) {
      const { common, next, place } = await this.#compare(log, logsFrom(logs, log.zxid));
      if (common === NO_ZXID) continue;
      this.#place = place;
      if (common === this.#last) return;
      if (next !== NO_ZXID) return this.#forgetAfter(common, snapshots);
      // The copy may come from another server that was ahead; this one can still catch up.
      const data = {
        code: "SOURCE_BEHIND",
        source: formatZxid(common),
        copy: formatZxid(this.#last),
      };
      this.#logger({
        level: "info",
        message:
          "The source has fewer txns than the copy, which waits until the source has caught up.",
        data,
      });
      this.#place = null;
      this.#last = NO_ZXID;
      return;
    }
    await this.#joinWithoutTxns(logs, snapshots);
  }

  /** Source and copy have no txn in common. */
  async #joinWithoutTxns(
    logs: readonly LogFile[],
    snapshots: readonly SnapshotFile[],
  ): Promise<void> {
    let oldest = NO_ZXID;
    await this.#source.walk(logs, ({ zxid }) => {
      oldest = zxid;
      return false;
    });
    const copied = new Set((await this.#target.snapshots()).map(({ name }) => name));
    const common = snapshots.find(({ name }) => copied.has(name))?.zxid ?? NO_ZXID;
    if (common === this.#last) return;
    if (common !== NO_ZXID && oldest !== NO_ZXID && follows(common, oldest)) {
      // Every ensemble begins with the same snapshot.0, so this one did not write the copy.
      if (common === 0) throw anotherHistory(oldest);
      return this.#forgetAfter(common, snapshots);
    }
    this.#joined = false;
    if (oldest > this.#last || snapshots.some(({ zxid }) => zxid > this.#last)) return;
    throw anotherHistory(this.#last);
  }

  /**
   * The newest txn that a log of the copy and these logs of the source have in common, and the next
   * one in the source.
   */
  async #compare(
    log: LogFile,
    logs: readonly LogFile[],
  ): Promise<{ common: Zxid; next: Zxid; place: Place | null }> {
    const marks = new Map<Zxid, Buffer>();
    const [end] = await this.#target.walk(
      [log],
      ({ zxid, entry }) => marks.set(zxid, markOf(entry)).size > 0,
    );
    // The copy was interrupted in the middle of a record.
    if (end !== undefined && !end.exact) {
      await done((cut) => this.#target.disk.truncate("log", log.name, end.length, cut));
    }
    let last: LoggedEntry | null = null;
    let next = NO_ZXID;
    await this.#source.walk(logs, (logged) => {
      const mark = marks.get(logged.zxid);
      const isCommon = mark?.equals(markOf(logged.entry)) === true;
      // Two leaders of an ensemble never assign the same zxid, so the histories differ.
      if (mark !== undefined && !isCommon) throw anotherHistory(logged.zxid);
      if (isCommon) last = logged;
      next = isCommon ? NO_ZXID : logged.zxid;
      return next === NO_ZXID || (last === null && next <= this.#last);
    });
    return last === null
      ? { common: NO_ZXID, next, place: null }
      : { common: (last as LoggedEntry).zxid, next, place: placeOf(last) };
  }

  /**
   * Normally these txns were logged only by a leader that then died. But the ensemble may also have
   * lost data, so they are kept in a separate file.
   */
  async #forgetAfter(zxid: Zxid, snapshots: readonly SnapshotFile[]): Promise<void> {
    const files = await setAsideAfter(this.#target, zxid, this.#aside(zxid));
    const data = { code: "COPY_CUT", after: formatZxid(zxid), last: formatZxid(this.#last), files };
    const message =
      "The ensemble continued without the last txns of the copy, so they are set aside. " +
      "This may happen only to txns that were never acknowledged.";
    this.#logger({ level: "warn", message, data });
    const { disk } = this.#target;
    const oldest = snapshots.at(-1)?.zxid ?? zxid;
    for (const { name, zxid: at } of await this.#target.snapshots()) {
      // A snapshot that was written at that time may contain parts of these txns; its server has
      // then removed it.
      if (at > oldest && !snapshots.some((file) => file.name === name)) {
        await done((gone) => disk.remove("snap", name, gone));
      }
    }
    this.#last = zxid;
  }

  /** An empty copy starts with the oldest snapshot. */
  async #begin(snapshots: readonly SnapshotFile[]): Promise<void> {
    for (const file of snapshots.toReversed()) {
      if (!(await this.#copySnapshot(file))) continue;
      this.#last = file.zxid;
      return;
    }
  }

  async #copyTxns(logs: readonly LogFile[], snapshots: readonly SnapshotFile[]): Promise<number> {
    const place = this.#place;
    const next =
      place === null
        ? logsFrom(logs, (this.#last + 1) as Zxid)
        : logs.slice(logs.findIndex(({ name }) => name === place.file));
    const from = place === null ? 0 : place.offset + place.length + 1;
    let count = 0;
    for await (const batch of this.#source.batches(next, from)) {
      let gathered: LoggedEntry[] = [];
      for (const logged of batch) {
        const { zxid, file } = logged;
        if (zxid <= this.#last) continue;
        if (!this.#isNext(logged, snapshots)) {
          await this.#append(gathered);
          gathered = [];
          if (!(await this.#bridge(logged, snapshots))) return count;
          if (zxid <= this.#last) continue;
        }
        if (gathered.length > 0 && gathered[0]!.file !== file) {
          await this.#append(gathered);
          gathered = [];
        }
        gathered.push(logged);
        this.#last = zxid;
        count++;
      }
      await this.#append(gathered);
    }
    return count;
  }

  #isNext({ zxid, previous }: LoggedEntry, snapshots: readonly SnapshotFile[]): boolean {
    const known = snapshots.map((file) => file.zxid);
    return (
      this.#joined &&
      previous <= this.#last &&
      follows(this.#last, zxid) &&
      !leapsOver(known, this.#last, zxid)
    );
  }

  /**
   * Txns before `zxid` are missing: the server received them as a snapshot from its leader, or
   * removed them before they were copied. A snapshot can bridge the gap.
   */
  async #bridge(
    { zxid, previous }: LoggedEntry,
    snapshots: readonly SnapshotFile[],
  ): Promise<boolean> {
    for (const file of snapshots.toReversed()) {
      const leads =
        file.zxid > this.#last &&
        (file.zxid >= zxid || (file.zxid >= previous && follows(file.zxid, zxid)));
      if (!leads || !(await this.#copySnapshot(file))) continue;
      const data = { code: "COPY_GAP", after: formatZxid(this.#last), upTo: formatZxid(file.zxid) };
      this.#logger({
        level: "warn",
        message: "Txns are missing in the source: the copy continues from a snapshot.",
        data,
      });
      this.#last = file.zxid;
      this.#log = null;
      this.#joined = true;
      return true;
    }
    const data = { code: "COPY_WAITS", after: formatZxid(this.#last), next: formatZxid(zxid) };
    this.#logger({
      level: "warn",
      message: "Txns are missing in the source: the copy waits for its next snapshot.",
      data,
    });
    return false;
  }

  /** Appends txns from one log of the source. */
  async #append(txns: readonly LoggedEntry[]): Promise<void> {
    const [first] = txns;
    if (first === undefined) return;
    const begins = this.#log === null || this.#log.of !== first.file.name;
    const log = begins ? { name: logName(first.zxid), of: first.file.name, length: 0 } : this.#log!;
    const bytes = recordsOf(txns, begins);
    await write(this.#target.disk, "log", log.name, log.length, bytes);
    log.length += bytes.length;
    this.#log = log;
    this.#place = placeOf(txns.at(-1)!);
  }

  async #copySnapshots(snapshots: readonly SnapshotFile[]): Promise<readonly string[]> {
    const copies = await this.#target.snapshots();
    const oldest = copies.at(-1)?.zxid ?? NO_ZXID;
    const copied: string[] = [];
    for (const file of snapshots.toReversed()) {
      const isNew =
        file.zxid > oldest &&
        file.zxid <= this.#last &&
        !copies.some(({ name }) => name === file.name);
      if (isNew && (await this.#copySnapshot(file))) copied.push(file.name);
    }
    return copied;
  }

  async #copySnapshot(file: SnapshotFile): Promise<boolean> {
    const known = `${file.name} ${file.size}`;
    if (this.#unusable.has(known)) return false;
    if (await copySnapshot(this.#source.disk, this.#target.disk, file)) return true;
    this.#unusable.add(known);
    const data = { code: "SNAPSHOT_SKIPPED", file: file.name };
    this.#logger({
      level: "warn",
      message: `${file.name} of the source is incomplete and is not copied.`,
      data,
    });
    return false;
  }
}

function recordsOf(txns: readonly LoggedEntry[], withHeader: boolean): Buffer {
  const size = txns.reduce((sum, { entry }) => sum + entry.length + RECORD_OVERHEAD_BYTES, 0);
  const bytes = Buffer.allocUnsafeSlow(size + (withHeader ? LOG_HEADER_BYTES : 0));
  let at = withHeader ? logHeader(txns[0]!.previous).copy(bytes) : 0;
  for (const { entry } of txns) at = putRecord(bytes, at, entry);
  return bytes;
}

function anotherHistory(zxid: Zxid): Refusal {
  return new Refusal(
    `The source's history is not the one that was copied: they differ at ${formatZxid(zxid)}. ` +
      "Is it another ensemble? Choose an empty directory for its copy.",
  );
}

/** Session, cxid, zxid and time, which together identify a txn. */
function markOf(entry: Buffer): Buffer {
  return Buffer.from(entry.subarray(0, TXN_HEADER_BYTES));
}

function placeOf({ file, offset, entry }: LoggedEntry): Place {
  return {
    file: file.name,
    offset: offset + RECORD_HEAD_BYTES,
    length: entry.length,
    mark: markOf(entry),
  };
}
