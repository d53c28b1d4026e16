import type { Settings } from "../settings.ts";
import { ADMIN_DEFAULTS, ADMIN_KEYS, AUDIT_DEFAULTS, AUDIT_KEYS } from "./admin-keys.ts";
import { AUTH_DEFAULTS, AUTH_KEYS, repeatableAuthRule } from "./auth-keys.ts";
import { type KeyRule, key } from "./key-rule.ts";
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
  kibibytes,
  portOrNone,
  text,
  trueFalse,
  wordList,
  words,
  yesNo,
} from "./value-kinds.ts";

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
  peerTypeSet: null,
  minSessionTimeoutSet: null,
  maxSessionTimeoutSet: null,
  electionAlg: 3,
  electionPortBindRetry: 3,
  cnxTimeoutMs: 5000,
  suspectAfterMs: 500,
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
  commitLogCount: 500,
  forceSync: true,
  fsyncWarningThresholdMs: 1000,
  snapRetainCountSet: 3,
  autoCreate: true,
  createsDirectories: true,
  trustEmptySnapshot: false,
  purgeIntervalHours: 0,
  fourLetterWordWhitelist: ["srvr"],
  ...LIMIT_DEFAULTS,
  juteMaxBuffer: 0xfffff,
  juteMaxBufferExtra: null,
  enforceQuota: false,
  extendedTypesEnabled: false,
  digestEnabled: true,
  skipAcl: false,
  containerCheckIntervalMs: 60_000,
  containersPerMinute: 10_000,
  unusedContainerMs: 0,
  ...ADMIN_DEFAULTS,
  ...AUDIT_DEFAULTS,
  traceFile: null,
};

/** The keys as in ZooKeeper's administrator's guide. */
const KEYS: ReadonlyMap<string, KeyRule> = new Map<string, KeyRule>([
  ...AUTH_KEYS,
  ...TLS_KEYS,
  ...BUDGET_KEYS,
  ["tickTime", key("tickTimeMs", integer(1, "ms"))],
  ["initLimit", key("initLimitTicks", integer(1, "ticks"))],
  ["syncLimit", key("syncLimitTicks", integer(1, "ticks"))],
  ["connectToLearnerMasterLimit", key("connectToLearnerMasterLimitTicks", integer(1, "ticks"))],
  ["dataDir", key("dataDir", text("a directory"))],
  ["dataLogDir", key("dataLogDir", text("a directory"))],
  ["dynamicConfigFile", key("dynamicConfigFile", text("a file with the server.N lines"))],
  ["clientPort", key("clientPort", portOrNone)],
  ["clientPortAddress", key("clientPortAddress", address)],
  ["clientPortListenBacklog", key("clientPortListenBacklog", integerFrom(-1, ""))],
  [
    "peerType",
    key(
      "peerTypeSet",
      words("participant or observer", { participant: "participant", observer: "observer" }),
    ),
  ],
  ...LIMIT_KEYS,
  ["minSessionTimeout", key("minSessionTimeoutSet", integerOrDefault(1, "ms"))],
  ["maxSessionTimeout", key("maxSessionTimeoutSet", integerOrDefault(1, "ms"))],
  [
    "electionAlg",
    key("electionAlg", words("3, fast leader election, the only one there is", { "3": 3 })),
  ],
  ["electionPortBindRetry", key("electionPortBindRetry", integer(0, "0 = for ever"), true)],
  ["zoetrope.suspectAfter", key("suspectAfterMs", integerOrZero(50, "ms"))],
  ["cnxTimeout", key("cnxTimeoutMs", integer(1, "ms"), true)],
  ["observerMasterPort", key("observerMasterPort", portOrNone)],
  ["observer.election.DelayMs", key("observerElectionDelayMs", integerFrom(0, "ms"), true)],
  ["observer.reconnectDelayMs", key("observerReconnectDelayMs", integerFrom(0, "ms"), true)],
  ["multiAddress.enabled", key("multiAddressEnabled", trueFalse, true)],
  ["multiAddress.reachabilityCheckEnabled", key("addressCheckEnabled", trueFalse, true)],
  ["multiAddress.reachabilityCheckTimeoutMs", key("addressCheckTimeoutMs", integer(1, "ms"), true)],
  ["quorumListenOnAllIPs", key("quorumListenOnAllIps", trueFalse)],
  ["standaloneEnabled", key("standaloneEnabled", trueFalse)],
  ["reconfigEnabled", key("reconfigEnabled", trueFalse)],
  ["readonlymode.enabled", key("readOnlyModeEnabled", flag, true)],
  ["localSessionsEnabled", key("localSessionsEnabled", trueFalse)],
  ["localSessionsUpgradingEnabled", key("localSessionsUpgradingEnabled", trueFalse)],
  ["leaderServes", key("leaderServes", yesNo, true)],
  ["syncEnabled", key("syncEnabled", trueFalse)],
  ["observer.syncEnabled", key("syncEnabled", flag, true)],
  ["snapCount", key("snapCount", integerFrom(2, "txns"), true)],
  [
    "snapshot.compression.method",
    key(
      "snapshotCompression",
      words("gz, snappy or nothing", { "": "none", gz: "gzip", snappy: "snappy" }),
      true,
    ),
  ],
  ["preAllocSize", key("preAllocSizeBytes", kibibytes, true)],
  ["commitLogCount", key("commitLogCount", integer(1, "txns"), true)],
  ["forceSync", key("forceSync", yesNo, true)],
  ["fsync.warningthresholdms", key("fsyncWarningThresholdMs", integer(1, "ms"), true)],
  ["autopurge.snapRetainCount", key("snapRetainCountSet", integerFrom(0, "snapshots"))],
  ["db.autocreate", key("autoCreate", flag, true)],
  ["datadir.autocreate", key("createsDirectories", flag, true)],
  ["snapshot.trust.empty", key("trustEmptySnapshot", flag, true)],
  ["autopurge.purgeInterval", key("purgeIntervalHours", integerFrom(0, "hours, 0 = never"))],
  ["4lw.commands.whitelist", key("fourLetterWordWhitelist", wordList, true)],
  ["jute.maxbuffer", key("juteMaxBuffer", bytes, true)],
  ["jute.maxbuffer.extrasize", key("juteMaxBufferExtra", integerFrom(0, "bytes"), true)],
  ["enforceQuota", key("enforceQuota", flag, true)],
  ["extendedTypesEnabled", key("extendedTypesEnabled", flag, true)],
  ["digest.enabled", key("digestEnabled", flag, true)],
  ["skipACL", key("skipAcl", yesNo, true)],
  ["znode.container.checkIntervalMs", key("containerCheckIntervalMs", integer(1, "ms"), true)],
  ["znode.container.maxPerMinute", key("containersPerMinute", integer(1, "nodes"), true)],
  [
    "znode.container.maxNeverUsedIntervalMs",
    key("unusedContainerMs", integer(0, "ms, 0 = never"), true),
  ],
  ...ADMIN_KEYS,
  ...AUDIT_KEYS,
  // Not a key of Apache ZooKeeper, hence the prefix.
  ["zoetrope.traceFile", key("traceFile", text("a file"))],
]);

