/**
 * The sequential models against which histories of other tools, such as Jepsen, are searched: a
 * compare-and-set register, and one value of a key-value store that supports append.
 */
import { hash } from "node:crypto";
import { mix } from "../search/state-cache.ts";
import type { Model } from "../search/wgl.ts";
import { type ForeignOperation, isRead, type Scalar } from "./events.ts";

export type State = Scalar;

/** A state with a 64-bit hash, by which the search recognizes states that it has visited. */
interface HashedState {
  readonly state: State;
  readonly high: number;
  readonly low: number;
}

/** Implements `undo` by storing every earlier state of the current order, and no others. */
export abstract class ForeignModel implements Model {
  protected readonly operations: readonly ForeignOperation[];
  readonly #before: HashedState[] = [];
  #now: HashedState;

  /** By operation: what stands for its value in the hash, once the operation has been tried. */
  readonly #hashedTexts: string[] = [];

  constructor(operations: readonly ForeignOperation[], initial: State) {
    this.operations = operations;
    this.#now = withText(initial, emptyHashOf(initial), String(initial));
  }

  /** The state after the operation; undefined if the operation is not possible. */
  protected abstract step(state: State, operation: ForeignOperation): State | undefined;

  apply(index: number): boolean {
    const operation = this.operations[index]!;
    const now = this.#now;
    const next = this.step(now.state, operation);
    if (next === undefined) return false;

    this.#before.push(now);
    if (isRead(operation)) return true;

    const isAppend = operation.f === "append";
    this.#hashedTexts[index] ??= shortened(isAppend ? operation.argument : next);
    this.#now = withText(next, isAppend ? now : emptyHashOf(next), this.#hashedTexts[index]);
    return true;
  }

  undo(): void {
    this.#now = this.#before.pop()!;
  }

  get state(): State {
    return this.#now.state;
  }

  get high(): number {
    return this.#now.high;
  }

  get low(): number {
    return this.#now.low;
  }
}

function emptyHashOf(state: State): Omit<HashedState, "state"> {
  return { high: typeof state === "string" ? 1 : 2, low: 3 };
}

const MAX_HASHED_LENGTH = 64;

/**
 * A long value is replaced by its digest, so that a step takes the same time for values of any
 * length. If other pieces make up the same value, the search merely visits that state again.
 */
function shortened(value: unknown): string {
  const text = String(value);
  return text.length > MAX_HASHED_LENGTH ? `\0${hash("sha256", text, "base64")}` : text;
}

/** Continues a hash with more text, so that an append need not read the whole value. */
function withText(state: State, begun: Omit<HashedState, "state">, text: string): HashedState {
  let { high, low } = begun;
  for (let at = 0; at < text.length; at++) {
    high = mix(high, text.charCodeAt(at));
    low = mix(low, text.charCodeAt(at) + 1);
  }
  return { state, high, low };
}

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
