import { expect, test } from "vitest";
import { parseConfig } from "../config.ts";

/** The settings in the administrator's guide of ZooKeeper 3.9 that have no effect here. */
const WITHOUT_EFFECT = `
  IPAuthenticationProvider.usexforwardedfor bitHashCacheSize client.certReload clientCnxnSocket
  clientTcpKeepAlive commitProcessor.maxCommitBatchSize commitProcessor.maxReadBatchSize
  commitProcessor.numWorkerThreads enableEagerACLCheck fastleader.maxNotificationInterval
  fastleader.minNotificationInterval fips-mode flushDelay follower.skipLearnerRequestToNextProcessor
  forward_learner_requests_to_commit_processor_disabled kerberos.canonicalizeHostNames
  leader.closeSocketAsync leader.maxConcurrentDiffSyncs leader.maxConcurrentSnapSyncs
  leader.maxTimeToWaitForEpoch learner.asyncSending learner.closeSocketAsync maxBatchSize
  maxGetChildrenResponseCacheSize maxInProcessingDeadWatchers maxResponseCacheSize
  maxWriteQueuePollTime messageTracker.BufferSize messageTracker.Enabled
  metricsProvider.maxQueueSize metricsProvider.numWorkerThreads
  metricsProvider.workerShutdownTimeoutMs netty.advancedFlowControl.enabled
  netty.server.earlyDropSecureConnectionHandshakes netty.server.outstandingHandshake.limit
  nio.numSelectorThreads nio.numWorkerThreads quorumCnxnTimeoutMs request_stale_connection_check
  request_stale_latency_check request_throttle_drop_stale request_throttle_stall_time
  request_throttler.shutdownTimeout serializeLastProcessedZxid.enabled serverCnxnFactory
  snapSizeLimitInKb ssl.sslProvider sslQuorumReloadCertFiles tcpKeepAlive txnLogSizeLimitInKb
  watchManagerName watcherCleanIntervalInSeconds watcherCleanThreadsNum watcherCleanThreshold`
  .trim()
  .split(/\s+/);

const parsed = (line: string, properties: Record<string, string> = {}) =>
  parseConfig(
    `dataDir=d\nclientPort=1\n${line}`,
    "zoo.cfg",
    undefined,
    new Map(Object.entries(properties)),
  );

test("each setting without effect is reported, in the file and as a property", () => {
  for (const key of WITHOUT_EFFECT) {
    const expected = [
      expect.stringContaining(`${key} is a setting of Apache ZooKeeper that has no effect here`),
    ];
    expect(parsed(`${key}=1`).warnings).toEqual(expected);
    expect(parsed("", { [`zookeeper.${key}`]: "1" }).warnings).toEqual(expected);
  }
});

test.each([
  "zookeeper.snapCuont",
  "zookeeper.tickTime",
  "zookeeper.requireClientAuthScheme",
  "jdk.tls.disabledAlgorithms",
])("the property %s is reported", (name) =>
  expect(parsed("", { [name]: "1" }).warnings).toEqual([expect.stringContaining(name)]),
);

test.each([
  { "com.sun.net.ssl.checkRevocation": "true" },
  { "zookeeper.audit.impl.class": "my.Logger", "zookeeper.audit.enable": "true" },
])("the properties %o stop the start", (properties) =>
  expect(() => parsed("", properties as Record<string, string>)).toThrow("is not supported"),
);

test.each([
  "extendedTypesEnabled=true\nemulate353TTLNodes=true",
  "audit.impl.class=my.Logger",
  "sslQuorum=true",
  "portUnification=true",
  "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true",
])("a standalone server starts with %j, because nothing is at stake", (lines) =>
  expect(() => parseConfig(`dataDir=d\nclientPort=2181\n${lines}`, "zoo.cfg")).not.toThrow(),
);

test.each(["/a b/jaas", "file:/a%20b/jaas", "file:///a%20b/jaas", "=file://localhost/a b/jaas"])(
  "the JAAS file %s is read",
  (name) => {
    const properties = new Map([
      ["java.security.auth.login.config", name],
      ["secret", "s"],
    ]);

    // biome-ignore lint/suspicious/noTemplateCurlyInString: JAAS
    const users = ['user_a="${secret}${/}"', "user_b='${zookeeper.mine}'"];
    const jaas = `Server { a.PlainLoginModule required ${users.join(" ")}; };`;
    const { config } = parseConfig(
      "dataDir=d\nmine=m",
      "zoo.cfg",
      (file) => (file === "/a b/jaas" ? jaas : ""),
      properties,
    );

    expect([...config.saslUsers!]).toEqual([
      ["a", "s/"],
      ["b", "m"],
    ]);
  },
);
