/**
 * The table of all keys of zoo.cfg, and their defaults. Each entry names the field of `Settings`
 * that the key sets, and the kind of its value. A `fileKey` can only be set in the file, and a
 * `systemProperty` also with `-D`. Keys that Apache ZooKeeper lacks begin with `zoetrope.`.
 */
import type { Settings } from "../settings.ts";
import { ADMIN_DEFAULTS, ADMIN_KEYS, AUDIT_DEFAULTS, AUDIT_KEYS } from "./admin-keys.ts";
import { AUTH_DEFAULTS, AUTH_KEYS, repeatableAuthRule } from "./auth-keys.ts";
import { fileKey, type KeyRule, systemProperty } from "./key-rule.ts";
import { BUDGET_DEFAULTS, BUDGET_KEYS, LIMIT_DEFAULTS, LIMIT_KEYS } from "./limit-keys.ts";
import { TLS_DEFAULTS, TLS_KEYS } from "./tls-keys.ts";
import {
  address,
  bytes,
  flag,
  integer,
  integerFrom,
  integerOrDefault,
  integerOrZero,
  interval,
  kibibytes,
  long,
  portOrNone,
  text,
  trueFalse,
  wordList,
  words,
  yesNo,
} from "./value-kinds.ts";

/** The settings of an empty zoo.cfg. */
export const DEFAULTS: Settings = {
  ...AUTH_DEFAULTS,
  ...TLS_DEFAULTS,
  ...BUDGET_DEFAULTS,
  tickTimeMs: 3000,
  initLimitTicks: null,
  syncLimitTicks: null,
  connectToLearnerMasterLimitTicks: null,
  dataDir: null,
  dataLogDir: null,
  dynamicConfigFile: null,
  clientPort: null,
  clientPortAddress: null,
  clientPortListenBacklog: -1,
  configuredPeerType: null,
  configuredMinSessionTimeoutMs: null,
  configuredMaxSessionTimeoutMs: null,
  electionAlg: 3,
  electionPortBindRetry: 3,
  cnxTimeoutMs: 5000,
  suspectAfterMs: 2000,
  quorumListenOnAllIps: false,
  multiAddressEnabled: false,
  observerMasterPort: null,
  observerElectionDelayMs: 0,
  observerReconnectDelayMs: 0,
  addressCheckEnabled: true,
  addressCheckTimeoutMs: 1000,
  standaloneEnabled: true,
  reconfigEnabled: false,
  readOnlyModeEnabled: false,
  localSessionsEnabled: false,
  localSessionsUpgradingEnabled: false,
  leaderServes: true,
  syncEnabled: true,
  snapCount: null,
  snapshotCompression: "none",
  preAllocSizeBytes: 65_536 * 1024,
  scrubIntervalMs: 3_600_000,
  commitLogCount: 500,
  forceSync: true,
  fsyncWarningThresholdMs: 1000,
  configuredSnapRetainCount: 3,
  autoCreate: true,
  createsDirectories: true,
  trustEmptySnapshot: false,
  purgeIntervalMs: 0,
  fourLetterWordWhitelist: ["srvr"],
  ...LIMIT_DEFAULTS,
  juteMaxBuffer: 0xfffff,
  juteMaxBufferExtra: null,
  enforceQuota: false,
  extendedTypesEnabled: false,
  keeperExtensions: false,
  digestEnabled: true,
  skipAcl: false,
  containerCheckIntervalMs: 60_000,
  containersPerMinute: 10_000,
  unusedContainerMs: 0,
  ...ADMIN_DEFAULTS,
  ...AUDIT_DEFAULTS,
  traceFile: null,
  recordingDir: null,
};

