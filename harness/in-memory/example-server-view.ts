/**
 * A stand-in for a server, for tests of monitoring commands. These commands read a server only
 * through its `ServerView`, and this one has constant values, so that their output can be compared
 * with fixed texts.
 */

import { makeZxid, type ServerId, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import { ConnectionCounters, ServerCounters } from "../../src/common/telemetry/counters.ts";
import type {
  ConnectionView,
  OperatedServer,
  ServerView,
  ServingMode,
} from "../../src/server/admin/view.ts";
import { parseConfig, type ServerConfig, withMyId } from "../../src/server/config/config.ts";
import type { SyncedLearnerView } from "../../src/server/replication/leader/leader-view.ts";
import { Database } from "../../src/server/tree/database.ts";
import { largestSubtrees } from "../../src/server/tree/subtree-sizes.ts";

/** The ids of the two sessions. */
const A = 0x1000012dbfc0000n as SessionId;
const B = 0x1000012dbfc0001n as SessionId;

/** Sun Nov 22 19:52:29 UTC 2026 */
const WALL_MS = Date.UTC(2026, 10, 22, 19, 52, 29);

/** The configuration of a server that runs alone. */
export const standaloneConfig = parseConfig(
  "dataDir=/data\nclientPort=21810\ntickTime=2000\n4lw.commands.whitelist=*",
  "zoo.cfg",
).config;

/** The configuration of server 1 in an ensemble of two. */
export const memberConfig = withMyId(
  parseConfig(
    "dataDir=/data\nclientPort=21821\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n" +
      "4lw.commands.whitelist=*\n" +
      "server.1=127.0.0.1:21831:21841\nserver.2=127.0.0.1:21832:21842",
    "zoo.cfg",
  ),
  "1",
).config;

/** A client's connection. Its `sessionId` is 0 before the handshake. */
function connection(
  port: number,
  sessionId: SessionId,
  fillCounters: (counters: ConnectionCounters) => void,
): { readonly view: ConnectionView; readonly counters: ConnectionCounters } {
  const counters = new ConnectionCounters(1795377139277);
  fillCounters(counters);

  const hasSession = sessionId !== 0n;
  const remote = { host: "127.0.0.1", port };
  return {
    view: {
      remote,
      sessionId,
      timeoutMs: 10_000,
      counters,
      isReading: hasSession,
      hasBacklog: false,
    },
    counters,
  };
}

const OBSERVER: SyncedLearnerView = {
  id: 2 as ServerId,
  kind: "observer",
  from: "127.0.0.1:36442",
  connectedAtMs: 3000,
  traffic: { sent: 51, received: 40, requests: 4 },
  unackedTxns: 0,
  unackedSinceMs: null,
  unsentBytes: 0,
};

/**
 * A server with three connections, two sessions, and a few watches and ephemeral znodes. With the
 * mode null, it is looking for a leader.
 */
export function exampleServer(
  mode: ServingMode | null,
  config: ServerConfig = standaloneConfig,
): OperatedServer {
  const zxid = () => (mode === "leader" ? makeZxid(1, 0x12) : (6 as Zxid));

  const counters = new ServerCounters(1000);
  Object.assign(counters, { packetsReceived: 16, packetsSent: 15 });
  for (const ms of [0, 1, 2, 7]) counters.latency.add(ms);
  for (const bytes of [89, 48]) counters.proposalSize.add(bytes);

  // The first connection is the one that sends the monitoring command.
  const asking = connection(34754, 0n as SessionId, (stats) => {
    stats.received = 1;
  });
  const busy = connection(34700, A, (stats) => {
    Object.assign(stats, { received: 11, sent: 10 });
    for (const ms of [0, 7]) stats.countReply(8, 10, 5, 1240010.5, ms);
  });
  const idle = connection(34706, B, (stats) => {
    stats.countReply(11, -2, 6, 1240023, 0);
  });
  const connections = [asking, busy, idle];

  let traceMask = 306n;
  const view: ServerView = {
    config,
    counters,
    host: {
      environment: () => [["host.name", "localhost"]],
      listDataFiles: (done) => done(),
      dataFiles: () => ({
        dataDirBytes: 1234,
        logDirBytes: 67109337,
        lastSnapshot: { zxid: makeZxid(1, 12), takenAtMs: WALL_MS },
      }),
      openFileDescriptors: () => 41,
      maxFileDescriptors: () => 1024,
      memory: () => ({ usedBytes: 90 * 2 ** 20, limitBytes: 2 ** 30 }),
    },
    treeMemory: () => ({ usedBytes: 2 ** 18, limitBytes: 384 * 2 ** 20 }),
    mode: () => mode,
    authentication: { prove: () => null, admits: () => true, enforcedSchemes: [] },
    troubles: () => [],
    lacksFiles: () => false,
    isStopping: () => false,
    damage: () => null,
    suspicion: () => ({
      isDiskStalled: false,
      hasDiskFailed: false,
      doubtsLeader: false,
      isConstrained: false,
      withoutHistory: [],
    }),
    diskIsFull: () => false,
    charts: () => [{ name: "peer", state: mode === null ? "looking" : "leading.broadcast" }],
    peerChart: () => ({
      state: mode === null ? "looking" : "leading.broadcast",
      description: mode === null ? "LOOKING: fast leader election is running." : "Serving.",
      sinceMs: 2500,
      done: false,
    }),
    chartSteps: () => ({
      written: 2000,
      lastChanges: [{ atMs: 5, chart: "recovery", from: "reading", event: "READ", to: "done" }],
      lines: [
        { atMs: 10.25, chart: "peer", from: "recovering", event: "RECOVERED", to: "looking" },
        {
          atMs: 2500,
          chart: "peer",
          from: "leading.synchronization",
          event: "NEWLEADER_ACKED",
          to: "leading.broadcast",
        },
      ],
    }),
    watchCharts: () => ({ running: [], end: () => {} }),
    messages: (after) => ({
      written: 7,
      messages:
        after >= 7
          ? []
          : [{ atMs: 2400.123, sent: true, peer: 2, name: "votes for 1", zxid: 5, count: 1 }],
    }),
    peerState: () => "leading - broadcast",
    monotonicMs: () => 6000,
    wallMs: () => WALL_MS,
    lastProcessedZxid: zxid,
    shownZxid: zxid,
    nodeCount: () => 9,
    isVisibleToAll: (path) => path === "/" || path === "/zookeeper",
    largestSubtrees: (path, maxDepth) => largestSubtrees(new Database(), path, maxDepth),
    ttlNodes: () => ({ created: 3, deleted: 1 }),
    ephemeralCount: () => 2,
    approximateDataSize: () => 60,
    digestHistory: () => [
      { zxid: 0x80 as Zxid, hi: 0, lo: 4061445261 },
      { zxid: 0x100 as Zxid, hi: 0xffffffff, lo: 0xfffffffe },
    ],
    ephemerals: () => [[A, ["/a/e", "/a/f"]]],
    connections: () => connections.map((each) => each.view),
    keeperFeatures: () => [],
    connectionCount: () => connections.length,
    clientMemory: {
      limitBytes: 2 ** 29,
      now: () => ({ totalBytes: 384, largestBytes: 128 }),
      of: () => 128,
    },
    sessions: {
      all: () => [
        [A, 10_000],
        [B, 10_000],
      ],
      count: () => 2,
      localCount: () => 0,
      buckets: () =>
        mode === "follower"
          ? null
          : [
              { expiresAtMs: 6000, sessions: [] },
              { expiresAtMs: 8000, sessions: [A, B] },
            ],
    },
    watches: {
      watchCount: () => 4,
      dataWatchCount: () => 3,
      dataWatchingSessions: () => 2,
      dataWatchedPaths: () => 2,
      dataWatchesByPath: () => [
        ["/q", [A]],
        ["/a/b", [A, B]],
      ],
      dataWatchesBySession: () => [
        [A, ["/q", "/a/b"]],
        [B, ["/a/b"]],
      ],
    },
    ensembleConfigText: () => "server.1=127.0.0.1:21831:21841:participant\nversion=0",
    quorumSize: () => 3,
    leader: () =>
      mode === "leader"
        ? {
            learners: 2,
            syncedFollowers: 2,
            syncedNonVotingFollowers: 0,
            syncedObservers: 0,
            pendingSyncs: 0,
            establishedAtMs: 2000,
            lastProposed: makeZxid(1, 0x12),
            synced: [OBSERVER],
          }
        : null,
    observers: () => (mode === "leader" ? [OBSERVER] : null),
    observedServerId: () => null,
    members: () => config.servers,
    clientAddress: () => ({ host: config.clientPortAddress, port: config.clientPort! }),
    secureClientAddress: () => null,
    unreachable: () => [],
    leaderId: () => (config.standalone ? null : (1 as ServerId)),
    leadershipTransfer: () => ({
      successor: null,
      refusal: null,
      elected: null,
      isUnderWay: false,
    }),
    traceMask: () => traceMask,
  };

  return {
    view,
    actions: {
      resetStatistics: () => counters.reset(),
      resetConnectionStatistics: () => {
        for (const each of connections) each.counters.reset();
      },
      resetLearnerStatistics: () => {},
      setTraceMask: (mask) => {
        traceMask = mask;
      },
    },
  };
}
