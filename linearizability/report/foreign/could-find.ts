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
 * Returns the first few values that the operation with the index `asked` can find in a legal order
 * of the others, and the order that leads to the first. Both are empty if the others have no legal
 * order.
 */
export function couldFind(
  operations: readonly ForeignOperation[],
  asked: number,
  model: ModelName,
): { readonly values: readonly State[]; readonly order: readonly number[] } {
  const entries = operations
    .map(entryOf)
    .map((entry) => (entry.op === asked ? { ...entry, pure: true } : entry));

  const values: State[] = [];
  let order: readonly number[] = [];
  while (values.length < MAX_VALUES) {
    const looking = new Looking(modelOf(operations, model), asked, values);
    const search = new Search(entries, looking);
    if (search.run(BUDGET) !== "valid") break;

    if (values.length === 0) order = search.order();
    values.push(looking.found);
  }
  return { values, order };
}

/** The model with one change: the given operation accepts any new state and only records it. */
class Looking implements Model {
  readonly #inner: ForeignModel;
  readonly #asked: number;
  readonly #known: readonly State[];
  /** Applied entries in order. */
  readonly #applied: number[] = [];

  found: State = null;

  constructor(inner: ForeignModel, asked: number, known: readonly State[]) {
    this.#inner = inner;
    this.#asked = asked;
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
    const fits = index === this.#asked ? !this.#known.includes(state) : this.#inner.apply(index);
    if (!fits) return false;

    if (index === this.#asked) this.found = state;
    this.#applied.push(index);
    return true;
  }

  undo(): void {
    if (this.#applied.pop() !== this.#asked) this.#inner.undo();
  }
}
