/**
 * The authority decides which sessions live, and which connection of a session may write. It is the
 * leader during its epoch, or a standalone server. Each server has a gate (gate.ts), which reports
 * its clients to the authority and asks it about them. docs/sessions.md explains both.
 *
 * The methods of `AuthorityLink` are called for this server's own clients; `LeaderRole` calls the
 * others for learners.
 */
import type { ServerId, SessionId, Zxid } from "../../../spec/vocabulary.ts";
import type { Environment, Logger } from "../../common/io/environment.ts";
import type { RemoteAddress } from "../../common/io/inputs-and-effects.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import { MOVE_CXID, type Txn } from "../../common/protocol/txn.ts";
import type { ServerCounters } from "../../common/telemetry/counters.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import { threshold } from "../../common/threshold.ts";
import type { Database } from "../tree/database.ts";
import { mayBeUnreadTtl } from "../tree/ephemeral-owner.ts";
import { reportExpiry } from "./expiry-report.ts";
import type { SessionGate } from "./gate.ts";
import type { SessionConnection } from "./gate-options.ts";
import { SessionTracker } from "./session-tracker.ts";
import {
  type ActiveSession,
  type AuthorityLink,
  ownRequest,
  type WriteRequest,
} from "./upstream.ts";

/** The part of the leader that orders txns (`Primary`), as the authority needs it. */
export interface Proposer {
  readonly mode: "leader" | "standalone";

  /** False once this leader is stepping down, and drops all requests. */
  readonly mayPropose: boolean;

  /** Whether a txn can be proposed now, ahead of the requests that are waiting. */
  readonly hasRoom: boolean;

  /** Runs the task now, or after the requests that are waiting. */
  inOrder(task: () => void): void;

  /** Proposes a txn without waiting. Returns its zxid, or null if this leader has dropped it. */
  propose(request: WriteRequest): Zxid | null;

  /** Calls `complete` when a quorum has confirmed that this server led after the call. */
  afterQuorum(complete: () => void): void;

  /** Like `afterQuorum`, but also waits until everything proposed so far is committed. */
  afterCommit(complete: () => void): void;

  /** Returns a function that tells whether a quorum has answered the pings sent up to this call. */
  watchPings(): () => boolean;
}

export interface AuthorityOptions {
  readonly self: ServerId;
  readonly tickTimeMs: number;

  /** How long timeouts must wait before they begin (floor.ts). */
  floorMs(): number;

  readonly database: Pick<Database, "sessions" | "ephemeralOwners" | "ephemeralsOf">;

  /** This server's own gate. */
  readonly gate: Pick<
    SessionGate<SessionConnection>,
    "revalidated" | "renewed" | "hasLocalSessions"
  >;

  readonly environment: Environment;
  readonly counters: Pick<ServerCounters, "sessionsExpired">;
  readonly logger: Logger;

  /** Called for an event that a chart does not expect in its state. */
  unexpected(chart: string, state: string, event: string): void;

  /** The server's trace, if it writes one. */
  readonly tracer?: Tracer | null;
}

/** A confirmation names at most this many sessions, so that any learner accepts its packet. */
const MAX_NAMED_SESSIONS = threshold("named sessions", 256, 1);

export class SessionAuthority implements AuthorityLink {
  readonly tracker: SessionTracker;

  readonly #options: AuthorityOptions;
  readonly #proposer: Proposer;

  /** The sessions whose clients were heard after their expiry was proposed, until its commit. */
  private readonly announced = new Set<SessionId>();

  /** When sessions were last checked for expiry. */
  private checkedAtMs: number;

  /** Whether a quorum has answered the pings that were sent up to then. */
  private arePingsAnswered = (): boolean => true;

