import { assert } from "../../common/assert.ts";
import type { DiskArea, DiskEffect, DiskInput } from "../../common/io/disk-io.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { StoredFile } from "./file-names.ts";
import type { StorageFailure } from "./storage-facts.ts";

export type Done = (failure: StorageFailure | null) => void;

/** Interval in ms at which writes to a full disk are retried. */
const RETRY_MS = 1000;

/** ENOSPC, or the user's disk quota is exhausted. */
function isFull(code: string): boolean {
  return code === "ENOSPC" || code === "EDQUOT";
}

type DiskResult = Pick<Extract<DiskInput, { type: "DISK_DONE" }>, "bytes" | "files">;

interface Waiting {
  /** Gets either a failure or the result. */
  done: (failure: StorageFailure | null, result: DiskResult) => void;
  readonly what: string;
  readonly file: string;
  readonly offset: number;
  /**
   * The write to retry when the disk is full. Repeating it is safe: it writes the same bytes to the
   * same place and was not acknowledged.
   */
  readonly repeatable: DiskEffect | null;
}

export interface WriteOptions {
  readonly sync: boolean;
  /** Minimum size of the file in bytes afterwards. */
  readonly size?: number;
  /** Whether to wait for free space on a full disk instead of failing. */
  readonly retryOnFullDisk?: boolean;
}

export interface DiskClientOptions {
  readonly logger: Logger;
  readonly environment: Pick<Environment, "monotonicMs">;
}

/**
 * Sends file operations as effects and passes their results to callbacks. There is one operation
 * per group or chunk, never one per txn.
 */
export class DiskClient {
  readonly #effects: () => { push(effect: DiskEffect): unknown };
  readonly #waiting = new Map<number, Waiting>();
  readonly #options: DiskClientOptions;
  /** Writes that found the disk full and have not ended since. */
  readonly #withoutRoom = new Set<DiskEffect>();
  /**
   * Those of them that the disk is not working on. Only these may be retried: the first attempt
   * that succeeds returns the bytes to their owner, so a second one would write whatever the owner
   * puts there next.
   */
  readonly #toRetry: DiskEffect[] = [];
  #fullSinceMs = 0;
  #triedMs = 0;
  #lastId = 0;

  constructor(effects: () => { push(effect: DiskEffect): unknown }, options: DiskClientOptions) {
    this.#effects = effects;
    this.#options = options;
  }

  /** Whether the disk is full and writes are waiting for free space. */
  get isFull(): boolean {
    return this.#withoutRoom.size > 0;
  }

  /** Retries writes that found the disk full. To be called regularly as long as there are any. */
  retry(): void {
    const nowMs = this.#options.environment.monotonicMs();
    if (nowMs - this.#triedMs < RETRY_MS) return;
    this.#triedMs = nowMs;
    for (const effect of this.#toRetry.splice(0)) this.#effects().push(effect);
  }

  /**
   * Receives the result of an effect. Ignores those of effects that others sent (with ids below
   * zero) or that were abandoned.
   */
  input(input: DiskInput): void {
    const waiting = this.#waiting.get(input.id);
    if (waiting === undefined) return;
    const { repeatable } = waiting;
    if (input.type === "DISK_FAILED" && repeatable !== null && isFull(input.code)) {
      return this.#awaitRoom(repeatable, waiting.file);
    }
    this.#waiting.delete(input.id);
    if (repeatable !== null && this.#withoutRoom.delete(repeatable) && !this.isFull) {
      this.#tellRoom();
    }
    if (input.type === "DISK_DONE") return waiting.done(null, input);
    const { code, message } = input;
    const { what, file, offset } = waiting;
    const text = `cannot ${what} ${file} at offset ${offset}: ${message}`;
    waiting.done({ code, message: text, file, offset }, NO_RESULT);
  }

  /**
   * Calls back when the changes to files that are under way now have ended, also those of cancelled
   * jobs.
   */
  whenSettled(settled: () => void): void {
    const changes = [...this.#waiting.values()].filter(
      ({ what }) => what !== "read" && what !== "list",
    );
    let left = changes.length;
    if (left === 0) settled();
    for (const change of changes) {
      const { done } = change;
      change.done = (failure, result) => {
        done(failure, result);
        if (--left === 0) settled();
      };
    }
  }

  /** Ignores the results of all operations in progress. The operations themselves continue. */
  abandon(): void {
    this.#waiting.clear();
    this.#withoutRoom.clear();
    this.#toRetry.length = 0;
  }

  list(
    area: DiskArea,
    done: (failure: StorageFailure | null, files: readonly StoredFile[]) => void,
  ): void {
    const id = this.#wait("list", area, null, 0, (failure, { files = [] }) => done(failure, files));
    this.#effects().push({ type: "disk.list", id, area });
  }

  /** Returns fewer bytes than `length` only at the end of the file. */
  read(
    area: DiskArea,
    file: string,
    offset: number,
    length: number,
    done: (failure: StorageFailure | null, bytes: Buffer) => void,
    gunzip = false,
  ): void {
    assert(offset >= 0 && length > 0, "A read names bytes.");
    const id = this.#wait("read", area, file, offset, (failure, { bytes = EMPTY }) =>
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
    });
  }

