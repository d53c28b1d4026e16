/**
 * Validates a chain of certificates (RFC 5280, 6.1), as a second attempt after OpenSSL has refused
 * it. OpenSSL picks each issuer by its name, and gives up if that one has not signed. Java tries
 * every trusted certificate of that name, which matters while a CA is replaced by one with a new
 * key.
 *
 * All checks are made again here. A chain that needs a check which is not implemented, such as
 * name constraints, is refused. test/security/java-trust.test.ts compares the results with a JVM.
 */
import type { X509Certificate } from "node:crypto";
import { DerTag, derChild, derChildren, oidText, readDer } from "../../server/auth/der.ts";
import {
  dateRefusal,
  Extension,
  extensionsOf,
  hasBit,
  isAuthority,
  isMeantFor,
  type TlsRole,
} from "./x509.ts";

/** The extensions that are checked here, or with the host name. Only these may be critical. */
const UNDERSTOOD: readonly string[] = [
  Extension.basicConstraints,
  Extension.keyUsage,
  Extension.extendedKeyUsage,
  Extension.alternativeNames,
  Extension.policies,
  Extension.policyConstraints,
  Extension.inhibitAnyPolicy,
];

/** The bits of the extension "Netscape certificate type". */
const NETSCAPE_ROLES = { client: 0x80, server: 0x40 };

/** The OIDs of RSA and ECDSA with SHA-256, SHA-384 or SHA-512, and of Ed25519 and Ed448. */
const STRONG_SIGNATURE =
  /^(1\.2\.840\.113549\.1\.1\.1[123]|1\.2\.840\.10045\.4\.3\.[234]|1\.3\.101\.11[23])$/;
const RSASSA_PSS = "1.2.840.113549.1.1.10";
const STRONG_HASH = /^2\.16\.840\.1\.101\.3\.4\.2\.[123]$/;

const MALFORMED = "it has a malformed extension, or its key identifier is not that of its issuer";

const MIN_KEY_BITS = 2048;
const CURVES = ["prime256v1", "secp384r1", "secp521r1"];

/**
 * @param chain the peer's certificate, followed by the issuers that it has presented
 * @param trusted the certificates of the trust store
 * @param unknownIssuer the result if the chain does not lead to the trust store
 * @returns why the chain is refused; null if it is trusted
 * @throws DerError if an extension is malformed
 */
export function pathRefusal(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  peer: TlsRole,
  unknownIssuer: string,
): string | null {
  for (const [depth, certificate] of chain.entries()) {
    const anchors = trusted.filter((anchor) => hasSigned(anchor, certificate));
    const next = chain[depth + 1];
    const hasIssuer = anchors.length > 0 || (next !== undefined && hasSigned(next, certificate));
    if (!hasIssuer) return unknownIssuer;

    const refusal = ownFault(certificate, depth, peer);
    if (refusal !== null) return refusal;
    if (anchors.length === 0) continue;

    // As in Java, the dates and the signature of a trusted authority do not matter.
    const refusals = anchors.map((anchor) => usageRefusal(anchor, depth + 1, peer));
    if (!refusals.includes(null)) return ofAuthority(anchors[0]!, refusals[0]!);

    // Node treats an extension that it cannot parse as absent, so the checks above would pass it.
    // `checkIssued` fails for such a certificate.
    const usable = anchors.filter((_, at) => refusals[at] === null);
    const issuersOf = (at: number) => (at === depth ? usable : [chain[at + 1]!]);
    const malformed = chain
      .slice(0, depth + 1)
      .find((one, at) => !issuersOf(at).some((issuer) => one.checkIssued(issuer)));

    if (malformed === undefined) return null;
    return malformed === chain[0] ? MALFORMED : ofAuthority(malformed, MALFORMED);
  }

  return unknownIssuer;
}

