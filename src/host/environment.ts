/** The real clocks, randomness and cryptography, which the server's own code must not touch. */
import { performance } from "node:perf_hooks";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Environment } from "../common/io/environment.ts";

export const environment: Environment = {
  monotonicMs: () => performance.now(),
  wallMs: Date.now,
  random: () => Math.random(),
};

/**
 * Node's crypto module is loaded at its first use, because that takes half as long as loading all
 * statecharts, and many servers never need it.
 */
const crypto = () => process.getBuiltinModule("node:crypto");

export const cryptography: Cryptography = {
  hash: (algorithm, bytes) => crypto().createHash(algorithm).update(bytes).digest(),
  hmac: (algorithm, key, bytes) => crypto().createHmac(algorithm, key).update(bytes).digest(),
  aesCbc: (direction, key, bytes) => {
    const { createCipheriv, createDecipheriv } = crypto();
    const create = direction === "encrypt" ? createCipheriv : createDecipheriv;
    return create(`aes-${8 * key.length}-cbc`, key, Buffer.alloc(16))
      .setAutoPadding(false)
      .update(bytes);
  },
  randomBytes: (count) => crypto().randomBytes(count),
};
