/**
 * Bounds the time that one kind of work takes in a turn of the event loop
 * (docs/design/scheduling.md).
 */
import { type Threshold, threshold } from "./threshold.ts";

/**
 * Returns the milliseconds of a clock that runs while the server works. The host supplies it, like
 * randomness. It only decides where a turn ends, so any readings that do not go backwards must lead
 * to right answers. The simulator draws them from its seed.
 */
export type Stopwatch = () => number;

/**
 * The time in ms that a turn has for preparing txns, and the same again for applying them.
 * Ordinary batches fit into it, and are not divided.
 */
export const TXN_SLICE_MS = threshold("time for txns", 100, 0.01);

/**
 * The time in ms for the clients whose requests arrive in a turn, and the same again for those that
 * have had to wait. Four-letter words get as much.
 */
export const CLIENT_SLICE_MS = threshold("time for clients", 5, 0.01);

/** A period that begins when it is first asked for, and lasts until it is renewed. */
export class TimeSlice {
  readonly #stopwatch: Stopwatch;
  readonly #lengthMs: Pick<Threshold, "value">;

  /** The stopwatch's reading at which the slice is over; null if it has not begun. */
  #endMs: number | null = null;

  constructor(stopwatch: Stopwatch, lengthMs: Pick<Threshold, "value">) {
    this.#stopwatch = stopwatch;
    this.#lengthMs = lengthMs;
  }

  /**
   * Whether the work must wait for the next turn. The first call of a turn says no, so the work
   * always advances.
   * @param nowMs the stopwatch's reading, if the caller has just taken one
   */
  isOver(nowMs = this.#stopwatch()): boolean {
    this.#endMs ??= nowMs + this.#lengthMs.value;
    return nowMs >= this.#endMs;
  }

  renew(): void {
    this.#endMs = null;
  }
}
