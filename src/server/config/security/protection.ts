/**
 * Checks the security settings against each other. The aim is that a server never runs with less
 * protection than its operator asked for: such a server refuses to start, or warns if the settings
 * may be one step of a rolling change.
 */
import { ConfigError, type Place } from "../config-error.ts";
import type { ServerSpec } from "../ensemble/server-address.ts";
import { KEY_NAMES } from "../keys/config-keys.ts";
import { similarKey } from "../keys/similar-key.ts";
import { MEANS_OFF } from "../keys/value-kinds.ts";
import type { Settings, TlsSettings } from "../settings.ts";
import type { SaslLogins } from "./sasl-logins.ts";

/** Makes the error for a key that should be set. */
type Missing = (key: string, expected: string) => ConfigError;

/** The settings, with the lines of all members. */
type SettingsWithMembers = Settings & { readonly servers: readonly ServerSpec[] };

const KEY_STORE = "a file with the server's certificate and private key (PEM, PKCS#12 or JKS)";

/** @throws ConfigError if a port would refuse every client, or would not protect anything */
export function checkTransports(
  settings: Settings,
  missing: Missing,
  warn: (warning: string) => void,
): void {
  const { sslQuorum, portUnification, quorumTls } = settings;
  checkClientTls(settings, warn);

  if (sslQuorum || portUnification) {
    const why = sslQuorum ? "sslQuorum" : "portUnification";
    if (quorumTls.keyStoreLocation === null) {
      throw missing("ssl.quorum.keyStore.location", `${KEY_STORE}, because ${why} is set`);
    }
    if (quorumTls.trustStoreLocation === null) {
      throw missing(
        "ssl.quorum.trustStore.location",
        "a file with the CA certificates that sign the servers' " +
          `certificates, because ${why} is set`,
      );
    }
    if (quorumTls.clientAuth !== "need") {
      warn(
        `with ssl.quorum.clientAuth=${quorumTls.clientAuth}, anybody who can reach the ports ` +
          "between servers can act as a server without a certificate, and read all data. " +
          "Restrict these ports with a firewall or quorum.auth.serverRequireSasl=true.",
      );
    }
  }

  checkRevocation(settings, missing);
  if (settings.adminEnabled && settings.adminNeedClientAuth) {
    checkAdminCertificates(settings, missing, warn);
  }
}

type ClientTlsSettings = Pick<Settings, "secureClientPort" | "clientPortUnification" | "clientTls">;

/** Whether TLS for clients is asked for, but cannot be offered. Only the plain port is served. */
export function lacksKeyStore(settings: ClientTlsSettings): boolean {
  const wantsTls = settings.secureClientPort !== null || settings.clientPortUnification;
  return wantsTls && settings.clientTls.keyStoreLocation === null;
}

/** Warns if clients with TLS would be refused. Apache ZooKeeper starts with such settings too. */
export function checkClientTls(settings: ClientTlsSettings, warn: (warning: string) => void): void {
  const { secureClientPort, clientPortUnification, clientTls } = settings;
  if (secureClientPort === null && !clientPortUnification) return;

  if (lacksKeyStore(settings)) {
    const effect =
      secureClientPort === null
        ? "client.portUnification has no effect"
        : `the secureClientPort ${secureClientPort} stays closed`;
    warn(`${effect}, and no client can use TLS. Set ssl.keyStore.location to ${KEY_STORE}.`);
    return;
  }

  if (clientTls.clientAuth !== "none" && !trustsAnyClient(clientTls)) {
    warn(
      "there is no ssl.trustStore.location, " +
        `so no client's certificate is accepted (ssl.clientAuth=${clientTls.clientAuth}).`,
    );
  }
}

function trustsAnyClient(tls: TlsSettings): boolean {
  return tls.serverTrustStoreLocation !== null || tls.trustStoreLocation !== null;
}

