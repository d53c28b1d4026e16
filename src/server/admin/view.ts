/**
 * The interface between a server and the operator's commands, metrics and health probes: what they
 * can read (ServerView) and what they can do (ServerActions). src/server/server-view.ts implements
 * both. The view is read-only and computed on demand, so a command that receives only the view
 * cannot change anything.
 *
 * A "chart" is one of the statecharts that run the server's protocol, and a "step" is one of its
 * transitions. A "learner" is a follower or an observer.
 */

import type { TransferContext } from "../../../spec/ensemble/leadership-transfer.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { ChartContent, ChartWatcher, TracedStep } from "../../common/charts/chart-trace.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import type { MemoryUse } from "../../common/memory-use.ts";
import type {
  ConnectionCounters,
  ReadonlyCounters,
  ServerCounters,
} from "../../common/telemetry/counters.ts";
import type { ServerMessage } from "../../common/telemetry/message-log.ts";
import type { Authentication } from "../auth/authentication.ts";
import type { ServerConfig } from "../config/config.ts";
import type { ClientAddress, ServerSpec } from "../config/ensemble/server-address.ts";
import type { LeaderView, SyncedLearnerView } from "../replication/leader/leader-view.ts";
import type { SubtreeSearch } from "../tree/subtree-sizes.ts";

/** The values of srvr's `Mode:` line. */
export type ServingMode = "standalone" | "leader" | "follower" | "observer" | "read-only";

/** Everything that operators can read of a running server. */
export interface ServerView {
  readonly config: ServerConfig;
  readonly counters: ReadonlyCounters<ServerCounters>;
  readonly host: HostFacts;

  /** null while the server does not serve clients (looking, synchronizing, recovering). */
  mode(): ServingMode | null;

  /**
   * The server's state in the words of Apache's QuorumPeer: `leading - broadcast`, `following -
   * synchronization`, `looking`. Only in ensembles.
   */
  peerState(): string;

  /** The chart of the server's role: looking, following, observing, leading or standalone. */
  peerChart(): ChartView;

  /** The rules by which clients log in. */
  readonly authentication: Pick<Authentication, "prove" | "admits" | "enforcedSchemes">;

  /** Whether the disk is full and writes are waiting. */
  diskIsFull(): boolean;

  /** Whether files that the next start needs have been removed, and are not written again yet. */
  lacksFiles(): boolean;

  /** Whether the server has been told to stop, and is sending its clients away. */
  isStopping(): boolean;

  /**
   * What is wrong with this server's files, until other servers have repaired them; otherwise null.
   */
  damage(): string | null;

  /** Lasting faults that do not stop the server, as sentences for the operator. */
  troubles(): readonly string[];

  /** What the failure detector has concluded from heartbeats and from the disk's response times. */
  suspicion(): {
    /** The disk is full or hangs. */
    readonly hasDiskFailed: boolean;
    /** The disk is slow, full or hangs. */
    readonly isDiskStalled: boolean;
    /** This server suspects that its leader has failed. */
    readonly doubtsLeader: boolean;
    /** Nobody can lead until the server with the newest txns reaches a quorum. */
    readonly isConstrained: boolean;
    /** Ids of the servers that have no history, and therefore no vote. */
    readonly withoutHistory: readonly number[];
  };

  /** The charts of the server itself, with their current states. */

  charts(): Iterable<{ readonly name: string; readonly state: string }>;

  /**
   * The number of steps that all charts have taken since the start, the latest steps, oldest
   * first, and the step that led each of the server's own charts into its state.
   */
  chartSteps(): {
    readonly written: number;
    readonly lines: readonly TracedStep[];
    readonly lastChanges: readonly TracedStep[];
  };

  /**
   * Subscribes to the charts. It returns the running charts with their content, and calls `stepped`
   * for each of their steps until `end` is called.
   */
  watchCharts(stepped: ChartWatcher): {
    readonly running: readonly {
      readonly name: string;
      readonly state: string;
      readonly content: ChartContent;
    }[];
    end(): void;
  };

