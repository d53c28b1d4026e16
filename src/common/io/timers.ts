/**
 * Timers with callbacks, for an object that does no I/O itself, such as a server.
 *
 * The host that runs the object has the real timers, and knows them only by their ids. This class
 * remembers which callback belongs to which id.
 */
export class Timers {
  readonly #request: (id: string, delayMs: number | null) => void;
  /** The callbacks of the running timers, by id. */
  readonly #callbacks = new Map<string, () => void>();

  /**
   * `request` asks the host to call `fire(id)` after `delayMs`, or to cancel the timer if `delayMs`
   * is null.
   */
  constructor(request: (id: string, delayMs: number | null) => void) {
    this.#request = request;
  }

  /** Calls `onExpired` once, after the delay. Replaces a running timer with the same id. */
  set(id: string, delayMs: number, onExpired: () => void): void {
    this.#callbacks.set(id, onExpired);
    this.#request(id, delayMs);
  }

  /** Calls `onExpired` after `firstMs`, and then every `everyMs`. */
  repeat(id: string, everyMs: number, onExpired: () => void, firstMs = everyMs): void {
    const again = (): void => {
      // The timer is set again first, so that the callback can clear it.
      this.set(id, everyMs, again);
      onExpired();
    };

    this.set(id, firstMs, again);
  }

  /** Cancels the timer, if it is running. */
  clear(id: string): void {
    if (this.#callbacks.delete(id)) this.#request(id, null);
  }

  /** The host reports that a timer has expired. A timer that has been cleared is ignored. */
  fire(id: string): void {
    const onExpired = this.#callbacks.get(id);
    this.#callbacks.delete(id);
    onExpired?.();
  }
}
