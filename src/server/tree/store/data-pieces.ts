/**
 * The memory for long data, which is stored in pieces of one size. If each long value had one block
 * of its own length, deletes would leave holes in the C library's heap that no longer value can
 * use.
 */
import { Arena } from "./arena.ts";
import type { Znode } from "./znode-records.ts";

export const PIECE_BYTES = 8192;

/** Receives `bytes[from, to)`, which must not be kept, and its offset in the node's data. */
export type PartVisitor = (bytes: Buffer, from: number, to: number, offset: number) => void;

export class DataPieces {
  /** The refs of each node's pieces, in order. Nodes without pieces have no entry. */
  readonly #refs = new Map<Znode, number[]>();

  readonly arena = new Arena((node, to, from) => {
    const refs = this.#refs.get(node as Znode)!;
    refs[refs.lastIndexOf(from)] = to;
  });

  /** Gives the node as many pieces as `dataBytes` fill completely. Their content is arbitrary. */
  resize(node: Znode, dataBytes: number): void {
    const count = Math.floor(dataBytes / PIECE_BYTES);
    const refs = this.#refs.get(node) ?? [];

    while (refs.length > count) this.arena.free(refs.pop()!, node);
    while (refs.length < count) refs.push(this.arena.allocate(PIECE_BYTES, node));

    if (count === 0) {
      this.#refs.delete(node);
    } else {
      this.#refs.set(node, refs);
    }
  }

  /** Visits the pieces of a node that has some. */
  forEach(node: Znode, visit: PartVisitor): void {
    this.#refs.get(node)!.forEach((ref, index) => {
      const from = this.arena.offset(ref);
      visit(this.arena.slab(ref), from, from + PIECE_BYTES, index * PIECE_BYTES);
    });
  }
}
