/**
 * The settings of a server as zoo.cfg gives them, with one field for each key. The tables in keys/
 * say which key sets which field, and have the defaults. Most keys are those of ZooKeeper's
 * administrator's guide. The server itself uses `ServerConfig` (config.ts), in which the settings
 * that depend on each other are resolved.
 */
import type { LearnerKind } from "../../../spec/vocabulary.ts";
import type { HashAlgorithm } from "../../common/io/cryptography.ts";
import type { NameRules } from "./keys/auth-to-local.ts";

/** All settings except the members of the ensemble. Times are in ms, and sizes in bytes. */
export interface Settings
  extends AdminSettings,
    AuditSettings,
    AuthSettings,
    BudgetSettings,
    LimitSettings,
    TransportSettings {
  /** The length of a tick, which is the unit of initLimit, syncLimit and other limits. */
  readonly tickTimeMs: number;
  /**
   * How long a learner may take to connect to its leader and to synchronize. An ensemble requires
   * it, such as 10.
   */
  readonly initLimitTicks: number | null;
  /**
   * How long a leader and a synchronized learner may hear nothing from each other. An ensemble
   * requires it, such as 5.
   */
  readonly syncLimitTicks: number | null;
  /** How long a learner may take to connect; null: the same as initLimit. */
  readonly connectToLearnerMasterLimitTicks: number | null;
  /** The directory for snapshots and epoch files. It must be set. */
  readonly dataDir: string | null;
  /** The directory for the txn log; null: dataDir. */
  readonly dataLogDir: string | null;
  /** The file with the members of the ensemble, if they are not in zoo.cfg. */
  readonly dynamicConfigFile: string | null;
  /** The port for clients; null: none, unless the server's own `server.N` line has one. */
  readonly clientPort: number | null;
  /** The address on which the port for clients listens; null: all addresses. */
  readonly clientPortAddress: string | null;
  /** How many connections may wait to be accepted; -1: as many as the system allows. */
  readonly clientPortListenBacklog: number;
  /** The server's role. It is only compared with its own `server.N` line, which decides. */
  readonly configuredPeerType: LearnerKind | null;
  /** The shortest session timeout that a client gets; null: 2 ticks. */
  readonly configuredMinSessionTimeoutMs: number | null;
  /** The longest session timeout that a client gets; null: 20 ticks. */
  readonly configuredMaxSessionTimeoutMs: number | null;
  /** Always 3, which is Apache's number for fast leader election. */
  readonly electionAlg: number;
  /** How often a port for other servers is tried again if it is in use; 0: without limit. */
  readonly electionPortBindRetry: number;
  /** The time limit for connecting to another server's election port. */
  readonly cnxTimeoutMs: number;
  /**
   * The silence after which a leader is suspected (docs/design/failure-detection.md); 0: only
   * syncLimit.
   */
  readonly suspectAfterMs: number;
  /** Whether the ports for other servers listen on all addresses, not only the listed one. */
  readonly quorumListenOnAllIps: boolean;
  /** Whether server lines may have several addresses. */
  readonly multiAddressEnabled: boolean;
  /** The port on which every follower serves observers; null: observers learn from the leader. */
  readonly observerMasterPort: number | null;
  /** An observer waits for a random time up to this before it looks for a leader again. */
  readonly observerElectionDelayMs: number;
  /** An observer waits for a random time up to this before it connects. */
  readonly observerReconnectDelayMs: number;
  /** Whether to try a server's next address if one does not reply in addressCheckTimeoutMs. */
  readonly addressCheckEnabled: boolean;
  /** How long one of a server's several addresses may take to respond. */
  readonly addressCheckTimeoutMs: number;
  /** Whether a single voter runs as a standalone server; otherwise it is an ensemble of one. */
  readonly standaloneEnabled: boolean;
  /** Whether clients can change the members while the ensemble runs. */
  readonly reconfigEnabled: boolean;
  /** Whether a server without a leader serves reads to clients that accept this. */
  readonly readOnlyModeEnabled: boolean;
  /** Whether a new session is local: known only to its own server, and created without a txn. */
  readonly localSessionsEnabled: boolean;
  /** Whether a local session becomes a global one when it creates an ephemeral node. */
  readonly localSessionsUpgradingEnabled: boolean;
  /** Whether the leader accepts clients. */
  readonly leaderServes: boolean;
  /** Whether this server logs its txns; only an observer may do without. */
  readonly syncEnabled: boolean;
  /** About how many txns lie between two snapshots; null: the size of the tree decides too. */
  readonly snapCount: number | null;
  /** How new snapshots are compressed. */
  readonly snapshotCompression: "none" | "gzip" | "snappy";
  /** The step by which a log file grows. */
  readonly preAllocSizeBytes: number;
  /** The pause before the scrubber reads all files again. With 0, it reads them in every round. */
  readonly scrubIntervalMs: number;
  /** How many of the last txns are kept in memory, to synchronize learners. */
  readonly commitLogCount: number;
  /** Whether the log is synced to the disk before a txn is acknowledged. */
  readonly forceSync: boolean;
  /** An fsync that takes longer causes a warning. */
  readonly fsyncWarningThresholdMs: number;
  /** How many snapshots a purge keeps, before the minimum of 3 is applied. */
  readonly configuredSnapRetainCount: number;
  /**
   * Whether a server with empty directories starts with an empty tree at zxid 0. Otherwise it does
   * so only if dataDir has a file `initialize`.
   */
  readonly autoCreate: boolean;
  /** Whether missing data directories are created. */
  readonly createsDirectories: boolean;
  /**
   * Whether logs without any snapshot are replayed onto an empty tree, as after an upgrade from
   * ZooKeeper 3.4.
   */
  readonly trustEmptySnapshot: boolean;
  /** The time between two purges of old snapshots and logs; 0: no automatic purge. */
  readonly purgeIntervalMs: number;
  /** The monitoring commands that the client port accepts; `*` stands for all. */
  readonly fourLetterWordWhitelist: readonly string[];
  /** The maximum size of a client's request, which also limits the data of a znode. */
  readonly juteMaxBuffer: number;
  /** Bytes by which a txn may exceed juteMaxBuffer; null: the same size again. */
  readonly juteMaxBufferExtra: number | null;
  /** Whether writes that exceed a hard quota are rejected. */
  readonly enforceQuota: boolean;
  /** Whether clients can create nodes with a time to live (TTL). */
  readonly extendedTypesEnabled: boolean;
  /** Whether clients can use the requests that ClickHouse Keeper adds to the protocol. */
  readonly keeperExtensions: boolean;
  /** Whether servers keep a digest of the tree, by which they notice that replicas differ. */
  readonly digestEnabled: boolean;
  /** Whether ACLs are ignored, so that every client may do everything. */
  readonly skipAcl: boolean;
  /** How often empty container nodes and expired TTL nodes are looked for. */
  readonly containerCheckIntervalMs: number;
  /** How many of these nodes are removed per minute, at most. */
  readonly containersPerMinute: number;
  /** Age at which a container that never had a child is removed; 0: never. */
  readonly unusedContainerMs: number;
  /** The file to which the steps of the server's statecharts are appended; null: no trace. */
  readonly traceFile: string | null;
  /** The directory in which the server records all its inputs, for tests; null: no recording. */
  readonly recordingDir: string | null;
  /** The internal sizes that a fault run lowers; ignored unless the server records its inputs. */
  readonly thresholds: string | null;
}