export const KEY_NAMES: readonly string[] = [...KEYS.keys()];

const PREFIX = "zookeeper.";

export function ruleFor(name: string): KeyRule | undefined {
  const rule = KEYS.get(name) ?? repeatableAuthRule(name);
  if (rule !== undefined || !name.startsWith(PREFIX)) return rule;
  const property = KEYS.get(name.slice(PREFIX.length));
  return property?.property === true ? property : undefined;
}

/**
 * Keys of Apache ZooKeeper that have no effect here; the warning distinguishes them from unknown
 * keys.
 */
const APACHE_ONLY =
  /^(zookeeper\.)?(ssl\.|sslQuorumReloadCertFiles$|client\.certReload$|fips-mode$|requestStale|quorum\.auth\.kerberos\.|quorum\.cnxn\.|oraclePath$|metricsProvider\.|snapshot\.|snapSizeLimitInKb$|txnLogSizeLimitInKb$|fastleader\.|nio\.|netty\.|maxResponseCacheSize$|maxGetChildrenResponseCacheSize$|serverCnxnFactory$|request_throttle|largeRequest|maxBatchSize$|flushDelay$|learner\.|leader\.|observer\.|observerMaster\.|jmx\.|tcpKeepAlive$|watchManagerName$|digest\.|minSessionTimeout$|kerberos\.|sasl|DigestAuthenticationProvider\.digestAlg$|preserveEphemerals|commitProcessor|closeSessionTxn\.enabled$|maxCommitsInBatch|maxWriteQueuePollTime$|maxInProcessingDeadWatchers$|watcherClean|bitHashCacheSize$|request_stale_|enableEagerACLCheck$|follower\.|forward_learner_|messageTracker\.|pathStats\.|snapshotSizeFactor$|forceSnapshotSync$|quorumCnxnTimeoutMs$|clientTcpKeepAlive$|clientCnxnSocket$|client\.secure$|IPAuthenticationProvider\.|admin\.httpVersion$|audit\.impl\.class$|emulate353TTLNodes$|serializeLastProcessedZxid)/;

export function isApacheOnly(name: string): boolean {
  return APACHE_ONLY.test(name);
}