  /**
   * The messages of elections and synchronizations. `written` is their number since the start.
   * `messages` are those after the first `after`, oldest first, as far as they are still kept. If
   * `after` is from before a restart, all kept messages are returned.
   */
  messages(after: number): {
    readonly written: number;
    readonly messages: readonly ServerMessage[];
  };

  /** The current time on the monotonic clock. */
  monotonicMs(): number;

  /** The current time in ms since 1970. */
  wallMs(): number;

  /** The zxid of the last txn that was applied to the tree. */
  lastProcessedZxid(): Zxid;

  /**
   * The zxid that Apache's commands show. It is `lastProcessedZxid`, except that a leader shows at
   * least the beginning of its own epoch (Leader.startZkServer).
   */
  shownZxid(): Zxid;

  /** Number of nodes as counted by Apache: the root counts twice, so a new tree has 5. */
  nodeCount(): number;

  /** Whether the node exists, and the ACLs of its ancestors let anybody find it. */
  isVisibleToAll(path: string): boolean;

  /** Searches the largest subtrees that begin at most `maxDepth` levels below `path`. */
  largestSubtrees(path: string, maxDepth: number): SubtreeSearch;

  /** How many TTL nodes were created and deleted since the start, also by a replay of the log. */
  ttlNodes(): { readonly created: number; readonly deleted: number };

  /** Number of all ephemeral znodes. */
  ephemeralCount(): number;

  /** Total size of paths and data in bytes. */
  approximateDataSize(): number;

  /** The memory that the tree takes, and the setting zoetrope.treeMemory. */
  treeMemory(): MemoryUse;

  /** Digests of the tree at every 128th zxid, oldest first, as two 32-bit halves. */
  digestHistory(): Iterable<{ readonly zxid: Zxid; readonly hi: number; readonly lo: number }>;

  /** Sessions that own ephemeral znodes, with their paths. */
  ephemerals(): Iterable<readonly [SessionId, Iterable<string>]>;

  /** All client connections of this server, including those without a session. */
  connections(): Iterable<ConnectionView>;
  connectionCount(): number;

  readonly clientMemory: ClientMemoryView;
  readonly sessions: SessionsView;
  readonly watches: WatchesView;

  /** The features of ClickHouse Keeper that a new session is offered; none without the setting. */
  keeperFeatures(): readonly string[];

  /** Text of /zookeeper/config; "" on a standalone server. */
  ensembleConfigText(): string;

  /** Number of voters in the current configuration; 0 on a standalone server. */
  quorumSize(): number;

  /** null unless this server is the leader. */
  leader(): LeaderView | null;

  /** Observers that learn from this server; null if it accepts none. */
  observers(): readonly SyncedLearnerView[] | null;

  /** Members in the current configuration; none on a standalone server. */
  members(): readonly ServerSpec[];

  /**
   * Where this server listens for clients without TLS; null if it does not. `host` is null if it
   * listens on all addresses.
   */
  clientAddress(): ClientAddress | null;

  /** The same for clients with TLS. */
  secureClientAddress(): ClientAddress | null;

  /** Voters that this server has no connection to. */
  unreachable(): readonly ServerSpec[];

  /**
   * The leader that this server follows, or itself; null without a leader, and on a standalone
   * server.
   */
  leaderId(): ServerId | null;

  /** The state of the latest request to transfer the leadership to another server. */
  leadershipTransfer(): LeadershipTransferView;

  /** For an observer, the id of the server it learns from; null otherwise. */
  observedServerId(): number | null;

  /**
   * The mask of ZooTrace. It has no effect here, and is kept so that `gtmk` returns what `stmk` has
   * set.
   */
  traceMask(): bigint;
}

/** A leadership transfer: the chosen successor, why it was refused, and who was elected. */
export interface LeadershipTransferView
  extends Pick<TransferContext, "successor" | "refusal" | "elected"> {
  readonly isUnderWay: boolean;
}

