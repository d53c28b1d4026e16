/**
 * The latest committed txns of this server as log entries, from which a leader synchronizes
 * learners that are slightly behind (ZKDatabase.committedLog). Every txn that is applied to the
 * tree is added, also during synchronization: a gap here would become a gap in a learner's log
 * (ZOOKEEPER-4925).
 */

import type { Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { threshold } from "../../../common/threshold.ts";
import { EntryMemory } from "./entry-memory.ts";

export interface CommittedTxn {
  readonly zxid: Zxid;

  /** Header, record and digest, as in the log and in PROPOSAL. */
  readonly entry: Buffer;
}

/** The default number of txns in the list, as in ZKDatabase.DEFAULT_COMMIT_LOG_COUNT. */
const COMMIT_LOG_COUNT = 500;

/**
 * Maximum size of the list: five hundred large txns would be half a gigabyte. A learner that is
 * further behind gets its txns from the log's files.
 */
const MAX_BYTES = threshold("committed log", 64 * 2 ** 20, 1500);

export class CommittedLog {
  /** Memory for entries until they are removed from this list. */
  readonly memory = new EntryMemory();

  readonly #maxCount: number;
  readonly #maxBytes: number;

  /** The list, as two parallel arrays, so that adding a txn creates no object. */
  #zxids: Zxid[] = [];
  #entries: Buffer[] = [];

  /**
   * Size in bytes of the entries in the list, and of the removed entries that have not been
   * compacted away yet.
   */
  #bytes = 0;
  #removedBytes = 0;

  /**
   * Txns before this index have been removed; the arrays are compacted now and then instead of
   * shifted each time.
   */
  #start = 0;

  constructor(limit = COMMIT_LOG_COUNT, learnerMemoryBytes = Number.POSITIVE_INFINITY) {
    this.#maxCount = limit;

    // A learner may get the whole list at once. If that exceeded the memory that one learner may
    // use, the learner would be disconnected at each attempt.
    this.#maxBytes = Math.min(MAX_BYTES.value, learnerMemoryBytes / 4);
  }

  /** Adds an applied txn, and removes the oldest ones if the list has become too long. */
  add(zxid: Zxid, entry: Buffer): void {
    const zxids = this.#zxids;
    assert(
      zxids.length === 0 || zxid > (zxids[zxids.length - 1] as Zxid),
      "Each committed transaction has a higher zxid than the one before it.",
    );

    zxids.push(zxid);
    this.#entries.push(entry);
    this.#bytes += entry.length;

    while (this.#isOverLimit) {
      const { length } = this.#entries[this.#start] as Buffer;
      this.#bytes -= length;
      this.#removedBytes += length;
      this.memory.forget(zxids[this.#start] as Zxid);
      this.#start++;
    }

    // The arrays still refer to the removed entries, which keeps large ones from being collected.
    if (this.#start > this.#maxCount || this.#removedBytes > MAX_BYTES.value / 4) {
      this.#removedBytes = 0;
      this.#zxids = zxids.slice(this.#start);
      this.#entries = this.#entries.slice(this.#start);
      this.#start = 0;
    }
  }

  /** Whether the oldest txn must be removed. The newest one stays, however large it is. */
  get #isOverLimit(): boolean {
    const count = this.#zxids.length - this.#start;
    return count > this.#maxCount || (this.#bytes > this.#maxBytes && count > 1);
  }

  /** Called when the tree was replaced: the earlier txns do not lead to the new tree. */
  clear(): void {
    this.memory.abandon();
    this.#zxids = [];
    this.#entries = [];
    this.#start = 0;
    this.#bytes = 0;
    this.#removedBytes = 0;
  }

  /** The zxids in the list, oldest first. */
  zxids(): Zxid[] {
    return this.#zxids.slice(this.#start);
  }

  /** Zxid of the oldest txn in the list. */
  get first(): Zxid | undefined {
    return this.#zxids[this.#start];
  }

  /** The entry with this zxid, if the list has it. */
  entryOf(zxid: Zxid): Buffer | undefined {
    const index = this.#zxids.lastIndexOf(zxid);
    return index < this.#start ? undefined : this.#entries[index];
  }

  /** Txns after `zxid`, oldest first. */
  *after(zxid: Zxid): Iterable<CommittedTxn> {
    // The arrays may be compacted when txns are committed during the iteration.
    const zxids = this.#zxids;
    const entries = this.#entries;

    for (let i = this.#start; i < zxids.length; i++) {
      const candidate = zxids[i] as Zxid;
      if (candidate > zxid) yield { zxid: candidate, entry: entries[i] as Buffer };
    }
  }
}
