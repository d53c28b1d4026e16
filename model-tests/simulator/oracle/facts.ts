/**
 * The data that the parts of the simulator's oracle share: the requests that servers have received
 * (`Call`), the reference tree after each txn (`Version`), and what is known of each session. All
 * times are virtual, in milliseconds.
 */

import type { Expectation } from "../../../harness/requests/expected-writes.ts";
import type { Request } from "../../../harness/wire/messages.ts";
import type { Refinement } from "../../../linearizability/refinement/refinement.ts";
import { formatValue } from "../../../linearizability/server-rules/difference.ts";
import type {
  SignOfLife,
  SignsOfLife,
} from "../../../linearizability/server-rules/signs-of-life.ts";
import type { ErrorTolerance } from "../../../linearizability/server-rules/tolerated-errors.ts";
import { SESSION_HOLDS } from "../../../spec/invariants/session.invariants.ts";
import type { Caller } from "../../../spec/models/permissions.ts";
import {
  formatSessionId,
  formatZxid,
  type SessionId,
  type Zxid,
} from "../../../spec/vocabulary.ts";
import { opName } from "../../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../../src/common/protocol/txn.ts";
import type { ServerConfig } from "../../../src/server/config/config.ts";
import type { VirtualClock } from "../../../src/testing/host/clock.ts";
import type { Verdict } from "./rules.ts";

/** The simulated kernel may take an answer this much later than the server has decided on it. */
export const OUTPUT_DELAY_MS = 5;

export const NEVER = Number.NEGATIVE_INFINITY;

/** The state of the run as every part of the oracle sees it. `Oracle` implements it. */
export interface Facts {
  /** The settings that all servers have. */
  readonly config: ServerConfig;
  readonly clock: VirtualClock;
  readonly verdict: Verdict;
  readonly tolerance: ErrorTolerance;
  readonly refinement: Refinement;
  readonly signsOfLife: SignsOfLife;

  /** Since when there has been no fault or effect of one, and all servers serve; else infinity. */
  readonly quietSinceMs: number;

  /** The share by which the rates of two clocks may differ, such as 0.05. */
  readonly drift: number;

  /** Whether a leader may be like Apache's, which lets a client return before its old writes. */
  readonly isBesideApache: boolean;

  /** Adds a line to the timeline of the run, if somebody reads it. */
  readonly addToTimeline: ((line: string) => void) | undefined;

  /** The record of a session. It is created on first use. */
  session(id: SessionId): Session;

  /** Reports something that counts as a fault. */
  disturbed(): void;
}

/** A request that a server has received. */
export interface Call {
  readonly type: number;
  readonly xid: number;

  /** null if the request is malformed. */
  readonly request: Request | null;
  readonly bytes: number;
  readonly server: number;

  /** The request's place in its client's order: first by connection, then by index. */
  readonly connection: number;
  readonly index: number;

  /** The client's identities, with all logins before this request. */
  readonly caller: Caller;

  /** The error that it must get because a login has failed or is missing; otherwise 0. */
  readonly loginError: number;
  readonly arrivedMs: number;

  /**
   * When the bytes began to arrive with which this request has come. That is before `arrivedMs` if
   * the network has split them within frames.
   */
  readonly beganMs: number;

  /** The last committed version, and the voters, when the request arrived. */
  readonly after: Version;
  readonly voters: readonly number[];

  /** The last write before it on the same connection. */
  readonly previousWrite: Call | null;

  /** The zxid of its txn, once that is committed. */
  zxid: number | null;

  /** Whether it was answered without a txn. */
  isRefused: boolean;
}

/**
 * The reference tree after a proposed txn. A proposal may be lost, so a version can have several
 * successors; the committed versions form a single chain.
 */
export interface Version extends Expectation {
  readonly zxid: number;

  /** Both are null for the first tree. */
  readonly txn: Txn | null;
  readonly previous: Version | null;

  /** The request that the txn stems from. There are several if equal ones have the same xid. */
  readonly calls: readonly Call[];

