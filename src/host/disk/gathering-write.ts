/** Writes bytes that lie in several buffers, called parts, to a file. */
import { writev } from "node:fs";

export type Done = (error: NodeJS.ErrnoException | null) => void;

export const NOTHING_WRITTEN = Object.assign(
  new Error("the operating system has written none of the bytes"),
  { code: "EIO" },
);

/**
 * Writes all parts at `offset`, with several calls if necessary. A full disk first writes fewer
 * bytes, and then fails. If a call does neither, an error prevents an endless loop.
 */
export function writeAll(fd: number, parts: readonly Buffer[], offset: number, done: Done): void {
  const size = sizeOf(parts);
  if (size === 0) {
    done(null);
    return;
  }

  writev(fd, parts, offset, (error, written) => {
    if (error !== null) {
      done(error);
    } else if (written === 0) {
      done(NOTHING_WRITTEN);
    } else if (written < size) {
      writeAll(fd, withoutFirst(parts, written), offset + written, done);
    } else {
      done(null);
    }
  });
}

export function sizeOf(parts: readonly Buffer[]): number {
  let size = 0;
  for (const part of parts) size += part.length;
  return size;
}

/** The parts without their first `count` bytes. */
export function withoutFirst(parts: readonly Buffer[], count: number): readonly Buffer[] {
  let left = count;
  for (const [index, part] of parts.entries()) {
    if (left < part.length) return [part.subarray(left), ...parts.slice(index + 1)];
    left -= part.length;
  }
  return [];
}
