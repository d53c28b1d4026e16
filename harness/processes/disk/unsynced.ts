/**
 * Determines which data a power failure can destroy. From a tracer's record of one process
 * (strace.ts), it finds the written bytes that were neither covered by a completed sync nor written
 * through a synchronous descriptor (O_DSYNC).
 */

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

interface Written extends UnsyncedWrite {
  /** Writes are numbered in the order in which they have returned. */
  readonly order: number;
}

/** A call that has begun, and has not returned yet. */
interface Begun {
  readonly name: string;
  readonly args: string;

  /** The number of the last write before it. If the call is a sync, it covers these writes. */
  readonly order: number;
}

/** The unsynced writes in the output of strace, in the order in which they were made. */
export function unsyncedWrites(trace: string): UnsyncedWrite[] {
  const parser = new TraceParser();
  for (const line of trace.split("\n")) parser.line(line);
  return parser.unsynced();
}

class TraceParser {
  #order = 0;

  /** The writes that no sync has covered yet, by file. */
  readonly #pending = new Map<string, Written[]>();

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

  unsynced(): UnsyncedWrite[] {
    // For calls in progress when the process was killed, the kernel may have done any part.
    for (const { name, args } of this.#begun.values()) {
      if (isWrite(name)) this.#written(args, lengthIn(args));
    }

    const all = [...this.#pending.values()].flat().sort((a, b) => a.order - b.order);
    return all.map(({ file, offset, length }) => ({ file, offset, length }));
  }

  #returned(name: string, args: string, result: number, begunAt: number): void {
    if (name === "openat") {
      this.#opened(args, String(result));
    } else if (isWrite(name)) {
      if (!this.#durable.has(FILE.exec(args)?.[1] ?? "")) this.#written(args, result);
    } else if (result === 0) {
      this.#synced(args, begunAt);
    }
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

    const list = this.#pending.get(file) ?? [];
    list.push({ file, offset, length, order: ++this.#order });
    this.#pending.set(file, list);
  }

  /** A sync covers everything written before it began. */
  #synced(args: string, begunAt: number): void {
    const file = FILE.exec(args)?.[2] ?? "";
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
