/** Replaces `node:zlib` in the pages that run the server's code in a browser. */
import { buf } from "crc-32";

/** Like Node's `crc32`: an unsigned checksum, which can continue an earlier one. */
export function crc32(bytes: Uint8Array, previous = 0): number {
  return buf(bytes, previous) >>> 0;
}

function unavailable(): never {
  throw new Error("Servers that run in a browser cannot use gzip.");
}

export { unavailable as deflateRawSync, unavailable as gunzipSync };