/** What is wrong with a certificate at this depth of a chain, whoever has signed it. */
export function ownFault(
  certificate: X509Certificate,
  depth: number,
  peer: TlsRole,
): string | null {
  const refusal =
    weakSignature(certificate) ??
    dateRefusal(certificate) ??
    usageRefusal(certificate, depth, peer);
  return refusal === null || depth === 0 ? refusal : ofAuthority(certificate, refusal);
}

/**
 * The certificates of a chain that are below the trusted authority. Null if one of them was not
 * signed by the next: a peer could hide a constraint behind a forged issuer that OpenSSL skipped.
 */
export function signedPath(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): Buffer[] | null {
  const last = chain.findIndex((one) => trusted.some((anchor) => hasSigned(anchor, one)));
  const isUnbroken = chain.slice(0, last).every((one, at) => one.verify(chain[at + 1]!.publicKey));
  return last >= 0 && isUnbroken ? chain.slice(0, last + 1).map(({ raw }) => raw) : null;
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  // `checkIssued` also knows which spellings of a name are equal.
  const isNamed = issuer.subject === certificate.issuer || certificate.checkIssued(issuer);
  return isNamed && certificate.verify(issuer.publicKey);
}

function ofAuthority({ subject }: X509Certificate, refusal: string): string {
  return `the CA ${JSON.stringify(subject)} in its chain was rejected: ${refusal}`;
}

/** Why a certificate may not be used at this depth of a chain, where the peer's own is at 0. */
function usageRefusal(certificate: X509Certificate, depth: number, peer: TlsRole): string | null {
  const { raw } = certificate;
  const extensions = extensionsOf(raw);

  if (extensions.has(Extension.nameConstraints)) {
    return "it has name constraints, and the chain violates them or has another fault";
  }
  for (const [oid, { isCritical }] of extensions) {
    if (isCritical && !UNDERSTOOD.includes(oid)) {
      return `it has the extension ${oid}, which is critical and unknown`;
    }
  }

  if (!isMeantFor(certificate, peer)) return `its extended key usage lacks ${peer}Auth`;
  if (depth === 0) {
    const isOtherType = hasBit(raw, Extension.netscapeType, NETSCAPE_ROLES[peer]) === false;
    return isOtherType ? `its nsCertType lacks ${peer}` : weakKey(certificate);
  }

  if (!isAuthority(certificate)) return "it may not sign certificates (CA:TRUE and keyCertSign)";

  const constraints = extensions.get(Extension.basicConstraints)?.value;
  const limit =
    constraints && derChildren(readDer(constraints)).find(({ tag }) => tag === DerTag.integer);
  const authoritiesBelow = depth - 1;
  if (limit !== undefined && authoritiesBelow > limit.content.readUIntBE(0, limit.content.length)) {
    return "PATH_LENGTH_EXCEEDED";
  }

  return weakKey(certificate);
}

function weakKey({ publicKey }: X509Certificate): string | null {
  const { modulusLength: bits, namedCurve: curve } = publicKey.asymmetricKeyDetails ?? {};

  if (bits !== undefined && bits < MIN_KEY_BITS) {
    return `its key has ${bits} bits, which is too weak; use at least ${MIN_KEY_BITS}`;
  }
  if (publicKey.asymmetricKeyType === "ec" && !CURVES.includes(curve ?? "")) {
    return `its key uses the curve ${curve}; use P-256, P-384 or P-521`;
  }
  return null;
}

function weakSignature({ raw }: X509Certificate): string | null {
  const algorithm = derChild(readDer(raw), 1);
  const oid = oidText(derChild(algorithm, 0));

  // RSASSA-PSS names its hash in the first parameter, and the default is SHA-1.
  const hash = oid === RSASSA_PSS ? derChildren(derChild(algorithm, 1))[0] : undefined;
  const isStrong =
    hash?.tag === DerTag.context0
      ? STRONG_HASH.test(oidText(derChild(derChild(hash, 0), 0)))
      : STRONG_SIGNATURE.test(oid);

  return isStrong
    ? null
    : `its signature (${oid}) is too weak, as SHA-1 and MD5 are; sign it with SHA-256`;
}
