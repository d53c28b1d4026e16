/**
 * The disk: performs storage's effects with node:fs in libuv's thread pool, so that the event loop
 * never waits. Effects on one file run in order, effects on different files concurrently, so a
 * snapshot does not delay the log.
 */
import { constants } from "node:fs";
import { type FileHandle, mkdir, open, readdir, rename, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import type { DiskArea, DiskEffect, DiskInput } from "../../common/io/disk-io.ts";
import { deflate, GunzipReader } from "./gzip.ts";
import { type LogAppender, openAppender } from "./log-appender.ts";

export type DiskDirs = Readonly<Record<DiskArea, string>>;

/** The directories in which Apache ZooKeeper stores its files, below dataDir and dataLogDir. */
export function diskDirs(dataDir: string, dataLogDir: string): DiskDirs {
  return { data: dataDir, snap: join(dataDir, "version-2"), log: join(dataLogDir, "version-2") };
}

/** Permissions of what is created, before the umask. */
export interface Modes {
  readonly file: number;
  readonly directory: number;
}

/**
 * The directory keeps other users out. If the operator has made it, the files are as readable as
 * Apache ZooKeeper's.
 */
export const SERVER_MODES: Modes = { file: 0o644, directory: 0o750 };
export const OWNER_ONLY: Modes = { file: 0o600, directory: 0o700 };

/**
 * Maximum number of open files that no effect is using: the log, a snapshot being written, and
 * files being read.
 */
const MAX_IDLE_FILES = 16;
const READ_AHEAD_FROM_BYTES = 256 * 1024;

interface OpenFile {
  readonly handle: FileHandle;
  readonly writable: boolean;
  /** null until the file is synced for the second time. */
  appender: LogAppender | null;
  /** Whether all writes so far were synced. */
  synced: boolean;
  /** Offset from which the file contains only zeros; infinity if unknown. */
  end: number;
  /** Preallocated size in bytes; 0 if not preallocated. */
  size: number;
  /** The chunk that the reader is expected to ask for next. */
  ahead?:
    | { readonly offset: number; readonly length: number; readonly bytes: Promise<Buffer> }
    | undefined;
}

type Answer = Omit<Extract<DiskInput, { type: "DISK_DONE" }>, "type" | "id">;
type EffectOf<T extends DiskEffect["type"]> = Extract<DiskEffect, { type: T }>;

const NOTHING: Answer = {};

export class NodeDisk {
  readonly #dirs: DiskDirs;
  readonly #modes: Modes;
  readonly #deliver: (input: DiskInput) => void;
  /** Pending effects by file; the first of each is being performed. */
  readonly #lanes = new Map<string, DiskEffect[]>();
  /** Least recently used first. */
  readonly #files = new Map<string, OpenFile>();
  /** Files created here whose directory entries have not been synced yet. */
  readonly #unnamed = new Set<string>();
  /** Compressed files that are being read. */
  readonly #gunzipped = new Map<string, GunzipReader>();
  readonly #whenIdle: (() => void)[] = [];

  constructor(dirs: DiskDirs, deliver: (input: DiskInput) => void, modes: Modes = SERVER_MODES) {
    this.#dirs = dirs;
    this.#modes = modes;
    this.#deliver = deliver;
  }

  perform(effect: DiskEffect): void {
    const path = this.#pathOf(effect);
    const lane = this.#lanes.get(path);
    if (lane !== undefined) {
      lane.push(effect);
      return;
    }
    const started = [effect];
    this.#lanes.set(path, started);
    this.#start(path, started, effect);
  }

  /**
   * Waits for all effects and closes the files. Only then may somebody else use the directories.
   */
  async close(): Promise<void> {
    if (this.#lanes.size > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
    for (const path of [...this.#files.keys(), ...this.#gunzipped.keys()]) {
      await this.#closeFile(path);
    }
  }

  #start(path: string, lane: DiskEffect[], effect: DiskEffect): void {
    const file = this.#files.get(path);
    if (
      effect.type === "disk.write" &&
      effect.sync &&
      effect.size === undefined &&
      file !== undefined
    ) {
      const { appender, synced } = file;
      const [bytes, ...more] = effect.bytes;
      if (appender !== null && synced && bytes !== undefined && more.length === 0) {
        const { id, offset } = effect;
        if (appender.takes(offset, bytes.length)) {
          return this.#append(path, lane, file, appender, id, bytes, offset);
        }
      }
    }
    void this.#run(path, lane, effect);
  }

  async #run(path: string, lane: DiskEffect[], effect: DiskEffect): Promise<void> {
    const input = await this.#answer(path, effect);
    await this.#closeIdleFiles();
    this.#done(path, lane, input);
  }

  /** Appends a group to the log. Every acknowledged write waits for this, so it avoids promises. */
  #append(
    path: string,
    lane: DiskEffect[],
    file: OpenFile,
    appender: LogAppender,
    id: number,
    bytes: Buffer,
    offset: number,
  ): void {
    file.end = Math.max(file.end, offset + bytes.length);
    appender.append(bytes, offset, (error) => {
      this.#done(path, lane, error === null ? { type: "DISK_DONE", id } : failed(id, error));
    });
  }

  #done(path: string, lane: DiskEffect[], input: DiskInput): void {
    lane.shift();
    const next = lane[0];
    // An empty queue is removed before the result is delivered, since the receiver may immediately
    // add the next effect.
    if (next === undefined) this.#lanes.delete(path);
    this.#deliver(input);
    if (next !== undefined) {
      this.#start(path, lane, next);
    } else if (this.#whenIdle.length > 0 && this.#lanes.size === 0) {
      for (const idle of this.#whenIdle.splice(0)) idle();
    }
  }

  async #answer(path: string, effect: DiskEffect): Promise<DiskInput> {
    try {
      return { type: "DISK_DONE", id: effect.id, ...(await this.#perform(path, effect)) };
    } catch (error) {
      return failed(effect.id, error as NodeJS.ErrnoException);
    }
  }

  async #perform(path: string, effect: DiskEffect): Promise<Answer> {
    switch (effect.type) {
      case "disk.list":
        await mkdir(path, { recursive: true, mode: this.#modes.directory });
        return { files: await listFiles(path) };
      case "disk.read":
        return effect.gunzip ? this.#gunzip(path, effect) : this.#read(path, effect);
      case "disk.deflate":
        return { bytes: await deflate(effect.bytes, effect.level) };
      case "disk.write":
        return this.#write(path, effect);
      case "disk.rename": {
        const to = join(this.#dirs[effect.area], effect.to);
        await this.#closeFile(path);
        await this.#closeFile(to);
        this.#unnamed.delete(path);
        await rename(path, to);
        await syncDirectory(this.#dirs[effect.area]);
        return NOTHING;
      }
      case "disk.remove":
        await this.#closeFile(path);
        this.#unnamed.delete(path);
        await unlinkIfThere(path);
        await syncDirectory(this.#dirs[effect.area]);
        return NOTHING;
      case "disk.truncate": {
        const file = await this.#open(path, true);
        await file.appender?.close();
        file.appender = null;
        file.end = Number.POSITIVE_INFINITY;
        file.size = 0;
        await file.handle.truncate(effect.length);
        await file.handle.sync();
        // A process that was killed may have left the name of its last log unsynced.
        await syncDirectory(this.#dirs[effect.area]);
        return NOTHING;
      }
    }
  }

  async #read(path: string, { offset, length, area }: EffectOf<"disk.read">): Promise<Answer> {
    const file = await this.#open(path, false);
    const { handle, ahead } = file;
    file.ahead = undefined;
    const isAhead = ahead?.offset === offset && ahead.length === length;
    const bytes = await (isAhead ? ahead.bytes : readAll(handle, offset, length));
    // The thread pool reads on while the server parses. Unlike a log, a snapshot does not change
    // meanwhile.
    if (
      area === "snap" &&
      length >= READ_AHEAD_FROM_BYTES &&
      bytes.length === length &&
      !file.writable
    ) {
      file.ahead = {
        offset: offset + length,
        length,
        bytes: readAll(handle, offset + length, length),
      };
      file.ahead.bytes.catch(() => {});
    }
    // At the end of the file it is closed, because the reader has read everything and the name may
    // soon refer to another file.
    if (bytes.length < length && this.#files.get(path)?.writable === false) {
      await this.#closeFile(path);
    }
    return { bytes };
  }

  async #gunzip(path: string, { offset, length }: EffectOf<"disk.read">): Promise<Answer> {
    if (offset === 0) {
      await this.#closeFile(path);
      this.#gunzipped.set(path, new GunzipReader(path));
    }
    const reader = this.#gunzipped.get(path);
    if (reader?.offset !== offset) {
      throw Object.assign(new Error("the file was removed meanwhile"), { code: "ENOENT" });
    }
    const bytes = await reader.read(length);
    if (bytes.length < length) await this.#closeFile(path);
    return { bytes };
  }

  async #write(
    path: string,
    { offset, bytes, size, sync, area }: EffectOf<"disk.write">,
  ): Promise<Answer> {
    const file = await this.#open(path, true);
    const { handle } = file;
    const again = file.synced;
    const beyond = offset >= file.end;
    file.synced = false;
    file.end = Math.max(file.end, offset + sizeOf(bytes));
    if (size !== undefined && (await handle.stat()).size < size) {
      await handle.truncate(size);
      file.size = size;
    }
    await writeAll(handle, bytes, offset);
    if (!sync) return NOTHING;
    await handle.datasync();
    // If this fails for lack of space, the retry must sync the directory.
    if (this.#unnamed.has(path)) await syncDirectory(this.#dirs[area]);
    this.#unnamed.delete(path);
    file.synced = true;
    // Two consecutive synced writes indicate a log, for which an appender is opened. It is replaced
    // if the log has grown beyond it or was overwritten.
    if (again && (file.appender === null || !beyond || !file.appender.takes(file.end, 1))) {
      const { appender } = file;
      file.appender = null;
      await appender?.close();
      // Opening costs a sync, which is wasted if the next such write extends the file again.
      if (size === undefined || file.end + sizeOf(bytes) <= size) {
        file.appender = await openAppender({ path, ...file });
      }
    }
    return NOTHING;
  }

  async #open(path: string, writable: boolean): Promise<OpenFile> {
    const known = this.#files.get(path);
    if (known !== undefined && (known.writable || !writable)) {
      this.#files.delete(path);
      this.#files.set(path, known);
      return known;
    }
    if (known !== undefined) await this.#closeFile(path);
    const file = writable
      ? await this.#openForWriting(path)
      : openFile(await open(path, constants.O_RDONLY), false, Number.POSITIVE_INFINITY);
    this.#files.set(path, file);
    return file;
  }

  async #openForWriting(path: string): Promise<OpenFile> {
    try {
      const handle = await open(
        path,
        constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
        this.#modes.file,
      );
      this.#unnamed.add(path);
      return openFile(handle, true, 0);
    } catch (error) {
      if (!isErrno(error, "EEXIST")) throw error;
      return openFile(await open(path, constants.O_RDWR), true, Number.POSITIVE_INFINITY);
    }
  }

  async #closeFile(path: string): Promise<void> {
    this.#gunzipped.get(path)?.close();
    this.#gunzipped.delete(path);
    const file = this.#files.get(path);
    if (file === undefined) return;
    this.#files.delete(path);
    await file.appender?.close();
    await file.handle.close();
  }

  async #closeIdleFiles(): Promise<void> {
    if (this.#files.size <= MAX_IDLE_FILES) return;
    for (const path of [...this.#files.keys()]) {
      if (this.#files.size <= MAX_IDLE_FILES) return;
      if (!this.#lanes.has(path)) await this.#closeFile(path);
    }
  }

  #pathOf(effect: DiskEffect): string {
    const dir = this.#dirs[effect.area];
    if (effect.type === "disk.list") return dir;
    return join(dir, effect.type === "disk.rename" ? effect.from : effect.file);
  }
}

async function listFiles(dir: string): Promise<{ name: string; size: number }[]> {
  const files: { name: string; size: number }[] = [];
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (!entry.isFile()) continue;
    try {
      files.push({ name: entry.name, size: (await stat(join(dir, entry.name))).size });
    } catch (error) {
      // The file was removed in the meantime.
      if (!isErrno(error, "ENOENT")) throw error;
    }
  }
  return files;
}

function openFile(handle: FileHandle, writable: boolean, end: number): OpenFile {
  return { handle, writable, appender: null, synced: false, end, size: 0 };
}

function sizeOf(bytes: readonly Buffer[]): number {
  let size = 0;
  for (const part of bytes) size += part.length;
  return size;
}

const NOTHING_WRITTEN = Object.assign(new Error("nothing was written"), { code: "EIO" });

function failed(id: number, { code, message }: NodeJS.ErrnoException): DiskInput {
  return { type: "DISK_FAILED", id, code: code ?? "EIO", message };
}

async function readAll(handle: FileHandle, offset: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length);
  let used = 0;
  while (used < length) {
    const { bytesRead } = await handle.read(bytes, used, length - used, offset + used);
    if (bytesRead === 0) break;
    used += bytesRead;
  }
  return bytes.subarray(0, used);
}

async function writeAll(
  handle: FileHandle,
  bytes: readonly Buffer[],
  offset: number,
): Promise<void> {
  let left: readonly Buffer[] = bytes.filter((part) => part.length > 0);
  let position = offset;
  while (left.length > 0) {
    const { bytesWritten } = await handle.writev(left, position);
    // A full disk first writes fewer bytes, then fails. If neither happens, an error prevents an
    // endless loop.
    if (bytesWritten === 0) throw NOTHING_WRITTEN;
    position += bytesWritten;
    left = withoutFirst(left, bytesWritten);
  }
}

function withoutFirst(bytes: readonly Buffer[], count: number): readonly Buffer[] {
  let left = count;
  for (const [index, part] of bytes.entries()) {
    if (left < part.length) return [part.subarray(left), ...bytes.slice(index + 1)];
    left -= part.length;
  }
  return [];
}

async function unlinkIfThere(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!isErrno(error, "ENOENT")) throw error;
  }
}

/**
 * Makes created, renamed and removed directory entries durable. Apache ZooKeeper does not do this.
 */
export async function syncDirectory(dir: string): Promise<void> {
  const handle = await open(dir, constants.O_RDONLY).catch(unlessUnsupported);
  try {
    await handle?.sync().catch(unlessUnsupported);
  } finally {
    await handle?.close();
  }
}

/**
 * Windows and some network file systems cannot sync a directory, and keep its entries in their own
 * way.
 */
function unlessUnsupported(error: unknown): undefined {
  if (!["EPERM", "EISDIR", "EINVAL", "ENOTSUP"].some((code) => isErrno(error, code))) throw error;
}

function isErrno(error: unknown, code: string): boolean {
  return (error as NodeJS.ErrnoException).code === code;
}