/** The settings while they are being read. */
export type MutableSettings = { -readonly [K in keyof Settings]: Settings[K] };

/** The HTTP ports: the AdminServer, and the exporter of metrics for Prometheus. */
export interface AdminSettings {
  /** Whether the AdminServer runs, which serves monitoring commands over HTTP. */
  readonly adminEnabled: boolean;
  /** The port of the AdminServer. */
  readonly adminPort: number;
  /**
   * The address on which the AdminServer listens; null: all addresses. Unless this key or
   * `admin.enableServer` is set, it is 127.0.0.1.
   */
  readonly adminAddress: string | null;
  /** Prefix of the commands' URLs, without a slash at the end. */
  readonly adminCommandUrl: string;
  /** The time after which the AdminServer closes an idle connection. */
  readonly adminIdleTimeoutMs: number;
  /** Whether the port also accepts HTTPS, with the certificates of `ssl.quorum.*`. */
  readonly adminPortUnification: boolean;
  /** Whether the port accepts only HTTPS. */
  readonly adminForceHttps: boolean;
  /** Whether HTTPS clients must show a trusted certificate. */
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
  /** The exporter's port for HTTP; -1: none; null: 7000, unless there is a port for HTTPS. */
  readonly metricsHttpPort: number | null;
  /** The exporter's port for HTTPS, which may be the same as for HTTP; -1: none. */
  readonly metricsHttpsPort: number;
  /** Whether a client of the exporter's HTTPS port must show a trusted certificate. */
  readonly metricsNeedClientAuth: boolean;
  /** Whether a client of that HTTPS port is asked for a certificate, if it needs none. */
  readonly metricsWantClientAuth: boolean;
  /** The quantiles in the metrics cover one to two windows of this length. */
  readonly quantileWindowSeconds: number;
  /** The address on which the exporter listens; null: all addresses. */
  readonly metricsHttpHost: string | null;
  /** Whether to export memory, CPU and event loop metrics of the process. */
  readonly metricsExportProcess: boolean;
}

