/**
 * The keys of zoo.cfg for the logins of clients and of other servers, with their defaults.
 * key-rule.ts explains the rules.
 */
import type { HashAlgorithm } from "../../../common/io/cryptography.ts";
import type { AuthSettings } from "../settings.ts";
import { type NameRules, parseNameRules } from "./auth-to-local.ts";
import { fileKey, type KeyRule, strict, systemProperty } from "./key-rule.ts";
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
  apacheSessionPasswords: false,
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

/** A path or a `file:` URL. A leading `=`, which tells Java to read no other file, is dropped. */
const fileOrUrl: ValueKind<string> = {
  expected: "a file, or a file: URL",
  parse: (value) => {
    const file = value.replace(/^=/, "");
    const isUrl = /^[a-z]{2,}:/.test(file);
    if (!isUrl) return file === "" ? undefined : file;

    const path = /^file:(?:\/\/(?:localhost)?(?=\/))?(.+)$/.exec(file)?.[1];
    return path?.replace(/(%[0-7][0-9a-f])+/gi, decodeURIComponent);
  },
};

const nameRules: ValueKind<NameRules | null> = {
  expected: "rules like RULE:[2:$1](zk.*)s/zk/admin/ and DEFAULT",
  parse: (value) => parseNameRules(value) ?? undefined,
};

export const AUTH_KEYS = {
  "DigestAuthenticationProvider.enabled": systemProperty("digestLogins", flag),
  "DigestAuthenticationProvider.digestAlg": strict(systemProperty("digestAlgorithm", algorithm)),
  "DigestAuthenticationProvider.superDigest": systemProperty("superDigest", digest),
  ensembleAuthName: systemProperty("ensembleNames", names),
  "X509AuthenticationProvider.superUser": systemProperty(
    "x509SuperUser",
    text("the subject of a certificate"),
  ),
  "enforce.auth.enabled": strict(systemProperty("enforceAuth", flag), MEANS_OFF),
  "enforce.auth.schemes": strict(systemProperty("enforceAuthSchemes", names)),
  sessionRequireClientSASLAuth: strict(
    systemProperty("sessionRequireClientSaslAuth", flag),
    MEANS_OFF,
  ),
  allowSaslFailedClients: systemProperty("allowSaslFailedClients", flag),
  "java.security.auth.login.config": strict(fileKey("jaasFile", fileOrUrl)),
  "sasl.serverconfig": systemProperty("saslServerSection", text("a section of the JAAS file")),
  "SASLAuthenticationProvider.superPassword": systemProperty("saslSuperPassword", {
    ...text("a password"),
    isSecret: true,
  }),
  "zoetrope.sasl.users": fileKey("saslUsersFile", text("a file with lines user=password")),
  "zoetrope.sessionSecretFile": strict(
    systemProperty("sessionSecretFile", text("a file with a secret")),
  ),
  "zoetrope.apacheSessionPasswords": systemProperty("apacheSessionPasswords", flag),
  "java.security.krb5.conf": fileKey("krb5File", text("a file")),
  "security.auth_to_local": strict(systemProperty("kerberosNameRules", nameRules)),
  "kerberos.removeHostFromPrincipal": systemProperty("kerberosRemovesHost", flag),
  "kerberos.removeRealmFromPrincipal": systemProperty("kerberosRemovesRealm", flag),
  "quorum.auth.enableSasl": fileKey("quorumAuthEnabled", trueFalse),
  "quorum.auth.learnerRequireSasl": fileKey("quorumLearnerRequiresSasl", trueFalse),
  "quorum.auth.serverRequireSasl": fileKey("quorumServerRequiresSasl", trueFalse),
  "quorum.auth.learner.saslLoginContext": fileKey(
    "quorumLearnerSection",
    text("a section of the JAAS file"),
  ),
  "quorum.auth.server.saslLoginContext": fileKey(
    "quorumServerSection",
    text("a section of the JAAS file"),
  ),
} satisfies Record<string, KeyRule>;

const PROVIDERS = "org.apache.zookeeper.server.auth.";
const ENSEMBLE_PROVIDER = `${PROVIDERS}EnsembleAuthenticationProvider`;
const KNOWN_PROVIDERS = ["SASL", "X509", "Digest", "IP", "Ensemble"].map(
  (name) => `${name}AuthenticationProvider`,
);

/**
 * `authProvider.<anything>` names a JavaScript module with a further login scheme, or one of
 * Apache's built-in providers. Of those, only "ensemble" has to be switched on in this way.
 */
const authProvider: KeyRule = {
  field: "authModules",
  expected:
    `one of ${KNOWN_PROVIDERS.map((name) => PROVIDERS + name).join(", ")}, ` +
    `or a JavaScript module (.js, .mjs, .cjs; see the guide "Secure"): ` +
    "other classes cannot be loaded, because there is no Java here",
  isSystemProperty: true,
  isSecret: false,
  apply(settings, value) {
    if (/\.[cm]?js$/.test(value)) {
      settings.authModules = [...new Set([...settings.authModules, value])];
      return "accepted";
    }

    if (value === ENSEMBLE_PROVIDER) settings.ensembleNames ??= [];
    const isBuiltIn =
      value.startsWith(PROVIDERS) && KNOWN_PROVIDERS.includes(value.slice(PROVIDERS.length));
    return isBuiltIn ? "accepted" : "wrong";
  },
};

/** `superUser` and `superUser.<anything>` each add a SASL user who bypasses all ACLs. */
const superUser: KeyRule = {
  field: "saslSuperUsers",
  expected: "a SASL user",
  isSystemProperty: true,
  isSecret: false,
  apply(settings, value) {
    settings.saslSuperUsers = [...settings.saslSuperUsers, value];
    return "accepted";
  },
};

/** The rule for a key that may occur several times with different suffixes, if `name` is one. */
export function repeatableAuthRule(name: string): KeyRule | undefined {
  const key = name.replace(/^zookeeper\./, "");
  if (key.startsWith("authProvider.")) return authProvider;
  return key === "superUser" || key.startsWith("superUser.") ? superUser : undefined;
}