/** The rule for each key with a fixed name, unlike `server.N` or `authProvider.*`. */
export const KEYS = {
  ...AUTH_KEYS,
  ...TLS_KEYS,
  ...BUDGET_KEYS,
  tickTime: fileKey("tickTimeMs", integer(1, "ms")),
  initLimit: fileKey("initLimitTicks", integer(1, "ticks")),
  syncLimit: fileKey("syncLimitTicks", integer(1, "ticks")),
  connectToLearnerMasterLimit: fileKey("connectToLearnerMasterLimitTicks", integer(1, "ticks")),
  dataDir: fileKey("dataDir", text("a directory")),
  dataLogDir: fileKey("dataLogDir", text("a directory")),
  dynamicConfigFile: fileKey("dynamicConfigFile", text("a file with the server.N lines")),
  clientPort: fileKey("clientPort", portOrNone),
  clientPortAddress: fileKey("clientPortAddress", address),
  clientPortListenBacklog: fileKey("clientPortListenBacklog", integerFrom(-1, "")),
  peerType: fileKey(
    "configuredPeerType",
    words("participant or observer", { participant: "participant", observer: "observer" }),
  ),
  ...LIMIT_KEYS,
  minSessionTimeout: fileKey("configuredMinSessionTimeoutMs", integerOrDefault(1, "ms")),
  maxSessionTimeout: fileKey("configuredMaxSessionTimeoutMs", integerOrDefault(1, "ms")),
  electionAlg: fileKey(
    "electionAlg",
    words("3 (fast leader election), which is the only algorithm", { "3": 3 }),
  ),
  electionPortBindRetry: systemProperty("electionPortBindRetry", integer(0, "0 = for ever")),
  "zoetrope.suspectAfter": fileKey("suspectAfterMs", integerOrZero(50, "ms")),
  cnxTimeout: systemProperty("cnxTimeoutMs", integer(1, "ms")),
  observerMasterPort: fileKey("observerMasterPort", portOrNone),
  "observer.election.DelayMs": systemProperty("observerElectionDelayMs", integerFrom(0, "ms")),
  "observer.reconnectDelayMs": systemProperty("observerReconnectDelayMs", integerFrom(0, "ms")),
  "multiAddress.enabled": systemProperty("multiAddressEnabled", trueFalse),
  "multiAddress.reachabilityCheckEnabled": systemProperty("addressCheckEnabled", trueFalse),
  "multiAddress.reachabilityCheckTimeoutMs": systemProperty(
    "addressCheckTimeoutMs",
    integer(1, "ms"),
  ),
  quorumListenOnAllIPs: fileKey("quorumListenOnAllIps", trueFalse),
  standaloneEnabled: fileKey("standaloneEnabled", trueFalse),
  reconfigEnabled: fileKey("reconfigEnabled", trueFalse),
  "readonlymode.enabled": systemProperty("readOnlyModeEnabled", flag),
  localSessionsEnabled: fileKey("localSessionsEnabled", trueFalse),
  localSessionsUpgradingEnabled: fileKey("localSessionsUpgradingEnabled", trueFalse),
  leaderServes: systemProperty("leaderServes", yesNo),
  syncEnabled: fileKey("syncEnabled", trueFalse),
  "observer.syncEnabled": systemProperty("syncEnabled", flag),
  snapCount: systemProperty("snapCount", integerFrom(2, "transactions")),
  "snapshot.compression.method": systemProperty(
    "snapshotCompression",
    words("gz, snappy or nothing", { "": "none", gz: "gzip", snappy: "snappy" }),
  ),
  preAllocSize: systemProperty("preAllocSizeBytes", kibibytes),
  "zoetrope.scrubInterval": fileKey("scrubIntervalMs", integer(0, "ms")),
  commitLogCount: systemProperty("commitLogCount", integer(1, "transactions")),
  forceSync: systemProperty("forceSync", yesNo),
  "fsync.warningthresholdms": systemProperty("fsyncWarningThresholdMs", long(1, "ms")),
  "autopurge.snapRetainCount": fileKey("configuredSnapRetainCount", integerFrom(0, "snapshots")),
  "db.autocreate": systemProperty("autoCreate", flag),
  "datadir.autocreate": systemProperty("createsDirectories", flag),
  "snapshot.trust.empty": systemProperty("trustEmptySnapshot", flag),
  "autopurge.purgeInterval": fileKey("purgeIntervalMs", interval),
  "4lw.commands.whitelist": systemProperty("fourLetterWordWhitelist", wordList),
  "jute.maxbuffer": systemProperty("juteMaxBuffer", bytes),
  "jute.maxbuffer.extrasize": systemProperty("juteMaxBufferExtra", integerFrom(0, "bytes")),
  enforceQuota: systemProperty("enforceQuota", flag),
  extendedTypesEnabled: systemProperty("extendedTypesEnabled", flag),
  "zoetrope.keeperExtensions": fileKey("keeperExtensions", flag),
  "digest.enabled": systemProperty("digestEnabled", flag),
  skipACL: systemProperty("skipAcl", yesNo),
  "znode.container.checkIntervalMs": systemProperty("containerCheckIntervalMs", integer(1, "ms")),
  "znode.container.maxPerMinute": systemProperty("containersPerMinute", integer(1, "nodes")),
  "znode.container.maxNeverUsedIntervalMs": systemProperty(
    "unusedContainerMs",
    long(0, "ms, 0 = never"),
  ),
  ...ADMIN_KEYS,
  ...AUDIT_KEYS,
  "zoetrope.traceFile": fileKey("traceFile", text("a file")),
  "zoetrope.recordingDir": fileKey("recordingDir", text("a directory")),
} satisfies Record<string, KeyRule>;

