/**
 * Determines which values an operation could have found at its position, in any valid order of the
 * others.
 */
import { entryOf, modelOf } from "../../checker/foreign/check-foreign.ts";
import type { ForeignOperation } from "../../checker/foreign/events.ts";
import type { ForeignModel, State } from "../../checker/foreign/models.ts";
import type { ModelName } from "../../checker/foreign/read-events.ts";
import { type Model, Search } from "../../checker/search/wgl.ts";

const BUDGET = 20_000;
const MOST = 4;

/**
 * The first few values; empty if the others have no valid order either. `order`: an order to try
 * first.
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
  while (values.length < MOST) {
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