/** The audit log, which records who changed what. */
export interface AuditSettings {
  /** Whether the server writes an audit log. */
  readonly auditEnabled: boolean;
  /** The class of Java that gets the audit events. Only Apache's own classes are accepted. */
  readonly auditClass: string;
  /** File to append to; null: the operator's log. */
  readonly auditFile: string | null;
  /** The format of the audit log. `text` is Apache's, with fields separated by tabs. */
  readonly auditFormat: "text" | "json";
}

/** How clients and other servers authenticate. */
export interface AuthSettings {
  /**
   * Whether clients can authenticate with a user name and a password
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
  /** The names by which a client may ask for this ensemble (`ensembleAuthName`); null: not set. */
  readonly ensembleNames: readonly string[] | null;
  /** JavaScript modules that `authProvider.*` names. */
  readonly authModules: readonly string[];
  /** Certificate subject of the client that bypasses all ACLs; null: none. */
  readonly x509SuperUser: string | null;
  /** Whether clients must authenticate with one of `enforceAuthSchemes`. */
  readonly enforceAuth: boolean;
  /** The authentication schemes that count for `enforceAuth`. */
  readonly enforceAuthSchemes: readonly string[];
  /** Whether clients must authenticate with SASL. This overrides `enforceAuth` and its schemes. */
  readonly sessionRequireClientSaslAuth: boolean;
  /** Whether a client whose SASL authentication failed may continue without that identity. */
  readonly allowSaslFailedClients: boolean;
  /**
   * File named by Java's `java.security.auth.login.config`: the SASL users, and this
   * server's own credentials.
   */
  readonly jaasFile: string | null;
  /** The section of the JAAS file with the client users. */
  readonly saslServerSection: string;
  /** File with a line `user=password` for each client user, instead of a JAAS file. */
  readonly saslUsersFile: string | null;
  /** File with a secret for the passwords of sessions, in place of the one that is generated. */
  readonly sessionSecretFile: string | null;
  /**
   * Whether new sessions get Apache ZooKeeper's passwords, so that they survive a rollback to it.
   * Any client can then take over any session. It has no effect with `zoetrope.sessionSecretFile`.
   */
  readonly apacheSessionPasswords: boolean;
  /** SASL users that bypass all ACLs. */
  readonly saslSuperUsers: readonly string[];
  /** Password of the SASL user "super". */
  readonly saslSuperPassword: string | null;
  /** File with the default realm; null: /etc/krb5.conf. */
  readonly krb5File: string | null;
  /** Rules for the names of Kerberos principals; null: the default ones. */
  readonly kerberosNameRules: NameRules | null;
  /** Whether the identity of `name/host@REALM` lacks `/host`. */
  readonly kerberosRemovesHost: boolean;
  /** Whether the identity of `name/host@REALM` lacks `@REALM`. */
  readonly kerberosRemovesRealm: boolean;
  /** Whether this server accepts the SASL authentication of other servers. */
  readonly quorumAuthEnabled: boolean;
  /** Whether this server authenticates when it connects to another server. */
  readonly quorumLearnerRequiresSasl: boolean;
  /** Whether this server rejects other servers that do not authenticate. */
  readonly quorumServerRequiresSasl: boolean;
  /** The section of the JAAS file with this server's own name and password. */
  readonly quorumLearnerSection: string;
  /** The section of the JAAS file with the users as which other servers may authenticate. */
  readonly quorumServerSection: string;
}

