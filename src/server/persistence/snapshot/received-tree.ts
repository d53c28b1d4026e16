/**
 * A leader's tree on its way from the socket to a snapshot file. The bytes of a SNAP are the body
 * of such a file, so a learner that writes them while they arrive need not serialise the tree
 * again.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";
import type { Database } from "../../tree/database.ts";
import { TreeLoader } from "../../tree/tree-loader.ts";
import { ADLER_START, adler32 } from "../adler32.ts";
import { type Job, until } from "../job.ts";
import { snapshotHeader, snapshotTrailer } from "./snapshot-format.ts";
import { type SnapshotContent, SYNC_EVERY_BYTES } from "./snapshot-writer.ts";

// In units of SYNC_EVERY_BYTES. A tree below one unit is not worth a copy.
const LARGEST_WRITE = 8;
const LARGEST_BACKLOG = 64;

export class ReceivedTree extends TreeLoader implements SnapshotContent {
  readonly zxid: Zxid;
  readonly #report: (fact: "TREE_ARRIVES" | "COPY_LAGS") => void;
  /** What the file lacks; null if the copy has ended. */
  #backlog: Buffer[] | null = [];
  #receivedBytes = 0;
  #takenBytes = 0;
  #sum = ADLER_START;
  #isSealed = false;
  #wake = (): void => {};

  /** Empties the database. `report` gets the events for the storage chart. */
  constructor(
    database: Database,
    zxid: Zxid,
    report: (fact: "TREE_ARRIVES" | "COPY_LAGS") => void,
  ) {
    super(database);
    this.zxid = zxid;
    this.#report = report;
    this.#add(snapshotHeader());
  }

  /** The chunk must not change afterwards. */
  override push(chunk: Buffer): void {
    super.push(chunk);
    if (this.#backlog === null) return;
    this.#add(this.done ? chunk.subarray(0, chunk.length - this.rest().length) : chunk);
    const units = (this.#receivedBytes - this.#takenBytes) / SYNC_EVERY_BYTES.value;
    if (units < 1) return;
    if (this.#takenBytes === 0) {
      this.#report("TREE_ARRIVES");
    } else if (units > LARGEST_BACKLOG) {
      this.#report("COPY_LAGS");
    } else {
      this.#wake();
    }
  }

  /**
   * Lets the file end. It has no digest: the leader's tree has changed while it was sent, up to an
   * unknown txn.
   */
  seal(): void {
    this.#add(snapshotTrailer(this.#sum, null));
    this.#isSealed = true;
    this.#wake();
  }

  get ended(): boolean {
    return this.#isSealed && this.#backlog?.length === 0;
  }

  *next(): Job<Buffer[]> {
    const backlog = this.#backlog!;
    if (backlog.length === 0) {
      yield* until((wake) => {
        this.#wake = wake;
      });
    }
    const mostBytes = this.#takenBytes + LARGEST_WRITE * SYNC_EVERY_BYTES.value;
    let count = 0;
    while (count < backlog.length && this.#takenBytes < mostBytes) {
      this.#takenBytes += backlog[count++]!.length;
    }
    return backlog.splice(0, count);
  }

  close(): void {
    this.#backlog = null;
  }

  #add(bytes: Buffer): void {
    this.#backlog?.push(bytes);
    this.#receivedBytes += bytes.length;
    this.#sum = adler32(this.#sum, bytes, 0, bytes.length);
  }
}
