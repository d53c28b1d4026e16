/**
 * Callbacks for every operation with its position in the global order, for history recorders,
 * traces and metrics.
 */
import type { SessionId } from "../../spec/vocabulary.ts";
import type { WatchedEvent } from "./watches.ts";

/** The connection and session in which something happened. */
export interface ConnectionInfo {
  readonly sessionId: SessionId;
  /** Number of connections that have served this client so far; 0 before the first. */
  readonly generation: number;
  /** "host:port"; "" while there is no connection. */
  readonly server: string;
}

export interface RequestInfo extends ConnectionInfo {
  /**
   * Unique within the session; also the cxid in the transaction log. The exception is the client's
   * own setWatches on a new connection: these share a reserved xid (Xid.setWatches), and their
   * replies arrive in the order of the requests.
   */
  readonly xid: number;
  /** OpCode. */
  readonly op: number;
  /** The path as passed by the application. */
  readonly path: string | null;
}

export interface ReplyInfo extends RequestInfo {
  /**
   * ReplyHeader.err. Without a reply: CONNECTIONLOSS, or SESSIONEXPIRED, AUTHFAILED or CLOSING for
   * requests that were never sent, or OPERATIONTIMEOUT for one that reached its limit just before
   * it would have been sent.
   */
  readonly err: number;
  /**
   * ReplyHeader.zxid: for a write its own txn, for a read the last txn applied by the server; -1
   * without a reply.
   */
  readonly zxid: number;
}

/**
 * Called synchronously, in the order of the protocol, before the promise or the watcher is
 * notified. The connection info is that of the present moment: a request made while disconnected
 * has the generation before the one that will serve it. A call with `retry` is a new request after
 * each failure.
 */
export interface ClientObserver {
  readonly requested?: ((request: RequestInfo) => void) | undefined;
  readonly replied?: ((reply: ReplyInfo) => void) | undefined;
  /** Follows `replied` if the call has given up before: what its promise would have got. */
  ignored?(outcome: { readonly value: unknown } | { readonly error: unknown }): void;
  /** `zxid` is from the header: the txn that caused the event, or -1 from servers before 3.9. */
  notified?(event: WatchedEvent, zxid: number, connection: ConnectionInfo): void;
  /**
   * The chart's state: "connecting", "connected", "readOnly", "disconnected", "closing", "closed",
   * "expired", "authFailed".
   */
  stateChanged?(state: string, connection: ConnectionInfo): void;
}
