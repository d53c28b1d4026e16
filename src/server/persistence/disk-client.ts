/**
 * The storage's access to the disk. The server does no I/O itself, so each file operation is sent
 * to the host as an effect with an id. The result comes back as an input with the same id, and is
 * passed to the operation's callback. There is one operation per group of txns or chunk of a file,
 * never one per txn.
 *
 * A write with `retryOnFullDisk` does not fail if the disk is full. It is repeated every second
 * until it succeeds, so the server survives and goes on serving reads.
 */
import { assert } from "../../common/assert.ts";
import type { DiskArea, DiskEffect, DiskInput, FileRequirement } from "../../common/io/disk-io.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { StoredFile } from "./file-names.ts";
import { LOG_END_BYTES } from "./log/log-format.ts";
import type { StorageFailure } from "./storage-facts.ts";

/** Called when an operation has ended; with null if it has succeeded. */
export type Done = (failure: StorageFailure | null) => void;

/** The interval at which writes to a full disk are retried. */
const RETRY_MS = 1000;

const EMPTY = Buffer.alloc(0);

type DiskResult = Pick<Extract<DiskInput, { type: "DISK_DONE" }>, "bytes" | "files">;

const NO_RESULT: DiskResult = {};

/** An operation that the host has not answered yet. */
interface PendingOperation {
  /** Gets either a failure or the result. */
  done: (failure: StorageFailure | null, result: DiskResult) => void;

  // These three describe the operation in an error message.
  readonly verb: "list" | "read" | "compress" | "write" | "rename" | "remove" | "truncate";
  readonly file: string;
  readonly offset: number;

  /**
   * The write to retry when the disk is full. Repeating it is safe: it writes the same bytes to the
   * same place and was not acknowledged.
   */
  readonly repeatable: DiskEffect | null;
}

export interface ReadOptions {
  /** Whether offset and length refer to the decompressed content of a gzip file. */
  readonly gunzip?: boolean;
  /** The result of an earlier read. It may be overwritten, so no view of it may be in use. */
  readonly spare?: Buffer | undefined;
}

export interface WriteOptions {
  /** Whether the bytes must be durable before the write is answered. */
  readonly sync: boolean;
  /** Minimum size of the file in bytes afterwards. */
  readonly size?: number | undefined;
  readonly requires?: FileRequirement | undefined;
  /** Whether to wait for free space on a full disk instead of failing. */
  readonly retryOnFullDisk?: boolean;
}

export interface DiskClientOptions {
  readonly logger: Logger;
  readonly environment: Pick<Environment, "monotonicMs">;
}

export class DiskClient {
  readonly #effects: () => { push(effect: DiskEffect): unknown };
  readonly #options: DiskClientOptions;

  /** By the id of their effect. */
  readonly #pending = new Map<number, PendingOperation>();

  /** Writes that found the disk full and have not ended since. */
  readonly #withoutRoom = new Set<DiskEffect>();

  /**
   * The writes of `#withoutRoom` that the disk is not working on. Only these may be retried: the
   * first attempt that succeeds returns the bytes to their owner, so a second one would write
   * whatever the owner puts there next.
   */
  readonly #toRetry: DiskEffect[] = [];

  #fullSinceMs = 0;
  #lastAttemptMs = 0;
  #lastId = 0;

  /** @param effects returns the list for the effects of the input that is being processed */
  constructor(effects: () => { push(effect: DiskEffect): unknown }, options: DiskClientOptions) {
    this.#effects = effects;
    this.#options = options;
  }

  // ---- operations

