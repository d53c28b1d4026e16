/**
 * srvr, stat and cons, and the commands that reset their counters (ServerStats,
 * NIOServerCnxn.dumpConnectionInfo).
 */
import { formatZxid, type SessionId, type Zxid } from "../../../../spec/vocabulary.ts";
import type { ReadonlyCounters } from "../../../common/telemetry/counters.ts";
import type { SizeRange } from "../../../common/telemetry/series.ts";
import { FULL_VERSION } from "../../../common/version.ts";
import { bracketed } from "../../config/ensemble/server-address.ts";
import { order, question } from "../command.ts";
import {
  connectionLine,
  interestOps,
  javaDouble,
  lastOperation,
  NOTABLE_MEMORY_BYTES,
  wholeAverage,
} from "../java-format.ts";
import { Double, type Json, type JsonObject } from "../json.ts";
import type { ConnectionView, ServerView, ServingMode } from "../view.ts";

interface Statistics {
  readonly version: string;
  readonly mode: ServingMode | null;
  readonly latencyMs: { readonly min: number; readonly average: number; readonly max: number };
  readonly packetsReceived: number;
  readonly packetsSent: number;
  readonly connectionCount: number;
  readonly outstanding: number;
  readonly lastProcessedZxid: Zxid;
  readonly nodeCount: number;
  readonly responseBytes: ReadonlyCounters<SizeRange>;
  /** Only on leaders. */
  readonly proposalBytes: ReadonlyCounters<SizeRange> | null;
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
    dataDirBytes: host.dataDirSize(),
    logDirBytes: host.logDirSize(),
    uptimeMs: Math.trunc(view.monotonicMs() - counters.startedAtMs),
    authFailed: counters.authFailed,
  };
}

/** The lines of srvr; stat inserts its list of clients after the version. */
function* statisticsText(record: Statistics, clients: Iterable<string>): Generator<string> {
  const { latencyMs, mode, proposalBytes } = record;
  const readOnly = mode === "read-only" ? "READ-ONLY mode; serving only read-only clients\n" : "";
  const proposals =
    proposalBytes === null
      ? ""
      : "Proposal sizes last/min/max: " +
        `${proposalBytes.last}/${proposalBytes.min}/${proposalBytes.max}\n`;
  yield `Zookeeper version: ${record.version}\n${readOnly}`;
  yield* clients;
  yield "Latency min/avg/max: " +
    `${latencyMs.min}/${javaDouble(latencyMs.average)}/${latencyMs.max}\n` +
    `Received: ${record.packetsReceived}\nSent: ${record.packetsSent}\n` +
    `Connections: ${record.connectionCount}\n` +
    `Outstanding: ${record.outstanding}\nZxid: ${formatZxid(record.lastProcessedZxid)}\n` +
    `Mode: ${mode}\n` +
    `Node count: ${record.nodeCount}\n${proposals}`;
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

const srvr = question({
  names: ["server_stats", "srvr"],
  word: "srvr",
  run: statistics,
  text: (record) => statisticsText(record, []),
  json: statisticsJson,
});

const stat = question({
  names: ["stats", "stat"],
  word: "stat",
  run: (view) => ({ server: statistics(view), connections: view.connections() }),
  text: ({ server, connections }) =>
    statisticsText(
      server,
      connectionLines("Clients:\n", connections, (each) => connectionLine(each, false)),
    ),
  json: ({ server, connections }) => ({
    ...statisticsJson(server),
    ...connectionsJson(connections, briefJson),
  }),
});

const cons = question({
  names: ["connections", "cons"],
  word: "cons",
  run: (view) => ({ connections: view.connections(), memory: view.clientMemory }),
  text: ({ connections, memory }) =>
    connectionLines("", connections, (each) => connectionLine(each, true, memory.of(each))),
  json: ({ connections, memory }) =>
    connectionsJson(connections, (each) => ({ ...fullJson(each), ...memoryJson(memory.of(each)) })),
});

function* connectionLines(
  head: string,
  connections: Iterable<ConnectionView>,
  line: (each: ConnectionView) => string,
): Generator<string> {
  yield head;
  for (const connection of connections) yield `${line(connection)}\n`;
  yield "\n";
}

function connectionsJson(
  connections: Iterable<ConnectionView>,
  json: (each: ConnectionView) => Json,
): JsonObject {
  return { connections: mapped(connections, json), secure_connections: [] };
}

function* mapped<T>(elements: Iterable<T>, json: (element: T) => Json): Generator<Json> {
  for (const element of elements) yield json(element);
}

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

function memoryJson(bytes: number): JsonObject {
  return bytes < NOTABLE_MEMORY_BYTES ? {} : { memory_bytes: bytes };
}

const srst = order({
  names: ["stat_reset", "srst"],
  word: "srst",
  run: (acts) => acts.resetStatistics(),
  text: () => "Server stats reset.\n",
});

const crst = order({
  names: ["connection_stat_reset", "crst"],
  word: "crst",
  run: (acts) => acts.resetConnectionStatistics(),
  text: () => "Connection stats reset.\n",
});

export const STATISTICS_COMMANDS = [srvr, stat, cons, srst, crst];
