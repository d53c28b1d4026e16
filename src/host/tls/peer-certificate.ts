/**
 * Decides whether the other side's certificate is trusted, for connections in both directions. The
 * same trust store must admit the same peers as in Apache ZooKeeper, but OpenSSL and Java
 * (PKIXValidator) differ in details. So this file corrects OpenSSL at two points: `trustAnchorsOf`
 * adapts the trusted certificates before OpenSSL gets them, and `certificateRefusal` accepts some
 * certificates that OpenSSL has refused.
 */
import type { X509Certificate } from "node:crypto";
import type { SecureContextOptions, TLSSocket } from "node:tls";
import { DerTag, derChild, derChildren, oidText, readDer } from "../../server/auth/der.ts";

/** Extended key usages (RFC 5280, 4.2.1.12). */
const USAGES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };

/** The DER tag of a certificate's list of extensions. */
const EXTENSIONS_TAG = 0xa3;

// The OIDs of extensions.
const BASIC_CONSTRAINTS = "2.5.29.19";
const KEY_USAGE = "2.5.29.15";
const NETSCAPE_TYPE = "2.16.840.1.113730.1.1";
const NAME_CONSTRAINTS = "2.5.29.30";

/** The bit of the extension keyUsage that allows a key to sign certificates. */
const KEY_CERT_SIGN = 0x04;

/** What `openssl x509 -addreject anyExtendedKeyUsage` appends to a certificate. */
const REJECTED_FOR_ANY_USE = Buffer.from("3008a0060604551d2500", "hex");

/**
 * OpenSSL's error for a certificate with its issuer's name, unless it finds another problem later,
 * such as the date.
 */
const SELF_SIGNED = "DEPTH_ZERO_SELF_SIGNED_CERT";

/** An authority is replaced by a copy that does not expire this long before it would. */
const RENEWAL_MARGIN_MS = 60_000;

const parsed = (certificate: string | Buffer): X509Certificate =>
  new (process.getBuiltinModule("node:crypto").X509Certificate)(certificate);

/** The PEM that OpenSSL gets for one certificate of the trust store; none if it cannot be read. */
export function trustAnchorsOf(pem: string): string[] {
  try {
    const certificate = parsed(pem);
    if (isAuthority(certificate)) return [withoutExpiry(certificate)];
    return [claimsToSign(certificate) ? unableToSign(certificate) : certificate.toString()];
  } catch {
    return [];
  }
}

/**
 * @param options those of the socket, whose `ca` comes from `trustAnchorsOf`
 * @param peer whether the other side is the server or the client of the handshake
 * @returns OpenSSL's code for why the certificate is refused; null if it is trusted
 */
export function certificateRefusal(
  socket: TLSSocket,
  { ca, crl }: SecureContextOptions,
  peer: keyof typeof USAGES,
): string | null {
  if (socket.authorized) return null;

  const error = String(socket.authorizationError);
  const raw = socket.getPeerCertificate()?.raw;
  // The exceptions below could bypass revocation lists, which only OpenSSL checks.
  if (raw === undefined || crl !== undefined) return error;

  const certificate = parsed(raw);
  const trusted = (ca as readonly string[]).map(parsed);

  // An issuer with name constraints does not count, because only OpenSSL checks those.
  const isSignedBy = (issuer: X509Certificate): boolean =>
    issuer.subject === certificate.issuer &&
    isAuthority(issuer) &&
    !extensionsOf(issuer).has(NAME_CONSTRAINTS) &&
    certificate.verify(issuer.publicKey);

  // Java trusts a certificate that is itself in the trust store. It also trusts one that an
  // authority has signed under the authority's own name, which OpenSSL takes for self-signed.
  const isListed = trusted.some((anchor) => anchor.raw.equals(raw));
  const isTrusted = isListed || (error === SELF_SIGNED && trusted.some(isSignedBy));
  if (!isTrusted) return error;

  // The comparisons are negated, so that a date that cannot be parsed causes a refusal.
  if (!(Date.now() <= Date.parse(certificate.validTo))) return "CERT_HAS_EXPIRED";
  if (!(Date.now() >= Date.parse(certificate.validFrom))) return "CERT_NOT_YET_VALID";

  const hasOtherPurpose = !isListed && certificate.keyUsage?.includes(USAGES[peer]) === false;
  return hasOtherPurpose ? "INVALID_PURPOSE" : null;
}

