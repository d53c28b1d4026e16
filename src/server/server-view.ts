/** The view and the actions of a server for operator commands, evaluated on request. */
import { makeZxid, type SessionId, type Zxid } from "../../spec/vocabulary.ts";
import type { ChartTrace } from "../common/charts/chart-trace.ts";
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
import type { PeerChart } from "./replication/peer-chart.ts";
import type { ClientService } from "./requests/client-service.ts";
import type { ClientConnection } from "./requests/connection/client-connection.ts";
import type { Database } from "./tree/database.ts";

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

/** ZooTrace's default. */
const DEFAULT_TRACE_MASK = 306n;

export function operatedServer(server: Server, options: ServerOptions): OperatedServer {
  const { host, environment, cryptography } = options;
  const authentication = new Authentication(server.config, cryptography, environment);
  let traceMask = DEFAULT_TRACE_MASK;
  return {
    view: {
      ...viewOf(server, host, environment, () => traceMask),
      authentication,
    },
    acts: {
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
  const peer = member.peer;
  return {
    config,
    counters,
    host,
    mode: () => servingMode(server),
    peerState: () => peerState(peer),
    diskIsFull: () => server.storage.health.diskIsFull,
    damage: () => server.storage.health.damage,
    troubles: () => [
      ...server.storage.health.troubles,
      ...member.identity.troubles,
      ...(peer.hasTag("established") && server.database.lineage.hasDissent
        ? ["Its tree differs from its leader's."]
        : []),
    ],
    suspicion: () => {
      const { chart, withoutHistory } = member.suspicion;
      return {
        isDiskStalled: chart.hasTag("diskStalled"),
        hasDiskFailed: chart.matches("disk.failed"),
        doubtsLeader: chart.hasTag("suspectsLeader"),
        isConstrained: chart.matches("leader.leaderless.constrained"),
        withoutHistory,
      };
    },
    charts: () => [
      { name: "peer", state: peer.state },
      ...(member.election === null
        ? []
        : [{ name: "election", state: member.election.chart.state }]),
    ],
    peerChart: () => ({
      state: peer.state,
      description: peer.description,
      sinceMs: server.peerSinceMs,
      done: peer.done,
    }),
    chartSteps: () => ({ written: server.trace.written, lines: server.trace.steps() }),
    watchCharts: (stepped) => {
      server.trace.watchers.add(stepped);
      const charts = [
        { name: "peer", chart: peer },
        { name: "suspicion", chart: member.suspicion.chart },
        { name: "transfer", chart: server.transfer.chart },
        ...(member.election === null ? [] : [{ name: "election", chart: member.election.chart }]),
        ...(member.learnerMaster?.charts() ?? []),
      ];
      return {
        running: charts.map(({ name, chart }) => ({ name, state: chart.state, content: chart })),
        end: () => void server.trace.watchers.delete(stepped),
      };
    },
    messages: (after) => server.messages.since(after),
    monotonicMs: () => environment.monotonicMs(),
    wallMs: () => environment.wallMs(),
    lastProcessedZxid: () => database.lastProcessedZxid,
    shownZxid: () => {
      const epoch = member.leaderRole?.primary == null ? 0 : peer.context.currentEpoch;
      return Math.max(database.lastProcessedZxid, makeZxid(epoch, 0)) as Zxid;
    },
    nodeCount: () => database.nodeCount,
    ephemeralCount: () => database.ephemeralCount,
    approximateDataSize: () => database.approximateDataSize,
    digestHistory: () => database.digestHistory(),
    ephemerals: function* () {
      for (const owner of database.ephemeralOwners()) {
        yield [owner, ephemeralPaths(server, owner)] as const;
      }
    },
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
    ensembleConfigText: () => member.configText,
    quorumSize: () => (config.standalone ? 0 : member.quorum.voters.length),
    leader: () => member.leaderRole?.view() ?? null,
    observers: () =>
      member.learnerMaster?.views().filter(({ kind }) => kind === "observer") ?? null,
    members: () => (config.standalone ? [] : member.membership.current.servers),
    unreachable: () => member.unreachable(),
    leaderId: () => (member.leaderRole?.primary == null ? peer.context.leader : config.serverId),
    leadershipTransfer: () => ({
      ...server.transfer.chart.context,
      isUnderWay: server.transfer.isUnderWay,
    }),
    clientAddress: () => member.ports.clientAddress,
    traceMask,
    observedServerId: () => (peer.matches("observing") ? member.learnsFrom : null),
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
  if (peer.matches("looking.readOnly")) return "read-only";
  return null;
}

/** QuorumPeer's `leading - broadcast`; LOOKING has no phases. */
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
    localCount: () => server.service.localSessionCount,
    buckets: () => {
      const { primary } = server.member;
      if (primary === null) return null;
      const buckets = new Map<number, SessionId[]>();
      for (const session of primary.tracker.views()) {
        const bucket = buckets.get(session.deadlineMs);
        if (bucket === undefined) {
          buckets.set(session.deadlineMs, [session.id]);
        } else {
          bucket.push(session.id);
        }
      }
      return [...buckets]
        .sort((a, b) => a[0] - b[0])
        .map(([expiresAtMs, sessions]) => ({ expiresAtMs, sessions }));
    },
  };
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
      // never end.
      let left = watches.countWithDataWatches("paths");
      for (const [path, watchers] of watches.dataWatchersByPath()) {
        if (left-- === 0) return;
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
