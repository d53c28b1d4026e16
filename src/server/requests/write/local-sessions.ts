import type { ServerId, SessionId } from "../../../../spec/vocabulary.ts";
import type { Environment } from "../../../common/io/environment.ts";
import { JuteError, JuteReader } from "../../../common/protocol/jute/jute-reader.ts";
import { keeperMultiTypes } from "../../../common/protocol/keeper.ts";
import { readParts } from "../../../common/protocol/multi.ts";
import { CreateFlags, KeeperOpCode, OpCode } from "../../../common/protocol/opcodes.ts";
import { SessionTracker } from "../../sessions/session-tracker.ts";
import type { ActiveSession, Upstream, WriteRequest } from "../base/upstream.ts";

export interface LocalSessionsOptions {
  readonly environment: Environment;
  readonly tickTimeMs: number;

  /** The setting `localSessionsUpgradingEnabled`. */
  readonly isUpgradingEnabled: boolean;

  /** Whether the session exists in this server's tree, so that the whole ensemble knows it. */
  readonly isGlobal: (id: SessionId) => boolean;

  /** Whether the session's client has a connection to this server. */
  readonly isConnected: (id: SessionId) => boolean;

  /** Called when the session is established: it was created, or its client has reconnected. */
  readonly confirmed: (id: SessionId) => void;

  /**
   * Answers the client's closeSession; returns false if earlier requests of the session must be
   * answered first.
   */
  readonly tryClose: (request: WriteRequest) => boolean;

  /** Called when the session has expired. */
  readonly expired: (id: SessionId) => void;
}

/**
 * Sessions that only this server knows, so that creating and closing them takes no txn
 * (`localSessionsEnabled`; ZooKeeper's LocalSessionTracker and UpgradeableSessionTracker). A server
 * without a leader can create only such sessions.
 *
 * This class wraps the server's current role, and is itself the `Upstream` to which the requests of
 * clients go. It handles what concerns local sessions, and passes everything else on.
 *
 * Before a local session creates its first ephemeral znode, it is *upgraded* to a session of the
 * ensemble, because every server must know when to delete that znode.
 */
export class LocalSessions implements Upstream {
  readonly #options: LocalSessionsOptions;

  /** The local sessions, and those whose upgrade is not committed yet. */
  readonly #tracker: SessionTracker;

  /**
   * Tracked sessions whose closeSession went to the leader. If the next role starts with a
   * snapshot, nothing shows whether that txn was committed, so they count as closed then.
   */
  readonly #closing = new Set<SessionId>();

  /** The wrapped role; null until `serve` is called. */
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

  get leaderHeardMs(): number | undefined {
    return this.#role.leaderHeardMs;
  }

  get isBehind(): boolean | undefined {
    return this.#role.isBehind;
  }

  /** Whether the role that has started last is that of an observer. It may have ended since. */
  get isAtObserver(): boolean {
    return this.#upstream?.mode === "observer";
  }

  /** Number of local sessions. */
  get size(): number {
    return this.#tracker.size;
  }

  /** Whether the session is local. One that is being upgraded is not. */
  has(sessionId: SessionId): boolean {
    return this.#tracker.isLocal(sessionId);
  }

