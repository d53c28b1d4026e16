/**
 * Certificates with the same name as their issuer, which are common in private setups. OpenSSL treats them as
 * self-signed and does not look for an issuer; Java accepts them.
 */
import { DerTag, derChild, derChildren, readDer } from "../../server/auth/der.ts";

/** OpenSSL's error for them, unless it finds another problem later, such as the date or the usage. */
export const SELF_SIGNED = "DEPTH_ZERO_SELF_SIGNED_CERT";

/**
 * Whether a trusted authority with the certificate's own name, in force at `nowMs`, has signed it.
 * @param bytes DER
 * @param trusted PEM
 */
export function isSignedByNamesake(bytes: Buffer, trusted: readonly string[], nowMs: number): boolean {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  const certificate = new X509Certificate(bytes);
  return trusted
    .map((pem) => new X509Certificate(pem))
    .some(
      (issuer) =>
        issuer.subject === certificate.issuer &&
        (issuer.ca || isVersion1(issuer.raw)) &&
        Date.parse(issuer.validFrom) <= nowMs &&
        nowMs <= Date.parse(issuer.validTo) &&
        certificate.verify(issuer.publicKey),
    );
}

/** Version 1 cannot mark authorities, so a trusted certificate of this version may sign others. */
function isVersion1(bytes: Buffer): boolean {
  return derChildren(derChild(readDer(bytes), 0))[0]?.tag !== DerTag.context0;
}
