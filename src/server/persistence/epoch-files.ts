/**
 * acceptedEpoch and currentEpoch: one decimal number each, replaced atomically
 * (AtomicFileOutputStream). Durable means: content synced before the rename, directory synced after
 * it. The second line of currentEpoch is our own extension, which Apache ZooKeeper does not read
 * and removes with its next write: the configurations that decided the epoch
 * (src/server/replication/membership/joint-configuration.ts).
 *
 * acceptedEpoch has a copy, which is written at the same time: no other server could tell what this
 * one has promised.
 *
 * The next epoch nearly always differs in one digit. A single byte is either old or new after a
 * crash, so this digit is overwritten in place with one sync. This matters because an election
 * waits for these writes.
 */

import type { Identity } from "../../../spec/ensemble/identity.ts";
import { type Epoch, MAX_EPOCH, NO_EPOCH } from "../../../spec/vocabulary.ts";
import type { DiskClient } from "./disk-client.ts";
import { decodeIdentity, encodeIdentity, IDENTITY_FILE } from "./identity-file.ts";
import { type Job, read, remove, rename, run, StorageError, wait, write } from "./job.ts";
import type { EpochKind, StorageFailure } from "./storage-facts.ts";

const MAX_FILE_BYTES = 16_384;
export const ACCEPTED_COPY = "acceptedEpoch.copy";

export interface EpochRead {
  /** null if the file does not exist, or is unreadable. */
  readonly epoch: Epoch | null;
  readonly epochMetadata: string | null;
  /** Set if the content cannot be read or is no number. */
  readonly unreadable: StorageFailure | null;
}

const NO_FILE: EpochRead = { epoch: null, epochMetadata: null, unreadable: null };

/**
 * The number in the file's first line, or NO_EPOCH (-1); null for empty, truncated or invalid
 * content.
 */
function parseEpoch(bytes: Buffer): Epoch | null {
  const text = bytes.toString("latin1").split(/\r?\n/, 1)[0] ?? "";
  if (text === String(NO_EPOCH)) return NO_EPOCH;
  if (!/^\d{1,10}$/.test(text)) return null;
  const epoch = Number(text);
  return epoch <= MAX_EPOCH ? (epoch as Epoch) : null;
}

/** The second line of the file. */
function parseMetadata(bytes: Buffer): string | null {
  return bytes.toString("utf8").split(/\r?\n/, 2)[1] || null;
}

interface EpochWrite {
  /** They get the same content, at the same time. */
  readonly files: readonly string[];
  readonly bytes: Buffer;
  readonly done: () => void;
  readonly failed: (failure: StorageFailure) => void;
}

const WAY_OUT =
  "If the other servers have a leader, move this server's version-2 directories aside and " +
  "start it. Otherwise see `zoetrope salvage`.";

export class EpochFiles {
  readonly #disk: DiskClient;
  readonly #failed: (failure: StorageFailure) => void;
  readonly #queue: EpochWrite[] = [];
  readonly #whenQuiet: (() => void)[] = [];
  /** Number of writes that have not been reported as done. */
  underWay = 0;
  /** Number of writes that have ended. */
  written = 0;
  /** The id of the ensemble, after the writes that are under way. */
  identity: Identity | null = null;
  /** Files whose temporary file is known not to exist. */
  readonly #clean = new Set<string>();
  /** Content of the files, by name, as read or written here. */
  readonly #contents = new Map<string, Buffer>();

  constructor(disk: DiskClient, failed: (failure: StorageFailure) => void = () => {}) {
    this.#disk = disk;
    this.#failed = failed;
  }

  /**
   * Writes one file at a time, in the order of the calls. `failed` is told first about a failure;
   * nothing is written after one.
   */
  write(
    kind: EpochKind,
    epoch: Epoch,
    epochMetadata: string | null,
    done: () => void,
    failed = this.#failed,
  ): void {
    const bytes = Buffer.from(
      epochMetadata === null ? String(epoch) : `${epoch}\n${epochMetadata}\n`,
      "utf8",
    );
    this.#enqueue({ files: filesOf(kind), bytes, done, failed });
  }

