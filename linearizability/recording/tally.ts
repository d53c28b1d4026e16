/**
 * Running figures of a run that is still going on: its throughput, its leader changes, and whether
 * it has been free of faults. They serve the progress line, and decide whether workloads need more
 * clients. The final figures are computed by the checker (../checker/run/figures.ts).
 */
import { mean } from "d3-array";
import type { Line } from "../history/format.ts";

/** Answers are counted in buckets of this length. Times in a history are in microseconds. */
const BUCKET_US = 500_000;

/** Throughput is averaged over this many buckets to smooth bursts. */
const WINDOW = 5;

export class Tally {
  /** Number of answers in each bucket. */
  readonly #answers: number[] = [];

  /** The faults, each from its injection to its healing; an active one ends at infinity. */
  readonly #faults: { readonly fault: string; readonly fromUs: number; toUs: number }[] = [];

  /** The start of the load phase. */
  #loadFromUs: number | null = null;
  #elections = 0;

  /** The time of the last line. */
  #nowUs = 0;

  /** Takes the next line of the history into account. */
  line(line: Line): void {
    if (line.kind === "header") return;
    this.#nowUs = line.t;

    switch (line.kind) {
      case "ok":
      case "fail":
        if (line.zxid >= 0) this.#answered(line.t);
        return;
      case "fault":
        if (line.action === "inject") {
          this.#faults.push({ fault: line.fault, fromUs: line.t, toUs: Number.POSITIVE_INFINITY });
        } else if (line.action === "point") {
          this.#faults.push({ fault: line.fault, fromUs: line.t, toUs: line.t });
        } else if (line.action === "heal") {
          for (const period of this.#faults) if (period.fault === line.fault) period.toUs = line.t;
        }
        return;
      case "server":
        if (line.state === "leading") this.#elections++;
        return;
      case "phase":
        if (line.phase === "load") this.#loadFromUs = line.t;
    }
  }

  get leaderChanges(): number {
    return Math.max(0, this.#elections - 1);
  }

  /** Whether no fault was active during the period over which `throughput` is averaged. */
  get isQuiet(): boolean {
    const sinceUs = this.#nowUs - WINDOW * BUCKET_US;
    const hasFullWindow = this.#loadFromUs !== null && this.#loadFromUs < sinceUs;
    return hasFullWindow && this.#faults.every(({ toUs }) => toUs < sinceUs);
  }

  /**
   * Whether the throughput since the last fault has reached this share of that before the first
   * one. The checker measures the same, and finds it true as well.
   */
  hasRecovered(share: number): boolean {
    const [first] = this.#faults;
    if (first === undefined || this.#loadFromUs === null) return false;

    const windowFromUs = (Math.floor(this.#nowUs / BUCKET_US) - WINDOW) * BUCKET_US;
    if (this.#faults.some(({ toUs }) => toUs > windowFromUs)) return false;

    const from = Math.ceil(this.#loadFromUs / BUCKET_US) + 1;
    const before = this.#answers.slice(from, Math.floor(first.fromUs / BUCKET_US));
    return before.length > 0 && this.throughput >= (share * mean(before)! * 1e6) / BUCKET_US;
  }

  /** Answers per second, averaged over the last few buckets. */
  get throughput(): number {
    const first = Math.max(0, Math.floor(this.#nowUs / BUCKET_US) - WINDOW);
    const counts = this.#answers.slice(first, first + WINDOW);
    return counts.reduce((sum, count) => sum + count, 0) / ((WINDOW * BUCKET_US) / 1e6);
  }

  #answered(timeUs: number): void {
    const bucket = Math.floor(timeUs / BUCKET_US);
    while (this.#answers.length <= bucket) this.#answers.push(0);
    this.#answers[bucket]!++;
  }
}
