/** In a page, checksums are computed in JavaScript, and there are no compressed snapshots. */
import { buf } from "crc-32";

export function crc32(bytes: Uint8Array, before = 0): number {
  return buf(bytes, before) >>> 0;
}

export function gunzipSync(): never {
  throw new Error("Compressed snapshots cannot be read in a page.");
}
