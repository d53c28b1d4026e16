/**
 * Reads and writes the files acceptedEpoch and currentEpoch, and those with the ensemble's id and
 * secret. Recovery uses this class directly; a running server uses it through `EpochStore`.
 *
 * An epoch file holds one decimal number, and is replaced atomically (AtomicFileOutputStream): the
 * content is synced before the rename, and the directory after it. We add three things:
 *
 * - currentEpoch may have a second line, the epoch metadata. It usually holds the configurations
 *   that decided the epoch. Apache ZooKeeper does not read it, and removes it with its next write.
 * - acceptedEpoch has a copy, which is written at the same time, because no other server could tell
 *   what this one has promised.
 * - The next epoch nearly always differs in one digit. A single byte is either old or new after a
 *   crash, so this digit is overwritten in place with one sync. This matters because an election
 *   waits for these writes.
 */
import type { Identity } from "../../../spec/ensemble/identity.ts";
import type { SessionSecret } from "../../../spec/ensemble/session-secret.ts";
import { type Epoch, MAX_EPOCH, NO_EPOCH } from "../../../spec/vocabulary.ts";
import type { DiskClient } from "./disk-client.ts";
import {
  decodeIdentity,
  decodeSecret,
  encodeIdentity,
  encodeSecret,
  IDENTITY_FILE,
  SECRET_FILE,
} from "./identity-file.ts";
import {
  failureOf,
  type Job,
  read,
  readOrEmpty,
  remove,
  rename,
  run,
  StorageError,
  wait,
  write,
} from "./job.ts";
import type { EpochKind, StorageFailure } from "./storage-facts.ts";

export const ACCEPTED_COPY = "acceptedEpoch.copy";

const MAX_FILE_BYTES = 16_384;

/** An error message quotes at most this many bytes of a damaged file. */
const MAX_QUOTED_BYTES = 64;

const DURABLY = { sync: true, retryOnFullDisk: true } as const;

/** What was found in an epoch file. */
export interface EpochRead {
  /** null if the file does not exist, or is unreadable. */
  readonly epoch: Epoch | null;
  /** The second line, if there is one. */
  readonly epochMetadata: string | null;
  /** Set if the content cannot be read or is not a number. */
  readonly unreadable: StorageFailure | null;
}

const NO_FILE: EpochRead = { epoch: null, epochMetadata: null, unreadable: null };

interface EpochWrite {
  /** These files get the same content, at the same time. */
  readonly files: readonly string[];
  readonly bytes: Buffer;
  readonly done: () => void;
  readonly failed: (failure: StorageFailure) => void;
}

export class EpochFiles {
  /** Number of writes that have not been reported as done. */
  pendingWrites = 0;

  /** Number of writes that have ended. */
  finishedWrites = 0;

  /** The id of the ensemble, as it will be after the pending writes. */
  identity: Identity | null = null;

  /** The secret for the passwords of sessions, as it will be after the pending writes. */
  secret: SessionSecret | null = null;

  readonly #disk: DiskClient;
  readonly #failed: (failure: StorageFailure) => void;

  /** The first write is under way, and the others wait for it. */
  readonly #queue: EpochWrite[] = [];

  readonly #whenQuiet: (() => void)[] = [];

  /** Files whose temporary file is known not to exist. */
  readonly #withoutTemporary = new Set<string>();

  /** The content of each file, as it was last read or written here. */
  readonly #contents = new Map<string, Buffer>();

  /** @param failed called if a write fails; nothing is written after that */
  constructor(disk: DiskClient, failed: (failure: StorageFailure) => void = () => {}) {
    this.#disk = disk;
    this.#failed = failed;
  }

  // ---- writing

  /**
   * Calls `done` when the epoch is durable. Writes run one at a time, in the order of the calls.
   */
  write(
    kind: EpochKind,
    epoch: Epoch,
    epochMetadata: string | null,
    done: () => void,
    failed = this.#failed,
  ): void {
    const text = epochMetadata === null ? String(epoch) : `${epoch}\n${epochMetadata}\n`;
    this.#enqueue({ files: filesOf(kind), bytes: Buffer.from(text, "utf8"), done, failed });
  }

  /** `write` as a step of a job, which throws a StorageError if the write fails. */
  store(kind: EpochKind, epoch: Epoch, epochMetadata: string | null = null): Job {
    return wait((resume) => this.write(kind, epoch, epochMetadata, () => resume(null), resume));
  }