  /** All sessions that have ended up to this txn. */
  readonly closedSessions: ReadonlySet<SessionId>;

  /**
   * `changedAt` is the zxid of the last txn that has changed a quota. `uncountedAt` is that of the
   * last txn that the leader has prepared before it had applied that change.
   */
  readonly quota: { readonly changedAt: number; readonly uncountedAt: number };

  /** The server that has proposed the txn. */
  readonly leader: number;
  isCommitted: boolean;

  /** The next committed version. */
  next: Version | null;
}

/** What the oracle knows of a session, across all its connections and servers. */
export class Session {
  readonly id: SessionId;

  /** null until a server has given the session to a client. */
  password: Buffer | null = null;

  /** The server process that has opened the session, and whether that was in read-only mode. */
  home: object | null = null;
  isReadOnly = false;

  /** Whether another process has been asked for the session. */
  hasLeftHome = false;

  /** Whether a server has told a client that the session has expired. */
  isCalledExpired = false;

  /** Whether the client has sent closeSession. */
  isGivenUp = false;

  /** The zxid of the last proposed move of the session to a new connection. */
  movedAt = 0;

  /** The zxid of the committed upgrade of the session, if it was local. */
  upgradedAt = 0;

  /** The number of the session's moves: those proposed by leaders, and those made while local. */
  moves = 0;

  /** The session timeout of each connection that has asked for the session, in order. */
  readonly timeoutsMs: number[] = [];

  /**
   * The connection that has asked for the session last, and when. `connection` is 0 if an earlier
   * one may still win the session.
   */
  newest = { connection: 0, atMs: 0 };

  /** The arrival times of the session's ConnectRequests that have got no answer. */
  readonly unansweredMs = new Set<number>();

  /** All writes that servers have received, by xid. */
  readonly writes = new Map<number, Call[]>();

  /** The writes that have changed the tree, in zxid order. */
  readonly committedWrites: Call[] = [];

  /** The zxid of the first answer on each connection. */
  readonly firstAnswers = new Map<number, number>();

  /** The time of the last traffic on the session's connections. */
  activeMs = 0;

  /** The arrival time of the last request that was answered. */
  servedMs = NEVER;

  /** All answers that the client has received. */
  readonly answers: SignOfLife[] = [];

  /** When the client has got the answer by which it believes in its ephemeral nodes, if it does. */
  ownerAnsweredMs = NEVER;

  /** The latest end of a timeout that a ConnectResponse has granted, counted from its request. */
  grantedUntilMs = 0;

  /** When the session's expiry was committed. */
  expiredMs = Number.POSITIVE_INFINITY;

  constructor(id: SessionId) {
    this.id = id;
  }

  /** Whether a client that is answered at this time gives up before the session's expiry. */
  givesUpInTime(answeredMs: number): boolean {
    return SESSION_HOLDS.ConnectedMeansAlive({
      answeredMs: answeredMs - OUTPUT_DELAY_MS,
      expiredMs: this.expiredMs,
      timeoutMs: this.timeoutsMs.length === 0 ? 0 : Math.min(...this.timeoutsMs),
    });
  }

  toString(): string {
    return `session ${formatSessionId(this.id)}`;
  }
}

/** Formats a zxid, which may also be -1. */
export const hex = (zxid: number): string => (zxid < 0 ? String(zxid) : formatZxid(zxid as Zxid));

/** Describes a request for the message of a failure. */
export function describeCall({ type, xid, request, connection, server }: Call): string {
  const what = request === null ? `a malformed ${opName(type)}` : formatValue(request);
  return `${what} (#${xid} on connection ${connection} to s${server})`;
}

/** Describes a version by its zxid, and by its request or else its txn. */
export function describeVersion({ zxid, txn, calls: [call] }: Version): string {
  if (call !== undefined) return `${hex(zxid)}, the txn of ${describeCall(call)}`;
  if (txn !== null) return `${hex(zxid)}, ${formatValue(txn.body)}`;
  return hex(zxid);
}
