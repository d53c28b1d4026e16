/**
 * Shows what the bench is doing and the remaining time, as a line that is overwritten on a
 * terminal, or as plain lines elsewhere.
 */
import type { EventMeasurement, LoadMeasurement, Percentiles, WarmUp } from "../results.ts";
import { meansOfThirds } from "../warm-up.ts";
import { duration, inUnit, thousands } from "./table.ts";

const BAR_WIDTH = 20;
const REDRAW_MS = 1000;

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
    const { operationsPerSecond, cpuMicrosPerOperation, generatorCpuShare } = measurement;
    const latencyOf = (kind: string, latency: Percentiles | null) =>
      latency === null
        ? []
        : [`${kind} p50 ${duration(latency.p50)}, p99 ${duration(latency.p99)}`];

    const figures = [
      `${thousands(operationsPerSecond)}/s`,
      ...latencyOf("read", measurement.readLatency),
      ...latencyOf("write", measurement.writeLatency),
      ...(Number.isNaN(cpuMicrosPerOperation) ? [] : [`${cpuMicrosPerOperation.toFixed(1)} µs/op`]),
      `load ${(generatorCpuShare * 100).toFixed(0)} %`,
    ];
    if (measurement.dropped > 0) {
      figures.push(`OVERLOADED: ${thousands(measurement.dropped)} requests not sent`);
    }
    this.#printResult(what, figures);
  }

  printWarmUp(what: string, { seconds, rates, isComplete }: WarmUp): void {
    const thirds = meansOfThirds(rates).map(thousands).join(" → ");
    const end = `${isComplete ? "warm" : "NOT WARM"} after ${Math.round(seconds)} s`;
    this.#printResult(what, [`${thirds}/s`, end]);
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

    // At first the estimate is used as it is. Later, the pace so far is extrapolated.
    const elapsed = (performance.now() - this.#startedMs) / 1000;
    const left = share < 0.05 ? this.#total - this.#done : (elapsed / share) * (1 - share);
    return bar(share, left);
  }
}

/**
 * The progress of work that has a time limit. Its bar shows the time that has passed, so it only
 * goes forward. It is written to standard error, which leaves standard output to the result.
 */
export class Countdown implements Disposable {
  /** When the time is over, by `performance.now()`. */
  readonly endMs: number;

  readonly #totalMs: number;

  /** Redraws the bar; null if the output is no terminal. */
  readonly #timer: NodeJS.Timeout | null = null;

  #step = "";

  constructor(totalMs: number) {
    this.#totalMs = totalMs;
    this.endMs = performance.now() + totalMs;
    if (process.stderr.isTTY) this.#timer = setInterval(() => this.#draw(), REDRAW_MS).unref();
  }

  /** Names what is being done from now on. Without a terminal, each step prints one line. */
  beginStep(what: string): void {
    this.#step = what;
    this.#draw();
  }

  /** Removes the progress bar. */
  [Symbol.dispose](): void {
    if (this.#timer === null) return;

    clearInterval(this.#timer);
    process.stderr.write(CLEAR);
  }

  #draw(): void {
    const leftMs = Math.max(0, this.endMs - performance.now());
    const line = `${bar(1 - leftMs / this.#totalMs, leftMs / 1000)} ${this.#step}`;

    // A line that wraps could not be overwritten.
    const { isTTY, columns } = process.stderr;
    process.stderr.write(isTTY ? CLEAR + line.slice(0, (columns || 80) - 1) : `${line}\n`);
  }
}

/** @param share the part of the work that is done, from 0 to 1 */
function bar(share: number, secondsLeft: number): string {
  const full = Math.round(share * BAR_WIDTH);
  return `${"█".repeat(full)}${"░".repeat(BAR_WIDTH - full)} ${clock(secondsLeft)} left ·`;
}

/** Formats a time as minutes and seconds, such as "4:05". */
export function clock(seconds: number): string {
  const whole = Math.max(0, Math.round(seconds));
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, "0")}`;
}
