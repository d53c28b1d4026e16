/** The client's timers and clocks. */
import { performance } from "node:perf_hooks";
import type { ClientEnvironment } from "../io.ts";

export const systemEnvironment: ClientEnvironment = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  // The names of a client's nodes must differ from all others', also among processes from one
  // startup snapshot.
  random: () => (crypto.getRandomValues(new Uint32Array(1))[0] as number) / 2 ** 32,
};

/** Timers by id: setting one again replaces it. */
export class Timers {
  readonly #running = new Map<string, NodeJS.Timeout>();
  readonly #fire: (id: string) => void;

  constructor(fire: (id: string) => void) {
    this.#fire = fire;
  }

  set(id: string, delayMs: number): void {
    clearTimeout(this.#running.get(id));
    this.#running.set(
      id,
      setTimeout(() => {
        this.#running.delete(id);
        this.#fire(id);
      }, delayMs),
    );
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
