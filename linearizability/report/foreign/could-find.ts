/**
 * Determines which values a wrong operation should have found, for the report on a history of
 * another tool. It repeats the search for a legal order with a model in which that operation
 * accepts any value that has not been found yet.
 */
import { entryOf, modelOf } from "../../checker/foreign/check-foreign.ts";
import type { ForeignOperation } from "../../checker/foreign/events.ts";
import type { ForeignModel, State } from "../../checker/foreign/models.ts";
import type { ModelName } from "../../checker/foreign/read-events.ts";
import { type Model, Search } from "../../checker/search/wgl.ts";

/** The maximum number of states per search. */
const BUDGET = 20_000;
const MAX_VALUES = 4;

/**
 * Returns the first few values that the operation with the index `probed` can find in a legal order
 * of the others, and the order that leads to the first. Both are empty if the others have no legal
 * order.
 */
export function couldFind(
  operations: readonly ForeignOperation[],
  probed: number,
  model: ModelName,
): { readonly values: readonly State[]; readonly order: readonly number[] } {
  const entries = operations
    .map(entryOf)
    .map((entry) => (entry.op === probed ? { ...entry, pure: true } : entry));

  const values: State[] = [];
  let order: readonly number[] = [];
  while (values.length < MAX_VALUES) {
    const probe = new ProbingModel(modelOf(operations, model), probed, values);
    const search = new Search(entries, probe);
    if (search.run(BUDGET) !== "valid") break;

    if (values.length === 0) order = search.order();
    values.push(probe.found);
  }
  return { values, order };
}

/** The model with one change: the given operation accepts any new state and only records it. */
class ProbingModel implements Model {
  readonly #inner: ForeignModel;
  readonly #probed: number;
  readonly #known: readonly State[];
  /** Applied entries in order. */
  readonly #applied: number[] = [];

  found: State = null;

  constructor(inner: ForeignModel, probed: number, known: readonly State[]) {
    this.#inner = inner;
    this.#probed = probed;
    this.#known = known;
  }

  get high(): number {
    return this.#inner.high;
  }

  get low(): number {
    return this.#inner.low;
  }

  apply(index: number): boolean {
    const { state } = this.#inner;
    const fits = index === this.#probed ? !this.#known.includes(state) : this.#inner.apply(index);
    if (!fits) return false;

    if (index === this.#probed) this.found = state;
    this.#applied.push(index);
    return true;
  }

  undo(): void {
    if (this.#applied.pop() !== this.#probed) this.#inner.undo();
  }
}
