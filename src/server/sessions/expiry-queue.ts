import { assert } from "../../common/assert.ts";

/** The `bucketMs` of a member that is not in the queue. */
export const NO_BUCKET = -1;

/** The fields that an `ExpiryQueue` keeps in each of its members. */
export interface Expiring {
  /**
   * When the member expires. Its owner may move that to a later time, without telling the queue.
   */
  readonly deadlineMs: number;

  /** The time of the bucket that contains the member, or NO_BUCKET. */
  bucketMs: number;

  /** The member's index in that bucket. */
  slot: number;
}

/**
 * Finds the sessions whose deadlines have passed, for `SessionTracker` (ZooKeeper's ExpiryQueue).
 * The members whose deadlines lie in the same interval share a bucket.
 *
 * Sessions are touched far more often than they expire. So a touch only changes the member's
 * deadline, and the member is moved when its old bucket is due: once per timeout instead of once
 * per touch. All times are monotonic.
 */
export class ExpiryQueue<T extends Expiring> {
  readonly #intervalMs: number;

  /** By the beginning of their intervals. */
  private readonly buckets = new Map<number, T[]>();

  /** The time of the first bucket that has not been emptied. */
  private nextMs = 0;

  constructor(intervalMs: number) {
    assert(intervalMs > 0, "The interval at which sessions are checked is longer than 0 ms.");
    this.#intervalMs = intervalMs;
  }

  add(member: T, nowMs: number): void {
    // `takeDue` does not advance the time of an empty queue.
    if (this.buckets.size === 0) this.nextMs = this.#bucketOf(nowMs);
    this.#insert(member, this.nextMs);
  }

  /** Takes the member out of the queue, if it is in it. O(1). */
  remove(member: T): void {
    if (member.bucketMs === NO_BUCKET) return;

    const bucket = this.buckets.get(member.bucketMs);
    assert(bucket?.[member.slot] === member, "A member of the expiry queue knows its place.");

    // The bucket's last member takes the place of the removed one.
    const last = bucket.pop() as T;
    if (last !== member) {
      bucket[member.slot] = last;
      last.slot = member.slot;
    }

    member.bucketMs = NO_BUCKET;
  }

  /** False if `takeDue` would certainly find nothing. */
  mayHaveDue(nowMs: number): boolean {
    return this.nextMs <= nowMs && this.buckets.size > 0;
  }

  /**
   * Removes and returns a member whose deadline has passed. A caller that asks once in each
   * interval gets a member at its first call after the deadline.
   */
  takeDue(nowMs: number): T | undefined {
    while (this.mayHaveDue(nowMs)) {
      const followingMs = this.nextMs + this.#intervalMs;
      const member = this.buckets.get(this.nextMs)?.pop();

      if (member === undefined) {
        this.buckets.delete(this.nextMs);
        this.nextMs = followingMs;
      } else if (member.deadlineMs > nowMs) {
        this.#insert(member, followingMs);
      } else {
        member.bucketMs = NO_BUCKET;
        return member;
      }
    }

    return undefined;
  }

  #insert(member: T, earliestMs: number): void {
    const bucketMs = Math.max(this.#bucketOf(member.deadlineMs), earliestMs);
    let bucket = this.buckets.get(bucketMs);
    if (bucket === undefined) {
      bucket = [];
      this.buckets.set(bucketMs, bucket);
    }

    member.bucketMs = bucketMs;
    member.slot = bucket.length;
    bucket.push(member);
  }

  #bucketOf(timeMs: number): number {
    return Math.floor(timeMs / this.#intervalMs) * this.#intervalMs;
  }
}
