/**
 * Runs the lease-renewal chart (spec/session/lease-renewal.machine.ts) for a server's gate: it
 * reports active clients to the leader, extends their leases when the leader confirms a report,
 * holds back the output of an owner whose lease is old, and sends clients away.
 */
import {
  CONFIRM_WITHIN,
  type LeaseEffect,
  type LeaseEvent,
  type LeaseHot,
  type LeaseQuestion,
  leaseRenewalMachine,
  RENEW_FROM,
  REPORT_WITHIN,
  type ResponseQuestion,
  SEND_AWAY_FROM,
} from "../../../spec/session/lease-renewal.machine.ts";
import type { SessionId } from "../../../spec/vocabulary.ts";
import { required } from "../../common/assert.ts";
import { checkedGuard } from "../../common/charts/checked-guard.ts";
import { compileTable, UNEXPECTED } from "../../common/charts/compiled-table.ts";
import type { HandlersOf } from "../../common/charts/hot-handlers.ts";
import { OpCode } from "../../common/protocol/opcodes.ts";
import type { Txn } from "../../common/protocol/txn.ts";
import { isProvedAlive } from "./apache-peers.ts";
import type { GateOptions, SessionConnection } from "./gate-options.ts";
import type { Upstream } from "./upstream.ts";

/** Id of the host's timer that runs the chart's delayed transitions. */
const LEASE_DEADLINE = "lease deadline";

/** Id of the host's timer for a report that cannot wait for the next half tick. */
const EARLY_REPORT = "early report";

const SEND_AWAY_WARNINGS = {
  unconfirmed: "clients are disconnected, because no leader with a quorum confirms their sessions",
  behind:
    "clients are disconnected, because this server applies transactions more slowly than its " +
    "leader commits them. Give it more CPU time, or spread its watchers over more servers",
} as const;

const table = compileTable(leaseRenewalMachine, { runsTimers: true });

const guardOf = <Question>(event: LeaseEvent["type"]): ((question: Question) => boolean) =>
  checkedGuard(leaseRenewalMachine, null, event);
const isFresh = guardOf<LeaseQuestion>("OUTPUT_READY");
const clientWaitsSilently = guardOf<ResponseQuestion>("RESPONSE_HELD");
const isRunningOut = guardOf<LeaseQuestion>("LEASE_INSPECTED");

/** The chart's hot events. Each concerns one connection. */
interface LeaseFunctions<C> {
  CLIENT_HEARD(connection: C): void;

  /** Returns whether the output is released. */
  OUTPUT_READY(connection: C): boolean;
  RESPONSE_HELD(connection: C): void;
  LEASE_INSPECTED(connection: C): void;
  SESSION_EXPIRING(connection: C): void;
}

/** What the leases need from their gate. */
interface LeaseOwner<C> {
  /** Counts the client as active now. */
  markActive(connection: C): void;

  /** The client waits for its session, and the leader has not named that as expiring. */
  confirmed(connection: C): void;
}

/** One object keeps the leases of all connections of a server. */
export class Leases<C extends SessionConnection> {
  /** State in the lease-renewal chart. */
  state = table.initial;

  readonly #options: GateOptions<C>;

  readonly #gate: LeaseOwner<C>;

  /** The handlers of the hot events, by state. */
  readonly #hot: readonly LeaseFunctions<C>[];

  /** This server's current role, through which it reaches the leader; null between two roles. */
  private upstream: Upstream | null = null;

  /** Clients that were active since the last report. */
  private active: C[] = [];

  /** Clients in the report that the leader has not confirmed yet. */
  private reported: C[] = [];

  /** Monotonic time since which this server waits for a confirmation, or for a leader. */
  private waitBeganMs = 0;

  /** Monotonic time of the last `tick`. */
  private lastTickMs = 0;

  /** When the timer EARLY_REPORT fires; Infinity if it is not running. */
  private earlyReportMs = Number.POSITIVE_INFINITY;

  /** Whether output has been held back in this turn that must not wait for a later report. */
  private isReportUrgent = false;

