import type { ServerId } from "../../../../spec/vocabulary.ts";
import type { Upstream, WriteRequest } from "../../sessions/upstream.ts";

/**
 * Stands in for a leader while this server has none and serves read-only clients
 * (ReadOnlyZooKeeperServer). It refuses all writes and syncs. Reads never come here: they are
 * answered from the tree as usual. The sessions of read-only clients are local.
 */
export class ReadOnlyUpstream implements Upstream {
  readonly asksQuorum = false;
  readonly preparesKeeperWrites = false;
  readonly mode = "read-only";
  readonly authority = null;
  readonly serverId: ServerId;
  readonly #refuse: (request: WriteRequest) => void;

  /** `refuse` answers a write or a sync with NOTREADONLY. */
  constructor(serverId: ServerId, refuse: (request: WriteRequest) => void) {
    this.serverId = serverId;
    this.#refuse = refuse;
  }

  submit(request: WriteRequest): void {
    this.#refuse(request);
  }

  sync(request: WriteRequest): void {
    this.#refuse(request);
  }
}
