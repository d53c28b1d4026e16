/**
 * Wing and Gong's search with Lowe's cache, for one partition: looks for an order of the operations
 * that the model allows, with each operation between its call and its return. Calls and returns are
 * in a linked list, from which an operation is removed when it is ordered, and to which it returns
 * when the search backtracks. The search can be interrupted after a budget and continued later.
 *
 * The operations are given as entries (problem.ts). An _optional_ entry is a write without an
 * answer, which may be left out. A _pure_ entry changes no state. A _lane_ holds the updates of one
 * client, which keep their order.
 */

import { PersistentSet } from "./persistent-set.ts";
import type { Entry } from "./problem.ts";
import { mix, StateCache } from "./state-cache.ts";

/** A state machine with undo. */
export interface Model {
  /**
   * Applies entry `index` if its answer matches the state; otherwise returns false and changes
   * nothing.
   */
  apply(index: number): boolean;

  /** Reverts the last applied entry. */
  undo(): void;

  /** Hash of the state, 64 bits in two words. Equal states have equal hashes. */
  readonly high: number;
  readonly low: number;
}

/** "open": the budget was used up without a result. */
export type SearchResult = "valid" | "invalid" | "open";

const NONE = -1;

/**
 * A budget of states also limits the attempts to place an operation, to this many per state. With
 * many lost writes, most attempts lead to states that are known already, and a budget of states
 * alone would last for hours.
 */
const STEPS_PER_STATE = 100;

/**
 * The order in which entries are tried: first those that change nothing, then those that certainly
 * took effect, and optional ones only if no other fits.
 */
const Turn = { pure: 0, certain: 1, optional: 2 } as const;

/** A depth-first search that can be resumed. */
export class Search {
  readonly entries: readonly Entry[];
  readonly #model: Model;
  #cache = new StateCache();

  /** The number of states in earlier caches. */
  #forgotten = 0;

  /** Nodes 0…n-1 are calls, n…2n-1 returns, 2n the head of the list. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  /** By entry: the read that takes its place in the list when it is ordered; -1 if none does. */
  readonly #successors: Int32Array;

  /** By entry: 1 if it is ordered. */
  readonly #done: Uint8Array;

  /** The order so far, up to `#depth`. */
  readonly #stack: Int32Array;

  /** By lane: the last ordered update. And by depth: the value that the step has replaced. */

  readonly #latest: Int32Array;
  readonly #latestBefore: Int32Array;

  /** By entry: its value of `Turn`. */
  readonly #turns: Uint8Array;

  /** The entries that are worth trying in the current state. */
  readonly #choice: PersistentSet;

  readonly #maxOptionalInRow: number;

  /**
   * Number of consecutive optional entries at the end of the order; and the same before each step.
   */
  #inRow = 0;
  readonly #inRowBefore: Int32Array;

  #depth = 0;

  /** The number of entries that must still be ordered. Optional ones do not count. */
  #remaining: number;

  /** The node of the list that is tried next. */
  #at = NONE;

  /** The kind of entry that is being tried. */
  #turn: number = Turn.pure;

  /** A 64-bit hash of the set of ordered entries. */
  #high = 0;
  #low = 0;

  /** The longest order found so far, and the entry that could not be ordered before its return. */
  readonly #best: number[] = [];
  stuckAt = NONE;

  /** So many entries at the start of the current order are known to be those of `#best`. */
  #sharedWithBest = 0;

  /** The number of attempts so far. */
  steps = 0;