  /** It is durable before any epoch that is written later. */
  writeIdentity(identity: Identity, done: () => void): void {
    this.identity = identity;
    this.#enqueue({
      files: [IDENTITY_FILE],
      bytes: encodeIdentity(identity),
      done,
      failed: this.#failed,
    });
  }

  /** Sets `identity`, unless it is known. */
  *readIdentity(): Job {
    if (this.identity !== null) return;
    const bytes = yield* wait<Buffer>((resume) =>
      this.#disk.read("snap", IDENTITY_FILE, 0, MAX_FILE_BYTES, (_, found) => resume(null, found)),
    );
    this.identity = decodeIdentity(bytes);
  }

  /** `write` as a step of a job. */
  store(kind: EpochKind, epoch: Epoch, epochMetadata: string | null = null): Job {
    return wait((resume) => this.write(kind, epoch, epochMetadata, () => resume(null), resume));
  }

  /** Calls back when no write is under way, at once if there is none. Never after a failure. */
  whenQuiet(callback: () => void): void {
    if (this.#queue.length === 0) {
      callback();
    } else {
      this.#whenQuiet.push(callback);
    }
  }

  /** `listed`: whether the directory contains the file. A missing file is not a failure. */
  *read(file: string, listed: boolean): Job<EpochRead> {
    this.#contents.delete(file);
    if (!listed) return NO_FILE;
    let bytes: Buffer;
    try {
      bytes = yield* read(this.#disk, "snap", file, 0, MAX_FILE_BYTES);
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "EIO") throw error;
      return { ...NO_FILE, unreadable: { ...error.failure, code: "BAD_EPOCH_FILE" } };
    }
    this.#contents.set(file, bytes);
    const epoch = parseEpoch(bytes);
    if (epoch !== null) return { epoch, epochMetadata: parseMetadata(bytes), unreadable: null };
    const named = Number.parseInt(bytes.toString("latin1"), 10);
    const message =
      named > MAX_EPOCH
        ? `snap/${file} names epoch ${named}, which no ensemble can have reached.`
        : `snap/${file} does not hold a number: ` +
          `${JSON.stringify(bytes.toString("latin1", 0, 64))}.`;
    return {
      ...NO_FILE,
      unreadable: {
        code: "BAD_EPOCH_FILE",
        message,
        advice: WAY_OUT,
        file: `snap/${file}`,
        offset: 0,
      },
    };
  }

  /**
   * Like `read`, but the content is synced before it is returned, because this server's promises to
   * others depend on it.
   */
  *readDurable(file: string, listed: boolean): Job<EpochRead> {
    const found = yield* this.read(file, listed);
    // A process that was killed while overwriting a digit may have left the new digit only in the
    // page cache. This writes no data, so it also succeeds on a full disk.
    if (found.epoch !== null) yield* write(this.#disk, "snap", file, 0, [], DURABLY);
    return found;
  }

  /** The epoch metadata in currentEpoch, after the writes that are under way. */
  get epochMetadata(): string | null {
    const last = this.#queue.findLast(({ files }) => files.includes("currentEpoch"));
    const content = last?.bytes ?? this.#contents.get("currentEpoch");
    return content === undefined ? null : parseMetadata(content);
  }

  /** As it was last read or written; undefined if the file did not exist. */
  contentOf(file: string): Buffer | undefined {
    return this.#contents.get(file);
  }

  /**
   * Reads the files again, and writes those anew that have changed without this server's doing.
   * `listed`: the names in the directory. `restored` is called for each when it is durable.
   */
  verify(listed: ReadonlySet<string>, restored: (file: string) => void): void {
    const { written } = this;
    for (const file of ["currentEpoch", ...filesOf("acceptedEpoch")]) {
      const due = this.#contents.get(file);
      const epoch = due === undefined ? null : parseEpoch(due);
      if (due === undefined || epoch === null) continue;
      this.#disk.read("snap", file, 0, MAX_FILE_BYTES, (_failure, bytes) => {
        if (
          this.underWay > 0 ||
          this.written !== written ||
          (listed.has(file) && bytes.equals(due))
        ) {
          return;
        }
        this.#contents.delete(file);
        this.write(
          file === "currentEpoch" ? file : "acceptedEpoch",
          epoch,
          parseMetadata(due),
          () => restored(file),
        );
      });
    }
  }

  #enqueue(next: EpochWrite): void {
    this.underWay++;
    this.#queue.push(next);
    if (this.#queue.length === 1) this.#next();
  }

  #next(): void {
    const next = this.#queue[0];
    if (next === undefined) {
      for (const callback of this.#whenQuiet.splice(0)) callback();
      return;
    }
    const { files, bytes, failed } = next;
    let left = files.length;
    const stored = () => --left === 0 && this.#written();
    for (const file of files) {
      run(this.#overwrite(file, bytes), stored, ({ failure }) => failed(failure));
    }
  }

  *#overwrite(file: string, bytes: Buffer): Job {
    const disk = this.#disk;
    const at = onlyDifference(this.#contents.get(file), bytes);
    if (at !== null) {
      yield* write(disk, "snap", file, at, [bytes.subarray(at, at + 1)], DURABLY);
    } else {
      // An interrupted write may have left a longer number, whose last digits would remain.
      if (!this.#clean.has(file)) yield* remove(disk, "snap", temporary(file));
      this.#clean.add(file);
      yield* write(disk, "snap", temporary(file), 0, [bytes], DURABLY);
      yield* rename(disk, "snap", temporary(file), file);
    }
    this.#contents.set(file, bytes);
  }

  #written(): void {
    // The write stays in the queue until `done` returns, so that a write requested by `done` does
    // not start twice.
    this.underWay--;
    this.written++;
    this.#queue[0]?.done();
    this.#queue.shift();
    this.#next();
  }
}

const DURABLY = { sync: true, retryOnFullDisk: true } as const;

export function filesOf(kind: EpochKind): readonly string[] {
  return kind === "acceptedEpoch" ? [kind, ACCEPTED_COPY] : [kind];
}

/**
 * Position of the only byte in which the two differ; null if several bytes or the lengths differ.
 */
function onlyDifference(before: Buffer | undefined, after: Buffer): number | null {
  if (before === undefined || before.length !== after.length) return null;
  let at = 0;
  while (at < after.length - 1 && before[at] === after[at]) at++;
  return before.subarray(at + 1).equals(after.subarray(at + 1)) ? at : null;
}

function temporary(file: string): string {
  return `${file}.tmp`;
}
