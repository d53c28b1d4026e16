/**
 * A map for string keys that clients choose, such as paths and ACLs. A plain Map would let a client
 * stall the server in two ways: all very long keys of the same length collide, so that each lookup
 * compares megabytes, and a Map with millions of keys takes seconds to grow.
 *
 * So very long keys go into a radix tree, and the others into Maps of limited size.
 */
import { threshold } from "../../../common/threshold.ts";
import { RadixTree } from "./radix-tree.ts";

/** V8 uses the length of a longer string as its hash (String::kMaxHashCalcLength). */
const MAX_HASHED_LENGTH = threshold("hashed text", 16_383, 3);

/**
 * Keys per Map. A Map blocks the process while it grows, for seconds if it has millions of keys.
 * With more than 2^23 keys it can throw.
 */
const MAX_KEYS = threshold("keys of a map", 2 ** 19, 3);

/** Has the methods of a Map, but does not keep the order of insertion. */
export class TextMap<V> {
  /** The keys that V8 hashes. There is nearly always just one Map. */
  readonly #short = [new Map<string, V>()];

  /** The keys that are longer than MAX_HASHED_LENGTH. */
  readonly #long = new RadixTree<V>();

  get size(): number {
    return this.#short.reduce((sum, map) => sum + map.size, this.#long.size);
  }

  get(key: string): V | undefined {
    return key.length > MAX_HASHED_LENGTH.value
      ? this.#long.get(key)
      : this.#mapWith(key)?.get(key);
  }

  set(key: string, value: V): void {
    if (key.length > MAX_HASHED_LENGTH.value) {
      this.#long.set(key, value);
      return;
    }

    // A known key stays in its Map. A new key goes into the first Map that has room.
    const target =
      this.#short.find((map) => map.has(key)) ??
      this.#short.find((map) => map.size < MAX_KEYS.value);
    if (target === undefined) {
      this.#short.push(new Map([[key, value]]));
    } else {
      target.set(key, value);
    }
  }

  /** Returns false if there was no such key. */
  delete(key: string): boolean {
    if (key.length > MAX_HASHED_LENGTH.value) return this.#long.delete(key);

    const deleted = this.#mapWith(key)?.delete(key) ?? false;
    while (this.#short.length > 1 && this.#short.at(-1)!.size === 0) this.#short.pop();
    return deleted;
  }

  clear(): void {
    for (const map of this.#short) map.clear();
    this.#short.length = 1;
    this.#long.clear();
  }

  *entries(): Generator<readonly [string, V]> {
    for (const map of this.#short) yield* map;
    yield* this.#long.entries();
  }

  /** The only Map that can have this key. */
  #mapWith(key: string): Map<string, V> | undefined {
    return this.#short.length === 1 ? this.#short[0] : this.#short.find((map) => map.has(key));
  }
}
