import { threshold } from "../../../common/threshold.ts";
import { RadixTree } from "./radix-tree.ts";

/** V8 uses the length of a longer string as its hash (String::kMaxHashCalcLength). */
const LONGEST_HASHED = threshold("hashed text", 16_383, 3);
/**
 * A Map stops the process while it grows, for seconds if it has millions of keys. With more than
 * 2^23 it can throw.
 */
const MAX_KEYS = threshold("keys of a map", 2 ** 19, 3);

/**
 * A Map for keys that clients choose, such as paths. In a plain Map, all very long keys of the same
 * length collide, so that each lookup compares megabytes.
 */
export class TextMap<V> {
  /** Nearly always just one. */
  readonly #short = [new Map<string, V>()];
  readonly #long = new RadixTree<V>();

  get size(): number {
    return this.#short.reduce((sum, map) => sum + map.size, this.#long.size);
  }

  get(key: string): V | undefined {
    return key.length > LONGEST_HASHED.value ? this.#long.get(key) : this.#mapWith(key)?.get(key);
  }

  set(key: string, value: V): void {
    if (key.length > LONGEST_HASHED.value) return void this.#long.set(key, value);
    const found =
      this.#short.find((map) => map.has(key)) ??
      this.#short.find((map) => map.size < MAX_KEYS.value);
    if (found === undefined) {
      this.#short.push(new Map([[key, value]]));
    } else {
      found.set(key, value);
    }
  }

  /** Returns false if there was no such key. */
  delete(key: string): boolean {
    if (key.length > LONGEST_HASHED.value) return this.#long.delete(key);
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
