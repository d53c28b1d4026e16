/**
 * Finds an order for a partition quickly, by putting the operations in the order of their zxids.
 * Only the ends of sessions and, without logs, the lost writes are then left to be placed. The
 * result is merely a proposal: `merge.ts` or `respectsTime` must check it against the clock.
 */
import { bisectLeft, bisectRight } from "d3-array";
import { isWrite, type Operations, Outcome } from "../../history/operations.ts";
import { copyOf, type Entry, type Problem } from "./problem.ts";
import { Search } from "./wgl.ts";
import { ZnodeModel } from "./znode-model.ts";

/** The budget of a search with hints: this many states, and some more for each entry. */
const MIN_STATES = 50_000;
const STATES_PER_ENTRY = 10;

export class ZxidHints {
  readonly #operations: Operations;
  readonly #knowsLostWrites: boolean;

  /** By operation: its position in the order of zxids; -1 if it has no zxid. */
  readonly #ranks: Int32Array;

  /** The times of the answers in µs, ascending, and the highest rank up to each of them. */
  readonly #times: Float64Array;
  readonly #highest: Int32Array;

  /** @param loggedZxids see `SearchOptions` */
  constructor(operations: Operations, loggedZxids?: Float64Array) {
    const { count, outcome, op, completed } = operations;
    this.#operations = operations;
    this.#knowsLostWrites = loggedZxids !== undefined;

    const zxid = operations.zxid.map((answered, i) =>
      outcome[i] === Outcome.info ? (loggedZxids?.[i] ?? answered) : answered,
    );
    const ranked = Array.from({ length: count }, (_, i) => i).filter((i) => zxid[i]! >= 0);

    // A read with the zxid of a write has seen that write.
    const observes = (i: number) => Number(!isWrite(op[i]!) || outcome[i] === Outcome.fail);
    ranked.sort((a, b) => zxid[a]! - zxid[b]! || observes(a) - observes(b) || a - b);
    this.#ranks = new Int32Array(count).fill(-1);
    for (const [rank, i] of ranked.entries()) this.#ranks[i] = rank;

    ranked.sort((a, b) => completed[a]! - completed[b]!);
    this.#times = Float64Array.from(ranked, (i) => completed[i]!);
    let highest = -1;
    this.#highest = Int32Array.from(ranked, (i) => {
      highest = Math.max(highest, this.#ranks[i]!);
      return highest;
    });
  }

  /**
   * The indices of the entries in an order that explains all answers; undefined if none is found.
   */
  orderOf(problem: Problem): number[] | undefined {
    const entries = problem.entries.map((entry) =>
      Object.assign(copyOf(entry), this.#placeOf(entry)),
    );
    const search = new Search(entries, new ZnodeModel(this.#operations, problem));

    const result = search.run(MIN_STATES + STATES_PER_ENTRY * entries.length);
    return result === "valid" ? search.order() : undefined;
  }

  /** Where an entry may be ordered, in ranks instead of times. */
  #placeOf({ op, call, end, optional }: Entry): Partial<Entry> {
    const rank = this.#ranks[op] ?? -1;
    if (rank >= 0) return { call: rank, end: rank, optional: false };

    // A lost write that is in no log has not taken effect. A wrong guess that it has might show
    // only thousands of operations later.
    const isLostWrite = optional && op >= 0;
    if (isLostWrite && this.#knowsLostWrites) return { call: Number.POSITIVE_INFINITY };

    return {
      call: this.#highestAmong(bisectLeft(this.#times, call)) + 0.5,
      end: Number.isFinite(end) ? this.#highestAmong(bisectRight(this.#times, end)) + 0.5 : end,
    };
  }

  /** The highest rank among this many of the earliest answers. */
  #highestAmong(answers: number): number {
    return this.#highest[answers - 1] ?? -1;
  }
}

/** Whether no entry of this order had ended before one of its predecessors was called. */
export function respectsTime({ entries }: Problem, order: readonly number[]): boolean {
  let latestCall = Number.NEGATIVE_INFINITY;
  for (const index of order) {
    const { call, end } = entries[index]!;
    if (end < latestCall) return false;
    latestCall = Math.max(latestCall, call);
  }
  return true;
}
