/** The settings that zoo.cfg can give. The keys that set them, and their defaults, are in keys/. */
import type { LearnerKind } from "../../../spec/vocabulary.ts";
import type { HashAlgorithm } from "../../common/io/cryptography.ts";
import type { NameRules } from "./keys/auth-to-local.ts";

/**
 * Settings with a single key each; config.ts adds the server.N, group.N and weight.N lines. Times
 * in ms, sizes in bytes.
 */
export interface Settings
  extends AdminSettings,
    AuditSettings,
    AuthSettings,
    BudgetSettings,
    LimitSettings,
    TransportSettings {
  readonly tickTimeMs: number;
  readonly initLimitTicks: number | null;
  readonly syncLimitTicks: number | null;
  readonly connectToLearnerMasterLimitTicks: number | null;
  readonly dataDir: string | null;
  readonly dataLogDir: string | null;
  /** File with the dynamic configuration, if it is not in zoo.cfg. */
  readonly dynamicConfigFile: string | null;
  /** null: no client port is opened, unless the server's own `server.N` line has one. */
  readonly clientPort: number | null;
  /** null: all addresses. */
  readonly clientPortAddress: string | null;
  readonly clientPortListenBacklog: number;
  /** null: the role comes from its server.N line. */
  readonly peerTypeSet: LearnerKind | null;
  /** null: 2 ticks, 20 ticks. */
  readonly minSessionTimeoutSet: number | null;
  readonly maxSessionTimeoutSet: number | null;
  readonly electionAlg: number;
  readonly electionPortBindRetry: number;
  readonly cnxTimeoutMs: number;
  /**
   * The least time for which a leader is silent before it is suspected (decision 13). 0: only
   * syncLimit counts.
   */
  readonly suspectAfterMs: number;
  readonly quorumListenOnAllIps: boolean;
  /** Whether server lines may have several addresses. */
  readonly multiAddressEnabled: boolean;
  /**
   * Port on which followers serve observers, the same on all servers; null: observers learn from
   * the leader.
   */
  readonly observerMasterPort: number | null;
  /**
   * An observer waits for random times up to these before it looks for a leader again, and before
   * it connects.
   */
  readonly observerElectionDelayMs: number;
  readonly observerReconnectDelayMs: number;
  /**
   * Whether an address that does not answer within the time below is given up if the server has
   * others.
   */
  readonly addressCheckEnabled: boolean;
  readonly addressCheckTimeoutMs: number;
  readonly standaloneEnabled: boolean;
  readonly reconfigEnabled: boolean;
  readonly readOnlyModeEnabled: boolean;
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
  readonly leaderServes: boolean;
  /** Whether this server logs its txns; only an observer may do without. */
  readonly syncEnabled: boolean;
  /** null: the size of the tree decides too. */
  readonly snapCount: number | null;
  readonly snapshotCompression: "none" | "gzip" | "snappy";
  readonly preAllocSizeBytes: number;
  readonly commitLogCount: number;
  readonly forceSync: boolean;
  readonly fsyncWarningThresholdMs: number;
  readonly snapRetainCountSet: number;
  /**
   * Whether empty directories start with an empty tree at zxid 0; otherwise they do only beside a
   * file `initialize`.
   */
  readonly autoCreate: boolean;
  /** Whether missing data directories are created. */
  readonly createsDirectories: boolean;
  /**
   * Whether logs without any snapshot are replayed onto an empty tree, as after an upgrade from
   * ZooKeeper 3.4.
   */
  readonly trustEmptySnapshot: boolean;
  /** 0 = no automatic purge. */
  readonly purgeIntervalHours: number;
  readonly fourLetterWordWhitelist: readonly string[];
  readonly juteMaxBuffer: number;
  /** Bytes by which a txn may exceed juteMaxBuffer; null: the same size again. */
  readonly juteMaxBufferExtra: number | null;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly digestEnabled: boolean;
  readonly skipAcl: boolean;
  readonly containerCheckIntervalMs: number;
  readonly containersPerMinute: number;
  /** Age at which a container that never had a child is removed; 0: never. */
  readonly unusedContainerMs: number;
  /** File to which a trace for `npm run check:traces` is appended; null: no trace. */
  readonly traceFile: string | null;
}

