/**
 * The latest committed txns of this server as log entries, from which a leader synchronizes
 * learners that are slightly behind (ZKDatabase.committedLog). Every txn that is applied to the
 * tree is added, also during synchronization: a gap here would become a gap in a learner's log
 * (ZOOKEEPER-4925).
 */
import type { Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { EntryMemory } from "./entry-memory.ts";

export interface CommittedTxn {
  readonly zxid: Zxid;
  /** Header, record and digest, as in the log and in PROPOSAL. */
  readonly entry: Buffer;
}

/** The value of ZKDatabase.DEFAULT_COMMIT_LOG_COUNT. */
const COMMIT_LOG_COUNT = 500;

/**
 * Five hundred large txns would be half a gigabyte. A learner that is further behind gets them from
 * the log's files.
 */
const MAX_BYTES = 64 * 2 ** 20;

export class CommittedLog {
  /** Memory for entries until they are removed from this list. */
  readonly memory = new EntryMemory();
  readonly #limit: number;
  readonly #mostBytes: number;
  /** Two arrays, so that adding a txn creates no object. */
  #zxids: Zxid[] = [];
  #entries: Buffer[] = [];
  /**
   * Size in bytes of the entries in the list, and of the removed entries that have not been
   * compacted away yet.
   */
  #bytes = 0;
  #forgottenBytes = 0;
  /**
   * Txns before this index have been removed; the arrays are compacted now and then instead of
   * shifted each time.
   */
  #start = 0;

  constructor(limit = COMMIT_LOG_COUNT, learnerMemoryBytes = Number.POSITIVE_INFINITY) {
    this.#limit = limit;
    // A learner may get the whole list at once. If that exceeded its limit, it would be
    // disconnected at each attempt.
    this.#mostBytes = Math.min(MAX_BYTES, learnerMemoryBytes / 4);
  }

  add(zxid: Zxid, entry: Buffer): void {
    const zxids = this.#zxids;
    assert(
      zxids.length === 0 || zxid > (zxids[zxids.length - 1] as Zxid),
      "The committed log only grows.",
    );
    zxids.push(zxid);
    this.#entries.push(entry);
    this.#bytes += entry.length;
    while (
      zxids.length - this.#start > this.#limit ||
      (this.#bytes > this.#mostBytes && zxids.length - this.#start > 1)
    ) {
      const { length } = this.#entries[this.#start] as Buffer;
      this.#bytes -= length;
      this.#forgottenBytes += length;
      this.memory.forget(zxids[this.#start] as Zxid);
      this.#start++;
    }
    if (this.#start > this.#limit || this.#forgottenBytes > MAX_BYTES / 4) {
      this.#forgottenBytes = 0;
      this.#zxids = zxids.slice(this.#start);
      this.#entries = this.#entries.slice(this.#start);
      this.#start = 0;
    }
  }

  /** Called when the tree was replaced: the earlier txns do not lead to the new tree. */
  clear(): void {
    this.memory.abandon();
    this.#zxids = [];
    this.#entries = [];
    this.#start = 0;
    this.#bytes = 0;
    this.#forgottenBytes = 0;
  }

  zxids(): Zxid[] {
    return this.#zxids.slice(this.#start);
  }

  /** Zxid of the oldest txn in the list. */
  get first(): Zxid | undefined {
    return this.#zxids[this.#start];
  }

  /** Txns after `zxid`, oldest first. */
  *after(zxid: Zxid): Iterable<CommittedTxn> {
    // The arrays may be compacted when txns are committed during the iteration.
    const zxids = this.#zxids;
    const entries = this.#entries;
    for (let i = this.#start; i < zxids.length; i++) {
      const own = zxids[i] as Zxid;
      if (own > zxid) yield { zxid: own, entry: entries[i] as Buffer };
    }
  }
}