  /** A new role starts, and is wrapped from now on. */
  serve(upstream: Upstream): this {
    this.#upstream = upstream;

    // The unanswered writes of a client that is still connected are submitted again. One of them
    // may need an upgrade, so its session must still be known.
    for (const id of this.#closing) {
      if (this.#options.isConnected(id)) continue;

      this.#closing.delete(id);
      this.#tracker.forget(id);
    }

    // The last leader may or may not have committed an upgrade. If not, the session is local again.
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
    if (op === OpCode.createSession) {
      this.#create(request);
      return;
    }

    if (this.#tracker.isLocal(sessionId)) {
      // Behind unanswered requests, a closeSession goes to the leader, whose txn keeps the order.
      const isClosedHere = op === OpCode.closeSession && this.#options.tryClose(request);
      if (isClosedHere) {
        this.#closing.delete(sessionId);
        this.#tracker.forget(sessionId);
        return;
      }

      const mayUpgrade = this.#options.isUpgradingEnabled && this.mode !== "read-only";
      if (mayUpgrade && createsEphemeral(request)) this.#upgrade(request);
    }

    if (op === OpCode.closeSession && this.#tracker.has(sessionId)) this.#closing.add(sessionId);
    this.#role.submit(request);
  }

  sync(request: WriteRequest): void {
    this.#role.sync(request);
  }

  /**
   * The leader does not know a local session. It is asked all the same, because its answer comes
   * after all earlier writes of the session, and the new connection must wait for those.
   */
  revalidate(sessionId: SessionId, timeoutMs: number): void {
    const nowMs = this.#options.environment.monotonicMs();
    const isAlive =
      this.has(sessionId) && this.#tracker.revalidate(sessionId, timeoutMs, this.serverId, nowMs);

    if (isAlive && this.mode === "read-only") {
      this.#options.confirmed(sessionId);
    } else {
      this.#role.revalidate(sessionId, timeoutMs);
    }
  }

  touch(sessionId: SessionId, timeoutMs: number): void {
    this.#tracker.touch(sessionId, timeoutMs, this.#options.environment.monotonicMs());

    // The leader is told of all other sessions. That includes one that is being upgraded, whose
    // timeout the leader already counts.
    if (!this.#tracker.isLocal(sessionId)) this.#role.touch(sessionId, timeoutMs);
  }

  get asksQuorum(): boolean {
    return this.#role.asksQuorum;
  }

  get preparesKeeperWrites(): boolean {
    return this.#role.preparesKeeperWrites;
  }

  checkSession(session: ActiveSession, answer: (isAlive: boolean) => void): void {
    this.#role.checkSession(session, (isAlive) => answer(isAlive || this.has(session.sessionId)));
  }

  keepAlive(sessions: readonly ActiveSession[]): void {
    const nowMs = this.#options.environment.monotonicMs();
    for (const { sessionId, timeoutMs } of sessions) {
      this.#tracker.touch(sessionId, timeoutMs, nowMs);
    }

    this.#role.keepAlive(sessions);
  }

  renew(sessions: readonly ActiveSession[]): void {
    this.#role.renew(sessions);
  }

  /** A createSession or closeSession of this session was applied, so the ensemble knows it. */
  applied(sessionId: SessionId): void {
    this.#closing.delete(sessionId);
    this.#tracker.forget(sessionId);
  }

  /**
   * Ends these sessions, because this server cannot rule out that one of their unanswered writes
   * still reaches the leader. The leader could not refuse that write, because no txn records the
   * new connection of a local session.
   */
  lostWritesOf(sessionIds: Iterable<SessionId>): void {
    for (const id of sessionIds) this.#tracker.forget(id);
  }

  /** Ends the local sessions whose deadlines have passed. `nowMs` is monotonic. */
  expire(nowMs: number): void {
    for (const id of this.#tracker.expire(nowMs)) {
      this.#tracker.forget(id);
      this.#options.expired(id);
    }
  }

  #create({ sessionId, body, owner }: WriteRequest): void {
    // The record of a createSession is only its timeout.
    const timeoutMs = body.readInt32BE(0);
    this.#tracker.create(sessionId, timeoutMs, owner, this.#options.environment.monotonicMs());
    this.#tracker.keepLocal(sessionId);

    this.#options.confirmed(sessionId);
  }

  /** Submits a createSession for the session, ahead of the request that needs it. */
  #upgrade({ sessionId, owner }: WriteRequest): void {
    const body = Buffer.allocUnsafe(4);
    body.writeInt32BE(this.#tracker.upgrade(sessionId));

    this.#role.submit({ sessionId, cxid: 0, op: OpCode.createSession, body, authInfo: [], owner });
  }

  get #role(): Upstream {
    return this.#upstream as Upstream;
  }
}

/** Whether the flags of a create ask for an ephemeral znode. */
export function isEphemeral(flags: number): boolean {
  return flags === CreateFlags.ephemeral || flags === CreateFlags.ephemeralSequential;
}

/** The ops of a multi that can create an ephemeral znode. */
const MAY_BE_EPHEMERAL: readonly number[] = [
  OpCode.create,
  OpCode.create2,
  KeeperOpCode.createIfNotExists,
];

/** Whether the write would create an ephemeral znode. An invalid record creates none. */
function createsEphemeral({ op, body }: WriteRequest): boolean {
  // The flags are at the end of the record.
  if (op === OpCode.create || op === OpCode.create2) {
    return body.length >= 4 && isEphemeral(body.readInt32BE(body.length - 4));
  }

  if (op !== OpCode.multi) return false;

  try {
    const ops = readParts(new JuteReader(body, 0, body.length), keeperMultiTypes);
    return ops.some(
      (part) => "flags" in part && MAY_BE_EPHEMERAL.includes(part.type) && isEphemeral(part.flags),
    );
  } catch (error) {
    if (error instanceof JuteError) return false;
    throw error;
  }
}
