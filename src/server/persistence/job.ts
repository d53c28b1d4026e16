/**
 * Disk procedures are generators: they read from top to bottom, and stay synchronous and
 * deterministic. `yield*` waits for an operation, which throws a StorageError if it fails. A job
 * that is cancelled runs only its `finally` blocks.
 */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient, WriteOptions } from "./disk-client.ts";
import type { StoredFile } from "./file-names.ts";
import type { StorageFailure } from "./storage-facts.ts";

type Resume<T> = (failure: StorageFailure | null, value: T) => void;
export type Job<T = void> = Generator<(resume: Resume<unknown>) => void, T, unknown>;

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

/** Starts a job. @returns a function that cancels it, after which neither callback is called */
export function run<T>(
  job: Job<T>,
  done: (value: T) => void,
  failed: (error: StorageError) => void,
): () => void {
  let isCancelled = false;
  /** What the job waits for; null while it runs, and after its end. */
  let awaited: Resume<unknown> | null = null;
  const unwind = () => job.return(undefined as T);
  const advance = (step: () => ReturnType<Job<T>["next"]>): void => {
    awaited = null;
    const wasCancelled = isCancelled;
    let next: ReturnType<typeof step>;
    try {
      next = step();
      // A generator cannot be stopped by something that it calls, but only at its next wait.
      if (isCancelled && !wasCancelled) next = unwind();
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return isCancelled ? undefined : failed(error);
    }
    if (next.done) return isCancelled ? undefined : done(next.value);
    const resume: Resume<unknown> = (failure, value) => {
      if (awaited === resume) {
        advance(() => (failure === null ? job.next(value) : job.throw(new StorageError(failure))));
      }
    };
    awaited = resume;
    next.value(resume);
  };
  advance(() => job.next());
  return () => {
    if (isCancelled) return;
    isCancelled = true;
    if (awaited !== null) advance(unwind);
  };
}

/** Waits for an operation that calls back. */
export function* wait<T = void>(start: (resume: Resume<T>) => void): Job<T> {
  return (yield start) as T;
}

/** Waits for something that cannot fail. */
export const until = (start: (resume: () => void) => void): Job =>
  wait((resume) => start(() => resume(null)));

/** Runs a job whose failure the caller deals with. @returns null if it succeeds */
export function* failureOf(job: Job<unknown>): Job<StorageFailure | null> {
  try {
    yield* job;
    return null;
  } catch (error) {
    if (error instanceof StorageError) return error.failure;
    throw error;
  }
}

// The operations of DiskClient.

export type Reader = Pick<DiskClient, "read">;

export const list = (disk: DiskClient, area: DiskArea): Job<readonly StoredFile[]> =>
  wait((resume) => disk.list(area, resume));

export const read = (
  disk: Reader,
  area: DiskArea,
  file: string,
  offset: number,
  length: number,
): Job<Buffer> => wait((resume) => disk.read(area, file, offset, length, resume));

export const write = (
  disk: DiskClient,
  area: DiskArea,
  file: string,
  offset: number,
  bytes: readonly Buffer[],
  options: WriteOptions,
): Job => wait((resume) => disk.write(area, file, offset, bytes, options, resume));

export const rename = (disk: DiskClient, area: DiskArea, from: string, to: string): Job =>
  wait((resume) => disk.rename(area, from, to, resume));

export const remove = (disk: DiskClient, area: DiskArea, file: string): Job =>
  wait((resume) => disk.remove(area, file, resume));

export const truncate = (disk: DiskClient, area: DiskArea, file: string, length: number): Job =>
  wait((resume) => disk.truncate(area, file, length, resume));