  deflate(
    area: DiskArea,
    file: string,
    plain: Buffer,
    level: number,
    done: (failure: StorageFailure | null, bytes: Buffer) => void,
  ): void {
    const id = this.#wait("compress", area, file, 0, (failure, { bytes = EMPTY }) =>
      done(failure, bytes),
    );
    this.#effects().push({ type: "disk.deflate", id, area, file, bytes: plain, level });
  }

  /** `bytes` must not change until `done` is called. */
  write(
    area: DiskArea,
    file: string,
    offset: number,
    bytes: readonly Buffer[],
    { retryOnFullDisk = false, ...options }: WriteOptions,
    done: Done,
  ): void {
    const id = this.#lastId + 1;
    const effect: DiskEffect = { type: "disk.write", id, area, file, offset, bytes, ...options };
    this.#wait("write", area, file, offset, done, retryOnFullDisk ? effect : null);
    this.#effects().push(effect);
  }

  rename(area: DiskArea, from: string, to: string, done: Done): void {
    const id = this.#wait("rename", area, from, 0, done);
    this.#effects().push({ type: "disk.rename", id, area, from, to });
  }

  remove(area: DiskArea, file: string, done: Done): void {
    const id = this.#wait("remove", area, file, 0, done);
    this.#effects().push({ type: "disk.remove", id, area, file });
  }

  truncate(area: DiskArea, file: string, length: number, done: Done): void {
    const id = this.#wait("truncate", area, file, length, done);
    this.#effects().push({ type: "disk.truncate", id, area, file, length });
  }

  #wait(
    what: string,
    area: DiskArea,
    name: string | null,
    offset: number,
    done: Waiting["done"],
    repeatable: DiskEffect | null = null,
  ): number {
    const id = ++this.#lastId;
    this.#waiting.set(id, {
      what,
      file: name === null ? area : `${area}/${name}`,
      offset,
      done,
      repeatable,
    });
    return id;
  }

  #awaitRoom(write: DiskEffect, file: string): void {
    const { environment, logger } = this.#options;
    this.#triedMs = environment.monotonicMs();
    if (!this.isFull) {
      this.#fullSinceMs = this.#triedMs;
      const message = "The disk is full: writes wait until there is room, reads continue.";
      logger({ level: "error", message, data: { code: "DISK_FULL", file } });
    }
    this.#withoutRoom.add(write);
    this.#toRetry.push(write);
  }

  #tellRoom(): void {
    const { environment, logger } = this.#options;
    const tookMs = Math.round(environment.monotonicMs() - this.#fullSinceMs);
    logger({
      level: "info",
      message: "There is room on the disk again: writes continue.",
      data: { tookMs },
    });
  }
}

const EMPTY = Buffer.alloc(0);
const NO_RESULT: DiskResult = {};
