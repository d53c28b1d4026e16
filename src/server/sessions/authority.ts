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

  /** Runs the task now, or after the requests that are waiting. */
  inOrder(task: () => void): void;

  /** Submits these requests ahead of those that are waiting. */
  submitFirst(requests: readonly WriteRequest[]): void;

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
  readonly database: Pick<Database, "sessions" | "ephemeralOwners" | "ephemeralsOf">;

  /** This server's own gate. */
  readonly gate: Pick<SessionGate<SessionConnection>, "revalidated" | "renewed">;

  readonly environment: Environment;
  readonly counters: Pick<ServerCounters, "sessionsExpired">;
  readonly logger: Logger;

  /** Called for an event that a chart does not expect in its state. */
  unexpected(chart: string, state: string, event: string): void;

  /** The server's trace, if it writes one. */
  readonly tracer?: Tracer | null;
}

export class SessionAuthority implements AuthorityLink {
  readonly tracker: SessionTracker;

  readonly #options: AuthorityOptions;
  readonly #proposer: Proposer;

  /** When sessions were last checked for expiry. */
  private checkedAtMs: number;

  /** Whether a quorum has answered the pings that were sent up to then. */
  private arePingsAnswered = (): boolean => true;

  constructor(options: AuthorityOptions, proposer: Proposer) {
    this.#options = options;
    this.#proposer = proposer;
    this.checkedAtMs = this.#nowMs;

    // All timeouts start again, because a new leader cannot know when its predecessor last heard
    // from a client. Expiring a session early would break a lease that the predecessor has granted.
    this.tracker = new SessionTracker({
      tickTimeMs: options.tickTimeMs,
      unexpected: (state, event) => options.unexpected("session", state, event),
      tracer: options.tracer,
    });
    this.tracker.restart(options.database.sessions, this.#nowMs);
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
    const { sessionId, timeoutMs } = session;
    const isAlive = this.tracker.revalidate(sessionId, timeoutMs, owner, this.#nowMs);

    // A standalone server has no other servers or later leaders that must learn of the move.
    if (this.#proposer.mode === "standalone") {
      answer(isAlive);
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

  /** Tells whether a session lives, once a quorum has confirmed the leadership. Needs no disk. */
  checkSession(
    { sessionId, timeoutMs }: ActiveSession,
    answer: (isAlive: boolean) => void,
    heardBy = this.#options.self,
  ): void {
    const isAlive = this.tracker.touch(sessionId, timeoutMs, this.#nowMs, heardBy);
    this.#proposer.afterQuorum(() => answer(isAlive));
  }

  keepAlive(sessions: readonly ActiveSession[]): void {
    for (const { sessionId, timeoutMs } of sessions) this.touch(sessionId, timeoutMs);
  }

  /**
   * The tracker already knows of this server's own clients from `touch`, but that helps only if no
   * other leader has taken over.
   */
  renew(): void {
    this.#proposer.afterQuorum(() => this.#options.gate.renewed());
  }

  /** The session's client was active, so its timeout starts again. */
  touch(sessionId: SessionId, timeoutMs: number, heardBy = this.#options.self): void {
    this.tracker.touch(sessionId, timeoutMs, this.#nowMs, heardBy);
  }

  connectedFrom(sessionId: SessionId, remote: RemoteAddress): void {
    this.tracker.connectedFrom(sessionId, remote);
  }

  isExpiring(sessionId: SessionId): boolean {
    return this.tracker.hasExpired(sessionId);
  }

  // ---- expiry

  /** Called every half tick: expires the sessions whose deadlines have passed. */
  tick(): void {
    if (!this.#beginExpiryCheck()) return;

    const expired = this.tracker.expire(this.#nowMs);
    if (expired.length === 0) return;

    // The waiting requests of these sessions will now be rejected. Their clients must not learn
    // that before the closeSession is committed, so it goes ahead of all waiting requests.
    this.#proposer.submitFirst(expired.map((id) => this.#closeOf(id)));

    const { counters, logger } = this.#options;
    counters.sessionsExpired += expired.length;
    logger({ level: "info", message: "sessions expired", data: { count: expired.length } });
  }

  /**
   * Begins a check for expired sessions, unless a quorum has not yet answered the pings of the last
   * one. Without such answers no lease is renewed, and servers turn their clients away. These
   * clients cannot keep their sessions alive, and must not lose them for that.
   * @returns whether sessions may be expired now
   */
  #beginExpiryCheck(): boolean {
    if (!this.arePingsAnswered()) return false;

    // The sessions get the time of the skipped checks back, also after a pause of this process.
    const nowMs = this.#nowMs;
    const intervalMs = this.#options.tickTimeMs / 2;
    const skippedChecks = Math.round((nowMs - this.checkedAtMs) / intervalMs - 1);
    this.tracker.postpone(skippedChecks * intervalMs, nowMs);

    this.checkedAtMs = nowMs;
    this.arePingsAnswered = this.#proposer.watchPings();
    return true;
  }

  /** A txn is committed. To be called before it is applied to the tree. */
  committed(txn: Txn): void {
    if (txn.type !== OpCode.createSession && txn.type !== OpCode.closeSession) return;

    this.#reportIfExpired(txn);
    this.tracker.applied(txn);
  }

  /**
   * An expiry is described when it is committed: only then is it certain, and so is the list of its
   * nodes. Commits also come in slices, so that thousands of reports do not block the event loop.
   */
  #reportIfExpired({ sessionId, body }: Txn): void {
    if (body.type !== OpCode.closeSession) return;

    const contact = this.tracker.lastContactOfExpired(sessionId);
    if (contact === null) return;

    const { database, self } = this.#options;
    const paths = body.paths ?? database.ephemeralsOf(sessionId);
    const wasHeardElsewhere = contact.server !== null && contact.server !== self;
    const remote = wasHeardElsewhere ? null : contact.remote;
    reportExpiry(this.#options, sessionId, { ...contact, remote }, paths);
  }

  #closeOf(sessionId: SessionId): WriteRequest {
    return ownRequest(this.#options.self, sessionId, OpCode.closeSession);
  }

  get #nowMs(): number {
    return this.#options.environment.monotonicMs();
  }
}
