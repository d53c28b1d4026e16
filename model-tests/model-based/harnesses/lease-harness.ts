/**
 * The test harness (see ../replay.ts) for the lease-renewal chart in a real ClientService,
 * which runs the chart as a compiled table. The harness plays the leader, the clients and the
 * clock.
 *
 * A session's lease is the time in which its server knows that the session cannot expire. The
 * server renews leases by reporting its active clients to the leader, and disconnects a client
 * whose lease is not renewed by a deadline (docs/sessions.md). An output in the lane "error:" is
 * never expected: it names something that no version of the chart may do.
 */
import type { AnyMachineSnapshot, EventObject } from "xstate";
import {
  CONFIG,
  chartsWithoutTimers,
  StandaloneServer,
} from "../../../harness/in-memory/standalone-server.ts";
import { connectFrame, request } from "../../../harness/wire/raw-client.ts";
import { ping } from "../../../harness/wire/raw-requests.ts";
import {
  type LeaseEvent,
  leaseRenewalMachine,
} from "../../../spec/session/lease-renewal.machine.ts";
import { compileTable, UNEXPECTED } from "../../../src/common/charts/compiled-table.ts";
import { Timers } from "../../../src/common/io/timers.ts";
import type { ClientConnection } from "../../../src/server/requests/connection/client-connection.ts";
import { isServed } from "../../../src/server/requests/connection/connection-table.ts";
import { listedIn } from "../pair-graph.ts";
import { type ChartEffect, type Obstacle, RecordingHarness, type Reference } from "../replay.ts";

const table = compileTable(leaseRenewalMachine, { runsTimers: true });
const NEVER = Number.POSITIVE_INFINITY;
/** By how much a client may outstay its deadline. */
const LATE_MS = 50;
const PAYLOADS: Readonly<Record<string, object>> = {
  TURN_ENDED: { minTimeoutMs: CONFIG.minSessionTimeoutMs },
  CLIENTS_REMAIN: { nextDeadlineInMs: 1000, minTimeoutMs: CONFIG.minSessionTimeoutMs },
  SESSION_REQUESTED: { minTimeoutMs: CONFIG.minSessionTimeoutMs },
  REPORT_CONFIRMED: { expiring: null },
};

/** The events to try in a state. */
export const leaseAlphabet = (snapshot: AnyMachineSnapshot): readonly EventObject[] =>
  listedIn(snapshot).map((type) => ({ type, ...PAYLOADS[type] }));

export class LeaseHarness extends RecordingHarness {
  readonly timers = "leases";
  readonly #server: StandaloneServer;
  #timer: { readonly id: string; readonly atMs: number } | null = null;
  /** Since when the server has had no leader or no confirmation. */
  #waitsSinceMs = NEVER;
  /** The clients of the unconfirmed report, and when each was last active. */
  #report: (readonly [ClientConnection, number])[] | null = null;

