/**
 * Writes one fuzzy snapshot: the tree continues to change while slices of it are serialised (ZooKeeper ATC'10, section
 * 4.3). A slice takes about two milliseconds; the next one starts when the disk has written the last, so memory stays
 * bounded. The file gets its name only when it is complete and durable.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import type { Database } from "../../tree/database.ts";
import { TreeSnapshotter } from "../../tree/tree-snapshotter.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import type { DiskClient } from "../disk-client.ts";
import { type SnapshotCompression, snapshotName, unfinishedSnapshotName } from "../file-names.ts";
import type { StorageFailure } from "../storage-facts.ts";
import { type ByteStream, compressor } from "./compression.ts";
import { type SnapshotDigest, snapshotHeader, snapshotTrailer } from "./snapshot-format.ts";

const SLICE_MS = 2;
/**
 * Small enough that a slice with slow nodes does not take much too long, large enough that the clock is not read for
 * every node.
 */
const NODES_AT_A_TIME = 64;
/** gzip takes up to a slice for this many bytes. */
const COMPRESSED_AT_A_TIME = 32 * 1024;
/**
 * The file is synced after this many bytes, because each sync of the log waits for all earlier writes to the disk. With
 * 8 MB, log syncs waited twice as long.
 */
const SYNC_EVERY_BYTES = 2 ** 20;

export interface SnapshotWriterOptions {
  readonly disk: DiskClient;
  readonly database: Database;
  readonly environment: Environment;
  readonly digestEnabled: boolean;
  /** Default: none. */
  readonly compression?: SnapshotCompression;
  /** Whether the time to write the file matters more than its size. */
  readonly isUrgent?: boolean;
  /** Called after each slice; it calls `next` when the next one may be written. Default: at once. */
  readonly pause?: ((next: () => void) => void) | undefined;
  /** Calls back once everything in the log up to now is durable. */
  readonly whenLogDurable: (callback: () => void) => void;
  readonly done: (zxid: Zxid) => void;
  readonly failed: (failure: StorageFailure) => void;
  /**
   * Called when the database was emptied for a leader's snapshot or a recovery, so that this snapshot cannot be
   * completed.
   */
  readonly overtaken: () => void;
}

export class SnapshotWriter {
  /** The zxid in the file's name: replay starts after it. */
  readonly zxid: Zxid;
  readonly #options: SnapshotWriterOptions;
  readonly #source: TreeSnapshotter;
  readonly #temporary: string;
  readonly #stream: ByteStream;
  readonly #pieceBytes: number;
  /** What is serialised and has not entered the stream. */
  #rest: Buffer = Buffer.alloc(0);
  /** What has left the stream since the last write. */
  readonly #unwritten: Buffer[] = [];
  #offset = 0;
  #synced = 0;
  #sum = ADLER_START;
  #over = false;

  constructor(options: SnapshotWriterOptions) {
    this.#options = options;
    this.zxid = options.database.lastProcessedZxid;
    this.#source = new TreeSnapshotter(options.database);
    this.#temporary = unfinishedSnapshotName(this.zxid);
    const { compression = "none", isUrgent } = options;
    this.#stream = compressor(compression, (bytes) => this.#unwritten.push(bytes), isUrgent);
    this.#pieceBytes = compression === "none" ? Number.POSITIVE_INFINITY : COMPRESSED_AT_A_TIME;
  }

  get pauses(): boolean {
    return this.#options.pause !== undefined;
  }

  start(): void {
    const header = snapshotHeader();
    this.#sum = adler32(this.#sum, header, 0, header.length);
    this.#stream.push(header);
    this.#slice();
  }

  /** Stops writing. Removes what is on the disk and then calls `removed`, unless the disk fails. */
  abandon(removed: () => void): void {
    if (!this.#over) this.#source.close();
    this.#over = true;
    this.#options.disk.remove("snap", this.#temporary, () => removed());
  }

  #slice(): void {
    if (this.#over) return;
    const { environment, database, pause = (next) => next() } = this.#options;
    const until = environment.monotonicMs() + SLICE_MS;
    let size = 0;
    do {
      if (this.#source.abandoned) return this.#options.overtaken();
      if (this.#rest.length === 0) this.#rest = this.#serialise();
      const piece = this.#rest.subarray(0, this.#pieceBytes);
      this.#rest = this.#rest.subarray(piece.length);
      this.#stream.push(piece);
      size += piece.length;
      if (this.#source.ended && this.#rest.length === 0) return this.#last();
    } while (size < database.sliceBytes && environment.monotonicMs() < until);
    this.#write(this.#offset - this.#synced >= SYNC_EVERY_BYTES, () => pause(() => this.#slice()));
  }

  /** The next nodes, and the trailer with the last of them. */
  #serialise(): Buffer {
    const part = this.#source.next(NODES_AT_A_TIME)!;
    this.#sum = adler32(this.#sum, part, 0, part.length);
    return this.#source.ended ? Buffer.concat([part, snapshotTrailer(this.#sum, this.#digest())]) : part;
  }

  #last(): void {
    this.#stream.end();
    this.#write(true, () => this.#waitForLog());
  }

  /** Digest of the tree after the last node was written: from that zxid on, replay has updated every node. */
  #digest(): SnapshotDigest | null {
    const { database, digestEnabled } = this.#options;
    const digest = digestEnabled ? database.digest : null;
    return digest === null ? null : { zxid: database.lastProcessedZxid, digest };
  }

  /**
   * A follower applies a COMMIT even while its own log is still being written, so nodes may show txns that a crash
   * would remove from the log. The snapshot must not get its name before those txns are durable.
   */
  #waitForLog(): void {
    this.#options.whenLogDurable(() => {
      if (this.#over) return;
      const name = snapshotName(this.zxid, this.#options.compression);
      this.#options.disk.rename("snap", this.#temporary, name, (failure) => {
        if (this.#over) return;
        if (failure !== null) return this.#options.failed(failure);
        this.#over = true;
        this.#options.done(this.zxid);
      });
    });
  }

  #write(sync: boolean, next: () => void): void {
    const bytes = this.#unwritten.splice(0);
    const offset = this.#offset;
    for (const part of bytes) this.#offset += part.length;
    if (sync) this.#synced = this.#offset;
    this.#options.disk.write("snap", this.#temporary, offset, bytes, { sync }, (failure) => {
      if (this.#over) return;
      if (failure === null) next();
      else this.#options.failed(failure);
    });
  }
}
