import { assert } from "../../common/assert.ts";

/** Fields that the queue keeps in each member. */
export interface Expiring {
  /** When the member expires if it is not touched again: a multiple of the tick. */
  deadlineMs: number;
  /**
   * The bucket that contains the member, and its index there; -1 if it is in none. Written only by
   * the queue.
   */
  bucketMs: number;
  slot: number;
}

/**
 * Deadlines in buckets of one tick (ZooKeeper's ExpiryQueue). A touch only changes a number; the
 * member is moved when its old bucket is due, so once per timeout instead of once per touch.
 */
export class ExpiryQueue<T extends Expiring> {
  readonly #tickMs: number;
  readonly #buckets = new Map<number, T[]>();
  /** Time of the first bucket that is not due yet. */
  #nextMs = 0;

  constructor(tickMs: number) {
    assert(tickMs > 0, "A tick lasts some time.");
    this.#tickMs = tickMs;
  }

  /**
   * Sets the deadline to the first tick after `nowMs + timeoutMs`, never earlier than the timeout.
   * O(1).
   */
  touch(member: T, timeoutMs: number, nowMs: number): void {
    const deadline = this.#after(nowMs + timeoutMs);
    member.deadlineMs = deadline;
    // A later deadline is handled when the bucket is due. An earlier one, after a shorter timeout
    // was negotiated, requires a move.
    if (member.bucketMs >= 0 && member.bucketMs <= deadline) return;
    this.remove(member);
    if (this.#buckets.size === 0) this.#nextMs = this.#after(nowMs);
    this.#insert(member);
  }

  /** Moves the deadline by whole ticks, but not beyond the one that `touch` would set now. */
  postpone(member: T, byMs: number, timeoutMs: number, nowMs: number): void {
    member.deadlineMs = Math.max(
      member.deadlineMs,
      Math.min(member.deadlineMs + byMs, this.#after(nowMs + timeoutMs)),
    );
  }

  remove(member: T): void {
    if (member.bucketMs < 0) return;
    const bucket = this.#buckets.get(member.bucketMs);
    const last = bucket?.pop();
    assert(bucket !== undefined && last !== undefined, "A member lies in the bucket it names.");
    if (last !== member) {
      bucket[member.slot] = last;
      last.slot = member.slot;
    }
    member.bucketMs = -1;
  }

  /** Removes every member whose deadline has passed and calls `expired` for it. */
  expire(nowMs: number, expired: (member: T) => void): void {
    for (; this.#nextMs <= nowMs && this.#buckets.size > 0; this.#nextMs += this.#tickMs) {
      const bucket = this.#buckets.get(this.#nextMs);
      if (bucket === undefined) continue;
      this.#buckets.delete(this.#nextMs);
      for (const member of bucket) {
        member.bucketMs = -1;
        // After a long pause of the process, the new bucket may be due in this same loop.
        if (member.deadlineMs > this.#nextMs) {
          this.#insert(member);
        } else {
          expired(member);
        }
      }
    }
  }

  clear(): void {
    this.#buckets.clear();
  }

  #insert(member: T): void {
    const at = member.deadlineMs;
    let bucket = this.#buckets.get(at);
    if (bucket === undefined) {
      bucket = [];
      this.#buckets.set(at, bucket);
    }
    member.bucketMs = at;
    member.slot = bucket.length;
    bucket.push(member);
  }

  #after(timeMs: number): number {
    return Math.floor(timeMs / this.#tickMs) * this.#tickMs + this.#tickMs;
  }
}
