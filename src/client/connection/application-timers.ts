/**
 * Timers for everything above the connection: time limits of calls, leases of recipes, `zk.wait`
 * and `zk.after`. They run on the client's clock instead of `setTimeout`, so that a test ensemble
 * or the simulator controls them.
 */
import type { Timers } from "../../common/io/timers.ts";

/** Node's `setTimeout` fires at once if the delay is longer than this. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** One timer for all deadlines that fall into the same millisecond. */
interface SharedDeadline {
  readonly atMs: number;
  readonly callbacks: Set<() => void>;
  readonly cancel: () => void;
}

/** Sets one-shot timers without names, and returns functions that cancel them. */
export class ApplicationTimers {
  readonly #timers: Timers;
  readonly #runningIds = new Set<string>();
  #lastId = 0;
  #lastDeadline: SharedDeadline | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Number of timers that are running. */
  get size(): number {
    return this.#runningIds.size;
  }

  /**
   * Calls `fire` at a time of the monotonic clock. Timers are costly, and a burst of calls has many
   * deadlines in the same millisecond, so consecutive deadlines of this kind share one timer.
   * @returns a function that cancels the call of `fire`
   */
  at(untilMs: number, nowMs: number, fire: () => void): () => void {
    const atMs = Math.floor(untilMs);

    // A deadline without callbacks has fired or was cancelled, so its timer is gone.
    if (this.#lastDeadline?.atMs !== atMs || this.#lastDeadline.callbacks.size === 0) {
      const callbacks = new Set<() => void>();
      const cancel = this.after(Math.max(0, untilMs - nowMs), () => {
        for (const callback of callbacks) callback();
        callbacks.clear();
      });
      this.#lastDeadline = { atMs, callbacks, cancel };
    }

    const { callbacks, cancel } = this.#lastDeadline;
    callbacks.add(fire);
    return () => {
      const wasWaiting = callbacks.delete(fire);
      if (wasWaiting && callbacks.size === 0) cancel();
    };
  }

  /**
   * Calls `fire` after a delay of any length.
   * @returns a function that cancels the timer
   */
  after(delayMs: number, fire: () => void): () => void {
    // A delay that is too long for one timer takes a chain of timers.
    if (delayMs > MAX_TIMER_MS) {
      let cancel = this.after(MAX_TIMER_MS, () => {
        cancel = this.after(delayMs - MAX_TIMER_MS, fire);
      });
      return () => cancel();
    }

    this.#lastId++;
    const id = `application:${this.#lastId}`;
    this.#runningIds.add(id);
    this.#timers.set(id, delayMs, () => {
      this.#runningIds.delete(id);
      fire();
    });

    return () => {
      this.#runningIds.delete(id);
      this.#timers.clear(id);
    };
  }
}
