/**
 * Adler-32 (RFC 1950), the checksum of every logged txn and every byte of a snapshot. It is
 * implemented here because node:zlib does not export it, and with a library, a write of 1 KB would
 * cost more CPU time (docs/evidence/benchmarks.md). Long inputs use vector instructions.
 *
 * ```ts
 * let sum = ADLER_START;
 * sum = adler32(sum, first, 0, first.length);
 * sum = adler32(sum, second, 0, second.length); // the checksum of both
 * ```
 */

import { type VectorAdler, vectorAdler } from "./adler32-vector.ts";

/** The checksum of no bytes. */
export const ADLER_START = 1;

const MODULUS = 65_521;

/**
 * Number of bytes that can be added before the sums must be reduced: 255·n·(n+1)/2 + (n+1)·65520 <
 * 2^32 (zlib's NMAX).
 */
const REDUCE_EVERY = 5552;

/**
 * For shorter input, copying it into the WebAssembly memory costs more than the vector instructions
 * save.
 */
const MIN_VECTOR_INPUT_BYTES = 256;

const VECTOR_BYTES = 16;

/** Created at first use; null if this machine does not support it. */
let vectors: VectorAdler | null | undefined;

/** Extends the checksum `adler` by `bytes[from, to)`. Returns an unsigned 32-bit number. */
export function adler32(adler: number, bytes: Buffer, from: number, to: number): number {
  if (to - from < MIN_VECTOR_INPUT_BYTES) return adler32Plain(adler, bytes, from, to);

  if (vectors === undefined) vectors = vectorAdler();
  if (vectors === null) return adler32Plain(adler, bytes, from, to);

  const { memory, extend } = vectors;
  let sum = adler;
  let at = from;
  while (to - at >= VECTOR_BYTES) {
    // As many whole vectors as fit into the memory.
    const length = Math.min(to - at, memory.length) & -VECTOR_BYTES;

    // A log entry is usually a whole buffer; creating a view of it would cost as much as the
    // checksum.
    const isWholeBuffer = at === 0 && to === bytes.length && to <= memory.length;
    memory.set(isWholeBuffer ? bytes : bytes.subarray(at, at + length));

    sum = extend(sum, length);
    at += length;
  }

  // Less than a vector is left.
  return adler32Plain(sum, bytes, at, to);
}

/** `adler32` without vector instructions. */
export function adler32Plain(adler: number, bytes: Buffer, from: number, to: number): number {
  // As in the RFC: `a` is the sum of all bytes, and `b` is the sum of all values that `a` has had.
  let a = adler & 0xffff;
  let b = adler >>> 16;

  let at = from;
  while (at < to) {
    const end = Math.min(at + REDUCE_EVERY, to);
    for (; at < end; at++) {
      a += bytes[at]!;
      b += a;
    }
    a %= MODULUS;
    b %= MODULUS;
  }

  return ((b << 16) | a) >>> 0;
}
