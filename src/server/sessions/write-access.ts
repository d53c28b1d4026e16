/** Runs the write-access chart (spec/session/write-access.machine.ts) for all connections. */
import {
  type WriteAccessEffect,
  type WriteAccessEvent,
  writeAccessMachine,
} from "../../../spec/session/write-access.machine.ts";
import { type SessionId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { compileTable, UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { threshold } from "../../common/threshold.ts";
import type { Clients, SessionConnection } from "./gate-options.ts";

export const accessTable = compileTable(writeAccessMachine);

/** The map of newest sockets grows by at least this many entries before it is pruned again. */
const MIN_ENTRIES_BETWEEN_PRUNES = threshold("newest sockets", 1000, 1);

export class WriteFence<C extends SessionConnection> {
  readonly #clients: Clients<C>;
  readonly #onTreeReplaced: (zxid: Zxid) => void;

  /** The zxid of the last loaded tree. Any txn up to it may have been any session's move. */
  private loadedZxid = ZERO_ZXID;

  /** For each open session, the zxid of the last move that was applied since then. */
  private readonly lastMoveZxids = new Map<SessionId, Zxid>();

  /**
   * Of the sockets that have asked for a session, the one that was accepted last. An entry is
   * needed as long as an older socket may still ask for the same session.
   */
  private readonly newestSockets = new Map<SessionId, number>();
  private pruneAtSize = MIN_ENTRIES_BETWEEN_PRUNES.value;

  constructor(clients: Clients<C>, onTreeReplaced: (zxid: Zxid) => void = () => {}) {
    this.#clients = clients;
    this.#onTreeReplaced = onTreeReplaced;
  }

  resumed(connection: C, sessionId: SessionId, lastZxidSeen: number): void {
    const { socket } = connection;
    const newestSocket = this.#recordSocket(sessionId, socket);
    const lastMoveZxid = this.lastMoveZxids.get(sessionId) ?? this.loadedZxid;
    this.send(connection, { type: "RESUMED", socket, newestSocket, lastZxidSeen, lastMoveZxid });
  }

  /** A move, or another server's upgrade, was applied. `connection`: that of its session here. */
  moved({ sessionId, zxid }: Txn, connection: C | undefined): void {
    this.lastMoveZxids.set(sessionId, zxid);
    if (connection === undefined) return;

    if (connection.isOpening) connection.appliedMoves++;
    const { isOpening, appliedMoves, isBusy } = connection;
    this.send(connection, { type: "MOVE_APPLIED", isOpening, appliedMoves, isBusy });
  }

  /** Recovery or a leader's snapshot has replaced the tree, which does not show its moves. */
  treeReplaced(zxid: Zxid): void {
    this.loadedZxid = zxid;
    this.lastMoveZxids.clear();
    this.#onTreeReplaced(zxid);
  }

  /** Takes a step of the connection's chart. Returns its effect, on which a write depends. */
  send(connection: C, event: WriteAccessEvent): WriteAccessEffect["type"] | undefined {
    const from = connection.writeAccess;
    const column = accessTable.columnOf(from, event);
    const next = accessTable.next(from, column);
    if (next === UNEXPECTED) return undefined;

    connection.writeAccess = next;
    const effect = accessTable.effects(from, column)[0]?.type;
    if (effect === "connection.end") this.#clients.end(connection, "moved");
    return effect;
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
