import type { SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { threshold } from "../../common/threshold.ts";
import type { Clients, SessionConnection } from "./gate-options.ts";

/**
 * Whether the writes of a connection are accepted. A client that loses a connection resumes its
 * session on a new one, and no write of the old connection may take effect after that
 * (docs/decisions/0009-clients-stay-when-a-leader-goes.md, "A session has one connection that
 * writes"). Reads are never affected.
 *
 * ```
 * granted  <──  unproven        overtaken
 *    └─────────────┴────────────────┴──────>  superseded
 * ```
 *
 * A connection that resumes a session starts in one of the upper three, and a connection that
 * creates one starts as `granted`. These are not states of the server-connection chart, because
 * they are independent of its states: a connection can be paused, or wait for a login, with each
 * of them. They would be a parallel region, and a chart that is compiled to an integer has none.
 */
export type WriteAccess =
  /** As far as this server knows, this is the client's current connection. */
  | "granted"
  /**
   * The ConnectRequest names a zxid from before the session's last move to a new connection, so the
   * client may have abandoned this connection long ago. A write that arrived together with the
   * ConnectRequest is refused with CONNECTIONLOSS. Once those requests are read, access is granted.
   */
  | "unproven"
  /**
   * A socket that this server accepted later has already asked for the same session. The first
   * write is refused with CONNECTIONLOSS, which ends the connection.
   */
  | "overtaken"
  /** The session has moved to another connection. The first write ends this one, unanswered. */
  | "superseded";

/** The map of newest sockets grows by at least this many entries before it is pruned again. */
const MIN_ENTRIES_BETWEEN_PRUNES = threshold("newest sockets", 1000, 1);

/** Keeps the `writeAccess` of all connections of a server. */
export class WriteFence<C extends SessionConnection> {
  readonly #clients: Clients<C>;

  /** For each open session, the zxid of the last move that this process has applied. */
  private readonly lastMoveZxids = new Map<SessionId, Zxid>();

  /**
   * Of the sockets that have asked for a session, the one that was accepted last. An entry is
   * needed as long as an older socket may still ask for the same session.
   */
  private readonly newestSockets = new Map<SessionId, number>();
  private pruneAtSize = MIN_ENTRIES_BETWEEN_PRUNES.value;

  constructor(clients: Clients<C>) {
    this.#clients = clients;
  }

  /**
   * A ConnectRequest may have waited in the network or in the socket for any time, and Java's
   * client sends requests right behind it. Looks for signs that the client has moved on in the
   * meantime.
   */
  resumed(connection: C, sessionId: SessionId, lastZxidSeen: number): void {
    const { socket } = connection;
    if (this.#recordSocket(sessionId, socket) > socket) {
      connection.writeAccess = "overtaken";
    } else if (lastZxidSeen < (this.lastMoveZxids.get(sessionId) ?? lastZxidSeen)) {
      connection.writeAccess = "unproven";
    }
  }

  /** A move was applied: the session has a new connection, and no other one may write any more. */
  moved({ sessionId, zxid }: Txn, connection: C | undefined): void {
    this.lastMoveZxids.set(sessionId, zxid);
    if (connection === undefined) return;

    // A connection that waits for its session sees its own move before the confirmation. If it sees
    // two moves, nobody knows which connection the client has opened last.
    const { isOpening } = connection;
    if (isOpening) connection.appliedMoves++;
    const isAmbiguous = isOpening && connection.appliedMoves > 1;

    // An established connection is the older one. It stays open while it is idle: if it were
    // closed, its client would reconnect and take the session back.
    if (!isOpening) connection.writeAccess = "superseded";
    if (isAmbiguous || (!isOpening && connection.isBusy)) this.#clients.end(connection, "moved");
  }

  /** The session's closeSession was applied. */
  closed(sessionId: SessionId): void {
    this.lastMoveZxids.delete(sessionId);
  }

  /** Records that this socket asks for the session, and returns the newest one that has done so. */
  #recordSocket(sessionId: SessionId, socket: number): number {
    const newest = Math.max(socket, this.newestSockets.get(sessionId) ?? 0);
    this.newestSockets.set(sessionId, newest);

    if (this.newestSockets.size >= this.pruneAtSize) this.#pruneNewestSockets();
    return newest;
  }

  /** Forgets the sockets that are older than every socket that can still ask for a session. */
  #pruneNewestSockets(): void {
    const oldestUnread = this.#clients.oldestUnreadSocket();
    for (const [sessionId, socket] of this.newestSockets) {
      if (socket < oldestUnread) this.newestSockets.delete(sessionId);
    }

    this.pruneAtSize = 2 * this.newestSockets.size + MIN_ENTRIES_BETWEEN_PRUNES.value;
  }
}