  constructor(options: AuthorityOptions, proposer: Proposer) {
    this.#options = options;
    this.#proposer = proposer;
    this.checkedAtMs = this.#nowMs;

    this.tracker = new SessionTracker({
      tickTimeMs: options.tickTimeMs,
      hasLocalSessions: options.gate.hasLocalSessions,
      tracer: options.tracer,
      unexpected: (state, event) => options.unexpected("session", state, event),
      perform: (effect, id) => {
        if (effect === "close.propose") proposer.propose(this.#closeOf(id));
        if (effect === "expiry.announce") this.announced.add(id);
      },
    });

    // All timeouts start again, because a new leader cannot know when its predecessor last heard
    // from a client. Expiring a session early would break a lease that the predecessor has granted.
    for (const [id, timeoutMs] of options.database.sessions) {
      this.tracker.add("INHERITED", { sessionId: id as SessionId, timeoutMs }, null, this.#nowMs);
    }
    this.applyFloor();
  }

  /** To be called when the floor may have risen. */
  applyFloor(): void {
    const remainingMs = this.#options.floorMs();
    if (remainingMs > 0) this.tracker.raiseFloor(this.#nowMs + remainingMs);
  }

  /**
   * Closes sessions that own ephemeral nodes but are missing in the list of sessions, because they
   * were lost with an old snapshot. Nothing else would ever delete their nodes.
   */
  closeLostSessions(): void {
    const { database, logger } = this.#options;
    const lost = [...database.ephemeralOwners()].filter((owner) => !database.sessions.has(owner));
    for (const owner of lost.filter((owner) => !mayBeUnreadTtl(owner))) {
      this.#proposer.inOrder(() => this.#proposer.propose(this.#closeOf(owner)));
    }

    // Deleting a TTL node before its time would lose data.
    const ttlOwner = lost.find(mayBeUnreadTtl);
    if (ttlOwner === undefined) return;

    const [example] = database.ephemeralsOf(ttlOwner);
    logger({
      level: "warn",
      message:
        "Some TTL nodes will never expire. If extendedTypesEnabled is off, set it to true. " +
        "Otherwise they date from ZooKeeper 3.5.3: delete them, and create them again.",
      data: { example },
    });
  }

  // ---- moves

  revalidate(sessionId: SessionId, timeoutMs: number): void {
    const { self, gate } = this.#options;
    this.move({ sessionId, timeoutMs }, self, (isAlive) => gate.revalidated(sessionId, isAlive));
  }

  /**
   * A client resumes its session at the server `owner`. From now on, writes of the session through
   * other connections are refused. `answer` is told whether the session still exists; it is never
   * called if the role ends first.
   */
  move(session: ActiveSession, owner: ServerId, answer: (isAlive: boolean) => void): void {
    // A move is a txn, so it waits or is dropped like a write. It must not be answered without it.
    this.#proposer.inOrder(() => {
      if (this.#proposer.mayPropose) this.#move(session, owner, answer);
    });
  }

  #move(session: ActiveSession, owner: ServerId, answer: (isAlive: boolean) => void): void {
    const { sessionId } = session;
    const isAlive = this.tracker.resume(session, owner, this.#nowMs);

    // A standalone server has no other servers or later leaders that must learn of the move.
    if (isAlive && this.#proposer.mode === "standalone") {
      answer(true);
      return;
    }

    // The move is recorded as a txn, so that the session's previous server closes the old
    // connection, even if it learns of the move only from a later leader.
    if (isAlive) {
      const move = ownRequest(owner, sessionId, OpCode.error, { cxid: MOVE_CXID });
      const zxid = this.#proposer.propose(move);
      if (zxid === null) return;
      this.tracker.moved(sessionId, zxid);
    }

    // The answer waits for the commit of the move. A refusal waits too: the end of the session may
    // not be committed yet, and a deposed leader may not know the session at all.
    this.#proposer.afterCommit(() => answer(isAlive));
  }

  // ---- signs of life

  keepAlive(sessions: readonly ActiveSession[]): void {
    for (const { sessionId, timeoutMs } of sessions) this.touch(sessionId, timeoutMs);
  }

  /**
   * The tracker already knows of this server's own clients from `touch`, but that helps only if no
   * other leader has taken over.
   */
  renew(): void {
    this.confirm((expiring) => this.#options.gate.renewed(expiring));
  }

  /**
   * Confirms all reports so far, once a quorum has confirmed the leadership. `answer` gets the
   * reported sessions that have expired, or null if they are too many. It need not name one whose
   * expiry is committed, because a server applies that txn before it gets the confirmation.
   */
  confirm(answer: (expiring: readonly SessionId[] | null) => void): void {
    const { announced } = this;
    this.#proposer.afterQuorum(() =>
      answer(announced.size > MAX_NAMED_SESSIONS.value ? null : [...announced]),
    );
  }

  touch(sessionId: SessionId, timeoutMs: number, heardBy = this.#options.self): boolean {
    this.tracker.touch(sessionId, timeoutMs, heardBy, this.#nowMs);
    return this.announced.size === 0 || !this.announced.has(sessionId);
  }

  connectedFrom(sessionId: SessionId, remote: RemoteAddress): void {
    const session = this.tracker.sessions.get(sessionId);
    if (session !== undefined) session.remote = remote;
  }

  // ---- expiry

  /** Whether the last check may have left sessions to expire. */
  get mayHaveDue(): boolean {
    return this.#proposer.mayPropose && this.tracker.mayHaveDue(this.checkedAtMs);
  }

  /**
   * Called at the end of each turn: expires the sessions that were due at the last check, as far as
   * their closeSessions can be proposed at once. The others live on, and may yet be heard from.
   */
  expireDue(): void {
    let count = 0;
    while (this.mayHaveDue && this.#proposer.hasRoom) {
      if (this.tracker.expireNext(this.checkedAtMs)) count++;
    }
    if (count === 0) return;

    const { counters, logger } = this.#options;
    counters.sessionsExpired += count;
    logger({ level: "info", message: "sessions expired", data: { count } });
  }

  /**
   * Called every half tick. Begins a check for expired sessions, unless a quorum has not yet
   * answered the pings of the last one. Without such answers no lease is renewed, and servers turn
   * their clients away. These clients must not lose their sessions for that.
   */
  tick(): void {
    if (!this.arePingsAnswered()) return;

    // The sessions get the time of the skipped checks back, also after a pause of this process.
    const nowMs = this.#nowMs;
    const intervalMs = this.#options.tickTimeMs / 2;
    const skippedChecks = Math.round((nowMs - this.checkedAtMs) / intervalMs - 1);
    if (skippedChecks > 0) this.tracker.postpone(skippedChecks * intervalMs, nowMs);

    this.checkedAtMs = nowMs;
    this.arePingsAnswered = this.#proposer.watchPings();
  }

  /** A txn is committed. To be called before it is applied to the tree. */
  committed({ sessionId, body }: Txn): void {
    if (body.type !== OpCode.closeSession) return;

    // An expiry is described only now, when it is certain, and so is the list of its nodes. Commits
    // also come in slices, so that thousands of reports do not block the event loop.
    const session = this.tracker.sessions.get(sessionId);
    if (session?.stateName === "expiring") {
      const paths = body.paths ?? this.#options.database.ephemeralsOf(sessionId);
      reportExpiry(this.#options, session, paths);
    }

    this.announced.delete(sessionId);
    this.tracker.send(sessionId, { type: "SESSION_CLOSED" });
  }

  #closeOf(sessionId: SessionId): WriteRequest {
    return ownRequest(this.#options.self, sessionId, OpCode.closeSession);
  }

  get #nowMs(): number {
    return this.#options.environment.monotonicMs();
  }
}
