import type { ServerId, SessionId } from "../../../../spec/vocabulary.ts";
import type { Upstream, WriteRequest } from "../upstream.ts";

export interface ReadOnlyOptions {
  /** Answers NOTREADONLY. */
  refused(request: WriteRequest): void;
  /**
   * Closes the connection without an answer. After "no such session", the client would give up a
   * session that may still exist.
   */
  unknown(sessionId: SessionId): void;
}

/**
 * Replaces the role while this server has no leader (ReadOnlyZooKeeperServer). Reads are answered
 * from the tree as usual, and all other requests are refused. `LocalSessions` creates and closes
 * the sessions.
 */
export class ReadOnlyUpstream implements Upstream {
  readonly asksQuorum = false;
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
    this.#options.unknown(sessionId);
  }

  checkSession(): void {}

  keepAlive(): void {}

  touch(): void {}

  renew(): void {}
}
