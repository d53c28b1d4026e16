/**
 * The metrics of this server, with Apache ZooKeeper's names and types (ServerMetrics,
 * ZooKeeperServer.registerMetrics). mntr, the AdminServer's monitor and the Prometheus endpoint all
 * print this list. Metrics that are not measured here are omitted rather than reported as 0.
 *
 * Nothing is measured in this file: it gives names to the server's counters when they are asked
 * for.
 */

import { KeeperOpCode, OpCode } from "../../common/protocol/opcodes.ts";
import type { ReadonlyCounters } from "../../common/telemetry/counters.ts";
import { BOUNDS_MS, type Distribution } from "../../common/telemetry/series.ts";
import type { ServerView } from "./view.ts";

/** Prometheus labels, which tell apart the series of one metric. */
export type Labels = Readonly<Record<string, string>>;

interface Named {
  readonly name: string;
  readonly labels?: Labels;
}

/** A single number: a gauge can go up and down, a counter only grows. */
export interface NumberMetric extends Named {
  readonly type: "gauge" | "counter";
  readonly value: number;
  /** Whether the value is a Java double, which is printed with a decimal point. */
  readonly isDouble?: true;
}

/** A distribution of values. Their unit is in the name; if the name has none, it is ms. */
export interface SummaryMetric extends Named {
  readonly type: "summary";
  readonly series: Series;
  /** Either 0.5 only, or also 0.9 and 0.99; in the latter case, mntr prints percentiles too. */
  readonly quantiles: readonly number[];
}

/** Numbers of durations by bucket. Only the Prometheus endpoint has histograms. */
export interface HistogramMetric extends Named {
  readonly type: "histogram";
  /** The upper bound of each bucket, in ascending order. */
  readonly boundsSeconds: readonly number[];
  /** Values per bucket, with one more element than `boundsSeconds` for all larger values. */
  readonly counts: ArrayLike<number>;
  readonly sumSeconds: number;
}

/** A metric of any of Prometheus's four types. */
export type Metric = NumberMetric | SummaryMetric | HistogramMetric;

/** What a summary reads of a distribution. */
type Series = Pick<
  ReadonlyCounters<Distribution>,
  "count" | "sum" | "min" | "max" | "average" | "quantile"
>;

const MEDIAN = [0.5];
const QUANTILES = [0.5, 0.9, 0.99];

/**
 * The metrics that all outputs share. Those of the tree and the role exist only while clients are
 * served.
 */
export function metricsOf(view: ServerView): (NumberMetric | SummaryMetric)[] {
  const gauges = view.mode() === null ? [] : [...serverGauges(view), ...ensembleGauges(view)];
  return [...gauges, ...countersOf(view), ...operationCounts(view), ...summariesOf(view)];
}

function counter(name: string, value: number): NumberMetric {
  return { type: "counter", name, value };
}

/** Creates a gauge. */
export function gauge(name: string, value: number, labels?: Labels): NumberMetric {
  return labels === undefined
    ? { type: "gauge", name, value }
    : { type: "gauge", name, value, labels };
}

function serverGauges(view: ServerView): NumberMetric[] {
  const { counters, host } = view;
  const clientMemory = view.clientMemory.now();
  const treeMemory = view.treeMemory();
  const processMemory = host.memory();

  return [
    gauge("ephemerals_count", view.ephemeralCount()),
    gauge("num_alive_connections", view.connectionCount()),
    { type: "gauge", name: "avg_latency", value: counters.latency.average(), isDouble: true },
    gauge("outstanding_requests", counters.outstanding),
    gauge("znode_count", view.nodeCount()),
    gauge("global_sessions", view.sessions.count()),
    gauge("local_sessions", view.sessions.localCount()),
    gauge("packets_sent", counters.packetsSent),
    gauge("packets_received", counters.packetsReceived),
    gauge("watch_count", view.watches.watchCount()),
    gauge("min_latency", counters.latency.min),
    gauge("max_latency", counters.latency.max),
    gauge("uptime", Math.trunc(view.monotonicMs() - counters.startedAtMs)),
    gauge("approximate_data_size", view.approximateDataSize()),
    gauge("open_file_descriptor_count", host.openFileDescriptors()),
    gauge("max_file_descriptor_count", host.maxFileDescriptors()),
    gauge("last_client_response_size", counters.responseSize.last),
    gauge("min_client_response_size", counters.responseSize.min),
    gauge("max_client_response_size", counters.responseSize.max),
    gauge("auth_failed_count", counters.authFailed),
    // Apache does not have the following.
    gauge("client_memory_bytes", clientMemory.totalBytes),
    gauge("client_memory_largest_bytes", clientMemory.largestBytes),
    gauge("client_memory_limit_bytes", view.clientMemory.limitBytes),
    gauge("tree_memory_bytes", treeMemory.usedBytes),
    gauge("tree_memory_limit_bytes", treeMemory.limitBytes),
    gauge("process_memory_bytes", processMemory.usedBytes),
    gauge("process_memory_limit_bytes", processMemory.limitBytes),
  ];
}

