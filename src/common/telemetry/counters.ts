/**
 * The statistics that a server keeps for its operator. The counters are plain number fields, which
 * the request path increments in place. The monitoring commands (`srvr`, `mntr`, `cons`, …) and the
 * metrics read them. They correspond to ZooKeeper's ServerStats, ServerCnxn stats and Leader's
 * BufferStats. Times are in monotonic ms unless a comment says otherwise.
 */

import { Distribution, MinMaxSum, OperationTimes, SizeRange } from "./series.ts";

/** Each frame begins with its length. */
const LENGTH_PREFIX_BYTES = 4;

/** The counters of a whole server. */
export class ServerCounters {
  /** Start of the server in monotonic ms, from which `uptime` is computed. */
  startedAtMs: number;

  // ---- client traffic

  /** Number of frames from clients, including connect requests. */
  packetsReceived = 0;
  /** Number of frames to clients, including notifications. */
  packetsSent = 0;
  /** Requests received and not yet answered, on all connections. */
  outstanding = 0;
  /** Time from a request's arrival to its reply in ms. */
  readonly latency = new MinMaxSum();
  /** Size of replies to clients in bytes. */
  readonly responseSize = new SizeRange();
  /** Size of proposals in bytes; only recorded by a leader or a standalone server. */
  readonly proposalSize = new SizeRange();

  /** Bytes from and to clients, including the length prefixes of frames. */
  bytesReceived = 0;
  bytesSent = 0;
  /**
   * The same as `latency` with quantiles, separately for requests that became a txn and for all
   * others.
   */
  readonly updateLatency = new Distribution();
  readonly readLatency = new Distribution();
  /** The same by operation, with a resolution below one ms. */
  readonly operations = new OperationTimes();

  // ---- connections and sessions

  connectionsAccepted = 0;
  /** Connections refused because of maxClientCnxns or other limits. */
  connectionsRejected = 0;
  /** Connections that the server reset, or refused to give a session because of its throttle. */
  connectionsDropped = 0;
  /** Connections that were closed because an operator asked to shed them. */
  connectionsShed = 0;
  /** Connections that were closed because they did not open a session in time. */
  sessionlessExpired = 0;
  /** Requests refused because of largeRequestMaxBytes. */
  largeRequestsRejected = 0;
  /** Requests refused because they had waited longer than throttled_op_wait_time. */
  throttledOps = 0;
  /** Requests answered with an error because a frame or record could not be decoded. */
  malformedRequests = 0;
  authFailed = 0;
  sessionsCreated = 0;
  sessionsExpired = 0;
  /** Sessions that a client has resumed on this server. */
  sessionsRevalidated = 0;
  /** On a leader: how often a learner has asked whether a client may resume its session. */
  revalidationsAsked = 0;
  /** Clients that have named the ensemble which they expect, rightly or wrongly. */
  ensembleAuthPassed = 0;
  ensembleAuthFailed = 0;

  // ---- requests and txns

  reads = 0;
  writes = 0;
  /** Size in bytes of path and data of each node that was written. */
  readonly writeSizes = new NamespaceSizes();
  /** Transactions applied to the tree. */
  txnsApplied = 0;
  /** The applied txns that came from a leader. */
  commitsReceived = 0;
  /** Txns that this server has proposed and committed as a leader. */
  proposals = 0;
  commits = 0;
  /** Time from a leader's proposal to its commit in ms. */
  readonly quorumAckMs = new Distribution();
  /**
   * Time in ms from the leader's wall clock in a proposal to this learner's wall clock when it
   * arrived.
   */
  readonly proposalMs = new Distribution();
  /** Time in ms from the leader's wall clock in a txn to its application to this tree. */
  readonly propagationMs = new Distribution();
  /** Watch events sent to clients. */
  watchesFired = 0;
  /** How many watchers each event has reached. The index is the event's EventType minus 1. */
  readonly watchersReached = [
    new Distribution(),
    new Distribution(),
    new Distribution(),
    new Distribution(),
  ] as const;
  /** Txns after which the tree's digest differed from the leader's. */
  digestMismatches = 0;

