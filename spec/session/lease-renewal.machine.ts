/**
 * How a server renews the *leases* of its clients, and what it does without one (docs/sessions.md).
 * A lease is the time for which the server knows that a session cannot expire.
 *
 * A client with the session timeout T believes in its session, and in its locks, until 2T/3 after
 * the last thing that it has received. A server that is cut off from the leader must not keep that
 * belief alive while the leader expires the session. So it sends something to the *owner* of an
 * ephemeral node only while the session cannot expire within the next 2T/3. Other clients never
 * wait. Their leases are renewed all the same, because they may become owners at any time.
 *
 * A server sends the leader a *report* of the clients that it has heard from. The leader *confirms*
 * the report after a quorum has answered a ping, and names the sessions that it has expired. No
 * leader, current or future, expires any other session until T after its client was heard.
 *
 * The timers of this chart only disconnect clients: whether a client is answered depends on its
 * lease alone. The chart takes a step in every turn of the event loop, so it is compiled to a
 * table. An event that a state does not list changes nothing. Diagram:
 * docs/charts/lease-renewal.svg.
 */
import { setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import type { SessionId } from "../vocabulary.ts";

// The following constants are fractions of the session timeout T. The age of a lease is the time
// since its client was heard, as far as the leader has confirmed that.

/**
 * The activity of a client may wait this long for a report, so that many clients share one. The
 * answer to a ping waits too if the lease is old; any other answer makes the report due at once.
 */
export const REPORT_WITHIN = 1 / 40;

/** A younger lease needs no report yet. From this age on, a busy client would soon have to wait. */
export const RENEW_FROM = 1 / 6;

/** Up to this age the client may be answered, since it then believes in its session until T. */
export const ANSWER_UNTIL = 1 / 3;

/**
 * At this age an owner is disconnected, if a confirmation is overdue. That is just before a client
 * that only pings gives up. It has the rest of T to find a server with a leader.
 */
export const SEND_AWAY_FROM = 0.65;

/** The time that the leader has to confirm a report. */
export const CONFIRM_WITHIN = 1 / 6;

/** A client gives up its connection after a silence this long (ClientCnxn.readTimeout). */
const CLIENT_WAITS = 2 / 3;

/**
 * At this age an owner's connection is reset in any case. The kernel may still be sending earlier
 * output over a slow link, which would keep the client's belief alive.
 */
const RESET_FROM = 7 / 8;

/**
 * A check looks at every session, so deadlines that lie closer together than this share one. It is
 * a fraction of the shortest timeout that the server grants.
 */
const CHECK_EVERY = 1 / 100;

/** What the guards ask about one connection. Each time is the number of ms since its event. */
export interface LeaseQuestion {
  readonly timeoutMs: number;
  readonly leaseAgeMs: number;
}

export interface ResponseQuestion {
  readonly timeoutMs: number;
  readonly silentMs: number;
  readonly responseAgeMs: number;
}

/** `minTimeoutMs` is the shortest session timeout that this server grants. */
export type LeaseEvent =
  /** This server has begun to serve in an ensemble. It may be the leader itself. */
  | { readonly type: "LEADER_FOUND" }
  /** This server has begun to serve standalone, or read-only. */
  | { readonly type: "STARTED_ALONE" }
  | { readonly type: "ROLE_ENDED" }
  | { readonly type: "CLIENT_HEARD" }
  /** An owner has unsent output at the end of a turn. */
  | { readonly type: "OUTPUT_READY" }
  /** That output has to wait, and contains a response. */
  | { readonly type: "RESPONSE_HELD" }
  /** Each owner's lease is looked at every half tick. */
  | { readonly type: "LEASE_INSPECTED" }
  /** The leader has proposed the expiry of a client's session. */
  | { readonly type: "SESSION_EXPIRING" }
  /**
   * An answer or an event waits for a lease, a client's activity has waited long enough, a client
   * wants to resume its session, or half a tick has passed.
   */
  | { readonly type: "REPORT_DUE" }
  /** `expiring` is null if the leader does not say which sessions it has expired. */
  | { readonly type: "REPORT_CONFIRMED"; readonly expiring: readonly SessionId[] | null }
  /** A client has asked for a session, so there is one more deadline. */
  | { readonly type: "SESSION_REQUESTED"; readonly minTimeoutMs: number }
  /** A turn of the event loop has ended. */
  | { readonly type: "TURN_ENDED"; readonly minTimeoutMs: number }
  /** The two results of `clients.sendAway`. */
  | {
      readonly type: "CLIENTS_REMAIN";
      readonly nextDeadlineInMs: number;
      readonly minTimeoutMs: number;
    }
  | { readonly type: "NO_CLIENT_REMAINS" };

/** What the chart asks its server to do. */
export type LeaseEffect =
  /** Tells the leader which clients were heard since the last report. */
  | { readonly type: "report.send" }
  /** Makes the leases of the reported clients count from when they were heard. */
  | { readonly type: "leases.extend" }
  /** Starts the time that the leader has for its confirmation. */
  | { readonly type: "confirmationTimer.start" }
  /** Disconnects the clients whose deadlines have passed. */
  | { readonly type: "clients.sendAway" };

const leaseSetup = setup({
  types: { events: {} as LeaseEvent },
  actions: chartActions<LeaseEffect>(),
  guards: {
    isFresh: (_, { timeoutMs, leaseAgeMs }: LeaseQuestion) => leaseAgeMs < timeoutMs * ANSWER_UNTIL,

    // Some clients send no ping while they wait for a response. If their last activity is too old
    // for a fresh lease, the response counts as activity, for as long as they may still wait.
    clientWaitsSilently: (_, { timeoutMs, silentMs, responseAgeMs }: ResponseQuestion) =>
      silentMs >= timeoutMs * ANSWER_UNTIL && responseAgeMs < timeoutMs * CLIENT_WAITS,

    isRunningOut: (_, { timeoutMs, leaseAgeMs }: LeaseQuestion) =>
      leaseAgeMs >= timeoutMs * RESET_FROM,
  },
  delays: {
    confirmLimit: ({ event }) =>
      event.type === "TURN_ENDED" ? Math.ceil(event.minTimeoutMs * CONFIRM_WITHIN) : 0,
    nextDeadline: ({ event }) =>
      event.type === "CLIENTS_REMAIN"
        ? Math.ceil(Math.max(event.nextDeadlineInMs, event.minTimeoutMs * CHECK_EVERY))
        : 0,
    betweenChecks: ({ event }) =>
      event.type === "SESSION_REQUESTED" ? Math.ceil(event.minTimeoutMs * CHECK_EVERY) : 0,
  },
});

/** The transition for a confirmed report. */
const confirm = (target: string) =>
  ({ target, actions: "leases.extend", meta: implementing("grantLease", "renewLease") }) as const;

const beginWithoutLeader = { target: "#leaderless", actions: "confirmationTimer.start" } as const;

// While no leases are renewed, these three states disconnect each owner at its deadline.
// `leaderless` and `overdue` share them.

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

const rootState = leaseSetup.createStateConfig({
  initial: "leaderless",
  on: {
    CLIENT_HEARD: hot("lease.request"),
    OUTPUT_READY: hot("output.release", { checksGuard: "isFresh", implements: ["answer"] }),
    RESPONSE_HELD: hot("response.countAsActivity", { checksGuard: "clientWaitsSilently" }),
    LEASE_INSPECTED: hot("owner.reset", { checksGuard: "isRunningOut" }),
    SESSION_EXPIRING: hot("client.sendAway"),
    LEADER_FOUND: ".confirmed",
    STARTED_ALONE: ".alone",
  },
  states: {
    leaderless: {
      id: "leaderless",
      description:
        "No lease is renewed. Each owner of an ephemeral node is sent away at its deadline.",
      initial: "checking",
      states: { checking, waiting, empty },
    },

    alone: {
      description:
        "No other server can expire this server's sessions, so it renews their leases itself.",
      on: {
        CLIENT_HEARD: hot("lease.grant", { implements: ["grantLease"] }),
        ROLE_ENDED: beginWithoutLeader,
      },
    },

    confirmed: {
      id: "confirmed",
      description: "The leader has confirmed every report so far.",
      initial: "idle",
      on: { ROLE_ENDED: beginWithoutLeader },
      states: {
        idle: { description: "No report is due.", on: { REPORT_DUE: "due" } },
        due: {
          description: "All clients that are heard in this turn share one report.",
          on: {
            TURN_ENDED: {
              target: "#reported",
              actions: ["confirmationTimer.start", "report.send"],
            },
          },
        },
      },
    },

    reported: {
      id: "reported",
      description:
        "The leader has a report to confirm. " +
        "Only one is under way at a time, since a confirmation does not name its report.",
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
        "The leader, or its quorum, does not respond. " +
        "Each owner of an ephemeral node is sent away at its deadline.",
      initial: "checking",
      on: { REPORT_CONFIRMED: confirm("#confirmed.due"), ROLE_ENDED: "leaderless" },
      states: {
        checking,
        waiting: { ...waiting, on: { SESSION_REQUESTED: "gathering" } },
        empty: { ...empty, on: { SESSION_REQUESTED: "gathering" } },
        gathering: {
          description:
            "A new client may have the earliest deadline. " +
            "Clients that arrive just after it share its check.",
          after: { betweenChecks: "checking" },
        },
      },
    },
  },
});

export const leaseRenewalMachine = leaseSetup.createMachine({ id: "lease-renewal", ...rootState });

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type LeaseHot = HotIn<typeof rootState>;