  /** The identity is durable before any epoch that is written later. */
  writeIdentity(identity: Identity, done: () => void): void {
    this.identity = identity;
    this.#enqueue({
      files: [IDENTITY_FILE],
      bytes: encodeIdentity(identity),
      done,
      failed: this.#failed,
    });
  }

  /** The secret is durable before any epoch that is written later. */
  writeSecret(secret: SessionSecret, done: () => void): void {
    this.secret = secret;
    this.#enqueue({
      files: [SECRET_FILE],
      bytes: encodeSecret(secret),
      done,
      failed: this.#failed,
    });
  }

  /** Calls back when no write is pending: at once if there is none, and never after a failure. */
  whenQuiet(callback: () => void): void {
    if (this.#queue.length === 0) {
      callback();
    } else {
      this.#whenQuiet.push(callback);
    }
  }

  #enqueue(epochWrite: EpochWrite): void {
    this.pendingWrites++;
    this.#queue.push(epochWrite);
    if (this.#queue.length === 1) this.#startNextWrite();
  }

  #startNextWrite(): void {
    const next = this.#queue[0];
    if (next === undefined) {
      for (const callback of this.#whenQuiet.splice(0)) callback();
      return;
    }

    let filesLeft = next.files.length;
    const fileWritten = (): void => {
      filesLeft--;
      if (filesLeft === 0) this.#finishWrite();
    };

    for (const file of next.files) {
      run(this.#overwrite(file, next.bytes), fileWritten, ({ failure }) => next.failed(failure));
    }
  }

  /** After a crash at any point, the file has either its old or its new content. */
  *#overwrite(file: string, bytes: Buffer): Job {
    const disk = this.#disk;

    if (!(yield* this.#overwriteInPlace(file, bytes))) {
      // An interrupted write may have left a longer number, whose last digits would remain.
      const temporary = `${file}.tmp`;
      if (!this.#withoutTemporary.has(file)) yield* remove(disk, "snap", temporary);
      this.#withoutTemporary.add(file);

      yield* write(disk, "snap", temporary, 0, [bytes], DURABLY);
      yield* rename(disk, "snap", temporary, file);
    }

    this.#contents.set(file, bytes);
  }

  /** @returns false if the file must be replaced instead */
  *#overwriteInPlace(file: string, bytes: Buffer): Job<boolean> {
    const at = onlyDifference(this.#contents.get(file), bytes);
    if (at === null) return false;

    // A backup that was made with hard links must keep the epoch that belongs to its txns.
    const options = { ...DURABLY, requires: "unshared" } as const;
    const digit = bytes.subarray(at, at + 1);
    const failure = yield* failureOf(write(this.#disk, "snap", file, at, [digit], options));
    if (failure !== null && failure.code !== "ESTALE") throw new StorageError(failure);

    return failure === null;
  }

  #finishWrite(): void {
    this.pendingWrites--;
    this.finishedWrites++;

    // The write stays in the queue until `done` returns, so that a write requested by `done` does
    // not start twice.
    this.#queue[0]?.done();
    this.#queue.shift();
    this.#startNextWrite();
  }

  // ---- reading

  /** Sets `identity`, unless it is known. */
  *readIdentity(): Job {
    if (this.identity !== null) return;

    const bytes = yield* readOrEmpty(this.#disk, "snap", IDENTITY_FILE, MAX_FILE_BYTES);
    this.identity = decodeIdentity(bytes);
  }

  /** Sets `secret`, unless it is known. A read error must not make the server replace it. */
  *readSecret(): Job {
    this.secret ??= decodeSecret(yield* read(this.#disk, "snap", SECRET_FILE, 0, MAX_FILE_BYTES));
  }

  /**
   * Reads an epoch file. A missing or damaged file is not a failure, but a result.
   * @param exists whether the listing of the directory has the file
   */
  *read(file: string, { exists }: { exists: boolean }): Job<EpochRead> {
    this.#contents.delete(file);
    if (!exists) return NO_FILE;

    let bytes: Buffer;
    try {
      bytes = yield* read(this.#disk, "snap", file, 0, MAX_FILE_BYTES);
    } catch (error) {
      // A bad sector is damage to this file. Other errors say nothing about its content.
      if (!(error instanceof StorageError) || error.failure.code !== "EIO") throw error;
      return { ...NO_FILE, unreadable: { ...error.failure, code: "BAD_EPOCH_FILE" } };
    }
    this.#contents.set(file, bytes);

    const epoch = parseEpoch(bytes);
    if (epoch === null) return { ...NO_FILE, unreadable: badContent(file, bytes) };

    return { epoch, epochMetadata: parseMetadata(bytes), unreadable: null };
  }

  /** Like `read`, but also syncs the file, because this server's promises will depend on it. */
  *readDurable(file: string, listing: { exists: boolean }): Job<EpochRead> {
    const found = yield* this.read(file, listing);

    // A process that was killed while overwriting a digit may have left the new digit only in the
    // page cache. This writes no data, so it also succeeds on a full disk.
    if (found.epoch !== null) yield* write(this.#disk, "snap", file, 0, [], DURABLY);

    return found;
  }

  /** The number in currentEpoch as it was last read or written; null if there is none. */
  get currentEpoch(): Epoch | null {
    const content = this.#contents.get("currentEpoch");
    return content === undefined ? null : parseEpoch(content);
  }

  /** The second line of currentEpoch, as it will be after the pending writes. */
  get epochMetadata(): string | null {
    const lastWrite = this.#queue.findLast(({ files }) => files.includes("currentEpoch"));
    const content = lastWrite?.bytes ?? this.#contents.get("currentEpoch");

    return content === undefined ? null : parseMetadata(content);
  }

  /** The content as it was last read or written; undefined if the file did not exist. */
  contentOf(file: string): Buffer | undefined {
    return this.#contents.get(file);
  }

  /**
   * For the scrubber: reads the epoch files, and rewrites those that are missing or have changed.
   * @param listed the names in the directory
   * @param restored called for each such file when it is durable again
   */
  verify(listed: ReadonlySet<string>, restored: (file: string) => void): void {
    for (const file of ["currentEpoch", ...filesOf("acceptedEpoch")]) {
      const expected = this.#contents.get(file);
      const epoch = expected === undefined ? null : parseEpoch(expected);
      if (expected === undefined || epoch === null) continue;

      this.#disk.read("snap", file, 0, MAX_FILE_BYTES, (_failure, bytes) => {
        // After a write of this file, `expected` may be an old epoch, which must not come back.
        const isBeingWritten = this.#queue.some(({ files }) => files.includes(file));
        const mayBeOutdated = isBeingWritten || this.#contents.get(file) !== expected;
        const isIntact = listed.has(file) && bytes.equals(expected);
        if (mayBeOutdated || isIntact) return;

        // Without a known content, the whole file is replaced and not only one byte.
        this.#contents.delete(file);
        const kind = file === "currentEpoch" ? file : "acceptedEpoch";
        this.write(kind, epoch, parseMetadata(expected), () => restored(file));
      });
    }
  }
}

/** The names of the files that hold this epoch. */
export function filesOf(kind: EpochKind): readonly string[] {
  return kind === "acceptedEpoch" ? [kind, ACCEPTED_COPY] : [kind];
}

/** The number in the first line, which may be NO_EPOCH (-1); null if there is no valid one. */
function parseEpoch(bytes: Buffer): Epoch | null {
  const text = bytes.toString("latin1").split(/\r?\n/, 1)[0] ?? "";
  if (text === String(NO_EPOCH)) return NO_EPOCH;
  if (!/^\d{1,10}$/.test(text)) return null;

  const epoch = Number(text);
  return epoch <= MAX_EPOCH ? (epoch as Epoch) : null;
}

/** The second line; null if it is missing or empty. */
function parseMetadata(bytes: Buffer): string | null {
  return bytes.toString("utf8").split(/\r?\n/, 2)[1] || null;
}

/** Describes a file that `parseEpoch` has refused. */
function badContent(name: string, bytes: Buffer): StorageFailure {
  const file = `snap/${name}`;
  const number = Number.parseInt(bytes.toString("latin1"), 10);
  const quoted = JSON.stringify(bytes.toString("latin1", 0, MAX_QUOTED_BYTES));
  const message =
    number > MAX_EPOCH
      ? `${file} contains the epoch ${number}, which is higher than any ` +
        "that an ensemble can reach."
      : `${file} should contain the number of an epoch, but it contains ${quoted}.`;

  return { code: "BAD_EPOCH_FILE", message, file, offset: 0 };
}

/**
 * The position of the only byte in which the two differ, or of the last byte if they are equal;
 * null if several bytes or the lengths differ.
 */
function onlyDifference(before: Buffer | undefined, after: Buffer): number | null {
  if (before === undefined || before.length !== after.length) return null;

  let at = 0;
  while (at < after.length - 1 && before[at] === after[at]) at++;

  return before.subarray(at + 1).equals(after.subarray(at + 1)) ? at : null;
}
