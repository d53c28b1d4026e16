/**
 * Reads the txn log that one server left on disk, for the comparison with the other servers' logs
 * and with the history. The result has columns: the zxid of each txn, and where its bytes are. The
 * files are read with the server's own code for the format, but without recovery: here, a damaged
 * record ends the file, and the rest of the file does not count as evidence.
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { counterOf, epochOf, type Zxid } from "../../../../spec/vocabulary.ts";
import { OperatingError } from "../../../../src/common/errors.ts";
import {
  parseLogName,
  parseSnapshotName,
  type SnapshotFile,
} from "../../../../src/server/persistence/file-names.ts";
import {
  isLogHeader,
  LOG_HEADER_BYTES,
  lengthWithoutZeros,
  RecordScanner,
} from "../../../../src/server/persistence/log/log-format.ts";
import { Database } from "../../../../src/server/tree/database.ts";
import { parseSnapshot } from "./parse-snapshot.ts";

const MAX_ENTRY_BYTES = 64 * 2 ** 20;

/** Of the zeros at the end of a preallocated file, this many are kept in memory. */
const KEPT_ZEROS = 4096;

export interface ServerLog {
  readonly server: number;

  /** "server 2", or "server 2, before-1" for a copy taken during the run. */
  readonly name: string;

  /**
   * Whether this is the log at the end of the run; only those must agree with each other
   * completely.
   */
  readonly final: boolean;

  /** Ascending. */
  readonly zxids: Float64Array;

  /** Adler-32 of each entry; equal txns have equal checksums. */
  readonly checksums: Uint32Array;

  /** Location of each entry: index into `files`, and its range there. */
  readonly file: Int32Array;
  readonly from: Int32Array;
  readonly to: Int32Array;

  readonly files: readonly Buffer[];
  readonly snapshots: readonly (SnapshotFile & Pick<Source, "read">)[];

  /** Indices of txns before which part of the log could not be read. */
  readonly torn: ReadonlySet<number>;

  /**
   * Whether nothing preceded its first txn: the server started with an empty tree, and all logs
   * since then exist.
   */
  readonly startsEmpty: boolean;

  /** Records whose zxid is not larger than the previous one's. */
  readonly backwards: readonly {
    readonly zxid: number;
    readonly after: number;
    readonly file: string;
  }[];

  /** Sentences about unreadable parts. */
  readonly damage: readonly string[];
}

/** Returns the serialized txn at an index of the log. */
export function entryAt(log: ServerLog, index: number): Buffer {
  return log.files[log.file[index]!]!.subarray(log.from[index]!, log.to[index]!);
}

/**
 * Reads the logs in a server's folder: its own, and one for each copy in a folder `before-<n>`,
 * which the run took before it destroyed data.
 */
export function readServerLogs(server: number, folder: string): ServerLog[] {
  const sources = new Map<string, Source[]>();
  const visit = (directory: string, copy: string): void => {
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) {
        visit(path, /^before-/.test(entry.name) ? entry.name : copy);
      } else if (/^(log|snapshot)\./.test(entry.name)) {
        const source = {
          name: entry.name,
          size: statSync(path).size,
          read: () => readFileSync(path),
        };
        const others = sources.get(copy);
        if (others === undefined) {
          sources.set(copy, [source]);
        } else {
          others.push(source);
        }
      }
    }
  };

  visit(folder, "");
  return [...sources].map(([copy, files]) => logOfFiles(server, copy, files));
}

/**
 * Reads a log from its files. `copy` is the name of a copy that was taken during the run, or "" for
 * the files at the run's end.
 */
export function logOfFiles(server: number, copy: string, files: readonly Source[]): ServerLog {
  const builder = new ServerLogBuilder(
    server,
    copy === "" ? `server ${server}` : `server ${server}, ${copy}`,
  );

  const logs = files.flatMap((file) => named(file, parseLogName));
  for (const { read, name } of logs.sort((a, b) => a.zxid - b.zxid)) builder.file(name, read());
  const snapshots = files
    .flatMap((file) => named(file, parseSnapshotName))
    .sort((a, b) => a.zxid - b.zxid);
  return builder.finish(copy === "", snapshots, startOf(snapshots));
}

/**
 * Reads a log from the bytes of its files, oldest first. For tests, and for logs contained in a
 * history.
 */
export function serverLogOf(server: number, files: readonly Buffer[]): ServerLog {
  const builder = new ServerLogBuilder(server, `server ${server}`);
  for (const [index, bytes] of files.entries()) builder.file(`log ${index + 1}`, bytes);
  return builder.finish(true, [], 0);
}

/**
 * Zxid of the empty tree with which the server started; -1 if unknown, because the oldest snapshots
 * are missing.
 */
function startOf([oldest]: ServerLog["snapshots"]): number {
  if (oldest === undefined) return -1;
  return oldest.zxid === 0 || isEmptyTree(oldest.read()) ? oldest.zxid : -1;
}

