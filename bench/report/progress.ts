/**
 * Shows what the bench is doing and the remaining time, as a line that is overwritten on a
 * terminal, or as plain lines elsewhere.
 */
import type { EventMeasurement, LoadMeasurement } from "../results.ts";
import { duration, inUnit, thousands } from "./table.ts";

const BAR_WIDTH = 20;

/** Returns to the start of the terminal's line, and erases it. */
const CLEAR = "\r\u001b[2K";

export class Progress {
  readonly #isTerminal = process.stdout.isTTY === true;
  readonly #startedMs = performance.now();

  /** Estimated seconds of work: in total, and done so far. */
  readonly #total: number;
  #done = 0;

  constructor(totalSeconds: number) {
    this.#total = totalSeconds;
  }

  /** Called when a step begins. */
  beginStep(what: string): void {
    if (this.#isTerminal) process.stdout.write(`${CLEAR}${this.#bar()} ${what}`);
  }

  /** Adds to the estimated seconds that are done. */
  advance(seconds: number): void {
    this.#done = Math.min(this.#total, this.#done + seconds);
  }

  /** Prints a line that stays. */
  say(line: string): void {
    process.stdout.write(this.#isTerminal ? `${CLEAR}${line}\n` : `${line}\n`);
  }

  /** Prints the result of one run of a steady load. */
  printLoad(what: string, measurement: LoadMeasurement): void {
    const { operationsPerSecond, latency, cpuMicrosPerOperation, generatorCpuShare } = measurement;
    const figures = [
      `${thousands(operationsPerSecond)}/s`,
      `p50 ${duration(latency.p50)}`,
      `p99 ${duration(latency.p99)}`,
      ...(Number.isNaN(cpuMicrosPerOperation) ? [] : [`${cpuMicrosPerOperation.toFixed(1)} µs/op`]),
      `load ${(generatorCpuShare * 100).toFixed(0)} %`,
    ];
    if (measurement.dropped > 0) {
      figures.push(`OVERLOADED: ${thousands(measurement.dropped)} requests not sent`);
    }
    this.#printResult(what, figures);
  }

  printFailure(what: string, error: Error): void {
    this.say(`FAILED ${what}: ${error.message}`);
  }

  /** Prints the first figures of a scenario that is no steady load. */
  printEvent(what: string, { figures }: EventMeasurement): void {
    this.#printResult(
      what,
      figures.slice(0, 3).map(({ name, value, unit }) => `${name} ${inUnit(value, unit)}`),
    );
  }

  #printResult(what: string, figures: readonly string[]): void {
    const percent = `${Math.round((100 * this.#done) / this.#total)} %`.padStart(5);
    this.say(`${percent}  ${what}: ${figures.join(", ")}`);
  }

  /** Removes the progress bar. */
  end(): void {
    if (this.#isTerminal) process.stdout.write(CLEAR);
  }

  #bar(): string {
    const share = this.#done / this.#total;
    const full = Math.round(share * BAR_WIDTH);

    // At first the estimate is used as it is. Later, the pace so far is extrapolated.
    const elapsed = (performance.now() - this.#startedMs) / 1000;
    const left = share < 0.05 ? this.#total - this.#done : (elapsed / share) * (1 - share);
    return `${"█".repeat(full)}${"░".repeat(BAR_WIDTH - full)} ${clock(left)} left ·`;
  }
}

/** Formats a time as minutes and seconds, such as "4:05". */
export function clock(seconds: number): string {
  const whole = Math.max(0, Math.round(seconds));
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, "0")}`;
}