/** Metrics of a role disappear when the role ends, so `leader_uptime` identifies the leader. */
function ensembleGauges(view: ServerView): NumberMetric[] {
  if (view.config.standalone) return [];

  const quorumSize = gauge("quorum_size", view.quorumSize());
  const leader = view.leader();

  // A follower may serve observers in place of the leader.
  if (leader === null) {
    const observers = view.observers();
    return observers === null
      ? [quorumSize]
      : [quorumSize, gauge("synced_observers", observers.length)];
  }

  const { proposalSize } = view.counters;
  return [
    quorumSize,
    gauge("learners", leader.learners),
    // As in Apache, the followers without a vote are counted in both.
    gauge("synced_followers", leader.syncedFollowers + leader.syncedNonVotingFollowers),
    gauge("synced_non_voting_followers", leader.syncedNonVotingFollowers),
    gauge("synced_observers", leader.syncedObservers),
    gauge("pending_syncs", leader.pendingSyncs),
    gauge("leader_uptime", Math.trunc(view.monotonicMs() - leader.establishedAtMs)),
    gauge("last_proposal_size", proposalSize.last),
    gauge("min_proposal_size", proposalSize.min),
    gauge("max_proposal_size", proposalSize.max),
  ];
}

function countersOf({ counters, config, ttlNodes }: ServerView): NumberMetric[] {
  return [
    counter("connection_request_count", counters.connectionsAccepted),
    counter("connection_rejected", counters.connectionsRejected),
    counter("connection_drop_count", counters.connectionsDropped),
    counter("connection_revalidate_count", counters.sessionsRevalidated),
    counter("throttled_ops", counters.throttledOps),
    counter("large_requests_rejected", counters.largeRequestsRejected),
    counter("sessionless_connections_expired", counters.sessionlessExpired),
    counter("digest_mismatches_count", counters.digestMismatches),
    counter("stale_sessions_expired", counters.sessionsExpired),
    counter("bytes_received_count", counters.bytesReceived),
    counter("response_bytes", counters.bytesSent),
    // A standalone server sends no proposals.
    counter("proposal_count", config.standalone ? 0 : counters.proposals),
    counter("commit_count", config.standalone ? 0 : counters.commits),
    counter("learner_proposal_received_count", counters.proposalMs.count),
    counter("learner_commit_received_count", counters.commitsReceived),
    counter("revalidate_count", counters.revalidationsAsked),
    counter("ensemble_auth_success", counters.ensembleAuthPassed),
    counter("ensemble_auth_fail", counters.ensembleAuthFailed),
    counter("sync_processor_request_queued", counters.groupTxns.sum),
    counter("snapshot_error_count", counters.snapshotsFailed),
    counter("looking_count", counters.elections),
    counter("diff_count", counters.diffsSent),
    counter("snap_count", counters.snapsSent),
    counter("ttl_node_created_count", ttlNodes().created),
    counter("ttl_node_deleted_count", ttlNodes().deleted),
    // Apache does not have this: steps of the statechart interpreter, which requests should bypass.
    counter("chart_steps", counters.chartSteps),
  ];
}

/**
 * The requests that each `op_count_*` of Apache ZooKeeper 3.10 counts (FinalRequestProcessor).
 * Those of ClickHouse Keeper count as the ones that they extend.
 */
