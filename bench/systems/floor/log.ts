/** The floor's txns: in memory until they are applied, and with checksums in a synced file. */
import { constants, openSync, write, writeFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { Output } from "./link.ts";

/** The file is a ring of allocated blocks, so that no write waits for the file system's journal. */
const FILE_BYTES = 128 * 2 ** 20;

/** Both are more than any load of the bench has in progress. */
const MEMORY_BYTES = 160 * 2 ** 20;
const MAX_TXNS = 2 ** 16;

const CHECKSUM_BYTES = 4;

export class Log {
  /** A ring of the latest txns. A txn is the frame of its request. */
  readonly memory = Buffer.allocUnsafeSlow(MEMORY_BYTES);

  readonly #file: number;
  readonly #onDurable: (zxid: number) => void;
  readonly #offsets = new Int32Array(MAX_TXNS);
  #lastZxid = 0;
  #memoryAt = 0;
  #fileAt = 0;

  /** The txns for the next write, and the memory for the one after it; null during a write. */
  #group = new Output();
  #spare: Output | null = new Output();

  constructor(path: string, onDurable: (zxid: number) => void) {
    writeFileSync(path, Buffer.alloc(FILE_BYTES), { flush: true });
    this.#file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
    this.#onDurable = onDurable;
  }

  /** Adds the next txn, and returns its copy in `memory`. */
  append(bytes: Buffer, start: number, end: number): Buffer {
    const at = this.#memoryAt + end - start > MEMORY_BYTES ? 0 : this.#memoryAt;
    this.#memoryAt = at + bytes.copy(this.memory, at, start, end);
    this.#offsets[++this.#lastZxid % MAX_TXNS] = at;

    const txn = this.memory.subarray(at, this.#memoryAt);
    const checksumAt = this.#group.reserve(CHECKSUM_BYTES);
    this.#group.bytes.writeUInt32BE(crc32(txn), checksumAt);
    this.#group.append(txn);
    return txn;
  }

  /** Where this txn begins in `memory`. */
  offsetOf(zxid: number): number {
    return this.#offsets[zxid % MAX_TXNS]!;
  }

  /** Writes all new txns together, unless a write is under way. */
  flush(): void {
    const group = this.#group;
    if (this.#spare === null || group.length === 0) return;

    this.#group = this.#spare;
    this.#spare = null;
    const zxid = this.#lastZxid;
    const at = this.#fileAt + group.length > FILE_BYTES ? 0 : this.#fileAt;
    this.#fileAt = at + group.length;

    write(this.#file, group.bytes, 0, group.length, at, (error) => {
      if (error) throw error;

      group.length = 0;
      this.#spare = group;
      this.#onDurable(zxid);
    });
  }
}
