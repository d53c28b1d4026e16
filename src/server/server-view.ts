/**
 * Lets the operator's commands (four-letter words, the admin server, metrics) look into a running
 * server. These commands are written against the interfaces in admin/view.ts, which this file
 * implements. Nearly everything is a function that is evaluated on request, so that a view costs
 * nothing while nobody asks.
 */
import { makeZxid, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import type { ChartTrace, ChartWatcher } from "../common/charts/chart-trace.ts";
import type { Cryptography } from "../common/io/cryptography.ts";
import type { Environment } from "../common/io/environment.ts";
import type { ServerCounters } from "../common/telemetry/counters.ts";
import type { MessageLog } from "../common/telemetry/message-log.ts";
import type {
  ConnectionView,
  HostFacts,
  OperatedServer,
  ServerView,
  ServingMode,
  SessionsView,
  WatchesView,
} from "./admin/view.ts";
import { Authentication } from "./auth/authentication.ts";
import type { LeadershipTransfer } from "./leadership-transfer.ts";
import type { Storage } from "./persistence/storage.ts";
import type { EnsembleMember } from "./replication/ensemble-member.ts";
import type { PeerChart } from "./replication/services/peer-chart.ts";
import type { ClientService } from "./requests/client-service.ts";
import type { ClientConnection } from "./requests/connection/client-connection.ts";
import type { Database } from "./tree/database.ts";
import { isVisibleToAll, largestSubtrees } from "./tree/subtree-sizes.ts";

/** The parts of a server that operators can look into. */
interface Server extends Pick<ServerView, "config"> {
  readonly counters: ServerCounters;
  readonly database: Database;
  readonly service: ClientService;
  readonly member: EnsembleMember;
  readonly transfer: LeadershipTransfer;
  readonly storage: Storage;
  readonly trace: ChartTrace;
  readonly messages: MessageLog;
  readonly peerSinceMs: number;
}

interface ServerOptions {
  readonly environment: Environment;
  readonly cryptography: Cryptography;
  readonly host: HostFacts;
}

/** The default of ZooTrace's mask, which the commands `gtmk` and `stmk` get and set. */
const DEFAULT_TRACE_MASK = 306n;

/** What an operator can see of this server, and do to it. */
export function operatedServer(server: Server, options: ServerOptions): OperatedServer {
  const { host, environment, cryptography } = options;
  const authentication = new Authentication(server.config, cryptography, environment);
  let traceMask = DEFAULT_TRACE_MASK;

  return {
    view: {
      ...viewOf(server, host, environment, () => traceMask),
      authentication,
    },
    actions: {
      resetStatistics: () => server.counters.reset(),
      resetConnectionStatistics: () => {
        for (const connection of server.service.connections()) connection.counters.reset();
      },
      resetLearnerStatistics: () => server.member.learnerMaster?.resetStatistics(),
      setTraceMask: (mask) => {
        traceMask = mask;
      },
    },
  };
}

function viewOf(
  server: Server,
  host: HostFacts,
  environment: Environment,
  traceMask: () => bigint,
): Omit<ServerView, "authentication"> {
  const { config, counters, database, service, member } = server;
  const { peer } = member;

  // A leader has its primary, which orders the writes, once its epoch is established.
  const isEstablishedLeader = (): boolean => member.leaderRole?.primary != null;

  return {
    config,
    counters,
    host,
    traceMask,
    monotonicMs: () => environment.monotonicMs(),
    wallMs: () => environment.wallMs(),

    // Health.
    mode: () => servingMode(server),
    peerState: () => peerState(peer),
    diskIsFull: () => server.storage.health.diskIsFull,
    lacksFiles: () => server.storage.health.lacksFiles,
    isStopping: () => server.transfer.isStopping,
    damage: () => server.storage.health.damage,
    troubles: () => troublesOf(server),
    suspicion: () => suspicionOf(member),

    // The statecharts, and the messages between servers.
    charts: () => chartStates(member),
    peerChart: () => ({
      state: peer.state,
      description: peer.description,
      sinceMs: server.peerSinceMs,
      done: peer.done,
    }),
    chartSteps: () => ({
      written: server.trace.written,
      lines: server.trace.steps(),
      lastChanges: server.trace.lastChanges(),
    }),
    watchCharts: (stepped) => watchCharts(server, stepped),
    messages: (after) => server.messages.since(after),

    // The tree. A leader shows the first zxid of its epoch until it has committed a txn.
    lastProcessedZxid: () => database.lastProcessedZxid,
    shownZxid: () => {
      const epoch = isEstablishedLeader() ? peer.context.currentEpoch : 0;
      return Math.max(database.lastProcessedZxid, makeZxid(epoch, 0)) as Zxid;
    },
    nodeCount: () => database.nodeCount,
    isVisibleToAll: (path) => isVisibleToAll(database.tree, path),
    largestSubtrees: (path, maxDepth) => largestSubtrees(database, path, maxDepth),
    ttlNodes: () => database.edits.ttlNodes,
    ephemeralCount: () => database.ephemeralCount,
    approximateDataSize: () => database.approximateDataSize,
    treeMemory: () => ({ usedBytes: database.memoryBytes, limitBytes: config.treeMemoryBytes }),
    digestHistory: () => database.digestHistory(),
    ephemerals: function* () {
      for (const owner of database.ephemeralOwners()) {
        yield [owner, ephemeralPaths(server, owner)] as const;
      }
    },

    // Clients.
    keeperFeatures: () => service.keeper?.offered ?? [],
    clientAddress: () => member.ports.addressOf("client"),
    secureClientAddress: () => member.ports.addressOf("secureClient"),
    connections: () => service.connections(),
    connectionCount: () => service.connectionCount,
    clientMemory: {
      limitBytes: config.clientMemoryBytes,
      now: () => service.memory.usage(),
      // The views of connections are the connections themselves.
      of: (connection) => service.memory.usedBy(connection as ClientConnection),
    },
    sessions: sessionsView(server),
    watches: watchesView(server),

    // The ensemble.
    ensembleConfigText: () => member.configText,
    quorumSize: () => (config.standalone ? 0 : member.quorum.voters.length),
    members: () => (config.standalone ? [] : member.membership.current.servers),
    unreachable: () => member.unreachable(),
    leader: () => member.leaderRole?.view() ?? null,
    leaderId: () => (isEstablishedLeader() ? config.serverId : peer.context.leader),
    leadershipTransfer: () => ({
      ...server.transfer.chart.context,
      isUnderWay: server.transfer.isUnderWay,
    }),
    observers: () =>
      member.learnerMaster?.views().filter(({ kind }) => kind === "observer") ?? null,
    observedServerId: () => (peer.matches("observing") ? member.learnsFrom : null),
  };
}

/** Problems that do not keep the server from serving, as sentences. */
function troublesOf({ storage, member, database }: Server): string[] {
  const troubles = [...storage.health.troubles, ...member.identity.troubles];
  if (member.peer.hasTag("established") && database.agreement.hasDissent) {
    troubles.push("Its tree differs from its leader's.");
  }

  return [...troubles, ...member.witnessWatch.troubles];
}

/** What the failure detection thinks of this server's disk and its leader. */
function suspicionOf({ suspicion }: EnsembleMember): ReturnType<ServerView["suspicion"]> {
  const { chart, withoutHistory } = suspicion;
  return {
    isDiskStalled: chart.hasTag("diskStalled"),
    hasDiskFailed: chart.matches("disk.failed"),
    doubtsLeader: chart.hasTag("suspectsLeader"),
    isConstrained: chart.matches("leader.leaderless.constrained"),
    withoutHistory,
  };
}

/** The states of the peer chart and, except on a standalone server, of the election chart. */
function chartStates({ peer, election }: EnsembleMember): ReturnType<ServerView["charts"]> {
  const states: { name: string; state: string }[] = [{ name: "peer", state: peer.state }];
  if (election !== null) states.push({ name: "election", state: election.chart.state });
  return states;
}

/**
 * Returns the running charts, and calls `stepped` for each of their steps until `end` is called.
 */
function watchCharts(
  { member, transfer, trace }: Server,
  stepped: ChartWatcher,
): ReturnType<ServerView["watchCharts"]> {
  trace.watchers.add(stepped);

  const charts = [
    { name: "peer", chart: member.peer },
    { name: "suspicion", chart: member.suspicion.chart },
    { name: "transfer", chart: transfer.chart },
    ...(member.election === null ? [] : [{ name: "election", chart: member.election.chart }]),
    ...(member.learnerMaster?.charts() ?? []),
  ];

  return {
    running: charts.map(({ name, chart }) => ({ name, state: chart.state, content: chart })),
    end: () => {
      trace.watchers.delete(stepped);
    },
  };
}

function* ephemeralPaths({ database }: Server, owner: SessionId): Generator<string> {
  for (const node of database.owned.nodesOf(owner)) yield database.tree.path(node);
}

/** The server's mode as in the four-letter words; null while it does not serve. */
function servingMode(server: Server): ServingMode | null {
  const { peer } = server.member;
  if (peer.matches("standalone")) return "standalone";
  if (peer.matches("leading.broadcast")) return "leader";
  if (peer.matches("following.broadcast")) return "follower";
  if (peer.matches("observing.broadcast")) return "observer";
  if (peer.hasTag("readOnly")) return "read-only";
  return null;
}

/** The state in the words of QuorumPeer, such as `leading - broadcast`. LOOKING has no phases. */
function peerState(peer: PeerChart): string {
  for (const role of ["leading", "following", "observing"] as const) {
    for (const phase of ["discovery", "synchronization", "broadcast"] as const) {
      if (peer.matches(`${role}.${phase}`)) return `${role} - ${phase}`;
    }
  }
  return peer.matches("looking") ? "looking" : peer.state;
}

function sessionsView(server: Server): SessionsView {
  return {
    all: () => server.database.sessions as Iterable<readonly [SessionId, number]>,
    count: () => server.database.sessions.size,
    localCount: () => server.service.sessions.localSessionCount,
    buckets: () => expiryBuckets(server),
  };
}

/** The sessions by the time of their expiry; null unless this server is the one to expire them. */
function expiryBuckets({
  member: { primary },
  config: { tickTimeMs },
}: Server): ReturnType<SessionsView["buckets"]> {
  if (primary === null) return null;

  const buckets = new Map<number, SessionId[]>();
  for (const session of primary.authority.tracker.sessions.values()) {
    // Apache shows sets of sessions that expire at whole ticks.
    const expiresAtMs = Math.ceil(session.deadlineMs / tickTimeMs) * tickTimeMs;
    const bucket = buckets.get(expiresAtMs);
    if (bucket === undefined) {
      buckets.set(expiresAtMs, [session.id]);
    } else {
      bucket.push(session.id);
    }
  }

  return [...buckets]
    .map(([expiresAtMs, sessions]) => ({ expiresAtMs, sessions }))
    .sort((a, b) => a.expiresAtMs - b.expiresAtMs);
}

function watchesView(server: Server): WatchesView {
  const { watches } = server.service;

  return {
    watchCount: () => watches.watchCount,
    dataWatchCount: () => watches.dataWatchCount,
    dataWatchingSessions: () => watches.countWithDataWatches("watchers"),
    dataWatchedPaths: () => watches.countWithDataWatches("paths"),
    dataWatchesByPath: function* () {
      // Paths that are watched meanwhile are added at the end, so the list of a busy server might
      // never end. It is cut at the length that it has now.
      let remaining = watches.countWithDataWatches("paths");
      for (const [path, watchers] of watches.dataWatchersByPath()) {
        if (remaining === 0) return;
        remaining--;
        yield [path, watchers.map((watcher: ConnectionView) => watcher.sessionId)] as const;
      }
    },
    dataWatchesBySession: function* () {
      for (const connection of server.service.connections()) {
        const paths = watches.dataWatchesOf(connection);
        if (paths.length > 0) yield [connection.sessionId, paths] as const;
      }
    },
  };
}
