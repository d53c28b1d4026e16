/**
 * Decides whether the other side's certificate is trusted, for connections in both directions. The
 * same trust store must admit the same peers as in Apache ZooKeeper, but OpenSSL and Java
 * (PKIXValidator) differ in details. So this file corrects OpenSSL at two points: `trustAnchorsOf`
 * adapts the trusted certificates before OpenSSL gets them, and `certificateRefusal` revises its
 * verdict after the handshake.
 */
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, SecureContextOptions, TLSSocket } from "node:tls";
import { DerTag, derChild, derChildren, readDer } from "../../server/auth/der.ts";
import { ownFault, pathRefusal, signedPath } from "./certificate-path.ts";
import { stricterRefusal } from "./stricter-rules.ts";
import {
  dateRefusal,
  Extension,
  extensionsOf,
  hasBit,
  isAuthority,
  KeyUsage,
  parseCertificate,
  type TlsRole,
} from "./x509.ts";

/** What `openssl x509 -addreject anyExtendedKeyUsage` appends to a certificate. */
const REJECTED_FOR_ANY_USE = Buffer.from("3008a0060604551d2500", "hex");

/** Java's limit on the certificates that a peer presents (jdk.tls.maxCertificateChainLength). */
const MAX_CHAIN_LENGTH = 8;

/** An authority is replaced by a copy that does not expire this long before it would. */
const RENEWAL_MARGIN_MS = 60_000;

/** The errors of OpenSSL that certificate-path.ts may overrule. All others are final. */
const MAY_BE_OVERRULED = [
  // OpenSSL has found no way to the trust store, for example because of a stand-in.
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "DEPTH_ZERO_SELF_SIGNED_CERT",

  // Unlike Java, OpenSSL does not take anyExtendedKeyUsage for clientAuth or serverAuth.
  "INVALID_PURPOSE",
];

/** The PEM that OpenSSL gets for one certificate of the trust store; none if it cannot be read. */
export function trustAnchorsOf(pem: string): string[] {
  try {
    const certificate = parseCertificate(pem);
    if (isAuthority(certificate)) return [withoutExpiry(certificate)];
    return [claimsToSign(certificate) ? unableToSign(certificate) : certificate.toString()];
  } catch {
    return [];
  }
}

/**
 * @param options those of the socket, whose `ca` comes from `trustAnchorsOf`
 * @param peer whether the other side is the server or the client of the handshake
 * @returns why the certificate is refused, as OpenSSL's code or in words; null if it is trusted
 */
export function certificateRefusal(
  socket: TLSSocket,
  { ca, crl }: SecureContextOptions,
  peer: TlsRole,
): string | null {
  const error = socket.authorized ? null : String(socket.authorizationError);
  const presented = presentedChain(socket);
  const own = presented[0];
  if (own === undefined) return error ?? "it presented no certificate";

  try {
    const trusted = parsedTrustStore(ca as readonly string[]);
    const isTrusted = (der: Buffer | undefined) => trusted.some(({ raw }) => der?.equals(raw));

    // The usual case verifies no signature again: OpenSSL is content, and the issuer is trusted.
    const usageRefusal = keyUsageRefusal(socket, own, peer);
    const isSimple = error === null && isTrusted(presented[1]);
    if (isSimple && usageRefusal === null && stricterRefusal([own]) === null) return null;

    // Java trusts a certificate that is itself in the trust store.
    const chain = presented.map(parseCertificate);
    const refusal = isTrusted(own)
      ? dateRefusal(chain[0]!)
      : ((error && secondAttempt(error, chain, trusted, peer)) ??
        signedPathRefusal(signedPath(chain, trusted)) ??
        usageRefusal);

    // Only OpenSSL checks revocation lists, so with them its refusal is final.
    return crl === undefined ? refusal : (refusal ?? (error && inWords(error)));
  } catch {
    return `it or a CA in its chain is malformed${error === null ? "" : ` (${error})`}`;
  }
}

/** `pathRefusal` also says more exactly why a chain is refused for any other error. */
function secondAttempt(
  error: string,
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  peer: TlsRole,
): string | null {
  const refusal = pathRefusal(chain, trusted, peer, inWords(error));
  if (refusal !== null || MAY_BE_OVERRULED.includes(error)) return refusal;

  // OpenSSL does not stop at an authority that a stand-in hides, so the fault may lie above it.
  // Node has no name for many such errors, as for a weak key or an unknown critical extension.
  const faults = error === "UNSPECIFIED" ? chain.map((one, at) => ownFault(one, at, peer)) : [];
  return faults.find((fault) => fault !== null) ?? inWords(error);
}

function signedPathRefusal(path: readonly Buffer[] | null): string | null {
  if (path === null) return "it was presented with a CA that does not belong to its chain";
  return stricterRefusal(path);
}

/** Why OpenSSL may find that a signature does not fit. */
export const WRONG_ISSUER =
  "it names a trusted CA as its issuer, but has not been signed by that CA; if several CAs have " +
  "this name, issue certificates with key identifiers";

function inWords(error: string): string {
  if (error === "CERT_SIGNATURE_FAILURE") return WRONG_ISSUER;
  return /^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|^UNSPECIFIED$/.test(error)
    ? `no chain leads from it to the trust store: a CA is missing or malformed, or a key ` +
        `identifier is wrong (${error})`
    : error;
}

const parsedTrustStores = new WeakMap<readonly string[], readonly X509Certificate[]>();

function parsedTrustStore(ca: readonly string[]): readonly X509Certificate[] {
  if (!parsedTrustStores.has(ca)) parsedTrustStores.set(ca, ca.map(parseCertificate));
  return parsedTrustStores.get(ca)!;
}

/** The peer's certificate and its issuers, in DER. Nobody has verified these issuers. */
function presentedChain(socket: TLSSocket): Buffer[] {
  const chain = new Set<DetailedPeerCertificate>();

  // A root is its own issuer.
  let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  while (next?.raw !== undefined && !chain.has(next) && chain.size < MAX_CHAIN_LENGTH) {
    chain.add(next);
    next = next.issuerCertificate;
  }

  return [...chain].map(({ raw }) => raw);
}

/**
 * The key must be allowed to do what it did in the handshake (Java's EndEntityChecker). OpenSSL is
 * content with any usage that some kind of handshake needs.
 */
function keyUsageRefusal(socket: TLSSocket, der: Buffer, peer: TlsRole): string | null {
  const hasDecrypted = peer === "server" && socket.getCipher().standardName.startsWith("TLS_RSA_");
  const usage = hasDecrypted ? "keyEncipherment" : "digitalSignature";
  const isAllowed = hasBit(der, Extension.keyUsage, KeyUsage[usage]) ?? true;
  return isAllowed ? null : `its key usage lacks ${usage}`;
}

/**
 * Whether OpenSSL would let a certificate that is no authority sign others. Without the extension
 * basicConstraints, it is content with keyCertSign or a Netscape type. The owner of such a
 * certificate could then take any name.
 */
function claimsToSign({ raw, subject, issuer }: X509Certificate): boolean {
  const extensions = extensionsOf(raw);

  // OpenSSL takes a version 1 certificate for a root without verifying that it has signed itself.
  if (extensions.size === 0) return subject === issuer;
  if (extensions.has(Extension.basicConstraints)) return false;

  const maySign = hasBit(raw, Extension.keyUsage, KeyUsage.keyCertSign);
  return maySign ?? extensions.has(Extension.netscapeType);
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
  const authorities = anchors.map(parseCertificate).filter(isAuthority);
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
  return parseCertificate(copy).toString();
}
