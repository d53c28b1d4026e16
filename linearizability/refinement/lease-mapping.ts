/**
 * The refinement mapping for sessions: it translates what one process does into the actions of
 * spec/proof/lease.ts. A lease is the time in which a server knows that a session cannot expire,
 * and may therefore answer its client. The leader tracks, touches and expires sessions; every
 * server obtains and renews leases, and answers clients.
 *
 * The parameters are named as in the proof: s is a server, l a leader, e an epoch, x the number of
 * a session, t a time, and q a set of servers.
 */
import { followedAt, hasLease, leaseFrom, now, reportedAt } from "../../spec/proof/lease.ts";
import { leaseRenewalMachine } from "../../spec/session/lease-renewal.machine.ts";
import { sessionMachine } from "../../spec/session/session.machine.ts";
import type { SessionId } from "../../spec/vocabulary.ts";
import { compileTable } from "../../src/common/charts/compiled-table.ts";
import type { Effect } from "../../src/common/io/inputs-and-effects.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import type { Txn } from "../../src/common/protocol/txn.ts";
import type { ClientConnection } from "../../src/server/requests/connection/client-connection.ts";
import { isServed } from "../../src/server/requests/connection/connection-table.ts";
import type { Server } from "../../src/server/server.ts";
import type { SessionTracker } from "../../src/server/sessions/session-tracker.ts";
import type { Actor } from "./actor.ts";
import type { ChartClaims } from "./chart-claims.ts";
import { before } from "./intercept.ts";
import type { Sessions } from "./sessions.ts";
import type { Uncovered } from "./uncovered.ts";

const LEASE_STATES = compileTable(leaseRenewalMachine, { runsTimers: true }).states;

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

      const action = event.expiring === null ? "renewLease" : "grantLease";
      options.claims.during(leaseRenewalMachine, state, event.type, () => {
        // A server that makes a lease older only uses less of it.
        for (const connection of connections) {
          if (connection.lease.fromMs > this.#leases.get(connection)!) {
            this.#lease(action, connection);
          }
        }
      });
    };
  }

  /**
   * The process begins to serve in epoch e. A leader tracks all sessions of its tree from now on.
   */
  serves(e: number, { isLeader }: { readonly isLeader: boolean }): void {
    const { server } = this.#options;
    this.#epoch = e;
    if (!isLeader) return;

    for (const [id] of server.database.sessions) {
      this.#asLeader("track", id as SessionId);
    }
  }

  /**
   * Observes the leader's session tracker. To be called whenever there may be a new one, before it
   * is used.
   */
  watchTracker(): void {
    const { server, claims } = this.#options;
    const tracker = server.member.primary?.authority.tracker;
    if (tracker === undefined || tracker === this.#tracker) return;
    this.#tracker = tracker;

    const takes = (event: string, action: "touch" | "expire", id: SessionId): void =>
      claims.during(sessionMachine, "live", event, () => this.#asLeader(action, id));

    // A leader's own clients are heard until its role has ended, a moment after its peer chart.
    before(tracker, "touch", (id) => takes("TOUCHED", "touch", id));
    before(tracker, "resume", ({ sessionId }) => takes("RESUMED", "touch", sessionId));
    before(tracker, "send", (id, { type }) => {
      if (type.startsWith("xstate.after")) takes(type, "expire", id);
    });
  }

  /** To be called for a txn after `MoveMapping.proposes`, and before the action `propose`. */
  proposes({ sessionId, cxid, body }: Txn): void {
    const { sessions, leaveOut } = this.#options;
    const session = sessions.get(sessionId);
    if (session === undefined) return;

    if (body.type === OpCode.createSession) {
      const isShortened = (sessions.shortestAskedMs.get(sessionId) ?? Infinity) < body.timeOut;
      if (isShortened) leaveOut("changed timeout");
      if (isShortened || sessions.closed.has(sessionId)) session.hasLeases = false;
      this.#asLeader("track", sessionId);
    }

    if (body.type === OpCode.closeSession && (cxid !== 0 || sessions.closed.has(sessionId))) {
      session.hasLeases = false;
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

    const session = sessions.get(sessionId);
    if (session !== undefined && peer.hasTag("serving")) {
      session.isCommitted ||= server.database.sessions.has(sessionId);
    }

    // Until its upgrade is committed, a local session needs no lease.
    const mayBeLocal = server.config.localSessionsEnabled && !session?.isCommitted;
    if (!isServed[state] || peer.hasTag("readOnly")) return undefined;
    if (mayBeLocal) {
      if (!this.#local.has(connection)) this.#options.leaveOut("local session");
      this.#local.add(connection);
      return undefined;
    }

    // A standalone server renews a lease without a report.
    const x = sessions.leased(sessionId);
    const isRenewed =
      server.config.standalone && connection.lease.fromMs > this.#leases.get(connection)!;
    if (x !== undefined && (isRenewed || !this.#leases.has(connection))) {
      this.#lease("grantLease", connection);
    }
    return x;
  }

  #lease(action: "grantLease" | "renewLease", connection: ClientConnection): void {
    const { actor, sessions, clockZeroMs } = this.#options;
    const e = this.#epoch;
    const t = connection.lease.fromMs + clockZeroMs;

    // The check may have stopped at an earlier connection of the same report.
    const x = sessions.leased(connection.sessionId);
    if (x === undefined) return;

    this.#leases.set(connection, connection.lease.fromMs);
    this.#advanceTime();

    // A new connection may use less of the lease that its session has here.
    if (actor.get(hasLease, actor.id, x) && t < actor.get(leaseFrom, actor.id, x)) return;

    // A lease from time t rests on the servers that were still in the epoch at t or later.
    const q = actor.serversWhere((s) => actor.get(followedAt, s, e) >= t);
    actor.take(action, { s: actor.id, e, x, t, q });
  }

  /** Takes an action of the leader, unless the session is not being checked. */
  #asLeader(action: "track" | "touch" | "expire", id: SessionId): void {
    const { actor, sessions } = this.#options;
    const x = sessions.leased(id);
    if (x === undefined) return;

    if (action === "track") sessions.focus(sessions.get(id)!);
    this.follows(this.#epoch);
    this.#advanceTime(action === "touch" ? actor.get(reportedAt, this.#epoch, x) : 0);
    actor.take(action, { l: actor.id, e: this.#epoch, x });
  }

  /** Stops checking each session whose timeout has changed, which the proof does not cover. */
  #forgetNewTimeouts(): void {
    const { server, sessions, leaveOut } = this.#options;
    for (const { sessionId, timeoutMs } of server.service.connections()) {
      const x = sessions.leased(sessionId);
      if (x === undefined || timeoutMs === sessions.timeoutsMs[x]) continue;

      sessions.get(sessionId)!.hasLeases = false;
      leaveOut("changed timeout");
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
