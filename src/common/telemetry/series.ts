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

// The buckets of a `Distribution` are log-linear, as in HdrHistogram. Each integer below 16 has a
// bucket of its own. Above, each power of two is divided into eight buckets, so that quantiles are
// accurate to an eighth.
const FIRST_EXPONENT = 4;
const EXACT_BELOW = 1 << FIRST_EXPONENT;
const SUB_BUCKET_BITS = 3;
const SUB_BUCKETS = 1 << SUB_BUCKET_BITS;
const BUCKETS = EXACT_BELOW + (31 - FIRST_EXPONENT) * SUB_BUCKETS;

/** A series with quantiles (ZooKeeper's AvgMinMaxPercentileCounter). */
export class Distribution extends MinMaxSum {
  /** The counts by bucket, in the current time window and in the one before it. */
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
   * The value that the given fraction (0.99 for p99) of the last two windows does not exceed,
   * rounded down to its bucket; NaN if these windows are empty.
   */
  quantile(fraction: number): number {
    let total = 0;
    for (let i = 0; i < BUCKETS; i++) total += this.#countAt(i);
    if (total === 0) return Number.NaN;

    let remaining = Math.ceil(fraction * total);
    for (let i = 0; i < BUCKETS; i++) {
      remaining -= this.#countAt(i);
      if (remaining <= 0) return lowestIn(i);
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

/** The index of the bucket that counts this value. */
function bucketOf(value: number): number {
  if (value < EXACT_BELOW) return value < 0 ? 0 : value | 0;

  // The position of the highest set bit selects the power of two, and the three bits below it
  // select the bucket within that power.
  const whole = Math.min(value, 2 ** 31 - 1) | 0;
  const exponent = 31 - Math.clz32(whole);
  const subBucket = (whole >> (exponent - SUB_BUCKET_BITS)) & (SUB_BUCKETS - 1);
  return EXACT_BELOW + (exponent - FIRST_EXPONENT) * SUB_BUCKETS + subBucket;
}

/** The lowest value that the bucket with this index counts. */
function lowestIn(index: number): number {
  if (index < EXACT_BELOW) return index;

  const exponent = FIRST_EXPONENT + ((index - EXACT_BELOW) >> SUB_BUCKET_BITS);
  const subBucket = (index - EXACT_BELOW) & (SUB_BUCKETS - 1);
  return 2 ** exponent + subBucket * 2 ** (exponent - SUB_BUCKET_BITS);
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

/** Op codes can be negative, but their low ten bits are unique and serve as an array index. */
const OP_MASK = 0x3ff;

/** A histogram for each kind of request, by op code. */
export class OperationTimes {
  readonly #byOp: (Histogram | undefined)[] = new Array(OP_MASK + 1).fill(undefined);

  add(op: number, ms: number): void {
    let histogram = this.#byOp[op & OP_MASK];
    if (histogram === undefined) {
      histogram = new Histogram();
      this.#byOp[op & OP_MASK] = histogram;
    }

    histogram.add(ms);
  }

  /** The histogram of an op code; undefined if there has been no such request. */
  of(op: number): Histogram | undefined {
    return this.#byOp[op & OP_MASK];
  }
}
