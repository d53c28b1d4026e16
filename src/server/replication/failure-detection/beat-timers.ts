/**
 * Timers for the suspicion chart, whose time is counted in beats. A beat is this server's regular
 * check of its peers and its disk, every 400 ms by default. If the process is paused, it misses its
 * beats and this time stands still. So a server does not suspect others because of its own pause.
 */
import { Timers } from "../../../common/io/timers.ts";

export class BeatTimers {
  /** The timers to give to the chart. */
  readonly timers = new Timers((id, delayMs) => {
    if (delayMs === null) {
      this.#dueMs.delete(id);
    } else {
      this.#dueMs.set(id, this.#nowMs + delayMs);
    }
  });

  /** When each timer is due, by its id, in the time that `#nowMs` counts. */
  readonly #dueMs = new Map<string, number>();
  #nowMs = 0;

  /** A beat begins: lets the time of one beat pass. */
  advance(ms: number): void {
    this.#nowMs += ms;
  }

  /** Fires the timers that are due. Called after the events of the beat, which may clear some. */
  fireDue(): void {
    for (const [id, dueMs] of this.#dueMs) {
      if (dueMs > this.#nowMs) continue;

      this.#dueMs.delete(id);
      this.timers.fire(id);
    }
  }
}
