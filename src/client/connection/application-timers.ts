/** The application's timers. They use the client's clock, which tests can control. */
import type { ClientIoEffect } from "../io.ts";

const PREFIX = "application:";

export class ApplicationTimers {
  readonly #perform: (effect: ClientIoEffect) => void;
  readonly #running = new Map<string, () => void>();
  #latest = 0;

  constructor(perform: (effect: ClientIoEffect) => void) {
    this.#perform = perform;
  }

  /** @returns a function that cancels the timer */
  after(delayMs: number, fire: () => void): () => void {
    const id = `${PREFIX}${++this.#latest}`;
    this.#running.set(id, fire);
    this.#perform({ type: "timer.set", id, delayMs });
    return () => {
      if (this.#running.delete(id)) this.#perform({ type: "timer.clear", id });
    };
  }

  /** @returns whether the id belongs to one of these timers */
  fired(id: string): boolean {
    const fire = this.#running.get(id);
    this.#running.delete(id);
    fire?.();
    return id.startsWith(PREFIX);
  }
}