/** All keys with a fixed name. */
export const KEY_NAMES: readonly string[] = Object.keys(KEYS);

const RULES: ReadonlyMap<string, KeyRule> = new Map(Object.entries(KEYS));

const PREFIX = "zookeeper.";

/** The rule for a key; undefined if it is unknown. A system property may have Java's prefix. */
export function ruleFor(name: string): KeyRule | undefined {
  const rule = RULES.get(name) ?? repeatableAuthRule(name);
  if (rule !== undefined || !name.startsWith(PREFIX)) return rule;

  const unprefixed = RULES.get(name.slice(PREFIX.length));
  return unprefixed?.isSystemProperty === true ? unprefixed : undefined;
}

/** Keys of Apache ZooKeeper that have no effect here. A final `*` stands for any rest. */
const APACHE_ONLY_KEYS = [
  "ssl.*",
  "sslQuorumReloadCertFiles",
  "client.certReload",
  "fips-mode",
  "requestStale*",
  "quorum.auth.kerberos.*",
  "quorum.cnxn.*",
  "oraclePath",
  "metricsProvider.*",
  "snapshot.*",
  "snapSizeLimitInKb",
  "txnLogSizeLimitInKb",
  "fastleader.*",
  "nio.*",
  "netty.*",
  "maxResponseCacheSize",
  "maxGetChildrenResponseCacheSize",
  "serverCnxnFactory",
  "request_throttle*",
  "largeRequest*",
  "maxBatchSize",
  "flushDelay",
  "learner.*",
  "leader.*",
  "observer.*",
  "observerMaster.*",
  "jmx.*",
  "log.dir",
  "log.file",
  "log.threshold",
  "root.logger",
  "tcpKeepAlive",
  "watchManagerName",
  "digest.*",
  "minSessionTimeout",
  "kerberos.*",
  "sasl*",
  "DigestAuthenticationProvider.digestAlg",
  "preserveEphemerals*",
  "commitProcessor*",
  "closeSessionTxn.enabled",
  "maxCommitsInBatch*",
  "maxWriteQueuePollTime",
  "maxInProcessingDeadWatchers",
  "watcherClean*",
  "bitHashCacheSize",
  "request_stale_*",
  "enableEagerACLCheck",
  "follower.*",
  "forward_learner_*",
  "messageTracker.*",
  "pathStats.*",
  "snapshotSizeFactor",
  "forceSnapshotSync",
  "quorumCnxnTimeoutMs",
  "clientTcpKeepAlive",
  "clientCnxnSocket",
  "client.secure",
  "hostProvider.*",
  "shuffleDnsResponse",
  "IPAuthenticationProvider.*",
  "admin.httpVersion",
  "emulate353TTLNodes",
  "serializeLastProcessedZxid*",
];

/** For a key without a rule: whether Apache ZooKeeper knows it, so that it is not a misspelling. */
export function isApacheOnly(name: string): boolean {
  const key = name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name;
  return APACHE_ONLY_KEYS.some((pattern) =>
    pattern.endsWith("*") ? key.startsWith(pattern.slice(0, -1)) : key === pattern,
  );
}
