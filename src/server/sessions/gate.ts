/**
 * The gate of a server decides what a client's connection may send and receive: when it gets its
 * session, whether its writes are passed on, and whether its output must wait. Whether a session
 * lives is decided by the authority (authority.ts). docs/sessions.md explains both.
 *
 * A new session is established when its createSession is applied. A resumed one is established when
 * the leader has committed its *move*: a txn that records that the session has a new connection, so
 * that all servers stop taking writes from older ones.
 *
 * The searches `sessions` compare and restore the state of this folder's objects. So fields that
 * change are `private`, because a `#field` cannot be read from outside.
 */
import { type SessionId, ZERO_ZXID, type Zxid } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { isSessionMove, REFUSAL_CXID, type Txn } from "../../common/protocol/txn.ts";
import type { GateOptions, SessionConnection } from "./gate-options.ts";
import { Leases } from "./leases.ts";
import { LocalSessions } from "./local-sessions.ts";
import { OrphanedWrites } from "./orphaned-writes.ts";
import { creationOf, ownRequest, type Upstream, type WriteRequest } from "./upstream.ts";
import { WriteFence } from "./write-access.ts";

/** If a move takes longer than this, its client is answered before the move is committed. */
const SLOW_MOVE_MS = 100;

/** One object keeps the sessions of all connections of a server. */
export class SessionGate<C extends SessionConnection> {
  readonly leases: Leases<C>;
  readonly fence: WriteFence<C>;

  /** Submitted writes whose connections have ended. */
  readonly orphans = new OrphanedWrites();

  readonly #options: GateOptions<C>;

  /** For each session, the number of unanswered calls of `AuthorityLink.revalidate`. */
  private readonly revalidations = new Map<SessionId, number>();

  /** null unless `localSessionsEnabled` is set or this server is read-only. */
  private local: LocalSessions | null = null;

  /** The last txn that was applied or loaded. */
  private lastZxid = ZERO_ZXID;

  /** This server's role; null between two roles. */
  private upstream: Upstream | null = null;

  /** Whether the last role that `resubmitted` was called for is that of an observer. */
  private wasObserver = false;

