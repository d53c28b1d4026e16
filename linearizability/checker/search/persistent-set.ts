/**
 * Partial-order reduction for the search (wgl.ts): selects the entries (operations) that must be
 * tried next.
 *
 * The entry with the earliest return must be ordered before any that has not been called yet.
 * Entries that depend on it may have to precede it, and so may entries that depend on those. All
 * others can be ordered later without missing a solution, so the selection is a persistent set.
 * Znodes that are connected only by a multi are thereby searched almost as fast as separate ones.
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
  readonly #selectsAll: boolean;

  /**
   * The number of the current selection. The arrays below mark their members with this number, so
   * that they need not be cleared for the next selection.
   */
  #number = 0;

  /** The selected entries, and the keys (znodes and sessions) that they touch. */
  readonly #chosen: Float64Array;
  readonly #touched: Float64Array;

  /** The lanes (clients) with a selected write, and those with a selected unanswered write. */
  readonly #lanes: Float64Array;
  readonly #lost: Float64Array;

  /** The unordered entries that are called before the earliest return. */
  readonly #window: number[] = [];

  /**
   * @param next the search's linked list: calls are nodes 0…n-1, returns n…2n-1, the head is 2n
   * @param done 1 for each entry that is ordered. The search changes both arrays.
   */
  constructor(entries: readonly Entry[], next: Int32Array, done: Uint8Array) {
    const maxOf = (values: Iterable<number>): number => {
      let highest = NONE;
      for (const value of values) highest = Math.max(highest, value);
      return highest;
    };
    const keys = maxOf(entries.map(({ touches }) => maxOf(touches))) + 1;
    const lanes = maxOf(entries.map(({ lane }) => lane)) + 1;

    this.#entries = entries;
    this.#next = next;
    this.#done = done;
    this.#selectsAll = keys <= 1;
    this.#chosen = new Float64Array(entries.length);
    this.#touched = new Float64Array(keys);
    this.#lanes = new Float64Array(lanes);
    this.#lost = new Float64Array(lanes);
  }

  has(index: number): boolean {
    return this.#selectsAll || this.#chosen[index] === this.#number;
  }

  /** Computes the selection for the current state of the search. */
  select(): void {
    if (this.#selectsAll) return;

    const count = this.#entries.length;
    const window = this.#window;
    window.length = 0;
    let node = this.#next[2 * count]!;
    for (; node >= 0 && node < count; node = this.#next[node]!) window.push(node);

    this.due = node < 0 ? NONE : node - count;
    this.#number++;

    // If no return is left, nothing is urgent, and all remaining entries are tried.
    if (this.due === NONE) {
      for (const index of window) this.#chosen[index] = this.#number;
      return;
    }

    this.#choose(this.due);

    // Adds dependent entries until there are no more.
    let grows = true;
    while (grows) {
      grows = false;
      for (const index of window) {
        if (this.#chosen[index] === this.#number || !this.#dependsOnSelected(index)) continue;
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
  #dependsOnSelected(index: number): boolean {
    const { touches, lane, optional } = this.#entries[index]!;
    for (const key of touches) if (this.#touched[key] === this.#number) return true;
    // A lost write can no longer be ordered after a later write of the same client.
    return (
      lane >= 0 &&
      (this.#lost[lane] === this.#number || (optional && this.#lanes[lane] === this.#number))
    );
  }
}
