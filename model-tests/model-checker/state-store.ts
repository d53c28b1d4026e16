/**
 * The large lists of a breadth-first search (explorer.ts): the states that wait to be expanded, and
 * the way in which each state was first reached. Every list consists of typed arrays of a fixed
 * size ("chunks"), so that growing copies nothing.
 */

import { assert } from "../../src/common/assert.ts";
import type { Words } from "./model.ts";

const STATE_CHUNK_BITS = 12;
const CHUNK_STATES = 1 << STATE_CHUNK_BITS;

/**
 * The states of one breadth-first level: written once, read once by position, then cleared for
 * reuse.
 */
export class LevelQueue {
  size = 0;
  readonly #width: number;
  readonly #chunks: Int32Array[] = [];

  constructor(width: number) {
    this.#width = width;
  }

  push(words: Words): void {
    const chunk = this.size >> STATE_CHUNK_BITS;
    if (chunk === this.#chunks.length) {
      this.#chunks.push(new Int32Array(CHUNK_STATES * this.#width));
    }

    (this.#chunks[chunk] as Int32Array).set(words, (this.size & (CHUNK_STATES - 1)) * this.#width);
    this.size += 1;
  }

  read(position: number, into: Words): void {
    const chunk = this.#chunks[position >> STATE_CHUNK_BITS] as Int32Array;
    const start = (position & (CHUNK_STATES - 1)) * this.#width;
    for (let i = 0; i < this.#width; i++) into[i] = chunk[start + i] as number;
  }

  /**
   * Empties the queue. Memory beyond `keep` states is freed, so that one large level does not
   * occupy it forever.
   */
  clear(keep: number): void {
    const chunks = Math.ceil(keep / CHUNK_STATES);
    if (this.#chunks.length > chunks) this.#chunks.length = chunks;
    this.size = 0;
  }
}

/** The parent of an initial state. */
export const NO_PARENT = 0xffffffff;

const MAX_ORDINAL = 0xffff;
const BYTES_PER_STATE = 6;

/** A chunk of `Ancestry` or `NumberList` has CHUNK entries. */
const CHUNK_BITS = 18;
const CHUNK = 1 << CHUNK_BITS;

/**
 * For each state, the number of its parent and its position among the parent's successors: 6 bytes
 * per state. A trace is reconstructed by following the parents and then executing the model with
 * these positions.
 */
export class Ancestry {
  size = 0;
  readonly #parents: Uint32Array[] = [];
  readonly #ordinals: Uint16Array[] = [];

  get bytes(): number {
    return this.#parents.length * CHUNK * BYTES_PER_STATE;
  }

  push(parent: number, ordinal: number): void {
    assert(ordinal <= MAX_ORDINAL, "A state has more successors than an ordinal can count.");

    const chunk = this.size >> CHUNK_BITS;
    if (chunk === this.#parents.length) {
      this.#parents.push(new Uint32Array(CHUNK));
      this.#ordinals.push(new Uint16Array(CHUNK));
    }

    const offset = this.size & (CHUNK - 1);
    (this.#parents[chunk] as Uint32Array)[offset] = parent;
    (this.#ordinals[chunk] as Uint16Array)[offset] = ordinal;
    this.size += 1;
  }

  /**
   * The choices that lead to a state: the index of the initial state, then of each successor. Empty
   * for NO_PARENT.
   */
  ordinalsTo(state: number): number[] {
    const ordinals: number[] = [];
    for (let at = state; at !== NO_PARENT; at = this.#parent(at)) ordinals.push(this.#ordinal(at));
    return ordinals.reverse();
  }

  #parent(state: number): number {
    return (this.#parents[state >> CHUNK_BITS] as Uint32Array)[state & (CHUNK - 1)] as number;
  }

  #ordinal(state: number): number {
    return (this.#ordinals[state >> CHUNK_BITS] as Uint16Array)[state & (CHUNK - 1)] as number;
  }
}

/** A growing list of 32-bit numbers, for the edges of a recorded graph. */
export class NumberList {
  size = 0;
  readonly #chunks: Uint32Array[] = [];

  push(value: number): void {
    const chunk = this.size >> CHUNK_BITS;
    if (chunk === this.#chunks.length) this.#chunks.push(new Uint32Array(CHUNK));
    (this.#chunks[chunk] as Uint32Array)[this.size & (CHUNK - 1)] = value;
    this.size += 1;
  }

  at(index: number): number {
    return (this.#chunks[index >> CHUNK_BITS] as Uint32Array)[index & (CHUNK - 1)] as number;
  }
}