  list(
    area: DiskArea,
    done: (failure: StorageFailure | null, files: readonly StoredFile[]) => void,
  ): void {
    const id = this.#register("list", area, null, 0, (failure, { files = [] }) =>
      done(failure, files),
    );
    this.#effects().push({ type: "disk.list", id, area });
  }

  /** Returns fewer bytes than `length` only at the end of the file, and none after a failure. */
  read(
    area: DiskArea,
    file: string,
    offset: number,
    length: number,
    done: (failure: StorageFailure | null, bytes: Buffer) => void,
    { gunzip = false, spare }: ReadOptions = {},
  ): void {
    assert(
      offset >= 0 && length > 0,
      "A read from the disk has an offset of at least 0 and a length of at least 1.",
    );

    const id = this.#register("read", area, file, offset, (failure, { bytes = EMPTY }) =>
      done(failure, bytes),
    );
    this.#effects().push({
      type: "disk.read",
      id,
      area,
      file,
      offset,
      length,
      ...(gunzip && { gunzip }),
      ...(spare !== undefined && { spare }),
    });
  }

  /** Has the host compress a piece of this file, outside the event loop. Nothing is written. */
  deflate(
    area: DiskArea,
    file: string,
    plain: Buffer,
    level: number,
    done: (failure: StorageFailure | null, bytes: Buffer) => void,
  ): void {
    const id = this.#register("compress", area, file, 0, (failure, { bytes = EMPTY }) =>
      done(failure, bytes),
    );
    this.#effects().push({ type: "disk.deflate", id, area, file, bytes: plain, level });
  }

  /** Creates the file if necessary. `bytes` must not change until `done` is called. */
  write(
    area: DiskArea,
    file: string,
    offset: number,
    bytes: readonly Buffer[],
    { sync, size, requires, retryOnFullDisk = false }: WriteOptions,
    done: Done,
  ): void {
    // The effect is registered for retries, so it needs its id before `#register` returns that id.
    const id = this.#lastId + 1;
    const effect: DiskEffect = {
      type: "disk.write",
      id,
      area,
      file,
      offset,
      bytes,
      sync,
      size,
      requires,
    };

    this.#register("write", area, file, offset, done, retryOnFullDisk ? effect : null);
    this.#effects().push(effect);
  }

  rename(area: DiskArea, from: string, to: string, done: Done): void {
    const id = this.#register("rename", area, from, 0, done);
    this.#effects().push({ type: "disk.rename", id, area, from, to });
  }

  remove(area: DiskArea, file: string, done: Done): void {
    const id = this.#register("remove", area, file, 0, done);
    this.#effects().push({ type: "disk.remove", id, area, file });
  }

  /** Cuts a log after `length` bytes, and leaves the zeros that mark its end. */
  truncateLog(file: string, length: number, done: Done): void {
    const area = "log";
    const id = this.#register("truncate", area, file, length, done);
    this.#effects().push({ type: "disk.truncate", id, area, file, length, padding: LOG_END_BYTES });
  }

  /** @returns the id for the operation's effect */
  #register(
    verb: PendingOperation["verb"],
    area: DiskArea,
    name: string | null,
    offset: number,
    done: PendingOperation["done"],
    repeatable: DiskEffect | null = null,
  ): number {
    this.#lastId++;
    const file = name === null ? area : `${area}/${name}`;
    this.#pending.set(this.#lastId, { verb, file, offset, done, repeatable });

    return this.#lastId;
  }

  // ---- results

  /**
   * Receives the result of an effect. Ignores the results of abandoned operations, and of effects
   * that others have sent (with ids below zero).
   */
  input(input: DiskInput): void {
    const operation = this.#pending.get(input.id);
    if (operation === undefined) return;

    const { verb, file, offset, repeatable } = operation;
    if (input.type === "DISK_FAILED" && repeatable !== null && meansFullDisk(input.code)) {
      this.#waitForRoom(repeatable, file);
      return;
    }

    this.#pending.delete(input.id);
    const hasWaitedForRoom = repeatable !== null && this.#withoutRoom.delete(repeatable);
    if (hasWaitedForRoom && !this.isFull) this.#logRoomAgain();

    if (input.type === "DISK_DONE") {
      operation.done(null, input);
    } else {
      const place = verb === "list" ? "a data directory" : `${file} at offset ${offset}`;
      const message = `cannot ${verb} ${place}: ${input.message}`;
      operation.done({ code: input.code, message, file, offset }, NO_RESULT);
    }
  }

  /**
   * Calls back when the changes to files that are under way now have ended, including those of
   * cancelled jobs.
   */
  whenSettled(settled: () => void): void {
    const changes = [...this.#pending.values()].filter(
      ({ verb }) => verb !== "read" && verb !== "list",
    );

    let changesLeft = changes.length;
    if (changesLeft === 0) settled();

    for (const change of changes) {
      const { done } = change;
      change.done = (failure, result) => {
        done(failure, result);
        changesLeft--;
        if (changesLeft === 0) settled();
      };
    }
  }

  /** Ignores the results of all operations in progress. The operations themselves continue. */
  abandon(): void {
    this.#pending.clear();
    this.#withoutRoom.clear();
    this.#toRetry.length = 0;
  }

  // ---- a full disk

  /** Whether the disk is full and writes are waiting for free space. */
  get isFull(): boolean {
    return this.#withoutRoom.size > 0;
  }

  /** Retries the writes that found the disk full. To be called regularly while `isFull`. */
  retry(): void {
    const nowMs = this.#options.environment.monotonicMs();
    if (nowMs - this.#lastAttemptMs < RETRY_MS) return;

    this.#lastAttemptMs = nowMs;
    for (const effect of this.#toRetry.splice(0)) this.#effects().push(effect);
  }

  #waitForRoom(write: DiskEffect, file: string): void {
    const { environment, logger } = this.#options;
    this.#lastAttemptMs = environment.monotonicMs();

    if (!this.isFull) {
      this.#fullSinceMs = this.#lastAttemptMs;
      const message = "The disk is full: writes wait for free space, and reads continue.";
      logger({ level: "error", message, data: { code: "DISK_FULL", file } });
    }

    this.#withoutRoom.add(write);
    this.#toRetry.push(asSecondAttempt(write));
  }

  #logRoomAgain(): void {
    const { environment, logger } = this.#options;
    const tookMs = Math.round(environment.monotonicMs() - this.#fullSinceMs);

    logger({
      level: "info",
      message: "Disk space is available again, so writes resume.",
      data: { tookMs },
    });
  }
}

/** The first attempt may have created the file, so a second one must not insist on a new file. */
function asSecondAttempt(write: DiskEffect): DiskEffect {
  if (write.type !== "disk.write" || write.requires !== "new") return write;

  const { requires: _, ...rest } = write;
  return rest;
}

/** The disk has no space left, or the user's quota is exhausted. */
function meansFullDisk(code: string): boolean {
  return code === "ENOSPC" || code === "EDQUOT";
}
