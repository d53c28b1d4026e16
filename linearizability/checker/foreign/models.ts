/**
 * The sequential models against which histories of other tools, such as Jepsen, are searched: a
 * compare-and-set register, and one value of a key-value store that supports append.
 */
import { mix } from "../search/state-cache.ts";
import type { Model } from "../search/wgl.ts";
import type { ForeignOperation, Scalar } from "./events.ts";

export type State = Scalar;

/** Implements `undo` by storing every earlier state. */
export abstract class ForeignModel implements Model {
  protected readonly operations: readonly ForeignOperation[];
  readonly #before: State[] = [];
  #state: State;

  /** A 64-bit hash of the state, by which the search recognizes states that it has visited. */
  high = 0;
  low = 0;

  constructor(operations: readonly ForeignOperation[], initial: State) {
    this.operations = operations;
    this.#state = initial;
    this.#hash();
  }

  /** The state after the operation; undefined if the operation is not possible. */
  protected abstract step(state: State, operation: ForeignOperation): State | undefined;

  apply(index: number): boolean {
    const next = this.step(this.#state, this.operations[index]!);
    if (next === undefined) return false;

    this.#before.push(this.#state);
    this.#enter(next);
    return true;
  }

  undo(): void {
    this.#enter(this.#before.pop()!);
  }

  get state(): State {
    return this.#state;
  }

  #enter(state: State): void {
    if (state === this.#state) return;
    this.#state = state;
    this.#hash();
  }

  #hash(): void {
    const known = hashes.get(this.#state);
    if (known !== undefined) {
      [this.high, this.low] = known;
      return;
    }

    let high = typeof this.#state === "string" ? 1 : 2;
    let low = 3;
    const text = String(this.#state);
    for (let at = 0; at < text.length; at++) {
      high = mix(high, text.charCodeAt(at));
      low = mix(low, text.charCodeAt(at) + 1);
    }

    this.high = high;
    this.low = low;
    hashes.set(this.#state, [high, low]);
  }
}

/** Caches the hashes of states, since the search returns to the same states many times. */
const hashes = new Map<State, readonly [high: number, low: number]>();

/** Operations read, write v and cas [from to]; initially empty. */
export class RegisterModel extends ForeignModel {
  constructor(operations: readonly ForeignOperation[]) {
    super(operations, null);
  }

  protected step(state: State, { f, argument, answer }: ForeignOperation): State | undefined {
    if (f === "read") return state === answer ? state : undefined;
    if (f === "write") return argument as State;
    const [from, to] = argument as readonly [State, State];
    // A cas with an unknown result is ordered only if it succeeds.
    return state === from ? to : undefined;
  }
}

/** Operations get, put v and append v on one key; initially empty. */
export class ValueModel extends ForeignModel {
  constructor(operations: readonly ForeignOperation[]) {
    super(operations, "");
  }

  protected step(state: State, { f, argument, answer }: ForeignOperation): State | undefined {
    if (f === "get") return state === (answer ?? "") ? state : undefined;
    return `${f === "put" ? "" : String(state)}${String(argument)}`;
  }
}
