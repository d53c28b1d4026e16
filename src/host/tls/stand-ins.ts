/**
 * Hides some certificates of a trust store from OpenSSL during handshakes. It then finds no issuer
 * for their chains, and certificate-path.ts judges those. Two kinds are hidden:
 *
 * - Certificates of the same name that no key identifiers tell apart. OpenSSL may pick the wrong
 *   one, and Node then takes the failed signature for a broken connection before anybody can make a
 *   second attempt.
 * - Authorities that have signed each other. Node follows their issuers in an endless loop.
 */
import type { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { DerTag, derChildren, readDer, writeDer } from "../../server/auth/der.ts";
import { Extension, extensionsOf, parseCertificate } from "./x509.ts";

/** A public key of X25519, which cannot verify any signature. */
const USELESS_KEY = Buffer.from(`302a300506032b656e03210009${"00".repeat(31)}`, "hex");

/** The same options, with a stand-in for each certificate of `ca` that must be hidden. */
export function withStandIns(options: SecureContextOptions): SecureContextOptions {
  const pems = options.ca as readonly string[];
  const trusted = pems.map(parseCertificate);

  // Only OpenSSL checks revocation lists and name constraints, so for those it needs the authority.
  const hasNamesake = (one: X509Certificate): boolean =>
    options.crl === undefined &&
    !extensionsOf(one.raw).has(Extension.nameConstraints) &&
    trusted.some((other) => !other.raw.equals(one.raw) && looksAlike(one, other));

  const ca = trusted.map((certificate, at) =>
    hasNamesake(certificate) || isInCycle(certificate, trusted) ? standIn(certificate) : pems[at]!,
  );
  return { ...options, ca };
}

/** Whether OpenSSL can take one of them for the other when it looks for an issuer. */
function looksAlike(one: X509Certificate, other: X509Certificate): boolean {
  const [id, otherId] = [one, other].map(
    ({ raw }) => extensionsOf(raw).get(Extension.keyId)?.value,
  );
  return one.subject === other.subject && (!id || !otherId || id.equals(otherId));
}

/** For the shell, which leaves all verdicts to OpenSSL: it must not loop, so it trusts neither. */
export function withoutCycles(pems: readonly string[]): string[] {
  const trusted = pems.map(parseCertificate);
  return pems.filter((_, at) => !isInCycle(trusted[at]!, trusted));
}

/** Whether the issuers of this certificate, and theirs in turn, can lead back to it. */
function isInCycle(start: X509Certificate, trusted: readonly X509Certificate[]): boolean {
  const issuersOf = (one: X509Certificate) =>
    one.checkIssued(one) ? [] : trusted.filter((issuer) => one.checkIssued(issuer));

  // The loop also visits what it adds.
  const reached = new Set(issuersOf(start));
  for (const certificate of reached) {
    for (const issuer of issuersOf(certificate)) reached.add(issuer);
  }
  return reached.has(start);
}

/**
 * A copy with a key that OpenSSL never takes for an issuer's. It keeps the name, because Java's
 * clients choose their certificate by the names that the server trusts.
 */
function standIn({ raw }: X509Certificate): string {
  const [body, ...signature] = derChildren(readDer(raw));
  const fields = derChildren(body!);

  // The key is the fifth sequence, after algorithm, issuer, validity and subject (RFC 5280, 4.1).
  const key = fields.filter(({ tag }) => tag === DerTag.sequence)[4];
  const changed = fields.map((field) => (field === key ? USELESS_KEY : field.encoded));

  const parts = [writeDer(DerTag.sequence, ...changed), ...signature.map(({ encoded }) => encoded)];
  return parseCertificate(writeDer(DerTag.sequence, ...parts)).toString();
}