const COUNTED_OPERATIONS: Readonly<Record<string, readonly number[]>> = {
  add_watch: [OpCode.addWatch],
  check: [OpCode.check, KeeperOpCode.checkNotExists, KeeperOpCode.checkStat],
  check_watches: [OpCode.checkWatches],
  close_session: [OpCode.closeSession],
  create: [
    OpCode.create,
    OpCode.create2,
    OpCode.createContainer,
    OpCode.createTTL,
    KeeperOpCode.createIfNotExists,
  ],
  delete: [OpCode.delete, KeeperOpCode.removeRecursive, KeeperOpCode.tryRemove],
  exists: [OpCode.exists],
  get_acl: [OpCode.getACL],
  get_all_children_number: [OpCode.getAllChildrenNumber],
  get_children: [
    OpCode.getChildren,
    OpCode.getChildren2,
    KeeperOpCode.filteredList,
    KeeperOpCode.listWithData,
    KeeperOpCode.listRecursive,
  ],
  get_data: [OpCode.getData],
  get_ephemerals: [OpCode.getEphemerals],
  multi: [OpCode.multi],
  multi_read: [OpCode.multiRead],
  ping: [OpCode.ping],
  reconfig: [OpCode.reconfig],
  remove_watches: [OpCode.removeWatches],
  set_acl: [OpCode.setACL],
  set_data: [OpCode.setData],
  set_watches: [OpCode.setWatches, OpCode.setWatches2],
  sync: [OpCode.sync],
  who_am_i: [OpCode.whoAmI],
};

