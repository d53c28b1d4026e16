/** Runs the lease-renewal chart, which says what a lease promises. */
import {
  ANSWER_UNTIL,
  confirmLimitMs,
  type LeaseEffect,
  type LeaseEvent,
  type LeaseHot,
  leaseRenewalMachine,
  RENEW_FROM,
  SEND_AWAY_FROM,
} from "../../../../spec/serving/lease-renewal.machine.ts";
import { required } from "../../../common/assert.ts";
import type { Charts } from "../../../common/charts/chart-runners.ts";
import { compileTable, UNEXPECTED } from "../../../common/charts/compiled-table.ts";
import type { HandlersOf } from "../../../common/charts/hot-handlers.ts";
import type { ServingOptions } from "../serving-options.ts";
import type { Upstream } from "../upstream.ts";
import type { ClientConnection } from "./client-connection.ts";
import { awaitsSession, isServed } from "./connection-table.ts";
import type { Connections } from "./connections.ts";

/** The host's timer for the chart's `after`. */
const LEASE_DEADLINE = "lease deadline";

const table = compileTable(leaseRenewalMachine, { runsTimers: true });

interface LeaseFunctions {
  CLIENT_HEARD(connection: ClientConnection): void;
}

export class Leases {
  /** State in the lease-renewal chart. */
  state = table.initial;
  readonly #options: ServingOptions & { readonly charts: Charts };
  readonly #connections: Connections;
  readonly #onHeard: readonly (LeaseFunctions["CLIENT_HEARD"] | undefined)[];
  #upstream: Upstream | null = null;
  /**
   * Clients that were heard since the last report, and those in the report that the leader has not
   * confirmed yet.
   */
  #heard: ClientConnection[] = [];
  #reported: ClientConnection[] = [];
  /** Monotonic time of the last `wait.begin`. */
  #waitBeganMs = 0;
  /** How long this leader took for its last confirmation. */
  #lastWaitMs = 0;
  #tickedMs = 0;

  constructor(options: ServingOptions & { readonly charts: Charts }, connections: Connections) {
    this.#options = options;
    this.#connections = connections;
    const handlers: HandlersOf<LeaseHot, LeaseFunctions> = {
      "lease.request": (connection) => this.#request(connection),
      "lease.grant": (connection) => {
        connection.lease.fromMs = connection.heardMs;
      },
    };
    this.#onHeard = table.functions<LeaseFunctions, "CLIENT_HEARD">("CLIENT_HEARD", handlers);
  }

