/**
 * A leader's tree (SNAP) on its way from the socket into the database and into a snapshot file.
 *
 * The bytes of a SNAP are the body of such a file, so a learner that copies them to the disk while
 * they arrive need not serialise the tree again. The learner calls `push`, and the job that writes
 * the file calls `next`. The bytes between the two are the backlog.
 */

import type { Zxid } from "../../../../spec/vocabulary.ts";
import { threshold } from "../../../common/threshold.ts";
import type { Database } from "../../tree/database.ts";
import { TreeLoader } from "../../tree/tree-loader.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import { type Job, until } from "../job.ts";
import type { StorageChart } from "../storage-chart.ts";
import { snapshotHeader, snapshotTrailer } from "./snapshot-format.ts";
import { type SnapshotContent, SYNC_EVERY_BYTES } from "./snapshot-writer.ts";

// Both limits are in blocks of SYNC_EVERY_BYTES, which is a megabyte.
const MAX_WRITE_BLOCKS = threshold("received blocks", 8, 1);
const MAX_BACKLOG_BLOCKS = threshold("received backlog", 64, 1);

export class ReceivedTree extends TreeLoader implements SnapshotContent {
  readonly zxid: Zxid;
  readonly #chart: StorageChart;

  /** The bytes that the file still lacks; null once the copy has ended or was given up. */
  #backlog: Buffer[] | null = [];

  #receivedBytes = 0;
  #takenBytes = 0;
  #checksum = ADLER_START;

  /** Resumes `next` if it waits for bytes. */
  #wake = (): void => {};

  /**
   * Empties the database.
   * @param ensembleId for the header of the file
   */
  constructor(database: Database, zxid: Zxid, chart: StorageChart, ensembleId: string | null) {
    super(database);
    this.zxid = zxid;
    this.#chart = chart;
    this.#addToBacklog(snapshotHeader(ensembleId));
  }

  /** Loads the next bytes from the leader. The chunk must not change afterwards. */
  override push(chunk: Buffer): void {
    super.push(chunk);
    if (this.#backlog === null) return;

    // The last chunk may continue with bytes that do not belong to the tree.
    this.#addToBacklog(this.done ? chunk.subarray(0, chunk.length - this.rest().length) : chunk);

    // Less than a block is not worth a write. A tree that small is written from memory later.
    const backlogBlocks = (this.#receivedBytes - this.#takenBytes) / SYNC_EVERY_BYTES.value;
    if (backlogBlocks < 1) return;

    if (this.#takenBytes === 0) {
      this.#chart.send({ type: "TREE_ARRIVES" });
    } else if (backlogBlocks > MAX_BACKLOG_BLOCKS.value) {
      this.#chart.send({ type: "COPY_LAGS" });
    } else {
      this.#wake();
    }
  }

  /**
   * Adds the end of the file, when the chart enters the state `storing`. The file has no digest,
   * because the leader's tree has changed while it was sent, up to an unknown txn.
   */
  seal(): void {
    this.#addToBacklog(snapshotTrailer(this.#checksum, null));
    this.#wake();
  }

  /** Whether `next` has returned the end of the file. */
  get ended(): boolean {
    return this.#chart.matches("open.replacing.storing") && this.#backlog?.length === 0;
  }

  /** Returns the bytes for the next write, and waits if there are none. */
  *next(): Job<Buffer[]> {
    const backlog = this.#backlog!;
    if (backlog.length === 0) {
      yield* until((wake) => {
        this.#wake = wake;
      });
    }

    const maxTakenBytes = this.#takenBytes + MAX_WRITE_BLOCKS.value * SYNC_EVERY_BYTES.value;
    let count = 0;
    while (count < backlog.length && this.#takenBytes < maxTakenBytes) {
      this.#takenBytes += backlog[count]!.length;
      count++;
    }

    return backlog.splice(0, count);
  }

  /** Ends the copy. The tree is still loaded into the database. */
  close(): void {
    this.#backlog = null;
  }

  #addToBacklog(bytes: Buffer): void {
    this.#backlog?.push(bytes);
    this.#receivedBytes += bytes.length;
    this.#checksum = adler32(this.#checksum, bytes, 0, bytes.length);
  }
}