  constructor() {
    super();
    const charts = Object.assign(chartsWithoutTimers(), {
      timers: new Timers((id: string, ms: number | null) => {
        // The other timer is not the chart's. It only causes REPORT_DUE, as the half tick does.
        if (id === "lease deadline") this.#setTimer(ms);
      }),
    });
    this.#server = Object.assign(new StandaloneServer({}, null, charts, false), {
      renew: (sessions: readonly ClientConnection[]) => this.#reported(sessions),
    });

    // Only the owners of ephemeral nodes have deadlines.
    this.#server.database.ownsEphemerals = () => true;

    // The compiled table does not report its steps, so the harness intercepts them.
    const { leases } = this.#server.service.sessions;
    const send = leases.send.bind(leases);
    leases.send = (event) => {
      const next = table.next(leases.state, table.events[event.type]);
      if (next !== UNEXPECTED) this.steps.push({ event, to: table.states[next]! });
      if (
        event.type === "CLIENTS_REMAIN" &&
        event.nextDeadlineInMs !== this.#nextDeadlineMs - this.#nowMs
      ) {
        this.outputs.push("error: the next check is not at the next deadline");
      }
      send(event);
    };
  }

  get #nowMs(): number {
    return this.#server.time.ms;
  }

  get #clients(): ClientConnection[] {
    return [...this.#server.service.connections()].filter(({ state }) => isServed[state]);
  }

  get #nextDeadlineMs(): number {
    return Math.min(...this.#clients.map((client) => this.#deadlineOf(client)));
  }

  /** Whether the chart waits for the result of a check of the clients' deadlines. */
  get #isChecking(): boolean {
    return (
      table.next(this.#server.service.sessions.leases.state, table.events.CLIENTS_REMAIN) !==
      UNEXPECTED
    );
  }

  environmentKey(): string {
    return `${this.#clients.length > 0}`;
  }

  provoke(event: EventObject, chart: Reference): Obstacle {
    const reason = this.#provoke(event as LeaseEvent);
    this.#checkDeadlines();
    if (reason !== null || chart.hot(event.type) !== undefined) return reason;

    const isResult = event.type.includes("_REMAIN");
    return isResult && this.steps.at(-1)?.event.type !== event.type
      ? "the check of the leases would now lead to a different event"
      : null;
  }

  #provoke({ type }: LeaseEvent): Obstacle {
    const server = this.#server;
    const { service } = server;
    switch (type) {
      case "LEADER_FOUND":
      case "STARTED_ALONE":
        server.mode = type === "LEADER_FOUND" ? "follower" : "standalone";
        this.#waitsSinceMs = NEVER;
        this.#report = null;
        service.open(server);

        if (this.#clients.length > 0) return null;
        this.#connect(6000);
        // Until its lease is renewed, this client's deadline depends on when the wait for the
        // leader begins.
        server.time.ms += 2500;
        return null;

      case "ROLE_ENDED":
        server.mode = "follower";
        this.#waitsSinceMs = Math.min(this.#waitsSinceMs, this.#nowMs);
        service.suspend(1000);
        return null;

      case "SESSION_REQUESTED":
        return this.#connect(CONFIG.minSessionTimeoutMs);

      case "CLIENT_HEARD":
      case "REPORT_DUE": {
        const [client] = this.#clients;
        if (client === undefined) return "there is no client";
        server.time.ms += 100;
        service.data(client.socket, request(-2, ...ping), []);
        if (type === "REPORT_DUE") service.sessions.leases.tick();

        if ((client.lease.fromMs === this.#nowMs) !== (server.mode === "standalone")) {
          this.outputs.push(
            `error: a ${server.mode} ` +
              `${server.mode === "standalone" ? "does not renew" : "renews"} a lease`,
          );
        }
        return null;
      }

      case "OUTPUT_READY":
      case "RESPONSE_HELD":
      case "LEASE_INSPECTED":
      case "SESSION_EXPIRING":
        return this.#probeOwner(type);

      case "REPORT_CONFIRMED":
        return this.#confirm();

      case "NO_CLIENT_REMAINS":
        server.time.ms += 3000;
        return this.#endTurn();

      case "TURN_ENDED":
      case "CLIENTS_REMAIN":
        return this.#endTurn();

      default:
        server.time.ms = Math.max(this.#nowMs, this.#timer?.atMs ?? 0);
        this.#timer = null;
        service.sessions.leases.fire();
        return null;
    }
  }

  /** Causes one of the hot events that concern a client whose lease is old. */
  #probeOwner(type: string): Obstacle {
    const [client] = this.#clients;
    if (client === undefined) return "there is no client";

    // Afterwards, the client is as young as before, so that its deadline stays the same.
    const { leases } = this.#server.service.sessions;
    const { lease, lastActiveMs, timeoutMs } = client;
    const { fromMs } = lease;
    const ageMs = type === "LEASE_INSPECTED" ? timeoutMs : timeoutMs / 2;
    lease.fromMs = this.#nowMs - ageMs;
    Object.assign(client, { lastActiveMs: lease.fromMs, lastReplyMs: this.#nowMs });
    client.hasUnsentReply = type === "RESPONSE_HELD";

    if (type === "SESSION_EXPIRING") {
      leases.sessionExpiring(client);
    } else if (type === "LEASE_INSPECTED") {
      leases.inspect();
    } else if (leases.holdsOutput(client) && client.lastActiveMs < this.#nowMs) {
      this.outputs.push("client waits");
    }
    if (!client.isServed) this.outputs.push("client is sent away");

    leases.takeUrgency();
    Object.assign(lease, { fromMs, withholdsOutput: false });
    Object.assign(client, { lastActiveMs, hasUnsentReply: false });
    return null;
  }

  /** Unlike `StandaloneServer.connect`, this does not end the turn. */
  #connect(timeOut: number): null {
    this.#server.service.data(this.#server.accept().socket, connectFrame({ timeOut }), []);
    return null;
  }

  #reported(sessions: readonly ClientConnection[]): void {
    this.outputs.push("leader gets a report");
    if (this.#report !== null) this.outputs.push("error: two reports are unconfirmed");
    this.#report = sessions.map((client) => [client, client.lastActiveMs]);
    this.#waitsSinceMs = this.#nowMs;
  }

  /** The leader confirms the report, which must extend the leases that have not ended yet. */
  #confirm(): string | null {
    if (this.#report === null) {
      this.outputs.push("error: the chart expects a confirmation of nothing");
    }
    const alive =
      this.#report?.filter(([client]) => this.#nowMs < client.lease.fromMs + client.timeoutMs) ??
      [];

    this.#report = null;
    this.#waitsSinceMs = NEVER;
    this.#server.service.sessions.renewed(null);
    if (alive.some(([client, activeMs]) => client.lease.fromMs !== activeMs)) {
      this.outputs.push("error: a lease is not extended");
    }
    return null;
  }

  #endTurn(): null {
    const before = this.#clients;
    this.#server.endTurn();
    if (this.#isChecking) this.outputs.push("error: the clients are checked in every turn");

    const after = this.#clients;
    for (const client of before) {
      const isDue = this.#deadlineOf(client) <= this.#nowMs;
      const hasSession = this.#nowMs < client.lease.fromMs + client.timeoutMs;
      if (!after.includes(client) && !isDue && hasSession) {
        this.outputs.push("error: a client is sent away early");
      }
    }
    return null;
  }

  /** After 0.65 T, if the leader has not answered for T/6 (docs/sessions.md). */
  #deadlineOf({ lease, timeoutMs }: ClientConnection): number {
    return Math.max(lease.fromMs + timeoutMs * 0.65, this.#waitsSinceMs + timeoutMs * (1 / 6));
  }

  /** Whatever the chart says, a client with a deadline needs a check that comes in time. */
  #checkDeadlines(): void {
    if (this.#isChecking) return;
    const deadlineMs = Math.max(this.#nowMs, this.#nextDeadlineMs);
    if ((this.#timer?.atMs ?? NEVER) > deadlineMs + LATE_MS) {
      this.outputs.push("error: no timer precedes a deadline");
    }
  }

  /** The host has one timer for the chart, so setting it clears the last one. */
  #setTimer(delayMs: number | null): void {
    if (this.#timer !== null) this.outputs.push(`timer leases:${this.#timer.id} off`);
    const id = table.timers[this.#server.service.sessions.leases.state]?.eventType ?? "";
    this.#timer = delayMs === null ? null : { id, atMs: this.#nowMs + delayMs };
    if (delayMs !== null) this.outputs.push(`timer leases:${id} ${delayMs}`);
  }

  expected({ type }: ChartEffect): readonly string[] {
    return type === "report.send" ? ["leader gets a report"] : [];
  }

  expectedHot(handler: string): readonly string[] {
    if (handler === "output.release") return ["client waits"];
    return handler === "owner.reset" || handler === "client.sendAway"
      ? ["client is sent away"]
      : [];
  }

  override mayFollow({ type }: EventObject): boolean {
    return ["REPORT_DUE", "TURN_ENDED", "CLIENTS_REMAIN", "NO_CLIENT_REMAINS"].includes(type);
  }

  override payloadIsOpen(type: string): boolean {
    return type === "CLIENTS_REMAIN";
  }
}
