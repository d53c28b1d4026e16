/**
 * Writes one fuzzy snapshot: the tree continues to change while slices of it are serialised
 * (ZooKeeper ATC'10, section 4.3). A slice takes about two milliseconds; the next one starts when
 * the disk has written the last, so memory stays bounded. The file gets its name only when it is
 * complete and durable.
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
const NODES_AT_A_TIME = 64;
/** Snappy takes about a slice for this many bytes. */
const SNAPPY_SLICE_BYTES = 128 * 1024;
/**
 * The file is synced after this many bytes, because each sync of the log waits for all earlier
 * writes to the disk. With 8 MB, log syncs waited twice as long.
 */
export const SYNC_EVERY_BYTES = threshold("snapshot sync", 2 ** 20, 500);

/** The bytes of a snapshot file before compression. */
export interface SnapshotContent {
  readonly zxid: Zxid;
  /** Whether `next` has returned the last bytes. */
  readonly ended: boolean;
  /** null if the bytes so far have become useless. */
  next(): Job<Buffer[] | null>;
  close(): void;
}

export interface SnapshotWriterOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly environment: Environment;
  readonly digestEnabled: boolean;
  /** Default: none. */
  readonly compression?: SnapshotCompression;
  /**
   * Whether a leader waits for the file, and no log is written beside it. It is then synced only
   * once, and gzip only wraps it.
   */
  readonly isUrgent?: boolean;
  /** Default: the database is serialised. */
  readonly content?: SnapshotContent | undefined;
  /** Runs between two slices of the database. */
  readonly pause?: (() => Job) | undefined;
  /** Waits until everything in the log up to now is durable. */
  readonly logDurable?: () => Job;
}

/**
 * Leaves no file behind if it fails or is cancelled.
 * @returns the zxid in the file's name, after which replay starts; null if the database was emptied
 * meanwhile
 */
export function* writeSnapshot(options: SnapshotWriterOptions): Job<Zxid | null> {
  const {
    disk,
    content = new Slices(options),
    compression = "none",
    isUrgent,
    logDurable,
  } = options;
  const { zxid } = content;
  const temporary = unfinishedSnapshotName(zxid);
  const compress = compressor(compression, (plain) =>
    wait((resume) => disk.deflate("snap", temporary, plain, isUrgent ? 0 : 1, resume)),
  );
  let isNamed = false;
  try {
    for (let offset = 0, synced = 0; !content.ended; ) {
      const plain = yield* content.next();
      if (plain === null) return null;
      const bytes = yield* compress(plain, content.ended);
      const sync = content.ended || (!isUrgent && offset - synced >= SYNC_EVERY_BYTES.value);
      yield* write(disk, "snap", temporary, offset, bytes, { sync });
      for (const part of bytes) offset += part.length;
      if (sync) synced = offset;
    }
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

class Slices implements SnapshotContent {
  readonly zxid: Zxid;
  #hasBegun = false;
  readonly #source: TreeSnapshotter;
  readonly #options: SnapshotWriterOptions;
  /** What is serialised and has not been returned. */
  #rest = snapshotHeader();
  #sum = adler32(ADLER_START, this.#rest, 0, this.#rest.length);

  constructor(options: SnapshotWriterOptions) {
    this.#options = options;
    this.zxid = options.database.lastProcessedZxid;
    this.#source = new TreeSnapshotter(options.database);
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
    const untilMs = environment.monotonicMs() + SLICE_MS;
    const mostBytes = compression === "snappy" ? SNAPPY_SLICE_BYTES : Number.POSITIVE_INFINITY;
    const pieces = [this.#rest];
    let size = this.#rest.length;
    while (!this.#source.ended && size < mostBytes) {
      pieces.push(this.#serialise());
      size += pieces.at(-1)!.length;
      if (size >= database.sliceBytes || environment.monotonicMs() >= untilMs) break;
    }
    const last = pieces.pop()!;
    const fits = last.length - Math.max(0, size - mostBytes);
    this.#rest = last.subarray(fits);
    return [...pieces, last.subarray(0, fits)];
  }

  /** The next nodes, and the trailer with the last of them. */
  #serialise(): Buffer {
    const part = this.#source.next(NODES_AT_A_TIME)!;
    this.#sum = adler32(this.#sum, part, 0, part.length);
    return this.#source.ended
      ? Buffer.concat([part, snapshotTrailer(this.#sum, this.#digest())])
      : part;
  }

  /**
   * Digest of the tree after the last node was written: from that zxid on, replay has updated every
   * node.
   */
  #digest(): SnapshotDigest | null {
    const { database, digestEnabled } = this.#options;
    const digest = digestEnabled ? database.digest : null;
    return digest === null ? null : { zxid: database.lastProcessedZxid, digest };
  }
}
