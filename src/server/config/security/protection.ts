/** Checks combinations of security settings. */
import { ConfigError, type Place } from "../config-error.ts";
import { MEANS_OFF } from "../keys/value-kinds.ts";
import type { Settings } from "../settings.ts";
import type { SaslLogins } from "./sasl-logins.ts";

type Missing = (key: string, expected: string) => ConfigError;

/** @throws ConfigError if a port would refuse every client, or would not protect anything */
export function checkTransports(
  settings: Settings,
  missing: Missing,
  warn: (warning: string) => void,
): void {
  const {
    secureClientPort,
    clientPortUnification,
    clientTls,
    sslQuorum,
    portUnification,
    quorumTls,
  } = settings;
  const certificate = "a file with the server's certificate and private key (PEM, PKCS#12 or JKS)";
  if (secureClientPort !== null || clientPortUnification) {
    const why = secureClientPort === null ? "client.portUnification" : "secureClientPort";
    if (clientTls.keyStoreLocation === null) {
      throw missing("ssl.keyStore.location", `${certificate}, because ${why} is set`);
    }
    if (clientTls.clientAuth !== "none" && clientTls.trustStoreLocation === null) {
      warn(
        "there is no ssl.trustStore.location, " +
          `so no client's certificate is accepted (ssl.clientAuth=${clientTls.clientAuth}).`,
      );
    }
  }
  if (sslQuorum || portUnification) {
    const why = sslQuorum ? "sslQuorum" : "portUnification";
    if (quorumTls.keyStoreLocation === null) {
      throw missing("ssl.quorum.keyStore.location", `${certificate}, because ${why} is set`);
    }
    if (quorumTls.trustStoreLocation === null) {
      throw missing(
        "ssl.quorum.trustStore.location",
        `the certificates that servers are signed by, because ${why} is set`,
      );
    }
  }
  checkRevocation(settings, missing);
  if (settings.adminEnabled && settings.adminNeedClientAuth) {
    checkAdminCertificates(settings, missing, warn);
  }
}

/** @throws ConfigError if revocation lists are named but would not be checked */
export function checkRevocation({ clientTls, quorumTls }: Settings, missing: Missing): void {
  for (const [key, { crl, crlLocation }] of Object.entries({
    "ssl.crl": clientTls,
    "ssl.quorum.crl": quorumTls,
  })) {
    if (crlLocation !== null && !crl) {
      throw missing(
        `${key}=true`,
        `it, or the lists in zoetrope.${key}.location would not be checked`,
      );
    }
  }
}

function checkAdminCertificates(
  settings: Settings,
  missing: Missing,
  warn: (warning: string) => void,
): void {
  const why = "because admin.needClientAuth is set";
  if (settings.quorumTls.trustStoreLocation === null) {
    throw missing(
      "ssl.quorum.trustStore.location",
      `the certificates that the AdminServer's clients are signed by, ${why}`,
    );
  }
  if (settings.adminForceHttps) return;
  if (!settings.adminPortUnification) {
    throw missing("admin.forceHttps=true", `it, ${why} and HTTP has no certificates`);
  }
  warn(
    "admin.needClientAuth keeps nobody out until admin.forceHttps=true is set: " +
      "admin.portUnification allows HTTP.",
  );
}

/**
 * Schemes of which a client must have authenticated with at least one; empty: none.
 * `sessionRequireClientSASLAuth` overrides the others. As in Apache ZooKeeper, a server that
 * requires SASL without a file of users starts, but serves nobody.
 */
