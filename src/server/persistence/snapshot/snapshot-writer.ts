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
import { snapshotName, unfinishedSnapshotName } from "../file-names.ts";
import type { StorageFailure } from "../storage-facts.ts";
import { type SnapshotDigest, snapshotHeader, snapshotTrailer } from "./snapshot-format.ts";

const SLICE_MS = 2;
/**
 * Small enough that a slice with slow nodes does not take much too long, large enough that the clock is not read for
 * every node.
 */
const NODES_AT_A_TIME = 64;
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
  /** Asked after each slice, with the size so far. If true, the next slice waits for `resume`. */
  readonly pauses?: (writtenBytes: number) => boolean;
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
  #offset = 0;
  #synced = 0;
  #sum = ADLER_START;
  #isPaused = false;
  #over = false;

  constructor(options: SnapshotWriterOptions) {
    this.#options = options;
    this.zxid = options.database.lastProcessedZxid;
    this.#source = new TreeSnapshotter(options.database);
    this.#temporary = unfinishedSnapshotName(this.zxid);
  }

  start(): void {
    const header = snapshotHeader();
    this.#sum = adler32(this.#sum, header, 0, header.length);
    this.#slice([header]);
  }

  resume(): void {
    if (!this.#isPaused || this.#over) return;
    this.#isPaused = false;
    this.#slice([]);
  }

  /** Stops writing. Removes what is on the disk and then calls `removed`, unless the disk fails. */
  abandon(removed: () => void): void {
    if (!this.#over) this.#source.close();
    this.#over = true;
    this.#options.disk.remove("snap", this.#temporary, () => removed());
  }

  #slice(bytes: Buffer[]): void {
    const { environment, database } = this.#options;
    const until = environment.monotonicMs() + SLICE_MS;
    let size = 0;
    do {
      if (this.#source.abandoned) return this.#options.overtaken();
      const part = this.#source.next(NODES_AT_A_TIME);
      if (part === null) break;
      this.#sum = adler32(this.#sum, part, 0, part.length);
      bytes.push(part);
      size += part.length;
    } while (!this.#source.ended && size < database.sliceBytes && environment.monotonicMs() < until);
    if (this.#source.ended) this.#last(bytes);
    else this.#write(bytes, this.#offset - this.#synced >= SYNC_EVERY_BYTES, () => this.#sliceWritten());
  }

  #sliceWritten(): void {
    this.#isPaused = this.#options.pauses?.(this.#offset) ?? false;
    if (!this.#isPaused) this.#slice([]);
  }

  #last(bytes: Buffer[]): void {
    bytes.push(snapshotTrailer(this.#sum, this.#digest()));
    this.#write(bytes, true, () => this.#waitForLog());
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
      const name = snapshotName(this.zxid);
      this.#options.disk.rename("snap", this.#temporary, name, (failure) => {
        if (this.#over) return;
        if (failure !== null) return this.#options.failed(failure);
        this.#over = true;
        this.#options.done(this.zxid);
      });
    });
  }

  #write(bytes: Buffer[], sync: boolean, next: () => void): void {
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
