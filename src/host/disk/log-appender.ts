/**
 * Appends to a log: each group takes one call in libuv's thread pool and is durable when the call
 * returns.
 *
 * The page cache is bypassed if the file system allows it. Logs are rarely read soon, and the cache
 * would need a new page for every 4 KB. On a virtual machine, the host often has to find and clear
 * this memory first, which took more time than the rest of the write.
 */
import { constants, write as writeAt } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";

// Memory aligned to disk blocks, for files that are written without the page cache (O_DIRECT).

/** A multiple of every disk's block size, used as the alignment of memory. */
const BLOCK_BYTES = 4096;
/**
 * Room for the largest group, since each part of one would cost a sync. Pages that are never used
 * cost nothing.
 */
const MEMORY_BYTES = 4 * 2 ** 20 + 2 ** 16;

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

/** Memory that was returned for reuse. */
const idleMemory: Buffer[] = [];
/**
 * If the address space is limited (`ulimit -v`), V8 runs garbage collections for seconds before the
 * allocation fails, so it is tried only once.
 */
let memoryRefused = false;

/**
 * Usually one log replaces another, so there is hardly ever more than one of these. Returns null if
 * the memory is not available.
 */
function takeMemory(): Buffer | null {
  const idle = idleMemory.pop();
  if (idle !== undefined || memoryRefused) return idle ?? null;
  const initial = MEMORY_BYTES / WEB_ASSEMBLY_PAGE_BYTES;
  try {
    return Buffer.from(new WebAssembly.Memory({ initial, maximum: initial }).buffer);
  } catch {
    memoryRefused = true;
    return null;
  }
}

/** Returns memory for reuse; it must not be accessed afterwards. */
function giveMemory(memory: Buffer): void {
  idleMemory.push(memory);
}

function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

type Done = (error: NodeJS.ErrnoException | null) => void;

export interface LogAppender {
  /** Whether this many bytes can be appended at this offset. */
  takes(offset: number, length: number): boolean;
  /** Only one call at a time. `bytes` must not change until `done` is called. */
  append(bytes: Buffer, offset: number, done: Done): void;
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

/**
 * Returns null if appending in this way is not possible on this system or at present. It uses
 * features of Linux; elsewhere, a sync may need another call (F_FULLFSYNC on macOS). If no file
 * descriptor is available, the log is written in the normal way.
 */
export async function openAppender(log: LogFile): Promise<LogAppender | null> {
  if (process.platform !== "linux") return null;
  try {
    return (
      (await openDirect(log)) ??
      new CachedAppender(await open(log.path, constants.O_WRONLY | constants.O_DSYNC))
    );
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EMFILE" || code === "ENFILE") return null;
    throw error;
  }
}

/** Writes through the page cache. */
class CachedAppender implements LogAppender {
  readonly #handle: FileHandle;

  constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  takes(): boolean {
    return true;
  }

  append(bytes: Buffer, offset: number, done: Done): void {
    writeAll(this.#handle.fd, bytes, 0, bytes.length, offset, done);
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/**
 * When a single small write needs a new block, this many bytes of zeros are written after it. The
 * following writes then find their blocks allocated, and the file system need not update its
 * journal before they are durable. Larger groups do not do this, since it would double the amount
 * of data.
 */
const AHEAD_BYTES = 256 * 1024;
const SMALL_GROUP_BYTES = BLOCK_BYTES;

async function openDirect({ path, handle, end, size }: LogFile): Promise<LogAppender | null> {
  if (wholeBlocks(end + 1) > size) return null;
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
    giveMemory(memory);
    await direct?.close();
    return null;
  }
}

/**
 * Writes whole blocks from aligned memory. The last block of a group is written again with the next
 * group, as the page cache would do, so its beginning is kept here.
 */
class DirectAppender implements LogAppender {
  readonly #handle: FileHandle;
  readonly #memory: Buffer;
  readonly #size: number;
  #end: number;
  /** Offset up to which blocks are known to be allocated. */
  #blocksEnd = 0;
  #busy = false;

  constructor(handle: FileHandle, memory: Buffer, end: number, size: number) {
    this.#handle = handle;
    this.#memory = memory;
    this.#end = end;
    this.#size = size;
  }

  /** Reads the last block and writes it back unchanged, to check that direct writes work. */
  async begin(log: FileHandle): Promise<void> {
    const memory = this.#memory;
    const kept = this.#end % BLOCK_BYTES;
    const from = this.#end - kept;
    memory.fill(0, 0, BLOCK_BYTES);
    const { bytesRead } = await log.read(memory, 0, kept, from);
    if (bytesRead !== kept) throw NOTHING_WRITTEN;
    const { bytesWritten } = await this.#handle.write(memory, 0, BLOCK_BYTES, from);
    if (bytesWritten !== BLOCK_BYTES) throw NOTHING_WRITTEN;
  }

  takes(offset: number, length: number): boolean {
    return offset === this.#end && wholeBlocks(offset + length) <= this.#size;
  }

  append(bytes: Buffer, _offset: number, done: Done): void {
    this.#busy = true;
    this.#append(bytes, 0, done);
  }

  async close(): Promise<void> {
    // If a write is in progress, it still reads this memory.
    if (!this.#busy) giveMemory(this.#memory);
    await this.#handle.close();
  }

  /** Appends `bytes` from `from` on, in parts that fit into the aligned memory. */
  #append(bytes: Buffer, from: number, done: Done): void {
    const memory = this.#memory;
    const kept = this.#end % BLOCK_BYTES;
    const used = Math.min(kept + bytes.length - from, MEMORY_BYTES);
    const to = from + used - kept;
    bytes.copy(memory, kept, from, to);
    const at = this.#end - kept;
    let length = wholeBlocks(used);
    if (bytes.length <= SMALL_GROUP_BYTES && at + length > this.#blocksEnd) {
      length = Math.min(length + AHEAD_BYTES, this.#size - (this.#size % BLOCK_BYTES) - at);
      this.#blocksEnd = at + length;
    }
    memory.fill(0, used, length);
    writeAll(this.#handle.fd, memory, 0, length, at, (error) => {
      if (error === null) {
        this.#end += used - kept;
        memory.copyWithin(0, used - (used % BLOCK_BYTES), used);
        if (to < bytes.length) return this.#append(bytes, to, done);
      }
      this.#busy = false;
      done(error);
    });
  }
}

const NOTHING_WRITTEN = Object.assign(new Error("nothing was written"), { code: "EIO" });

/**
 * A full disk first writes fewer bytes, then fails. If neither happens, an error prevents an
 * endless loop.
 */
function writeAll(
  fd: number,
  bytes: Buffer,
  from: number,
  to: number,
  offset: number,
  done: Done,
): void {
  writeAt(fd, bytes, from, to - from, offset, (error, written) => {
    if (error !== null) {
      done(error);
    } else if (written === 0) {
      done(NOTHING_WRITTEN);
    } else if (written < to - from) {
      writeAll(fd, bytes, from + written, to, offset + written, done);
    } else {
      done(null);
    }
  });
}
