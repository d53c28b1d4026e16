/** Turns the bytes of a file into text. It is UTF-8, unless a byte order mark says UTF-16. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/**
 * @param start the beginning of the file
 * @param fatal whether invalid bytes cause a TypeError, or become U+FFFD
 */
export function decoderFor(start: Uint8Array, { fatal = false } = {}) {
  return new TextDecoder(getBOMEncoding(start) ?? "utf-8", { fatal });
}

/** Invalid bytes become U+FFFD, so that they do no harm in a comment. */
export function decodeText(bytes: Uint8Array): string {
  return decoderFor(bytes).decode(bytes);
}

/** The bytes of a file, in UTF-8 if they were in UTF-16. */
export function withoutUtf16(bytes: Buffer): Buffer {
  return decoderFor(bytes).encoding === "utf-8" ? bytes : Buffer.from(decodeText(bytes));
}
