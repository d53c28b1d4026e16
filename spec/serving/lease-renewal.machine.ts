/**
 * How a server renews the leases of its clients (decision 9). Diagram: lease-renewal.
 *
 * A client with the session timeout T believes in its session, and in its locks, until 2T/3 after
 * the last thing that it has received. So a server may send it something only while the session
 * cannot expire within that time.
 *
 * A server reports the clients that it has heard, and the leader confirms the report after a quorum
 * has answered a ping. Then no leader, present or future, expires such a session until T after its
 * client was heard. Clocks need not show the same time; spec/proof/lease.ts has the bound on their
 * drift.
 *
 * Many idle clients cause a report per round trip, so the chart is compiled to an integer. An event
 * that a state does not list changes nothing. The timers only send clients away: whether a client
 * is answered depends on its lease alone.
 */
import { setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

// Ages of a lease, as parts of T.
/**
 * From this age on, the client is reported at once instead of at the next tick, so that a busy one
 * never waits.
 */
export const RENEW_FROM = 1 / 6;
export const ANSWER_UNTIL = 1 / 3;
/** The client is sent away, and has the other half of T to find a server that has a leader. */
export const SEND_AWAY_FROM = 1 / 2;
/** Part of T that the leader has for its confirmation. */
export const CONFIRM_WITHIN = 1 / 6;
/**
 * A session expires so much later than T, which allows for clocks that drift and for answers that
 * are under way.
 */
export const EXPIRY_MARGIN = 1 / 100;

/**
 * CONFIRM_WITHIN in ms. A leader whose last confirmation took `lastMs` is slow and not dead, and
 * gets twice that time.
 */
export function confirmLimitMs(timeoutMs: number, lastMs: number): number {
  return Math.max(timeoutMs * CONFIRM_WITHIN, Math.min(2 * lastMs, timeoutMs * SEND_AWAY_FROM));
}

/** A check looks at every session, so deadlines that lie closer together than this share one. */
const BETWEEN_CHECKS_MS = 25;

export type LeaseEvent =
  /** A role has started in an ensemble. This server may be the leader itself. */
  | { readonly type: "LEADER_FOUND" }
  /** A standalone or read-only role has started. */
  | { readonly type: "STARTED_ALONE" }
  | { readonly type: "ROLE_ENDED" }
  | { readonly type: "CLIENT_HEARD" }
  /**
   * A client with an old lease was heard, a client wants to resume its session, or half a tick has
   * passed.
   */
  | { readonly type: "REPORT_DUE" }
  | { readonly type: "REPORT_CONFIRMED" }
  /** A client has asked for a session, so there is one more deadline. */
  | { readonly type: "SESSION_REQUESTED" }
  /** `minTimeoutMs`: the shortest session timeout that this server grants. */
  | { readonly type: "TURN_ENDED"; readonly minTimeoutMs: number }
  /** The two results of `clients.sendAway`. */
  | { readonly type: "CLIENTS_REMAIN"; readonly nextDeadlineInMs: number }
  | { readonly type: "NO_CLIENT_REMAINS" };

export type LeaseEffect =
  /** Tells the leader which clients were heard since the last report. */
  | { readonly type: "report.send" }
  /** The leases of the reported clients count from when they were heard. */
  | { readonly type: "leases.extend" }
  /** The time that the leader has for its confirmation counts from now. */
  | { readonly type: "wait.begin" }
  /** Disconnects the clients whose deadlines have passed. */
  | { readonly type: "clients.sendAway" };

const leaseSetup = setup({
  types: { events: {} as LeaseEvent },
  actions: chartActions<LeaseEffect>(),
  delays: {
    confirmLimit: ({ event }) =>
      event.type === "TURN_ENDED" ? Math.ceil(event.minTimeoutMs * CONFIRM_WITHIN) : 0,
    nextDeadline: ({ event }) =>
      Math.max(
        BETWEEN_CHECKS_MS,
        event.type === "CLIENTS_REMAIN" ? Math.ceil(event.nextDeadlineInMs) : 0,
      ),
    betweenChecks: BETWEEN_CHECKS_MS,
  },
});

const confirm = (target: string) =>
  ({ target, actions: "leases.extend", meta: implementing("renewLease") }) as const;
const beginWithoutLeader = { target: "#leaderless", actions: "wait.begin" } as const;

const checking = leaseSetup.createStateConfig({
  description:
    "Clients are checked at the end of the turn, since a confirmation may be waiting in a socket.",
  on: {
    TURN_ENDED: { actions: "clients.sendAway" },
    CLIENTS_REMAIN: "waiting",
    NO_CLIENT_REMAINS: "empty",
  },
});
const waiting = {
  description: "No client's deadline has passed.",
  after: { nextDeadline: "checking" },
} as const;
const empty = { description: "No client has a session here." } as const;

const life = leaseSetup.createStateConfig({
  initial: "leaderless",
  on: {
    CLIENT_HEARD: hot("lease.request"),
    LEADER_FOUND: ".confirmed",
    STARTED_ALONE: ".alone",
  },
  states: {
    leaderless: {
      id: "leaderless",
      description: "No lease is renewed. Each client is sent away at its deadline.",
      initial: "checking",
      states: { checking, waiting, empty },
    },
    alone: {
      description:
        "No other server can expire this server's sessions, so it renews their leases itself.",
      on: {
        CLIENT_HEARD: hot("lease.grant"),
        ROLE_ENDED: beginWithoutLeader,
      },
    },
    confirmed: {
      id: "confirmed",
      description: "The leader owes no confirmation.",
      initial: "idle",
      on: { ROLE_ENDED: beginWithoutLeader },
      states: {
        idle: { description: "No report is due.", on: { REPORT_DUE: "due" } },
        due: {
          description: "All clients that are heard in this turn share one report.",
          on: { TURN_ENDED: { target: "#reported", actions: ["wait.begin", "report.send"] } },
        },
      },
    },
    reported: {
      id: "reported",
      description:
        "The leader has a report to confirm. " +
        "There is one at a time, since a confirmation does not name it.",
      initial: "idle",
      after: { confirmLimit: "overdue" },
      on: { ROLE_ENDED: "leaderless" },
      states: {
        idle: {
          description: "No further report is due.",
          on: { REPORT_DUE: "due", REPORT_CONFIRMED: confirm("#confirmed") },
        },
        due: {
          description: "The next report follows the confirmation.",
          on: { REPORT_CONFIRMED: confirm("#confirmed.due") },
        },
      },
    },
    overdue: {
      description:
        "The leader, or its quorum, does not answer. Each client is sent away at its deadline.",
      initial: "checking",
      on: { REPORT_CONFIRMED: confirm("#confirmed.due"), ROLE_ENDED: "leaderless" },
      states: {
        checking,
        waiting: { ...waiting, on: { SESSION_REQUESTED: "gathering" } },
        empty: { ...empty, on: { SESSION_REQUESTED: "gathering" } },
        gathering: {
          description:
            "A new client may have the earliest deadline. Those that follow it share its check.",
          after: { betweenChecks: "checking" },
        },
      },
    },
  },
});

export const leaseRenewalMachine = leaseSetup.createMachine({ id: "lease-renewal", ...life });

export type LeaseHot = HotIn<typeof life>;
