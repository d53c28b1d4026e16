/**
 * A client with the session timeout T believes in its session, and in its locks, until 2T/3 after the last thing that it
 * has received. So a server may send it something only while the session cannot expire within that time (decision 9).
 *
 * A server reports the clients that it has heard, and the leader confirms the report after a quorum has answered a ping.
 * Then no leader, present or future, expires such a session until T after its client was heard. This assumes that the
 * clocks of clients and servers run at the same rate; they need not show the same time.
 */
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { ServingOptions } from "../serving-options.ts";
import type { Upstream } from "../upstream.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsSession, isServed } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

// Ages of a lease, as parts of T.
/** From this age on, the client is reported at once instead of at the next tick, so that a busy one never waits. */
const RENEW_FROM = 1 / 6;
const ANSWER_UNTIL = 1 / 3;
/** The client is sent away, and has the other half of T to find a server that has a leader. */
const SEND_AWAY_FROM = 1 / 2;
/** Part of T that the leader has for its confirmation. */
const CONFIRM_WITHIN = 1 / 6;

/** A timer that causes turns while this server waits for a leader or for its confirmation. */
export const LEASE_CHECK = "lease check";
const CHECK_EVERY_MS = 50;

export class Leases {
  readonly #options: ServingOptions;
  readonly #connections: Connections;
  #upstream: Upstream | null = null;
  /** Clients that were heard since the last report. */
  #heard: ClientConnection[] = [];
  /** The report that the leader has not confirmed yet; there is one at a time. */
  #reported: ClientConnection[] = [];
  /** Monotonic time in ms since which this server waits for a leader or its confirmation; infinity if it does not. */
  #waitingSinceMs = Number.POSITIVE_INFINITY;
  #reportDue = false;
  #checkAtMs = 0;

  constructor(options: ServingOptions, connections: Connections) {
    this.#options = options;
    this.#connections = connections;
  }

  /** A role starts, or with null ends. What the last leader has not confirmed is reported to the next one. */
  serve(upstream: Upstream | null): void {
    const nowMs = this.#options.environment.monotonicMs();
    this.#upstream = upstream;
    this.#waitingSinceMs = upstream === null ? Math.min(this.#waitingSinceMs, nowMs) : Number.POSITIVE_INFINITY;
    for (const connection of this.#reported.splice(0)) this.heard(connection);
    this.#heard = this.#heard.filter(({ state }) => isServed[state]);
    this.tick();
  }

  /** The client was active at its `heardMs`. */
  heard(connection: ClientConnection): void {
    if (this.#decidesAlone) {
      connection.leaseFromMs = connection.heardMs;
      return;
    }
    if (connection.heardMs - connection.leaseFromMs >= connection.timeoutMs * RENEW_FROM) this.#reportDue = true;
    if (connection.touched) return;
    connection.touched = true;
    this.#heard.push(connection);
  }

  /**
   * A client wants to resume its session here. Returns false if it should try another server at once; otherwise finds out
   * whether the leader can be reached.
   */
  admits({ timeoutMs }: ClientConnection): boolean {
    this.#reportDue = !this.#decidesAlone;
    return !this.#isOverdue(timeoutMs, this.#options.environment.monotonicMs());
  }

  /** Called every half tick. */
  tick(): void {
    if (this.#heard.length > 0) this.#reportDue = true;
  }

  /** The answer to `Upstream.renew`. */
  renewed(): void {
    const nowMs = this.#options.environment.monotonicMs();
    this.#waitingSinceMs = Number.POSITIVE_INFINITY;
    for (const connection of this.#reported.splice(0)) {
      if (nowMs < connection.leaseFromMs + connection.timeoutMs) connection.leaseFromMs = connection.reportedMs;
      // The session may have expired before the report arrived. Its client finds out when it reconnects.
      else if (isServed[connection.state]) this.#connections.step(connection, "LEASE_ENDED");
    }
  }

  /**
   * Whether the client's output must wait. A client that has fallen silent cannot get a new lease. It still gets its watch
   * events, as in Apache ZooKeeper, unless it has ephemeral nodes to lose.
   */
  holdsOutput({ leaseFromMs, heardMs, timeoutMs, state, sessionId }: ClientConnection, nowMs: number): boolean {
    if (nowMs - leaseFromMs < timeoutMs * ANSWER_UNTIL || !isServed[state]) return false;
    return heardMs > leaseFromMs || this.#options.database.ownsEphemerals(sessionId);
  }

  /** Sends the report if it is due, and sends clients away if the leader does not confirm it. */
  endTurn(nowMs: number, effects: Effects): void {
    if (this.#reportDue && this.#waitingSinceMs > nowMs) this.#report(nowMs);
    if (this.#waitingSinceMs > nowMs || nowMs < this.#checkAtMs || this.#connections.bySession.size === 0) return;
    // The timer must not fire before the check is due, so the two times differ.
    this.#checkAtMs = nowMs + CHECK_EVERY_MS / 2;
    effects.push({ type: "timer.set", id: LEASE_CHECK, delayMs: CHECK_EVERY_MS });
    if (this.#isOverdue(this.#options.config.minSessionTimeoutMs, nowMs)) this.#sendAway(nowMs);
  }

  /** Whether no other server can expire this server's sessions. */
  get #decidesAlone(): boolean {
    const mode = this.#upstream?.mode;
    return mode === "standalone" || mode === "read-only";
  }

  #isOverdue(timeoutMs: number, nowMs: number): boolean {
    return nowMs - this.#waitingSinceMs >= timeoutMs * CONFIRM_WITHIN;
  }

  #report(nowMs: number): void {
    this.#reportDue = false;
    if (this.#upstream === null || this.#decidesAlone) return;
    this.#waitingSinceMs = nowMs;
    this.#reported = this.#heard.splice(0);
    for (const connection of this.#reported) {
      connection.touched = false;
      connection.reportedMs = connection.heardMs;
    }
    this.#upstream.renew(this.#reported);
  }

  #sendAway(nowMs: number): void {
    const { bySession } = this.#connections;
    const before = bySession.size;
    for (const connection of bySession.values()) {
      const { state, timeoutMs, leaseFromMs } = connection;
      const runsOut = awaitsSession[state] || nowMs - leaseFromMs >= timeoutMs * SEND_AWAY_FROM;
      if (runsOut && this.#isOverdue(timeoutMs, nowMs)) this.#connections.step(connection, "LEASE_ENDED");
    }
    if (bySession.size === before) return;
    const message = "clients are sent away, because no leader with a quorum confirms their sessions";
    const data = { count: before - bySession.size, waitedMs: Math.round(nowMs - this.#waitingSinceMs) };
    this.#options.report({ level: "warn", message, data });
  }
}