/**
 * Whether the certificate may sign others. X.509 version 1 has no extension that says so; there, a
 * certificate that has signed itself is an authority.
 */
function isAuthority(certificate: X509Certificate): boolean {
  const isVersion1 = derChildren(derChild(readDer(certificate.raw), 0))[0]?.tag !== DerTag.context0;
  return certificate.ca || (isVersion1 && certificate.verify(certificate.publicKey));
}

/**
 * Whether OpenSSL would let a certificate that is no authority sign others. Without the extension
 * basicConstraints, it is content with keyCertSign or a Netscape type. The owner of such a
 * certificate could then take any name.
 */
function claimsToSign(certificate: X509Certificate): boolean {
  const extensions = extensionsOf(certificate);

  // OpenSSL takes a version 1 certificate for a root without verifying that it has signed itself.
  if (extensions.size === 0) return certificate.subject === certificate.issuer;
  if (extensions.has(BASIC_CONSTRAINTS)) return false;

  const usage = extensions.get(KEY_USAGE);
  return usage === undefined
    ? extensions.has(NETSCAPE_TYPE)
    : (readDer(usage).content[1]! & KEY_CERT_SIGN) !== 0;
}

/** The values of a certificate's extensions, by OID. */
function extensionsOf({ raw }: X509Certificate): Map<string, Buffer> {
  const list = derChildren(derChild(readDer(raw), 0)).find(({ tag }) => tag === EXTENSIONS_TAG);
  const extensions = list === undefined ? [] : derChildren(derChild(list, 0));
  return new Map(
    extensions.map((extension) => [
      oidText(derChild(extension, 0)),
      derChildren(extension).at(-1)!.content,
    ]),
  );
}

/**
 * The certificate, marked so that OpenSSL trusts nothing that it has signed. It cannot simply be
 * left out, because Java's clients choose their certificate by the names that the server trusts.
 */
function unableToSign({ raw }: X509Certificate): string {
  const lines = Buffer.concat([raw, REJECTED_FOR_ANY_USE])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}

/**
 * When `trustAnchorsOf` must be applied to its own results again, because an authority among them
 * is about to expire. In ms since 1970; infinite if there is no such time.
 */
export function renewalTimeOf(anchors: readonly string[]): number {
  const authorities = anchors.map(parsed).filter(isAuthority);
  return Math.min(...authorities.map(({ validTo }) => Date.parse(validTo))) - RENEWAL_MARGIN_MS;
}

/**
 * Java ignores the dates of a trusted authority, and OpenSSL does not. But OpenSSL does not check
 * the authority's own signature, so a copy that is valid from 1970 to 2049 can stand in for it.
 *
 * The original is kept as long as possible, because a peer may present this very certificate as its
 * own, and OpenSSL then compares the two.
 */
function withoutExpiry(authority: X509Certificate): string {
  const isValid =
    Date.parse(authority.validFrom) <= Date.now() &&
    Date.parse(authority.validTo) - RENEWAL_MARGIN_MS > Date.now();
  if (isValid) return authority.toString();

  const copy = Buffer.from(authority.raw);
  // The validity is the third sequence, after the algorithm and the issuer (RFC 5280, 4.1).
  const validity = derChildren(derChild(readDer(copy), 0)).filter(
    ({ tag }) => tag === DerTag.sequence,
  )[2]!;

  for (const [index, time] of ["19700101000000Z", "20491231235959Z"].entries()) {
    // The other kind of time has a year of two digits.
    const { tag, content } = derChild(validity, index);
    content.write(tag === DerTag.generalizedTime ? time : time.slice(2));
  }
  return parsed(copy).toString();
}