export type MutableSettings = { -readonly [K in keyof Settings]: Settings[K] };

export interface AdminSettings {
  readonly adminEnabled: boolean;
  readonly adminPort: number;
  /** null: all addresses. */
  readonly adminAddress: string | null;
  /** Prefix of the commands' URLs, without a slash at the end. */
  readonly adminCommandUrl: string;
  readonly adminIdleTimeoutMs: number;
  /**
   * Whether the port accepts HTTPS in addition to HTTP, or alone, with the certificates of
   * `ssl.quorum.*`.
   */
  readonly adminPortUnification: boolean;
  readonly adminForceHttps: boolean;
  readonly adminNeedClientAuth: boolean;
  /** Whether `/commands/snapshot` is enabled. */
  readonly adminSnapshotEnabled: boolean;
  /** Whether `/commands/restore` is enabled. */
  readonly adminRestoreEnabled: boolean;
  /** Minimum time in ms between two restores. */
  readonly restoreIntervalMs: number;
  /**
   * Browsers that may connect as clients through the live page. "local": only those on this
   * machine.
   */
  readonly adminClients: "local" | "all" | "none";
  /**
   * URLs of the ensemble's AdminServers: their host names are accepted, and their pages may use
   * this server.
   */
  readonly adminOrigins: readonly string[];
  /**
   * Java class name, as in Apache's configurations. The name of a Prometheus provider enables the
   * exporter.
   */
  readonly metricsProviderClass: string | null;
  readonly metricsHttpPort: number;
  readonly metricsHttpHost: string | null;
  /** Whether to export memory, CPU and event loop metrics of the process. */
  readonly metricsExportProcess: boolean;
}

export interface AuditSettings {
  readonly auditEnabled: boolean;
  /** File to append to; null: the operator's log. */
  readonly auditFile: string | null;
  /** `text`: Apache's format, fields separated by tabs. */
  readonly auditFormat: "text" | "json";
}

export interface AuthSettings {
  /**
   * Whether clients can log in with a user name and a password
   * (`DigestAuthenticationProvider.enabled`).
   */
  readonly digestLogins: boolean;
  /**
   * Hash of user and password. It must be the same on all servers, because ACLs contain the result
   * (`DigestAuthenticationProvider.digestAlg`).
   */
  readonly digestAlgorithm: HashAlgorithm;
  /**
   * Ids (`user:<base64 of the hash of user:password>`) that bypass all ACLs, separated by commas;
   * null: none.
   */
  readonly superDigest: string | null;
  /** `ensembleAuthName`; null if neither it nor its provider is set. */
  readonly ensembleNames: readonly string[] | null;
  /** JavaScript modules that `authProvider.*` names. */
  readonly authModules: readonly string[];
  /** Certificate subject of the client that bypasses all ACLs; null: none. */
  readonly x509SuperUser: string | null;
  /**
   * `enforce.auth.enabled` and `enforce.auth.schemes`; ServerConfig has the resulting
   * `enforcedAuthSchemes`.
   */
  readonly enforceAuth: boolean;
  readonly enforceAuthSchemes: readonly string[];
  readonly sessionRequireClientSaslAuth: boolean;
  /** Whether a client whose SASL login failed may continue without that identity. */
  readonly allowSaslFailedClients: boolean;
  /**
   * File named by Java's `java.security.auth.login.config`: users for SASL logins, and this
   * server's own login.
   */
  readonly jaasFile: string | null;
  /** Section of that file with the client users. */
  readonly saslServerSection: string;
  /** File with a line `user=password` for each client user, instead of a JAAS file. */
  readonly saslUsersFile: string | null;
  /** File with the secret from which the passwords of sessions are derived. */
  readonly sessionSecretFile: string | null;
  /** SASL users that bypass all ACLs. */
  readonly saslSuperUsers: readonly string[];
  /** Password of the SASL user "super". */
  readonly saslSuperPassword: string | null;
  /** File with the default realm; null: /etc/krb5.conf. */
  readonly krb5File: string | null;
  /** Rules for the names of Kerberos principals; null: the default ones. */
  readonly kerberosNameRules: NameRules | null;
  /** Whether the identity of `name/host@REALM` lacks `/host` or `@REALM`. */
  readonly kerberosRemovesHost: boolean;
  readonly kerberosRemovesRealm: boolean;
  /** Whether servers log in to each other, and which side requires it. */
  readonly quorumAuthEnabled: boolean;
  readonly quorumLearnerRequiresSasl: boolean;
  readonly quorumServerRequiresSasl: boolean;
  readonly quorumLearnerSection: string;
  readonly quorumServerSection: string;
}

