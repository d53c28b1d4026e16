/**
 * Adler-32 (RFC 1950), incremental. It covers every logged txn and every byte of a snapshot, and
 * node:zlib does not export it. With a library, a write of 1 KB would cost 13 % more CPU time
 * (docs/evidence/benchmarks.md).
 *
 * ```ts
 * let sum = ADLER_START;
 * sum = adler32(sum, first, 0, first.length);
 * sum = adler32(sum, second, 0, second.length); // the checksum of both, as an unsigned 32-bit number
 * ```
 */

import { type VectorAdler, vectorAdler } from "./adler32-vector.ts";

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
const VECTORS_FROM = 256;
const VECTOR_BYTES = 16;

/** Created at first use; null if this machine does not support it. */
let vectors: VectorAdler | null | undefined;

/** The checksum `adler` extended by `bytes[from, to)`. */
export function adler32(adler: number, bytes: Buffer, from: number, to: number): number {
  if (to - from < VECTORS_FROM) return adler32Plain(adler, bytes, from, to);
  if (vectors === undefined) vectors = vectorAdler();
  if (vectors === null) return adler32Plain(adler, bytes, from, to);
  const { memory, extend } = vectors;
  let sum = adler;
  let at = from;
  while (to - at >= VECTOR_BYTES) {
    const all = at === 0 && to === bytes.length && to <= memory.length;
    const length = Math.min(to - at, memory.length) & -VECTOR_BYTES;
    // A log entry is usually a whole buffer; creating a view of it would cost as much as the
    // checksum.
    memory.set(all ? bytes : bytes.subarray(at, at + length));
    sum = extend(sum, length);
    at += length;
  }
  return adler32Plain(sum, bytes, at, to);
}

/** The same in plain JavaScript. */
export function adler32Plain(adler: number, bytes: Buffer, from: number, to: number): number {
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