  constructor(options: GateOptions<C>, gate: LeaseOwner<C>) {
    this.#options = options;
    this.#gate = gate;

    const handlers: HandlersOf<LeaseHot, LeaseFunctions<C>> = {
      "lease.request": (connection) => this.#requestRenewal(connection),
      "lease.grant": (connection) => this.#grant(connection),
      "output.release": (connection) => this.isFresh(connection) || !this.#needsLease(connection),
      "response.countAsActivity": (connection) => this.#countResponse(connection),
      "owner.reset": (connection) => this.#resetIfRunningOut(connection),
      "client.sendAway": (connection) => {
        // A client that waits for its session is refused when the expiry is committed.
        if (connection.isServed) options.clients.sendAway(connection, "expired");
      },
    };

    // The root of the chart has all hot events, so every state handles them.
    this.#hot = table.hot<LeaseFunctions<C>>(handlers) as readonly LeaseFunctions<C>[];
  }

  /** A role starts, or with null, ends. */
  serve(upstream: Upstream | null): void {
    this.upstream = upstream;

    if (upstream === null) {
      this.send({ type: "ROLE_ENDED" });
    } else {
      const { mode } = upstream;
      const isAlone = mode === "standalone" || mode === "read-only";
      this.send({ type: isAlone ? "STARTED_ALONE" : "LEADER_FOUND" });
    }

    // The clients that the last leader has not confirmed are reported to the next one.
    for (const connection of this.reported.splice(0)) this.heard(connection);
    this.active = this.active.filter(({ isServed, awaitsSession }) => isServed || awaitsSession);
    this.tick();
  }

  /** The client was active, at the time in its `lastActiveMs`. */
  heard(connection: C): void {
    this.#hot[this.state]!.CLIENT_HEARD(connection);
  }

  sessionExpiring(connection: C): void {
    this.#hot[this.state]!.SESSION_EXPIRING(connection);
  }

  /**
   * A client wants to resume its session here. Returns false if it should try another server at
   * once, because the leader's confirmation is overdue.
   */
  admits({ timeoutMs }: C): boolean {
    // Even an empty report shows whether the leader can be reached.
    this.send({ type: "REPORT_DUE" });
    if (!this.awaitsConfirmation) return true;

    return this.#nowMs < this.#leaderOverdueMs(timeoutMs);
  }

