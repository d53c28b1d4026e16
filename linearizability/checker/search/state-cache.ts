/**
 * The states that the search has visited, as 128-bit hashes in an open-addressing hash table. A Set
 * of strings would be limited to 2^24 entries and use far more memory than this typed array.
 */

/** A slot holds one hash, as four 32-bit words. */
const WORDS_PER_SLOT = 4;

/** The initial number of slots; always a power of two. */
const INITIAL_SLOTS = 256;

export class StateCache {
  #slots = INITIAL_SLOTS;
  #words = new Uint32Array(INITIAL_SLOTS * WORDS_PER_SLOT);
  size = 0;

  /**
   * Adds the hash that consists of these four words. Returns false if it was already in the set.
   * The words must not all be zero, which marks an empty slot.
   */
  add(a: number, b: number, c: number, d: number): boolean {
    if (this.size * 2 >= this.#slots) this.#grow();
    if (!insert(this.#words, this.#slots, a, b, c, d)) return false;
    this.size++;
    return true;
  }

  #grow(): void {
    const slots = this.#slots * 4;
    const words = new Uint32Array(slots * WORDS_PER_SLOT);
    const old = this.#words;
    for (let at = 0; at < old.length; at += WORDS_PER_SLOT) {
      const a = old[at]!;
      const b = old[at + 1]!;
      const c = old[at + 2]!;
      const d = old[at + 3]!;
      if ((a | b | c | d) !== 0) insert(words, slots, a, b, c, d);
    }

    this.#slots = slots;
    this.#words = words;
  }
}

/** Inserts a hash by linear probing. Returns false if the table already has it. */
function insert(
  words: Uint32Array,
  slots: number,
  a: number,
  b: number,
  c: number,
  d: number,
): boolean {
  const mask = slots - 1;
  for (let slot = (a ^ c) & mask; ; slot = (slot + 1) & mask) {
    const at = slot * WORDS_PER_SLOT;
    const w = words[at]!;
    const x = words[at + 1]!;
    const y = words[at + 2]!;
    const z = words[at + 3]!;

    if ((w | x | y | z) === 0) {
      words[at] = a;
      words[at + 1] = b;
      words[at + 2] = c;
      words[at + 3] = d;
      return true;
    }
    if (w === a >>> 0 && x === b >>> 0 && y === c >>> 0 && z === d >>> 0) return false;
  }
}

/** Hashes two numbers into 32 bits (MurmurHash3's finalizer). */
export function mix(a: number, b: number): number {
  let hash = Math.imul(a, 0x9e3779b1) ^ Math.imul(b + 0x7f4a7c15, 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