/** Sizes in bytes. */
export interface BudgetSettings {
  /**
   * Unread answers and events, unfinished requests, identities and watches of all clients together.
   * At the limit, the client that uses most is disconnected.
   */
  readonly clientMemoryBytes: number;
  /**
   * Watches of one connection, including their paths. A client that registers more is disconnected.
   */
  readonly watchMemoryBytes: number;
  /**
   * Number of identities that one connection can add by authenticating, with 256 bytes each on
   * average.
   */
  readonly maxIdentities: number;
  /**
   * The longest list of children, or answer to a multiRead, that is sent to a client. A request for
   * a longer one is refused.
   */
  readonly maxListBytes: number;
  /**
   * The paths of one session's ephemeral nodes, which its end deletes in one txn. Further ones are
   * refused.
   */
  readonly maxEphemeralBytes: number;
  /**
   * Packets that one learner has not received yet. At the limit it is disconnected and must
   * synchronize again.
   */
  readonly learnerMemoryBytes: number;
}

export interface LimitSettings extends ConnectionThrottleSettings {
  /** Maximum number of connections from one address. */
  readonly maxClientCnxns: number;
  /** Maximum number of connections. */
  readonly maxCnxns: number;
  /** Time in ms after which a connection without a session is closed. */
  readonly sessionlessTimeoutMs: number;
  /**
   * Above this number of requests in progress, the server stops reading from connections that have
   * some in progress.
   */
  readonly globalOutstandingLimit: number;
  /** From this number of requests in progress, the server stops reading from all connections. */
  readonly requestThrottleMaxRequests: number;
  /** Requests that waited longer than this, in ms, before they could begin are refused. */
  readonly throttledOpWaitTimeMs: number;
  /** Size in bytes above which a request counts as large; -1: none does. */
  readonly largeRequestThresholdBytes: number;
  /** Maximum total size in bytes of large requests that are being received. */
  readonly largeRequestMaxBytes: number;
}

/** New connections take tokens, which are refilled over time (BlueThrottle). */
export interface ConnectionThrottleSettings {
  /** Maximum number of tokens; 0: no throttling. */
  readonly throttleTokens: number;
  /** Number of tokens added per throttleFillTimeMs. */
  readonly throttleFillCount: number;
  readonly throttleFillTimeMs: number;
  /** Interval at which the probability of a random refusal is adapted; -1: no random refusals. */
  readonly throttleFreezeTimeMs: number;
  readonly throttleDropIncrease: number;
  readonly throttleDropDecrease: number;
  /** The probability decreases while at most this fraction of the tokens is used. */
  readonly throttleDecreaseRatio: number;
  /** Whether each kind of session takes a different number of tokens; otherwise each takes one. */
  readonly throttleWeighted: boolean;
  readonly globalSessionWeight: number;
  readonly renewSessionWeight: number;
  readonly localSessionWeight: number;
}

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
  /**
   * Whether the connecting side checks that the certificate belongs to the host it connected to.
   */
  readonly hostnameVerification: boolean;
  /** Whether the accepting side checks it as well; null: only between servers. */
  readonly clientHostnameVerification: boolean | null;
  /**
   * Whether the accepting side may ask DNS for that check; otherwise the certificate must name the
   * peer's address.
   */
  readonly allowReverseDnsLookup: boolean;
  /**
   * Whether to check certificates against the revocation lists in the trust store's file and in
   * `crlLocation`.
   */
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
  /**
   * Whether servers connect to each other with TLS. They accept nothing else unless
   * `portUnification` is set.
   */
  readonly sslQuorum: boolean;
  /** Whether the ports between servers accept both TLS and plain connections. */
  readonly portUnification: boolean;
  readonly clientTls: TlsSettings;
  readonly quorumTls: TlsSettings;
}
