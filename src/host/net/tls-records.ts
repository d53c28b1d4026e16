/**
 * Decides how the output for a client with TLS is cut into records. Node encrypts each write at
 * once and as a whole, and keeps the result until the kernel has taken all of it.
 */
import type { Writable } from "node:stream";

/** The most that one record can hold (RFC 8446, section 5.1). */
const RECORD_BYTES = 16_384;

/** Keeps Node from joining the writes that wait, which it does if a stream has `_writev`. */
export function keepWritesApart(socket: Writable): void {
  Object.assign(socket, { _writev: null });
}

/**
 * Writes bytes that never change, one record at a time. So a crowd that reads the same long value
 * shares its memory, and each client has only one record of its own.
 */
export function writeInRecords(socket: Writable, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
    socket.write(bytes.subarray(at, at + RECORD_BYTES));
  }
}
