/**
 * The commit mark is the file `lastCommitted`. It names the last txn that is known to be both
 * committed and durable in this server's log (docs/design/repair.md). It has two uses after a
 * restart:
 *
 * - A committed txn is never removed from a log. So a log that ends before this one is damaged,
 *   even if its end looks like an interrupted write.
 * - A server without a quorum shows no later txns to read-only clients.
 *
 * Nothing waits for the mark to be written. If it is old, lost or damaged, the server only knows
 * less. A history that begins empty gets an empty file at once. So a log without this file has come
 * from elsewhere, and any of its txns may be committed.
 *
 * A backup of a running server copies the mark at another moment than the log, so the mark may be
 * ahead of a log that is not damaged. Two things keep such a backup usable. The mark lies beside
 * the logs, so a snapshot of their volume has both of one moment. And it says when it was written,
 * so it does not vouch for files that were created later, which must be copies. A copy that
 * overwrites an existing file is not recognized, and counts as damaged if it is shorter.
 *
 * If the logs have a volume of their own, the mark is lost with it. So a member also keeps a copy
 * beside its snapshots. The copy vouches for no file. It only tells a damaged server what it had.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { logsOf, type StoredFile, snapshotsOf } from "./file-names.ts";
import { type Job, readOrEmpty, remove, write } from "./job.ts";

export const COMMIT_MARK_FILE = "lastCommitted";
export const COMMIT_MARK_COPY = "lastCommitted.copy";

/**
 * The file has two lines. The first has the zxid, the second the time of the write in ms since 1970
 * and whether the server was stopping. Each number is written twice, with 16 hexadecimal digits, so
 * that an incomplete write can be detected. Earlier versions wrote only the first line.
 */
const ZXID_LINE = /^([0-9a-f]{16}) \1\n/;
const TIME_LINE = /\n([0-9a-f]{16}) \1 (running|stopped)\n$/;
const FILE_BYTES = 76;

/**
 * A token bucket that limits the writes of the mark. A write for every group of txns would cost a
 * busy ensemble a third more CPU time, and one with light load a tenth.
 */
interface RateLimit {
  /** The bucket gains one token in this time. */
  readonly refillMs: number;
  /** The bucket holds this many tokens. */
  readonly burst: number;
  /** The least time between two writes while later txns are under way. */
  readonly minIntervalMs: number;
}

type Clock = Pick<Environment, "monotonicMs" | "wallMs">;

const ENSEMBLE_RATE: RateLimit = { refillMs: 100, burst: 500, minIntervalMs: 10 };

/** For a mark that matters only after damage: that of a standalone server, and the copy. */
const SLOW_RATE: RateLimit = { refillMs: 200, burst: 25, minIntervalMs: 200 };

/** The zxid in the content of the file; NO_ZXID if the file is incomplete or damaged. */
export function parseCommitMark(bytes: Buffer): Zxid {
  const [, text] = ZXID_LINE.exec(bytes.toString("latin1")) ?? [];
  return text === undefined ? NO_ZXID : (Number.parseInt(text, 16) as Zxid);
}

function encode(zxid: Zxid, wallMs: number, state: "running" | "stopped"): Buffer {
  const twice = (value: number): string => {
    const digits = value.toString(16).padStart(16, "0");
    return `${digits} ${digits}`;
  };
  return Buffer.from(`${twice(zxid)}\n${twice(Math.ceil(wallMs))} ${state}\n`);
}

/**
 * Marks the end of the files that `zoetrope backup` has made durable. The mark is that of a stopped
 * server and older than any file, so it vouches for them wherever they are copied.
 */
export function* markCopy(disk: DiskClient, zxid: Zxid): Job {
  yield* write(disk, "log", COMMIT_MARK_FILE, 0, [encode(zxid, 0, "stopped")], { sync: true });
}

export function isCommitMark({ name }: StoredFile): boolean {
  return name === COMMIT_MARK_FILE;
}

