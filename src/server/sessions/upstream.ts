/**
 * The interfaces through which a server's client side reaches the ensemble. The *upstream* is the
 * server's current role: a leader or a standalone server handles the calls itself, and a follower
 * or an observer forwards them to its leader. Responses come back as calls of `ClientService` and
 * of `SessionGate`.
 */
import type { ServingMode } from "../../../spec/serving/serving.machine.ts";
import type { Id, ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";

/** A request that becomes a txn (or a sync), as forwarded by the session's server. */
export interface WriteRequest {
  readonly sessionId: SessionId;

  /**
   * The client's xid; 0 for createSession and for requests of the ensemble itself (expiry, removal
   * of containers).
   */
  readonly cxid: number;

  /** An OpCode. */
  readonly op: number;

  /** The undecoded record after the RequestHeader, valid only during the call. */
  readonly body: Buffer;

  /** Identities of the connection, for ACL checks by the leader. */
  readonly authInfo: readonly Id[];

  /**
   * The server to which the client is connected. If another server owns the session, the answer is
   * SESSIONMOVED.
   */
  readonly owner: ServerId;

  /** The last txn that a learner had applied when it sent the request. Apache's do not say. */
  readonly appliedZxid?: Zxid | undefined;
}

/** A session whose client was recently active. */
export interface ActiveSession {
  readonly sessionId: SessionId;
  readonly timeoutMs: number;
}

/** This server's current role, as its clients need it. It is valid until the role ends. */
export interface Upstream {
  /** The id of this server. */
  readonly serverId: ServerId;

  readonly mode: ServingMode;

  /**
   * Whether a quorum confirms syncs and leases. That is not so if the leader, or a server that
   * passes the requests on to it, is an Apache ZooKeeper.
   */
  readonly asksQuorum: boolean;

  /** For a learner: the monotonic time in ms at which anything last arrived from its leader. */
  readonly leaderHeardMs?: number | undefined;

  /** For a learner: whether it has packets of its leader for which it has had no time yet. */
  readonly isBehind?: boolean | undefined;

  /**
   * Whether the leader understands the ops that ClickHouse Keeper adds to a multi. Any other leader
   * refuses such a multi as malformed.
   */
  readonly preparesKeeperWrites: boolean;

  /**
   * Submits a write. It is answered by `ClientService.committed`, in the order of the calls. A
   * read-only server refuses it at once.
   */
  submit(request: WriteRequest): void;

  /** Submits a sync. It is answered by `ClientService.synced`, in the order of the calls. */
  sync(request: WriteRequest): void;

  /** For a learner: whether its leader or master has no use for the `ExpiryFloor`. */
  readonly ignoresFloor?: boolean;

  /** null in read-only mode, in which nobody can be asked about sessions. */
  readonly authority: AuthorityLink | null;
}

/** The server that decides which sessions live (`SessionAuthority`), or the way to it. */
export interface AuthorityLink {
  /**
   * A client wants to resume its session on this server. Answered by `SessionGate.revalidated`, in
   * the order of the calls, possibly during this call.
   */
  revalidate(sessionId: SessionId, timeoutMs: number): void;

  /**
   * Tells the leader of active clients that cannot wait for the next `renew`. There is no answer.
   */
  keepAlive(sessions: readonly ActiveSession[]): void;

  /**
   * Reports the sessions that were active since the last call, so that this server may go on
   * answering them. Answered by `SessionGate.renewed` once the leader has the report and has heard
   * from a quorum since. That takes no disk.
   */
  renew(sessions: readonly ActiveSession[]): void;

  // The remaining methods exist only if the authority is this server itself.

  /**
   * The client was active. Called at most once per chunk of received bytes. Returns false if its
   * session has expired.
   */
  touch?(sessionId: SessionId, timeoutMs: number): boolean;

  /** Says where a client is, so that the log of its expiry can name the address. */
  connectedFrom?(sessionId: SessionId, remote: RemoteAddress): void;
}

const NO_BODY = Buffer.alloc(0);

/** A request that a server makes itself, and that therefore has no identities. */
export function ownRequest(
  owner: ServerId,
  sessionId: SessionId,
  op: number,
  { cxid = 0, body = NO_BODY }: Partial<Pick<WriteRequest, "cxid" | "body">> = {},
): WriteRequest {
  return { sessionId, cxid, op, body, authInfo: [], owner };
}

/** The request that creates a session. Its record is only the timeout. */
export function creationOf({ sessionId, timeoutMs }: ActiveSession, owner: ServerId): WriteRequest {
  const body = Buffer.allocUnsafe(4);
  body.writeInt32BE(timeoutMs);
  return ownRequest(owner, sessionId, OpCode.createSession, { body });
}
