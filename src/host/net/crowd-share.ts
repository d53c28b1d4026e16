/**
 * Limits the bytes that are handled for one connection at a time. More of them save system calls,
 * but stay in memory if the connection has to wait.
 */

/** Enough to serve even a busy connection with one call, and small enough for a core's cache. */
export const MAX_SHARE_BYTES = 128 * 1024;

const CROWD_BYTES = 8 * 2 ** 20;

/** A connection's even share of the memory for all, in whole units, and at least one unit. */
export function shareOfCrowd(connections: number, unitBytes: number): number {
  const evenBytes = Math.min(MAX_SHARE_BYTES, CROWD_BYTES / connections);
  return unitBytes * Math.max(1, Math.floor(evenBytes / unitBytes));
}
