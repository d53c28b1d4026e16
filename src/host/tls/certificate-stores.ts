/**
 * Reads the files that the settings `ssl.*` name, and converts them to options for Node's TLS. In
 * Java's terms, the key store has this side's private key and certificate, and the trust store has
 * the certificates by which the other side is judged. Each may be PEM, PKCS#12 or JKS; the content
 * tells which.
 */
import { readFileSync } from "node:fs";
import type { SecureContextOptions } from "node:tls";
import type { TlsSettings } from "../../server/config/settings.ts";
import { decodeText, withoutUtf16 } from "../disk/text.ts";
import { StartError } from "../start-error.ts";
import { identitiesInJks, isJks, trustedInJks } from "./jks.ts";
import { trustAnchorsOf } from "./peer-certificate.ts";
import { identitiesInPkcs12, OldEncryptionError, trustedInPkcs12 } from "./pkcs12.ts";
import {
  dateRefusal,
  Extension,
  hasBit,
  isMeantFor,
  KeyUsage,
  parseCertificate,
  type TlsRole,
} from "./x509.ts";

export interface Certificates {
  readonly options: SecureContextOptions;
  /** The content of all files that were read. */
  readonly files: ReadonlyMap<string, Buffer>;
}

/** Prefix of the settings in messages. */
export type TlsPrefix = "ssl." | "ssl.quorum." | "metricsProvider.ssl.";

/** First byte of a PKCS#12 store. */
const DER_SEQUENCE = 0x30;

const OWN_CERTIFICATE = /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----/;
const PRIVATE_KEY = /-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----/;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const REVOCATION_LIST = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g;

/** Reads a file. `key` is the setting that names it, for messages. */
type ReadStore = (file: string, key: string) => Buffer;

/** A store, and the start of the names of its settings, such as `ssl.keyStore`. */
interface Store {
  readonly setting: string;
  readonly location: string | null;
  readonly password: string | null;
  readonly passwordPath: string | null;
}

/**
 * The stores for one role. Each role can replace one of the shared stores (ZOOKEEPER-5070): a
 * client its key store, and a server its trust store.
 */
function storesOf(settings: TlsSettings, prefix: TlsPrefix, role: TlsRole) {
  const store = (
    field: "keyStore" | "trustStore" | "clientKeyStore" | "serverTrustStore",
    name: string = field,
  ): Store => ({
    setting: `${prefix}${name}`,
    location: settings[`${field}Location`],
    password: settings[`${field}Password`],
    passwordPath: settings[`${field}PasswordPath`],
  });

  const hasOwnKeys = role === "client" && settings.clientKeyStoreLocation !== null;
  const hasOwnTrust = role === "server" && settings.serverTrustStoreLocation !== null;
  return {
    keyStore: hasOwnKeys ? store("clientKeyStore", "client.keyStore") : store("keyStore"),
    trustStore: hasOwnTrust ? store("serverTrustStore", "server.trustStore") : store("trustStore"),
  };
}

/**
 * Only the trust store decides who is trusted; without one, nobody is.
 * @param role whether this side accepts the connections (server) or opens them (client)
 * @throws StartError
 */
