import type { ServerId, SessionId } from "../../../../spec/vocabulary.ts";
import type { Upstream, WriteRequest } from "../base/upstream.ts";

/** How `ReadOnlyUpstream` answers the clients. */
export interface ReadOnlyOptions {
  /** Answers a write or a sync with NOTREADONLY. */
  refused(request: WriteRequest): void;

  /**
   * A client wants to resume a session, which only a leader can confirm. Its connection is closed
   * without an answer: after "no such session", it would give up a session that may still exist.
   */
  cannotRevalidate(sessionId: SessionId): void;
}

/**
 * Stands in for a leader while this server has none and serves read-only clients
 * (ReadOnlyZooKeeperServer). An `Upstream` is what writes, syncs and requests for sessions are sent
 * to; this one refuses them all. Reads never come here: they are answered from the tree as usual.
 * `LocalSessions`, in front of this class, creates and closes the sessions of read-only clients.
 */
export class ReadOnlyUpstream implements Upstream {
  readonly asksQuorum = false;
  readonly preparesKeeperWrites = false;
  readonly mode = "read-only";
  readonly serverId: ServerId;
  readonly #options: ReadOnlyOptions;

  constructor(serverId: ServerId, options: ReadOnlyOptions) {
    this.serverId = serverId;
    this.#options = options;
  }

  submit(request: WriteRequest): void {
    this.#options.refused(request);
  }

  sync(request: WriteRequest): void {
    this.#options.refused(request);
  }

  revalidate(sessionId: SessionId): void {
    this.#options.cannotRevalidate(sessionId);
  }

  // Without a leader, there is nobody to ask about sessions, or to tell of their activity.

  checkSession(): void {}

  keepAlive(): void {}

  touch(): void {}

  renew(): void {}
}
