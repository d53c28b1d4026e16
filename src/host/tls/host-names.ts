/**
 * Host name verification: checks that a trusted certificate belongs to the host that has shown it,
 * and not to some other holder of a certificate from the same authority.
 */
import { isIP, SocketAddress } from "node:net";
import type { PeerCertificate } from "node:tls";
import { addressesOfServer } from "../net/name-cache.ts";
import { commonNamesOf } from "./x509.ts";

/**
 * Checks that a certificate is valid for one of these host names or addresses.
 * @returns an error with the reason if it is not, like Node's `checkServerIdentity`. It never
 *   throws, because a peer's certificate must not be able to stop the server.
 */
export function hostMismatch(
  certificate: PeerCertificate,
  hosts: readonly string[],
): Error | undefined {
  if (hasMalformedNames(certificate)) return new Error("its subjectAltName is malformed");

  const asked = [...new Set(hosts.filter((host) => host !== "").map(withoutMapping))];
  try {
    if (asked.some((host) => isMadeFor(certificate, host))) return undefined;
  } catch (cause) {
    // OpenSSL also accepts some encodings that are not DER.
    return new Error("its subject is malformed", { cause });
  }

  const names = certificate.subjectaltname ?? `CN=${certificate.subject?.CN}`;
  return new Error(`it was issued for ${names}, not for ${asked.join(" or ")}`);
}

/** Node has no text for names that it cannot parse. Java also requires a scheme in a URI. */
function hasMalformedNames(certificate: PeerCertificate): boolean {
  if (certificate.subjectaltname === undefined) return false;
  if (!certificate.subjectaltname) return true;
  return alternativeNames(certificate, "URI:").some((uri) => !/^"?[a-z][a-z\d+.-]*:/i.test(uri));
}

/**
 * The rules of Apache's ZKHostnameVerifier. Node's `checkServerIdentity` is no substitute: it
 * accepts any of several common names, and rejects an address as the common name.
 */
function isMadeFor(certificate: PeerCertificate, host: string): boolean {
  const names = alternativeNames(certificate, "DNS:");
  const addresses = alternativeNames(certificate, "IP Address:");

  // The common name counts only if there are no alternative names (RFC 2818), and of several only
  // the last, which is the most specific.
  if (names.length === 0 && addresses.length === 0) {
    const commonName = commonNamesOf(certificate.raw).at(-1) ?? null;
    return commonName !== null && matchesName(commonName, host);
  }

  return isIP(host) === 0
    ? names.some((name) => matchesName(name, host))
    : addresses.some((address) => canonicalAddress(address) === canonicalAddress(host));
}

/**
 * Node lists them as `DNS:a, IP Address:10.0.0.1`. It quotes a name with unusual characters and
 * escapes its commas, so such a name matches no host.
 */
function alternativeNames({ subjectaltname = "" }: PeerCertificate, prefix: string): string[] {
  return subjectaltname
    .split(", ")
    .filter((entry) => entry.startsWith(prefix))
    .map((entry) => entry.slice(prefix.length));
}

/** The first `*` of a pattern stands for any text without a dot. Case does not matter. */
function matchesName(pattern: string, host: string): boolean {
  const [before = "", ...rest] = pattern.toLowerCase().split("*");
  const name = host.toLowerCase();
  if (rest.length === 0) return name === before;

  const after = rest.join("*");
  const isLongEnough = name.length >= before.length + after.length;
  const middle = name.slice(before.length, name.length - after.length);
  return isLongEnough && name.startsWith(before) && name.endsWith(after) && !middle.includes(".");
}

/** An IPv6 address can be written in many ways. */
function canonicalAddress(address: string): string {
  return isIP(address) === 6 ? new SocketAddress({ address, family: "ipv6" }).address : address;
}

/**
 * Whether a certificate is valid for a host name that resolves to this address: one of
 * `knownHosts` or, if that is allowed, the name that reverse DNS gives. Never rejects.
 */
export function fitsNameOf(
  address: string,
  certificate: PeerCertificate,
  knownHosts: readonly string[],
  { allowReverseDnsLookup }: { readonly allowReverseDnsLookup: boolean },
): Promise<boolean> {
  const { lookup, lookupService } = process.getBuiltinModule("node:dns/promises");
  const plain = withoutMapping(address);
  const resolve = (name: string) =>
    knownHosts.includes(name) ? addressesOfServer(name) : lookup(name, { all: true });

  const confirm = async (name: string): Promise<true> => {
    const addresses = hostMismatch(certificate, [name]) === undefined ? await resolve(name) : [];
    if (addresses.some((found) => withoutMapping(found.address) === plain)) return true;
    throw new Error(`The name ${name} is not in the certificate, or does not resolve to ${plain}.`);
  };

  // The first match decides, because the lookup of a server that is down may take long.
  return Promise.any(knownHosts.map(confirm))
    .catch(async () => allowReverseDnsLookup && confirm((await lookupService(plain, 0)).hostname))
    .catch(() => false);
}

/** Turns an IPv4 address that is mapped to IPv6 (`::ffff:1.2.3.4`) into `1.2.3.4`. */
function withoutMapping(host: string): string {
  return host.replace(/^::ffff:(?=\d+\.)/, "");
}
