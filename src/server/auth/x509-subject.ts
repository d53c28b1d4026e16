/**
 * Turns the subject of a client's TLS certificate into the id of its `x509` identity, such as
 * `CN=alice,O=Example`. The form is that of RFC 2253 as Java writes it (X500Principal.getName),
 * last part first. ACLs compare it as text, so blanks and escapes must be exactly those that Apache
 * ZooKeeper would use.
 */
import { DerTag, type DerValue, derChild, derChildren, oidText, readDer } from "./der.ts";

/** The attributes that RFC 2253 names, by OID. Java writes all others as `OID=#<DER in hex>`. */
const KEYWORDS: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.25": "DC",
  "0.9.2342.19200300.100.1.1": "UID",
};

/** The tag of a string in UTF-16, big-endian. */
const BMP_STRING = 0x1e;

/** The subject follows serial number, algorithm, issuer and validity (RFC 5280 section 4.1). */
const SUBJECT_INDEX = 4;

/**
 * `certificate` is in DER.
 * @throws DerError if the bytes are not a certificate
 */
export function subjectOf(certificate: Buffer): string {
  const signedPart = derChild(readDer(certificate), 0, DerTag.sequence);

  // An optional version precedes all other fields.
  const hasVersion = derChild(signedPart, 0).tag === DerTag.context0;
  const subject = derChild(signedPart, SUBJECT_INDEX + (hasVersion ? 1 : 0), DerTag.sequence);

  return derChildren(subject).reverse().map(relativeName).join(",");
}

/** One part of a name. It usually has one attribute, but may have several. */
function relativeName(set: DerValue): string {
  return derChildren(set).map(attribute).join("+");
}

/** `CN=alice` */
function attribute(pair: DerValue): string {
  const type = oidText(derChild(pair, 0, DerTag.oid));
  const value = derChild(pair, 1);
  const keyword = KEYWORDS[type];

  return keyword === undefined
    ? `${type}=#${value.encoded.toString("hex")}`
    : `${keyword}=${escapeValue(textOf(value))}`;
}

function textOf({ tag, content }: DerValue): string {
  return tag === BMP_STRING
    ? Buffer.from(content).swap16().toString("utf16le")
    : content.toString("utf8");
}

/** Escapes the characters that structure a name, NUL, and the blanks at both ends. */
function escapeValue(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^ +| +$/g, (blanks) => "\\ ".repeat(blanks.length));
}
