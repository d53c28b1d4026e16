/**
 * The interface between the client side of a server and its role in the ensemble, implemented by
 * the cores of each role.
 */
import type { ServingMode } from "../../../spec/serving/serving.machine.ts";
import type { Id, ServerId, SessionId } from "../../../spec/vocabulary.ts";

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
   * The server of this connection; if it is not the session's owner, the answer is SESSIONMOVED.
   */
  readonly owner: ServerId;
}

export interface HeardSession {
  readonly sessionId: SessionId;
  readonly timeoutMs: number;
}

export interface Upstream {
  readonly serverId: ServerId;
  readonly mode: ServingMode;
  /**
   * Whether a quorum confirms syncs and leases. It does not if Apache ZooKeeper leads, or passes
   * the requests on.
   */
  readonly asksQuorum: boolean;
  /** Answered by `ClientService.committed`, in the order of the calls; read-only at once. */
  submit(request: WriteRequest): void;
  /** Answered by `ClientService.synced`, in the order of the calls. */
  sync(request: WriteRequest): void;
  /** Answered by `ClientService.revalidated`, in the order of the calls, possibly at once. */
  revalidate(sessionId: SessionId, timeoutMs: number): void;
  /**
   * Asks whether a leader with a quorum knows the session, which counts as touched. Unlike
   * `revalidate`, this waits for no disk. `answer` may never be called.
   */
  checkSession(session: HeardSession, answer: (isAlive: boolean) => void): void;
  /** These clients were heard, and cannot wait for the next `renew`. There is no answer. */
  keepAlive(sessions: readonly HeardSession[]): void;
  /** The client was active; called at most once per chunk of bytes. */
  touch(sessionId: SessionId, timeoutMs: number): void;
  /**
   * These sessions were touched since the last call. Answered by `ClientService.renewed` when the
   * leader knows so, and has heard from a quorum since.
   */
  renew(sessions: readonly HeardSession[]): void;
}
