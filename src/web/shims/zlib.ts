/** In a page, checksums are computed in JavaScript. */
import { buf } from "crc-32";

export function crc32(bytes: Uint8Array, before = 0): number {
  return buf(bytes, before) >>> 0;
}

function unavailable(): never {
  throw new Error("Servers in a page cannot use gzip.");
}

export { unavailable as deflateRawSync, unavailable as gunzipSync };
