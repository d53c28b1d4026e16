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
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { type Expiring, ExpiryQueue } from "./expiry-queue.ts";

const table = compileTable(sessionMachine);
const { events } = table;
const OPEN = table.state("alive.open");
const LOCAL = table.state("alive.local");

/** Owner of a session for which no server has written since this leader began. */
const NOBODY = -1;

class TrackedSession implements Expiring {
  readonly id: SessionId;
  /** State of the session chart. */
  state: number;
  timeoutMs: number;
  owner: number;
  /** Zxid of its last move in this epoch; 0 if there was none. */
  movedAt = 0;
  deadlineMs = 0;
  bucketMs = -1;
  slot = -1;

  constructor(id: SessionId, state: number, timeoutMs: number, owner: number) {
    this.id = id;
    this.state = state;
    this.timeoutMs = timeoutMs;
    this.owner = owner;
  }
}

/** The chart's hot events. */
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

const withMargin = (timeoutMs: number): number => timeoutMs * (1 + EXPIRY_MARGIN);

const handlers: HandlersOf<SessionHot, SessionFunctions> = {
  "session.touch": (session, queue, timeoutMs, nowMs) => {
    session.timeoutMs = timeoutMs;
    // A late report about an earlier connection may name a shorter timeout than the one that the
    // client relies on.
    if (nowMs + withMargin(timeoutMs) >= session.deadlineMs) {
      queue.touch(session, withMargin(timeoutMs), nowMs);
    }
  },
  "session.write": (session, owner) => {
    if (session.owner === NOBODY) session.owner = owner;
    return session.owner === owner ? ErrorCode.OK : ErrorCode.SESSIONMOVED;
  },
};

/** Handlers by state of the session. */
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
  readonly owner: ServerId | null;
}

export interface SessionTrackerOptions {
  readonly tickTimeMs: number;
  /** Called for an event that the session's state does not handle. */
  readonly unexpected?: (state: string, event: string) => void;
}

/**
 * The sessions of the whole ensemble, as kept by the leader or a standalone server: which are
 * alive, and which server owns each (SessionTrackerImpl). Callers pass times in monotonic ms.
 */
export class SessionTracker {
  readonly #sessions = new Map<SessionId, TrackedSession>();
  readonly #queue: ExpiryQueue<TrackedSession>;
  readonly #unexpected: (state: string, event: string) => void;
  readonly #tickTimeMs: number;
  #due: SessionId[] = [];
  /** What `postpone` has not added to the deadlines yet. */
  #unheardMs = 0;

  constructor(options: SessionTrackerOptions) {
    this.#tickTimeMs = options.tickTimeMs;
    this.#queue = new ExpiryQueue(options.tickTimeMs);
    this.#unexpected = options.unexpected ?? (() => {});
  }

  /** Number of tracked sessions, including closing ones. */
  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Called when a leader starts: every committed session gets its full timeout again and has no
   * owner yet (S7).
   */
  restart(sessions: Iterable<readonly [bigint, number]>, nowMs: number): void {
    this.#sessions.clear();
    this.#queue.clear();
    this.#due = [];
    for (const [id, timeoutMs] of sessions) {
      this.#track(id as SessionId, OPEN, timeoutMs, NOBODY, nowMs);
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
    assert(session?.state === LOCAL, "Only a local session becomes one of the ensemble.");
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
    const session = this.#sessions.get(txn.sessionId);
    // The session was closed twice: by its client and at the same time by expiry.
    if (session === undefined) return;
    this.#step(session, txn.type === OpCode.createSession ? "SESSION_OPENED" : "SESSION_CLOSED");
  }

  /**
   * Called for each sign of life of the client. Returns false if the session does not exist or is
   * closing. O(1).
   */
  touch(id: SessionId, timeoutMs: number, nowMs: number): boolean {
    const session = this.#sessions.get(id);
    const touch = session && onTouched[session.state];
    if (touch === undefined) return false;
    touch(session as TrackedSession, this.#queue, timeoutMs, nowMs);
    return true;
  }

  /** Whether `owner` may write for this session: OK, SESSIONEXPIRED or SESSIONMOVED. */
  check(id: SessionId, owner: ServerId): ErrorCode {
    const session = this.#sessions.get(id);
    const write = session && onWrite[session.state];
    return write === undefined ? ErrorCode.SESSIONEXPIRED : write(session as TrackedSession, owner);
  }

  /**
   * Called when a client reconnects through `owner`, which owns the session from now on. Returns
   * false if the session does not exist or is closing.
   */
  revalidate(id: SessionId, timeoutMs: number, owner: ServerId, nowMs: number): boolean {
    if (!this.touch(id, timeoutMs, nowMs)) return false;
    const session = this.#sessions.get(id);
    assert(session !== undefined, "What was touched is there.");
    this.#queue.touch(session, withMargin(timeoutMs), nowMs);
    this.#step(
      session,
      session.owner === owner || session.owner === NOBODY ? "REATTACHED" : "MOVED",
    );
    session.owner = owner;
    return true;
  }

  /** The txn with this zxid records the last `revalidate`. */
  moved(id: SessionId, zxid: Zxid): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.movedAt = zxid;
  }

  /**
   * The owner with which to check a request that came through `sender`. The sender alone says too
   * little: an observer can change its master, and shares it with others. But if the request's
   * server had `applied` the session's last move, it had closed all older connections.
   */
  ownerAt(id: SessionId, sender: ServerId, applied: Zxid): ServerId {
    const session = this.#sessions.get(id);
    if (session === undefined) return sender;
    if (applied < session.movedAt) return NOBODY as ServerId;
    session.owner = sender;
    return sender;
  }

  /** Called when a closeSession is prepared. */
  setClosing(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#step(session, "CLOSE_PREPARED");
  }

  /**
   * No lease was renewed for so long. The sessions whose clients may have been sent away get this
   * time back.
   */
  postpone(unheardMs: number, nowMs: number): void {
    if (unheardMs <= 0) return;
    // Deadlines are whole ticks. If each delay were rounded up, a slow network would keep all
    // sessions for ever.
    const owedMs = this.#unheardMs + unheardMs;
    this.#unheardMs = owedMs % this.#tickTimeMs;
    for (const session of this.#sessions.values()) {
      if (session.timeoutMs * CONFIRM_WITHIN < unheardMs + this.#tickTimeMs) {
        this.#queue.postpone(
          session,
          owedMs - this.#unheardMs,
          withMargin(session.timeoutMs),
          nowMs,
        );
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

  *views(): Generator<SessionView> {
    for (const { id, state, timeoutMs, deadlineMs, owner } of this.#sessions.values()) {
      const known = owner === NOBODY ? null : (owner as ServerId);
      yield { id, state: table.states[state] as string, timeoutMs, deadlineMs, owner: known };
    }
  }

  readonly #deadlinePassed = (session: TrackedSession): void =>
    this.#step(session, "DEADLINE_PASSED");

  #track(id: SessionId, state: number, timeoutMs: number, owner: number, nowMs: number): void {
    const session = new TrackedSession(id, state, timeoutMs, owner);
    this.#sessions.set(id, session);
    this.#queue.touch(session, withMargin(timeoutMs), nowMs);
  }

  #step(session: TrackedSession, type: SessionEvent["type"]): void {
    const from = session.state;
    const next = table.next(from, events[type]);
    if (next === UNEXPECTED) return this.#unexpected(table.states[from] as string, type);
    session.state = next;
    for (const effect of table.effects(from, events[type])) this.#perform(session, effect);
  }

  #perform(session: TrackedSession, effect: SessionEffect): void {
    switch (effect.type) {
      case "session.requestClose":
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
