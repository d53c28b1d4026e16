import type { Environment } from "../io/environment.ts";

/**
 * If the loop waited longer than this for inputs, the first input is reported as soon as it
 * happens.
 */
const IDLE_MS = 1;

/**
 * An environment whose clocks stand still during a step. Each is read once, on first use: a request
 * needs the time several times, and each reading costs as much as looking up a znode.
 *
 * It also knows when turns of the event loop began and ended. A disk result that arrives while the
 * loop is busy is noticed only later, so its true duration is known only from when the loop last
 * checked for inputs.
 */
export class StepClock implements Environment {
  readonly #source: Environment;
  #monotonicMs = 0;
  #wallMs = 0;
  #monotonicKnown = false;
  #wallKnown = false;
  #inTurn = false;
  #turnBeganMs = 0;
  #previousTurnEndedMs = 0;
  #previousTurnBeganMs = 0;

  constructor(source: Environment) {
    this.#source = source;
  }

  /** Called at the start of a step. The first one begins a turn. */
  beginStep(): void {
    this.#monotonicKnown = false;
    this.#wallKnown = false;
    if (this.#inTurn) return;
    this.#inTurn = true;
    this.#previousTurnBeganMs = this.#turnBeganMs;
    this.#turnBeganMs = this.monotonicMs();
  }

  /** Called at the end of a turn. */
  turnEnded(): void {
    this.#inTurn = false;
    this.#previousTurnEndedMs = this.#source.monotonicMs();
  }

  /** Monotonic ms: the earliest time at which an input of this turn can have happened. */
  earliestInputMs(): number {
    return this.#turnBeganMs - this.#previousTurnEndedMs > IDLE_MS
      ? this.#turnBeganMs
      : this.#previousTurnBeganMs;
  }

  /** Sets the time for the rest of this step. */
  setMonotonicMs(ms: number): void {
    this.#monotonicMs = ms;
    this.#monotonicKnown = true;
  }

  monotonicMs(): number {
    if (!this.#monotonicKnown) {
      this.#monotonicMs = this.#source.monotonicMs();
      this.#monotonicKnown = true;
    }
    return this.#monotonicMs;
  }

  wallMs(): number {
    if (!this.#wallKnown) {
      this.#wallMs = this.#source.wallMs();
      this.#wallKnown = true;
    }
    return this.#wallMs;
  }

  random(): number {
    return this.#source.random();
  }
}
