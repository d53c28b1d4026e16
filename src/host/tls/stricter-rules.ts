/**
 * The rules by which Java rejects a chain that OpenSSL accepts. They apply to every chain, whether
 * OpenSSL or certificate-path.ts has validated it. As in Java, they do not apply to the trusted
 * authority itself. Where Java's rule is intricate, ours is simpler and rejects more
 * (docs/differences/security.md). test/security/java-trust.test.ts compares the results with a JVM.
 *
 * A *path* is the peer's certificate and its issuers below the trusted authority, in DER. Each
 * function returns why it rejects its argument, or null. It throws DerError for malformed DER.
 */
import { isIP } from "node:net";
import { type DerValue, derChild, derChildren, oidText, readDer } from "../../server/auth/der.ts";
import { subjectOf } from "../../server/auth/x509-subject.ts";
import { commonNamesOf, Extension, extensionsOf, versionOf } from "./x509.ts";

/** The extensions that Java checks. Only these may be critical. */
const KNOWN_TO_JAVA: readonly string[] = Object.values(Extension);

/** The DER tags of two kinds of GeneralName (RFC 5280, 4.2.1.6). */
const NameTag = { dns: 0x82, ip: 0x87 };

const MAY_MATCH_HOST = /^[\w.-]+$|\*/;

/** Two or more labels, none of which begins or ends with a hyphen. */
const PLAIN_DNS_NAME = /^\w+(-+\w+)*(\.\w+(-+\w+)*)+$/;

const ANY_POLICY = "2.5.29.32.0";

/** The DER tag of `requireExplicitPolicy` in the policyConstraints extension. */
const REQUIRES_POLICY_TAG = 0x80;

export function stricterRefusal(path: readonly Buffer[]): string | null {
  const formRefusals = path.map((der, depth) => {
    const refusal = formRefusal(der);
    return refusal && `${depth === 0 ? "it" : "a CA in its chain"} ${refusal}`;
  });

  return (
    formRefusals.find((refusal) => refusal !== null) ??
    commonNameRefusal(path) ??
    policyRefusal(path)
  );
}

/** The items of an extension that is a sequence; none if the certificate lacks it. */
function itemsOf(der: Buffer, extension: string): DerValue[] {
  const value = extensionsOf(der).get(extension)?.value;
  return value === undefined ? [] : derChildren(readDer(value));
}

/** Checks one certificate's version, subject and critical extensions. The result is "has …". */
function formRefusal(der: Buffer): string | null {
  const extensions = extensionsOf(der);
  const isCritical = (extension: string) => extensions.get(extension)?.isCritical === true;

  const version = versionOf(der);
  if (version > 3 || (version < 3 && extensions.size > 0)) {
    return `has X.509 version ${version}, but needs version 3`;
  }

  const unknown = [...extensions.keys()].find(
    (oid) => isCritical(oid) && !KNOWN_TO_JAVA.includes(oid),
  );
  if (unknown !== undefined) return `has the extension ${unknown}, which is critical and unknown`;

  // This also rejects a subject that the server could not turn into an identity.
  if (subjectOf(der) === "" && !isCritical(Extension.alternativeNames)) {
    return "has an empty subject, so it needs a critical subjectAltName";
  }

  const hasQualifier = (policy: DerValue) => derChildren(policy).length > 1;
  if (isCritical(Extension.policies) && itemsOf(der, Extension.policies).some(hasQualifier)) {
    return "has a policy qualifier in a critical extension; make certificatePolicies non-critical";
  }

  return null;
}

/**
 * A common name can serve as a host name, so name constraints must apply to it. OpenSSL applies
 * them only to a plain DNS name with a dot. Without this rule, a CA that is limited to one domain
 * could issue a certificate for "zk1", for "*.other.org" or for any address.
 */
function commonNameRefusal([leaf, ...authorities]: readonly Buffer[]): string | null {
  const subtrees = authorities
    .flatMap((der) => itemsOf(der, Extension.nameConstraints))
    .flatMap((permittedOrExcluded) => derChildren(permittedOrExcluded));
  if (subtrees.length === 0) return null;

  // A common name does not count if there is an alternative name of its kind.
  const alternatives = itemsOf(leaf!, Extension.alternativeNames);
  const isUnchecked = (tag: number) =>
    subtrees.some((subtree) => derChild(subtree, 0).tag === tag) &&
    !alternatives.some((name) => name.tag === tag);

  const escapesConstraints = (name: string | null): boolean => {
    // An ambiguous name could be read as anything.
    if (name === null) return isUnchecked(NameTag.ip) || isUnchecked(NameTag.dns);
    if (isIP(name) !== 0) return isUnchecked(NameTag.ip);
    return isUnchecked(NameTag.dns) && MAY_MATCH_HOST.test(name) && !PLAIN_DNS_NAME.test(name);
  };

  return commonNamesOf(leaf!).some(escapesConstraints)
    ? "a CA in its chain has name constraints, so it needs its name in a subjectAltName"
    : null;
}

/** If a certificate of the path requires an explicit policy, all must have one policy in common. */
function policyRefusal(path: readonly Buffer[]): string | null {
  const constraints = path.flatMap((der) => itemsOf(der, Extension.policyConstraints));
  if (!constraints.some(({ tag }) => tag === REQUIRES_POLICY_TAG)) return null;

  const firstOid = (item: DerValue) => oidText(derChild(item, 0));
  const policies = path.map((der) => itemsOf(der, Extension.policies).map(firstOid));

  // Mappings are not followed, so a policy that a CA maps to another one does not count.
  const mapped = path.flatMap((der) => itemsOf(der, Extension.policyMappings).map(firstOid));

  // inhibitAnyPolicy concerns the certificates below the one that has it.
  const allowsAny = (depth: number) =>
    policies[depth]!.includes(ANY_POLICY) &&
    !path.slice(depth + 1).some((der) => extensionsOf(der).has(Extension.inhibitAnyPolicy));
  const isCommon = (oid: string) =>
    !mapped.includes(oid) &&
    policies.every((list, depth) => allowsAny(depth) || (oid !== ANY_POLICY && list.includes(oid)));

  return policies.flat().some(isCommon)
    ? null
    : "its chain requires a certificate policy, but no policy is in all of its certificates";
}
