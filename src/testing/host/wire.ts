/**
 * The faults of a network link. A "wire" is one direction of a link, and a "disturbance" is one
 * fault on it. A wire only combines its faults; whoever carries the bytes applies them: the
 * simulated TCP, or the proxy between real processes.
 */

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

/** Removes a fault. */
type Repair = () => void;

/** The combined faults on one direction of a link, checked before every write. */
export class Wire {
  // The fields mean the same as those of a Disturbance.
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

  /** Adds a fault, and returns a function that removes it. Calling that again has no effect. */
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

  /** Calls the listener whenever a fault is added or removed. */
  watch(listener: () => void): void {
    this.#listeners.add(listener);
  }

  unwatch(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  /** Combines the faults: delays add up, and of limits the strictest holds. */
  #changed(): void {
    const faults = [...this.#disturbances];
    this.hold = faults.some((fault) => fault.hold === true);
    this.refuse = faults.some((fault) => fault.refuse === true);
    this.halfOpen = faults.some((fault) => fault.halfOpen === true);
    this.delayMs = faults.reduce((sum, fault) => sum + (fault.delayMs ?? 0), 0);
    this.jitterMs = faults.reduce((sum, fault) => sum + (fault.jitterMs ?? 0), 0);
    this.bytesPerSecond = strictestLimit(faults.map((fault) => fault.bytesPerSecond ?? 0));
    this.sliceBytes = strictestLimit(faults.map((fault) => fault.sliceBytes ?? 0));
    this.cutAfterBytes =
      faults.find((fault) => fault.cutAfterBytes !== undefined)?.cutAfterBytes ?? null;

    this.generation++;
    for (const listener of [...this.#listeners]) listener();
  }
}

/** 0 means no limit. */
function strictestLimit(limits: readonly number[]): number {
  const actual = limits.filter((limit) => limit > 0);
  return actual.length === 0 ? 0 : Math.min(...actual);
}
