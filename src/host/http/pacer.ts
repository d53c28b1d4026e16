/**
 * Limits the share of the event loop that HTTP answers take from ZooKeeper's clients. Work is done
 * in slices. A connection waits for its turn before each slice, and after each slice all
 * connections rest for nine times as long as it took.
 *
 * The turns go to the two ends of the line alternately. So a monitor does not wait for a whole
 * burst of requests that came before it, and nobody waits for ever.
 */
import { performance } from "node:perf_hooks";
import type { HttpConnection } from "./http-connection.ts";

/** After a slice, the event loop is left to others for this multiple of its duration. */
const REST_FACTOR = 9;

/** On a busy machine a slice can take long without doing much, so its rest is limited. */
const MAX_REST_MS = 250;

export class Pacer {
  /** The connections that wait for a turn, in order, each with the function that resumes it. */
  readonly #waiting = new Map<HttpConnection, (isOpen: boolean) => void>();

  #turnsGiven = 0;
  #timer: NodeJS.Timeout | null = null;

  /** No turn is given before this monotonic time. */
  #restsUntilMs = 0;

  /**
   * Waits until the connection may do a slice of work.
   * @returns false if the connection was closed
   */
  waitForTurn(connection: HttpConnection): Promise<boolean> {
    if (connection.destroyed) return Promise.resolve(false);

    this.#timer ??= setTimeout(this.#giveTurn, 0);
    return new Promise((resolve) => this.#waiting.set(connection, resolve));
  }

  /** Ends a slice that began at this time of `performance.now()`, and begins its rest. */
  endSlice(startMs: number): void {
    const nowMs = performance.now();
    const restMs = Math.min((nowMs - startMs) * REST_FACTOR, MAX_REST_MS);
    this.#restsUntilMs = Math.max(this.#restsUntilMs, nowMs) + restMs;
  }

  /** Ends the wait of a connection, because it is its turn or because it was closed. */
  resume(connection: HttpConnection): void {
    this.#waiting.get(connection)?.(!connection.destroyed);
    this.#waiting.delete(connection);
  }

  readonly #giveTurn = (): void => {
    const waitMs = Math.max(0, Math.ceil(this.#restsUntilMs - performance.now()));

    this.#timer = this.#waiting.size === 0 ? null : setTimeout(this.#giveTurn, waitMs);
    if (this.#waiting.size === 0 || waitMs > 0) return;

    const end = this.#turnsGiven++ % 2 === 0 ? 0 : -1;
    this.resume([...this.#waiting.keys()].at(end)!);
  };
}
