/**
 * A job is a procedure of several disk operations, written as a generator. It reads from top to
 * bottom like an async function, but stays synchronous and deterministic, so that the simulator can
 * run it.
 *
 * ```ts
 * function* replace(disk: DiskClient, bytes: Buffer): Job {
 *   yield* write(disk, "snap", "file.tmp", 0, [bytes], { sync: true });
 *   yield* rename(disk, "snap", "file.tmp", "file");
 * }
 * const cancel = run(replace(disk, bytes), done, failed);
 * ```
 *
 * `yield*` waits for an operation, which throws a StorageError if it fails. A job that is cancelled
 * runs only its `finally` blocks; a `catch` block must throw again what it does not know.
 */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient, ReadOptions, WriteOptions } from "./disk-client.ts";
import type { StoredFile } from "./file-names.ts";
import type { StorageFailure } from "./storage-facts.ts";

/** Continues a job with the result of the operation that it waits for. */
type Resume<T> = (failure: StorageFailure | null, value: T) => void;

/** A job yields functions that start an operation, and returns a T. */
export type Job<T = void> = Generator<(resume: Resume<unknown>) => void, T, unknown>;

/** A disk operation has failed. */
export class StorageError extends Error {
  override readonly name: string = "StorageError";
  readonly failure: StorageFailure;

  constructor(failure: StorageFailure) {
    super(failure.message);
    this.failure = failure;
  }
}

/** The disk has answered, and what it holds cannot be right. */
export class DamageError extends StorageError {
  override readonly name = "DamageError";
}

/**
 * Thrown into a job to cancel it. The generator's `return` would not do: if the `finally` block of
 * an inner job waits for an operation, the outer job goes on afterwards as if nothing had happened.
 */
const CANCELLED = new Error("The job was cancelled.");

/**
 * Starts a job. Any error other than a StorageError is a bug, and is not caught.
 * @returns a function that cancels the job, after which neither callback is called
 */
export function run<T>(
  job: Job<T>,
  done: (value: T) => void,
  failed: (error: StorageError) => void,
): () => void {
  let isCancelled = false;

  // The callback of the operation that the job waits for; null while it runs, and after its end.
  let awaited: Resume<unknown> | null = null;

  const runFinallyBlocks = () => job.throw(CANCELLED);

  /** Runs the job up to its next operation, and starts that operation. */
  const advance = (step: () => ReturnType<Job<T>["next"]>): void => {
    awaited = null;
    const wasCancelled = isCancelled;

    let next: ReturnType<typeof step>;
    try {
      next = step();

      // A generator cannot be stopped by something that it calls, but only at its next wait.
      if (isCancelled && !wasCancelled) next = runFinallyBlocks();
    } catch (error) {
      if (error === CANCELLED) return;
      if (!(error instanceof StorageError)) throw error;
      if (!isCancelled) failed(error);
      return;
    }

    if (next.done) {
      if (!isCancelled) done(next.value);
      return;
    }

    const resume: Resume<unknown> = (failure, value) => {
      // The operation of a cancelled job still answers, but the job has moved on.
      if (awaited !== resume) return;

      advance(() => (failure === null ? job.next(value) : job.throw(new StorageError(failure))));
    };
    awaited = resume;

    const startOperation = next.value;
    startOperation(resume);
  };

  advance(() => job.next());

  return () => {
    if (isCancelled) return;

    isCancelled = true;
    if (awaited !== null) advance(runFinallyBlocks);
  };
}

/** Waits for an operation that calls back. */
export function* wait<T = void>(start: (resume: Resume<T>) => void): Job<T> {
  return (yield start) as T;
}

/** Waits for something that cannot fail. */
export function until(start: (resume: () => void) => void): Job {
  return wait((resume) => start(() => resume(null)));
}

/** Runs a job, and returns its failure instead of throwing it; null if the job succeeds. */
export function* failureOf(job: Job<unknown>): Job<StorageFailure | null> {
  try {
    yield* job;
    return null;
  } catch (error) {
    if (error instanceof StorageError) return error.failure;
    throw error;
  }
}

// ---- the operations of DiskClient, as steps of a job

/** For jobs that only read. */
export type Reader = Pick<DiskClient, "read">;

export function list(disk: DiskClient, area: DiskArea): Job<readonly StoredFile[]> {
  return wait((resume) => disk.list(area, resume));
}

/** Returns fewer bytes than `length` only at the end of the file. */
export function read(
  disk: Reader,
  area: DiskArea,
  file: string,
  offset: number,
  length: number,
  options: ReadOptions = {},
): Job<Buffer> {
  return wait((resume) => disk.read(area, file, offset, length, resume, options));
}

/** Reads a small file that the server can do without. Returns no bytes if the read fails. */
export function readOrEmpty(
  disk: Reader,
  area: DiskArea,
  file: string,
  maxBytes: number,
): Job<Buffer> {
  return wait((resume) =>
    disk.read(area, file, 0, maxBytes, (_failure, bytes) => resume(null, bytes)),
  );
}

export function write(
  disk: DiskClient,
  area: DiskArea,
  file: string,
  offset: number,
  bytes: readonly Buffer[],
  options: WriteOptions,
): Job {
  return wait((resume) => disk.write(area, file, offset, bytes, options, resume));
}

export function rename(disk: DiskClient, area: DiskArea, from: string, to: string): Job {
  return wait((resume) => disk.rename(area, from, to, resume));
}

export function remove(disk: DiskClient, area: DiskArea, file: string): Job {
  return wait((resume) => disk.remove(area, file, resume));
}

export function truncateLog(disk: DiskClient, file: string, length: number): Job {
  return wait((resume) => disk.truncateLog(file, length, resume));
}