  constructor(options: GateOptions<C>) {
    this.#options = options;
    this.leases = new Leases(options, {
      markActive: this.markActive,
      confirmed: (connection) => this.#answerBeforeMove(connection),
    });
    this.fence = new WriteFence(options.clients, (zxid) => this.#treeReplaced(zxid));
  }

  get hasLocalSessions(): boolean {
    return this.#options.settings.localSessionsEnabled;
  }

  get localSessionCount(): number {
    return this.local?.size ?? 0;
  }

  // ---- roles

  /**
   * A role starts. Its caller then submits the unanswered writes again, and calls `resubmitted`.
   */
  roleStarted(upstream: Upstream): void {
    const { clients, settings } = this.#options;
    this.upstream = upstream;

    // A server without a leader can have only local sessions, whatever its settings say. Those
    // then last until it has a leader.
    if (!settings.localSessionsEnabled) this.local = null;
    if (settings.localSessionsEnabled || upstream.mode === "read-only") {
      this.local ??= this.#createLocalSessions();
    }
    this.local?.roleStarted();

    // Clients that have stayed connected are new to this role.
    for (const { sessionId, remote } of clients.bySession.values()) {
      upstream.authority?.connectedFrom?.(sessionId, remote);
    }

    this.leases.serve(upstream);
  }

  /**
   * Forgets the orphans of the last role, and repeats the requests for sessions that it has not
   * answered. `newEpoch`: whether the epoch differs from that of the last role.
   */
  resubmitted({ newEpoch }: { readonly newEpoch: boolean }): void {
    const upstream = this.#role;

    // In a new epoch, an orphan that is not committed by now never will be. In the same epoch, it
    // cannot arrive later if this server was a follower and still is, because the leader has closed
    // the old link. But if it was an observer, its last master may still pass the orphan on. And if
    // it has become one, it may have connected to a master, so the leader still reads the old link.
    const isObserver = upstream.mode === "observer";
    const orphansMayArrive = !newEpoch && (this.wasObserver || isObserver);
    if (orphansMayArrive) this.local?.lostWritesOf(this.orphans.keys());
    this.orphans.clear();
    this.wasObserver = isObserver;

    this.revalidations.clear();
    for (const connection of this.#options.clients.bySession.values()) {
      if (connection.isOpening) this.#repeatRequest(connection, { newEpoch });
    }
  }

  roleEnded(): void {
    this.upstream = null;
    this.leases.serve(null);
  }

  /**
   * All connections were dropped, which has made orphans of their submitted writes. The orphans are
   * forgotten here, so their local sessions must end.
   */
  clientsDropped(): void {
    this.leases.serve(null);
    this.local?.lostWritesOf(this.orphans.keys());
    this.orphans.clear();
  }

  /** Called at the end of each turn of the event loop. */
  expireLocalSessions(nowMs: number): void {
    this.local?.expire(nowMs);
  }

  // ---- what clients ask for

  /** The client asks for a new session, which gets this id. */
  create(connection: C, sessionId: SessionId): void {
    connection.createsSession = true;
    this.#attach(connection, sessionId);
    this.#submitCreation(connection);
  }

  /** The client asks for an existing session, and has its password. */
  resume(connection: C, sessionId: SessionId, lastZxidSeen: number): void {
    const { clients, timers } = this.#options;
    this.#limitTimeout(connection, sessionId);

    // If the leader does not answer, the client had better try another server. Its attempt still
    // counts as a sign of life, so that its session does not expire while it is turned away.
    if (!this.leases.admits(connection)) {
      const { authority, isBehind } = this.#role;
      const { timeoutMs } = connection;
      this.local?.touch(sessionId, timeoutMs);
      authority?.keepAlive([{ sessionId, timeoutMs }]);

      const cause = isBehind
        ? "it is too far behind its leader"
        : "it gets no response from a leader that has a quorum";
      clients.turnAway(connection, `this server cannot resume the session, because ${cause}`);
      return;
    }

    // A session has only one connection on a server: the latest one to ask for it.
    const previous = clients.bySession.get(sessionId);
    if (previous !== undefined) clients.end(previous, "moved");

    this.fence.resumed(connection, sessionId, lastZxidSeen);
    this.#attach(connection, sessionId);
    this.#revalidate(connection);

    // The authority may have answered during the call.
    if (!connection.awaitsSession) return;
    timers.set(slowMoveTimer(connection), SLOW_MOVE_MS, () => this.#reportSlowMove(connection));
  }

  /** Passes a client's write to the leader, unless it is the close of a local session. */
  submit(request: WriteRequest): void {
    const upstream = this.#role;
    const isAnswered = this.local?.intercept(request, upstream) ?? false;
    if (!isAnswered) upstream.submit(request);
  }

  /** Passes on the sign of life in the connection's `lastActiveMs`, and has its lease renewed. */
  heard(connection: C): void {
    const { sessionId, timeoutMs } = connection;
    this.local?.touch(sessionId, timeoutMs);

    if (this.upstream?.authority?.touch?.(sessionId, timeoutMs) === false) {
      this.leases.sessionExpiring(connection);
    } else {
      this.leases.heard(connection);
    }
  }

  /** Counts the client as active now, although nothing may have been read from it. */
  readonly markActive = (connection: C): void => {
    connection.lastActiveMs = this.#options.environment.monotonicMs();
    this.heard(connection);
  };

  // ---- what the ensemble says

  /**
   * A txn was applied, and the request that it stems from is answered.
   * @param connection that of the txn's session, if it has one here
   */
  applied(txn: Txn, connection: C | undefined): void {
    const { sessionId } = txn;
    this.lastZxid = txn.zxid;

    if (isSessionMove(txn)) {
      // The session's orphans need not be remembered any more. A later connection is served only
      // after its own move, which follows every write that this server has passed on.
      this.orphans.delete(sessionId);
      this.fence.moved(txn, connection);
    } else if (txn.type === OpCode.createSession) {
      // A local session has no moves, so only its upgrade shows the other servers that its client
      // may have left the connections that it opened to them.
      if (this.#isUpgradeElsewhere(sessionId)) this.fence.moved(txn, connection);

      this.local?.applied(txn);
      if (connection !== undefined) this.#created(connection);
    } else if (txn.type === OpCode.closeSession) {
      this.local?.applied(txn);
      this.fence.closed(sessionId);
      if (connection === undefined) return;

      this.leases.sessionEnded(connection, txn);
      this.#ended(connection, txn.cxid === 0 ? "expired" : "closed");
    } else if (connection?.isOpening) {
      this.#writeApplied(connection);
    }
  }

  /** The answer to `AuthorityLink.revalidate`. */
  revalidated(sessionId: SessionId, isAlive: boolean): void {
    const { clients, counters } = this.#options;

    // Only the answer to the session's latest request counts. The others are meant for earlier
    // connections.
    const pending = this.revalidations.get(sessionId) ?? 1;
    if (pending > 1) {
      this.revalidations.set(sessionId, pending - 1);
      return;
    }
    this.revalidations.delete(sessionId);

    // The client may have disconnected, or the session may have been closed, in the meantime.
    const connection = clients.bySession.get(sessionId);
    if (connection === undefined || !connection.isOpening) return;

    // The leader does not know a local session, so for such a session its "no" does not count.
    if (!isAlive && !this.local?.has(sessionId)) {
      this.#refuse(connection);
      return;
    }

    // If the move was slow, the client has its ConnectResponse already, and its requests wait.
    counters.sessionsRevalidated++;
    if (connection.awaitsMove) {
      clients.moved(connection);
    } else {
      this.#establish(connection);
    }
  }

  /** The answer to `AuthorityLink.renew`. `expiring` is null if the leader does not name them. */
  renewed(expiring: readonly SessionId[] | null): void {
    this.leases.send({ type: "REPORT_CONFIRMED", expiring });
  }

  // ---- internals

  get #role(): Upstream {
    return required(this.upstream, "Only a server that has a role takes requests for its leader.");
  }

  /** A txn that the new tree has skipped may have closed any local session, so they all end. */
  #treeReplaced(zxid: Zxid): void {
    if (zxid > this.lastZxid) this.local = null;
    this.lastZxid = zxid;
  }

  #attach(connection: C, sessionId: SessionId): void {
    // The lease may count from now, because the leader starts the session's timeout later: when it
    // gets the request that the caller is about to send.
    connection.lease.fromMs = this.#options.environment.monotonicMs();

    this.#options.clients.attach(connection, sessionId);
    this.leases.sessionRequested();
  }

