/**
 * Hooks by which an application can observe every request, reply and event of a client, for traces,
 * metrics and recorded histories. See `ClientOptions.observer`.
 */
import type { SessionId } from "../../spec/vocabulary.ts";
import type { WatchedEvent } from "./watches.ts";

/** The connection and session in which something happened. */
export interface ConnectionInfo {
  /** The id of the session; 0n while there is none. */
  readonly sessionId: SessionId;
  /** Number of connections that have served this client so far; 0 before the first. */
  readonly generation: number;
  /** "host:port"; "" while there is no connection. */
  readonly server: string;
}

/** A request that the client has queued for sending. */
export interface RequestInfo extends ConnectionInfo {
  /**
   * Unique within the session; also the cxid in the transaction log. The exception is the client's
   * own setWatches on a new connection: these share a reserved xid (Xid.setWatches), and their
   * replies arrive in the order of the requests.
   */
  readonly xid: number;

  /** The operation, as an `OpCode`. */
  readonly op: number;

  /** The path as passed by the application. */
  readonly path: string | null;
}

/** The outcome of a request. */
export interface ReplyInfo extends RequestInfo {
  /**
   * The `ErrorCode` of the reply; 0 for success. If there was no reply, it says why:
   * CONNECTIONLOSS, SESSIONEXPIRED, AUTHFAILED, `CLOSING`, or OPERATIONTIMEOUT for a request whose
   * limit ended just before it would have been sent.
   */
  readonly err: number;

  /**
   * The zxid of the reply: for a write that of its own txn, for a read that of the last txn that
   * the server has applied. It is -1 if there was no reply.
   */
  readonly zxid: number;
}

/**
 * Callbacks for all that a client sends and receives. They are called synchronously, in the order
 * of the protocol, and before the promise or the watcher is notified.
 *
 * The connection info is that of the moment of the callback. So a request that is made without a
 * connection has the `generation` before the one that will serve it. A call with `retry` makes a
 * new request after each failure.
 */
export interface ClientObserver {
  /** A request was queued for sending. */
  readonly requested?: ((request: RequestInfo) => void) | undefined;

  /** A request got its reply, or has failed without one. */
  readonly replied?: ((reply: ReplyInfo) => void) | undefined;

  /**
   * Follows `replied` if the call had already timed out or been aborted. `outcome` is what its
   * promise would have got.
   */
  ignored?(outcome: { readonly value: unknown } | { readonly error: unknown }): void;

  /**
   * A watch event has arrived. `zxid` is that of the txn that caused the event, or -1 from servers
   * before 3.9.
   */
  notified?(event: WatchedEvent, zxid: number, connection: ConnectionInfo): void;

  /** The client has entered another phase. `state` is a `ClientPhase`, such as "connected". */
  stateChanged?(state: string, connection: ConnectionInfo): void;
}
