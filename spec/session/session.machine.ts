/**
 * The life of a session, at the server that decides when it expires (docs/sessions.md). For a
 * *global* session that is the leader, or a standalone server. A *local* session is known only to
 * the server that accepted it.
 *
 * There may be very many sessions, so the chart is compiled to a table, and the state of a session
 * is one integer. Its deadline and its last move are data of the tracker, which hands them to the
 * guards. The handlers of hot events restart or postpone the timer of their state.
 *
 * In Apache ZooKeeper, an expired session counts as open until its closeSession is prepared
 * (ZOOKEEPER-1208). Here, to expire a session is to propose its closeSession.
 *
 * Sources: SessionTrackerImpl, PrepRequestProcessor.checkSession. Diagram: docs/charts/session.svg.
 */
import { setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import type { ServerId, Zxid } from "../vocabulary.ts";
import { CONFIRM_WITHIN } from "./lease-renewal.machine.ts";

/** The least margin, as a fraction of the timeout. It counts for timeouts above 50 ticks. */
const MIN_MARGIN = 1 / 100;

/**
 * How much longer than its timeout a session lives, for late responses and wrong clocks. Deadlines
 * are checked every half tick, so a session expires within a tick after its timeout, as in Apache
 * ZooKeeper.
 */
function marginMs(timeoutMs: number, tickTimeMs: number): number {
  return Math.max(tickTimeMs / 2, timeoutMs * MIN_MARGIN);
}

/** The time from a session's last sign of life to its deadline. */
export function lifetimeMs({ timeoutMs, tickTimeMs }: Times): number {
  return timeoutMs + marginMs(timeoutMs, tickTimeMs);
}

interface Times {
  readonly timeoutMs: number;
  readonly tickTimeMs: number;
}

export type SessionEvent =
  /** The leader proposes the session's createSession. */
  | ({ readonly type: "CREATE_PROPOSED" } & Times)
  /** A new leader finds the session in its tree. */
  | ({ readonly type: "INHERITED" } & Times)
  /** The session is created without a txn (localSessionsEnabled, or a read-only server). */
  | ({ readonly type: "KEPT_LOCAL" } & Times)
  /** The client was active. */
  | { readonly type: "TOUCHED" }
  /** The client has a new connection. */
  | { readonly type: "RESUMED" }
  /** The session sends a write, which is accepted only in the states that list this event. */
  | { readonly type: "WRITE" }
  /** The leader has learned that its predecessor may still answer clients for some time. */
  | { readonly type: "FLOOR_RAISED" }
  /** The leader could not renew leases for some time, because it was paused or had no quorum. */
  | { readonly type: "TIME_LOST" }
  /** The leader proposes the session's closeSession. */
  | { readonly type: "CLOSE_PROPOSED" }
  /** createSession or closeSession was committed and applied. */
  | { readonly type: "SESSION_OPENED" }
  | { readonly type: "SESSION_CLOSED" }
  /** A local session is about to create its first ephemeral znode. */
  | { readonly type: "UPGRADED" }
  /** The client has closed its local session, and its server has answered without a txn. */
  | { readonly type: "CLOSED_HERE" }
  /** An unanswered write of a local session may still reach the leader by another way. */
  | { readonly type: "WRITE_LOST" }
  /** The server of a local session has a new role. */
  | { readonly type: "ROLE_STARTED" };

/** What the chart asks the session tracker to do. */
export type SessionEffect =
  /** Proposes closeSession for this session. */
  | { readonly type: "close.propose" }
  /** Names the session in all confirmations, until its closeSession is committed. */
  | { readonly type: "expiry.announce" }
  /** Ends the connection of a local session's client. */
  | { readonly type: "client.expire" }
  /** Removes the session from the tracker. */
  | { readonly type: "session.forget" };

/** What the leader knows when a write arrives. */
export interface WriteQuestion {
  /** Whether it is the closeSession of a server that was told that the session is unknown. */
  readonly isRefusal: boolean;

  /** The server that has sent the write, and the last txn that it had applied, if it says so. */
  readonly sender: ServerId;
  readonly appliedZxid: Zxid | undefined;

  /** The server of the session's last move or write, and the zxid of that move, in this epoch. */
  readonly owner: ServerId | null;
  readonly lastMoveZxid: number;
}

export interface DelayQuestion extends Times {
  readonly delayMs: number;
}

const sessionSetup = setup({
  types: { events: {} as SessionEvent },
  actions: chartActions<SessionEffect>(),
  guards: {
    // A server that had applied the last move had also stopped all older connections from writing.
    // The sender alone says less, because observers may share a follower and change it.
    comesFromNewestConnection: (_, write: WriteQuestion) => {
      const { isRefusal, sender, appliedZxid, owner, lastMoveZxid } = write;
      if (isRefusal) return false;
      return appliedZxid === undefined
        ? owner === null || owner === sender
        : appliedZxid >= lastMoveZxid;
    },

    mayHaveBeenSentAway: (_, { timeoutMs, delayMs, tickTimeMs }: DelayQuestion) =>
      timeoutMs * CONFIRM_WITHIN < delayMs + tickTimeMs,
  },
  delays: { lifetime: ({ event }) => ("timeoutMs" in event ? lifetimeMs(event) : 0) },
});

const rootState = sessionSetup.createStateConfig({
  initial: "unknown",
  states: {
    unknown: {
      description: "This server does not track the session.",
      on: {
        CREATE_PROPOSED: {
          description: "A new client has connected, and the leader proposes its createSession.",
          target: "live",
          meta: implementing("track"),
        },
        INHERITED: {
          description:
            "After a failover, the new leader finds the session in its tree, and starts its " +
            "timeout again.",
          target: "live",
          meta: implementing("track"),
        },
        KEPT_LOCAL: {
          description: "The session is created without a txn, so only this server knows it.",
          target: "local",
        },
      },
    },

    live: {
      description: "The client is heard in time. Only its newest connection may write.",
      after: {
        lifetime: {
          description: "No server has heard from the client for its timeout and a margin.",
          target: "expiring",
          meta: implementing("expire"),
        },
      },
      on: {
        TOUCHED: {
          description: "Some server has heard from the client, so its timeout starts again.",
          ...hot("session.touch", { implements: ["touch"] }),
        },
        RESUMED: {
          description:
            "The client has moved to a new connection, for example after a failover. Its older " +
            "connections may no longer write.",
          ...hot("session.move", { implements: ["touch"] }),
        },
        WRITE: {
          description: "A write is admitted, unless it comes from a connection before a move.",
          ...hot("session.write", {
            checksGuard: "comesFromNewestConnection",
            implements: ["admit"],
          }),
        },
        FLOOR_RAISED: {
          description:
            "After a failover, the old leader may still renew leases for a while. The session " +
            "does not expire before those have ended.",
          ...hot("session.prolong"),
        },
        TIME_LOST: {
          description:
            "The leader was paused, or had no quorum. A client that may have lost its connection " +
            "meanwhile gets that time back.",
          ...hot("session.postpone", { checksGuard: "mayHaveBeenSentAway" }),
        },
        CLOSE_PROPOSED: { description: "The client closes its session.", target: "closing" },
      },
    },

    expiring: {
      description:
        "The leader has proposed closeSession. Writes fail, and the client is sent away.",
      entry: "close.propose",
      on: {
        TOUCHED: { actions: "expiry.announce" },
        CLOSE_PROPOSED: {},
        SESSION_CLOSED: "closed",
      },
    },

    closing: {
      description: "The client's closeSession is proposed. Later writes fail with SESSIONEXPIRED.",
      on: {
        TOUCHED: {},
        // The client may send its closeSession again, on another connection.
        CLOSE_PROPOSED: {},
        SESSION_CLOSED: "closed",
      },
    },

    local: {
      description: "Only the server that accepted the client knows the session.",
      initial: "private",
      after: { lifetime: { target: "closed", actions: "client.expire" } },
      on: {
        TOUCHED: hot("session.touch"),
        SESSION_OPENED: "handedOver",
        SESSION_CLOSED: "closed",
        WRITE_LOST: "closed",
        ROLE_STARTED: ".private",
      },
      states: {
        private: {
          description: "It owns no ephemeral znodes.",
          on: {
            RESUMED: hot("session.move"),
            UPGRADED: "upgrading",
            CLOSED_HERE: "#session.closed",
          },
        },
        upgrading: { description: "Its createSession is on its way to the leader." },
      },
    },

    handedOver: {
      description: "The session is global now, and the leader tracks it.",
      type: "final",
      entry: "session.forget",
    },

    closed: {
      description: "The session has ended, and its ephemeral nodes are deleted.",
      type: "final",
      entry: "session.forget",
    },
  },
});

export const sessionMachine = sessionSetup.createMachine({ id: "session", ...rootState });

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type SessionHot = HotIn<typeof rootState>;
