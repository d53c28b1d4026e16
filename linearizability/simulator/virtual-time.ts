/** Virtual time for code that waits with promises, as workloads and nemeses do. */
import { VirtualClock } from "../../src/testing/host/clock.ts";
import type { Time } from "../cluster/testbed.ts";

export class VirtualTime implements Time {
  readonly clock = new VirtualClock();
  /**
   * Those who sleep until a signal at most. One listener per signal is much cheaper than one per
   * sleep.
   */
  readonly #sleepers = new WeakMap<AbortSignal, Set<() => void>>();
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
   * The present event may have settled a promise, whose callbacks must run before the next event.
   */
  readonly woken = (): void => {
    this.#hasWoken = true;
  };

  /** Runs events until the condition holds. @returns false if it does not by `untilMs` */
  async runUntilOrTimeout(condition: () => boolean, untilMs: number): Promise<boolean> {
    await Promise.resolve();
    for (;;) {
      // A callback that a promise callback passes to nextTick runs only when no promise callback is
      // left.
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
