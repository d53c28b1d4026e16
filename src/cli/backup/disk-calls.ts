/**
 * Promise versions of the server's file operations. The server's storage code uses callbacks and
 * generators; the commands do one thing after another, and prefer `await`. All functions reject
 * with a Refusal.
 */
import type { DiskArea } from "../../common/io/disk-io.ts";
import type { DiskClient } from "../../server/persistence/disk-client.ts";
import { DamageError, type Job, run } from "../../server/persistence/job.ts";
import type { StorageFailure } from "../../server/persistence/storage-facts.ts";
import { DiskRefusal, Refusal } from "./refusal.ts";

/** Runs a job of the server's storage: a generator that yields disk operations. */
export function runJob<T>(job: Job<T>): Promise<T> {
  return new Promise((resolve, reject) =>
    run(job, resolve, (error) => {
      const { failure } = error;
      reject(
        error instanceof DamageError ? new Refusal(failure.message) : new DiskRefusal(failure),
      );
    }),
  );
}

/** Starts an operation that has no result, and resolves when it calls `done`. */
export function completion(
  call: (done: (failure: StorageFailure | null) => void) => void,
): Promise<void> {
  return new Promise((resolve, reject) =>
    call((failure) => (failure === null ? resolve() : reject(new DiskRefusal(failure)))),
  );
}

/** Returns fewer bytes than requested only at the end of the file. */
export function read(
  disk: DiskClient,
  area: DiskArea,
  file: string,
  offset: number,
  length: number,
): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    disk.read(area, file, offset, length, (failure, bytes) =>
      failure === null ? resolve(bytes) : reject(new DiskRefusal(failure)),
    ),
  );
}

/** Resolves when the bytes are durable. */
export function write(
  disk: DiskClient,
  area: DiskArea,
  file: string,
  offset: number,
  bytes: Buffer,
): Promise<void> {
  return completion((done) => disk.write(area, file, offset, [bytes], { sync: true }, done));
}

const CHUNK_BYTES = 2 ** 20;

/** Which file to copy, and between which directories. */
export interface FileCopy {
  readonly from: DiskClient;
  readonly to: DiskClient;
  readonly area: DiskArea;
  readonly name: string;
  /** Name of the copy; default: the same name. */
  readonly as?: string;
}

/** Overwrites an existing file with that name. */
export async function copyFile({ from, to, area, name, as = name }: FileCopy): Promise<void> {
  await completion((done) => to.remove(area, as, done));

  let offset = 0;
  let bytes: Buffer;
  do {
    bytes = await read(from, area, name, offset, CHUNK_BYTES);
    // An empty file needs one write too, to be created.
    if (bytes.length > 0 || offset === 0) await write(to, area, as, offset, bytes);
    offset += bytes.length;
  } while (bytes.length === CHUNK_BYTES);
}
