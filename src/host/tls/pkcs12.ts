/**
 * Reads key stores and trust stores in the format PKCS#12 (RFC 7292). Such a file is a list of
 * "safes", each of which may be encrypted with the password. A safe is a list of "bags", and a bag
 * holds one private key or one certificate.
 *
 * Node's option `pfx` is no substitute: it refuses files without a key, and it trusts every
 * authority in a key store.
 */
import type { X509Certificate } from "node:crypto";
import { createRequire } from "node:module";
import type * as Forge from "node-forge";
import {
  DerError,
  DerTag,
  type DerValue,
  derChild,
  derChildren,
  oidText,
  readDer,
} from "../../server/auth/der.ts";
import { parseCertificate } from "./x509.ts";

const Oid = {
  data: "1.2.840.113549.1.7.1",
  encryptedData: "1.2.840.113549.1.7.6",
  keyBag: "1.2.840.113549.1.12.10.1.1",
  encryptedKeyBag: "1.2.840.113549.1.12.10.1.2",
  certificateBag: "1.2.840.113549.1.12.10.1.3",
  pbes2: "1.2.840.113549.1.5.13",
  /** The attribute of keytool's `trustedCertEntry`. */
  trustedByJava: "2.16.840.1.113894.746875.1.1",
} as const;

/** Node's names of the hashes of PBKDF2, by the OID of their HMAC. */
const HASHES: Readonly<Record<string, string>> = {
  "1.2.840.113549.2.7": "sha1",
  "1.2.840.113549.2.8": "sha224",
  "1.2.840.113549.2.9": "sha256",
  "1.2.840.113549.2.10": "sha384",
  "1.2.840.113549.2.11": "sha512",
};

/** The ciphers of PBES2, by OID. */
const CIPHERS: Readonly<Record<string, readonly [name: string, keyBytes: number]>> = {
  "1.2.840.113549.3.7": ["des-ede3-cbc", 24],
  "2.16.840.1.101.3.4.1.2": ["aes-128-cbc", 16],
  "2.16.840.1.101.3.4.1.22": ["aes-192-cbc", 24],
  "2.16.840.1.101.3.4.1.42": ["aes-256-cbc", 32],
};

/** The file is encrypted with an algorithm that is not supported, such as RC4. */
export class OldEncryptionError extends Error {
  override readonly name = "OldEncryptionError";
}

/**
 * The certificates of a trust store in PEM. If keytool has marked some as trusted, the others only
 * form the chain of a key, and are left out as in Java.
 * @throws Error if the file or the password is wrong, OldEncryptionError
 */
export function trustedInPkcs12(file: Buffer, password: string): string[] {
  const bags = bagsIn(file, password);
  const marked = bags.filter(isMarkedAsTrusted);
  return (marked.length > 0 ? marked : bags).flatMap(certificateIn);
}

/**
 * Each private key of a key store in PEM, with its certificate chain. A key without a certificate
 * is left out.
 * @throws Error if the file or the password is wrong, OldEncryptionError
 */
export function identitiesInPkcs12(
  file: Buffer,
  password: string,
): { key: string; cert: string }[] {
  const { createPrivateKey } = process.getBuiltinModule("node:crypto");
  const bags = bagsIn(file, password);
  const keyBags = bags.filter(
    (bag) => typeOf(bag) === Oid.keyBag || typeOf(bag) === Oid.encryptedKeyBag,
  );
  if (keyBags.length > 0) checkMac(file, password);

  const certificates = [...new Set(bags.flatMap(certificateIn))].map(parseCertificate);
  return keyBags.flatMap((bag) => {
    // Node decrypts the key, if its bag is encrypted.
    const { content } = derChild(bag, 1, DerTag.context0);
    const key = createPrivateKey({
      key: content,
      format: "der",
      type: "pkcs8",
      passphrase: password,
    });

    // Several certificates may share one key.
    return certificates
      .filter((certificate) => certificate.checkPrivateKey(key))
      .map((own) => ({
        key: key.export({ format: "pem", type: "pkcs8" }).toString(),
        cert: chainOf(own, certificates).join(""),
      }));
  });
}

/** The certificate and its issuers, as far as they are among `others`. */
function chainOf(own: X509Certificate, others: readonly X509Certificate[]): X509Certificate[] {
  const chain = [own];
  for (;;) {
    const last = chain.at(-1)!;
    const issuer = others.find((other) => !chain.includes(other) && last.verify(other.publicKey));
    if (issuer === undefined) return chain;
    chain.push(issuer);
  }
}

/**
 * Throws if the file's checksum does not fit the password. OpenSSL verifies the checksum before
 * anything else, and its later errors are ignored: it may merely lack the cipher RC2.
 */
function checkMac(file: Buffer, password: string): void {
  try {
    process
      .getBuiltinModule("node:tls")
      .createSecureContext({ pfx: file, passphrase: password, ca: [] });
  } catch (error) {
    if (/mac verify/i.test((error as Error).message)) throw error;
  }
}