export function enforcedAuthSchemes(
  settings: Settings,
  { saslUsers, kerberos }: SaslLogins,
  added: readonly string[],
  missing: Missing,
  warn: (warning: string) => void,
): readonly string[] {
  const { sessionRequireClientSaslAuth, enforceAuth, enforceAuthSchemes } = settings;
  if (!sessionRequireClientSaslAuth && !enforceAuth) {
    if (enforceAuthSchemes.length > 0) {
      warn("enforce.auth.schemes keeps nobody out until enforce.auth.enabled=true is set.");
    }
    return [];
  }
  const schemes = sessionRequireClientSaslAuth ? ["sasl"] : enforceAuthSchemes;
  if (schemes.length === 0) {
    throw missing(
      "enforce.auth.schemes",
      "the schemes that clients may log in by, because enforce.auth.enabled is set",
    );
  }
  const unknown = schemes.find(
    (scheme) => !["digest", "sasl", "x509", "ip", ...added].includes(scheme),
  );
  if (unknown !== undefined) {
    throw missing(
      `an authProvider for "${unknown}" in enforce.auth.schemes`,
      "one, or only digest, sasl, x509 and ip",
    );
  }
  if (schemes.includes("sasl") && saslUsers === null && kerberos === null) {
    const file = settings.jaasFile ?? settings.saslUsersFile;
    if (file !== null) {
      throw missing(
        `a SASL user in ${file}`,
        `one in section ${settings.saslServerSection}, because clients have to log in by SASL`,
      );
    }
    warn(
      "clients have to log in by SASL, and none can, " +
        "because no java.security.auth.login.config names a file with users.",
    );
  }
  if (
    schemes.includes("x509") &&
    settings.secureClientPort === null &&
    !settings.clientPortUnification
  ) {
    throw missing("secureClientPort", "a port for TLS, because clients have to show certificates");
  }
  return schemes;
}

export function aclSchemes(
  settings: Settings,
  { saslUsers, kerberos }: SaslLogins,
): readonly string[] {
  const schemes = settings.digestLogins ? ["digest", "ip"] : ["ip"];
  if (settings.secureClientPort !== null || settings.clientPortUnification) schemes.push("x509");
  if (saslUsers !== null || kerberos !== null) schemes.push("sasl");
  return schemes;
}

// Security settings that are not supported yet. They stop the start, because a server must not run
// without protection that was requested. Remove a line here when its setting is implemented.

const on = (value: string) => value.toLowerCase() !== "false" && !MEANS_OFF.test(value);
const named = (value: string) => value !== "";
const CONTEXT = "the class of Java that it names would not decide who is trusted";
const METRICS =
  "anybody could read the metrics over HTTP (the AdminServer has /metrics with admin.forceHttps)";

/** By key: whether a value requests the protection, and the consequence of not having it. */
const UNSUPPORTED: ReadonlyMap<
  string,
  readonly [asked: (value: string) => boolean, without: string]
> = new Map([
  [
    "ssl.ocsp",
    [on, "revoked certificates would be accepted (ssl.crl=true checks revocation lists)"],
  ],
  ["ssl.context.supplier.class", [named, CONTEXT]],
  ["ssl.quorum.context.supplier.class", [named, CONTEXT]],
  [
    "ssl.authProvider",
    [
      (value) => named(value) && value !== "x509",
      "certificates would be judged by their signatures alone",
    ],
  ],
  [
    "ssl.quorum.ocsp",
    [on, "revoked certificates would be accepted (ssl.quorum.crl=true checks revocation lists)"],
  ],
  [
    "com.sun.net.ssl.checkRevocation",
    [on, "revoked certificates would be accepted (ssl.crl=true checks revocation lists)"],
  ],
  [
    "audit.impl.class",
    [
      (value) => named(value) && !/\.(Slf4j|Log4j)AuditLogger$/.test(value),
      "that class would get no audit events (see zoetrope.auditFile)",
    ],
  ],
  [
    "emulate353TTLNodes",
    [on, "the TTL nodes of ZooKeeper 3.5.3 would be deleted as ephemeral ones"],
  ],
  ["metricsProvider.httpsPort", [(value) => named(value) && value !== "-1", METRICS]],
  ["metricsProvider.ssl.need.client.auth", [on, METRICS]],
]);

/** @throws ConfigError if the line requests protection that is not supported */
export function refuseUnsupportedProtection(place: Place, key: string, value: string): void {
  const entry = UNSUPPORTED.get(key) ?? UNSUPPORTED.get(key.replace(/^zookeeper\./, ""));
  if (entry === undefined || !entry[0](value)) return;
  const problem =
    `${key}=${value} is not supported yet, and without it ${entry[1]}. ` +
    "Remove the line to start without it.";
  throw new ConfigError(place, key, value, "no such line", problem);
}
