/**
 * The last txn that is known to be committed and durable in this server's log. No leader truncates it, so a log that
 * ends earlier is damaged, even if its end looks like an incomplete write (decision 14). A server that restarts without
 * a quorum shows no later txns to read-only clients. If the mark is old, lost or damaged, less is known.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { Environment } from "../../common/io/environment.ts";
import type { DiskClient } from "./disk-client.ts";

export const COMMIT_MARK_FILE = "lastCommitted";
const BYTES = 34;
/**
 * A write for every group would cost a busy ensemble a third more CPU time. So there is one in this time on average.
 * Unused ones are saved up to the second limit, for the moments when all txns are committed.
 */
const EVERY_MS = 10;
const SAVED_MS = 5000;

export class CommitMark {
  readonly #disk: DiskClient;
  #written: Zxid = NO_ZXID;
  #busy = false;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #allowedFromMs = Number.NEGATIVE_INFINITY;

  constructor(disk: DiskClient) {
    this.#disk = disk;
  }

  /** Not synced. It may do nothing, so it must be called again later. `isLast`: no later txn is under way. */
  write(zxid: Zxid, isLast: boolean, clock: Pick<Environment, "monotonicMs">): void {
    if (this.#busy || zxid <= this.#written) return;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#allowedFromMs || (!isLast && nowMs < this.#writtenMs + EVERY_MS)) return;
    this.#writtenMs = nowMs;
    this.#allowedFromMs = Math.max(this.#allowedFromMs, nowMs - SAVED_MS) + EVERY_MS;
    this.#busy = true;
    this.#written = zxid;
    const text = zxid.toString(16).padStart(16, "0");
    // Written twice, so that an incomplete write can be detected.
    const bytes = [Buffer.from(`${text} ${text}\n`)];
    this.#disk.write("snap", COMMIT_MARK_FILE, 0, bytes, { sync: false }, () => {
      this.#busy = false;
    });
  }

  /** The file is set aside with the history that it describes. */
  forget(): void {
    this.#written = NO_ZXID;
  }

  /** `listed`: the file names in the directory. The result is NO_ZXID if unknown. */
  read(listed: ReadonlySet<string>, done: (zxid: Zxid) => void): void {
    if (!listed.has(COMMIT_MARK_FILE)) return done(this.#written);
    this.#disk.read("snap", COMMIT_MARK_FILE, 0, BYTES, (failure, bytes) => {
      const [, first, second] = /^([0-9a-f]{16}) ([0-9a-f]{16})\n$/.exec(bytes.toString("latin1")) ?? [];
      const found = failure === null && first !== undefined && first === second ? Number.parseInt(first, 16) : NO_ZXID;
      done(Math.max(found, this.#written) as Zxid);
    });
  }
}