/** Limits on the memory that clients and learners can make a server use. Sizes are in bytes. */
export interface BudgetSettings {
  /**
   * Unread responses and events, unfinished requests, identities and watches of all clients.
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
   * The longest list of children, or multiRead response, that is sent to a client. A request for
   * a longer one is rejected.
   */
  readonly maxListBytes: number;
  /**
   * The paths of one session's ephemeral nodes, which its end deletes in one txn. Further ones are
   * rejected.
   */
  readonly maxEphemeralBytes: number;
  /**
   * Packets that one learner has not received yet. At the limit it is disconnected and must
   * synchronize again.
   */
  readonly learnerMemoryBytes: number;
  /** The znodes with their ACLs. At the limit, a leader rejects writes that would add to them. */
  readonly treeMemoryBytes: number;
  /** The different ACLs among them. This follows from the size of the heap, and has no key. */
  readonly aclMemoryBytes: number;
}

/** Limits on connections and requests. 0 means no limit, unless stated otherwise. */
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
  /** Requests that waited longer than this, in ms, before they could begin are rejected. */
  readonly throttledOpWaitTimeMs: number;
  /** Size in bytes above which a request counts as large; -1: none does. */
  readonly largeRequestThresholdBytes: number;
  /** Maximum total size in bytes of large requests that are being received. */
  readonly largeRequestMaxBytes: number;
  /** The most reads that one multiRead may have; 0: no limit. */
  readonly multiReadMaxOps: number;
  /** The most bytes of data and names of children that one multiRead may return; 0: no limit. */
  readonly multiReadMaxBytes: number;
}

/** New connections take tokens, which are refilled over time (BlueThrottle). */
export interface ConnectionThrottleSettings {
  /** Maximum number of tokens; 0: no throttling. */
  readonly throttleTokens: number;
  /** Number of tokens added per throttleFillTimeMs. */
  readonly throttleFillCount: number;
  /** The interval at which tokens are added. */
  readonly throttleFillTimeMs: number;
  /** Interval at which the probability of a random rejection is adapted; -1: never reject. */
  readonly throttleFreezeTimeMs: number;
  /** The step by which the probability of a random rejection rises. */
  readonly throttleDropIncrease: number;
  /** The step by which the probability of a random rejection falls. */
  readonly throttleDropDecrease: number;
  /** The probability decreases while at most this fraction of the tokens is used. */
  readonly throttleDecreaseRatio: number;
  /** Whether each kind of session takes a different number of tokens; otherwise each takes one. */
  readonly throttleWeighted: boolean;
  /** The tokens that a new global session takes, with throttleWeighted. */
  readonly globalSessionWeight: number;
  /** The tokens that a reconnection to a session takes, with throttleWeighted. */
  readonly renewSessionWeight: number;
  /** The tokens that a new local session takes, with throttleWeighted. */
  readonly localSessionWeight: number;
}