  // ---- storage

  /** Log writes that took longer than fsync.warningthresholdms. */
  slowFsyncs = 0;
  readonly fsyncMs = new Distribution();
  /** Number of txns in each write of the log (group commit). */
  readonly groupTxns = new Distribution();
  snapshots = 0;
  snapshotsFailed = 0;
  readonly snapshotMs = new Distribution();
  /** Time in ms to recover snapshot and log. */
  readonly recoveryMs = new Distribution();
  /** Number of txns that recovery has replayed. */
  readonly recoveredTxns = new Distribution();

  // ---- elections, synchronization and repair

  /** Time in ms from the first attempt to reach a leader until this server serves. */
  readonly followerSyncMs = new Distribution();
  readonly observerSyncMs = new Distribution();
  readonly electionMs = new Distribution();
  elections = 0;
  /**
   * How often this server suspected its leader of having failed (docs/design/failure-detection.md).
   */
  leaderSuspicions = 0;
  /** How often this server ended its role because of such a suspicion. */
  leadersAbandoned = 0;
  /** How often heartbeats decided an election that votes could not decide. */
  leaderAppointments = 0;
  /**
   * How often this server set its damaged files aside, to get its leader's data
   * (docs/design/repair.md).
   */
  repairs = 0;
  /** How often the scrubber has read all files of the running server, and found them whole. */
  scrubRounds = 0;
  /** How often the scrubber found damage. */
  scrubFindings = 0;
  /**
   * Learners that this server synchronized by sending txns (DIFF), and by sending its tree (SNAP).
   */
  diffsSent = 0;
  snapsSent = 0;

  // ---- statecharts

  /** Steps of the chart interpreter. Requests need none, so this hardly changes under load. */
  chartSteps = 0;
  /** Events that no active state of a chart handles: worth investigating, never fatal. */
  unexpectedEvents = 0;

  constructor(startedAtMs: number) {
    this.startedAtMs = startedAtMs;
  }

  /**
   * Resets the counters, for the command `srst` (ZooKeeper's StatResetCommand). The uptime is
   * kept, and so are the counters on which the server acts. The server limits its outstanding
   * requests and its repairs, and the command `snapshot` waits for a snapshot to be counted.
   */
  reset(): void {
    const { startedAtMs, outstanding, repairs, snapshotMs, snapshotsFailed } = this;
    const kept = { outstanding, repairs, snapshotMs, snapshotsFailed };
    Object.assign(this, new ServerCounters(startedAtMs), kept);
  }

  /**
   * Counts the reply to a client's request. `size` is the reply's size in bytes, without its length
   * prefix.
   * @returns the request's latency in whole ms
   */
  countReply(
    op: number,
    isWrite: boolean,
    size: number,
    receivedMs: number,
    nowMs: number,
  ): number {
    // Whole milliseconds, like ZooKeeper's clock, because monitoring tools parse these numbers as
    // integers. The mean is still exact.
    const latencyMs = Math.floor(nowMs) - Math.floor(receivedMs);

    this.latency.add(latencyMs);
    if (isWrite) {
      this.updateLatency.add(latencyMs);
    } else {
      this.readLatency.add(latencyMs);
    }
    this.operations.add(op, nowMs - receivedMs);

    this.packetsSent++;
    this.bytesSent += size + LENGTH_PREFIX_BYTES;
    this.responseSize.add(size);

    return latencyMs;
  }

  /** Starts a new window for the quantiles, which cover the last one to two windows. */
  rotate(): void {
    for (const series of Object.values(this).flat()) {
      if (series instanceof Distribution || series instanceof NamespaceSizes) series.rotate();
    }
  }
}

