/**
 * The real disk. It performs the file operations that the server emits as effects, and delivers
 * each result as an input. It uses node:fs in libuv's thread pool, so that the event loop never
 * waits.
 *
 * Effects on one file run in order. Effects on different files run concurrently, so a snapshot does
 * not delay the log. A file that turns out to be a log gets a `LogAppender`, which writes and syncs
 * a group of txns with a single system call.
 *
 * Operators remove and replace files while a server runs. A file that is removed keeps its space
 * for as long as it is open, so only the log that is being written stays open for more than a
 * second.
 */
import { constants } from "node:fs";
import { type FileHandle, open, rename, stat, unlink } from "node:fs/promises";
import { basename, dirname, join, resolve, sep } from "node:path";
import { promisify } from "node:util";
import type { DiskArea, DiskEffect, DiskInput } from "../../common/io/disk-io.ts";
import { COMMIT_MARK_COPY, COMMIT_MARK_FILE } from "../../server/persistence/commit-mark.ts";
import { isTemporary } from "../../server/persistence/file-names.ts";
import { SECRET_FILE } from "../../server/persistence/identity-file.ts";
import { createDirectory, syncDirectory } from "./directories.ts";
import { isErrno, listFiles } from "./directory-listing.ts";
import { sizeOf, writeAll } from "./gathering-write.ts";
import { deflate, GunzipReader } from "./gzip.ts";
import { type LogAppender, openAppender } from "./log-appender.ts";

/** The path of each directory that an effect can name. */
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
 * Logs and snapshots have the data of protected znodes and the hashes of passwords. A directory
 * that the server has not created may be open to all users, so each file keeps them out too.
 */
export const SERVER_MODES: Modes = { file: 0o640, directory: 0o750 };

export const OWNER_ONLY: Modes = { file: 0o600, directory: 0o700 };

/** If more files than this are open, those that no effect is using are closed. */
const MAX_IDLE_FILES = 16;

/** How often the files that need not stay open are closed. */
const SWEEP_MS = 1000;

/** Shorter reads are not taken as a sign that a snapshot is being loaded. */
const MIN_READ_AHEAD_BYTES = 256 * 1024;

interface OpenFile {
  readonly handle: FileHandle;
  readonly writable: boolean;
  /** null until two writes in a row have been synced. */
  appender: LogAppender | null;
  /** Whether all writes so far are durable. */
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

/** An effect that has not been answered yet. */
interface Operation {
  readonly effect: DiskEffect;
  /** The path that it works on. For a rename: the old path, and then the new one. */
  readonly paths: readonly [string, ...string[]];
}

/** What an effect returns if it succeeds. */
type Answer = Omit<Extract<DiskInput, { type: "DISK_DONE" }>, "type" | "id">;

type EffectOf<T extends DiskEffect["type"]> = Extract<DiskEffect, { type: T }>;

const NOTHING: Answer = {};

export class NodeDisk {
  readonly #dirs: DiskDirs;
  readonly #modes: Modes;
  readonly #deliver: (input: DiskInput) => void;

  /** What is pending for each path. An operation runs when it is the first in all its queues. */
  readonly #queues = new Map<string, Operation[]>();

  /** The open files by path, the least recently used first. */
  readonly #files = new Map<string, OpenFile>();

  /** Files that were created here, and whose directory entries have not been synced yet. */
  readonly #unsyncedNames = new Set<string>();

  /** The readers of the gzip files that are being read, by path. */
  readonly #gunzipReaders = new Map<string, GunzipReader>();

  readonly #whenIdle: (() => void)[] = [];

  /** The path of the log that was begun last. */
  #activeLog: string | null = null;

  /** Set while a sweep is due. */
  #sweepTimer: NodeJS.Timeout | null = null;

  /** @param deliver receives the result of each effect */
  constructor(dirs: DiskDirs, deliver: (input: DiskInput) => void, modes: Modes = SERVER_MODES) {
    // A relative path leads nowhere once the working directory has been removed.
    this.#dirs = { data: resolve(dirs.data), snap: resolve(dirs.snap), log: resolve(dirs.log) };
    this.#modes = modes;
    this.#deliver = deliver;
  }

