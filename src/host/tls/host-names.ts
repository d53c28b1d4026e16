/**
 * Host name verification: checks that a trusted certificate belongs to the host that has shown it,
 * and not to some other holder of a certificate from the same authority.
 */
import type { PeerCertificate } from "node:tls";
import { addressesOfServer } from "../net/name-cache.ts";

/**
 * Checks that a certificate is valid for one of these host names or addresses.
 * @returns an error with the reason if it is not, like Node's `checkServerIdentity`
 */
export function hostMismatch(
  certificate: PeerCertificate,
  hosts: readonly string[],
): Error | undefined {
  const { checkServerIdentity } = process.getBuiltinModule("node:tls");
  const asked = hosts.filter((host) => host !== "").map(withoutMapping);

  // The common name counts only if there are no alternative names (RFC 2818). Node would also use
  // it if all alternative names are addresses.
  const hasAddress = certificate.subjectaltname?.includes("IP Address:") === true;
  const checked = hasAddress
    ? { ...certificate, subject: { ...certificate.subject, CN: "" } }
    : certificate;
  if (asked.some((host) => checkServerIdentity(host, checked) === undefined)) return undefined;

  const names = certificate.subjectaltname ?? `CN=${certificate.subject?.CN}`;
  return new Error(`it was made for ${names}, not for ${asked.join(" or ")}`);
}

/**
 * Whether a certificate is valid for a host name that resolves to this address: the name that
 * reverse DNS gives (as Java's InetAddress.getHostName), or one of `knownHosts`. Never rejects.
 */
export function fitsNameOf(
  address: string,
  certificate: PeerCertificate,
  knownHosts: readonly string[],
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
    .catch(async () => confirm((await lookupService(plain, 0)).hostname))
    .catch(() => false);
}

/** Turns an IPv4 address that is mapped to IPv6 (`::ffff:1.2.3.4`) into `1.2.3.4`. */
function withoutMapping(host: string): string {
  return host.replace(/^::ffff:(?=\d+\.)/, "");
}
