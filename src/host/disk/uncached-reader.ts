/**
 * Reads data that is needed only once without using the page cache. The cache would allocate and clear a new page for
 * every 4 KB of a log's padding, of which a start reads 64 MB (15 to 45 ms on a virtual machine, instead of 1 to 3).
 */
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { BLOCK_BYTES, giveMemory, MEMORY_BYTES, takeMemory, wholeBlocks } from "./aligned-memory.ts";

/** Maximum length of a read at any offset. */
export const MAX_READ_BYTES = MEMORY_BYTES - BLOCK_BYTES;

export class PassingReader {
  readonly #handle: FileHandle;
  readonly #memory: Buffer;
  #busy = false;

  private constructor(handle: FileHandle, memory: Buffer) {
    this.#handle = handle;
    this.#memory = memory;
  }

  /** null if it is not supported by the system or file system, or not possible at present. */
  static async open(path: string): Promise<PassingReader | null> {
    if (process.platform !== "linux") return null;
    const memory = takeMemory();
    if (memory === null) return null;
    try {
      return new PassingReader(await open(path, constants.O_RDONLY | constants.O_DIRECT), memory);
    } catch {
      giveMemory(memory);
      return null;
    }
  }

  /**
   * Returns fewer bytes than `length` only at the end of the file. They are valid until the next read; those at the end
   * of the file remain valid. null: the read failed, and the file must be read in the normal way, which also reports
   * any error.
   */
  async read(offset: number, length: number): Promise<Buffer | null> {
    this.#busy = true;
    try {
      return await this.#read(offset, length);
    } catch {
      return null;
    } finally {
      this.#busy = false;
    }
  }

  async #read(offset: number, length: number): Promise<Buffer> {
    const memory = this.#memory;
    const skipped = offset % BLOCK_BYTES;
    const wanted = wholeBlocks(skipped + length);
    let used = 0;
    while (used < wanted) {
      const { bytesRead } = await this.#handle.read(memory, used, wanted - used, offset - skipped + used);
      used += bytesRead;
      // A partial block is the end of the file.
      if (bytesRead === 0 || used % BLOCK_BYTES !== 0) break;
    }
    const bytes = memory.subarray(skipped, Math.max(skipped, Math.min(used, skipped + length)));
    return bytes.length === length ? bytes : Buffer.from(bytes);
  }

  async close(): Promise<void> {
    // If a read is in progress, it still writes to this memory.
    if (!this.#busy) giveMemory(this.#memory);
    await this.#handle.close();
  }
}
