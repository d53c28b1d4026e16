/**
 * The part of the log that is known to be committed, for a server that restarts without a quorum
 * (readonlymode.enabled). Later txns in the log may be truncated by a new leader, so no client may read them. If the
 * mark is old, lost or damaged, the server only shows less.
 */
import { NO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import type { DiskClient } from "./disk-client.ts";

const FILE = "lastCommitted";
const BYTES = 34;

export class CommitMark {
  readonly #disk: DiskClient;
  #written: Zxid = NO_ZXID;
  #busy = false;

  constructor(disk: DiskClient) {
    this.#disk = disk;
  }

  /** Not synced, because nothing depends on the latest value. */
  write(zxid: Zxid): void {
    if (this.#busy || zxid <= this.#written) return;
    this.#busy = true;
    this.#written = zxid;
    const text = zxid.toString(16).padStart(16, "0");
    // Written twice, so that an incomplete write can be detected.
    const bytes = [Buffer.from(`${text} ${text}\n`)];
    this.#disk.write("snap", FILE, 0, bytes, { sync: false }, () => {
      this.#busy = false;
    });
  }

  /** `listed`: the file names in the directory. The result is NO_ZXID if unknown. */
  read(listed: ReadonlySet<string>, done: (zxid: Zxid) => void): void {
    if (!listed.has(FILE)) return done(this.#written);
    this.#disk.read("snap", FILE, 0, BYTES, (failure, bytes) => {
      const [, first, second] = /^([0-9a-f]{16}) ([0-9a-f]{16})\n$/.exec(bytes.toString("latin1")) ?? [];
      const found = failure === null && first !== undefined && first === second ? Number.parseInt(first, 16) : NO_ZXID;
      done(Math.max(found, this.#written) as Zxid);
    });
  }
}
