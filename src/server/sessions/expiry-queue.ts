import { assert } from "../../common/assert.ts";

/** The `bucketMs` of a member that is not in the queue. */
export const NO_BUCKET = -1;

/** The fields that an `ExpiryQueue` keeps in each of its members. Only the queue writes them. */
export interface Expiring {
  /** When the member expires if it is not touched again: a multiple of the tick. */
  deadlineMs: number;

  /** The time of the bucket that contains the member, or NO_BUCKET. */
  bucketMs: number;

  /** The member's index in that bucket. */
  slot: number;
}

/**
 * Finds the sessions whose timeouts have passed, for `SessionTracker` (ZooKeeper's ExpiryQueue).
 * Deadlines are rounded up to whole ticks, and the members with the same deadline share a bucket.
 *
 * Sessions are touched far more often than they expire. So a touch only changes the member's
 * deadline, and the member is moved when its old bucket is due: once per timeout instead of once
 * per touch. All times are monotonic.
 */
export class ExpiryQueue<T extends Expiring> {
  readonly #tickMs: number;
  readonly #buckets = new Map<number, T[]>();

  /** Time of the first bucket that is not due yet. */
  #nextMs = 0;

  constructor(tickMs: number) {
    assert(
      tickMs > 0,
      "The interval at which sessions are checked for expiry is longer than 0 ms.",
    );
    this.#tickMs = tickMs;
  }

  /**
   * Sets the deadline to the first tick after `nowMs + timeoutMs`, and adds the member if it is not
   * in the queue. The new deadline must not be earlier than the old one. O(1).
   */
  touch(member: T, timeoutMs: number, nowMs: number): void {
    const deadlineMs = this.#tickAfter(nowMs + timeoutMs);
    assert(
      member.bucketMs === NO_BUCKET || deadlineMs >= member.deadlineMs,
      "A sign of life never makes a session expire earlier.",
    );
    member.deadlineMs = deadlineMs;

    // The later deadline is noticed when the member's bucket is due.
    if (member.bucketMs >= 0) return;

    // `expire` does not advance the time of an empty queue.
    if (this.#buckets.size === 0) this.#nextMs = this.#tickAfter(nowMs);
    this.#insert(member);
  }

  /** Moves the deadline by whole ticks, but not beyond the one that `touch` would set now. */
  postpone(member: T, byMs: number, timeoutMs: number, nowMs: number): void {
    // `expire` would never visit a bucket between two ticks.
    assert(byMs % this.#tickMs === 0, "The expiry of a session is postponed by whole ticks.");

    const postponedMs = Math.min(member.deadlineMs + byMs, this.#tickAfter(nowMs + timeoutMs));
    member.deadlineMs = Math.max(member.deadlineMs, postponedMs);
  }

  /** Takes the member out of the queue, if it is in it. O(1). */
  remove(member: T): void {
    if (member.bucketMs < 0) return;

    const bucket = this.#buckets.get(member.bucketMs);
    assert(
      bucket?.[member.slot] === member,
      "An entry of the expiry queue is in the bucket for its expiry time.",
    );

    // The bucket's last member takes the place of the removed one.
    const last = bucket.pop() as T;
    if (last !== member) {
      bucket[member.slot] = last;
      last.slot = member.slot;
    }

    member.bucketMs = NO_BUCKET;
  }

  /** Removes every member whose deadline has passed and calls `expired` for it. */
  expire(nowMs: number, expired: (member: T) => void): void {
    for (; this.#nextMs <= nowMs && this.#buckets.size > 0; this.#nextMs += this.#tickMs) {
      const bucket = this.#buckets.get(this.#nextMs);
      if (bucket === undefined) continue;
      this.#buckets.delete(this.#nextMs);

      for (const member of bucket) {
        member.bucketMs = NO_BUCKET;

        // A member that was touched since it came here moves to a later bucket. After a long pause
        // of the process, that bucket may be due in this same loop.
        if (member.deadlineMs > this.#nextMs) {
          this.#insert(member);
        } else {
          expired(member);
        }
      }
    }
  }

  /** Empties the queue. Its former members must not be used with it again. */
  clear(): void {
    this.#buckets.clear();
  }

  #insert(member: T): void {
    const { deadlineMs } = member;
    let bucket = this.#buckets.get(deadlineMs);
    if (bucket === undefined) {
      bucket = [];
      this.#buckets.set(deadlineMs, bucket);
    }

    member.bucketMs = deadlineMs;
    member.slot = bucket.length;
    bucket.push(member);
  }

  #tickAfter(timeMs: number): number {
    return Math.floor(timeMs / this.#tickMs) * this.#tickMs + this.#tickMs;
  }
}
