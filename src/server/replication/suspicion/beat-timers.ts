import { Timers } from "../../../common/io/timers.ts";

/**
 * Timers whose time passes only when this server beats, so that none expires because its process
 * was paused.
 */
export class BeatTimers {
  readonly timers = new Timers((id, delayMs) => {
    if (delayMs === null) {
      this.#dueMs.delete(id);
    } else {
      this.#dueMs.set(id, this.#nowMs + delayMs);
    }
  });
  readonly #dueMs = new Map<string, number>();
  #nowMs = 0;

  /** A beat begins. */
  advance(ms: number): void {
    this.#nowMs += ms;
  }

  /** Called after the events of the beat, which may have cleared a timer. */
  fireDue(): void {
    for (const [id, dueMs] of this.#dueMs) {
      if (dueMs > this.#nowMs) continue;
      this.#dueMs.delete(id);
      this.timers.fire(id);
    }
  }
}