/** Counters of one client connection (ServerCnxn's stats), as printed by `cons`. */
export class ConnectionCounters {
  /** Time of the accept in ms since 1970. */
  readonly establishedMs: number;
  /** Number of frames from and to the client. */
  received = 0;
  sent = 0;
  /** Requests received and not yet answered. */
  outstanding = 0;
  /** OpCode of the last answered request; 0 (notification) before the first. */
  lastOp = 0;
  /** The number that the client gave that request; -1 before the first. */
  lastCxid = -1;
  /** Zxid of the last reply, -1 before the first. */
  lastZxid = -1;
  /** Time of the last reply in monotonic ms. */
  lastResponseMs = 0;
  lastLatencyMs = 0;
  readonly latency = new MinMaxSum();

  constructor(establishedMs: number) {
    this.establishedMs = establishedMs;
  }

  /** Called when a reply was queued. */
  countReply(op: number, cxid: number, zxid: number, nowMs: number, latencyMs: number): void {
    this.lastOp = op;
    this.lastCxid = cxid;
    this.lastZxid = zxid;
    this.lastResponseMs = nowMs;
    this.lastLatencyMs = latencyMs;
    this.latency.add(latencyMs);
  }

  /** Resets the counters, for `crst`. */
  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.lastOp = 0;
    this.lastCxid = -1;
    this.lastZxid = -1;
    this.lastResponseMs = 0;
    this.lastLatencyMs = 0;
    this.latency.reset();
  }
}

/**
 * Read-only view of counters: the same fields without the methods that change them. Getters and
 * methods such as `average` remain.
 */
export type ReadonlyCounters<T> = {
  readonly [K in keyof T as K extends "add" | "reset" | "countReply" ? never : K]: T[K] extends
    | number
    | ((...rest: never[]) => unknown)
    ? T[K]
    : ReadonlyCounters<T[K]>;
};

/** Further namespaces are counted together, because clients decide how many there are. */
export const MAX_NAMESPACES = 100;

/** Longer names count as `OTHER_NAMESPACES`, because `mntr` prints each name five times. */
const MAX_NAME_CHARACTERS = 255;

/** The name under which the rest is counted. No real namespace has it, since it has a slash. */
export const OTHER_NAMESPACES = "/other";

/**
 * Sizes in bytes by namespace, which is the first element of a path: "a" for "/a/b" (ZooKeeper's
 * write_per_namespace).
 */
export class NamespaceSizes {
  readonly #byName = new Map<string, Distribution>();

  // The namespace of the last call, as "/name/", and its sizes. No valid path begins with "//".
  #lastPrefix = "//";
  #lastSizes = new Distribution();

  /** Counts a size for the namespace of the path. The root belongs to no namespace. */
  add(path: string, size: number): void {
    // Most writes are in the same namespace as the one before, which is found without creating a
    // string.
    if (!path.startsWith(this.#lastPrefix)) {
      if (path.length < 2) return;

      const end = path.indexOf("/", 1);
      const name = end < 0 ? path.slice(1) : path.slice(1, end);
      this.#lastSizes = this.#sizesOf(name.length > MAX_NAME_CHARACTERS ? OTHER_NAMESPACES : name);
      this.#lastPrefix = `/${name}/`;
    }

    this.#lastSizes.add(size);
  }

  entries(): Iterable<readonly [namespace: string, sizes: Distribution]> {
    return this.#byName;
  }

  rotate(): void {
    for (const sizes of this.#byName.values()) sizes.rotate();
  }

  #sizesOf(name: string): Distribution {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;

    if (this.#byName.size >= MAX_NAMESPACES && name !== OTHER_NAMESPACES) {
      return this.#sizesOf(OTHER_NAMESPACES);
    }

    const sizes = new Distribution();
    // The key is a copy, because in V8 a slice of a string keeps the whole path in memory.
    this.#byName.set([...name].join(""), sizes);
    return sizes;
  }
}
