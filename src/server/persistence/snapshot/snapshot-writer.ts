/**
 * Writes one snapshot file. The snapshot is fuzzy: the tree continues to change while it is
 * serialised, and a replay of the log later makes it exact (ZooKeeper, ATC 2010, section 4.3).
 *
 * The tree is serialised in slices of about two milliseconds, so that requests need not wait long.
 * The next slice begins when the disk has written the last, so the memory stays bounded. The file
 * gets its name only when it is complete and durable.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { threshold } from "../../../common/threshold.ts";
import type { Database } from "../../tree/database.ts";
import { TreeSnapshotter } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import type { DiskClient } from "../disk-client.ts";
import { type SnapshotCompression, snapshotName, unfinishedSnapshotName } from "../file-names.ts";
import { failureOf, type Job, remove, rename, wait, write } from "../job.ts";
import { compressor } from "./compression.ts";
import { type SnapshotDigest, snapshotHeader, snapshotTrailer } from "./snapshot-format.ts";

const SLICE_MS = 2;

/**
 * Small enough that a slice with slow nodes does not take much too long, large enough that the
 * clock is not read for every node.
 */
const NODES_AT_A_TIME = threshold("written nodes", 64, 2);

/** Snappy needs about the time of a slice to compress this many bytes. */
const SNAPPY_SLICE_BYTES = 128 * 1024;

/**
 * The file is synced after this many bytes, because each sync of the log waits for all earlier
 * writes to the disk. With 8 MB, log syncs waited twice as long.
 */
export const SYNC_EVERY_BYTES = threshold("snapshot sync", 2 ** 20, 500);

/** zlib's levels: no compression, and the fastest one. */
const GZIP_STORE = 0;
const GZIP_FASTEST = 1;

/** The source of the bytes of a snapshot file, before compression. */
export interface SnapshotContent {
  /** The zxid for the name of the file. */
  readonly zxid: Zxid;
  /** Whether `next` has returned the last bytes. */
  readonly ended: boolean;
  /**
   * The next bytes, which are valid until the next call; null if the database was emptied, so that
   * the bytes so far are useless.
   */
  next(): Job<Buffer[] | null>;
  /** Called at the end, also after a failure or a cancellation. */
  close(): void;
}

export interface SnapshotWriterOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly environment: Environment;

  /** Whether the file gets a digest section. */
  readonly digestEnabled: boolean;

  /** The id of the ensemble, for the header. By default, none. */
  readonly ensembleId?: string | null;

  /** By default, none. */
  readonly compression?: SnapshotCompression;

  /**
   * Whether a leader waits for the file, and no log is written meanwhile. The file is then synced
   * only once, and gzip only wraps it without compressing.
   */
  readonly isUrgent?: boolean;

  /** By default, the database is serialised. */
  readonly content?: SnapshotContent | undefined;

  /** Runs between two slices of the database. */
  readonly pause?: (() => Job) | undefined;

  /** Waits until everything in the log up to now is durable. */
  readonly logDurable?: () => Job;
}

/**
 * Writes the snapshot under a temporary name, and then renames it. Leaves no file behind if it
 * fails or is cancelled.
 * @returns the zxid in the file's name, after which replay starts; null if the database was emptied
 * meanwhile
 */
export function* writeSnapshot(options: SnapshotWriterOptions): Job<Zxid | null> {
  const { disk, content = new SerialisedTree(options), compression = "none", logDurable } = options;
  const { zxid } = content;
  const temporary = unfinishedSnapshotName(zxid);

  let isNamed = false;
  try {
    const isComplete = yield* writeContent(content, temporary, options);
    if (!isComplete) return null;

    // A follower applies a COMMIT while its own log is still being written, so nodes may show txns
    // that a crash would remove from the log. The snapshot must not get its name before those txns
    // are durable.
    if (logDurable !== undefined) yield* logDurable();

    yield* rename(disk, "snap", temporary, snapshotName(zxid, compression));
    isNamed = true;
    return zxid;
  } finally {
    content.close();
    if (!isNamed) yield* failureOf(remove(disk, "snap", temporary));
  }
}