  /**
   * `maxOptionalInRow` limits the number of consecutive optional entries. With a limit, the result
   * "invalid" is meaningless.
   */
  constructor(
    entries: readonly Entry[],
    model: Model,
    maxOptionalInRow: number = Number.POSITIVE_INFINITY,
  ) {
    const count = entries.length;
    this.#maxOptionalInRow = maxOptionalInRow;
    this.#inRowBefore = new Int32Array(count);

    this.entries = entries;
    this.#model = model;
    this.#next = new Int32Array(2 * count + 1).fill(NONE);
    this.#previous = new Int32Array(2 * count + 1).fill(NONE);
    this.#done = new Uint8Array(count);
    this.#stack = new Int32Array(count);
    const laneCount = entries.reduce((maxLane, { lane }) => Math.max(maxLane, lane), -1) + 1;
    this.#latest = new Int32Array(laneCount).fill(NONE);
    this.#latestBefore = new Int32Array(count);
    this.#remaining = entries.filter(({ optional }) => !optional).length;

    this.#turns = Uint8Array.from(entries, ({ pure, optional }) => {
      if (optional) return Turn.optional;
      return pure ? Turn.pure : Turn.certain;
    });

    this.#successors = successorsOf(entries);
    this.#link();
    this.#choice = new PersistentSet(entries, this.#next, this.#done);
    this.#restart(Turn.pure);
  }

  /** Number of visited states. */
  get size(): number {
    return this.#forgotten + this.#cache.size;
  }

  /** Frees the memory of the visited states. The search can go on, but may visit them again. */
  forgetStates(): void {
    this.#forgotten = this.size;
    this.#cache = new StateCache();
  }

  /**
   * Continues until there is a result, or until `budget` states have been visited in total, or the
   * number of attempts that this budget allows has been made.
   */
  run(budget: number): SearchResult {
    const count = this.entries.length;
    const maxSteps = budget * STEPS_PER_STATE;

    while (this.#remaining > 0) {
      const node = this.#at;
      this.steps++;

      if (node >= 0 && node < count) {
        const turn = this.#turn;
        const taken = this.#turns[node] === turn && this.#choice.has(node) && this.#take(node);

        // A new selection is needed if the earliest return is another one, or the list has grown.
        const changesSelection = node === this.#choice.due || this.#successors[node] !== NONE;
        if (taken && (turn !== Turn.pure || changesSelection)) {
          this.#restart(Turn.pure);
        } else {
          // The removed entry still points to its successor in the list, which may be its own
          // return.
          const next = this.#next[node]!;
          this.#at = taken && next === count + node ? this.#next[next]! : next;
        }

        if (this.size >= budget || this.steps >= maxSteps) {
          return this.#remaining > 0 ? "open" : "valid";
        }
      } else if (this.#turn !== Turn.optional) {
        // All calls before the first return were tried. They are scanned again for the next kind.
        this.#turn++;
        this.#at = this.#next[2 * count]!;
      } else {
        // Reached the return of an unordered operation, or the end of the list: this order cannot
        // be completed.
        this.#remember(node);
        if (!this.#backtrack()) return "invalid";
      }
    }
    return "valid";
  }

  /** The valid order that was found, or else the longest partial one. */
  order(): number[] {
    if (this.#remaining > 0) return [...this.#best];
    return Array.from(this.#stack.subarray(0, this.#depth));
  }

  /** Starts to scan the list from its head, after the state has changed. */
  #restart(turn: number): void {
    this.#turn = turn;
    this.#at = this.#next[2 * this.entries.length]!;
    this.#choice.select();
  }

  /** Backtracks to the last choice. Returns false if there is none. */
  #backtrack(): boolean {
    while (this.#depth > 0) {
      const index = this.#undoLast();
      const turn = this.#turns[index]!;

      // A pure entry was not a choice: no other position for it can succeed if this one failed.
      if (turn === Turn.pure) continue;

      this.#turn = turn;
      this.#at = this.#next[index]!;
      this.#choice.select();
      return true;
    }
    return false;
  }

  /** Appends an entry to the order if its constraints and the model allow that. */
  #take(index: number): boolean {
    const entry = this.entries[index]!;
    if (
      !this.#isDone(entry.after) ||
      !this.#isDone(entry.afterLost) ||
      !this.#isDone(entry.prefix)
    ) {
      return false;
    }

    const { lane, optional } = entry;
    if (optional && this.#inRow >= this.#maxOptionalInRow) return false;

    // A lost write may be missing in the order, but cannot come after later ones of the same
    // client.
    if (lane >= 0 && this.#latest[lane]! > index) return false;
    if (optional && this.#hasAvailableTwin(index)) return false;

    const model = this.#model;
    if (!model.apply(index)) return false;

    // Lowe's cache: if the same set of ordered operations has led to the same state before, the
    // search from here has already failed. With a limit on optional entries, their count is part of
    // the state. `| 1` keeps the key from being all zeros.
    const high = this.#high ^ mix(index, 1);
    const low = this.#low ^ mix(index, 2);
    const inRow = optional ? this.#inRow + 1 : 0;
    const inRowHash = this.#maxOptionalInRow === Number.POSITIVE_INFINITY ? 0 : mix(inRow, 3);
    if (!entry.pure && !this.#cache.add(high | 1, low ^ inRowHash, model.high, model.low)) {
      model.undo();
      return false;
    }

    this.#high = high;
    this.#low = low;
    this.#done[index] = 1;
    if (lane >= 0) {
      this.#latestBefore[this.#depth] = this.#latest[lane]!;
      this.#latest[lane] = index;
    }

    this.#inRowBefore[this.#depth] = this.#inRow;
    this.#inRow = inRow;
    this.#stack[this.#depth++] = index;
    if (!entry.optional) this.#remaining--;
    this.#lift(index);
    return true;
  }

  /** Whether an interchangeable entry is still available, which is then tried instead. */
  #hasAvailableTwin(index: number): boolean {
    for (
      let other = this.entries[index]!.previousTwin;
      other >= 0;
      other = this.entries[other]!.previousTwin
    ) {
      if (this.#canTake(other)) return true;
    }
    return false;
  }

  /** Index -1 counts as done. */
  #isDone(index: number): boolean {
    return index < 0 || this.#done[index] === 1;
  }

  #canTake(index: number): boolean {
    const { after, afterLost, prefix, lane } = this.entries[index]!;
    if (this.#done[index] === 1 || this.#latest[lane]! > index) return false;
    return this.#isDone(after) && this.#isDone(afterLost) && this.#isDone(prefix);
  }

  /** Removes the last entry from the order, and returns its index. */
  #undoLast(): number {
    const index = this.#stack[--this.#depth]!;
    const entry = this.entries[index]!;
    this.#sharedWithBest = Math.min(this.#sharedWithBest, this.#depth);

    if (entry.lane >= 0) this.#latest[entry.lane] = this.#latestBefore[this.#depth]!;
    this.#inRow = this.#inRowBefore[this.#depth]!;

    this.#model.undo();
    this.#high ^= mix(index, 1);
    this.#low ^= mix(index, 2);
    this.#done[index] = 0;
    if (!entry.optional) this.#remaining++;
    this.#unlift(index);
    return index;
  }

  /** Keeps the current order for the report if it is the longest so far. */
  #remember(node: number): void {
    const best = this.#best;
    if (this.#depth < best.length || (this.#depth === best.length && this.stuckAt >= 0)) return;

    for (let at = this.#sharedWithBest; at < this.#depth; at++) best[at] = this.#stack[at]!;
    this.#sharedWithBest = this.#depth;
    this.stuckAt = node < 0 ? NONE : node - this.entries.length;
  }

  /**
   * Sorts calls and returns by time. At equal times calls come first, which only widens the
   * intervals and therefore causes no false violations.
   */
  #link(): void {
    const { entries } = this;
    const count = entries.length;
    const nodes: number[] = [];
    for (const [index, { end, after }] of entries.entries()) {
      if (after < 0 || this.#successors[after] !== index) nodes.push(index);
      if (end !== Number.POSITIVE_INFINITY) nodes.push(count + index);
    }

    const time = (node: number): number =>
      node < count ? entries[node]!.call : entries[node - count]!.end;
    nodes.sort((a, b) => time(a) - time(b) || Number(a >= count) - Number(b >= count) || a - b);

    let last = 2 * count;
    for (const node of nodes) {
      this.#next[last] = node;
      this.#previous[node] = last;
      last = node;
    }
  }

  /** Removes the call and the return of an entry from the list. Both keep their own links. */
  #lift(index: number): void {
    this.#unlink(index);

    const successor = this.#successors[index]!;
    if (successor !== NONE) {
      this.#previous[successor] = this.#previous[index]!;
      this.#next[successor] = this.#next[index]!;
      this.#relink(successor);
    }

    if (this.entries[index]!.end !== Number.POSITIVE_INFINITY) {
      this.#unlink(this.entries.length + index);
    }
  }

  /** Reverses `#lift`. */
  #unlift(index: number): void {
    if (this.entries[index]!.end !== Number.POSITIVE_INFINITY) {
      this.#relink(this.entries.length + index);
    }
    if (this.#successors[index] !== NONE) this.#unlink(this.#successors[index]!);
    this.#relink(index);
  }

  #unlink(node: number): void {
    const before = this.#previous[node]!;
    const after = this.#next[node]!;
    this.#next[before] = after;
    if (after >= 0) this.#previous[after] = before;
  }

  #relink(node: number): void {
    const before = this.#previous[node]!;
    const after = this.#next[node]!;
    this.#next[before] = node;
    if (after >= 0) this.#previous[after] = node;
  }
}

/**
 * A read may be stale, so all reads of a client can have the same early call. If they were all in
 * the list, each state would scan them. So a read joins the list only when the one before it is
 * ordered. It must touch nothing else, because the earlier one stands for it in the selection.
 */
function successorsOf(entries: readonly Entry[]): Int32Array {
  const isRead = ({ pure, lane }: Entry): boolean => pure && lane < 0;

  const successors = new Int32Array(entries.length).fill(NONE);
  for (const [index, entry] of entries.entries()) {
    const before = entry.after < 0 ? null : entries[entry.after]!;
    if (before === null || !isRead(before) || !isRead(entry) || entry.call > before.call) continue;

    if (entry.touches.every((key) => before.touches.includes(key))) successors[entry.after] = index;
  }
  return successors;
}
