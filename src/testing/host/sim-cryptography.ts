/** The cryptography that simulated servers get from their host, for passwords and Kerberos. */
import { createCipheriv, createDecipheriv, createHash, createHmac } from "node:crypto";
import type { Cryptography } from "../../common/io/cryptography.ts";

/** Real hashes and ciphers, with "random" bytes that are the same in every run. */
export const simCryptography: Cryptography = {
  hash: (algorithm, bytes) => createHash(algorithm).update(bytes).digest(),
  hmac: (algorithm, key, bytes) => createHmac(algorithm, key).update(bytes).digest(),
  aesCbc: (direction, key, bytes) => {
    const create = direction === "encrypt" ? createCipheriv : createDecipheriv;
    const zeroIv = Buffer.alloc(16);
    return create(`aes-${8 * key.length}-cbc`, key, zeroIv)
      .setAutoPadding(false)
      .update(bytes);
  },
  randomBytes: (count) => Buffer.alloc(count, 7),
};