  /**
   * A role starts, or with null ends. What the last leader has not confirmed is reported to the
   * next one.
   */
  serve(upstream: Upstream | null): void {
    this.#upstream = upstream;
    this.#lastWaitMs = 0;
    const mode = upstream?.mode;
    const isAlone = mode === "standalone" || mode === "read-only";
    this.send({
      type: upstream === null ? "ROLE_ENDED" : isAlone ? "STARTED_ALONE" : "LEADER_FOUND",
    });
    for (const connection of this.#reported.splice(0)) this.heard(connection);
    this.#heard = this.#heard.filter(({ state }) => isServed[state]);
    this.tick();
  }

  /** The client was active at its `heardMs`. */
  heard(connection: ClientConnection): void {
    this.#onHeard[this.state]!(connection);
  }

  /**
   * A client wants to resume its session here. Returns false if it should try another server at
   * once; otherwise finds out whether the leader can be reached.
   */
  admits({ timeoutMs }: ClientConnection): boolean {
    this.send({ type: "REPORT_DUE" });
    if (!this.#awaitsConfirmation) return true;
    return (
      this.#options.environment.monotonicMs() <
      this.#waitBeganMs + confirmLimitMs(timeoutMs, this.#lastWaitMs)
    );
  }

  get #awaitsConfirmation(): boolean {
    return table.next(this.state, table.events.REPORT_CONFIRMED) !== UNEXPECTED;
  }

  /**
   * Called every half tick. The leader learns of active clients even if its confirmations are late.
   */
  tick(): void {
    if (this.#awaitsConfirmation) {
      this.#upstream?.keepAlive(this.#heard.filter(({ heardMs }) => heardMs >= this.#tickedMs));
    }
    this.#tickedMs = this.#options.environment.monotonicMs();
    if (this.#heard.length > 0) this.send({ type: "REPORT_DUE" });
  }

  /** The timer LEASE_DEADLINE has fired. */
  fire(): void {
    const timer = table.timers[this.state];
    if (timer !== undefined) this.send({ type: timer.eventType } as LeaseEvent);
  }

  /** Whether the lease allows an answer. */
  isFresh({ lease, timeoutMs }: ClientConnection, nowMs: number): boolean {
    return nowMs - lease.fromMs < timeoutMs * ANSWER_UNTIL;
  }

  /**
   * Whether the client's output must wait. A client that has fallen silent cannot get a new lease.
   * It still gets its watch events, as in Apache ZooKeeper, unless it has ephemeral nodes to lose.
   */
  holdsOutput(connection: ClientConnection, nowMs: number): boolean {
    const { lease, heardMs, state, sessionId } = connection;
    if (this.isFresh(connection, nowMs) || !isServed[state]) return false;
    return heardMs > lease.fromMs || this.#options.database.ownsEphemerals(sessionId);
  }

  /** Takes a step of the chart, if its state lists the event. */
  send(event: LeaseEvent): void {
    const from = this.state;
    const column = table.events[event.type];
    const next = table.next(from, column);
    if (next === UNEXPECTED) return;
    this.state = next;
    const timer = table.timers[next];
    if (timer !== table.timers[from]) {
      const { timers } = this.#options.charts;
      if (timer === undefined) {
        timers.clear(LEASE_DEADLINE);
      } else {
        timers.set(LEASE_DEADLINE, table.delayMs(timer, event), () => this.fire());
      }
    }
    for (const effect of table.effects(from, column)) {
      this.#perform(effect, this.#options.environment.monotonicMs());
    }
  }

  #perform(effect: LeaseEffect, nowMs: number): void {
    switch (effect.type) {
      case "wait.begin":
        this.#waitBeganMs = nowMs;
        return;
      case "report.send":
        return this.#report();
      case "leases.extend":
        return this.#extend(nowMs);
      case "clients.sendAway":
        return this.#sendAway(nowMs);
      default:
        effect satisfies never;
    }
  }

  #request(connection: ClientConnection): void {
    const { heardMs, lease, timeoutMs } = connection;
    if (heardMs - lease.fromMs >= timeoutMs * RENEW_FROM) this.send({ type: "REPORT_DUE" });
    if (connection.lease.touched) return;
    connection.lease.touched = true;
    this.#heard.push(connection);
  }

  #report(): void {
    this.#reported = this.#heard.splice(0);
    for (const connection of this.#reported) {
      connection.lease.touched = false;
      connection.lease.reportedMs = connection.heardMs;
    }
    required(this.#upstream, "Only a server with a role reports its clients.").renew(
      this.#reported,
    );
  }

  #extend(nowMs: number): void {
    this.#lastWaitMs = nowMs - this.#waitBeganMs;
    for (const connection of this.#reported.splice(0)) {
      if (nowMs < connection.lease.fromMs + connection.timeoutMs) {
        connection.lease.fromMs = connection.lease.reportedMs;
      }
      // The session may have expired before the report arrived. Its client finds out when it
      // reconnects.
      else if (isServed[connection.state]) {
        this.#connections.step(connection, "LEASE_ENDED");
      }
    }
  }

  #sendAway(nowMs: number): void {
    const { bySession } = this.#connections;
    const before = bySession.size;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const connection of bySession.values()) {
      const { state, timeoutMs, lease } = connection;
      const runsOutMs = awaitsSession[state] ? nowMs : lease.fromMs + timeoutMs * SEND_AWAY_FROM;
      const deadlineMs = Math.max(
        runsOutMs,
        this.#waitBeganMs + confirmLimitMs(timeoutMs, this.#lastWaitMs),
      );
      if (deadlineMs <= nowMs) {
        this.#connections.step(connection, "LEASE_ENDED");
      } else {
        nextMs = Math.min(nextMs, deadlineMs);
      }
    }
    if (nextMs === Number.POSITIVE_INFINITY) {
      this.send({ type: "NO_CLIENT_REMAINS" });
    } else {
      this.send({ type: "CLIENTS_REMAIN", nextDeadlineInMs: nextMs - nowMs });
    }
    if (bySession.size === before) return;
    const message =
      "clients are sent away, because no leader with a quorum confirms their sessions";
    const data = {
      count: before - bySession.size,
      waitedMs: Math.round(nowMs - this.#waitBeganMs),
    };
    this.#options.logger({ level: "warn", message, data });
  }
}
