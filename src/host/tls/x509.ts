/** What an X.509 certificate says about itself (RFC 5280), where Node has no accessor for it. */
import type { X509Certificate } from "node:crypto";
import {
  DerError,
  DerTag,
  type DerValue,
  derChild,
  derChildren,
  oidText,
  readDer,
} from "../../server/auth/der.ts";

/** The side of a TLS handshake: the server accepts the connection, and the client opens it. */
export type TlsRole = "server" | "client";

/** The OIDs of extensions. */
export const Extension = {
  keyId: "2.5.29.14",
  keyUsage: "2.5.29.15",
  alternativeNames: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  nameConstraints: "2.5.29.30",
  policies: "2.5.29.32",
  policyMappings: "2.5.29.33",
  policyConstraints: "2.5.29.36",
  extendedKeyUsage: "2.5.29.37",
  inhibitAnyPolicy: "2.5.29.54",
  netscapeType: "2.16.840.1.113730.1.1",
} as const;

/** Bits of the extension keyUsage. */
export const KeyUsage = { digitalSignature: 0x80, keyEncipherment: 0x20, keyCertSign: 0x04 };

/** Extended key usages (RFC 5280, 4.2.1.12). */
const PURPOSES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };
const ANY_PURPOSE = "2.5.29.37.0";

const COMMON_NAME = "2.5.4.3";

/** The DER tags of UTF8String, PrintableString, TeletexString and IA5String. */
const PLAIN_STRING_TAGS = [DerTag.utf8String, 0x13, 0x14, 0x16];

/** The DER tag of a certificate's list of extensions. */
const EXTENSIONS_TAG = 0xa3;

/** Of several certificates in PEM, the first is taken. */
export function parseCertificate(certificate: string | Buffer): X509Certificate {
  return new (process.getBuiltinModule("node:crypto").X509Certificate)(certificate);
}

/** The fields that the issuer has signed. */
const fieldsOf = (der: Buffer): DerValue[] => derChildren(derChild(readDer(der), 0));

/** The version of X.509: 1, 2 or 3, or a higher number if it is invalid. */
export function versionOf(der: Buffer): number {
  const [first] = fieldsOf(der);
  if (first?.tag !== DerTag.context0) return 1;
  return 1 + derChild(first, 0).content.reduce((number, byte) => number * 256 + byte, 0);
}

/** The relative distinguished names of the subject. The most specific one is the last. */
function subjectPartsOf(der: Buffer): DerValue[] {
  // The subject is the fourth sequence, after algorithm, issuer and validity (RFC 5280, 4.1).
  return derChildren(fieldsOf(der).filter(({ tag }) => tag === DerTag.sequence)[3]!);
}

/**
 * The common name of each part of the subject that has any. It is null where programs read it
 * differently: if the part has several, or the name is encoded in UTF-16 or UTF-32.
 */
export function commonNamesOf(der: Buffer): (string | null)[] {
  return subjectPartsOf(der).flatMap((part) => {
    const [value, ...others] = derChildren(part)
      .filter((attribute) => oidText(derChild(attribute, 0)) === COMMON_NAME)
      .map((attribute) => derChild(attribute, 1));
    if (value === undefined) return [];

    const isPlain = others.length === 0 && PLAIN_STRING_TAGS.includes(value.tag);
    return [isPlain ? value.content.toString() : null];
  });
}

/**
 * A certificate's extensions, by OID. `value` is DER.
 * @throws DerError if they are malformed, or one occurs twice
 */
export function extensionsOf(der: Buffer): Map<string, { value: Buffer; isCritical: boolean }> {
  const list = fieldsOf(der).find(({ tag }) => tag === EXTENSIONS_TAG);
  const extensions = list === undefined ? [] : derChildren(derChild(list, 0));

  const byOid = new Map(
    extensions.map((extension) => {
      const parts = derChildren(extension);
      const isCritical = parts.length === 3 && parts[1]!.content[0] !== 0;
      return [oidText(parts[0]!), { value: parts.at(-1)!.content, isCritical }];
    }),
  );

  if (byOid.size < extensions.length) throw new DerError("An extension occurs twice.");
  return byOid;
}

/** Whether an extension with a BIT STRING has one of these bits; undefined if it is absent. */
export function hasBit(der: Buffer, extension: string, bits: number): boolean | undefined {
  const value = extensionsOf(der).get(extension)?.value;
  return value && ((readDer(value).content[1] ?? 0) & bits) !== 0;
}

/** Whether the extended key usage allows the role. Without that extension, both are allowed. */
export function isMeantFor(certificate: X509Certificate, role: TlsRole): boolean {
  // Despite its name, Node's `keyUsage` is the extended key usage.
  const purposes: readonly string[] | undefined = certificate.keyUsage;
  return purposes?.some((oid) => oid === PURPOSES[role] || oid === ANY_PURPOSE) ?? true;
}

/**
 * Whether the certificate may sign others. X.509 version 1 has no extension that says so; there, a
 * certificate that has signed itself is an authority.
 */
export function isAuthority(certificate: X509Certificate): boolean {
  const { ca, raw, subject, issuer, publicKey } = certificate;
  return ca || (versionOf(raw) === 1 && subject === issuer && certificate.verify(publicKey));
}

/** OpenSSL's code for why the certificate is not valid now; null if it is. */
export function dateRefusal({ validFrom, validTo }: X509Certificate): string | null {
  // The comparisons are negated, so that a date that cannot be parsed causes a refusal.
  if (!(Date.now() <= Date.parse(validTo))) return "CERT_HAS_EXPIRED";
  return Date.now() >= Date.parse(validFrom) ? null : "CERT_NOT_YET_VALID";
}
