/** What a wire does to the bytes that run through it in one direction. */

/**
 * A fault on one direction of a link. Several can be active at once; each is removed by the code
 * that added it.
 */
export interface Disturbance {
  /**
   * Holds back bytes and new connections, like a router that drops packets; they arrive when the
   * fault is removed.
   */
  readonly hold?: boolean;
  /** Resets new connections. */
  readonly refuse?: boolean;
  /** Accepts new connections but forwards nothing; they are reset when the fault is removed. */
  readonly halfOpen?: boolean;
  readonly delayMs?: number;
  /** Uniformly distributed and added to the delay; the order is preserved. */
  readonly jitterMs?: number;
  readonly bytesPerSecond?: number;
  /** Maximum size of a segment in bytes. */
  readonly sliceBytes?: number;
  /**
   * Number of further bytes after which a connection is reset, chosen separately for each
   * connection.
   */
  readonly cutAfterBytes?: () => number;
}

type Repair = () => void;

/** The combined faults on one direction of a link, checked before every write. */
export class Wire {
  hold = false;
  refuse = false;
  halfOpen = false;
  delayMs = 0;
  jitterMs = 0;
  /** 0: unlimited. */
  bytesPerSecond = 0;
  /** 0: unchanged. */
  sliceBytes = 0;
  cutAfterBytes: (() => number) | null = null;
  /** Incremented at each change, so that connections choose a new position for their cut. */
  generation = 0;
  readonly #disturbances = new Set<Disturbance>();
  readonly #listeners = new Set<() => void>();

  /** @returns a function that removes the fault; further calls have no effect */
  disturb(disturbance: Disturbance): Repair {
    // Copied, so that the same fault can be added twice.
    const own = { ...disturbance };
    this.#disturbances.add(own);
    this.#changed();
    return () => {
      if (this.#disturbances.delete(own)) this.#changed();
    };
  }

  /** Whether there is no fault, so that bytes can be forwarded directly. */
  get clear(): boolean {
    return this.#disturbances.size === 0;
  }

  watch(listener: () => void): void {
    this.#listeners.add(listener);
  }

  unwatch(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  #changed(): void {
    const all = [...this.#disturbances];
    this.hold = all.some((one) => one.hold === true);
    this.refuse = all.some((one) => one.refuse === true);
    this.halfOpen = all.some((one) => one.halfOpen === true);
    this.delayMs = all.reduce((sum, one) => sum + (one.delayMs ?? 0), 0);
    this.jitterMs = all.reduce((sum, one) => sum + (one.jitterMs ?? 0), 0);
    this.bytesPerSecond = smallest(all.map((one) => one.bytesPerSecond ?? 0));
    this.sliceBytes = smallest(all.map((one) => one.sliceBytes ?? 0));
    this.cutAfterBytes = all.find((one) => one.cutAfterBytes !== undefined)?.cutAfterBytes ?? null;
    this.generation++;
    for (const listener of [...this.#listeners]) listener();
  }
}

/** 0 means no limit. */
function smallest(limits: readonly number[]): number {
  const real = limits.filter((limit) => limit > 0);
  return real.length === 0 ? 0 : Math.min(...real);
}
