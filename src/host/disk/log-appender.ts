/**
 * Appends groups of txns to a log file on Linux. The file is opened with O_DSYNC, so each group
 * takes one call in libuv's thread pool, and is durable when that call returns.
 *
 * If the file system allows it, the page cache is bypassed (O_DIRECT). Logs are rarely read soon,
 * and the cache would need a new page for every 4 KB. On a virtual machine, the host often has to
 * find and clear this memory first, which took more time than the rest of the write.
 */
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { type Done, NOTHING_WRITTEN, sizeOf, withoutFirst, writeAll } from "./gathering-write.ts";

// ---- memory that is aligned to disk blocks, as O_DIRECT requires

/** A multiple of every disk's block size, used as the alignment of memory. */
const BLOCK_BYTES = 4096;

/**
 * Room for the largest group, since each part of one would cost a sync. Pages that are never used
 * cost nothing.
 */
const MEMORY_BYTES = 16 * 2 ** 20 + 2 ** 16;

/**
 * WebAssembly memory starts at a page boundary, unlike a Buffer. It is used only for that; no code
 * is compiled.
 */
declare const WebAssembly: {
  readonly Memory: new (size: {
    readonly initial: number;
    readonly maximum: number;
  }) => { readonly buffer: ArrayBuffer };
};
const WEB_ASSEMBLY_PAGE_BYTES = 65_536;

/** Memory that closed appenders have returned for reuse. */
const idleMemory: Buffer[] = [];

/**
 * If the address space is limited (`ulimit -v`), V8 runs garbage collections for seconds before the
 * allocation fails, so it is tried only once.
 */
let memoryRefused = false;

/**
 * Returns aligned memory, or null if none is available. Usually one log replaces another, so there
 * is hardly ever more than one such buffer.
 */
function takeMemory(): Buffer | null {
  const idle = idleMemory.pop();
  if (idle !== undefined) return idle;
  if (memoryRefused) return null;

  const initial = MEMORY_BYTES / WEB_ASSEMBLY_PAGE_BYTES;
  try {
    return Buffer.from(new WebAssembly.Memory({ initial, maximum: initial }).buffer);
  } catch {
    memoryRefused = true;
    return null;
  }
}

/** Returns memory for reuse; it must not be accessed afterwards. */
function releaseMemory(memory: Buffer): void {
  idleMemory.push(memory);
}

function roundUpToBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

// ---- the appenders

export interface LogAppender {
  /** Whether this many bytes can be appended at this offset. */
  canAppend(offset: number, length: number): boolean;
  /**
   * Calls `done` when the bytes are durable. Until then, `parts` must not change, and no other
   * append may begin.
   */
  append(parts: readonly Buffer[], offset: number, done: Done): void;
  close(): Promise<void>;
}

/** What is known about the file when an appender is opened. */
export interface LogFile {
  readonly path: string;
  /** Must be open for reading and writing. */
  readonly handle: FileHandle;
  /** Offset from which the file contains only zeros; infinity if unknown. */
  readonly end: number;
  /** Size of the file including the zeros; 0 if unknown. */
  readonly size: number;
}

/** Returns null if no appender can be opened. The log is then written and synced in two calls. */
export async function openAppender(log: LogFile): Promise<LogAppender | null> {
  // On other systems, O_DSYNC may not be enough: macOS needs F_FULLFSYNC.
  if (process.platform !== "linux") return null;

  try {
    const direct = await openDirect(log);
    if (direct !== null) return direct;

    return new CachedAppender(await open(log.path, constants.O_WRONLY | constants.O_DSYNC));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const lacksDescriptors = code === "EMFILE" || code === "ENFILE";
    if (lacksDescriptors) return null;
    throw error;
  }
}

/** Writes through the page cache. */
class CachedAppender implements LogAppender {
  readonly #handle: FileHandle;

  constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  canAppend(): boolean {
    return true;
  }