/** The listings of a server's two directories. */
export interface HistoryFiles {
  readonly logFiles: readonly StoredFile[];
  readonly snapFiles: readonly StoredFile[];
}

/** Whether the mark with this content has been written for these files, and not for others. */
function vouchesFor(content: Buffer, { logFiles, snapFiles }: HistoryFiles): boolean {
  const [, time, state] = TIME_LINE.exec(content.toString("latin1")) ?? [];
  if (time === undefined) return true;

  const writtenMs = Number.parseInt(time, 16);
  const isCopy = (file: StoredFile | undefined): boolean => arrivedMs(file) > writtenMs;

  // The files of a stopped server do not change. If the mark has been copied with them, the copied
  // log must be as long as the original.
  const mark = logFiles.find(isCommitMark);
  if (state === "stopped" && isCopy(mark)) return true;

  // A backup brings its snapshots along. If one is older than the mark, these are the files of the
  // mark's own server, whatever has happened to the log.
  const snapshots = snapshotsOf(snapFiles);
  if (!snapshots.every(isCopy)) return true;

  // The holder is the log that should have the marked txn, or else the newest snapshot. Its
  // original existed when the mark was written, so a later file is a copy, which may be shorter.
  const zxid = parseCommitMark(content);
  const holder = logsOf(logFiles).findLast((log) => log.zxid <= zxid) ?? snapshots[0];

  // Without times of birth, a new owner makes all files look like copies that have kept their
  // mtime. The log of such a copy is short only if it was last modified before the mark.
  const isModified = (file: StoredFile | undefined): boolean => (file?.modifiedMs ?? 0) > writtenMs;
  if (!holder?.createdMs && isModified(holder) && !snapshots.every(isModified)) return true;

  return !isCopy(holder);
}

/** When the file came into its directory. Without its time of birth, the latest possible time. */
function arrivedMs(file: StoredFile | undefined): number {
  return file?.createdMs || (file?.changedMs ?? 0);
}

/** The zxid in the copy of the mark; NO_ZXID if it cannot be read. */
export function* readMarkCopy(disk: DiskClient): Job<Zxid> {
  return parseCommitMark(yield* readOrEmpty(disk, "snap", COMMIT_MARK_COPY, FILE_BYTES));
}

export class CommitMark {
  readonly #disk: DiskClient;
  readonly #area: "snap" | "log";
  readonly #file: string;
  readonly #rate: RateLimit;
  #readZxid: Zxid = NO_ZXID;
  #writtenZxid: Zxid = NO_ZXID;
  #isWriting = false;
  #isMissing = false;
  #lastWriteMs = Number.NEGATIVE_INFINITY;

  /**
   * The least time that the next mark may name. If the clock is set back, the server's own files
   * must not seem to be later than their mark.
   */
  #earliestWallMs = 0;

  /** The state of the token bucket: it is empty until this time. */
  #nextTokenMs = Number.NEGATIVE_INFINITY;

  constructor(disk: DiskClient, { isStandalone = false, isCopy = false } = {}) {
    this.#disk = disk;
    this.#area = isCopy ? "snap" : "log";
    this.#file = isCopy ? COMMIT_MARK_COPY : COMMIT_MARK_FILE;
    this.#rate = isStandalone || isCopy ? SLOW_RATE : ENSEMBLE_RATE;
  }

