/** Replaces `node:crypto` in the pages that run the server's or the client's code in a browser. */
import { sha1 } from "@noble/hashes/legacy.js";

/** SHA-1 for password digests (scheme `digest`), as `createHash("sha1").update(bytes).digest()`. */
export function createHash(name: string) {
  if (name !== "sha1")
    throw new Error(`The hash ${name} is not available to servers that run in a browser.`);
  return { update: (bytes: Uint8Array) => ({ digest: () => Buffer.from(sha1(bytes)) }) };
}

/** Stands in for a function that only Kerberos logins need, and throws if it is called. */
const missing = (name: string) => (): never => {
  throw new Error(`The function ${name} is not available to servers that run in a browser.`);
};

export const createHmac = missing("HMAC");
export const createCipheriv = missing("AES");
export const createDecipheriv = missing("AES");
