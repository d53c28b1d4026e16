/**
 * Virtual time for code that waits with promises, as workloads and nemeses do. The virtual clock
 * runs its events one after the other without any real delay. This class lets the promise callbacks
 * that an event has triggered run before the next event, which keeps a run deterministic.
 */

import type { Time } from "../../harness/processes/testbed.ts";
import { VirtualClock } from "../../src/testing/host/clock.ts";

export class VirtualTime implements Time {
  readonly clock = new VirtualClock();

  /**
   * For each signal, the functions that end its sleeps. One listener per signal is much cheaper
   * than one per sleep.
   */
  readonly #sleepers = new WeakMap<AbortSignal, Set<() => void>>();

  /** Whether promise callbacks may be waiting to run. */
  #hasWoken = true;

  nowMs(): number {
    return this.clock.nowMs;
  }

  wallMs(): number {
    return this.clock.wallMs;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();

    const sleepers = signal && this.#sleepersOf(signal);
    return new Promise((resolve) => {
      const wake = (): void => {
        alarm.cancelled = true;
        sleepers?.delete(wake);
        this.woken();
        resolve();
      };
      const alarm = this.clock.after(ms, wake);
      sleepers?.add(wake);
    });
  }

  /**
   * Call this when an event may have settled a promise, whose callbacks must run before the next
   * event.
   */
  readonly woken = (): void => {
    this.#hasWoken = true;
  };

  /** Runs events until the condition holds. @returns false if it does not by `untilMs` */
  async runUntilOrTimeout(condition: () => boolean, untilMs: number): Promise<boolean> {
    await Promise.resolve();

    for (;;) {
      // Node runs a nextTick callback that was queued by a promise callback only when no promise
      // callback is left. So this waits for all of them.
      if (this.#hasWoken) await new Promise((resolve) => process.nextTick(resolve));
      this.#hasWoken = false;

      if (condition()) return true;
      if (!this.clock.next(untilMs)) return false;
    }
  }

  #sleepersOf(signal: AbortSignal): Set<() => void> {
    const known = this.#sleepers.get(signal);
    if (known !== undefined) return known;

    const sleepers = new Set<() => void>();
    this.#sleepers.set(signal, sleepers);
    signal.addEventListener("abort", () => {
      for (const wake of sleepers) wake();
    });
    return sleepers;
  }
}
