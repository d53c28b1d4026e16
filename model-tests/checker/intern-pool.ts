/**
 * Numbers values that occur in many states: a state contains the number, and the value is stored once. Ids differ
 * between processes, so each value also has a 64-bit hash of its content, from which fingerprints are computed; these
 * are equal in all processes.
 */

import { assert } from "../../src/common/assert.ts";
import { hashText } from "./fingerprint.ts";

export class InternPool<T> {
  readonly name: string;
  /**
   * Hashes of the values by id, in two halves. The arrays are replaced when the pool grows, so read them again after
   * `intern`.
   */
  lo = new Int32Array(64);
  hi = new Int32Array(64);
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
    if (id === this.lo.length) {
      this.lo = grown(this.lo);
      this.hi = grown(this.hi);
    }
    hashText(key, this.lo, this.hi, id);
    return id;
  }

  get(id: number): T {
    assert(id >= 0 && id < this.#values.length, `Pool ${this.name} holds no value ${id}.`);
    return this.#values[id] as T;
  }
}

function grown(array: Int32Array): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(array.length * 2);
  larger.set(array);
  return larger;
}