/** Whether clients may come with TLS, to this server or to one that a server line names. */
function hasTlsClients(settings: SettingsWithMembers): boolean {
  const { secureClientPort, clientPortUnification, servers } = settings;
  const isInServerLine = servers.some(({ secureClient }) => secureClient !== undefined);
  return secureClientPort !== null || clientPortUnification || isInServerLine;
}

/** @throws ConfigError if revocation lists are named but would not be checked */
export function checkRevocation({ clientTls, quorumTls }: Settings, missing: Missing): void {
  const settingsByKey = { "ssl.crl": clientTls, "ssl.quorum.crl": quorumTls };
  for (const [key, { crl, crlLocation }] of Object.entries(settingsByKey)) {
    if (crlLocation !== null && !crl) {
      throw missing(
        `${key}=true`,
        "this setting, because otherwise the revocation lists in " +
          `zoetrope.${key}.location would not be checked`,
      );
    }
  }
}

/** With `admin.needClientAuth`, the AdminServer needs a trust store, and must use HTTPS. */
function checkAdminCertificates(
  settings: Settings,
  missing: Missing,
  warn: (warning: string) => void,
): void {
  const why = "because admin.needClientAuth is set";
  if (!trustsAnyClient(settings.quorumTls)) {
    throw missing(
      "ssl.quorum.trustStore.location",
      "a file with the CA certificates that sign the certificates of the " +
        `AdminServer's clients, ${why}`,
    );
  }

  if (settings.adminForceHttps) return;
  if (!settings.adminPortUnification) {
    throw missing("admin.forceHttps=true", `this setting, ${why} and HTTP has no certificates`);
  }

  warn(
    "admin.needClientAuth protects nothing until admin.forceHttps=true is set: " +
      "admin.portUnification allows HTTP.",
  );
}

/**
 * The schemes of which a client must log in with at least one; empty if no login is required.
 * `sessionRequireClientSASLAuth` overrides the other keys. As in Apache ZooKeeper, a server that
 * requires SASL without a file of users starts, but serves nobody.
 * @param added the schemes of the operator's own providers
 * @throws ConfigError if no client could use one of the required schemes
 */
export function enforcedAuthSchemes(
  settings: SettingsWithMembers,
  { saslUsers, kerberos }: SaslLogins,
  added: readonly string[],
  missing: Missing,
  warn: (warning: string) => void,
): readonly string[] {
  const { sessionRequireClientSaslAuth, enforceAuth, enforceAuthSchemes } = settings;
  if (!sessionRequireClientSaslAuth && !enforceAuth) {
    if (enforceAuthSchemes.length > 0) {
      warn("enforce.auth.schemes has no effect until enforce.auth.enabled=true is set.");
    }
    return [];
  }

  const schemes = sessionRequireClientSaslAuth ? ["sasl"] : enforceAuthSchemes;
  if (schemes.length === 0) {
    throw missing(
      "enforce.auth.schemes",
      "the schemes that clients may authenticate with, because enforce.auth.enabled is set",
    );
  }

  const unknown = schemes.find(
    (scheme) => !["digest", "sasl", "x509", "ip", ...added].includes(scheme),
  );
  if (unknown !== undefined) {
    throw missing(
      `an authProvider for "${unknown}" in enforce.auth.schemes`,
      "such a provider, or only the built-in schemes digest, sasl, x509 and ip",
    );
  }

  if (schemes.includes("sasl") && saslUsers === null && kerberos === null) {
    const file = settings.jaasFile ?? settings.saslUsersFile;
    if (file !== null) {
      throw missing(
        `a SASL user in ${file}`,
        `one in section ${settings.saslServerSection}, because clients must authenticate with SASL`,
      );
    }
    warn(
      "clients must authenticate with SASL, but none can, " +
        "because no java.security.auth.login.config names a file with users.",
    );
  }

  if (schemes.includes("x509") && !hasTlsClients(settings)) {
    throw missing("secureClientPort", "a port for TLS, because clients must present certificates");
  }

  return schemes;
}

