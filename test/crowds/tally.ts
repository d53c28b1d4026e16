/** Counts what the sender of expensive requests gets, and compares that with what it expects. */

import type { ErrorCode } from "../../src/common/protocol/error-codes.ts";

/** Replies by their error code, watch events, and connections that a server has closed. */
type Counted = keyof typeof ErrorCode | "events" | "disconnections";

/** A range is for a number that depends on timing, or on how a server estimates its memory. */
type Count = number | { readonly min: number; readonly max: number };

/** Whatever is not listed must not occur, apart from replies with the code OK. */
export type Expected = { readonly [Name in Counted]?: Count };

export class Tally {
  readonly #counts = new Map<string, number>();

  add(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /** Returns one sentence for each count that is not as expected. */
  differencesFrom(expected: Expected): string[] {
    const unlisted = [...this.#counts.keys()].filter((name) => name !== "OK");
    const wanted = new Map<string, Count>([
      ...unlisted.map((name) => [name, 0] as const),
      ...Object.entries(expected),
    ]);

    return [...wanted].flatMap(([name, count]) => {
      const { min, max } = typeof count === "number" ? { min: count, max: count } : count;
      const actual = this.#counts.get(name) ?? 0;
      if (actual >= min && actual <= max) return [];

      const range = min === max ? `${min}` : `${min} to ${max}`;
      return [`The load got ${actual} ${name} instead of ${range}.`];
    });
  }
}
