/**
 * Settings for encrypted connections: `ssl.*` for clients, `ssl.quorum.*` between servers, and
 * which ports use TLS.
 */

import type { ClientAuth, StoreType, TlsSettings, TransportSettings } from "../settings.ts";
import { type KeyRule, key } from "./key-rule.ts";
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
  quorumTls: { ...DEFAULT_TLS, allowReverseDnsLookup: true },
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
  secret: true,
  parse: (value) => value,
};
const yes: ValueKind<boolean> = words("true or false", { true: true, false: false });

type Side = "clientTls" | "quorumTls";

/** Makes wrong values stop the start, because their defaults would protect less than requested. */
function member<F extends keyof TlsSettings>(
  side: Side,
  field: F,
  kind: ValueKind<NonNullable<TlsSettings[F]>>,
): KeyRule {
  return {
    field: side,
    expected: kind.expected,
    property: true,
    secret: kind.secret === true,
    apply: (settings, value) => {
      // Templates write empty values for what is not set.
      const parsed = value === "" ? TLS_DEFAULTS[side][field] : kind.parse(value);
      if (parsed === undefined) return "wrong";
      settings[side] = { ...settings[side], [field]: parsed };
      return "taken";
    },
  };
}

function keysOf(side: Side, prefix: string): [string, KeyRule][] {
  const keys: readonly (readonly [string, KeyRule])[] = [
    ["keyStore.location", member(side, "keyStoreLocation", file)],
    ["keyStore.password", member(side, "keyStorePassword", password)],
    ["keyStore.passwordPath", member(side, "keyStorePasswordPath", file)],
    ["keyStore.type", member(side, "keyStoreType", storeType)],
    ["trustStore.location", member(side, "trustStoreLocation", file)],
    ["trustStore.password", member(side, "trustStorePassword", password)],
    ["trustStore.passwordPath", member(side, "trustStorePasswordPath", file)],
    ["trustStore.type", member(side, "trustStoreType", storeType)],
    ["protocol", member(side, "protocol", protocol)],
    ["enabledProtocols", member(side, "enabledProtocols", protocols)],
    ["ciphersuites", member(side, "cipherSuites", names)],
    ["clientAuth", member(side, "clientAuth", clientAuth)],
    ["hostnameVerification", member(side, "hostnameVerification", yes)],
    ["clientHostnameVerification", member(side, "clientHostnameVerification", yes)],
    ["allowReverseDnsLookup", member(side, "allowReverseDnsLookup", yes)],
    ["crl", member(side, "crl", yes)],
    ["handshakeDetectionTimeoutMillis", member(side, "detectionTimeoutMs", integer(1, "ms"))],
  ];
  return keys.map(([name, rule]) => [`${prefix}${name}`, rule]);
}

export const TLS_KEYS: readonly (readonly [string, KeyRule])[] = [
  ["secureClientPort", key("secureClientPort", portOrNone)],
  ["secureClientPortAddress", key("secureClientPortAddress", address)],
  ["client.portUnification", key("clientPortUnification", flag, true)],
  ["sslQuorum", key("sslQuorum", trueFalse)],
  ["portUnification", key("portUnification", trueFalse)],
  ...keysOf("clientTls", "ssl."),
  ...keysOf("quorumTls", "ssl.quorum."),
  // Apache ZooKeeper has no setting for a file with revocation lists: Java downloads them from the
  // addresses in the certificates.
  ["zoetrope.ssl.crl.location", member("clientTls", "crlLocation", file)],
  ["zoetrope.ssl.quorum.crl.location", member("quorumTls", "crlLocation", file)],
];