/** The built-in schemes by which this server can identify a client. */
export function aclSchemes(
  settings: SettingsWithMembers,
  { saslUsers, kerberos }: SaslLogins,
): readonly string[] {
  const schemes = settings.digestLogins ? ["digest", "ip"] : ["ip"];

  // With a key store, a reconfig can open a port for TLS at any time.
  const mayGetTls = settings.reconfigEnabled && settings.clientTls.keyStoreLocation !== null;
  if (hasTlsClients(settings) || mayGetTls) schemes.push("x509");

  if (saslUsers !== null || kerberos !== null) schemes.push("sasl");
  return schemes;
}

/** @throws ConfigError if audit events are meant for a class of Java */
export function checkAuditClass({ auditEnabled, auditClass }: Settings, place: Place): void {
  if (!auditEnabled || /^$|\.(Slf4j|Log4j)AuditLogger$/.test(auditClass)) return;

  const key = "audit.impl.class";
  const problem =
    `${key}=${auditClass} is not supported: that class would get no audit events. ` +
    "Remove the line, and see zoetrope.auditFile.";
  throw new ConfigError(place, key, auditClass, "no such line", problem);
}

/** A security setting of Apache ZooKeeper that is not implemented. */
interface UnsupportedKey {
  /** Whether this value asks for the protection. */
  readonly isRequested: (value: string) => boolean;
  /** What would happen if the server ignored the key. */
  readonly consequence: string;
}

const isSet = (value: string) => value !== "";
const isOn = (value: string) =>
  isSet(value) && value.toLowerCase() !== "false" && !MEANS_OFF.test(value);

const CONTEXT_IGNORED = "the Java class that it names would have no say in who is trusted";
const revokedAccepted = (crlKey: string) =>
  `revoked certificates would be accepted (${crlKey}=true checks revocation lists)`;

/** These keys stop the start. Remove an entry when its setting is implemented. */
const UNSUPPORTED: ReadonlyMap<string, UnsupportedKey> = new Map(
  Object.entries<UnsupportedKey>({
    "ssl.ocsp": { isRequested: isOn, consequence: revokedAccepted("ssl.crl") },
    "ssl.quorum.ocsp": { isRequested: isOn, consequence: revokedAccepted("ssl.quorum.crl") },
    "com.sun.net.ssl.checkRevocation": {
      isRequested: isOn,
      consequence: revokedAccepted("ssl.crl"),
    },
    "ssl.context.supplier.class": { isRequested: isSet, consequence: CONTEXT_IGNORED },
    "ssl.quorum.context.supplier.class": { isRequested: isSet, consequence: CONTEXT_IGNORED },
    "ssl.authProvider": {
      isRequested: (value) => isSet(value) && value !== "x509",
      consequence: "certificates would be verified by their signatures alone",
    },
  }),
);

/**
 * Words by which an unknown key seems to restrict access, each with what it seems to set. Keys that
 * merely tune TLS, such as `ssl.sslProvider` or a store's type and password, do not match.
 */
const PROTECTIVE_WORDS: readonly (readonly [pattern: RegExp, meaning: string])[] = [
  [/trust_?store\.?(location|path|file)?$|ca\.?(cert|file|path)s?$/i, "a trust store"],
  [/crl|ocsp|revocation|revoked/i, "a check for revoked certificates"],
  [/hostnameVerification|verify\.?(host|peer|client)/i, "a check of certificates"],
  [/(require|enforce|need).*(auth|sasl|ssl|tls|cert)/i, "a required protection"],
  [/(auth|sasl|ssl|tls).*(require|enforce)|(ssl|tls)\.quorum\.enabled?$/i, "a required protection"],
  [/client\.?auth(entication)?$|quorum.*enable\.?sasl/i, "required authentication"],
  [/^(ssl|tls)Quorum$|force\.?(https|ssl|tls)/i, "required encryption"],
  [/(ssl|tls|x509|sasl|auth|\bip).*((allow|deny|white|black)\.?list|denied)/i, "an access list"],
];

