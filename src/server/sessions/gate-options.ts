/**
 * What the code in this folder needs from the rest of a server in order to keep the sessions of its
 * clients. `ClientService` provides it with sockets and bytes, and the searches `sessions` with
 * plain data. All times are monotonic, in ms.
 */
import type { SessionId } from "../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import type { Timers } from "../../common/io/timers.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { Lease } from "./lease.ts";

/** A client's connection, as far as its session is concerned. */
export interface SessionConnection {
  /** Sockets are numbered in the order in which they were accepted. */
  readonly socket: number;
  readonly remote: RemoteAddress;

  /** The session and its negotiated timeout. */
  readonly sessionId: SessionId;
  timeoutMs: number;

  /** Whether the client asked for a new session, rather than resuming one. */
  createsSession: boolean;

  readonly lease: Lease;

  /** State in the write-access chart. */
  writeAccess: number;

  /** How many moves of the session were applied while this connection waited for its own. */
  appliedMoves: number;

  /** When the client was last active, and when a reply was last written to its output. */
  lastActiveMs: number;
  readonly lastReplyMs: number;

  /** Whether the client waits for its ConnectResponse, and whether it has got a session. */
  readonly awaitsSession: boolean;
  readonly isServed: boolean;

  /** Whether the client has got its session, while its requests still wait for the move. */
  readonly awaitsMove: boolean;

  /** Whether the ensemble has yet to commit the creation of the session, or the move. */
  readonly isOpening: boolean;

  /** Whether some of its requests are not answered yet. */
  readonly isBusy: boolean;

  /** Whether its unsent output is nothing but the reply to a ping. */
  readonly hasOnlyPingReply: boolean;

  /** Whether its unsent output contains a reply, and not only watch events. */
  readonly hasUnsentReply: boolean;
}

/** Why the rules of sessions end a connection. */
type SessionEndReason =
  | "closed"
  | "expired"
  | "moved"
  | "noLeader"
  | "unknownOutcome"
  | "silent"
  | "unconfirmed"
  | "behind";

/** The connections of a server, and what can be done with one. */
export interface Clients<C> {
  /** The connection of each session that is served or requested here. */
  readonly bySession: ReadonlyMap<SessionId, C>;

  /** All connections, including closed ones whose output the kernel may still be sending. */
  all(): Iterable<C>;

  /** The oldest socket that can still ask for a session; infinite if there is none. */
  oldestUnreadSocket(): number;

  /** Makes the connection the one of this session. It then waits for the ensemble. */
  attach(connection: C, sessionId: SessionId): void;

  /** Gives the client its ConnectResponse. */
  confirm(connection: C): void;

  /** Executes the requests that the client has sent before its ConnectResponse. */
  read(connection: C): void;

  /** Makes the client's requests wait until `moved`. */
  awaitMove(connection: C): void;
  moved(connection: C): void;

  /** Tells the client that its session has expired. */
  refuse(connection: C): void;

  /** Answers a closeSession without a txn. Returns false if earlier requests are unanswered. */
  answerClose(connection: C): boolean;

  /** Closes the connection after its output, unless that waits for a lease. */
  end(connection: C, reason: SessionEndReason): void;

  /** Resets the connection, which discards its output in this process and in the kernel. */
  sendAway(connection: C, reason: SessionEndReason): void;

  /** Closes a connection that has no session yet, so that its client tries another server. */
  turnAway(connection: C, why: string): void;
}

interface GateSettings {
  readonly tickTimeMs: number;
  readonly syncLimitMs: number;
  readonly minSessionTimeoutMs: number;
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
}

export interface GateOptions<C> {
  readonly clients: Clients<C>;
  readonly settings: GateSettings;

  /** What this server has applied. `sessions` has the timeouts with which they were created. */
  readonly database: {
    readonly sessions: ReadonlyMap<bigint, number>;
    ownsEphemerals(sessionId: SessionId): boolean;
  };

  readonly environment: Pick<Environment, "monotonicMs">;
  readonly timers: Pick<Timers, "set" | "clear">;
  readonly counters: Pick<ServerCounters, "sessionsCreated" | "sessionsRevalidated">;
  readonly logger: Logger;
}