export function readCertificates(
  settings: TlsSettings,
  prefix: TlsPrefix,
  role: TlsRole = "server",
  readFile: (file: string) => Buffer = readFileSync,
): Certificates {
  const files = new Map<string, Buffer>();
  const read: ReadStore = (file, key) => {
    try {
      return withoutUtf16(files.getOrInsertComputed(file, () => readFile(file)));
    } catch (error) {
      throw unusable(file, key, (error as Error).message, error);
    }
  };
  const passwordOf = ({ setting, password, passwordPath }: Store): string | null => {
    if (passwordPath === null) return password;
    const text = decodeText(read(passwordPath, `${setting}.passwordPath`));
    return text.replace(/\r?\n$/, "");
  };

  const { keyStore, trustStore } = storesOf(settings, prefix, role);
  const passphrase = passwordOf(keyStore);

  // Without `ca`, Node would trust the authorities that browsers trust.
  const options: SecureContextOptions = { ca: [], ...(passphrase === null ? {} : { passphrase }) };

  if (keyStore.location !== null) {
    const key = `${keyStore.setting}.location`;
    const bytes = read(keyStore.location, key);
    Object.assign(options, identityIn(bytes, passphrase ?? "", keyStore.location, key, role));
  }

  let listsInTrustStore: readonly string[] = [];
  if (trustStore.location !== null) {
    const key = `${trustStore.setting}.location`;
    const bytes = read(trustStore.location, key);
    const password = passwordOf(trustStore) ?? "";
    options.ca = trustedIn(bytes, password, trustStore.location, key).flatMap(trustAnchorsOf);
    listsInTrustStore = bytes.toString("latin1").match(REVOCATION_LIST) ?? [];
  }

  if (settings.crl) options.crl = revocationLists(listsInTrustStore, settings, prefix, read);

  // As in Java, a chain may end at any certificate of the trust store. But to check revocation
  // lists, OpenSSL needs the chain up to its root.
  options.allowPartialTrustChain = !settings.crl;

  return { options, files };
}

/**
 * A private key and its certificate chain from a key store, both in PEM. Of several keys, this
 * takes one whose certificate is meant for the role, and preferably is valid now and may sign.
 * So does Java's X509KeyManagerImpl.
 */
function identityIn(bytes: Buffer, password: string, file: string, key: string, role: TlsRole) {
  const lacks = whatKeyStoreLacks(bytes);
  if (lacks !== null) throw unusable(file, key, lacks);

  // OpenSSL finds both the private key and the certificate chain in the same text.
  if (isPem(bytes)) return { key: bytes, cert: bytes };

  const parse = isJks(bytes) ? identitiesInJks : identitiesInPkcs12;
  const identities = explainFailure(bytes, file, key, () => parse(bytes, password));
  if (identities.length === 0) throw unusable(file, key, "it has no private key");

  const fitting = identities.filter(({ cert }) => isMeantFor(parseCertificate(cert), role));
  const usable = fitting.find(({ cert }) => {
    const certificate = parseCertificate(cert);
    const maySign = hasBit(certificate.raw, Extension.keyUsage, KeyUsage.digitalSignature) ?? true;
    return maySign && dateRefusal(certificate) === null;
  });
  return usable ?? fitting[0] ?? identities[0];
}

/** The revocation lists of the trust store and of `crlLocation`. There must be at least one. */
function revocationLists(
  inTrustStore: readonly string[],
  { crlLocation }: TlsSettings,
  prefix: TlsPrefix,
  read: ReadStore,
): string[] {
  const lists = [...inTrustStore];
  const locationKey = `zoetrope.${prefix}crl.location`;

  if (crlLocation !== null) {
    const found = read(crlLocation, locationKey).toString("latin1").match(REVOCATION_LIST);
    if (found === null) {
      throw unusable(crlLocation, locationKey, "it holds no revocation list (BEGIN X509 CRL)");
    }
    lists.push(...found);
  }

  if (lists.length === 0) {
    const where = `the trust store or in the file that ${locationKey} names`;
    throw new StartError(
      "NO_CRL",
      `${prefix}crl=true needs revocation lists (BEGIN X509 CRL) in ${where}; there are none.`,
    );
  }

  return lists;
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

/** The certificates of a trust store, in PEM. */
function trustedIn(bytes: Buffer, password: string, file: string, key: string): string[] {
  const parse = isJks(bytes) ? trustedInJks : trustedInPkcs12;
  const certificates = isPem(bytes)
    ? (bytes.toString("latin1").match(CERTIFICATE) ?? [])
    : explainFailure(bytes, file, key, () => parse(bytes, password));

  if (certificates.length === 0) throw unusable(file, key, "it holds no certificate");
  return certificates;
}

/** Runs `parse` on a JKS or PKCS#12 store, and turns its error into advice for the operator. */
function explainFailure<T>(bytes: Buffer, file: string, key: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (isJks(bytes)) {
      throw unusable(
        file,
        key,
        "the password of the store or of its key is wrong, or the store is corrupt",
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
