/**
 * The real clocks, timers and randomness of a client. The rest of the client reaches them only
 * through its runtime (system-runtime.ts), so that tests can replace them.
 */
import { performance } from "node:perf_hooks";
import { MAX_TIMER_MS } from "../connection/application-timers.ts";
import type { ClientEnvironment } from "../io.ts";

/** The clocks and the randomness of this process. */
export const systemEnvironment: ClientEnvironment = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  // Recipes name their nodes by random numbers, which must differ from those of all other clients.
  // `Math.random` might repeat in processes that start from the same V8 snapshot.
  random: () => (crypto.getRandomValues(new Uint32Array(1))[0] as number) / 2 ** 32,
};

/** Timers with names. Setting a timer that is running replaces it. */
export class Timers {
  readonly #running = new Map<string, NodeJS.Timeout>();
  readonly #fire: (id: string) => void;

  /** @param fire is called with the id of a timer that has run out */
  constructor(fire: (id: string) => void) {
    this.#fire = fire;
  }

  set(id: string, delayMs: number): void {
    clearTimeout(this.#running.get(id));

    const fire = (): void => {
      this.#running.delete(id);
      this.#fire(id);
    };
    const timeout =
      delayMs > MAX_TIMER_MS
        ? setTimeout(() => this.set(id, delayMs - MAX_TIMER_MS), MAX_TIMER_MS)
        : setTimeout(fire, delayMs);
    this.#running.set(id, timeout);
  }

  clear(id: string): void {
    clearTimeout(this.#running.get(id));
    this.#running.delete(id);
  }
}

/** Runs `action` at the end of this turn of the event loop. */
export function atTurnEnd(action: () => void): void {
  setImmediate(action);
}
