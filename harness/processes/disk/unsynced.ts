/**
 * Determines which data a power failure can destroy. From a tracer's record of one process
 * (strace.ts), it finds the written bytes that were neither covered by a completed sync nor written
 * through a synchronous descriptor (O_DSYNC). It also finds the names that were created, renamed or
 * removed, and whose directory has not been synced since.
 */
import { dirname } from "node:path";

export interface UnsyncedWrite {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
}

/**
 * A line of strace with a whole call: `4711 pwrite64(18</dir/log.1>, ""..., 120, 4096) = 120`. If
 * another thread interrupts a call, the call has two lines, "unfinished" and "resumed".
 */
const CALL = /^(\d+)\s+(\w+)\((.*)\)\s+= (-?\d+)/;
const UNFINISHED = /^(\d+)\s+(\w+)\((.*) <unfinished \.\.\.>$/;
const RESUMED = /^(\d+)\s+<\.\.\. (\w+) resumed>(.*)\)\s+= (-?\d+)/;

/** The first argument of a call: a descriptor, and the path of its file. */
const FILE = /^(\d+)<([^>]*)>/;

/** A change that is durable only after a sync. */
interface Change {
  /** A name needs a sync of its directory. */
  readonly kind: "content" | "name";
  readonly path: string;

  /** Changes are numbered in the order in which their calls have returned. */
  readonly order: number;

  /** Where the bytes were written, if the call says so. */
  readonly range?: Omit<UnsyncedWrite, "file"> | undefined;
}

/** A call that has begun, and has not returned yet. */
interface Begun {
  readonly name: string;
  readonly args: string;

  /** The number of the last change before it. If the call is a sync, it covers these changes. */
  readonly order: number;
}

/** The unsynced writes in the output of strace, in the order in which they were made. */
export function unsyncedWrites(trace: string): UnsyncedWrite[] {
  return parse(trace)
    .unsynced()
    .flatMap(({ path, range }) => (range === undefined ? [] : { file: path, ...range }));
}

/**
 * All that is unsynced, as "the content of PATH" and "the name PATH". The traced process must use
 * absolute paths without links.
 */
export function unsyncedChanges(trace: string): string[] {
  const phrases = parse(trace)
    .unsynced()
    .map(({ kind, path }) => (kind === "name" ? `the name ${path}` : `the content of ${path}`));
  return [...new Set(phrases)];
}

/** The files that got their names by a rename while their content could still be lost. */
export function renamedUnsynced(trace: string): string[] {
  return parse(trace).renamedUnsynced;
}

function parse(trace: string): TraceParser {
  const parser = new TraceParser();
  for (const line of trace.split("\n")) parser.line(line);
  return parser;
}

class TraceParser {
  readonly renamedUnsynced: string[] = [];

  #order = 0;

  /** The changes that no sync has covered yet, by the file or directory that needs the sync. */
  readonly #pending = new Map<string, Change[]>();

  /** By thread. */
  readonly #begun = new Map<string, Begun>();

  /** Descriptors whose writes are durable when they return. */
  readonly #durable = new Set<string>();

  line(line: string): void {
    const call = CALL.exec(line);
    if (call !== null) {
      const [, , name = "", args = "", returned = ""] = call;
      this.#returned(name, args, Number(returned), this.#order);
      return;
    }

    const unfinished = UNFINISHED.exec(line);
    if (unfinished !== null) {
      const [, thread = "", name = "", args = ""] = unfinished;
      this.#begun.set(thread, { name, args, order: this.#order });
      return;
    }

    const resumed = RESUMED.exec(line);
    if (resumed === null) return;
    const [, thread = "", , rest = "", returned = ""] = resumed;
    const begun = this.#begun.get(thread);
    this.#begun.delete(thread);
    if (begun !== undefined) {
      this.#returned(begun.name, begun.args + rest, Number(returned), begun.order);
    }
  }

  unsynced(): Change[] {
    // For calls in progress when the process was killed, the kernel may have done any part.
    for (const { name, args } of this.#begun.values()) {
      if (isWrite(name)) this.#written(args, lengthIn(args));
    }

    return [...this.#pending.values()].flat().sort((a, b) => a.order - b.order);
  }

  #returned(name: string, args: string, result: number, begunAt: number): void {
    if (result < 0) return;

    const [, descriptor = "", file = ""] = FILE.exec(args) ?? [];
    const [path = "", newPath = ""] = Array.from(args.matchAll(/"([^"]*)"/g), ([, text]) => text);

    // Some processors have only the variants that take a directory, such as renameat2.
    switch (name.replace(/at2?$/, "")) {
      case "open":
        this.#opened(args, String(result));
        if (args.includes("O_CREAT")) this.#add("name", path);
        return;
      case "pwrite64":
      case "pwritev":
        if (!this.#durable.has(descriptor)) this.#written(args, result);
        return;
      case "write":
      case "writev":
      case "ftruncate":
        return this.#add("content", file);
      case "mkdir":
        return this.#add("name", path);
      case "unlink":
        this.#pending.delete(path);
        return this.#add("name", path);
      case "rename":
        return this.#renamed(path, newPath);
      case "fsync":
      case "fdatasync":
        return this.#synced(file, begunAt);
    }
  }

  #add(kind: Change["kind"], path: string, range?: Change["range"]): void {
    const toSync = kind === "name" ? dirname(path) : path;
    const changes = this.#pending.get(toSync) ?? [];
    changes.push({ kind, path, range, order: ++this.#order });
    this.#pending.set(toSync, changes);
  }

  #renamed(from: string, to: string): void {
    const moved = (this.#pending.get(from) ?? []).map((change) => ({ ...change, path: to }));
    if (moved.length > 0) this.renamedUnsynced.push(to);
    this.#pending.delete(from);
    this.#pending.set(to, moved);

    this.#add("name", from);
    this.#add("name", to);
  }

  #opened(args: string, descriptor: string): void {
    if (/\bO_D?SYNC\b/.test(args)) {
      this.#durable.add(descriptor);
    } else {
      this.#durable.delete(descriptor);
    }
  }

  #written(args: string, length: number): void {
    const file = FILE.exec(args)?.[2];
    const offset = Number(/, (\d+)$/.exec(args)?.[1]);
    if (file === undefined || length <= 0 || Number.isNaN(offset)) return;

    this.#add("content", file, { offset, length });
  }

  /** A sync covers everything written before it began. */
  #synced(file: string, begunAt: number): void {
    const left = (this.#pending.get(file) ?? []).filter(({ order }) => order > begunAt);
    this.#pending.set(file, left);
  }
}

const isWrite = (name: string): boolean => name === "pwrite64" || name === "pwritev";

/** Requested length of a write: the sum over several buffers, or the argument before the offset. */
function lengthIn(args: string): number {
  const parts = [...args.matchAll(/iov_len=(\d+)/g)].map(([, length]) => Number(length));
  if (parts.length > 0) return parts.reduce((sum, length) => sum + length, 0);
  return Number(/, (\d+), \d+$/.exec(args)?.[1] ?? 0);
}