  /** Starts the effect, or queues it behind earlier effects that name the same file. */
  perform(effect: DiskEffect): void {
    const operation = { effect, paths: this.#pathsOf(effect) };
    for (const path of operation.paths) {
      const queue = this.#queues.get(path) ?? [];
      queue.push(operation);
      this.#queues.set(path, queue);
    }

    if (this.#isFirst(operation)) this.#start(operation);
  }

  /**
   * Waits for all effects and closes the files. Only then may somebody else use the directories.
   */
  async close(): Promise<void> {
    if (this.#queues.size > 0) await new Promise<void>((idle) => this.#whenIdle.push(idle));
    if (this.#sweepTimer !== null) clearTimeout(this.#sweepTimer);
    this.#sweepTimer = null;

    for (const path of [...this.#files.keys(), ...this.#gunzipReaders.keys()]) {
      await this.#closeFile(path);
    }
  }

  // ---- the queues

  #isFirst(operation: Operation): boolean {
    return operation.paths.every((path) => this.#queues.get(path)?.[0] === operation);
  }

  #start(operation: Operation): void {
    const { effect } = operation;
    const isAppending = effect.type === "disk.write" && this.#tryAppend(operation, effect);
    if (!isAppending) void this.#run(operation);
  }

  /**
   * The fast path for a group of txns. Every acknowledged write waits for this, so it avoids
   * promises.
   * @returns false if the write must take the normal path
   */
  #tryAppend(operation: Operation, effect: EffectOf<"disk.write">): boolean {
    // An appender syncs only what it writes itself, so all earlier writes must be durable.
    const file = this.#files.get(operation.paths[0]);
    if (file === undefined || file.appender === null || !file.synced) return false;

    const { id, offset, bytes, sync, size, requires } = effect;
    const isPlainWrite = size === undefined && requires === undefined;
    if (!sync || !isPlainWrite) return false;

    const length = sizeOf(bytes);
    if (length === 0 || !file.appender.canAppend(offset, length)) return false;

    file.end = Math.max(file.end, offset + length);
    file.appender.append(bytes, offset, (error) => {
      this.#finish(operation, error === null ? { type: "DISK_DONE", id } : failed(id, error));
    });
    return true;
  }

  async #run(operation: Operation): Promise<void> {
    const input = await this.#resultOf(operation.paths[0], operation.effect);

    // Whether a write is durable is reported by its sync. A failed close of an idle file adds
    // nothing to that.
    await this.#closeIdleFiles().catch(() => {});
    this.#scheduleSweep();
    this.#finish(operation, input);
  }

  /** Delivers the result of an operation, and starts those that have waited only for it. */
  #finish({ paths }: Operation, input: DiskInput): void {
    // The queues change before the result is delivered, since the receiver may immediately add the
    // next effect.
    const ready: Operation[] = [];
    for (const path of paths) {
      const queue = this.#queues.get(path)!;
      queue.shift();

      const [next] = queue;
      if (next === undefined) {
        this.#queues.delete(path);
      } else if (this.#isFirst(next)) {
        ready.push(next);
      }
    }

    this.#deliver(input);
    for (const next of ready) this.#start(next);

    if (this.#whenIdle.length > 0 && this.#queues.size === 0) {
      for (const idle of this.#whenIdle.splice(0)) idle();
    }
  }

  #pathsOf(effect: DiskEffect): Operation["paths"] {
    const dir = this.#dirs[effect.area];
    if (effect.type === "disk.list") return [dir];

    // Both parts are normalised already, and `join` would take several µs of each flush.
    if (effect.type !== "disk.rename") return [dir + sep + effect.file];

    // A rename also waits in the queue of its new name. A read that ran beside it could open the
    // file that is being replaced, and later reads would then get that file's bytes.
    const { from, to } = effect;
    return from === to ? [dir + sep + from] : [dir + sep + from, dir + sep + to];
  }

  // ---- the operations

  async #resultOf(path: string, effect: DiskEffect): Promise<DiskInput> {
    try {
      return { type: "DISK_DONE", id: effect.id, ...(await this.#execute(path, effect)) };
    } catch (error) {
      return failed(effect.id, error as NodeJS.ErrnoException);
    }
  }

  async #execute(path: string, effect: DiskEffect): Promise<Answer> {
    switch (effect.type) {
      case "disk.list":
        await createDirectory(path, this.#modes.directory);
        return { files: await listFiles(path) };
      case "disk.read":
        return effect.gunzip ? this.#gunzip(path, effect) : this.#read(path, effect);
      case "disk.deflate":
        return { bytes: await deflate(effect.bytes, effect.level) };
      case "disk.write":
        return this.#write(path, effect);
      case "disk.rename":
        return this.#rename(path, effect);
      case "disk.remove":
        return this.#remove(path, effect);
      case "disk.truncate":
        return this.#truncate(path, effect);
    }
  }

  async #read(path: string, effect: EffectOf<"disk.read">): Promise<Answer> {
    const { offset, length, area, spare } = effect;
    const file = await this.#open(path, { writable: false });
    const { handle, ahead } = file;
    file.ahead = undefined;

    // The open file could still be read, but the next start would not find it.
    if (path === this.#activeLog && !(await isFileAt(handle, path))) throw REMOVED;

    const wasReadAhead = ahead?.offset === offset && ahead.length === length;
    const bytes = await (wasReadAhead ? ahead.bytes : readAll(handle, offset, length, spare));
    const isAtEnd = bytes.length < length;

    // The thread pool reads the next chunk while the server parses this one. That is only right for
    // a snapshot, because a log can change in the meantime.
    const isLoadingSnapshot = area === "snap" && length >= MIN_READ_AHEAD_BYTES && !file.writable;
    if (isLoadingSnapshot && !isAtEnd) {
      // The spare memory is still free only if this chunk did not need it.
      const nextOffset = offset + length;
      const next = readAll(handle, nextOffset, length, wasReadAhead ? spare : undefined);
      file.ahead = { offset: nextOffset, length, bytes: next };

      // Nobody may ever ask for this chunk, and its error must not end the process then.
      file.ahead.bytes.catch(() => {});
    }

    // The reader has read everything, and the name may soon refer to another file.
    if (isAtEnd && this.#files.get(path)?.writable === false) await this.#closeHandle(path);

    return { bytes };
  }

  /** Reads the decompressed content of a gzip file, which is possible only from start to end. */
  async #gunzip(path: string, { offset, length }: EffectOf<"disk.read">): Promise<Answer> {
    if (offset === 0) {
      await this.#closeFile(path);
      this.#gunzipReaders.set(path, new GunzipReader(path));
    }

    const reader = this.#gunzipReaders.get(path);
    if (reader?.offset !== offset) throw REMOVED;

    const bytes = await reader.read(length);
    if (bytes.length < length) await this.#closeFile(path);

    return { bytes };
  }

  async #write(path: string, effect: EffectOf<"disk.write">): Promise<Answer> {
    const { offset, bytes, size, sync, area } = effect;
    const file = await this.#openForEffect(path, effect);
    const { handle } = file;
    const wasSynced = file.synced;
    const overwrites = offset < file.end;
    file.synced = false;
    file.end = Math.max(file.end, offset + sizeOf(bytes));

    // Apache ZooKeeper does not start on a log of only zeros. So the padding follows the bytes, in
    // case this process is killed in between.
    await promisify(writeAll)(handle.fd, bytes, offset);
    if (size !== undefined && (await handle.stat()).size < size) {
      await handle.truncate(size);
      file.size = size;
    }
    if (!sync) return NOTHING;

    await handle.datasync();

    // A new file is durable only with its directory entry. The path stays in the set until that
    // sync has succeeded, so that a retry after a full disk syncs the directory too.
    if (this.#unsyncedNames.has(path)) await syncDirectory(this.#dirs[area]);
    this.#unsyncedNames.delete(path);
    file.synced = true;

    // Two synced writes in a row indicate a log, for which an appender is opened. The appender is
    // replaced if the log has grown beyond it or was overwritten.
    const { appender } = file;
    const hasValidAppender = appender !== null && !overwrites && appender.canAppend(file.end, 1);
    if (wasSynced && !hasValidAppender && effect.requires === undefined) {
      file.appender = null;
      await appender?.close();

      // Opening costs a sync, which is wasted if the next such write extends the file again.
      const nextWriteFits = size === undefined || file.end + sizeOf(bytes) <= size;

      // The appender opens the file by its name, which an operator may have removed.
      const mayOpen = nextWriteFits && (await isFileAt(handle, path).catch(() => false));
      if (mayOpen) file.appender = await openAppender({ path, ...file });
    }

    return NOTHING;
  }

  /** Opens the file of a write, and checks what the write requires of it. */
  async #openForEffect(
    path: string,
    { offset, requires, file: name, bytes }: EffectOf<"disk.write">,
  ): Promise<OpenFile> {
    if (requires === "new") {
      await this.#closeFile(path);
      const created = await this.#create(path);
      this.#files.set(path, created);
      this.#activeLog = path;
      return created;
    }

    if (requires === "unshared") {
      const file = await this.#open(path, { writable: true }).catch((error: unknown) => {
        throw isErrno(error, "ENOENT") ? NOT_OUR_FILE : error;
      });
      if ((await file.handle.stat()).nlink !== 1) throw NOT_OUR_FILE;
      return file;
    }