/** The answered requests of this server's clients. They are read from the histograms of times. */
function operationCounts({ counters }: ServerView): NumberMetric[] {
  const counts = [counter("op_count_create_session", counters.sessionsCreated)];
  for (const [name, opCodes] of Object.entries(COUNTED_OPERATIONS)) {
    const buckets = opCodes.flatMap((op) => Array.from(counters.operations.of(op)?.counts ?? []));
    counts.push(counter(`op_count_${name}`, sumOf(buckets)));
  }

  return [counter("op_count_total", sumOf(counts.map(({ value }) => value))), ...counts];
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

function summariesOf(view: ServerView): SummaryMetric[] {
  const { counters, config } = view;
  const summary = (name: string, series: Series, quantiles = QUANTILES): SummaryMetric => ({
    type: "summary",
    name,
    series,
    quantiles,
  });

  // The writes of this server's own clients, as opposed to those that came through other servers.
  const localWrites = config.standalone ? 0 : counters.updateLatency.count;
  const otherWrites = Math.max(0, counters.txnsApplied - localWrites);

  // Metrics need no authentication, so they name only znodes that anybody could list as a client.
  const namespaces = mayAnybodyListRoot(view) ? counters.writeSizes.entries() : [];

  return [
    summary("readlatency", counters.readLatency),
    summary("updatelatency", counters.updateLatency),
    summary("propagation_latency", counters.propagationMs),
    summary("proposal_latency", counters.proposalMs),
    summary("quorum_ack_latency", counters.quorumAckMs),
    summary("local_write_committed_time_ms", zeroDurations(localWrites)),
    summary("server_write_committed_time_ms", zeroDurations(otherWrites)),
    summary("fsynctime", counters.fsyncMs, MEDIAN),
    // A group of txns is written and synced in one operation.
    summary("sync_processor_queue_flush_time_ms", counters.fsyncMs),
    summary("sync_processor_batch_size", counters.groupTxns, MEDIAN),
    summary("startup_txns_loaded", counters.recoveredTxns, MEDIAN),
    summary("follower_sync_time", counters.followerSyncMs, MEDIAN),
    summary("observer_sync_time", counters.observerSyncMs, MEDIAN),
    summary("snapshottime", counters.snapshotMs, MEDIAN),
    summary("dbinittime", counters.recoveryMs, MEDIAN),
    summary("election_time", counters.electionMs, MEDIAN),
    // An election is timed until this server serves again, so the two are the same.
    summary("unavailable_time", counters.electionMs, MEDIAN),
    ...["created", "deleted", "changed", "children"].map((event, at) =>
      summary(`node_${event}_watch_count`, counters.watchersReached[at]!, MEDIAN),
    ),
    // There is no read_per_namespace: finding the namespace would make small reads 5 % slower.
    ...Array.from(namespaces, ([key, series]) => ({
      ...summary("write_per_namespace", series, MEDIAN),
      labels: { key },
    })),
  ];
}

function mayAnybodyListRoot(view: ServerView): boolean {
  const { enforcedAuthSchemes, clientTls } = view.config;
  const needsCertificate = view.clientAddress() === null && clientTls.clientAuth === "need";

  // Every tree has this child of the root.
  return enforcedAuthSchemes.length === 0 && !needsCertificate && view.isVisibleToAll("/zookeeper");
}

/**
 * A series of `count` durations of 0 ms, for the time from a commit until its txn is applied. The
 * server does both while it processes one input, so that time is always below a millisecond.
 */
function zeroDurations(count: number): Series {
  return {
    count,
    sum: 0,
    min: 0,
    max: 0,
    average: () => 0,
    quantile: () => (count === 0 ? Number.NaN : 0),
  };
}

// The metrics below exist only at the Prometheus endpoint, and Apache ZooKeeper does not have them.

const BOUNDS_SECONDS = BOUNDS_MS.map((ms) => ms / 1000);

/** All metrics for the Prometheus endpoint. */
export function* exportedMetrics(view: ServerView): Generator<Metric> {
  yield* metricsOf(view);
  yield* operationTimes(view);
  yield* chartStates(view);
  yield* learnerLags(view);

  // The health of the disk and of the leader, as this server sees it.
  yield gauge("zoetrope_disk_full", view.diskIsFull() ? 1 : 0);
  const { isDiskStalled, doubtsLeader, isConstrained } = view.suspicion();
  yield gauge("zoetrope_disk_stalled", Number(isDiskStalled));
  yield gauge("zoetrope_leader_suspected", Number(doubtsLeader));
  yield gauge("zoetrope_election_constrained", Number(isConstrained));
  yield gauge("zoetrope_unreachable_voters", view.unreachable().length);

  // Damaged files: their repair from other servers, and the scrubber that looks for them.
  yield gauge("zoetrope_damaged", Number(view.damage() !== null));
  yield counter("zoetrope_repairs", view.counters.repairs);
  yield counter("zoetrope_scrub_rounds", view.counters.scrubRounds);
  yield counter("zoetrope_scrub_findings", view.counters.scrubFindings);

  // Leader changes that heartbeats have caused.
  yield counter("zoetrope_leader_suspicions", view.counters.leaderSuspicions);
  yield counter("zoetrope_leader_desertions", view.counters.leadersAbandoned);
  yield counter("zoetrope_leader_appointments", view.counters.leaderAppointments);
}

/** Time from the arrival of a request to its answer. */
function* operationTimes({ counters: { operations } }: ServerView): Generator<Metric> {
  for (const [operation, opCode] of Object.entries({ ...OpCode, ...KeeperOpCode })) {
    const times = operations.of(opCode);
    if (times === undefined) continue;

    yield {
      type: "histogram",
      name: "zoetrope_request_seconds",
      labels: { operation },
      boundsSeconds: BOUNDS_SECONDS,
      counts: times.counts,
      sumSeconds: times.sumMs / 1000,
    };
  }
}

/**
 * For each statechart of the server, a series with the value 1 whose label is the current state.
 */
function* chartStates(view: ServerView): Generator<Metric> {
  for (const { name, state } of view.charts()) {
    yield gauge("zoetrope_chart_state", 1, { chart: name, state });
  }
}

/** On a leader: how far each learner is behind, in txns, seconds and bytes. */
function* learnerLags(view: ServerView): Generator<Metric> {
  const learners = view.leader()?.synced ?? [];
  const nowMs = view.monotonicMs();
  const lag = (name: string, value: (learner: (typeof learners)[number]) => number): Metric[] =>
    learners.map((learner) => gauge(name, value(learner), { learner: String(learner.id) }));

  yield* lag("zoetrope_learner_unacked_txns", ({ unackedTxns }) => unackedTxns);
  yield* lag("zoetrope_learner_lag_seconds", ({ unackedSinceMs: since }) =>
    since === null ? 0 : (nowMs - since) / 1000,
  );
  yield* lag("zoetrope_learner_unsent_bytes", ({ unsentBytes }) => unsentBytes);
}
