import type { ServerId, SessionId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { readMultiRequest } from "../../../common/protocol/multi.ts";
import { CreateFlags, OpCode } from "../../../common/protocol/opcodes.ts";
import { SessionTracker } from "../../sessions/session-tracker.ts";
import type { HeardSession, Upstream, WriteRequest } from "../upstream.ts";

export interface LocalSessionsOptions {
  readonly environment: Environment;
  readonly tickTimeMs: number;
  /** The setting `localSessionsUpgradingEnabled`. */
  readonly upgrades: boolean;
  /** Whether the session exists in this server's tree, so that the whole ensemble knows it. */
  readonly isGlobal: (id: SessionId) => boolean;
  /** The session is established: it was created, or its client reconnected. */
  readonly confirmed: (id: SessionId) => void;
  /**
   * Answers the client's closeSession; returns false if earlier requests of the session must be
   * answered first.
   */
  readonly closed: (request: WriteRequest) => boolean;
  /** The session has expired. */
  readonly expired: (id: SessionId) => void;
}

/**
 * Sessions that only this server knows (`localSessionsEnabled`; LocalSessionTracker,
 * UpgradeableSessionTracker), so that creating and closing them takes no txn. This class is between
 * a server's clients and its role. Before a session creates its first ephemeral znode, it becomes a
 * session of the ensemble, because every server must know when to delete that znode. A server
 * without a leader can only create local sessions.
 */
export class LocalSessions implements Upstream {
  readonly #options: LocalSessionsOptions;
  readonly #tracker: SessionTracker;
  /**
   * Sessions whose closeSession went to the leader. A snapshot does not show whether it was
   * committed.
   */
  readonly #closing = new Set<SessionId>();
  #upstream: Upstream | null = null;

  constructor(options: LocalSessionsOptions) {
    this.#options = options;
    this.#tracker = new SessionTracker({ tickTimeMs: options.tickTimeMs });
  }

  get serverId(): ServerId {
    return this.#role.serverId;
  }

  get mode(): Upstream["mode"] {
    return this.#role.mode;
  }

  /** Number of local sessions. */
  get size(): number {
    return this.#tracker.size;
  }

  has(sessionId: SessionId): boolean {
    return this.#tracker.isLocal(sessionId);
  }

  /** A new role starts. A session whose upgrade is not committed is local until it is. */
  serve(upstream: Upstream): this {
    this.#upstream = upstream;
    for (const id of this.#closing) this.#tracker.forget(id);
    this.#closing.clear();
    for (const { id } of [...this.#tracker.views()]) {
      if (this.#options.isGlobal(id)) {
        this.#tracker.forget(id);
      } else if (!this.#tracker.isLocal(id)) {
        this.#tracker.keepLocal(id);
      }
    }
    return this;
  }

  submit(request: WriteRequest): void {
    const { op, sessionId } = request;
    if (op === OpCode.createSession) return this.#create(request);
    if (this.#tracker.isLocal(sessionId)) {
      if (op === OpCode.closeSession && this.#options.closed(request)) {
        return this.#tracker.forget(sessionId);
      }
      if (this.#options.upgrades && this.mode !== "read-only" && createsEphemeral(request)) {
        this.#upgrade(request);
      }
    }
    if (op === OpCode.closeSession && this.#tracker.has(sessionId)) this.#closing.add(sessionId);
    this.#role.submit(request);
  }

  sync(request: WriteRequest): void {
    this.#role.sync(request);
  }

  /**
   * The leader does not know a local session, but its answer comes after all earlier writes of that
   * session.
   */
  revalidate(sessionId: SessionId, timeoutMs: number): void {
    const nowMs = this.#options.environment.monotonicMs();
    const lives =
      this.has(sessionId) && this.#tracker.revalidate(sessionId, timeoutMs, this.serverId, nowMs);
    if (lives && this.mode === "read-only") {
      this.#options.confirmed(sessionId);
    } else {
      this.#role.revalidate(sessionId, timeoutMs);
    }
  }

  touch(sessionId: SessionId, timeoutMs: number): void {
    this.#tracker.touch(sessionId, timeoutMs, this.#options.environment.monotonicMs());
    // During an upgrade, the leader already counts the session's timeout.
    if (!this.#tracker.isLocal(sessionId)) this.#role.touch(sessionId, timeoutMs);
  }

  get asksQuorum(): boolean {
    return this.#role.asksQuorum;
  }

  checkSession(session: HeardSession, answer: (isAlive: boolean) => void): void {
    this.#role.checkSession(session, (isAlive) => answer(isAlive || this.has(session.sessionId)));
  }

  keepAlive(sessions: readonly HeardSession[]): void {
    const nowMs = this.#options.environment.monotonicMs();
    for (const { sessionId, timeoutMs } of sessions) {
      this.#tracker.touch(sessionId, timeoutMs, nowMs);
    }
    this.#role.keepAlive(sessions);
  }

  renew(sessions: readonly HeardSession[]): void {
    this.#role.renew(sessions);
  }

  /** A createSession or closeSession of this session was applied, so the ensemble knows it. */
  applied(sessionId: SessionId): void {
    this.#closing.delete(sessionId);
    this.#tracker.forget(sessionId);
  }

  /**
   * These sessions have unanswered writes, which an observer's last master may still pass on. The
   * leader cannot refuse them, because a local session has no moves. So the session ends.
   */
  lostWritesOf(sessionIds: Iterable<SessionId>): void {
    if (this.#upstream?.mode === "observer") for (const id of sessionIds) this.#tracker.forget(id);
  }

  expire(nowMs: number): void {
    for (const id of this.#tracker.expire(nowMs)) {
      this.#tracker.forget(id);
      this.#options.expired(id);
    }
  }

  #create({ sessionId, body, owner }: WriteRequest): void {
    const timeoutMs = body.readInt32BE(0);
    this.#tracker.create(sessionId, timeoutMs, owner, this.#options.environment.monotonicMs());
    this.#tracker.keepLocal(sessionId);
    this.#options.confirmed(sessionId);
  }

  /** Submitted before the request that needs it, so that the order is preserved. */
  #upgrade({ sessionId, owner }: WriteRequest): void {
    const body = Buffer.allocUnsafe(4);
    body.writeInt32BE(this.#tracker.upgrade(sessionId));
    this.#role.submit({ sessionId, cxid: 0, op: OpCode.createSession, body, authInfo: [], owner });
  }

  get #role(): Upstream {
    return this.#upstream as Upstream;
  }
}

export function isEphemeral(flags: number): boolean {
  return flags === CreateFlags.ephemeral || flags === CreateFlags.ephemeralSequential;
}

function createsEphemeral({ op, body }: WriteRequest): boolean {
  // The flags are at the end of the record.
  if (op === OpCode.create || op === OpCode.create2) {
    return body.length >= 4 && isEphemeral(body.readInt32BE(body.length - 4));
  }
  if (op !== OpCode.multi) return false;
  try {
    const ops = readMultiRequest(new JuteReader(body, 0, body.length));
    return ops.some(
      (one) =>
        (one.type === OpCode.create || one.type === OpCode.create2) && isEphemeral(one.flags),
    );
  } catch (error) {
    if (error instanceof JuteError) return false;
    throw error;
  }
}
