/**
 * The timers of one deterministic object. The host only knows their ids; whoever sets a timer says
 * what it does.
 */
export class Timers {
  readonly #request: (id: string, delayMs: number | null) => void;
  readonly #running = new Map<string, () => void>();

  /** `request` asks the host to call `fire(id)` after so many ms, or with null, not to. */
  constructor(request: (id: string, delayMs: number | null) => void) {
    this.#request = request;
  }

  /** Replaces a running timer with this id. */
  set(id: string, delayMs: number, expired: () => void): void {
    this.#running.set(id, expired);
    this.#request(id, delayMs);
  }

  /** Calls `expired` after `firstMs`, and then every `everyMs`. */
  repeat(id: string, everyMs: number, expired: () => void, firstMs = everyMs): void {
    const again = (): void => {
      this.set(id, everyMs, again);
      expired();
    };
    this.set(id, firstMs, again);
  }

  clear(id: string): void {
    if (this.#running.delete(id)) this.#request(id, null);
  }

  /** Ignores a timer that has been cleared. */
  fire(id: string): void {
    const expired = this.#running.get(id);
    this.#running.delete(id);
    expired?.();
  }
}
