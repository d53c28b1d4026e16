/** Loads snapshots, and checks whether a file is a complete one. */
import { OperatingError } from "../../../common/errors.ts";
import { threshold } from "../../../common/threshold.ts";
import type { Database } from "../../tree/database.ts";
import { TreeLoader } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import type { SnapshotFile } from "../file-names.ts";
import { type Job, type Reader, read, StorageError, wait } from "../job.ts";
import { type ByteStream, decompressor, MAGIC } from "./compression.ts";
import {
  isSnapshotHeader,
  MAX_TRAILER_BYTES,
  MIN_SNAPSHOT_BYTES,
  readTrailer,
  SNAPSHOT_END,
  SNAPSHOT_HEADER_BYTES,
  type SnapshotDigest,
  SnapshotError,
} from "./snapshot-format.ts";

const CHUNK_BYTES = threshold("snapshot chunk", 2 ** 19, 333);

/** Parses a snapshot, plain or with Snappy, from a stream of chunks directly into a database. */
export class SnapshotParser {
  readonly #input = decompressor((bytes) => this.#plain(bytes));
  readonly #loader: TreeLoader;
  #sum = ADLER_START;
  #started = false;
  #trailer: Buffer[] = [];
  #trailerBytes = 0;

  /** Empties the database. */
  constructor(database: Database) {
    this.#loader = new TreeLoader(database);
  }

  /**
   * Throws SnapshotError or TreeLoadError; the database must then be cleared. The chunk must not
   * change afterwards.
   */
  push(chunk: Buffer): void {
    this.#input.push(chunk);
  }

  #plain(chunk: Buffer): void {
    if (!this.#started) {
      this.#started = true;
      if (!isSnapshotHeader(chunk)) throw new SnapshotError("it does not start with ZKSN");
      this.#sum = adler32(this.#sum, chunk, 0, SNAPSHOT_HEADER_BYTES);
      return this.#body(chunk.subarray(SNAPSHOT_HEADER_BYTES));
    }
    if (this.#loader.done) {
      this.#rest(chunk);
    } else {
      this.#body(chunk);
    }
  }

  /** Called after the last chunk: checks the seals. Throws SnapshotError. */
  end(): SnapshotDigest | null {
    this.#input.end();
    if (!this.#loader.done) throw new SnapshotError("it ends before its nodes do");
    const trailer = readTrailer(Buffer.concat(this.#trailer), this.#sum);
    if (!trailer.valid) throw new SnapshotError(trailer.reason);
    return trailer.digest;
  }

  #body(chunk: Buffer): void {
    this.#loader.push(chunk);
    if (!this.#loader.done) {
      this.#sum = adler32(this.#sum, chunk, 0, chunk.length);
      return;
    }
    const rest = this.#loader.rest();
    this.#sum = adler32(this.#sum, chunk, 0, chunk.length - rest.length);
    this.#rest(rest);
  }

  #rest(chunk: Buffer): void {
    this.#trailer.push(chunk);
    this.#trailerBytes += chunk.length;
    if (this.#trailerBytes > MAX_TRAILER_BYTES) {
      throw new SnapshotError("it continues long after its nodes");
    }
  }
}

/** `unusable` says why the file is not a valid snapshot, so that the next older one is tried. */
export type SnapshotVerdict =
  | { readonly type: "whole"; readonly digest: SnapshotDigest | null }
  | { readonly type: "unusable"; readonly reason: string };

const UNFINISHED =
  "its end is not that of a complete snapshot (the name of a compressed one must " +
  "end with .gz or .snappy)";

/** Checks only the first or last bytes, as SnapStream.isValidSnapshot does. */
export function* inspectSnapshot(disk: Reader, file: SnapshotFile): Job<SnapshotVerdict> {
  if (file.size < MIN_SNAPSHOT_BYTES) {
    return { type: "unusable", reason: `it has only ${file.size} bytes` };
  }
  const { offset, mark } = finishedMark(file);
  if (mark.equals(yield* read(disk, "snap", file.name, offset, mark.length))) {
    return { type: "whole", digest: null };
  }
  return {
    type: "unusable",
    reason: file.compression === "none" ? UNFINISHED : "it does not begin as its suffix says",
  };
}

/** Reads the file into the database. */
export function* loadSnapshot(
  disk: Reader,
  file: SnapshotFile,
  database: Database,
): Job<SnapshotVerdict> {
  const parser = new SnapshotParser(database);
  try {
    yield* readChunks(disk, file, CHUNK_BYTES.value, parser);
    return { type: "whole", digest: parser.end() };
  } catch (error) {
    if (!(error instanceof OperatingError)) throw error;
    return { type: "unusable", reason: error.message };
  }
}

/** Passes each chunk on. The host reads ahead, and decompresses gzip. @throws SnapshotError */
export function* readChunks(
  disk: Reader,
  { name, compression }: SnapshotFile,
  chunkBytes: number,
  to: Pick<ByteStream, "push">,
): Job {
  const chunkAt = (offset: number) =>
    wait<Buffer>((resume) =>
      disk.read("snap", name, offset, chunkBytes, resume, compression === "gzip"),
    );
  try {
    let bytes = yield* chunkAt(0);
    for (let offset = chunkBytes; bytes.length === chunkBytes; offset += chunkBytes) {
      to.push(bytes);
      bytes = yield* chunkAt(offset);
    }
    if (bytes.length > 0) to.push(bytes);
  } catch (cause) {
    if (!(cause instanceof StorageError && cause.failure.code.startsWith("Z_"))) throw cause;
    throw new SnapshotError(`it cannot be decompressed: ${cause.message}`, { cause });
  }
}

function finishedMark({ compression, size }: SnapshotFile): { offset: number; mark: Buffer } {
  if (compression !== "none") return { offset: 0, mark: MAGIC[compression] };
  return { offset: size - SNAPSHOT_END.length, mark: SNAPSHOT_END };
}
