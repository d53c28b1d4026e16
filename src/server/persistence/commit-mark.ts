/**
 * The last txn that is known to be committed and durable in this server's log. No leader truncates
 * it, so a log that ends earlier is damaged, even if its end looks like an incomplete write
 * (decision 14). A server that restarts without a quorum shows no later txns to read-only clients.
 * If the mark is old, lost or damaged, less is known.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";
import { type Job, remove, wait, write } from "./job.ts";

export const COMMIT_MARK_FILE = "lastCommitted";
const BYTES = 34;
/**
 * A write for every group would cost a busy ensemble a third more CPU time, and one with light load
 * a tenth. So a token bucket of size `burst` allows one in `everyMs`. While later txns are under
 * way, writes are `apartMs` apart.
 */
const IN_ENSEMBLE = { everyMs: 100, burst: 500, apartMs: 10 };
/** A standalone server only needs the mark to tell damage from a torn write. */
const ALONE = { everyMs: 200, burst: 25, apartMs: 200 };

/** NO_ZXID if the file is incomplete. */
export function markIn(bytes: Buffer): Zxid {
  const [, text] = /^([0-9a-f]{16}) \1\n$/.exec(bytes.toString("latin1")) ?? [];
  return text === undefined ? NO_ZXID : (Number.parseInt(text, 16) as Zxid);
}

export class CommitMark {
  readonly #disk: DiskClient;
  readonly #rate: typeof ALONE;
  #read: Zxid = NO_ZXID;
  #written: Zxid = NO_ZXID;
  #busy = false;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #allowedFromMs = Number.NEGATIVE_INFINITY;

  constructor(disk: DiskClient, { isStandalone = false } = {}) {
    this.#disk = disk;
    this.#rate = isStandalone ? ALONE : IN_ENSEMBLE;
  }

  /** As it was last read or written; NO_ZXID if unknown. */
  get zxid(): Zxid {
    return Math.max(this.#read, this.#written) as Zxid;
  }

  /** Puts a token into the bucket if it is empty. */
  allow(nowMs: number): void {
    this.#allowedFromMs = Math.min(this.#allowedFromMs, nowMs);
  }

  /**
   * Not synced. It may do nothing, so it must be called again later. `isLast`: no later txn is
   * under way.
   */
  write(zxid: Zxid, isLast: boolean, clock: Pick<Environment, "monotonicMs">): void {
    if (this.#busy || zxid <= this.#written) return;
    const { everyMs, burst, apartMs } = this.#rate;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#allowedFromMs || (!isLast && nowMs < this.#writtenMs + apartMs)) return;
    this.#writtenMs = nowMs;
    this.#allowedFromMs = Math.max(this.#allowedFromMs, nowMs - burst * everyMs) + everyMs;
    this.#busy = true;
    this.#written = zxid;
    const text = zxid.toString(16).padStart(16, "0");
    // Written twice, so that an incomplete write can be detected.
    const bytes = [Buffer.from(`${text} ${text}\n`)];
    this.#disk.write("snap", COMMIT_MARK_FILE, 0, bytes, { sync: false }, () => {
      this.#busy = false;
    });
  }

  /**
   * The mark may be the only sign of damage, which a power failure must not erase once it has been
   * seen.
   */
  *sync(): Job {
    if (this.zxid !== NO_ZXID) {
      yield* write(this.#disk, "snap", COMMIT_MARK_FILE, 0, [], {
        sync: true,
        retryOnFullDisk: true,
      });
    }
  }

  /** The file is set aside or removed. */
  forget(): void {
    this.#read = NO_ZXID;
    this.#written = NO_ZXID;
  }

  /**
   * To be run before the log is cut after `zxid`. A master that lags behind this server may ask for
   * that.
   */
  *lowerTo(zxid: Zxid): Job {
    if (this.zxid <= zxid) return;
    this.forget();
    yield* remove(this.#disk, "snap", COMMIT_MARK_FILE);
  }

  /** A file that cannot be read says nothing. */
  *load(): Job<Zxid> {
    const bytes = yield* wait<Buffer>((resume) =>
      this.#disk.read("snap", COMMIT_MARK_FILE, 0, BYTES, (_, found) => resume(null, found)),
    );
    this.#read = markIn(bytes);
    return this.zxid;
  }
}
