/**
 * Runs the session chart (spec/session/session.machine.ts) for many sessions, and keeps their
 * deadlines and moves (ZooKeeper's SessionTrackerImpl). The `SessionAuthority` has a tracker for
 * all global sessions, and `LocalSessions` has one for the local sessions of its server.
 */
import {
  type DelayQuestion,
  lifetimeMs,
  type SessionEffect,
  type SessionEvent,
  type SessionHot,
  sessionMachine,
  type WriteQuestion,
} from "../../../spec/session/session.machine.ts";
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import { checkedGuard } from "../../common/charts/checked-guard.ts";
import { compileTable, UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { HandlersOf, HotFunctions } from "../../common/charts/hot-handlers.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { REFUSAL_CXID } from "../../common/protocol/txn.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import { type Expiring, ExpiryQueue, NO_BUCKET } from "./expiry-queue.ts";
import type { ActiveSession, WriteRequest } from "./upstream.ts";

const table = compileTable(sessionMachine, { runsTimers: true });

const comesFromNewestConnection = checkedGuard<typeof sessionMachine, WriteQuestion>(
  sessionMachine,
  "live",
  "WRITE",
);
const mayHaveBeenSentAway = checkedGuard<typeof sessionMachine, DelayQuestion>(
  sessionMachine,
  "live",
  "TIME_LOST",
);

/** Maximum number of closed sessions that are remembered. */
const MAX_CLOSED_SESSIONS = 100_000;

/** Times are monotonic, in ms. */
export class TrackedSession implements Expiring {
  readonly id: SessionId;

  /** State in the session chart. */
  state = table.initial;

  /** The timeout that the client was given last. */
  timeoutMs: number;
  deadlineMs = 0;
  bucketMs = NO_BUCKET;
  slot = -1;

  /** The server of the client's connection; null if no server has named it to this leader. */
  owner: ServerId | null;

  /** Zxid of the session's last move in this epoch; 0 if there was none. */
  lastMoveZxid = 0;

  /** For the log: when and by which server the client was last heard, and its address. */
  heardAtMs: number;
  heardBy: ServerId | null;
  remote: RemoteAddress | null = null;

  constructor({ sessionId, timeoutMs }: ActiveSession, owner: ServerId | null, fromMs: number) {
    this.id = sessionId;
    this.timeoutMs = timeoutMs;
    this.owner = owner;
    this.heardAtMs = fromMs;
    this.heardBy = owner;
  }

  /** The path of its state in the chart. */
  get stateName(): (typeof table.states)[number] {
    return table.states[this.state]!;
  }

  /** Whether its state waits for the deadline. */
  get canExpire(): boolean {
    return table.timers[this.state] !== undefined;
  }
}

type CheckedWrite = Pick<WriteRequest, "sessionId" | "cxid" | "owner" | "appliedZxid">;

/** The chart's hot events. `heardBy` and `owner` are the server of the session's client. */
interface SessionFunctions {
  TOUCHED(session: TrackedSession, timeoutMs: number, heardBy: ServerId, nowMs: number): void;
  RESUMED(session: TrackedSession, timeoutMs: number, owner: ServerId, nowMs: number): void;
  WRITE(session: TrackedSession, request: CheckedWrite): ErrorCode;
  FLOOR_RAISED(session: TrackedSession, floorMs: number): void;
  TIME_LOST(session: TrackedSession, delayMs: number, nowMs: number): void;
}

export interface SessionTrackerOptions {
  readonly tickTimeMs: number;

  /** Whether an unknown session may be another server's local one. */
  readonly hasLocalSessions?: boolean;

  /** Performs the effects that the tracker cannot perform itself. */
  perform(effect: Exclude<SessionEffect["type"], "session.forget">, id: SessionId): void;

  /** Called for an event that the session's state does not handle. */
  unexpected?(state: string, event: string): void;

  /** Is told which events the sessions get in which states. */
  readonly tracer?: Tracer | null | undefined;
}

/** The sessions that one server tracks. An event for any other session changes nothing. */
export class SessionTracker {
  readonly sessions = new Map<SessionId, TrackedSession>();

  /** With local sessions: the closed sessions, which must not be mistaken for local ones. */
  readonly closed = new Set<SessionId>();

  private readonly queue: ExpiryQueue<TrackedSession>;

  readonly #options: SessionTrackerOptions;

  /** The handlers of the hot events, by state. */
  readonly #hot: readonly HotFunctions<SessionFunctions>[];

  /** By state: the events that the trace has for it already. */
  readonly #traced = table.states.map(() => new Set<string>());

  constructor(options: SessionTrackerOptions) {
    this.#options = options;
    this.queue = new ExpiryQueue(options.tickTimeMs / 2);
    this.#hot = table.hot<SessionFunctions>(handlersFor(options.tickTimeMs));
  }

  /** Begins to track a session. Ids are unique, so a request that repeats one changes nothing. */
  add(
    type: "CREATE_PROPOSED" | "INHERITED" | "KEPT_LOCAL",
    { sessionId, timeoutMs }: ActiveSession,
    owner: ServerId | null,
    nowMs: number,
  ): void {
    if (this.sessions.has(sessionId) || this.closed.has(sessionId)) return;

    const session = new TrackedSession({ sessionId, timeoutMs }, owner, nowMs);
    const event = { type, timeoutMs, tickTimeMs: this.#options.tickTimeMs };
    this.sessions.set(sessionId, session);
    this.send(sessionId, event);

    session.deadlineMs = nowMs + table.delayMs(table.timers[session.state]!, event);
    this.queue.add(session, nowMs);
  }

  /** Takes a step of the session's chart. Returns false if its state does not handle the event. */
  send(id: SessionId, event: SessionEvent): boolean {
    if (event.type === "CLOSE_PROPOSED" && this.#options.hasLocalSessions) this.#rememberClosed(id);

    const session = this.sessions.get(id);
    if (session === undefined) return false;

    const from = session.state;
    const column = table.columnOf(from, event);
    const next = table.next(from, column);
    if (next === UNEXPECTED) {
      this.#options.unexpected?.(session.stateName, event.type);
      return false;
    }

    this.#trace(session, event.type);
    session.state = next;
    if (!session.canExpire) this.queue.remove(session);

    for (const { type } of table.effects(from, column)) {
      if (type === "session.forget") {
        this.sessions.delete(id);
      } else {
        this.#options.perform(type, id);
      }
    }
    return true;
  }

  /** Called for each sign of life of a client. O(1). */
  touch(id: SessionId, timeoutMs: number, heardBy: ServerId, nowMs: number): void {
    const session = this.sessions.get(id);
    if (session === undefined) return;

    const touch = this.#hot[session.state]!.TOUCHED;
    if (touch === undefined) {
      this.send(id, { type: "TOUCHED" });
    } else {
      this.#trace(session, "TOUCHED");
      touch(session, timeoutMs, heardBy, nowMs);
    }
  }

  /** A client reconnects through `owner`. Returns false if its session cannot be resumed. */
  resume({ sessionId, timeoutMs }: ActiveSession, owner: ServerId, nowMs: number): boolean {
    const session = this.sessions.get(sessionId);
    const move = session && this.#hot[session.state]!.RESUMED;
    if (session === undefined || move === undefined) return false;

    this.#trace(session, "RESUMED");
    move(session, timeoutMs, owner, nowMs);
    return true;
  }

  /** The txn with this zxid records the move that the last `resume` has made. */
  moved(id: SessionId, zxid: Zxid): void {
    const session = this.sessions.get(id);
    if (session !== undefined) session.lastMoveZxid = zxid;
  }

  /** Whether the session may make this write: OK, SESSIONEXPIRED or SESSIONMOVED. */
  check(request: CheckedWrite): ErrorCode {
    const session = this.sessions.get(request.sessionId);
    const write = session && this.#hot[session.state]!.WRITE;
    if (session === undefined || write === undefined) return ErrorCode.SESSIONEXPIRED;

    this.#trace(session, "WRITE");
    return write(session, request);
  }

  /** No timeout begins before this time. */
  raiseFloor(floorMs: number): void {
    for (const session of this.sessions.values()) {
      this.#hot[session.state]!.FLOOR_RAISED?.(session, floorMs);
    }
  }

  /** The leader has been unable to renew leases for `delayMs`. */
  postpone(delayMs: number, nowMs: number): void {
    for (const session of this.sessions.values()) {
      this.#hot[session.state]!.TIME_LOST?.(session, delayMs, nowMs);
    }
  }

  mayHaveDue(nowMs: number): boolean {
    return this.queue.mayHaveDue(nowMs);
  }

  /**
   * Takes the timed transition of one session whose deadline has passed; false if there is none.
   */
  expireNext(nowMs: number): boolean {
    const session = this.queue.takeDue(nowMs);
    if (session === undefined) return false;

    this.send(session.id, { type: table.timers[session.state]!.eventType } as SessionEvent);
    return true;
  }

  /** Adds a session to the closed ones, and forgets the oldest if there are too many. */
  #rememberClosed(id: SessionId): void {
    const { closed } = this;
    closed.add(id);
    if (closed.size > MAX_CLOSED_SESSIONS) closed.delete(closed.values().next().value!);
  }

  #trace(session: TrackedSession, event: string): void {
    const { tracer } = this.#options;
    if (!tracer || this.#traced[session.state]!.has(event)) return;

    this.#traced[session.state]!.add(event);
    tracer.firstOfSessions(session.stateName, event);
  }
}

function handlersFor(tickTimeMs: number): HandlersOf<SessionHot, SessionFunctions> {
  // A deadline never moves to an earlier time. A late report about an earlier connection may name a
  // shorter timeout than the one that the client relies on.
  const restart = (session: TrackedSession, timeoutMs: number, fromMs: number): void => {
    const deadlineMs = fromMs + lifetimeMs({ timeoutMs, tickTimeMs });
    session.deadlineMs = Math.max(session.deadlineMs, deadlineMs);
  };

  const touch: SessionFunctions["TOUCHED"] = (session, timeoutMs, heardBy, nowMs) => {
    restart(session, timeoutMs, nowMs);

    // A longer timeout stands for a floor (apache-peers.ts), and nobody has heard the client.
    if (timeoutMs > session.timeoutMs) return;
    session.heardAtMs = nowMs;
    session.heardBy = heardBy;
  };

  return {
    "session.touch": touch,

    "session.move": (session, timeoutMs, owner, nowMs) => {
      session.timeoutMs = timeoutMs;
      session.owner = owner;
      session.remote = null;
      touch(session, timeoutMs, owner, nowMs);
    },

    "session.write": (session, { cxid, owner: sender, appliedZxid }) => {
      const { owner, lastMoveZxid } = session;
      const isRefusal = cxid === REFUSAL_CXID;
      if (!comesFromNewestConnection({ isRefusal, sender, appliedZxid, owner, lastMoveZxid })) {
        return ErrorCode.SESSIONMOVED;
      }

      session.owner = sender;
      return ErrorCode.OK;
    },

    "session.prolong": (session, floorMs) => restart(session, session.timeoutMs, floorMs),

    // The session gets the lost time back, but no more than a whole timeout from now.
    "session.postpone": (session, delayMs, nowMs) => {
      const { timeoutMs, deadlineMs } = session;
      if (!mayHaveBeenSentAway({ timeoutMs, delayMs, tickTimeMs })) return;

      const fromMs = deadlineMs - lifetimeMs({ timeoutMs, tickTimeMs });
      restart(session, timeoutMs, Math.min(fromMs + delayMs, nowMs));
    },
  };
}