/** A key that protects with the value `false`. */
const PROTECTS_IF_OFF = /allowSaslFailedClient/i;

/** Apache ZooKeeper has or ignores these keys, and they protect nothing there either. */
const HARMLESS = /requireClientAuthScheme$|^(zookeeper\.)?(javax|jdk|com\.sun)\./;

/** The protection that this key or its nearest known key seems to ask for with this value. */
function protectionAskedBy(key: string, value: string): string | undefined {
  if (value === "" || HARMLESS.test(key)) return undefined;

  const similar = similarKey(key);
  const resembles = (pattern: RegExp) => pattern.test(key) || pattern.test(similar ?? "");
  const isOff = value.toLowerCase() === "none" || !isOn(value);

  const meaningIfOn = PROTECTIVE_WORDS.find(([pattern]) => resembles(pattern))?.[1];
  const meaningIfOff = resembles(PROTECTS_IF_OFF) ? "required authentication" : undefined;
  return isOff ? meaningIfOff : meaningIfOn;
}

/**
 * For a system property whose key takes effect only in zoo.cfg, where it is not set.
 * @throws ConfigError if it asks for a protection
 */
export function refuseMisplacedProtection(place: Place, name: string, value: string): void {
  const key = name.replace(/^zookeeper\./, "");
  const meaning = protectionAskedBy(key, value);
  if (meaning === undefined) return;

  const problem = `${name} sets ${meaning}, but has no effect as a flag. Set ${key} in zoo.cfg.`;
  throw new ConfigError(place, name, "…", "no such flag", problem);
}

/**
 * For a key that this version does not know. It may come from a newer ZooKeeper, or be misspelled.
 * @throws ConfigError if the key or its nearest known key looks like a protection, and the value
 * asks for it
 */
export function refuseUnknownProtection(place: Place, key: string, value: string): void {
  const meaning = protectionAskedBy(key, value);
  if (meaning === undefined) return;

  const similar = similarKey(key);
  const hint = similar === null ? "" : ` Did you mean ${similar}?`;
  const problem =
    `the unknown key ${key} seems to set ${meaning}, and ignoring it might admit somebody whom ` +
    `you want to keep out.${hint} Correct the line, or remove it to start without it.`;
  throw new ConfigError(place, key, "…", "no such line", problem);
}

/** What follows a key that is switched on, also with a colon or a full-width equals sign. */
const SWITCHED_ON = /^\s*[=:\uff1d\uff1a]\s*true\b/i;

/**
 * A setting can end up inside another one's key or value: after `export`, after a stray backslash
 * or a missing line break, or with a separator that Java does not know.
 * @throws ConfigError if such a setting asks for a protection
 */
export function refuseSwallowedProtection(place: Place, key: string, value: string): void {
  const isSwitchedOnIn = (text: string, name: string): boolean => {
    const [, ...rests] = text.split(name);
    return rests.some((rest) => SWITCHED_ON.test(rest));
  };

  const swallowed = [key, value]
    .filter((text) => /.true/i.test(text))
    .flatMap((text) => KEY_NAMES.filter((name) => isSwitchedOnIn(text, name)))
    .find((name) => protectionAskedBy(name, "true") !== undefined);
  if (swallowed === undefined) return;

  const problem =
    `${swallowed} has no effect, because it is read as a part of another setting. Write ` +
    `${swallowed}=true by itself, and check that the line before it does not end with a backslash.`;
  throw new ConfigError(place, swallowed, "…", "one setting on each line", problem);
}

/** @throws ConfigError if the line requests protection that is not supported */
export function refuseUnsupportedProtection(place: Place, key: string, value: string): void {
  const entry = UNSUPPORTED.get(key) ?? UNSUPPORTED.get(key.replace(/^zookeeper\./, ""));
  if (entry === undefined || !entry.isRequested(value)) return;

  const problem =
    `${key}=${value} is not supported yet, and without it ${entry.consequence}. ` +
    "Remove the line to start without it.";
  throw new ConfigError(place, key, value, "no such line", problem);
}
