/** The source of all random decisions in simulations, so that a seed is enough to repeat a run. */
import { uniformFloat64 } from "pure-rand/distribution/uniformFloat64";
import { mersenne } from "pure-rand/generator/mersenne";
import type { RandomGenerator } from "pure-rand/types/RandomGenerator";
import { shuffled } from "../client/connection/connect-string.ts";

/** The multiplier of the hash FNV-1a. */
const FNV_PRIME = 0x01000193;

/** Seeded random numbers: the same seed gives the same sequence on every machine. */
export class Random {
  readonly #generator: RandomGenerator;

  constructor(seed: number) {
    // The Mersenne Twister scrambles its seed. With pure-rand's other generators, seeds 1, 2, 3
    // start almost alike.
    this.#generator = mersenne(seed);
  }

  /**
   * A separate sequence for a named part of a run, so that an additional draw in one part does not
   * change the others.
   */
  static of(seed: number, name: string): Random {
    let hash = seed;
    for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), FNV_PRIME);
    return new Random(hash);
  }

  /** Uniform in [0, 1). It is bound, so it can be passed in place of `Math.random`. */
  readonly next = (): number => uniformFloat64(this.#generator);

  /** An integer with 0 ≤ n < limit. */
  below(limit: number): number {
    return Math.floor(this.next() * limit);
  }

  /** An integer between `from` and `to`, inclusive. */
  int(from: number, to: number): number {
    return from + this.below(to - from + 1);
  }

  /** True with this probability, which is between 0 and 1. */
  chance(probability: number): boolean {
    return this.next() < probability;
  }

  bytes(length: number): Buffer {
    const bytes = Buffer.alloc(length);
    for (let i = 0; i < length; i++) bytes[i] = this.#generator.next();
    return bytes;
  }

  /** One of the items. @throws Error if there are none */
  pick<T>(items: readonly T[]): T {
    if (items.length === 0)
      throw new Error("A random element cannot be picked from an empty list.");
    return items[this.below(items.length)] as T;
  }

  /** A copy in random order. */
  shuffled<T>(items: readonly T[]): T[] {
    return shuffled(items, this.next);
  }

  /** Chooses a name by weight; the weights can have any sum. */
  weighted<T extends string>(weights: Readonly<Partial<Record<T, number>>>): T {
    const entries = Object.entries(weights) as [T, number][];
    const total = entries.reduce((sum, [, weight]) => sum + weight, 0);

    let remaining = this.next() * total;
    for (const [name, weight] of entries) {
      remaining -= weight;
      if (remaining < 0) return name;
    }

    // Only rounding errors lead here.
    return entries.at(-1)![0];
  }
}
