/**
 * Selects the entries that must be tried next. The entry with the earliest return must be ordered
 * before any that has not been called yet. Entries that depend on it may have to precede it, and so
 * may entries that depend on those. All others can be ordered later without missing a solution (a
 * persistent set, as in partial-order reduction). Znodes connected only by a multi are thereby
 * searched almost as fast as separate ones.
 */
import type { Entry } from "./problem.ts";

const NONE = -1;

export class PersistentSet {
  /**
   * The entry with the earliest return, which must be ordered next or after some of the other
   * selected ones; -1 if there is none.
   */
  due = NONE;
  readonly #entries: readonly Entry[];
  readonly #next: Int32Array;
  readonly #done: Uint8Array;
  /** Whether all entries depend on each other, so that all must be tried. */
  readonly #all: boolean;
  /** Number of the present selection. Selected entries, keys and lanes are marked with it. */
  #number = 0;
  readonly #chosen: Float64Array;
  readonly #touched: Float64Array;
  readonly #lanes: Float64Array;
  readonly #lost: Float64Array;
  readonly #window: number[] = [];

  /**
   * `next`: linked list of calls and returns, shared with the search; `done`: which entries are
   * ordered. The search changes both.
   */
  constructor(entries: readonly Entry[], next: Int32Array, done: Uint8Array) {
    const most = (values: Iterable<number>): number => {
      let highest = NONE;
      for (const value of values) highest = Math.max(highest, value);
      return highest;
    };
    const keys = most(entries.map(({ touches }) => most(touches))) + 1;
    const lanes = most(entries.map(({ lane }) => lane)) + 1;
    this.#entries = entries;
    this.#next = next;
    this.#done = done;
    this.#all = keys <= 1;
    this.#chosen = new Float64Array(entries.length);
    this.#touched = new Float64Array(keys);
    this.#lanes = new Float64Array(lanes);
    this.#lost = new Float64Array(lanes);
  }

  has(index: number): boolean {
    return this.#all || this.#chosen[index] === this.#number;
  }

  /** Computes the selection for the present state. */
  make(): void {
    if (this.#all) return;
    const count = this.#entries.length;
    const window = this.#window;
    window.length = 0;
    let node = this.#next[2 * count]!;
    for (; node >= 0 && node < count; node = this.#next[node]!) window.push(node);
    this.due = node < 0 ? NONE : node - count;
    this.#number++;
    if (this.due === NONE) {
      for (const index of window) this.#chosen[index] = this.#number;
      return;
    }
    this.#choose(this.due);
    for (let grows = true; grows; ) {
      grows = false;
      for (const index of window) {
        if (this.#chosen[index] === this.#number || !this.#bears(index)) continue;
        this.#choose(index);
        grows = true;
      }
    }
  }

  /** Selects an entry and those that must precede it regardless of time. */
  #choose(index: number): void {
    if (index < 0 || this.#done[index] === 1 || this.#chosen[index] === this.#number) return;
    const { touches, lane, optional, after, afterLost, prefix } = this.#entries[index]!;
    this.#chosen[index] = this.#number;
    for (const key of touches) this.#touched[key] = this.#number;
    if (lane >= 0) this.#lanes[lane] = this.#number;
    if (lane >= 0 && optional) this.#lost[lane] = this.#number;
    this.#choose(after);
    this.#choose(afterLost);
    this.#choose(prefix);
  }

  /** Whether the entry depends on a selected one. */
  #bears(index: number): boolean {
    const { touches, lane, optional } = this.#entries[index]!;
    for (const key of touches) if (this.#touched[key] === this.#number) return true;
    // A lost write can no longer be ordered after a later write of the same client.
    return (
      lane >= 0 &&
      (this.#lost[lane] === this.#number || (optional && this.#lanes[lane] === this.#number))
    );
  }
}
