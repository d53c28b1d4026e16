/** Loads snapshots, and checks whether a file is a complete one. */
import { OperatingError } from "../../../common/errors.ts";
import type { Database } from "../../tree/database.ts";
import { TreeLoader } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import type { DiskClient } from "../disk-client.ts";
import type { SnapshotFile } from "../file-names.ts";
import type { StorageFailure } from "../storage-facts.ts";
import { decompressor, MAGIC } from "./compression.ts";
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

const CHUNK_BYTES = 2 ** 19;

/** Parses a snapshot, compressed or not, from a stream of chunks directly into a database. */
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

  /** Throws SnapshotError or TreeLoadError; the database must then be cleared. The chunk must not change afterwards. */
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
    if (this.#loader.done) this.#rest(chunk);
    else this.#body(chunk);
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
    if (this.#trailerBytes > MAX_TRAILER_BYTES) throw new SnapshotError("it continues long after its nodes");
  }
}

/**
 * `unusable` says why the file is not a valid snapshot, so that the next older one is tried. `failure`: the disk
 * failed.
 */
export type SnapshotVerdict =
  | { readonly type: "whole"; readonly digest: SnapshotDigest | null }
  | { readonly type: "unusable"; readonly reason: string }
  | { readonly type: "failed"; readonly failure: StorageFailure };

const UNFINISHED =
  "its end is not that of a complete snapshot (the name of a compressed one must end with .gz or .snappy)";

/** Checks only the first or last bytes, as SnapStream.isValidSnapshot does. */
export function inspectSnapshot(disk: DiskClient, file: SnapshotFile, done: (verdict: SnapshotVerdict) => void): void {
  const { offset, mark } = finishedMark(file);
  if (file.size < MIN_SNAPSHOT_BYTES) return done({ type: "unusable", reason: `it has only ${file.size} bytes` });
  disk.read("snap", file.name, offset, mark.length, (failure, bytes) => {
    if (failure !== null) done({ type: "failed", failure });
    else if (bytes.equals(mark)) done({ type: "whole", digest: null });
    else
      done({
        type: "unusable",
        reason: file.compression === "none" ? UNFINISHED : "it does not begin as its suffix says",
      });
  });
}

/** Reads the file into the database, parsing each chunk while the next one is read. */
export function loadSnapshot(
  disk: DiskClient,
  file: SnapshotFile,
  database: Database,
  done: (verdict: SnapshotVerdict) => void,
): void {
  const parser = new SnapshotParser(database);
  let settled = false;
  const settle = (verdict: SnapshotVerdict): void => {
    settled = true;
    done(verdict);
  };
  const read = (offset: number): void =>
    disk.read("snap", file.name, offset, CHUNK_BYTES, (failure, bytes) => {
      if (settled) return;
      if (failure !== null) return settle({ type: "failed", failure });
      const last = bytes.length < CHUNK_BYTES;
      if (!last) read(offset + CHUNK_BYTES);
      try {
        if (bytes.length > 0) parser.push(bytes);
        if (last) settle({ type: "whole", digest: parser.end() });
      } catch (error) {
        if (!(error instanceof OperatingError)) throw error;
        settle({ type: "unusable", reason: error.message });
      }
    });
  read(0);
}

function finishedMark({ compression, size }: SnapshotFile): { offset: number; mark: Buffer } {
  if (compression !== "none") return { offset: 0, mark: MAGIC[compression] };
  return { offset: size - SNAPSHOT_END.length, mark: SNAPSHOT_END };
}