  #submitCreation(connection: C): void {
    if (this.local === null) {
      this.#role.submit(creationOf(connection, this.#role.serverId));
      return;
    }

    this.local.create(connection);
    this.revalidated(connection.sessionId, true);
  }

  /** With local sessions, every createSession is an upgrade. */
  #isUpgradeElsewhere(sessionId: SessionId): boolean {
    return this.#options.settings.localSessionsEnabled && !this.local?.isHomeOf(sessionId);
  }

  /** A createSession was applied. It may also be an upgrade, which nobody awaits. */
  #created(connection: C): void {
    if (!connection.awaitsSession || !connection.createsSession) return;

    this.#options.counters.sessionsCreated++;
    this.#establish(connection);
  }

  #repeatRequest(connection: C, { newEpoch }: { readonly newEpoch: boolean }): void {
    if (!connection.createsSession) {
      this.#revalidate(connection);
    } else if (newEpoch) {
      // The new leader's history does not contain the createSession, and never will.
      this.#submitCreation(connection);
    } else {
      // The leader is the same, and may or may not still have the createSession.
      this.#options.clients.end(connection, "unknownOutcome");
    }
  }

  /** Asks whether the session is alive, and for its move to this connection. */
  #revalidate(connection: C): void {
    const { settings, database } = this.#options;
    const { sessionId } = connection;

    // No write of an earlier connection may take effect after the client has its answer. A move is
    // ordered after those writes. But local sessions and those of a standalone server have no
    // moves, so they wait until the writes are applied.
    const isLocal = settings.localSessionsEnabled && !database.sessions.has(sessionId);
    if ((isLocal || this.#role.mode === "standalone") && this.orphans.has(sessionId)) return;

    this.#ask(connection);
  }

  /**
   * The leader does not know a local session. It is asked all the same, because its answer comes
   * after all earlier writes of the session, and the new connection must wait for those.
   */
  #ask(connection: C): void {
    const { sessionId, timeoutMs } = connection;
    const { authority } = this.#role;
    const isLocal = this.local?.resume(connection) ?? false;

    if (authority !== null) {
      this.revalidations.set(sessionId, (this.revalidations.get(sessionId) ?? 0) + 1);
      authority.revalidate(sessionId, timeoutMs);
    } else if (isLocal) {
      this.revalidated(sessionId, true);
    } else {
      // After "no such session", the client would give up a session that may still exist.
      this.#options.clients.end(connection, "noLeader");
    }
  }

  /**
   * The leader does not have the session. But it may be another server's local session, whose
   * upgrade can still arrive. So it is closed first, and `applied` tells the client.
   */
  #refuse(connection: C): void {
    const { serverId, asksQuorum } = this.#role;

    // Apache's leader would close the session even if it had been upgraded meanwhile.
    if (!this.hasLocalSessions || !asksQuorum) {
      this.#ended(connection, "expired");
      return;
    }

    const cxid = REFUSAL_CXID;
    this.#role.submit(ownRequest(serverId, connection.sessionId, OpCode.closeSession, { cxid }));
  }

  /** Asks again, after the writes of an earlier connection or after a refusal that has failed. */
  #writeApplied(connection: C): void {
    const isPostponed = !connection.createsSession && !this.revalidations.has(connection.sessionId);
    if (this.upstream !== null && isPostponed) this.#revalidate(connection);
  }

  /**
   * The move is slow. A client that is not answered in time tries the next server, where its move
   * would take as long again. So the client is reported, because a confirmation needs no disk.
   */
  #reportSlowMove(connection: C): void {
    if (!connection.awaitsSession) return;

    this.markActive(connection);
    this.leases.reportActive();
  }

  /**
   * The leader has not named the session as expiring. Any earlier end of it is applied here by now,
   * so it lives if this server knows it.
   */
  #answerBeforeMove(connection: C): void {
    const { clients, database } = this.#options;
    const { sessionId } = connection;
    if (!database.sessions.has(sessionId) && !this.local?.has(sessionId)) return;

    clients.awaitMove(connection);
    this.#establish(connection);
  }

  /**
   * A resumed session gets no longer timeout than its createSession names, or is about to name. The
   * next leader, and a standalone server after its restart, will know only that one.
   */
  #limitTimeout(connection: C, sessionId: SessionId): void {
    const limitMs =
      this.#options.database.sessions.get(sessionId) ?? this.local?.timeoutOf(sessionId);
    connection.timeoutMs = Math.min(connection.timeoutMs, limitMs ?? connection.timeoutMs);
  }

  /** Gives the client its session, and starts to serve it. */
  #establish(connection: C): void {
    const { clients, timers } = this.#options;

    // This server may have learned of the session only since the request.
    this.#limitTimeout(connection, connection.sessionId);
    timers.clear(slowMoveTimer(connection));
    clients.confirm(connection);
    this.upstream?.authority?.connectedFrom?.(connection.sessionId, connection.remote);

    // The client could not ping while it waited, so its first lease may have run out. Counting the
    // client as active has the lease renewed.
    const isReportDue = connection.lastActiveMs > connection.lease.fromMs;
    if (isReportDue || !this.leases.isFresh(connection)) this.markActive(connection);

    if (connection.isServed) clients.read(connection);
  }

  /** The session was closed by its client, whose answer has been written, or has expired. */
  #ended(connection: C, reason: "closed" | "expired"): void {
    const { clients } = this.#options;
    if (connection.awaitsSession) {
      clients.refuse(connection);
    } else if (connection.isServed) {
      clients.end(connection, reason);
    }
  }

  #createLocalSessions(): LocalSessions {
    return new LocalSessions(this.#options, {
      tryClose: (sessionId) => {
        const { clients } = this.#options;
        const connection = clients.bySession.get(sessionId);
        if (connection === undefined || !clients.answerClose(connection)) return false;

        clients.end(connection, "closed");
        return true;
      },
      expired: (sessionId) => this.#localSessionExpired(sessionId),
    });
  }

  #localSessionExpired(sessionId: SessionId): void {
    const connection = this.#options.clients.bySession.get(sessionId);
    if (connection === undefined) return;

    if (!connection.awaitsSession) {
      this.#ended(connection, "expired");
      return;
    }

    // The session's upgrade may be committed but not applied yet, so only the leader can tell the
    // client that it has ended.
    if (this.upstream !== null && !this.revalidations.has(sessionId)) this.#ask(connection);
  }
}

/** The id of the timer that notices a slow move of this connection's session. */
function slowMoveTimer({ socket }: SessionConnection): string {
  return `client.${socket}:move`;
}
