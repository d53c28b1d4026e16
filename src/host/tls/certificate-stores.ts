/**
 * Reads the key store, trust store and revocation lists of `ssl.*` and converts them for Node's
 * TLS.
 */
import { readFileSync } from "node:fs";
import type { SecureContextOptions } from "node:tls";
import type { TlsSettings } from "../../server/config/settings.ts";
import { StartError } from "../start-error.ts";
import { identityInJks, isJks, trustedInJks } from "./jks.ts";
import { trustAnchorsOf } from "./peer-certificate.ts";
import { identityInPkcs12, OldEncryptionError, trustedInPkcs12 } from "./pkcs12.ts";

export interface Certificates {
  readonly options: SecureContextOptions;
  /** All files that were read; if one of them changes, all are read again. */
  readonly files: readonly string[];
}

/** Prefix of the settings in messages. */
export type TlsPrefix = "ssl." | "ssl.quorum.";

/** First byte of a PKCS#12 store. */
const DER_SEQUENCE = 0x30;
const OWN_CERTIFICATE = /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----/;
const PRIVATE_KEY = /-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----/;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const REVOCATION_LIST = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g;

/** Only the trust store decides who is trusted; without one, nobody is. @throws StartError */
export function readCertificates(settings: TlsSettings, prefix: TlsPrefix): Certificates {
  const files: string[] = [];
  const read = (file: string, key: string): Buffer => {
    files.push(file);
    try {
      return readFileSync(file);
    } catch (error) {
      throw unusable(file, key, (error as Error).message, error);
    }
  };
  const password = (value: string | null, path: string | null, key: string): string | null =>
    path === null
      ? value
      : read(path, key)
          .toString("utf8")
          .replace(/\r?\n$/, "");

  const passphrase = password(
    settings.keyStorePassword,
    settings.keyStorePasswordPath,
    `${prefix}keyStore.passwordPath`,
  );
  // Without `ca`, Node would trust the authorities that browsers trust.
  const options: SecureContextOptions = { ca: [], ...(passphrase === null ? {} : { passphrase }) };
  const { keyStoreLocation, trustStoreLocation, crlLocation } = settings;
  if (keyStoreLocation !== null) {
    const key = `${prefix}keyStore.location`;
    const bytes = read(keyStoreLocation, key);
    const lacks = whatKeyStoreLacks(bytes);
    if (lacks !== null) throw unusable(keyStoreLocation, key, lacks);
    // OpenSSL finds both the private key and the certificate chain in the same text.
    const identity = isPem(bytes)
      ? { key: bytes, cert: bytes }
      : inStore(bytes, keyStoreLocation, key, () =>
          (isJks(bytes) ? identityInJks : identityInPkcs12)(bytes, passphrase ?? ""),
        );
    if (identity === null) throw unusable(keyStoreLocation, key, "it has no private key");
    Object.assign(options, identity);
  }
  const lists: string[] = [];
  if (trustStoreLocation !== null) {
    const key = `${prefix}trustStore.location`;
    const bytes = read(trustStoreLocation, key);
    const passwordKey = `${prefix}trustStore.passwordPath`;
    const secret =
      password(settings.trustStorePassword, settings.trustStorePasswordPath, passwordKey) ?? "";
    options.ca = trusted(bytes, secret, trustStoreLocation, key).flatMap(trustAnchorsOf);
    lists.push(...(bytes.toString("latin1").match(REVOCATION_LIST) ?? []));
  }
  if (settings.crl) {
    const key = `${prefix}crl`;
    if (crlLocation !== null) {
      const locationKey = `zoetrope.${key}.location`;
      const found = read(crlLocation, locationKey).toString("latin1").match(REVOCATION_LIST);
      if (found === null) {
        throw unusable(crlLocation, locationKey, "it holds no revocation list (BEGIN X509 CRL)");
      }
      lists.push(...found);
    }
    if (lists.length === 0) {
      const where = `the trust store or in the file that zoetrope.${prefix}crl.location names`;
      throw new StartError(
        "NO_CRL",
        `${key}=true needs revocation lists (BEGIN X509 CRL) in ${where}; there are none.`,
      );
    }
    options.crl = lists;
  }
  // As in Java, a chain may end at any certificate of the trust store. OpenSSL needs the root to
  // check revocation lists.
  options.allowPartialTrustChain = !settings.crl;
  return { options, files };
}

function isPem(bytes: Buffer): boolean {
  return bytes.includes("-----BEGIN ");
}

/** Checked here because OpenSSL's messages name neither the file nor what is missing. */
function whatKeyStoreLacks(bytes: Buffer): string | null {
  if (!isPem(bytes)) {
    return bytes[0] === DER_SEQUENCE || isJks(bytes) ? null : "it is neither PEM, PKCS#12 nor JKS";
  }
  const text = bytes.toString("latin1");
  if (!PRIVATE_KEY.test(text)) {
    return "it has no private key; append the key to the certificate, in the same file";
  }
  return OWN_CERTIFICATE.test(text) ? null : "it has no certificate, only a private key";
}

function trusted(bytes: Buffer, password: string, file: string, key: string): string[] {
  const certificates = isPem(bytes)
    ? (bytes.toString("latin1").match(CERTIFICATE) ?? [])
    : inStore(bytes, file, key, () =>
        (isJks(bytes) ? trustedInJks : trustedInPkcs12)(bytes, password),
      );
  if (certificates.length === 0) throw unusable(file, key, "it holds no certificate");
  return certificates;
}

function inStore<T>(bytes: Buffer, file: string, key: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (isJks(bytes)) {
      throw unusable(
        file,
        key,
        "the password of the store or of its key is wrong, or it is damaged",
        error,
      );
    }
    const why =
      error instanceof OldEncryptionError
        ? `it is encrypted with ${error.message}; convert it`
        : "the password is wrong, or it is neither PEM nor PKCS#12 in DER; " +
          "other PKCS#12 files can be converted";
    throw unusable(
      file,
      key,
      `${why}: openssl pkcs12 -legacy -nodes -in ${file} -out store.pem`,
      error,
    );
  }
}

function unusable(file: string, key: string, why: string, cause?: unknown): StartError {
  return new StartError("BAD_CERTIFICATES", `Cannot use ${file} (${key}): ${why}.`, { cause });
}
