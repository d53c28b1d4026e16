/**
 * Reads snapshot files: `inspectSnapshot` takes a quick look whether a file is complete, and
 * `loadSnapshot` loads it into a database and checks its checksums. A file has a header, a body
 * with the sessions and nodes, and a trailer with the checksums (see snapshot-format.ts).
 */
import { OperatingError } from "../../../common/errors.ts";
import { threshold } from "../../../common/threshold.ts";
import type { Database } from "../../tree/database.ts";
import { TreeLoader } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import type { SnapshotFile } from "../file-names.ts";
import { type Job, type Reader, read, StorageError } from "../job.ts";
import { type ByteStream, decompressor, MAGIC } from "./compression.ts";
import {
  ensembleIdIn,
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
  /** The id of the ensemble in the header, if it has one. */
  ensembleId: string | null = null;

  readonly #input = decompressor((bytes) => this.#pushPlain(bytes));
  readonly #loader: TreeLoader;
  #hasHeader = false;

  /** The checksum of the header and of the body so far. */
  #checksum = ADLER_START;

  #trailer: Buffer[] = [];
  #trailerBytes = 0;

  /** Empties the database. */
  constructor(database: Database) {
    this.#loader = new TreeLoader(database);
  }

  /**
   * The caller may overwrite the chunk afterwards.
   * @throws SnapshotError or TreeLoadError, after which the database must be cleared
   */
  push(chunk: Buffer): void {
    this.#input.push(chunk);
  }

  /**
   * To be called after the last chunk. Checks the checksums.
   * @returns the digest section, if the file has one
   * @throws SnapshotError
   */
  end(): SnapshotDigest | null {
    this.#input.end();
    if (!this.#loader.done) throw new SnapshotError("it ends in the middle of the znodes");

    const trailer = readTrailer(Buffer.concat(this.#trailer), this.#checksum);
    if (!trailer.valid) throw new SnapshotError(trailer.reason);

    return trailer.digest;
  }

  /** Receives the decompressed bytes. The first chunk has the whole header. */
  #pushPlain(chunk: Buffer): void {
    if (!this.#hasHeader) {
      this.#hasHeader = true;
      if (!isSnapshotHeader(chunk))
        throw new SnapshotError("it does not start with ZKSN, the header of a snapshot");

      this.ensembleId = ensembleIdIn(chunk);
      this.#checksum = adler32(this.#checksum, chunk, 0, SNAPSHOT_HEADER_BYTES);
      this.#pushBody(chunk.subarray(SNAPSHOT_HEADER_BYTES));
    } else if (this.#loader.done) {
      this.#pushTrailer(chunk);
    } else {
      this.#pushBody(chunk);
    }
  }

  #pushBody(chunk: Buffer): void {
    this.#loader.push(chunk);
    if (!this.#loader.done) {
      this.#checksum = adler32(this.#checksum, chunk, 0, chunk.length);
      return;
    }

    // The body ends in this chunk, and the rest of the chunk belongs to the trailer.
    const rest = this.#loader.rest();
    this.#checksum = adler32(this.#checksum, chunk, 0, chunk.length - rest.length);
    this.#pushTrailer(rest);
  }

  #pushTrailer(chunk: Buffer): void {
    this.#trailer.push(Buffer.from(chunk));
    this.#trailerBytes += chunk.length;

    if (this.#trailerBytes > MAX_TRAILER_BYTES) {
      throw new SnapshotError(
        `it has more than ${MAX_TRAILER_BYTES} bytes of unknown data after the last znode`,
      );
    }
  }
}

/** Whether a file can be used as a snapshot. `reason` is a clause for the operator's log. */
export type SnapshotVerdict =
  | {
      readonly type: "whole";
      readonly digest: SnapshotDigest | null;
      /** Set if the header names an ensemble. */
      readonly ensembleId?: string;
    }
  | { readonly type: "unusable"; readonly reason: string };

const UNFINISHED_REASON =
  "it does not end like a complete snapshot (if it is compressed, its name " +
  "must end with .gz or .snappy)";

/**
 * Checks only the last bytes of a plain file, or the first bytes of a compressed one, as
 * SnapStream.isValidSnapshot does. The verdict has no digest and no id.
 */
export function* inspectSnapshot(disk: Reader, file: SnapshotFile): Job<SnapshotVerdict> {
  if (file.size < MIN_SNAPSHOT_BYTES) {
    return { type: "unusable", reason: `it has only ${file.size} bytes` };
  }

  const { offset, expected } = signatureOf(file);
  const found = yield* read(disk, "snap", file.name, offset, expected.length);
  if (found.equals(expected)) return { type: "whole", digest: null };

  const isPlain = file.compression === "none";
  return {
    type: "unusable",
    reason: isPlain
      ? UNFINISHED_REASON
      : "it is not compressed in the format that the end of its name (.gz or .snappy) indicates",
  };
}

/**
 * Empties the database and reads the file into it. If the file is unusable, a part of it may remain
 * in the database.
 */
export function* loadSnapshot(
  disk: Reader,
  file: SnapshotFile,
  database: Database,
): Job<SnapshotVerdict> {
  const parser = new SnapshotParser(database);

  try {
    yield* readChunks(disk, file, CHUNK_BYTES.value, parser);
    const digest = parser.end();
    const { ensembleId } = parser;
    return { type: "whole", digest, ...(ensembleId !== null && { ensembleId }) };
  } catch (error) {
    if (!(error instanceof OperatingError)) throw error;
    return { type: "unusable", reason: error.message };
  }
}

/**
 * Passes the file to `target` in chunks, whose memory is used again for later ones. The host
 * decompresses gzip, but not Snappy.
 * @throws SnapshotError if the gzip stream is damaged
 */
export function* readChunks(
  disk: Reader,
  { name, compression }: SnapshotFile,
  chunkBytes: number,
  target: Pick<ByteStream, "push">,
): Job {
  const gunzip = compression === "gzip";
  const chunkAt = (offset: number, spare?: Buffer) =>
    read(disk, "snap", name, offset, chunkBytes, { gunzip, spare });

  try {
    let bytes = yield* chunkAt(0);
    for (let offset = chunkBytes; bytes.length === chunkBytes; offset += chunkBytes) {
      target.push(bytes);
      bytes = yield* chunkAt(offset, bytes);
    }
    if (bytes.length > 0) target.push(bytes);
  } catch (cause) {
    const isZlibError = cause instanceof StorageError && cause.failure.code.startsWith("Z_");
    if (!isZlibError) throw cause;

    throw new SnapshotError(`it cannot be decompressed: ${cause.message}`, { cause });
  }
}

/** The bytes that a valid file of this kind has, and where they are. */
function signatureOf({ compression, size }: SnapshotFile): { offset: number; expected: Buffer } {
  if (compression !== "none") return { offset: 0, expected: MAGIC[compression] };

  return { offset: size - SNAPSHOT_END.length, expected: SNAPSHOT_END };
}
