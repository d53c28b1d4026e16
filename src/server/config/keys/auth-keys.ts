/** Settings for client authentication. */
import type { HashAlgorithm } from "../../../common/io/cryptography.ts";
import type { AuthSettings } from "../settings.ts";
import { type NameRules, parseNameRules } from "./auth-to-local.ts";
import { type KeyRule, key, strict } from "./key-rule.ts";
import { digest, flag, MEANS_OFF, text, trueFalse, type ValueKind, words } from "./value-kinds.ts";

export const AUTH_DEFAULTS: AuthSettings = {
  digestLogins: true,
  digestAlgorithm: "sha1",
  superDigest: null,
  ensembleNames: null,
  authModules: [],
  x509SuperUser: null,
  enforceAuth: false,
  enforceAuthSchemes: [],
  sessionRequireClientSaslAuth: false,
  allowSaslFailedClients: false,
  jaasFile: null,
  saslServerSection: "Server",
  saslUsersFile: null,
  sessionSecretFile: null,
  saslSuperUsers: [],
  saslSuperPassword: null,
  krb5File: null,
  kerberosNameRules: null,
  kerberosRemovesHost: false,
  kerberosRemovesRealm: false,
  quorumAuthEnabled: false,
  quorumLearnerRequiresSasl: false,
  quorumServerRequiresSasl: false,
  quorumLearnerSection: "QuorumLearner",
  quorumServerSection: "QuorumServer",
};

/** Hash algorithms by their Java names. */
const algorithm: ValueKind<HashAlgorithm> = words(
  "MD5, SHA1, SHA-224, SHA-256, SHA-384, SHA-512 or SHA3-256, -384, -512",
  {
    md5: "md5",
    sha: "sha1",
    sha1: "sha1",
    "sha-1": "sha1",
    "sha-224": "sha224",
    "sha-256": "sha256",
    "sha-384": "sha384",
    "sha-512": "sha512",
    "sha3-256": "sha3-256",
    "sha3-384": "sha3-384",
    "sha3-512": "sha3-512",
  },
);

const names: ValueKind<readonly string[]> = {
  expected: "a comma separated list of names",
  parse: (value) => value.split(",").map((name) => name.trim()),
};

/** A further `=` before it tells Java to read no other file. */
const fileOrUrl: ValueKind<string> = {
  expected: "a file, or a file: URL",
  parse: (value) => {
    const file = value.replace(/^=/, "");
    if (!/^[a-z]{2,}:/.test(file)) return file === "" ? undefined : file;
    const path = /^file:(?:\/\/(?:localhost)?(?=\/))?(.+)$/.exec(file)?.[1];
    return path?.replace(/(%[0-7][0-9a-f])+/gi, decodeURIComponent);
  },
};

const nameRules: ValueKind<NameRules | null> = {
  expected: "rules like RULE:[2:$1](zk.*)s/zk/admin/ and DEFAULT",
  parse: (value) => parseNameRules(value) ?? undefined,
};

export const AUTH_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["DigestAuthenticationProvider.enabled", key("digestLogins", flag, true)],
  ["DigestAuthenticationProvider.digestAlg", strict(key("digestAlgorithm", algorithm, true))],
  ["DigestAuthenticationProvider.superDigest", key("superDigest", digest, true)],
  ["ensembleAuthName", key("ensembleNames", names, true)],
  [
    "X509AuthenticationProvider.superUser",
    key("x509SuperUser", text("the subject of a certificate"), true),
  ],
  ["enforce.auth.enabled", strict(key("enforceAuth", flag, true), MEANS_OFF)],
  ["enforce.auth.schemes", strict(key("enforceAuthSchemes", names, true))],
  [
    "sessionRequireClientSASLAuth",
    strict(key("sessionRequireClientSaslAuth", flag, true), MEANS_OFF),
  ],
  ["allowSaslFailedClients", key("allowSaslFailedClients", flag, true)],
  ["java.security.auth.login.config", strict(key("jaasFile", fileOrUrl))],
  ["sasl.serverconfig", key("saslServerSection", text("a section of the JAAS file"), true)],
  [
    "SASLAuthenticationProvider.superPassword",
    key("saslSuperPassword", { ...text("a password"), secret: true }, true),
  ],
  // Not a key of Apache ZooKeeper, hence the prefix.
  ["zoetrope.sasl.users", key("saslUsersFile", text("a file with lines user=password"))],
  [
    "zoetrope.sessionSecretFile",
    strict(key("sessionSecretFile", text("a file with a secret"), true)),
  ],
  ["java.security.krb5.conf", key("krb5File", text("a file"))],
  ["security.auth_to_local", strict(key("kerberosNameRules", nameRules, true))],
  ["kerberos.removeHostFromPrincipal", key("kerberosRemovesHost", flag, true)],
  ["kerberos.removeRealmFromPrincipal", key("kerberosRemovesRealm", flag, true)],
  ["quorum.auth.enableSasl", key("quorumAuthEnabled", trueFalse)],
  ["quorum.auth.learnerRequireSasl", key("quorumLearnerRequiresSasl", trueFalse)],
  ["quorum.auth.serverRequireSasl", key("quorumServerRequiresSasl", trueFalse)],
  [
    "quorum.auth.learner.saslLoginContext",
    key("quorumLearnerSection", text("a section of the JAAS file")),
  ],
  [
    "quorum.auth.server.saslLoginContext",
    key("quorumServerSection", text("a section of the JAAS file")),
  ],
];

const PROVIDERS = "org.apache.zookeeper.server.auth.";
const ENSEMBLE_PROVIDER = `${PROVIDERS}EnsembleAuthenticationProvider`;
const KNOWN_PROVIDERS = ["SASL", "X509", "Digest", "IP", "Ensemble"].map(
  (name) => `${name}AuthenticationProvider`,
);

/** `authProvider.<anything>`: all schemes except "ensemble" are available without it. */
const authProvider: KeyRule = {
  field: "saslSuperUsers",
  expected:
    `one of ${KNOWN_PROVIDERS.map((name) => PROVIDERS + name).join(", ")}, ` +
    `or a JavaScript module (.js, .mjs, .cjs; see the guide "Secure"): ` +
    "other classes cannot be loaded, because there is no Java here",
  property: true,
  secret: false,
  apply(settings, value) {
    if (/\.[cm]?js$/.test(value)) {
      settings.authModules = [...new Set([...settings.authModules, value])];
      return "taken";
    }
    if (value === ENSEMBLE_PROVIDER) settings.ensembleNames ??= [];
    return value.startsWith(PROVIDERS) && KNOWN_PROVIDERS.includes(value.slice(PROVIDERS.length))
      ? "taken"
      : "wrong";
  },
};

/** `superUser` and `superUser.<anything>`. */
const superUser: KeyRule = {
  field: "saslSuperUsers",
  expected: "a SASL user",
  property: true,
  secret: false,
  apply(settings, value) {
    settings.saslSuperUsers = [...settings.saslSuperUsers, value];
    return "taken";
  },
};

/** Keys that can occur several times. */
export function repeatableAuthRule(name: string): KeyRule | undefined {
  const key = name.replace(/^zookeeper\./, "");
  if (key.startsWith("authProvider.")) return authProvider;
  return key === "superUser" || key.startsWith("superUser.") ? superUser : undefined;
}