    // A backup by hard links (`cp -al`) must keep the mark of its time, since it gets no later
    // logs.
    const isMark = name === COMMIT_MARK_FILE || name === COMMIT_MARK_COPY;
    const opensMark = isMark && this.#files.get(path)?.writable !== true;
    if (opensMark && bytes.length > 0 && (await hasSecondName(path))) await unlinkIfThere(path);

    // If the file has been removed since its first write, a new one would begin with a hole.
    return this.#open(path, { writable: true, mayCreate: offset === 0 });
  }

  async #rename(path: string, { area, to }: EffectOf<"disk.rename">): Promise<Answer> {
    // Open files are found by their paths, and both paths will refer to something else.
    const newPath = this.#dirs[area] + sep + to;
    await this.#closeFile(path);
    await this.#closeFile(newPath);
    this.#unsyncedNames.delete(path);

    await rename(path, newPath);
    await syncDirectory(this.#dirs[area]);
    return NOTHING;
  }

  async #remove(path: string, { area }: EffectOf<"disk.remove">): Promise<Answer> {
    await this.#closeFile(path);
    this.#unsyncedNames.delete(path);

    await unlinkIfThere(path);
    await syncDirectory(this.#dirs[area]);
    return NOTHING;
  }

  async #truncate(
    path: string,
    { area, length, padding = 0 }: EffectOf<"disk.truncate">,
  ): Promise<Answer> {
    // What is known about the end of the file will no longer be true, so it does not stay open.
    const { handle } = await this.#open(path, { writable: true });
    try {
      await handle.truncate(length);
      if (padding > 0) await handle.truncate(length + padding);
      await handle.sync();
    } finally {
      await this.#closeFile(path);
    }

    // A process that was killed may have left the name of its last log unsynced.
    await syncDirectory(this.#dirs[area]);
    return NOTHING;
  }

  // ---- the open files

  async #open(
    path: string,
    { writable, mayCreate = false }: { writable: boolean; mayCreate?: boolean },
  ): Promise<OpenFile> {
    const known = this.#files.get(path);
    if (known !== undefined && (known.writable || !writable)) {
      // This makes it the most recently used file.
      this.#files.delete(path);
      this.#files.set(path, known);
      return known;
    }

    if (known !== undefined) await this.#closeFile(path);
    const created = mayCreate ? await this.#create(path).catch(nullIfItExists) : null;
    const flags = writable ? constants.O_RDWR : constants.O_RDONLY;
    const file = created ?? openFile(await open(path, flags), { writable, isNew: false });
    this.#files.set(path, file);

    return file;
  }

  /** @throws EEXIST if there is a file or a link with this path */
  async #create(path: string): Promise<OpenFile> {
    const flags = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL;
    const isSecret = basename(path).startsWith(SECRET_FILE);
    const create = () => open(path, flags, isSecret ? OWNER_ONLY.file : this.#modes.file);

    // If the directory has been removed, the server has the last copy of its data in memory. It
    // must live on until the scrubber has written that to a snapshot.
    const handle = await create().catch(async (error: unknown) => {
      if (!isErrno(error, "ENOENT")) throw error;
      await createDirectory(dirname(path), this.#modes.directory);
      return create();
    });
    this.#unsyncedNames.add(path);

    return openFile(handle, { writable: true, isNew: true });
  }

  async #closeFile(path: string): Promise<void> {
    this.#gunzipReaders.get(path)?.close();
    this.#gunzipReaders.delete(path);
    await this.#closeHandle(path);
  }

  /** Closes what the next effect can open again. A reader in the middle of a gzip file stays. */
  async #closeHandle(path: string): Promise<void> {
    const file = this.#files.get(path);
    if (file === undefined) return;

    this.#files.delete(path);
    await Promise.all([file.appender?.close(), file.handle.close()]);
  }

  async #closeIdleFiles(): Promise<void> {
    if (this.#files.size <= MAX_IDLE_FILES) return;

    for (const path of [...this.#files.keys()]) {
      if (this.#files.size <= MAX_IDLE_FILES) return;
      if (this.#mayClose(path)) await this.#closeHandle(path);
    }
  }

  /**
   * A temporary file stays open until it is renamed, because only the descriptor that has written
   * to it is sure to report a failed write with the sync.
   */
  #mayClose(path: string): boolean {
    return !this.#queues.has(path) && path !== this.#activeLog && !isTemporary(path);
  }

  #scheduleSweep(): void {
    this.#sweepTimer ??= setTimeout(() => {
      this.#sweepTimer = null;
      this.#sweep().catch(() => {});
    }, SWEEP_MS).unref();
  }

  /** Closes the files that need not stay open. The next effect opens its file again by name. */
  async #sweep(): Promise<void> {
    for (const path of [...this.#files.keys()]) {
      if (this.#mayClose(path)) await this.#closeHandle(path);
    }

    // A gzip file cannot be opened again in its middle, so it is closed only if it is gone.
    for (const path of [...this.#gunzipReaders.keys()]) {
      const isGone = (await stat(path).catch(() => null)) === null;
      if (isGone && this.#mayClose(path)) await this.#closeFile(path);
    }

    const isWorkLeft = [...this.#files.keys()].some((path) => path !== this.#activeLog);
    if (isWorkLeft || this.#gunzipReaders.size > 0) this.#scheduleSweep();
  }
}

/** Whether the path still leads to the file that is open. */
async function isFileAt(handle: FileHandle, path: string): Promise<boolean> {
  const [opened, named] = await Promise.all([handle.stat(), stat(path)]);
  return opened.ino === named.ino && opened.dev === named.dev;
}

async function hasSecondName(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null);
  return stats !== null && stats.nlink > 1;
}

function nullIfItExists(error: unknown): null {
  if (!isErrno(error, "EEXIST")) throw error;
  return null;
}

function openFile(
  handle: FileHandle,
  { writable, isNew }: { writable: boolean; isNew: boolean },
): OpenFile {
  const end = isNew ? 0 : Number.POSITIVE_INFINITY;
  return { handle, writable, appender: null, synced: false, end, size: 0 };
}

const REMOVED = Object.assign(
  new Error("another program has removed the file while the server was using it"),
  { code: "ENOENT" },
);
const NOT_OUR_FILE = Object.assign(
  new Error("the file was removed, or it has a second name (a hard link)"),
  {
    code: "ESTALE",
  },
);

function failed(id: number, { code, message }: NodeJS.ErrnoException): DiskInput {
  return { type: "DISK_FAILED", id, code: code ?? "EIO", message };
}

/**
 * Returns fewer bytes than `length` only at the end of the file.
 * @param spare memory to read into, if it is large enough
 */
async function readAll(
  handle: FileHandle,
  offset: number,
  length: number,
  spare: Buffer | undefined,
): Promise<Buffer> {
  const bytes =
    spare !== undefined && spare.length >= length ? spare : Buffer.allocUnsafeSlow(length);
  let used = 0;

  while (used < length) {
    const { bytesRead } = await handle.read(bytes, used, length - used, offset + used);
    if (bytesRead === 0) break;
    used += bytesRead;
  }

  return bytes.subarray(0, used);
}

async function unlinkIfThere(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!isErrno(error, "ENOENT")) throw error;
  }
}