/** The bags of all safes, decrypted. */
function bagsIn(file: Buffer, password: string): DerValue[] {
  const safes = readDer(contentOf(derChild(readDer(file), 1)));
  return derChildren(safes).flatMap((safe) => derChildren(readDer(openSafe(safe, password))));
}

/** The OID with which a safe, a bag, an attribute or an algorithm begins. */
function typeOf(value: DerValue): string {
  return oidText(derChild(value, 0, DerTag.oid));
}

function isMarkedAsTrusted(bag: DerValue): boolean {
  const attributes = derChildren(bag).slice(2);
  return attributes.some((set) => derChildren(set).map(typeOf).includes(Oid.trustedByJava));
}

/** The content of a ContentInfo of type data. */
function contentOf(info: DerValue): Buffer {
  return derChild(derChild(info, 1, DerTag.context0), 0, DerTag.octetString).content;
}

/** The content of a safe, decrypted if necessary. */
function openSafe(safe: DerValue, password: string): Buffer {
  const type = typeOf(safe);

  if (type === Oid.data) return contentOf(safe);
  if (type !== Oid.encryptedData) {
    throw new DerError(`The PKCS#12 file has a part of the unsupported type ${type}.`);
  }

  const encrypted = derChild(derChild(derChild(safe, 1, DerTag.context0), 0), 1);
  const algorithm = derChild(encrypted, 1);
  const { content } = derChild(encrypted, 2);

  if (typeOf(algorithm) !== Oid.pbes2) return decryptOld(content, algorithm, password);

  const decipher = pbes2(algorithm, password);
  return Buffer.concat([decipher.update(content), decipher.final()]);
}

/**
 * The decipher for PBES2 with PBKDF2 (RFC 8018), which current tools use. node-forge would take
 * forty times as long to derive its key, and stall a server that reloads its certificates.
 */
function pbes2(algorithm: DerValue, password: string) {
  const [derivation, scheme] = derChildren(derChild(algorithm, 1)) as [DerValue, DerValue];
  const [salt, iterations, ...options] = derChildren(derChild(derivation, 1)) as [
    DerValue,
    DerValue,
    ...DerValue[],
  ];
  const pseudoRandom = options.find(({ tag }) => tag === DerTag.sequence);
  const hash = pseudoRandom === undefined ? "sha1" : HASHES[oidText(derChild(pseudoRandom, 0))];
  const cipher = CIPHERS[oidText(derChild(scheme, 0))];
  if (hash === undefined || cipher === undefined) throw new OldEncryptionError("an unusual cipher");

  const { createDecipheriv, pbkdf2Sync } = process.getBuiltinModule("node:crypto");
  const [name, keyBytes] = cipher;
  const rounds = iterations.content.readUIntBE(0, iterations.content.length);
  const key = pbkdf2Sync(password, salt.content, rounds, keyBytes, hash);
  return createDecipheriv(name, key, derChild(scheme, 1).content);
}

/** The part of node-forge that its types lack. */
interface PasswordCiphers {
  getCipher(oid: string, parameters: Forge.asn1.Asn1, password: string): Forge.cipher.BlockCipher;
}

/** Node has neither RC2 nor the key derivation of RFC 7292, which Java 8 and OpenSSL 1 use. */
function decryptOld(content: Buffer, algorithm: DerValue, password: string): Buffer {
  const require = createRequire(import.meta.url);
  const { asn1, util, pbe }: typeof Forge & { pbe: PasswordCiphers } = require("node-forge");

  const oid = typeOf(algorithm);
  const parameters = asn1.fromDer(derChild(algorithm, 1).encoded.toString("latin1"));

  let cipher: Forge.cipher.BlockCipher;
  try {
    cipher = pbe.getCipher(oid, parameters, password);
  } catch (cause) {
    throw new OldEncryptionError("an old or unusual cipher", { cause });
  }

  cipher.update(util.createBuffer(content.toString("latin1")));
  if (!cipher.finish()) {
    throw new Error(
      "The PKCS#12 file cannot be decrypted: the password is wrong, or the file is corrupt.",
    );
  }
  return Buffer.from(cipher.output.getBytes(), "latin1");
}

/** The certificate of a bag in PEM; none if the bag holds something else. */
function certificateIn(bag: DerValue): string[] {
  if (typeOf(bag) !== Oid.certificateBag) return [];

  const certificate = derChild(derChild(derChild(bag, 1, DerTag.context0), 0), 1, DerTag.context0);
  const base64 = derChild(certificate, 0, DerTag.octetString).content.toString("base64");
  return [
    `-----BEGIN CERTIFICATE-----\n${base64.replace(/.{1,64}/g, "$&\n")}-----END CERTIFICATE-----\n`,
  ];
}
