/** What the parts of the oracle remember of a run, and share. Times are virtual, in ms. */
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
import type { Excuses } from "./excuses.ts";
import type { Expectation } from "./expected-writes.ts";
import { type Request, shown } from "./messages.ts";
import type { Verdict } from "./rules.ts";

export interface Facts {
  /** The settings that all servers have. */
  readonly config: ServerConfig;
  readonly clock: VirtualClock;
  readonly verdict: Verdict;
  readonly excuses: Excuses;
  /**
   * Since when there is no fault, nothing is left of one, and all servers serve; otherwise
   * infinite.
   */
  readonly quietSinceMs: number;
  /** By how much the rates of two clocks may differ. */
  readonly drift: number;
  readonly tell: ((line: string) => void) | undefined;
  session(id: SessionId): Session;
  /** Something happens that counts as a fault. */
  disturbed(): void;
}

/** A request that a server has received. */
export interface Call {
  readonly type: number;
  readonly xid: number;
  /** null if it is malformed. */
  readonly request: Request | null;
  readonly bytes: number;
  readonly server: number;
  /** Its place in its client's order: first by connection, then by index. */
  readonly connection: number;
  readonly index: number;
  readonly caller: Caller;
  readonly arrivedMs: number;
  /** The last committed txn at that time, and the voters. */
  readonly after: Version;
  readonly voters: readonly number[];
  readonly previousWrite: Call | null;
  /** The zxid of its committed txn. */
  zxid: number | null;
  /** Whether it was answered without a txn. */
  isRefused: boolean;
}

/**
 * The reference tree after a proposed txn. Versions form a tree, since a txn may be lost; the
 * committed ones form a chain.
 */
export interface Version extends Expectation {
  readonly zxid: number;
  /** Both are null for the first tree. */
  readonly txn: Txn | null;
  readonly previous: Version | null;
  /** Its request. There are several if equal requests have the same xid. */
  readonly calls: readonly Call[];
  readonly closedSessions: ReadonlySet<SessionId>;
  /**
   * The last txn that changed a quota, and the last that was prepared before the leader had applied
   * that.
   */
  readonly quota: { readonly changedAt: number; readonly uncountedAt: number };
  /** The server that has proposed it. */
  readonly leader: number;
  isCommitted: boolean;
  /** The next committed version. */
  next: Version | null;
}

export class Session {
  readonly id: SessionId;
  /** null until a client has been told of it. */
  password: Buffer | null = null;
  /** The process that has opened it, and whether that was in read-only mode. */
  home: object | null = null;
  isReadOnly = false;
  /** Whether its client has asked for its end. */
  isGivenUp = false;
  /** The zxid of its last committed move. */
  movedAt = 0;
  /** Of each connection that has asked for it. */
  readonly timeoutsMs: number[] = [];
  /**
   * The connection that has asked last, and when; 0 if another one may still take the session from
   * it.
   */
  newest = { connection: 0, atMs: 0 };
  /** The times of the requests for it that have got no answer. */
  readonly unansweredMs = new Set<number>();
  /** By xid. */
  readonly writes = new Map<number, Call[]>();
  readonly committedWrites: Call[] = [];
  /** By connection: the zxid of its first answer. */
  readonly firstAnswers = new Map<number, number>();
  /** The last traffic on its connections. */
  activeMs = 0;
  /** The arrival of its last request that was answered. */
  servedMs = Number.NEGATIVE_INFINITY;
  /** A client gives a connection up after two thirds of its timeout without an answer. */
  believedUntilMs = 0;
  /** When its expiry was committed. */
  expiredMs = Number.POSITIVE_INFINITY;

  constructor(id: SessionId) {
    this.id = id;
  }

  toString(): string {
    return `session ${formatSessionId(this.id)}`;
  }
}

export const hex = (zxid: number): string => (zxid < 0 ? String(zxid) : formatZxid(zxid as Zxid));

export const describeCall = ({ type, xid, request, connection, server }: Call): string =>
  `${request === null ? `a malformed ${opName(type)}` : shown(request)} (#${xid} on connection ` +
  `${connection} to s${server})`;

export const describeVersion = ({ zxid, txn, calls: [call] }: Version): string =>
  `${hex(zxid)}${call !== undefined ? `, the txn of ${describeCall(call)}` : txn === null ? "" : `, ${shown(txn.body)}`}`;
