/**
 * The operator's commands that show traffic statistics (srvr, stat, cons), and those that reset
 * them (srst, crst). The answers are Apache ZooKeeper's (ServerStats,
 * NIOServerCnxn.dumpConnectionInfo).
 *
 * Each command computes a record in `run`, which `text` formats for the four-letter `word` and
 * `json` for the AdminServer.
 */
import { formatZxid, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import type { ReadonlyCounters } from "../../../common/telemetry/counters.ts";
import type { SizeRange } from "../../../common/telemetry/series.ts";
import { FULL_VERSION } from "../../../common/version.ts";
import { bracketed } from "../../config/ensemble/server-address.ts";
import { mutation, query } from "../command.ts";
import {
  briefConnectionLine,
  fullConnectionLine,
  interestOps,
  javaDouble,
  lastOperation,
  wholeAverage,
} from "../java-format.ts";
import { Double, type Json, type JsonObject } from "../json.ts";
import type { ConnectionView, ServerView, ServingMode } from "../view.ts";

/** The numbers of the whole server, from which srvr and stat print their answers. */
interface Statistics {
  readonly version: string;
  readonly mode: ServingMode | null;
  readonly latencyMs: { readonly min: number; readonly average: number; readonly max: number };
  readonly packetsReceived: number;
  readonly packetsSent: number;
  readonly connectionCount: number;
  /** Requests that have been received but not answered. */
  readonly outstanding: number;
  readonly lastProcessedZxid: Zxid;
  readonly nodeCount: number;
  readonly responseBytes: ReadonlyCounters<SizeRange>;
  /** Only on leaders. */
  readonly proposalBytes: ReadonlyCounters<SizeRange> | null;
  /** Number of fsyncs that took longer than the threshold for a warning. */
  readonly slowFsyncs: number;
  readonly dataDirBytes: number;
  readonly logDirBytes: number;
  readonly uptimeMs: number;
  readonly authFailed: number;
}

function statistics(view: ServerView): Statistics {
  const { counters, host } = view;
  const mode = view.mode();

  return {
    version: FULL_VERSION,
    mode,
    latencyMs: {
      min: counters.latency.min,
      average: counters.latency.average(),
      max: counters.latency.max,
    },
    packetsReceived: counters.packetsReceived,
    packetsSent: counters.packetsSent,
    connectionCount: view.connectionCount(),
    outstanding: counters.outstanding,
    lastProcessedZxid: view.shownZxid(),
    nodeCount: view.nodeCount(),
    responseBytes: counters.responseSize,
    proposalBytes: mode === "leader" ? counters.proposalSize : null,
    slowFsyncs: counters.slowFsyncs,
    dataDirBytes: host.dataFiles().dataDirBytes,
    logDirBytes: host.dataFiles().logDirBytes,
    uptimeMs: Math.trunc(view.monotonicMs() - counters.startedAtMs),
    authFailed: counters.authFailed,
  };
}

/** The text of srvr and stat. `clients`: the list that stat inserts after the version. */
function* statisticsText(record: Statistics, clients: Iterable<string>): Generator<string> {
  const { latencyMs, mode, proposalBytes } = record;

  const readOnly = mode === "read-only" ? "READ-ONLY mode; serving only read-only clients\n" : "";
  yield `Zookeeper version: ${record.version}\n${readOnly}`;
  yield* clients;

  const lines = [
    `Latency min/avg/max: ${latencyMs.min}/${javaDouble(latencyMs.average)}/${latencyMs.max}`,
    `Received: ${record.packetsReceived}`,
    `Sent: ${record.packetsSent}`,
    `Connections: ${record.connectionCount}`,
    `Outstanding: ${record.outstanding}`,
    `Zxid: ${formatZxid(record.lastProcessedZxid)}`,
    `Mode: ${mode}`,
    `Node count: ${record.nodeCount}`,
  ];
  if (proposalBytes !== null) {
    const { last, min, max } = proposalBytes;
    lines.push(`Proposal sizes last/min/max: ${last}/${min}/${max}`);
  }
  yield `${lines.join("\n")}\n`;
}

function statisticsJson(record: Statistics): JsonObject {
  const responses = sizesJson(record.responseBytes);
  return {
    version: record.version,
    read_only: record.mode === "read-only",
    server_stats: {
      packets_sent: record.packetsSent,
      packets_received: record.packetsReceived,
      fsync_threshold_exceed_count: record.slowFsyncs,
      client_response_stats: responses,
      provider_null: false,
      data_dir_size: record.dataDirBytes,
      log_dir_size: record.logDirBytes,
      server_state: record.mode,
      last_processed_zxid: record.lastProcessedZxid,
      outstanding_requests: record.outstanding,
      avg_latency: new Double(record.latencyMs.average),
      max_latency: record.latencyMs.max,
      min_latency: record.latencyMs.min,
      num_alive_client_connections: record.connectionCount,
      uptime: record.uptimeMs,
      auth_failed_count: record.authFailed,
      non_mtlsremote_conn_count: 0,
      non_mtlslocal_conn_count: 0,
    },
    client_response: responses,
    ...(record.proposalBytes === null ? {} : { proposal_stats: sizesJson(record.proposalBytes) }),
    node_count: record.nodeCount,
  };
}

function sizesJson({ last, min, max }: ReadonlyCounters<SizeRange>): JsonObject {
  return { last_buffer_size: last, min_buffer_size: min, max_buffer_size: max };
}

/** The server's mode, last zxid, latency and traffic. */
const srvr = query({
  names: ["server_stats", "srvr"],
  word: "srvr",
  showsFilesIn: ["json"],
  run: statistics,
  text: (record) => statisticsText(record, []),
  json: statisticsJson,
});

/** Like srvr, with a short line for each client connection. */
const stat = query({
  names: ["stats", "stat"],
  word: "stat",
  showsFilesIn: ["json"],
  run: (view) => ({ server: statistics(view), connections: view.connections() }),
  text: ({ server, connections }) =>
    statisticsText(server, connectionLines("Clients:\n", connections, briefConnectionLine)),
  json: ({ server, connections }) => ({
    ...statisticsJson(server),
    ...connectionsJson(connections, briefJson),
  }),
});

/** The details of each client connection and its session. */
const cons = query({
  names: ["connections", "cons"],
  word: "cons",
  run: (view) => ({ connections: view.connections(), memory: view.clientMemory }),
  text: ({ connections }) => connectionLines("", connections, fullConnectionLine),
  json: ({ connections, memory }) =>
    connectionsJson(connections, (each) => ({ ...fullJson(each), ...memoryJson(memory.of(each)) })),
});

function* connectionLines(
  heading: string,
  connections: Iterable<ConnectionView>,
  formatLine: (connection: ConnectionView) => string,
): Generator<string> {
  yield heading;
  for (const connection of connections) yield `${formatLine(connection)}\n`;
  yield "\n";
}

function connectionsJson(
  connections: Iterable<ConnectionView>,
  toJson: (connection: ConnectionView) => Json,
): JsonObject {
  return { connections: mapLazily(connections, toJson), secure_connections: [] };
}

/** Converts each element only when it is printed, since there can be very many. */
function* mapLazily<T>(elements: Iterable<T>, toJson: (element: T) => Json): Generator<Json> {
  for (const element of elements) yield toJson(element);
}

/** A connection as stat shows it. */
function briefJson(connection: ConnectionView): JsonObject {
  const { remote, counters } = connection;
  return {
    remote_socket_address: `${bracketed(remote.host)}:${remote.port}`,
    interest_ops: interestOps(connection),
    outstanding_requests: counters.outstanding,
    packets_received: counters.received,
    packets_sent: counters.sent,
  };
}

/** A connection as cons shows it: with the details of its session, if it has one yet. */
function fullJson(connection: ConnectionView): JsonObject {
  const { sessionId, timeoutMs, counters } = connection;
  const brief = briefJson(connection);
  if (sessionId === (0n as SessionId)) return brief;

  return {
    ...brief,
    session_id: BigInt.asIntN(64, sessionId),
    last_operation: lastOperation(counters.lastOp),
    established: counters.establishedMs,
    session_timeout: timeoutMs,
    last_cxid: counters.lastCxid,
    last_zxid: counters.lastZxid,
    last_response_time: Math.trunc(counters.lastResponseMs),
    last_latency: counters.lastLatencyMs,
    min_latency: counters.latency.min,
    avg_latency: wholeAverage(counters.latency),
    max_latency: counters.latency.max,
  };
}

const NOTABLE_MEMORY_BYTES = 65_536;

/** Apache has no such member, so it is added only for a connection that takes much memory. */
function memoryJson(bytes: number): JsonObject {
  return bytes < NOTABLE_MEMORY_BYTES ? {} : { memory_bytes: bytes };
}

/** Resets the statistics that srvr shows. */
const srst = mutation({
  names: ["stat_reset", "srst"],
  word: "srst",
  run: (actions) => actions.resetStatistics(),
  text: () => "Server stats reset.\n",
});

/** Resets the statistics that cons shows. */
const crst = mutation({
  names: ["connection_stat_reset", "crst"],
  word: "crst",
  run: (actions) => actions.resetConnectionStatistics(),
  text: () => "Connection stats reset.\n",
});

/** The commands of this file, for the list of all commands. */
export const STATISTICS_COMMANDS = [srvr, stat, cons, srst, crst];