  append(parts: readonly Buffer[], offset: number, done: Done): void {
    writeAll(this.#handle.fd, parts, offset, done);
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/**
 * When a small group needs a new block, this many bytes of zeros are written after it. The
 * following groups then find their blocks allocated, and the file system need not update its
 * metadata before they are durable. For larger groups, the zeros would cost more than that saves.
 */
const ALLOCATE_AHEAD_BYTES = 256 * 1024;
const MAX_SMALL_GROUP_BYTES = ALLOCATE_AHEAD_BYTES / 4;

/** Returns null if the file cannot be written without the page cache. */
async function openDirect({ path, handle, end, size }: LogFile): Promise<LogAppender | null> {
  // Whole blocks are written, so the block at the end must lie within the preallocated size.
  if (roundUpToBlocks(end + 1) > size) return null;

  const memory = takeMemory();
  if (memory === null) return null;

  let direct: FileHandle | null = null;
  try {
    direct = await open(path, constants.O_WRONLY | constants.O_DSYNC | constants.O_DIRECT);
    const appender = new DirectAppender(direct, memory, end, size);
    await appender.begin(handle);
    return appender;
  } catch {
    // The file system does not support this. A problem of the disk itself will also show when the
    // next group is written.
    releaseMemory(memory);
    await direct?.close();
    return null;
  }
}

/**
 * Writes whole blocks from aligned memory. The last block of a group is written again with the next
 * group, as the page cache would do, so its used part is kept at the beginning of the memory.
 */
class DirectAppender implements LogAppender {
  readonly #handle: FileHandle;
  readonly #memory: Buffer;

  /** The preallocated size of the file. */
  readonly #size: number;

  /** Where the records in the file end. */
  #end: number;

  /** The offset up to which blocks are known to be allocated. */
  #allocatedEnd = 0;

  #isWriting = false;

  constructor(handle: FileHandle, memory: Buffer, end: number, size: number) {
    this.#handle = handle;
    this.#memory = memory;
    this.#end = end;
    this.#size = size;
  }

  /** Reads the last block and writes it back unchanged, to check that direct writes work. */
  async begin(log: FileHandle): Promise<void> {
    const memory = this.#memory;
    const keptBytes = this.#end % BLOCK_BYTES;
    const blockOffset = this.#end - keptBytes;

    memory.fill(0, 0, BLOCK_BYTES);
    const { bytesRead } = await log.read(memory, 0, keptBytes, blockOffset);
    if (bytesRead !== keptBytes) throw NOTHING_WRITTEN;

    const { bytesWritten } = await this.#handle.write(memory, 0, BLOCK_BYTES, blockOffset);
    if (bytesWritten !== BLOCK_BYTES) throw NOTHING_WRITTEN;
  }

  canAppend(offset: number, length: number): boolean {
    return offset === this.#end && roundUpToBlocks(offset + length) <= this.#size;
  }

  append(parts: readonly Buffer[], _offset: number, done: Done): void {
    this.#isWriting = true;
    this.#appendParts(parts, done);
  }

  async close(): Promise<void> {
    // If a write is in progress, it still reads this memory.
    if (!this.#isWriting) releaseMemory(this.#memory);
    await this.#handle.close();
  }

  /** Appends as many bytes as fit into the aligned memory, and then the rest. */
  #appendParts(parts: readonly Buffer[], done: Done): void {
    const size = sizeOf(parts);
    const memory = this.#memory;
    const keptBytes = this.#end % BLOCK_BYTES;
    const blockOffset = this.#end - keptBytes;

    // The new bytes go behind those that the last block already has.
    let usedBytes = keptBytes;
    for (const part of parts) usedBytes += part.copy(memory, usedBytes);
    const copiedBytes = usedBytes - keptBytes;

    // Zeros fill the last block, and after a small group also the blocks that are allocated ahead.
    let length = roundUpToBlocks(usedBytes);
    if (size <= MAX_SMALL_GROUP_BYTES && blockOffset + length > this.#allocatedEnd) {
      const lastBlockEnd = this.#size - (this.#size % BLOCK_BYTES);
      length = Math.min(length + ALLOCATE_AHEAD_BYTES, lastBlockEnd - blockOffset);
      this.#allocatedEnd = blockOffset + length;
    }
    memory.fill(0, usedBytes, length);

    writeAll(this.#handle.fd, [memory.subarray(0, length)], blockOffset, (error) => {
      if (error === null) {
        // The used part of the last block moves to the front, for the next write.
        this.#end += copiedBytes;
        memory.copyWithin(0, usedBytes - (usedBytes % BLOCK_BYTES), usedBytes);

        if (copiedBytes < size) {
          this.#appendParts(withoutFirst(parts, copiedBytes), done);
          return;
        }
      }

      this.#isWriting = false;
      done(error);
    });
  }
}
