/**
 * What is known of a run while it goes on. Its final figures are the checker's
 * (checker/figures.ts).
 */
import type { Line } from "../history/format.ts";

const BUCKET_US = 500_000;
/** Throughput is averaged over this many buckets to smooth bursts. */
const WINDOW = 5;

export class Tally {
  /** Number of answers per half second. */
  readonly #answers: number[] = [];
  /** Faults from injection to heal, in µs; unhealed ones end at infinity. */
  readonly #bands: { readonly fault: string; readonly from: number; to: number }[] = [];
  #loadFrom: number | null = null;
  #elections = 0;
  #now = 0;

  line(line: Line): void {
    if (line.kind === "header") return;
    this.#now = line.t;
    switch (line.kind) {
      case "ok":
      case "fail":
        if (line.zxid >= 0) this.#answered(line.t);
        return;
      case "fault":
        if (line.action === "inject") {
          this.#bands.push({ fault: line.fault, from: line.t, to: Number.POSITIVE_INFINITY });
        } else if (line.action === "heal") {
          for (const band of this.#bands) if (band.fault === line.fault) band.to = line.t;
        }
        return;
      case "server":
        if (line.state === "leading") this.#elections++;
        return;
      case "phase":
        if (line.phase === "load") this.#loadFrom = line.t;
    }
  }

  get leaderChanges(): number {
    return Math.max(0, this.#elections - 1);
  }

  /** Whether no fault was active during the period over which `throughput` is averaged. */
  get isQuiet(): boolean {
    const since = this.#now - WINDOW * BUCKET_US;
    return (
      this.#loadFrom !== null && this.#loadFrom < since && this.#bands.every(({ to }) => to < since)
    );
  }

  /** Answers per second, averaged over the last few buckets. */
  get throughput(): number {
    return this.#rate(Math.floor(this.#now / BUCKET_US) - WINDOW);
  }

  #answered(t: number): void {
    const at = Math.floor(t / BUCKET_US);
    while (this.#answers.length <= at) this.#answers.push(0);
    this.#answers[at]!++;
  }

  #rate(from: number): number {
    const counts = this.#answers.slice(Math.max(0, from), Math.max(0, from) + WINDOW);
    return counts.reduce((sum, count) => sum + count, 0) / ((WINDOW * BUCKET_US) / 1e6);
  }
}
