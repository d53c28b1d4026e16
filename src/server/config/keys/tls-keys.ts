/** Settings for encrypted connections: `ssl.*` for clients, `ssl.quorum.*` between servers, and which ports use TLS. */
import type { KeyRule } from "./key-rule.ts";
import { key } from "./key-rule.ts";
import { address, flag, integer, portOrNone, text, trueFalse, type ValueKind, words } from "./value-kinds.ts";

export type StoreType = "PEM" | "PKCS12" | "JKS";
export type ClientAuth = "none" | "want" | "need";

/** Certificates and rules, either for clients or between servers. */
export interface TlsSettings {
  readonly keyStoreLocation: string | null;
  readonly keyStorePassword: string | null;
  /** File with the password; it has precedence over `keyStorePassword`. */
  readonly keyStorePasswordPath: string | null;
  /** null: detected from the file's name or content. */
  readonly keyStoreType: StoreType | null;
  readonly trustStoreLocation: string | null;
  readonly trustStorePassword: string | null;
  readonly trustStorePasswordPath: string | null;
  readonly trustStoreType: StoreType | null;
  /** Used if `enabledProtocols` is null; null: TLSv1.2 and TLSv1.3. */
  readonly protocol: string | null;
  readonly enabledProtocols: readonly string[] | null;
  /** JSSE or OpenSSL names; null: Node's default. */
  readonly cipherSuites: readonly string[] | null;
  readonly clientAuth: ClientAuth;
  /** Whether the connecting side checks that the certificate belongs to the host it connected to. */
  readonly hostnameVerification: boolean;
  /** Whether the accepting side checks it as well; null: only between servers. */
  readonly clientHostnameVerification: boolean | null;
  /** Whether the accepting side may ask DNS for that check; otherwise the certificate must name the peer's address. */
  readonly allowReverseDnsLookup: boolean;
  /** Whether to check certificates against the revocation lists in the trust store's file and in `crlLocation`. */
  readonly crl: boolean;
  readonly crlLocation: string | null;
  /** Time in ms that a port for both TLS and plain connections waits for the first bytes. */
  readonly detectionTimeoutMs: number;
}

export interface TransportSettings {
  /** null: there is no separate port for TLS. */
  readonly secureClientPort: number | null;
  readonly secureClientPortAddress: string | null;
  /** Whether `clientPort` accepts both TLS and plain connections. */
  readonly clientPortUnification: boolean;
  /** Whether servers connect to each other with TLS. They accept nothing else unless `portUnification` is set. */
  readonly sslQuorum: boolean;
  /** Whether the ports between servers accept both TLS and plain connections. */
  readonly portUnification: boolean;
  readonly clientTls: TlsSettings;
  readonly quorumTls: TlsSettings;
}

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
const storeType = words<StoreType>("PEM, PKCS12 or JKS", { pem: "PEM", pkcs12: "PKCS12", jks: "JKS" });
const clientAuth = words<ClientAuth>("none, want or need", { none: "none", want: "want", need: "need" });
const file = text("a file");
const password: ValueKind<string> = { ...text("a password"), secret: true, parse: (value) => value };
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
      const parsed = kind.parse(value);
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
  // Apache ZooKeeper has no setting for a file with revocation lists: Java downloads them from the addresses in the
  // certificates.
  ["zoetrope.ssl.crl.location", member("clientTls", "crlLocation", file)],
  ["zoetrope.ssl.quorum.crl.location", member("quorumTls", "crlLocation", file)],
];