/** Actions of an operator that change a server. */
export interface ServerActions {
  /** Resets latency, packet and size statistics. */
  resetStatistics(): void;

  /** Resets the statistics of each client connection. */
  resetConnectionStatistics(): void;

  /** Resets the statistics of each learner. */
  resetLearnerStatistics(): void;

  /** Sets what `ServerView.traceMask` returns. */
  setTraceMask(mask: bigint): void;
}

/** A server's view and actions, as passed to commands. */
export interface OperatedServer {
  readonly view: ServerView;
  readonly actions: ServerActions;
}

/** State of a chart. */
interface ChartView {
  /** A path such as `following.synchronization.awaitingPlan`; "" before the start. */
  readonly state: string;
  /** The chart's description of this state. */
  readonly description: string;
  /** Monotonic time in ms at which the chart entered this state. */
  readonly sinceMs: number;
  /** Whether the chart has reached its final state. */
  readonly done: boolean;
}

/** One client connection. */
export interface ConnectionView {
  readonly remote: RemoteAddress;
  /** 0n until the session is established. */
  readonly sessionId: SessionId;
  /** The session's timeout. */
  readonly timeoutMs: number;
  readonly counters: ReadonlyCounters<ConnectionCounters>;
  /** False while reading is paused. */
  readonly isReading: boolean;
  /** Whether output waits for the socket to drain. */
  readonly hasBacklog: boolean;
}

/** The memory that the server holds on behalf of its clients, in bytes. */
interface ClientMemoryView {
  /** The setting zoetrope.clientMemory. */
  readonly limitBytes: number;

  /** The memory of all clients together, and of the client that has the most. */
  now(): { readonly totalBytes: number; readonly largestBytes: number };

  /** The memory of one client. */
  of(connection: ConnectionView): number;
}

/** The sessions that this server knows. */
export interface SessionsView {
  /** Number of local sessions, which only this server knows. */
  localCount(): number;

  /** Committed sessions with their timeouts in ms. */
  all(): Iterable<readonly [SessionId, number]>;

  /** Number of committed sessions. */
  count(): number;

  /** Sessions grouped by the monotonic time of their expiry, earliest first; null on learners. */
  buckets(): Iterable<{
    readonly expiresAtMs: number;
    readonly sessions: Iterable<SessionId>;
  }> | null;
}

/** The watches on this server. Data watches are those that getData, exists and addWatch set. */
export interface WatchesView {
  /** Number of data and child watches. */
  watchCount(): number;

  dataWatchCount(): number;

  // The numbers of sessions and of paths that have data watches.
  dataWatchingSessions(): number;
  dataWatchedPaths(): number;

  // Both lists are computed while they are read.
  dataWatchesByPath(): Iterable<readonly [string, Iterable<SessionId>]>;
  dataWatchesBySession(): Iterable<readonly [SessionId, Iterable<string>]>;
}

/** Information about the machine, provided by the host. */
export interface HostFacts {
  /** The keys and values that `envi` prints after the version. */
  environment(): Iterable<readonly [string, string]>;

  /**
   * Has the data directories listed in the background. `done` is called when `dataFiles` is up to
   * date, or when the host has given up waiting for that. The end of a turn follows.
   */
  listDataFiles(done: () => void): void;

  /** What the last complete listing has found. */
  dataFiles(): DataFiles;

  /** Numbers of file descriptors; -1 if the platform does not provide them. */
  openFileDescriptors(): number;
  maxFileDescriptors(): number;

  /**
   * The resident memory of the process (-1 if it cannot be read), and what the machine or the
   * container allows it.
   */
  memory(): MemoryUse;
}

/** What monitoring commands show of the files in `version-2` below dataDir and dataLogDir. */
export interface DataFiles {
  /** The total size of the files; -1 if it is not known. */
  readonly dataDirBytes: number;
  readonly logDirBytes: number;

  /** null if none is known. */
  readonly lastSnapshot: { readonly zxid: Zxid; readonly takenAtMs: number } | null;
}
