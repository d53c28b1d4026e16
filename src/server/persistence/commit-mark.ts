/**
 * The commit mark is the file `lastCommitted`. It names the last txn that is known to be both
 * committed and durable in this server's log (decision 14). It has two uses after a restart:
 *
 * - No leader truncates that txn, so a log that ends earlier is damaged, even if its end looks like
 *   an interrupted write.
 * - A server without a quorum shows no later txns to read-only clients.
 *
 * Nothing waits for the mark to be written. If it is old, lost or damaged, the server only knows
 * less.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { type Job, readOrEmpty, remove, write } from "./job.ts";

export const COMMIT_MARK_FILE = "lastCommitted";

/** The zxid twice, with 16 hexadecimal digits each, a blank between them, and a newline. */
const FILE_BYTES = 34;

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

const ENSEMBLE_RATE: RateLimit = { refillMs: 100, burst: 500, minIntervalMs: 10 };

/** A standalone server needs the mark only to tell damage from a torn write. */
const STANDALONE_RATE: RateLimit = { refillMs: 200, burst: 25, minIntervalMs: 200 };

/** The zxid in the content of the file; NO_ZXID if the file is incomplete or damaged. */
export function parseCommitMark(bytes: Buffer): Zxid {
  const [, text] = /^([0-9a-f]{16}) \1\n$/.exec(bytes.toString("latin1")) ?? [];
  return text === undefined ? NO_ZXID : (Number.parseInt(text, 16) as Zxid);
}

export class CommitMark {
  readonly #disk: DiskClient;
  readonly #rate: RateLimit;
  #readZxid: Zxid = NO_ZXID;
  #writtenZxid: Zxid = NO_ZXID;
  #isWriting = false;
  #lastWriteMs = Number.NEGATIVE_INFINITY;

  /** The state of the token bucket: it is empty until this time. */
  #nextTokenMs = Number.NEGATIVE_INFINITY;

  constructor(disk: DiskClient, { isStandalone = false } = {}) {
    this.#disk = disk;
    this.#rate = isStandalone ? STANDALONE_RATE : ENSEMBLE_RATE;
  }

  /** The mark as it was last read or written; NO_ZXID if it is unknown. */
  get zxid(): Zxid {
    return Math.max(this.#readZxid, this.#writtenZxid) as Zxid;
  }

  /** Reads the file. If that fails, the mark stays unknown. */
  *load(): Job<Zxid> {
    const bytes = yield* readOrEmpty(this.#disk, "snap", COMMIT_MARK_FILE, FILE_BYTES);
    this.#readZxid = parseCommitMark(bytes);

    return this.zxid;
  }

  /**
   * Writes the mark without a sync. It does nothing if the rate limit forbids the write or another
   * one is under way, so it must be called again later.
   * @param isLastTxn whether no later txn is under way
   */
  write(zxid: Zxid, isLastTxn: boolean, clock: Pick<Environment, "monotonicMs">): void {
    if (this.#isWriting || zxid <= this.#writtenZxid) return;

    const { refillMs, burst, minIntervalMs } = this.#rate;
    const nowMs = clock.monotonicMs();
    const isTooSoon = !isLastTxn && nowMs < this.#lastWriteMs + minIntervalMs;
    if (nowMs < this.#nextTokenMs || isTooSoon) return;

    this.#lastWriteMs = nowMs;
    this.#nextTokenMs = Math.max(this.#nextTokenMs, nowMs - burst * refillMs) + refillMs;
    this.#isWriting = true;
    this.#writtenZxid = zxid;

    // The zxid is written twice, so that an incomplete write can be detected.
    const text = zxid.toString(16).padStart(16, "0");
    const bytes = [Buffer.from(`${text} ${text}\n`)];
    this.#disk.write("snap", COMMIT_MARK_FILE, 0, bytes, { sync: false }, () => {
      this.#isWriting = false;
    });
  }

  /** Lets the next write pass the rate limit, so that the mark does not lag for long. */
  allowWrite(nowMs: number): void {
    this.#nextTokenMs = Math.min(this.#nextTokenMs, nowMs);
  }

  /** Makes the file durable as it is. */
  *sync(): Job {
    if (this.zxid === NO_ZXID) return;

    const options = { sync: true, retryOnFullDisk: true };
    yield* write(this.#disk, "snap", COMMIT_MARK_FILE, 0, [], options);
  }

  /** To be called when the file is set aside or removed. */
  forget(): void {
    this.#readZxid = NO_ZXID;
    this.#writtenZxid = NO_ZXID;
  }

  /**
   * Removes the mark if it is beyond `zxid`. To be run before the log is cut there, which can
   * happen to an observer: a follower that serves it in place of the leader may lag behind it.
   */
  *lowerTo(zxid: Zxid): Job {
    if (this.zxid <= zxid) return;

    this.forget();
    yield* remove(this.#disk, "snap", COMMIT_MARK_FILE);
  }
}
