import { threshold } from "../../../common/threshold.ts";
import type { Stopwatch } from "../../../common/time-slice.ts";

/** The established clients wait for newcomers for this long, and then get a turn. */
const NEWCOMERS_SLICE_MS = threshold("time for newcomers", 100, 0.01);

/** A longer turn has had other work too, such as sending what the established clients are owed. */
const MAX_MS_OF_NEWCOMER = 2;

/**
 * Decides when turns are kept short for the clients that are connecting.
 *
 * Node accepts only one connection in each turn of the event loop. If every turn served thousands
 * of established clients, the sessions of a fleet that returns would expire in the kernel's queue.
 */
export class Newcomers {
  /** Whether the turns are kept short now, so that the established clients are not served. */
  comeFirst = false;

  readonly #stopwatch: Stopwatch;

  /** What is left of the newcomers' slice, and when the last of their turns has ended. */
  #leftMs = 0;
  #lastTurnEndMs = 0;

  constructor(stopwatch: Stopwatch) {
    this.#stopwatch = stopwatch;
  }

  /** @param hasAccepted whether a client has connected in this turn, so that more may be waiting */
  endTurn({ hasAccepted }: { readonly hasAccepted: boolean }): void {
    if (!hasAccepted) {
      this.comeFirst = false;
      return;
    }

    const nowMs = this.#stopwatch();
    const turnMs = Math.min(nowMs - this.#lastTurnEndMs, MAX_MS_OF_NEWCOMER);
    this.#lastTurnEndMs = nowMs;

    this.#leftMs = this.comeFirst ? this.#leftMs - turnMs : NEWCOMERS_SLICE_MS.value;
    this.comeFirst = this.#leftMs > 0;
  }
}