/** The format of a key store or a trust store. */
export type StoreType = "PEM" | "PKCS12" | "JKS";

/** Whether the accepting side asks for a certificate ("want"), or requires one ("need"). */
export type ClientAuth = "none" | "want" | "need";

/** Certificates and rules, either for clients or between servers. */
export interface TlsSettings {
  /** The file with this side's private key and certificate. */
  readonly keyStoreLocation: string | null;
  /** The password of the key store. */
  readonly keyStorePassword: string | null;
  /** File with the password; it has precedence over `keyStorePassword`. */
  readonly keyStorePasswordPath: string | null;
  /** The format of the key store; null: detected from the file's name or content. */
  readonly keyStoreType: StoreType | null;
  /** The file with the certificates that this side trusts. */
  readonly trustStoreLocation: string | null;
  /** The password of the trust store. */
  readonly trustStorePassword: string | null;
  /** File with the password; it has precedence over `trustStorePassword`. */
  readonly trustStorePasswordPath: string | null;
  /** The format of the trust store; null: detected from the file's name or content. */
  readonly trustStoreType: StoreType | null;
  /** The key store for outgoing connections; null: the one of `keyStoreLocation`. */
  readonly clientKeyStoreLocation: string | null;
  /** The password of the key store for outgoing connections. */
  readonly clientKeyStorePassword: string | null;
  /** File with the password; it has precedence over `clientKeyStorePassword`. */
  readonly clientKeyStorePasswordPath: string | null;
  /** The format of the key store for outgoing connections; null: detected from its content. */
  readonly clientKeyStoreType: StoreType | null;
  /** The trust store for incoming connections; null: the one of `trustStoreLocation`. */
  readonly serverTrustStoreLocation: string | null;
  /** The password of the trust store for incoming connections. */
  readonly serverTrustStorePassword: string | null;
  /** File with the password; it has precedence over `serverTrustStorePassword`. */
  readonly serverTrustStorePasswordPath: string | null;
  /** The format of the trust store for incoming connections; null: detected from its content. */
  readonly serverTrustStoreType: StoreType | null;
  /** The version of TLS, if `enabledProtocols` is null; null: TLSv1.2 and TLSv1.3. */
  readonly protocol: string | null;
  /** The versions of TLS that are allowed. */
  readonly enabledProtocols: readonly string[] | null;
  /** The allowed cipher suites, by their JSSE or OpenSSL names; null: Node's default. */
  readonly cipherSuites: readonly string[] | null;
  /** Whether the accepting side asks for a certificate (want), or requires one (need). */
  readonly clientAuth: ClientAuth;
  /**
   * Whether the connecting side checks that the certificate belongs to the host it connected to.
   */
  readonly hostnameVerification: boolean;
  /** Whether the accepting side checks the other's host name; null: only between servers. */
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
  /** A file with certificate revocation lists. */
  readonly crlLocation: string | null;
  /** Time in ms that a port for both TLS and plain connections waits for the first bytes. */
  readonly detectionTimeoutMs: number;
}

/** Which ports use TLS, and with which certificates. */
export interface TransportSettings {
  /** The port for clients with TLS; null: there is no separate port for TLS. */
  readonly secureClientPort: number | null;
  /** The address on which `secureClientPort` listens; null: all addresses. */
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
  /** `ssl.*` */
  readonly clientTls: TlsSettings;
  /** `ssl.quorum.*` */
  readonly quorumTls: TlsSettings;
  /** `metricsProvider.ssl.*`, which has keys only for stores, protocols and cipher suites. */
  readonly metricsTls: TlsSettings;
}
