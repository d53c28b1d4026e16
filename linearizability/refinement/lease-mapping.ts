/**
 * The refinement mapping for sessions: it translates what one process does into the actions of
 * spec/proof/lease.ts. A lease is the time in which a server knows that a session cannot expire,
 * and may therefore answer its client. The leader tracks, touches and expires sessions; every
 * server obtains and renews leases, and answers clients.
 *
 * The parameters are named as in the proof: s is a server, l a leader, e an epoch, x the number of
 * a session, t a time, and q a set of servers.
 */
import { followedAt, now, reportedAt } from "../../spec/proof/lease.ts";
import { leaseRenewalMachine } from "../../spec/serving/lease-renewal.machine.ts";
import { sessionMachine } from "../../spec/session/session.machine.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { compileTable } from "../../src/common/charts/compiled-table.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { MOVE_CXID, type Txn } from "../../src/common/protocol/txn.ts";
import type { ClientConnection } from "../../src/server/requests/connection/client-connection.ts";
import { isServed } from "../../src/server/requests/connection/connection-table.ts";
import type { Server } from "../../src/server/server.ts";
import type { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type { Actor } from "./actor.ts";
import type { ChartClaims } from "./chart-claims.ts";
import { before } from "./intercept.ts";
import type { Uncovered } from "./uncovered.ts";

const LEASE_STATES = compileTable(leaseRenewalMachine, { runsTimers: true }).states;

/**
 * The sessions of a run that the proof is about: global ones, until their clients close them or
 * change their timeouts.
 */
export class Sessions {
  /** The id and the timeout of each session, by its number. */
  readonly ids: SessionId[] = [];
  readonly timeoutsMs: number[] = [];

  /** For each history whose last txn expires a session, the number of that session. */
  readonly expiries = new Map<number, number>();
  readonly expiryHistories: number[] = [];

  /** The number of each session that is being checked. */
  readonly numbers = new Map<SessionId, number>();

  /** The shortest timeout that a client has asked for, perhaps before its session was global. */
  readonly shortestAskedMs = new Map<SessionId, number>();

  /** Until its upgrade is committed, a local session needs no lease. */
  readonly everGlobal = new Set<SessionId>();

  /** Sessions that their clients have closed. A deposed leader may still propose their upgrade. */
  readonly closed = new Set<SessionId>();

  isStopped = false;

  /** Stops checking leases, because an assumption of the proof no longer holds. */
  stop(): void {
    this.isStopped = true;
    this.numbers.clear();
  }
}

export interface LeaseMappingOptions {
  readonly server: Server;
  readonly actor: Actor;
  readonly claims: ChartClaims;
  readonly sessions: Sessions;

  /** The shared time at which the monotonic clock of the process was 0. */
  readonly clockZeroMs: number;
  nowMs(): number;
  leaveOut(what: Uncovered): void;
}

export class LeaseMapping {
  readonly #options: LeaseMappingOptions;

  /** The `fromMs` of each connection, as far as the abstract state has it. */
  readonly #leases = new WeakMap<ClientConnection, number>();

  /** The connections of local sessions that have been counted as left out. */
  readonly #local = new WeakSet<ClientConnection>();

  #tracker: SessionTracker | undefined;

  /** The last epoch in which the process has served. */
  #epoch = 0;

  constructor(options: LeaseMappingOptions) {
    this.#options = options;

    // Observe the events of the chart that renews leases. Only a confirmed report extends them.
    const { leases } = options.server.service.sessions;
    const send = leases.send.bind(leases);
    leases.send = (event) => {
      if (event.type === "SESSION_REQUESTED") this.#forgetNewTimeouts();
      if (event.type !== "REPORT_CONFIRMED") return send(event);

      const state = LEASE_STATES[leases.state]!;
      const connections = [...options.server.service.connections()].filter(
        (connection) => this.#leased(connection) !== undefined,
      );
      send(event);

      options.claims.during(leaseRenewalMachine, state, event.type, () => {
        // A server that makes a lease older only uses less of it.
        for (const connection of connections) {
          if (connection.lease.fromMs > this.#leases.get(connection)!) {
            this.#lease("renewLease", connection);
          }
        }
      });
    };

    // A lease that has run out begins anew, like that of a new connection.
    const regain = leases.regain.bind(leases);
    leases.regain = (connection, askedMs) => {
      const isChecked = this.#leased(connection) !== undefined;
      regain(connection, askedMs);
      if (isChecked && connection.lease.fromMs > this.#leases.get(connection)!) {
        this.#lease("grantLease", connection);
      }
    };
  }

  /**
   * The process begins to serve in epoch e. A leader tracks all sessions of its tree from now on.
   */
  serves(e: number, { isLeader }: { readonly isLeader: boolean }): void {
    const { server, sessions } = this.#options;
    this.#epoch = e;
    if (!isLeader) return;

    for (const [id] of server.database.sessions) {
      this.#asLeader("track", sessions.numbers.get(id as SessionId));
    }
  }

  /**
   * Observes the leader's session tracker. To be called whenever there may be a new one, before it
   * is used.
   */
  watchTracker(): void {
    const { server, sessions, claims } = this.#options;
    const tracker = server.member.primary?.authority.tracker;
    if (tracker === undefined || tracker === this.#tracker) return;
    this.#tracker = tracker;

    // With local sessions, the tracker of a role that has ended is still told of clients.
    before(tracker, "touch", (id) => {
      const isCurrent = server.member.primary?.authority.tracker === tracker;
      if (isCurrent) this.#asLeader("touch", sessions.numbers.get(id));
    });

    const expire = tracker.expire.bind(tracker);
    tracker.expire = (nowMs) => {
      const expired = expire(nowMs);
      for (const id of expired) {
        claims.during(sessionMachine, "alive", "DEADLINE_PASSED", () =>
          this.#asLeader("expire", sessions.numbers.get(id)),
        );
      }
      return expired;
    };
  }

  /** Records a txn that creates or closes a session. To be called before the action `propose`. */
  proposes(history: number, { sessionId, cxid, body }: Txn): void {
    const { sessions, leaveOut } = this.#options;
    const { ids, numbers, timeoutsMs, expiries, expiryHistories, closed, isStopped } = sessions;
    if (cxid === MOVE_CXID) leaveOut("move");

    if (body.type === OpCode.createSession && !isStopped && !closed.has(sessionId)) {
      const isShortened = (sessions.shortestAskedMs.get(sessionId) ?? Infinity) < body.timeOut;
      if (!numbers.has(sessionId) && !isShortened) {
        numbers.set(sessionId, timeoutsMs.length);
        ids.push(sessionId);
        timeoutsMs.push(body.timeOut);
      }
      if (isShortened) leaveOut("changed timeout");
      this.#asLeader("track", numbers.get(sessionId));
    }

    if (body.type !== OpCode.closeSession || !numbers.has(sessionId)) return;

    // A closeSession with cxid 0 is an expiry, unless the client has sent one with that xid.
    if (cxid === 0 && !closed.has(sessionId)) {
      expiries.set(history, numbers.get(sessionId)!);
      expiryHistories.push(history);
    } else {
      numbers.delete(sessionId);
      closed.add(sessionId);
    }
  }

  /** The server sends a PING or an ACK to the leader of epoch e, or is that leader. */
  follows(e: number): void {
    const { actor } = this.#options;
    this.#advanceTime(actor.get(followedAt, actor.id, e));
    actor.take("follow", { s: actor.id, e });
  }

  /** Takes the action `answer` for each owner of an ephemeral node to which these effects write. */
  wrote(effects: readonly Effect[]): void {
    const { actor, server } = this.#options;
    const { service, database } = server;
    const sockets = effects.flatMap((effect) =>
      effect.type === "socket.write" ? [effect.socket] : [],
    );
    if (sockets.length === 0) return;

    for (const connection of service.connections()) {
      const x = sockets.includes(connection.socket) ? this.#leased(connection) : undefined;
      if (x === undefined || !database.ownsEphemerals(connection.sessionId)) continue;

      this.#advanceTime();
      actor.take("answer", { s: actor.id, x });
    }
  }

  /**
   * The number of the connection's session, if the connection is served under a lease. A new
   * connection gets its first lease here.
   */
  #leased(connection: ClientConnection): number | undefined {
    const { server, sessions } = this.#options;
    const { peer } = server.member;
    const { state, sessionId } = connection;

    if (peer.hasTag("established") && server.database.sessions.has(sessionId)) {
      sessions.everGlobal.add(sessionId);
    }
    const mayBeLocal = server.config.localSessionsEnabled && !sessions.everGlobal.has(sessionId);
    if (!isServed[state] || peer.matches("looking.readOnly")) return undefined;
    if (mayBeLocal) {
      if (!this.#local.has(connection)) this.#options.leaveOut("local session");
      this.#local.add(connection);
      return undefined;
    }

    const x = sessions.numbers.get(sessionId);
    if (x !== undefined && !this.#leases.has(connection)) this.#lease("grantLease", connection);
    return x;
  }

  #lease(action: "grantLease" | "renewLease", connection: ClientConnection): void {
    const { actor, sessions, clockZeroMs } = this.#options;
    const e = this.#epoch;
    const t = connection.lease.fromMs + clockZeroMs;

    // The check may have stopped at an earlier connection of the same report.
    const x = sessions.numbers.get(connection.sessionId);
    if (x === undefined) return;

    this.#leases.set(connection, connection.lease.fromMs);
    this.#advanceTime();

    // A lease from time t rests on the servers that were still in the epoch at t or later.
    const q = actor.serversWhere((s) => actor.get(followedAt, s, e) >= t);
    actor.take(action, { s: actor.id, e, x, t, q });
  }

  /** Takes an action of the leader, unless the session is not being checked. */
  #asLeader(action: "track" | "touch" | "expire", x: number | undefined): void {
    if (x === undefined) return;

    const { actor } = this.#options;
    this.follows(this.#epoch);
    this.#advanceTime(action === "touch" ? actor.get(reportedAt, this.#epoch, x) : 0);
    actor.take(action, { l: actor.id, e: this.#epoch, x });
  }

  /** Stops checking each session whose timeout has changed, which the proof does not cover. */
  #forgetNewTimeouts(): void {
    const { numbers, timeoutsMs } = this.#options.sessions;
    for (const { sessionId, timeoutMs } of this.#options.server.service.connections()) {
      const hasChanged = timeoutMs !== timeoutsMs[numbers.get(sessionId) ?? -1];
      if (hasChanged && numbers.delete(sessionId)) this.#options.leaveOut("changed timeout");
    }
  }

  /**
   * Sets the abstract time to the one that the server has read for this step.
   *
   * A real step takes time, so the steps of two servers overlap, and a server does the work of a
   * tick as of the time at which its timer fired. The abstract time therefore goes back a little
   * now and then. `notBeforeMs` keeps an action from overwriting a later time with an earlier one.
   */
  #advanceTime(notBeforeMs = 0): void {
    const { actor, nowMs } = this.#options;
    actor.assume({ declaration: now.of }, [], Math.max(nowMs(), notBeforeMs));
  }
}
