/** Reads key stores and trust stores in Java's format JKS, keytool's default up to Java 8. */
import { createRequire } from "node:module";
import type * as Jks from "jks-js";

/** The first four bytes of a JKS file. */
const MAGIC = 0xfeedfeed;

const require = createRequire(import.meta.url);

/** Loads the library at its first use: few servers need it, and it takes long to load. */
const library = (): typeof Jks => require("jks-js");

export function isJks(file: Buffer): boolean {
  return file.length >= 4 && file.readUInt32BE(0) === MAGIC;
}

/**
 * The trusted certificates in PEM. As in Java, the chain of a key is not among them.
 * @throws Error if the file or the password is wrong
 */
export function trustedInJks(file: Buffer, password: string): string[] {
  return library()
    .parseJks(file, password)
    .flatMap((entry) => ("cert" in entry ? [pemOf(entry.cert)] : []));
}

/**
 * Each private key with its chain, in PEM.
 * @throws Error if the file or the password is wrong
 */
export function identitiesInJks(file: Buffer, password: string): { key: string; cert: string }[] {
  const { parseJks, decrypt } = library();
  return parseJks(file, password)
    .filter((entry) => "chain" in entry)
    .map(({ protectedPrivateKey, chain }) => ({
      key: decrypt(protectedPrivateKey, password),
      cert: chain.map(pemOf).join(""),
    }));
}

function pemOf({ value }: Jks.Certificate): string {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  return new X509Certificate(value).toString();
}
