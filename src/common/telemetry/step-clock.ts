/**
 * The clock of a server. A *step* is the processing of one input, such as a chunk of received
 * bytes. A *turn* is one round of the event loop, and consists of all steps for the inputs that
 * were ready in that round.
 */
import type { Environment } from "../io/environment.ts";

/**
 * A pause between two turns that is longer than this means that the event loop was idle, and so
 * noticed its next input at once.
 */
const IDLE_MS = 1;

/**
 * An environment whose clocks stand still during a step. Each clock is read once, on first use: a
 * request needs the time several times, and each reading costs as much as looking up a znode.
 *
 * It also knows when turns began and ended, for `earliestInputMs`.
 */
export class StepClock implements Environment {
  readonly #source: Environment;

  // The readings of the current step, and whether they have been taken.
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

  /** Called at the start of a step. The first step after `turnEnded` also begins a turn. */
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

  /**
   * The earliest monotonic time at which an input of this turn can have happened.
   *
   * An input that arrives while the event loop is busy is noticed only in the next turn. Without
   * this bound, a busy server would blame its own delay on the disk when it measures a write.
   */
  earliestInputMs(): number {
    const wasIdle = this.#turnBeganMs - this.#previousTurnEndedMs > IDLE_MS;
    return wasIdle ? this.#turnBeganMs : this.#previousTurnBeganMs;
  }

  /** Overrides the monotonic time for the rest of this step. */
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
