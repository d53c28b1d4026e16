/**
 * The keys of zoo.cfg for TLS, with their defaults: which ports use it, and two equal sets of keys
 * for certificates, `ssl.*` for clients and `ssl.quorum.*` between servers. The exporter of
 * metrics has a smaller set. key-rule.ts explains the rules.
 */

import type { ClientAuth, StoreType, TlsSettings, TransportSettings } from "../settings.ts";
import { fileKey, type KeyRule, systemProperty } from "./key-rule.ts";
import {
  address,
  flag,
  integer,
  portOrNone,
  text,
  trueFalse,
  type ValueKind,
  words,
} from "./value-kinds.ts";

const DEFAULT_TLS: TlsSettings = {
  keyStoreLocation: null,
  keyStorePassword: null,
  keyStorePasswordPath: null,
  keyStoreType: null,
  trustStoreLocation: null,
  trustStorePassword: null,
  trustStorePasswordPath: null,
  trustStoreType: null,
  clientKeyStoreLocation: null,
  clientKeyStorePassword: null,
  clientKeyStorePasswordPath: null,
  clientKeyStoreType: null,
  serverTrustStoreLocation: null,
  serverTrustStorePassword: null,
  serverTrustStorePasswordPath: null,
  serverTrustStoreType: null,
  protocol: null,
  enabledProtocols: null,
  cipherSuites: null,
  clientAuth: "need",
  hostnameVerification: true,
  clientHostnameVerification: null,
  allowReverseDnsLookup: false,
  crl: false,
  crlLocation: null,
  detectionTimeoutMs: 5000,
};

export const TLS_DEFAULTS: TransportSettings = {
  secureClientPort: null,
  secureClientPortAddress: null,
  clientPortUnification: false,
  sslQuorum: false,
  portUnification: false,
  clientTls: DEFAULT_TLS,
  quorumTls: DEFAULT_TLS,
  metricsTls: DEFAULT_TLS,
};

/** The versions of TLS, oldest first. */
export const PROTOCOLS = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];

const protocol: ValueKind<string> = {
  expected: `TLS or one of ${PROTOCOLS.join(", ")}`,
  parse: (value) => (value === "TLS" || PROTOCOLS.includes(value) ? value : undefined),
};

const protocols: ValueKind<readonly string[]> = {
  expected: `a comma separated list of ${PROTOCOLS.join(", ")}`,
  parse: (value) => {
    const list = value.split(",").map((name) => name.trim());
    return list.every((name) => PROTOCOLS.includes(name)) ? list : undefined;
  },
};

const names: ValueKind<readonly string[]> = {
  expected: "a comma separated list of cipher suites",
  parse: (value) => value.split(",").map((name) => name.trim()),
};

const storeType = words<StoreType>("PEM, PKCS12 or JKS", {
  pem: "PEM",
  pkcs12: "PKCS12",
  jks: "JKS",
});

const clientAuth = words<ClientAuth>("none, want or need", {
  none: "none",
  want: "want",
  need: "need",
});

const file = text("a file");

const password: ValueKind<string> = {
  ...text("a password"),
  isSecret: true,
  parse: (value) => value,
};

/** Which of the sets of TLS settings a key belongs to. */
type Side = "clientTls" | "quorumTls" | "metricsTls";

/**
 * The rule for one field of `TlsSettings`. A wrong value stops the start, because the default may
 * protect less than the operator asked for.
 */
function tlsField<F extends keyof TlsSettings>(
  side: Side,
  field: F,
  kind: ValueKind<NonNullable<TlsSettings[F]>>,
): KeyRule {
  return {
    field: side,
    tlsField: field,
    expected: kind.expected,
    isSystemProperty: side !== "metricsTls",
    isSecret: kind.isSecret === true,
    apply: (settings, value) => {
      // Templates write empty values for what is not set.
      const parsed = value === "" ? TLS_DEFAULTS[side][field] : kind.parse(value);
      if (parsed === undefined) return "wrong";

      settings[side] = { ...settings[side], [field]: parsed };
      return "accepted";
    },
  };
}

/** The keys that exist with every prefix. */
function contextKeys(side: Side) {
  return {
    "keyStore.location": tlsField(side, "keyStoreLocation", file),
    "keyStore.password": tlsField(side, "keyStorePassword", password),
    "keyStore.passwordPath": tlsField(side, "keyStorePasswordPath", file),
    "keyStore.type": tlsField(side, "keyStoreType", storeType),
    "trustStore.location": tlsField(side, "trustStoreLocation", file),
    "trustStore.password": tlsField(side, "trustStorePassword", password),
    "trustStore.passwordPath": tlsField(side, "trustStorePasswordPath", file),
    "trustStore.type": tlsField(side, "trustStoreType", storeType),
    enabledProtocols: tlsField(side, "enabledProtocols", protocols),
    ciphersuites: tlsField(side, "cipherSuites", names),
  };
}

/** The keys that exist for clients and between servers. */
function tlsKeys(side: Side) {
  return {
    ...contextKeys(side),
    "client.keyStore.location": tlsField(side, "clientKeyStoreLocation", file),
    "client.keyStore.password": tlsField(side, "clientKeyStorePassword", password),
    "client.keyStore.passwordPath": tlsField(side, "clientKeyStorePasswordPath", file),
    "client.keyStore.type": tlsField(side, "clientKeyStoreType", storeType),
    "server.trustStore.location": tlsField(side, "serverTrustStoreLocation", file),
    "server.trustStore.password": tlsField(side, "serverTrustStorePassword", password),
    "server.trustStore.passwordPath": tlsField(side, "serverTrustStorePasswordPath", file),
    "server.trustStore.type": tlsField(side, "serverTrustStoreType", storeType),
    protocol: tlsField(side, "protocol", protocol),
    clientAuth: tlsField(side, "clientAuth", clientAuth),
    hostnameVerification: tlsField(side, "hostnameVerification", trueFalse),
    clientHostnameVerification: tlsField(side, "clientHostnameVerification", trueFalse),
    allowReverseDnsLookup: tlsField(side, "allowReverseDnsLookup", trueFalse),
    crl: tlsField(side, "crl", trueFalse),
    handshakeDetectionTimeoutMillis: tlsField(side, "detectionTimeoutMs", integer(1, "ms")),
  };
}

function withPrefix<Prefix extends string, Name extends string>(
  prefix: Prefix,
  rules: Record<Name, KeyRule>,
): Record<`${Prefix}${Name}`, KeyRule> {
  const entries = Object.entries(rules).map(([name, rule]) => [`${prefix}${name}`, rule]);
  return Object.fromEntries(entries);
}

export const TLS_KEYS = {
  secureClientPort: fileKey("secureClientPort", portOrNone),
  secureClientPortAddress: fileKey("secureClientPortAddress", address),
  "client.portUnification": systemProperty("clientPortUnification", flag),
  sslQuorum: fileKey("sslQuorum", trueFalse),
  portUnification: fileKey("portUnification", trueFalse),
  ...withPrefix("ssl.", tlsKeys("clientTls")),
  ...withPrefix("ssl.quorum.", tlsKeys("quorumTls")),
  ...withPrefix("metricsProvider.ssl.", contextKeys("metricsTls")),
  // Apache ZooKeeper has no setting for a file with revocation lists: Java downloads them from the
  // addresses in the certificates.
  "zoetrope.ssl.crl.location": tlsField("clientTls", "crlLocation", file),
  "zoetrope.ssl.quorum.crl.location": tlsField("quorumTls", "crlLocation", file),
} satisfies Record<string, KeyRule>;
