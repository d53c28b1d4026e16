/**
 * Decides when sessions expire, and through which server each may write (ZooKeeper's
 * SessionTrackerImpl). A leader or a standalone server tracks all sessions of the ensemble. Any
 * server uses a tracker of its own for *local* sessions, which no other server knows.
 *
 * The *owner* of a session is the server to which its client is connected. A session *moves* when
 * its client reconnects; the leader records that in a txn, and refuses writes that were sent before
 * it. Each session has a state in the session chart (spec/session/session.machine.ts), which is
 * compiled so that a state is an integer.
 */
import { CONFIRM_WITHIN, EXPIRY_MARGIN } from "../../../spec/serving/lease-renewal.machine.ts";
import {
  type SessionEffect,
  type SessionEvent,
  type SessionHot,
  sessionMachine,
} from "../../../spec/session/session.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { assert } from "../../common/assert.ts";
import { compileTable, UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import { type Expiring, ExpiryQueue, NO_BUCKET } from "./expiry-queue.ts";
import type { LastContact } from "./expiry-report.ts";

const table = compileTable(sessionMachine);
const { events } = table;
const OPEN = table.state("alive.open");
const LOCAL = table.state("alive.local");

/** Owner of a session for which no server has written since this leader began. */
const NO_OWNER = -1;

class TrackedSession implements Expiring {
  readonly id: SessionId;

  /** State in the session chart. */
  state: number;
  timeoutMs: number;

  /** A ServerId, or NO_OWNER. */
  owner: number;

  /** Zxid of the session's last move in this epoch; 0 if there was none. */
  lastMoveZxid = 0;

  deadlineMs = 0;
  bucketMs = NO_BUCKET;
  slot = -1;

  // The remaining fields are only for the log.

  /** When the client was last heard, and by which server: a ServerId, or NO_OWNER. */
  heardAtMs: number;
  heardBy: number;

  /** The timeout that the client was given last. A change of leader can prolong `timeoutMs`. */
  grantedTimeoutMs: number;

  /** The client's address, if its last connection was to this server. */
  remote: RemoteAddress | null = null;

  hasExpired = false;

  constructor(id: SessionId, state: number, timeoutMs: number, owner: number, nowMs: number) {
    this.id = id;
    this.state = state;
    this.timeoutMs = timeoutMs;
    this.owner = owner;
    this.heardAtMs = nowMs;
    this.heardBy = owner;
    this.grantedTimeoutMs = timeoutMs;
  }
}

/**
 * The chart's hot events: they are frequent and change no state, so handlers are called directly.
 */
interface SessionFunctions {
  TOUCHED(
    session: TrackedSession,
    queue: ExpiryQueue<TrackedSession>,
    timeoutMs: number,
    nowMs: number,
  ): void;

  /** Returns OK or SESSIONMOVED. */
  WRITE(session: TrackedSession, owner: ServerId): ErrorCode;
}

/** A session lives a little longer than its timeout, for clock drift and for answers under way. */
function withMargin(timeoutMs: number): number {
  return timeoutMs * (1 + EXPIRY_MARGIN);
}

const handlers: HandlersOf<SessionHot, SessionFunctions> = {
  "session.touch": (session, queue, timeoutMs, nowMs) => {
    session.timeoutMs = timeoutMs;

    // A touch never shortens the deadline. A late report about an earlier connection may name a
    // shorter timeout than the one that the client relies on.
    if (nowMs + withMargin(timeoutMs) >= session.deadlineMs) {
      queue.touch(session, withMargin(timeoutMs), nowMs);
    }
  },

  "session.write": (session, owner) => {
    // After a change of leader, the first server that sends a write becomes the owner.
    if (session.owner === NO_OWNER) session.owner = owner;
    return session.owner === owner ? ErrorCode.OK : ErrorCode.SESSIONMOVED;
  },
};

/** The handler for each state of a session; undefined if the state does not take the event. */
const onTouched = table.functions<SessionFunctions, "TOUCHED">("TOUCHED", handlers);
const onWrite = table.functions<SessionFunctions, "WRITE">("WRITE", handlers);

/** One session as shown by `dump` and the dashboard. */
export interface SessionView {
  readonly id: SessionId;
  /** State of the session chart. */
  readonly state: string;
  readonly timeoutMs: number;
  /** Monotonic time in ms; a multiple of the tick. */
  readonly deadlineMs: number;
  /** null if no server has claimed the session under this leader. */
  readonly owner: ServerId | null;
}

export interface SessionTrackerOptions {
  readonly tickTimeMs: number;
  /** Called for an event that the session's state does not handle. */
  readonly unexpected?: (state: string, event: string) => void;

  /** Is told which events the sessions get in which states. */
  readonly tracer?: Tracer | null | undefined;
}

/** The sessions that one server tracks. Callers pass times in monotonic ms. */
export class SessionTracker {
  readonly #sessions = new Map<SessionId, TrackedSession>();
  readonly #queue: ExpiryQueue<TrackedSession>;
  readonly #unexpected: (state: string, event: string) => void;
  readonly #tickTimeMs: number;
  readonly #tracer: Tracer | null;

  /** By state: the events that the trace has for it already. */
  readonly #traced = table.states.map(() => new Set<string>());

  /** Sessions that have expired, and that `expire` has not returned yet. */
  #due: SessionId[] = [];

  /** The part of a tick that `postpone` has not added to the deadlines yet. */
  #postponeRemainderMs = 0;

  constructor(options: SessionTrackerOptions) {
    this.#tickTimeMs = options.tickTimeMs;
    this.#tracer = options.tracer ?? null;
    this.#queue = new ExpiryQueue(options.tickTimeMs);
    this.#unexpected = options.unexpected ?? (() => {});
  }

  /** Number of tracked sessions, including closing ones. */
  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Called when a leader starts, with the ids and timeouts of the committed sessions. Each gets its
   * full timeout again, because nobody knows when the last leader heard from its client. None has
   * an owner yet.
   */
  restart(sessions: Iterable<readonly [bigint, number]>, nowMs: number): void {
    this.#sessions.clear();
    this.#queue.clear();
    this.#due = [];

    for (const [id, timeoutMs] of sessions) {
      this.#track(id as SessionId, OPEN, timeoutMs, NO_OWNER, nowMs);
    }
  }

  /** Called when a createSession is prepared. */
  create(id: SessionId, timeoutMs: number, owner: ServerId, nowMs: number): void {
    // Session ids are unique. A request that repeats one changes nothing.
    if (!this.#sessions.has(id)) this.#track(id, table.initial, timeoutMs, owner, nowMs);
  }

  /** The session remains local to this server: no createSession is proposed. */
  keepLocal(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#step(session, "KEPT_LOCAL");
  }

  isLocal(id: SessionId): boolean {
    return this.#sessions.get(id)?.state === LOCAL;
  }

  /**
   * Called when the createSession of a local session is proposed. Returns the session's timeout in
   * ms.
   */
  upgrade(id: SessionId): number {
    const session = this.#sessions.get(id);
    assert(session?.state === LOCAL, "Only a local session is upgraded to a global one.");

    this.#step(session, "UPGRADED");
    return session.timeoutMs;
  }

  /** Stops tracking the session: another server tracks it, or it is gone. */
  forget(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#perform(session, { type: "session.forget" });
  }

  has(id: SessionId): boolean {
    return this.#sessions.has(id);
  }

  /**
   * Called for each applied txn: createSession opens its session, closeSession removes it, others
   * are ignored.
   */
  applied(txn: Txn): void {
    if (txn.type !== OpCode.createSession && txn.type !== OpCode.closeSession) return;

    // The session is gone already if it was closed twice: by its client, and by its expiry.
    const session = this.#sessions.get(txn.sessionId);
    if (session === undefined) return;

    this.#step(session, txn.type === OpCode.createSession ? "SESSION_OPENED" : "SESSION_CLOSED");
  }

  /**
   * Called for each sign of life of the client. Returns false if the session does not exist or is
   * closing. O(1).
   * @param heardBy the server that reports the sign of life, for the log
   */
  touch(id: SessionId, timeoutMs: number, nowMs: number, heardBy: number = NO_OWNER): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;

    this.#trace(session, "TOUCHED");
    const touch = onTouched[session.state];
    if (touch === undefined) return false;

    touch(session, this.#queue, timeoutMs, nowMs);

    // After a silent leader, servers prolong all sessions by reporting them with a longer timeout.
    // Nobody has heard the client then.
    if (timeoutMs <= session.grantedTimeoutMs) {
      session.heardAtMs = nowMs;
      session.heardBy = heardBy;
    }
    return true;
  }

  /** The session's client is connected to this server, from this address. */
  connectedFrom(id: SessionId, remote: RemoteAddress): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.remote = remote;
  }

  /** Whether the session has expired. It is forgotten when its closeSession is committed. */
  hasExpired(id: SessionId): boolean {
    return this.#sessions.get(id)?.hasExpired === true;
  }

  /** The last sign of life of a session that has expired; null for any other session. */
  lastContactOfExpired(id: SessionId): LastContact | null {
    const session = this.#sessions.get(id);
    if (!session?.hasExpired) return null;

    const { heardAtMs, heardBy, remote, grantedTimeoutMs } = session;
    const server = heardBy === NO_OWNER ? null : (heardBy as ServerId);
    return { atMs: heardAtMs, server, remote, timeoutMs: grantedTimeoutMs };
  }

  /** Whether `owner` may write for this session: OK, SESSIONEXPIRED or SESSIONMOVED. */
  check(id: SessionId, owner: ServerId): ErrorCode {
    const session = this.#sessions.get(id);
    const write = session && onWrite[session.state];
    if (session === undefined || write === undefined) return ErrorCode.SESSIONEXPIRED;

    this.#trace(session, "WRITE");
    return write(session, owner);
  }

  /**
   * Called when a client reconnects through `owner`, which owns the session from now on. Returns
   * false if the session does not exist or is closing.
   */
  revalidate(id: SessionId, timeoutMs: number, owner: ServerId, nowMs: number): boolean {
    if (!this.touch(id, timeoutMs, nowMs)) return false;

    // If the new timeout is shorter, the earlier deadline stays. The client may not get the answer
    // that tells it so, and would go on relying on the longer one.
    const session = this.#sessions.get(id);
    assert(session !== undefined, "A session whose timeout was just renewed exists.");

    session.heardAtMs = nowMs;
    session.heardBy = owner;
    session.grantedTimeoutMs = timeoutMs;
    session.remote = null;

    const keepsOwner = session.owner === owner || session.owner === NO_OWNER;
    this.#step(session, keepsOwner ? "REATTACHED" : "MOVED");
    session.owner = owner;
    return true;
  }

  /** The txn with this zxid records the move that the last `revalidate` has made. */
  moved(id: SessionId, zxid: Zxid): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;

    assert(zxid >= session.lastMoveZxid, "The moves of a session are recorded in their order.");
    session.lastMoveZxid = zxid;
  }

  /**
   * Returns the owner with which to `check` a write that came from the learner `sender`, and whose
   * server had applied the txns up to `applied`.
   *
   * The sender alone says too little: observers may send their writes through a follower, share
   * that follower, and change it. But a server that had applied the session's last move had also
   * stopped all older connections from writing. Its write is valid, so the sender becomes the
   * owner.
   */
  ownerAt(id: SessionId, sender: ServerId, applied: Zxid): ServerId {
    const session = this.#sessions.get(id);
    if (session === undefined) return sender;

    // The write was sent before the move. No server has this id, so the check will fail.
    if (applied < session.lastMoveZxid) return NO_OWNER as ServerId;

    session.owner = sender;
    return sender;
  }

  /** Called when a closeSession is prepared. */
  setClosing(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#step(session, "CLOSE_PREPARED");
  }

  /**
   * The leader has been unable to renew leases for `delayMs`, because it was paused or had no
   * quorum. A server disconnects its clients when it gets no renewal in time. Their sessions must
   * not expire because of that, so they get the time back.
   */
  postpone(delayMs: number, nowMs: number): void {
    if (delayMs <= 0) return;

    // Deadlines are whole ticks, and the remainder is carried over to the next call. If each delay
    // were rounded up, a slow network would keep all sessions for ever.
    const totalMs = this.#postponeRemainderMs + delayMs;
    this.#postponeRemainderMs = totalMs % this.#tickTimeMs;
    const wholeTicksMs = totalMs - this.#postponeRemainderMs;

    for (const session of this.#sessions.values()) {
      const mayBeDisconnected = session.timeoutMs * CONFIRM_WITHIN < delayMs + this.#tickTimeMs;
      if (mayBeDisconnected) {
        this.#queue.postpone(session, wholeTicksMs, withMargin(session.timeoutMs), nowMs);
      }
    }
  }

  /**
   * Returns each session whose deadline has passed, once. The caller submits closeSession with cxid
   * 0 for each.
   */
  expire(nowMs: number): readonly SessionId[] {
    this.#queue.expire(nowMs, this.#deadlinePassed);

    const due = this.#due;
    this.#due = [];
    return due;
  }

  /** All tracked sessions, for display. */
  *views(): Generator<SessionView> {
    for (const { id, state, timeoutMs, deadlineMs, owner } of this.#sessions.values()) {
      const knownOwner = owner === NO_OWNER ? null : (owner as ServerId);
      yield { id, state: table.states[state] as string, timeoutMs, deadlineMs, owner: knownOwner };
    }
  }

  readonly #deadlinePassed = (session: TrackedSession): void =>
    this.#step(session, "DEADLINE_PASSED");

  #track(id: SessionId, state: number, timeoutMs: number, owner: number, nowMs: number): void {
    assert(!this.#sessions.has(id), "A session has only one deadline.");

    const session = new TrackedSession(id, state, timeoutMs, owner, nowMs);
    this.#sessions.set(id, session);
    this.#queue.touch(session, withMargin(timeoutMs), nowMs);
  }

  #step(session: TrackedSession, type: SessionEvent["type"]): void {
    const from = session.state;
    const next = table.next(from, events[type]);
    if (next === UNEXPECTED) {
      this.#unexpected(table.states[from] as string, type);
      return;
    }

    this.#trace(session, type);
    session.state = next;
    for (const effect of table.effects(from, events[type])) this.#perform(session, effect);
  }

  #trace({ state }: TrackedSession, event: SessionEvent["type"]): void {
    if (this.#tracer === null || this.#traced[state]!.has(event)) return;

    this.#traced[state]!.add(event);
    this.#tracer.firstOfSessions(table.states[state] as string, event);
  }

  #perform(session: TrackedSession, effect: SessionEffect): void {
    switch (effect.type) {
      case "session.requestClose":
        assert(!session.hasExpired, "A session expires only once.");
        session.hasExpired = true;
        this.#due.push(session.id);
        return;

      case "session.forget":
        this.#queue.remove(session);
        this.#sessions.delete(session.id);
        return;

      default:
        effect satisfies never;
    }
  }
}
