import { RadixTree } from "./radix-tree.ts";

/** V8 uses the length of a longer string as its hash (String::kMaxHashCalcLength). */
const LONGEST_HASHED = 16_383;

/**
 * A Map for keys that clients choose, such as paths. In a plain Map, all very long keys of the same length collide, so
 * that each lookup compares megabytes.
 */
export class TextMap<V> {
  readonly #short = new Map<string, V>();
  readonly #long = new RadixTree<V>();

  get size(): number {
    return this.#short.size + this.#long.size;
  }

  get(key: string): V | undefined {
    return this.#long.size > 0 && key.length > LONGEST_HASHED ? this.#long.get(key) : this.#short.get(key);
  }

  set(key: string, value: V): void {
    if (key.length > LONGEST_HASHED) this.#long.set(key, value);
    else this.#short.set(key, value);
  }

  /** Returns false if there was no such key. */
  delete(key: string): boolean {
    return this.#long.size > 0 && key.length > LONGEST_HASHED ? this.#long.delete(key) : this.#short.delete(key);
  }

  clear(): void {
    this.#short.clear();
    this.#long.clear();
  }

  *entries(): Generator<readonly [string, V]> {
    yield* this.#short;
    yield* this.#long.entries();
  }
}
