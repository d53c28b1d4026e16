/**
 * Gives numbers to values that occur in many states of a model. A state contains only the number,
 * so it stays a small tuple of integers, and each distinct value is stored once.
 */

import { assert } from "../../src/common/assert.ts";

export class InternPool<T> {
  readonly name: string;
  readonly #key: (value: T) => string;
  readonly #ids = new Map<string, number>();

  /** The values stored in this pool, whose keys need not be computed again. */
  readonly #own = new WeakMap<object, number>();

  readonly #values: T[] = [];

  /** `key` must be equal only for equal values; sort sets first. */
  constructor(name: string, key: (value: T) => string) {
    this.name = name;
    this.#key = key;
  }

  get size(): number {
    return this.#values.length;
  }

  /** The id of the value. Ids count up from 0. The value must not be changed afterwards. */
  intern(value: T): number {
    const own = this.#own.get(value as object);
    if (own !== undefined) return own;

    const key = this.#key(value);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;

    const id = this.#values.length;
    this.#ids.set(key, id);
    this.#values.push(value);
    if (typeof value === "object" && value !== null) this.#own.set(value, id);
    return id;
  }

  /** The value with this id, which `intern` must have returned. */
  get(id: number): T {
    assert(id >= 0 && id < this.#values.length, `Pool ${this.name} holds no value ${id}.`);
    return this.#values[id] as T;
  }
}
