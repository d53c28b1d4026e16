/**
 * How a history holds the data of a znode. A short text is kept as it is. Any other value is
 * replaced by its hash and its length, which is all that the checker needs to compare it.
 */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";

/** A longer value is kept as a hash. */
const MAX_PLAIN_BYTES = 256;

const HASH_PREFIX = "sha256:";
const HASH_DIGITS = 32;
const HASHED = new RegExp(`^${HASH_PREFIX}[0-9a-f]{${HASH_DIGITS}}:(\\d+)$`);

/** The bytes as text, or else as `sha256:<32 hex digits>:<number of bytes>`. */
export function recordedValue(bytes: Buffer | null): string | null {
  if (bytes === null) return null;

  if (bytes.length <= MAX_PLAIN_BYTES && isUtf8(bytes)) {
    // A text that looks like a hash is hashed too, so that no two values are written alike.
    const text = bytes.toString();
    if (!text.startsWith(HASH_PREFIX)) return text;
  }

  const hash = createHash("sha256").update(bytes).digest("hex").slice(0, HASH_DIGITS);
  return `${HASH_PREFIX}${hash}:${bytes.length}`;
}

/** The number of bytes that a value of a history stands for. */
export function sizeOfValue(value: string): number {
  const length = value.startsWith(HASH_PREFIX) ? HASHED.exec(value)?.[1] : undefined;
  return length === undefined ? Buffer.byteLength(value) : Number(length);
}

/**
 * In the id of a digest ACL or login, a recorder replaces the hash of the password by a pseudonym.
 * This is the form of such an id: `alice:#3f9a…`.
 */
export const PSEUDONYMOUS_ID = /^[^:]*:#[0-9a-f]+$/;
