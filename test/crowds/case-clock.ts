/** The clock for the time limits of a case. It also notices when the machine is overloaded. */

const TICK_MS = 500;

/** A process is starved if it waits for a core for more than this part of `STARVED_FOR_MS`. */
const STARVED_SHARE = 0.75;

/** About the silence after which servers replace their leader. */
const STARVED_FOR_MS = 2500;

/** Advances in ticks, and leaves out the time in which a process of the case could not run. */
export class CaseClock implements Disposable {
  nowMs = 0;

  /** Whether a process was ever starved. The servers' own timeouts may then have run out. */
  wasStarved = false;

  readonly #readAdjustedMs: () => number;
  readonly #timer = setInterval(() => this.#tick(), TICK_MS);
  readonly #ticks = [{ realMs: performance.now(), nowMs: 0 }];
  #adjustedMs: number;

  /** `readAdjustedMs` reads a `CpuAdjustedClock` for the processes of the case. */
  constructor(readAdjustedMs: () => number) {
    this.#readAdjustedMs = readAdjustedMs;
    this.#adjustedMs = readAdjustedMs();
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    // If the whole machine was paused, the kernel reports no wait, but this tick is late.
    const adjustedMs = this.#readAdjustedMs();
    this.nowMs += Math.min(adjustedMs - this.#adjustedMs, TICK_MS);
    this.#adjustedMs = adjustedMs;

    const realMs = performance.now();
    const earlier = this.#ticks.findLast((tick) => realMs - tick.realMs >= STARVED_FOR_MS);
    this.#ticks.push({ realMs, nowMs: this.nowMs });
    if (earlier === undefined) return;

    const waitingShare = 1 - (this.nowMs - earlier.nowMs) / (realMs - earlier.realMs);
    if (waitingShare > STARVED_SHARE) this.wasStarved = true;
  }
}
