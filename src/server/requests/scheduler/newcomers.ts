import { threshold } from "../../../common/threshold.ts";
import type { Stopwatch } from "../../../common/time-slice.ts";

/** The length in ms of a period for the newcomers, and of one for the established clients. */
const PERIOD_MS = threshold("time for newcomers", 100, 0.01);

/**
 * No turn counts for more than this in the newcomers' period. Its first turns can be long, because
 * they still send the answers to the established clients, and that must not use the period up.
 */
const MAX_COUNTED_TURN_MS = 2;

/**
 * Divides a server's time between the clients that are connecting and the established ones.
 *
 * Node accepts only one connection in each turn of the event loop. If every turn served thousands
 * of established clients, the sessions of a fleet that returns would expire in the kernel's queue.
 * So for as long as connections keep coming, two periods alternate. In one, the established clients
 * wait, which keeps the turns short. In the other, they are served as usual.
 */
export class Newcomers {
  /** Whether it is the newcomers' period. */
  comeFirst = false;

  readonly #stopwatch: Stopwatch;

  /** What is left of the newcomers' period. */
  #leftMs = 0;

  /** The stopwatch's reading at the end of the last turn that has accepted a connection. */
  #lastTurnEndMs = 0;

  /** The stopwatch's reading at which the period of the established clients is over. */
  #nextPeriodMs = 0;

  constructor(stopwatch: Stopwatch) {
    this.#stopwatch = stopwatch;
  }

  /** @param hasAccepted whether a client has connected in this turn, so that more may be waiting */
  endTurn({ hasAccepted }: { readonly hasAccepted: boolean }): void {
    if (!hasAccepted && !this.comeFirst) return;

    const nowMs = this.#stopwatch();
    const turnMs = Math.min(nowMs - this.#lastTurnEndMs, MAX_COUNTED_TURN_MS);
    this.#lastTurnEndMs = nowMs;

    if (!this.comeFirst) {
      this.comeFirst = nowMs >= this.#nextPeriodMs;
      this.#leftMs = PERIOD_MS.value;
      return;
    }

    // When the newcomers are done, the established clients get as much time as those have had.
    this.#leftMs -= turnMs;
    this.comeFirst = hasAccepted && this.#leftMs > 0;
    this.#nextPeriodMs = nowMs + PERIOD_MS.value - this.#leftMs;
  }
}