  /** When the leader has had enough time to confirm, for a session with this timeout. */
  #leaderOverdueMs(timeoutMs: number): number {
    return this.waitBeganMs + timeoutMs * CONFIRM_WITHIN;
  }

  /** A client has asked for a session, so there is one more deadline. */
  sessionRequested(): void {
    const minTimeoutMs = this.#options.settings.minSessionTimeoutMs;
    this.send({ type: "SESSION_REQUESTED", minTimeoutMs });
  }

  /** Whether a report is under way. */
  get awaitsConfirmation(): boolean {
    return table.next(this.state, table.events.REPORT_CONFIRMED) !== UNEXPECTED;
  }

  /** Called every half tick, to report active clients and to look at all leases. */
  tick(): void {
    // There is only one report at a time. While it is unconfirmed, the leader must still learn of
    // active clients, or it would expire their sessions.
    if (this.awaitsConfirmation) {
      this.upstream?.authority?.keepAlive(
        this.active.filter(({ lastActiveMs }) => lastActiveMs >= this.lastTickMs),
      );
    }
    this.lastTickMs = this.#nowMs;
    this.reportActive();
    this.inspect();
  }

  /** Resets the connection of each owner whose lease is about to run out. */
  inspect(): void {
    const { LEASE_INSPECTED } = this.#hot[this.state]!;
    for (const connection of this.#options.clients.all()) LEASE_INSPECTED(connection);
  }

  /** The timer LEASE_DEADLINE has fired. */
  fire(): void {
    const timer = table.timers[this.state];
    if (timer !== undefined) this.send({ type: timer.eventType } as LeaseEvent);
  }

  /** Whether the lease is young enough for the client to be answered. */
  isFresh({ lease, timeoutMs }: C): boolean {
    return isFresh({ timeoutMs, leaseAgeMs: this.#nowMs - lease.fromMs });
  }

  /** Whether the client's output must wait for a new lease. */
  holdsOutput(connection: C): boolean {
    const { lease } = connection;
    const hot = this.#hot[this.state]!;

    lease.withholdsOutput = !hot.OUTPUT_READY(connection);
    if (lease.withholdsOutput && connection.hasUnsentReply) {
      hot.RESPONSE_HELD(connection);
      lease.withholdsOutput = !hot.OUTPUT_READY(connection);
    }
    if (!lease.withholdsOutput) return false;

    // Only the answer to a ping can wait. But a report helps only a client that has been heard
    // since the last one.
    this.isReportUrgent ||= lease.isListed && !connection.hasOnlyPingReply;
    return true;
  }

  /** Whether `holdsOutput` has found output that needs a report at once, since the last call. */
  takeUrgency(): boolean {
    const isUrgent = this.isReportUrgent;
    this.isReportUrgent = false;
    return isUrgent;
  }

  /**
   * The session of this connection has ended with this txn. After an expiry the tree shows no
   * ephemeral node any more, but the unsent output may still say that the client has got one.
   */
  sessionEnded({ lease }: C, { cxid, body }: Txn): void {
    const isExpiry = cxid === 0;
    const wasOwner = body.type === OpCode.closeSession && body.paths?.length !== 0;
    lease.withholdsOutput = isExpiry && wasOwner;
  }

  /** Reports the clients that were active without further delay. */
  reportActive(): void {
    if (this.active.length > 0) this.send({ type: "REPORT_DUE" });
  }

  /**
   * Whether the client may own an ephemeral node. While its move is not applied, this server may
   * not know yet of a node that it has created through another server.
   */
  #needsLease({ isServed, awaitsMove, sessionId }: C): boolean {
    if (!isServed) return false;
    return awaitsMove || this.#options.database.ownsEphemerals(sessionId);
  }

  /** Takes a step of the chart. An event that the current state does not handle is ignored. */
  send(event: LeaseEvent): void {
    const from = this.state;
    const column = table.events[event.type];
    const next = table.next(from, column);
    if (next === UNEXPECTED) return;

    this.state = next;

    // States with a common parent may share a timer, which then keeps running.
    const timer = table.timers[next];
    if (timer !== table.timers[from]) {
      const { timers } = this.#options;
      if (timer === undefined) {
        timers.clear(LEASE_DEADLINE);
      } else {
        timers.set(LEASE_DEADLINE, table.delayMs(timer, event), () => this.fire());
      }
    }

    for (const effect of table.effects(from, column)) this.#perform(effect, event);
  }

  get #nowMs(): number {
    return this.#options.environment.monotonicMs();
  }

  #perform(effect: LeaseEffect, event: LeaseEvent): void {
    switch (effect.type) {
      case "confirmationTimer.start":
        this.waitBeganMs = this.#nowMs;
        return;
      case "report.send":
        return this.#sendReport();
      case "leases.extend":
        return this.#extend(event.type === "REPORT_CONFIRMED" ? event.expiring : null);
      case "clients.sendAway":
        return this.#sendAway(this.#nowMs);
      default:
        effect satisfies never;
    }
  }

  /** This server is its own authority, and has just found the session alive. */
  #grant(connection: C): void {
    connection.lease.fromMs = connection.lastActiveMs;
    if (connection.awaitsSession) this.#gate.confirmed(connection);
  }

  #countResponse(connection: C): void {
    const { timeoutMs, lastActiveMs, lastReplyMs } = connection;
    const nowMs = this.#nowMs;
    const times = { timeoutMs, silentMs: nowMs - lastActiveMs, responseAgeMs: nowMs - lastReplyMs };
    if (clientWaitsSilently(times)) this.#gate.markActive(connection);
  }

  #resetIfRunningOut(connection: C): void {
    const { clients, database } = this.#options;
    const { timeoutMs, lease, sessionId } = connection;
    if (!isRunningOut({ timeoutMs, leaseAgeMs: this.#nowMs - lease.fromMs })) return;

    // A client that waits for its session has been sent nothing.
    if (connection.awaitsSession || !database.ownsEphemerals(sessionId)) return;
    clients.sendAway(connection, connection.lastActiveMs > lease.fromMs ? "unconfirmed" : "silent");
  }

  /** Lists the client for the next report, and makes sure that this report comes in time. */
  #requestRenewal(connection: C): void {
    const { lastActiveMs, lease, timeoutMs } = connection;
    if (lease.isListed) return;
    lease.isListed = true;
    this.active.push(connection);

    const { settings, timers } = this.#options;
    const dueMs = Math.max(
      lastActiveMs + timeoutMs * REPORT_WITHIN,
      lease.fromMs + timeoutMs * RENEW_FROM,
    );
    if (dueMs >= Math.min(this.lastTickMs + settings.tickTimeMs / 2, this.earlyReportMs)) return;

    this.earlyReportMs = dueMs;
    timers.set(EARLY_REPORT, Math.max(0, dueMs - this.#nowMs), () => {
      this.earlyReportMs = Number.POSITIVE_INFINITY;
      this.reportActive();
    });
  }

  #sendReport(): void {
    this.reported = this.active.splice(0);
    for (const connection of this.reported) {
      connection.lease.isListed = false;
      connection.lease.reportedMs = connection.lastActiveMs;
    }

    const upstream = required(
      this.upstream,
      "Active sessions are reported only while this server is serving clients.",
    );
    upstream.authority?.renew(this.reported);
  }

  /** The leader has confirmed the report. `expiring` is null if it does not name those sessions. */
  #extend(expiring: readonly SessionId[] | null): void {
    const nowMs = this.#nowMs;

    for (const connection of this.reported.splice(0)) {
      if (expiring?.includes(connection.sessionId)) {
        this.sessionExpiring(connection);
      } else if (expiring !== null || isProvedAlive(connection, nowMs)) {
        // The leader's timeout started later than the reported activity.
        connection.lease.fromMs = connection.lease.reportedMs;
        if (expiring !== null && connection.awaitsSession) this.#gate.confirmed(connection);
      } else if (this.#needsLease(connection)) {
        // The client finds out about its session when it reconnects.
        this.#options.clients.sendAway(connection, "unconfirmed");
      }
    }
  }

  /**
   * Disconnects the clients whose deadlines have passed, and tells the chart when the next is due.
   */
  #sendAway(nowMs: number): void {
    const { clients } = this.#options;
    const { bySession } = clients;
    const countBefore = bySession.size;

    // The confirmation may have arrived, behind commits that this server has yet to apply.
    const reason = this.upstream?.isBehind ? "behind" : "unconfirmed";

    let nextDeadlineMs = Number.POSITIVE_INFINITY;
    for (const connection of bySession.values()) {
      const deadlineMs = this.#deadlineOf(connection, nowMs);
      if (deadlineMs <= nowMs) {
        clients.sendAway(connection, reason);
      } else {
        nextDeadlineMs = Math.min(nextDeadlineMs, deadlineMs);
      }
    }

    if (nextDeadlineMs === Number.POSITIVE_INFINITY) {
      this.send({ type: "NO_CLIENT_REMAINS" });
    } else {
      const minTimeoutMs = this.#options.settings.minSessionTimeoutMs;
      this.send({ type: "CLIENTS_REMAIN", nextDeadlineInMs: nextDeadlineMs - nowMs, minTimeoutMs });
    }

    const count = countBefore - bySession.size;
    if (count === 0) return;

    this.#options.logger({
      level: "warn",
      message: SEND_AWAY_WARNINGS[reason],
      data: { count, waitedMs: Math.round(nowMs - this.waitBeganMs) },
    });
  }

  /**
   * An owner is disconnected when its lease is old and the leader has had enough time to confirm a
   * report. For a client that waits to resume its session, only the second condition counts. One
   * that waits for a new session has nothing to lose, and stays as long as a reader.
   */
  #deadlineOf(connection: C, nowMs: number): number {
    const { timeoutMs, lease, lastReplyMs } = connection;
    const leaderOverdueMs = this.#leaderOverdueMs(timeoutMs);
    if (connection.awaitsSession && !connection.createsSession) return leaderOverdueMs;

    const leaseOldMs = lease.fromMs + timeoutMs * SEND_AWAY_FROM;
    if (this.#needsLease(connection)) return Math.max(leaseOldMs, leaderOverdueMs);

    // A client whose write is stuck gets no answers, so it is better off at another server too.
    if (connection.isBusy) {
      const waitedLongMs = lastReplyMs + timeoutMs * SEND_AWAY_FROM;
      return Math.max(leaseOldMs, leaderOverdueMs, waitedLongMs);
    }

    // A reader stays exactly as long as at an Apache learner, which lets its clients go when the
    // leader has been silent for syncLimit. Waiting for the next leader could cost its session.
    const leaderHeardMs = this.upstream?.leaderHeardMs ?? Number.POSITIVE_INFINITY;
    const deadlineMs = leaderHeardMs + this.#options.settings.syncLimitMs;

    // It is looked at again before that, because it may have written by then.
    return Math.min(deadlineMs, nowMs + timeoutMs * CONFIRM_WITHIN);
  }
}
