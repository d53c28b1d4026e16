/**
 * 64-bit fingerprints of states, as two 32-bit halves (JavaScript has no fast 64-bit integers). The
 * visited set contains only these, so two different states with the same fingerprint would be
 * treated as one. With n states, the probability is about n² / 2⁶⁵: 1 in 3,700 for 100 million
 * states. The report of a search states this probability.
 */

import type { Symmetry, Words } from "./model.ts";

/**
 * Murmur3's mixing steps, with different constants for the second half so that the halves are
 * independent.
 */
function mixLo(hash: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = (k << 15) | (k >>> 17);
  const h = hash ^ Math.imul(k, 0x1b873593);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
}

function mixHi(hash: number, word: number): number {
  let k = Math.imul(word, 0x239b961b);
  k = (k << 16) | (k >>> 16);
  const h = hash ^ Math.imul(k, 0xab0e9789);
  return (Math.imul((h << 17) | (h >>> 15), 9) + 0x561ccd1b) | 0;
}

/** Murmur3's finalizer, after which every bit of the result depends on every bit of the input. */
function finish(hash: number): number {
  let h = hash ^ (hash >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** A 64-bit hash of a text, as two halves. */
export function hashText(text: string): [lo: number, hi: number] {
  let a = text.length;
  let b = ~text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    a = mixLo(a, unit);
    b = mixHi(b, unit);
  }
  return [finish(a), finish(b)];
}

/** A 64-bit hash of a text as a short string, which keys contain in place of a long value. */
export function hashOf(text: string): string {
  return hashText(text).join(".");
}

/**
 * Computes the fingerprints of a model's states. `lo` and `hi` contain the last result, to avoid
 * allocating an object for it.
 */
export class Fingerprinter {
  lo = 0;
  hi = 0;
  readonly #width: number;
  readonly #symmetry: Symmetry | null;
  readonly #permuted: Words;
  readonly #allPermutations: readonly number[];

  constructor(width: number, symmetry: Symmetry | null) {
    this.#width = width;
    this.#symmetry = symmetry;
    this.#permuted = new Int32Array(width);
    this.#allPermutations = Array.from({ length: symmetry?.size ?? 1 }, (_, index) => index);
  }

  /**
   * Computes the fingerprint of a state into `lo` and `hi`.
   *
   * With symmetry, the smallest fingerprint over all renamings identifies the whole class. The
   * state that is stored is the one that was actually reached, so traces remain real runs.
   */
  of(words: Words): void {
    const symmetry = this.#symmetry;
    if (symmetry === null) {
      this.#hash(words);
      return;
    }

    const candidates = symmetry.candidates?.(words) ?? this.#allPermutations;
    let lo = 0;
    let hi = 0;
    for (let i = 0; i < candidates.length; i++) {
      const permutation = candidates[i] as number;
      if (permutation !== 0) symmetry.permute(words, permutation, this.#permuted);
      this.#hash(permutation === 0 ? words : this.#permuted);

      const isSmaller = this.hi < hi || (this.hi === hi && this.lo < lo);
      if (i === 0 || isSmaller) {
        lo = this.lo;
        hi = this.hi;
      }
    }

    this.lo = lo;
    this.hi = hi;
  }

  #hash(words: Words): void {
    const width = this.#width;
    let a = 0x2545f491;
    let b = 0x27220a95;
    for (let i = 0; i < width; i++) {
      const word = words[i] as number;
      a = mixLo(a, word);
      b = mixHi(b, word);
    }

    this.lo = finish(a);
    this.hi = finish(b);
  }
}
