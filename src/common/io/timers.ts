/**
 * The timers of one deterministic object. The host only knows their ids; whoever sets a timer says
 * what it does.
 */
export class Timers {
  readonly #request: (id: string, delayMs: number | null) => void;
  readonly #callbacks = new Map<string, () => void>();

  /** `request` asks the host to call `fire(id)` after so many ms, or with null, not to. */
  constructor(request: (id: string, delayMs: number | null) => void) {
    this.#request = request;
  }

  /** Replaces a running timer with this id. */
  set(id: string, delayMs: number, onExpired: () => void): void {
    this.#callbacks.set(id, onExpired);
    this.#request(id, delayMs);
  }

  /** Calls `onExpired` after `firstMs`, and then every `everyMs`. */
  repeat(id: string, everyMs: number, onExpired: () => void, firstMs = everyMs): void {
    const again = (): void => {
      this.set(id, everyMs, again);
      onExpired();
    };
    this.set(id, firstMs, again);
  }

  clear(id: string): void {
    if (this.#callbacks.delete(id)) this.#request(id, null);
  }

  /** Ignores a timer that has been cleared. */
  fire(id: string): void {
    const onExpired = this.#callbacks.get(id);
    this.#callbacks.delete(id);
    onExpired?.();
  }
}
