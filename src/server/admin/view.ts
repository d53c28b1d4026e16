/**
 * What operator commands can read of a server (ServerView) and do to it (ServerActions). The view
 * is read-only and computed on demand, so a command that receives only the view cannot change
 * anything.
 */

import type { TransferContext } from "../../../spec/ensemble/leadership-transfer.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { ChartContent, ChartWatcher, TracedStep } from "../../common/charts/chart-trace.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import type {
  ConnectionCounters,
  ReadonlyCounters,
  ServerCounters,
} from "../../common/telemetry/counters.ts";
import type { ServerMessage } from "../../common/telemetry/message-log.ts";
import type { Authentication } from "../auth/authentication.ts";
import type { ServerConfig } from "../config/config.ts";
import type { ServerSpec } from "../config/ensemble/server-address.ts";
import type { LeaderView, SyncedLearnerView } from "../replication/leader/leader-view.ts";

/** The values of srvr's `Mode:` line. */
export type ServingMode = "standalone" | "leader" | "follower" | "observer" | "read-only";

export interface ServerView {
  readonly config: ServerConfig;
  readonly counters: ReadonlyCounters<ServerCounters>;
  readonly host: HostFacts;
  /** null while the server does not serve clients (looking, synchronizing, recovering). */
  mode(): ServingMode | null;
  /**
   * State in QuorumPeer's words: `leading - broadcast`, `following - synchronization`, `looking`.
   * Only in ensembles.
   */
  peerState(): string;
  peerChart(): ChartView;
  /** The rules by which clients log in. */
  readonly authentication: Pick<Authentication, "prove" | "admits" | "enforcedSchemes">;
  /** Whether the disk is full and writes are waiting. */
  diskIsFull(): boolean;
  /**
   * What is wrong with this server's history, until it has been repaired (decision 14); otherwise
   * null.
   */
  damage(): string | null;
  /** Lasting faults under which the server goes on, as sentences. */
  troubles(): readonly string[];
  /** What the suspicion chart says (decision 13). A full disk stalls too. */
  suspicion(): {
    readonly hasDiskFailed: boolean;
    readonly isDiskStalled: boolean;
    readonly doubtsLeader: boolean;
    readonly isConstrained: boolean;
    readonly withoutHistory: readonly number[];
  };
  /** The charts of the server itself, with their present states. */
  charts(): Iterable<{ readonly name: string; readonly state: string }>;
  /** Number of steps of all charts since the start, and the latest ones, oldest first. */
  chartSteps(): { readonly written: number; readonly lines: readonly TracedStep[] };
  /**
   * The running charts with their content. `stepped` is called for each of their steps until `end`
   * is called.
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
   * Number of messages of elections and synchronizations since the start, and those after the given
   * number, oldest first, as far as they are kept. All, if the number is from before a restart.
   */
  messages(after: number): {
    readonly written: number;
    readonly messages: readonly ServerMessage[];
  };
  /** Present time in monotonic ms and in ms since 1970. */
  monotonicMs(): number;
  wallMs(): number;
  lastProcessedZxid(): Zxid;
  /**
   * The same, but at least the beginning of a leader's epoch, as Apache's commands show it
   * (Leader.startZkServer).
   */
  shownZxid(): Zxid;
  /** Number of nodes as counted by Apache: the root counts twice, so a new tree has 5. */
  nodeCount(): number;
  /** Number of all ephemeral znodes. */
  ephemeralCount(): number;
  /** Total size of paths and data in bytes. */
  approximateDataSize(): number;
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
  /** Text of /zookeeper/config; "" on a standalone server. */
  ensembleConfigText(): string;
  /** Number of voters in the present configuration; 0 on a standalone server. */
  quorumSize(): number;
  /** null unless this server is the leader. */
  leader(): LeaderView | null;
  /** Observers that learn from this server; null if it accepts none. */
  observers(): readonly SyncedLearnerView[] | null;
  /** Members in the present configuration; none on a standalone server. */
  members(): readonly ServerSpec[];
  /**
   * Where this server listens for clients without TLS; `host` is null for all addresses. null: it
   * does not.
   */
  clientAddress(): { readonly host: string | null; readonly port: number } | null;
  /** Voters that this server has no connection to. */
  unreachable(): readonly ServerSpec[];
  /** The leader that this server follows, or itself; null while there is none, and standalone. */
  leaderId(): ServerId | null;
  /** The latest order to transfer the leadership. */
  leadershipTransfer(): LeadershipTransferView;
  /** For an observer, the id of the server it learns from; null otherwise. */
  observedServerId(): number | null;
  /**
   * The mask of ZooTrace. It has no effect here, and is kept so that `gtmk` returns what `stmk` has
   * set.
   */
  traceMask(): bigint;
}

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
  setTraceMask(mask: bigint): void;
}

/** A server's view and actions, as passed to commands. */
export interface OperatedServer {
  readonly view: ServerView;
  readonly acts: ServerActions;
}

/** State of a chart. */
interface ChartView {
  /** `following.synchronization.awaitingPlan`; "" before the start. */
  readonly state: string;
  /** The chart's description of this state. */
  readonly description: string;
  /** Monotonic time in ms at which the chart entered this state. */
  readonly sinceMs: number;
  /** Whether the chart has reached its final state. */
  readonly done: boolean;
}

export interface ConnectionView {
  readonly remote: RemoteAddress;
  /** 0n until the session is established. */
  readonly sessionId: SessionId;
  readonly timeoutMs: number;
  readonly counters: ReadonlyCounters<ConnectionCounters>;
  /** False while reading is paused. */
  readonly reading: boolean;
  /** Whether output waits for the socket to drain. */
  readonly writing: boolean;
}

/** zoetrope.clientMemory, in bytes. */
interface ClientMemoryView {
  /** zoetrope.clientMemory. */
  readonly limitBytes: number;
  /** Of all clients together, and of the one that has most. */
  now(): { readonly totalBytes: number; readonly largestBytes: number };
  of(connection: ConnectionView): number;
}

export interface SessionsView {
  /** Number of local sessions. */
  localCount(): number;
  /** Committed sessions with their timeouts in ms. */
  all(): Iterable<readonly [SessionId, number]>;
  count(): number;
  /** Buckets of the expiry queue, earliest first, in monotonic ms; null on learners. */
  buckets(): Iterable<{
    readonly expiresAtMs: number;
    readonly sessions: Iterable<SessionId>;
  }> | null;
}

/** `data…`: watches set by getData and exists, which are listed by wchs, wchc and wchp. */
export interface WatchesView {
  /** Number of data and child watches. */
  watchCount(): number;
  dataWatchCount(): number;
  dataWatchingSessions(): number;
  dataWatchedPaths(): number;
  dataWatchesByPath(): Iterable<readonly [string, Iterable<SessionId>]>;
  dataWatchesBySession(): Iterable<readonly [SessionId, Iterable<string>]>;
}

/** Information about the machine, provided by the host. */
export interface HostFacts {
  /** The lines of `envi` after the version. */
  environment(): Iterable<readonly [string, string]>;
  /** The latest snapshot on disk; null if there is none. */
  lastSnapshot(): { readonly zxid: Zxid; readonly takenAtMs: number } | null;
  /** Total size of the files in `version-2` below dataDir and dataLogDir, in bytes. */
  dataDirSize(): number;
  logDirSize(): number;
  /** -1 if the platform does not provide it. */
  openFileDescriptors(): number;
  maxFileDescriptors(): number;
}
