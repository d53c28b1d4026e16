/**
 * The time of a replayed run, on one clock for all its servers.
 *
 * A real step takes time, and a server decides by the one reading that it takes for the step.
 * Judged at any other moment of that step, a lease could seem a millisecond too old. So the time is
 * the reading that the running server has used last.
 */
import { StepClock } from "../../src/common/telemetry/step-clock.ts";
import type { Header } from "../../src/host/recording/format.ts";
import type { TimedStep } from "./merged-steps.ts";

/** On the clock of the running server. One value is enough, because one server runs at a time. */
let usedMs = 0;

const { monotonicMs } = StepClock.prototype;
StepClock.prototype.monotonicMs = function () {
  usedMs = monotonicMs.call(this);
  return usedMs;
};

export class RunClock {
  /** The machine's time at which the run's clock is 0. */
  readonly #zeroMs: number;

  /** The run's time at which the clock of the running server was 0. */
  #offsetMs = 0;

  /**
   * @param startedAt the start of the run, in ms since 1970, so that times are as in its history
   */
  constructor({ clockZero }: Header, startedAt: number) {
    this.#zeroMs = clockZero.machineMs - (clockZero.wallMs - startedAt);
  }

  get nowMs(): number {
    return usedMs + this.#offsetMs;
  }

  /** The run's time at which the clock of this process was 0. */
  zeroOf({ clockZero }: Header): number {
    return clockZero.machineMs - this.#zeroMs;
  }

  stepBegins({ header, ownMs }: TimedStep): void {
    this.#offsetMs = this.zeroOf(header);
    usedMs = ownMs;
  }
}
