/**
 * Statistics over series of measurements. All are cheap enough for the request path: a few
 * additions, no allocation.
 */

/** Count, sum, min and max of a series of whole numbers (ZooKeeper's AvgMinMaxCounter). */
export class MinMaxSum {
  count = 0;
  sum = 0;
  min = 0;
  max = 0;

  add(value: number): void {
    if (this.count === 0 || value < this.min) this.min = value;
    if (value > this.max) this.max = value;
    this.count++;
    this.sum += value;
  }

  /** Rounded to four decimals, as `srvr` prints it. */
  average(): number {
    return this.count === 0 ? 0 : Math.round((this.sum / this.count) * 10_000) / 10_000;
  }

  reset(): void {
    this.count = 0;
    this.sum = 0;
    this.min = 0;
    this.max = 0;
  }
}

/** Last, smallest and largest size; -1 if there is none (ZooKeeper's BufferStats). */
export class SizeRange {
  last = -1;
  min = -1;
  max = -1;

  add(bytes: number): void {
    this.last = bytes;
    if (this.min < 0 || bytes < this.min) this.min = bytes;
    if (bytes > this.max) this.max = bytes;
  }

  reset(): void {
    this.last = -1;
    this.min = -1;
    this.max = -1;
  }
}

/**
 * Integers below this have one bucket each. Above, there are eight buckets per power of two, so
 * quantiles are accurate to an eighth.
 */
const EXACT = 16;
const BUCKETS = EXACT + (31 - 4) * 8;

/** A series with quantiles (ZooKeeper's AvgMinMaxPercentileCounter). */
export class Distribution extends MinMaxSum {
  /** The present window and the one before it. */
  #current = new Uint32Array(BUCKETS);
  #previous = new Uint32Array(BUCKETS);

  override add(value: number): void {
    super.add(value);
    const index = bucketOf(value);
    this.#current[index] = (this.#current[index] as number) + 1;
  }

  /** Starts a new window; quantiles cover it and the previous one. */
  rotate(): void {
    const oldest = this.#previous;
    this.#previous = this.#current;
    this.#current = oldest.fill(0);
  }

  /**
   * The value that is not exceeded by the fraction `q` of the last two windows; NaN if they are
   * empty.
   */
  quantile(q: number): number {
    let total = 0;
    for (let i = 0; i < BUCKETS; i++) total += this.#countAt(i);
    if (total === 0) return Number.NaN;
    let rest = Math.ceil(q * total);
    for (let i = 0; i < BUCKETS; i++) {
      rest -= this.#countAt(i);
      if (rest <= 0) return lowestIn(i);
    }
    return this.max;
  }

  override reset(): void {
    super.reset();
    this.#current.fill(0);
    this.#previous.fill(0);
  }

  #countAt(index: number): number {
    return (this.#current[index] as number) + (this.#previous[index] as number);
  }
}

function bucketOf(value: number): number {
  if (value < EXACT) return value < 0 ? 0 : value | 0;
  const whole = Math.min(value, 2 ** 31 - 1) | 0;
  const exponent = 31 - Math.clz32(whole);
  return EXACT + (exponent - 4) * 8 + ((whole >> (exponent - 3)) & 7);
}

function lowestIn(index: number): number {
  if (index < EXACT) return index;
  const exponent = 4 + ((index - EXACT) >> 3);
  return 2 ** exponent + ((index - EXACT) & 7) * 2 ** (exponent - 3);
}

/**
 * Upper bounds of the histogram's buckets in ms; one more bucket counts everything above the last.
 */
export const BOUNDS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000,
];

/** Durations in fixed buckets: a Prometheus histogram, which can be summed over servers. */
export class Histogram {
  readonly counts = new Float64Array(BOUNDS_MS.length + 1);
  sumMs = 0;

  add(ms: number): void {
    let index = 0;
    while (index < BOUNDS_MS.length && ms > (BOUNDS_MS[index] as number)) index++;
    this.counts[index] = (this.counts[index] as number) + 1;
    this.sumMs += ms;
  }
}

/** A histogram for each kind of request, by op code. */
export class OperationTimes {
  /** Indexed by the low seven bits of the op code, which are unique. */
  readonly #byOp: (Histogram | undefined)[] = new Array(128).fill(undefined);

  add(op: number, ms: number): void {
    let histogram = this.#byOp[op & 127];
    if (histogram === undefined) {
      histogram = new Histogram();
      this.#byOp[op & 127] = histogram;
    }
    histogram.add(ms);
  }

  /** Undefined if there was no such request. */
  of(op: number): Histogram | undefined {
    return this.#byOp[op & 127];
  }
}
