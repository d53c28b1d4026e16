/**
 * The subject of a certificate as ACLs contain it: RFC 2253 in Java's form (X500Principal.getName),
 * last part first. ACLs compare it as text, so blanks and escapes must be identical.
 */
import { DerTag, type DerValue, derChild, derChildren, oidText, readDer } from "./der.ts";

/** The attributes that RFC 2253 names; Java writes all others as OID=#<DER in hex>. */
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

const BMP_STRING = 0x1e;

/** @throws DerError if the bytes are not a certificate */
export function subjectOf(certificate: Buffer): string {
  const signed = derChild(readDer(certificate), 0, DerTag.sequence);
  // An optional version, then serial number, algorithm, issuer, validity, subject.
  const skipped = derChild(signed, 0).tag === DerTag.context0 ? 1 : 0;
  const subject = derChild(signed, skipped + 4, DerTag.sequence);
  return derChildren(subject).reverse().map(relativeName).join(",");
}

function relativeName(set: DerValue): string {
  return derChildren(set).map(attribute).join("+");
}

function attribute(pair: DerValue): string {
  const type = oidText(derChild(pair, 0, DerTag.oid));
  const value = derChild(pair, 1);
  const keyword = KEYWORDS[type];
  return keyword === undefined
    ? `${type}=#${value.encoded.toString("hex")}`
    : `${keyword}=${escaped(textOf(value))}`;
}

function textOf({ tag, content }: DerValue): string {
  return tag === BMP_STRING
    ? Buffer.from(content).swap16().toString("utf16le")
    : content.toString("utf8");
}

function escaped(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^ +| +$/g, (blanks) => "\\ ".repeat(blanks.length));
}