/** An ensemble can be set up with such a snapshot, in order to start at a chosen zxid. */
function isEmptyTree(snapshot: Buffer): boolean {
  const database = new Database();
  try {
    parseSnapshot(snapshot, database);
  } catch (error) {
    if (error instanceof OperatingError) return false;
    throw error;
  }
  return database.sessions.size === 0 && database.agreesWith(new Database().digest!);
}

class ServerLogBuilder {
  readonly #server: number;
  readonly #name: string;
  readonly #files: Buffer[] = [];
  readonly #damage: string[] = [];
  readonly #backwards: ServerLog["backwards"][number][] = [];
  readonly #torn = new Set<number>();
  readonly #scanner = new RecordScanner(MAX_ENTRY_BYTES);
  #count = 0;
  #zxids = new Float64Array(1024);
  #checksums = new Uint32Array(1024);
  #file = new Int32Array(1024);
  #from = new Int32Array(1024);
  #to = new Int32Array(1024);
  #last = -1;

  constructor(server: number, name: string) {
    this.#server = server;
    this.#name = name;
  }

  /** Appends the txns of one log file. */
  file(name: string, padded: Buffer): void {
    const length = lengthWithoutZeros(padded);
    if (length === 0) return;
    if (!isLogHeader(padded)) {
      this.#unreadable(`${this.#name}: ${name} has no header`);
      return;
    }

    // Preallocated files consist mostly of zeros. A few are kept, because an entry may end with
    // zeros.
    const isPadded = padded.length > length + KEPT_ZEROS;
    const bytes = isPadded ? Buffer.from(padded.subarray(0, length + KEPT_ZEROS)) : padded;
    const index = this.#files.push(bytes) - 1;

    const scanner = this.#scanner;
    scanner.reset(bytes, LOG_HEADER_BYTES);
    while (scanner.next()) {
      if (scanner.zxid <= this.#last) {
        this.#backwards.push({ zxid: scanner.zxid, after: this.#last, file: name });
      } else {
        this.#push(
          scanner.zxid,
          bytes.readUInt32BE(scanner.recordAt + 4),
          index,
          scanner.entryFrom,
          scanner.entryTo,
        );
      }
    }

    if (scanner.stop === "damaged" || lengthWithoutZeros(bytes.subarray(scanner.offset)) > 0) {
      this.#unreadable(`${this.#name}: ${name} cannot be read after offset ${scanner.offset}`);
    }
  }

  /** `start`: zxid of the empty tree with which the server started, or -1. */
  finish(final: boolean, snapshots: ServerLog["snapshots"], start: number): ServerLog {
    const count = this.#count;
    const first = this.#zxids[0]!;
    const startsEmpty =
      start >= 0 &&
      count > 0 &&
      follows(start, first) &&
      !this.#torn.has(0) &&
      !snapshots.some(({ zxid }) => zxid > start && zxid <= first);

    return {
      server: this.#server,
      name: this.#name,
      final,
      zxids: this.#zxids.subarray(0, count),
      checksums: this.#checksums.subarray(0, count),
      file: this.#file.subarray(0, count),
      from: this.#from.subarray(0, count),
      to: this.#to.subarray(0, count),
      files: this.#files,
      snapshots,
      torn: this.#torn,
      startsEmpty,
      backwards: this.#backwards,
      damage: this.#damage,
    };
  }

  #unreadable(damage: string): void {
    this.#damage.push(damage);
    this.#torn.add(this.#count);
  }

  #push(zxid: number, sum: number, file: number, from: number, to: number): void {
    if (this.#count === this.#zxids.length) this.#grow();
    const at = this.#count++;
    this.#zxids[at] = zxid;
    this.#checksums[at] = sum;
    this.#file[at] = file;
    this.#from[at] = from;
    this.#to[at] = to;
    this.#last = zxid;
  }

  #grow(): void {
    const length = this.#zxids.length * 2;
    const enlarge = <T extends Int32Array | Uint32Array | Float64Array>(old: T): T => {
      const grown = new (old.constructor as new (size: number) => T)(length);
      grown.set(old);
      return grown;
    };
    this.#zxids = enlarge(this.#zxids);
    this.#checksums = enlarge(this.#checksums);
    this.#file = enlarge(this.#file);
    this.#from = enlarge(this.#from);
    this.#to = enlarge(this.#to);
  }
}

/** A log file or a snapshot, which is read only when it is needed. */
interface Source {
  readonly read: () => Buffer;
  readonly name: string;
  readonly size: number;
}

/** Parses the name of a file. Returns an empty list if the file is of another kind. */
function named<T extends { readonly name: string }>(
  file: Source,
  parse: (file: { readonly name: string; readonly size: number }) => T | null,
): (T & Pick<Source, "read">)[] {
  const parsed = parse(file);
  return parsed === null ? [] : [{ ...parsed, read: file.read }];
}

/**
 * Whether `next` directly follows `before`: counters start at 1 in each epoch and increase by one.
 */
export function follows(before: number, next: number): boolean {
  if (epochOf(before as Zxid) === epochOf(next as Zxid)) return next === before + 1;
  return counterOf(next as Zxid) === 1;
}
