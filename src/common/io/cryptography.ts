/**
 * The cryptographic primitives that authentication needs, as an interface. The server's own code is
 * deterministic and imports nothing from Node, so it gets them from the host that runs it.
 */

/** Names of the hashes that logins use, as in node:crypto. */
export type HashAlgorithm =
  "md5" | "sha1" | "sha224" | "sha256" | "sha384" | "sha512" | "sha3-256" | "sha3-384" | "sha3-512";

/**
 * Hash functions, a cipher and randomness for logins. The host provides Node's; tests provide
 * reproducible bytes.
 */
export interface Cryptography {
  hash(algorithm: HashAlgorithm, bytes: Uint8Array): Buffer;
  hmac(algorithm: HashAlgorithm, key: Uint8Array, bytes: Uint8Array): Buffer;

  /**
   * AES in CBC mode without padding, beginning with an initialization vector of zeros. `key`: 16 or
   * 32 bytes; `bytes`: a multiple of 16.
   */
  aesCbc(direction: "encrypt" | "decrypt", key: Uint8Array, bytes: Uint8Array): Buffer;

  /** Cryptographically secure, for challenges. */
  randomBytes(count: number): Buffer;
}

/**
 * Compares two secrets in a time that does not depend on where they differ, so that an attacker
 * cannot guess one of them byte by byte.
 */
export function isSameSecret(a: Buffer, b: Buffer): boolean {
  let difference = a.length ^ b.length;
  for (let at = 0; at < b.length; at++) difference |= (a[at] ?? 0) ^ (b[at] as number);

  return difference === 0;
}