/** @returns false if the content was abandoned before its end */
function* writeContent(
  content: SnapshotContent,
  file: string,
  { disk, compression = "none", isUrgent }: SnapshotWriterOptions,
): Job<boolean> {
  const level = isUrgent ? GZIP_STORE : GZIP_FASTEST;
  const compress = compressor(compression, (plain) =>
    wait((resume) => disk.deflate("snap", file, plain, level, resume)),
  );

  let offset = 0;
  let synced = 0;
  while (!content.ended) {
    const plain = yield* content.next();
    if (plain === null) return false;

    const bytes = yield* compress(plain, content.ended);
    const sync = content.ended || (!isUrgent && offset - synced >= SYNC_EVERY_BYTES.value);
    yield* write(disk, "snap", file, offset, bytes, { sync });

    for (const part of bytes) offset += part.length;
    if (sync) synced = offset;
  }

  return true;
}

/** The content of a snapshot that is taken from the database, one slice at a time. */
class SerialisedTree implements SnapshotContent {
  readonly zxid: Zxid;
  readonly #source: TreeSnapshotter;
  readonly #options: SnapshotWriterOptions;
  #hasBegun = false;

  /** The bytes that are serialised and have not been returned yet. */
  #rest: Buffer;

  #checksum: number;

  constructor(options: SnapshotWriterOptions) {
    this.#options = options;
    this.zxid = options.database.lastProcessedZxid;
    this.#source = new TreeSnapshotter(options.database);
    this.#rest = snapshotHeader(options.ensembleId);
    this.#checksum = adler32(ADLER_START, this.#rest, 0, this.#rest.length);
  }

  get ended(): boolean {
    return this.#source.ended && this.#rest.length === 0;
  }

  close(): void {
    this.#source.close();
  }

  *next(): Job<Buffer[] | null> {
    const { environment, database, compression, pause } = this.#options;
    if (this.#hasBegun && pause !== undefined) yield* pause();
    this.#hasBegun = true;
    if (this.#source.abandoned) return null;

    // The disk has written the earlier slices, except for `#rest`, which is part of the last one.
    this.#source.recycle();

    const untilMs = environment.monotonicMs() + SLICE_MS;
    const maxBytes = compression === "snappy" ? SNAPPY_SLICE_BYTES : Number.POSITIVE_INFINITY;
    const pieces = [this.#rest];
    let size = this.#rest.length;
    while (!this.#source.ended && size < maxBytes) {
      const piece = this.#serialise();
      pieces.push(piece);
      size += piece.length;
      if (size >= database.sliceBytes || environment.monotonicMs() >= untilMs) break;
    }

    // What exceeds the limit is kept for the next slice.
    const last = pieces.pop()!;
    const fittingBytes = last.length - Math.max(0, size - maxBytes);
    this.#rest = last.subarray(fittingBytes);

    return [...pieces, last.subarray(0, fittingBytes)];
  }

  /** The next nodes, and the trailer with the last of them. */
  #serialise(): Buffer {
    const part = this.#source.next(NODES_AT_A_TIME.value)!;
    this.#checksum = adler32(this.#checksum, part, 0, part.length);
    if (!this.#source.ended) return part;

    return Buffer.concat([part, snapshotTrailer(this.#checksum, this.#digest())]);
  }

  /**
   * The digest of the tree after the last node was written. Once a replay has reached this zxid,
   * the loaded tree is exact and must have this digest.
   */
  #digest(): SnapshotDigest | null {
    const { database, digestEnabled } = this.#options;
    const digest = digestEnabled ? database.digest : null;
    return digest === null ? null : { zxid: database.lastProcessedZxid, digest };
  }
}