  /** The mark as it was last read or written; NO_ZXID if it is unknown. */
  get zxid(): Zxid {
    return Math.max(this.#readZxid, this.#writtenZxid) as Zxid;
  }

  /** Whether there is no such file. */
  get isMissing(): boolean {
    return this.#isMissing;
  }

  /**
   * Reads the file. If that fails, the mark stays unknown.
   * @returns the txn that these files must reach. If the file does not vouch for them, that is only
   * what this process has marked itself, and so NO_ZXID at a start.
   */
  *load(files: HistoryFiles): Job<Zxid> {
    const { logFiles, snapFiles } = files;
    for (const file of [...logsOf(logFiles), ...snapshotsOf(snapFiles)]) {
      this.#earliestWallMs = Math.max(this.#earliestWallMs, arrivedMs(file));
    }

    // Earlier builds kept the mark beside the snapshots.
    this.#isMissing = !logFiles.some(isCommitMark);
    if (this.#isMissing && !snapFiles.some(isCommitMark)) return this.zxid;

    const area = this.#isMissing ? "snap" : this.#area;
    const content = yield* readOrEmpty(this.#disk, area, this.#file, FILE_BYTES);
    this.#readZxid = parseCommitMark(content);

    return vouchesFor(content, files) ? this.zxid : this.#writtenZxid;
  }

  /** Creates an empty file if there is none. If that fails, the first mark will create it. */
  create(): void {
    if (!this.#isMissing) return;

    this.#isMissing = false;
    this.#disk.write(this.#area, this.#file, 0, [], { sync: true }, () => {});
  }

  /**
   * Writes the mark. It does nothing if the rate limit forbids the write or another one is under
   * way, so it must be called again later.
   * @param isLastTxn whether no later txn is under way
   */
  write(zxid: Zxid, isLastTxn: boolean, clock: Clock): void {
    if (this.#isWriting || zxid <= this.#writtenZxid) return;

    const { refillMs, burst, minIntervalMs } = this.#rate;
    const nowMs = clock.monotonicMs();
    const isTooSoon = !isLastTxn && nowMs < this.#lastWriteMs + minIntervalMs;
    if (nowMs < this.#nextTokenMs || isTooSoon) return;

    this.#lastWriteMs = nowMs;
    this.#nextTokenMs = Math.max(this.#nextTokenMs, nowMs - burst * refillMs) + refillMs;
    this.#isWriting = true;
    this.#writtenZxid = zxid;

    // Only a new file is synced, so that a power failure does not make the logs look like a copy.
    const sync = this.#isMissing;
    this.#isMissing = false;

    const bytes = [encode(zxid, this.#wallMs(clock), "running")];
    this.#disk.write(this.#area, this.#file, 0, bytes, { sync }, () => {
      this.#isWriting = false;
    });
  }

  /** Writes the last mark of a server that stops, whatever the rate limit says. */
  writeLast(zxid: Zxid, clock: Clock): void {
    this.#writtenZxid = zxid;

    const bytes = [encode(zxid, this.#wallMs(clock), "stopped")];
    this.#disk.write(this.#area, this.#file, 0, bytes, { sync: false }, () => {});
  }

  #wallMs(clock: Clock): number {
    this.#earliestWallMs = Math.max(this.#earliestWallMs, clock.wallMs());
    return this.#earliestWallMs;
  }

  /** Lets the next write pass the rate limit, so that the mark does not lag for long. */
  allowWrite(nowMs: number): void {
    this.#nextTokenMs = Math.min(this.#nextTokenMs, nowMs);
  }

  /** Makes the file durable as it is. */
  *sync(): Job {
    if (this.zxid === NO_ZXID || this.#isMissing) return;

    const options = { sync: true, retryOnFullDisk: true };
    yield* write(this.#disk, this.#area, this.#file, 0, [], options);
  }

  /** To be called when the file is set aside or removed. */
  forget(): void {
    this.#readZxid = NO_ZXID;
    this.#writtenZxid = NO_ZXID;
    this.#isMissing = true;
  }

  /**
   * Removes the mark if it is beyond `zxid`. To be run before the log is cut there, which can
   * happen to an observer if its observer master is Apache's, and lags behind it.
   */
  *lowerTo(zxid: Zxid): Job {
    if (this.zxid <= zxid) return;

    this.forget();
    yield* remove(this.#disk, this.#area, this.#file);
  }
}
