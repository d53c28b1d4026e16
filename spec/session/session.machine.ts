/**
 * A client's session, as seen by the server that tracks it and decides when it expires: the leader,
 * or a standalone server. A *local* session is tracked by the server that accepted it. The *owner*
 * of a session is the server through which its client is connected.
 *
 * A session begins and ends with a txn (createSession, closeSession). The leader first *prepares* a
 * txn, which gives it its place in the order of all writes; it is committed and applied later.
 *
 * There may be very many sessions, so the chart is compiled to a table, and the state of a session
 * is one integer. Its owner and deadline are data of the tracker, not states.
 *
 * Difference from Apache ZooKeeper: there, "moved" is only a change of the owner field, and an
 * expired session counts as open until its closeSession is prepared (ZOOKEEPER-1208: nodes that it
 * creates in the meantime remain).
 *
 * Sources: SessionTrackerImpl, PrepRequestProcessor.checkSession. Diagram: docs/charts/session.svg.
 */
import { setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

export type SessionEvent =
  /** createSession was committed and applied. */
  | { readonly type: "SESSION_OPENED" }
  /**
   * No createSession is proposed: the session remains local to the server that accepted it
   * (localSessionsEnabled).
   */
  | { readonly type: "KEPT_LOCAL" }
  /** createSession is proposed for a local session, before its first ephemeral znode. */
  | { readonly type: "UPGRADED" }
  /** The client was active. */
  | { readonly type: "TOUCHED" }
  /** The session sends a write, which is accepted only in the states that list this event. */
  | { readonly type: "WRITE" }
  /**
   * The client reconnected through the session's owner, or the session had no owner (after a change
   * of leader).
   */
  | { readonly type: "REATTACHED" }
  /** The client reconnected through another server, which is the owner from now on. */
  | { readonly type: "MOVED" }
  /** The session's timeout has passed. The tracker checks that once per tick. */
  | { readonly type: "DEADLINE_PASSED" }
  /** closeSession was prepared, for the client or because of the deadline. */
  | { readonly type: "CLOSE_PREPARED" }
  /** closeSession was committed and applied. */
  | { readonly type: "SESSION_CLOSED" };

/** What the chart asks the session tracker to do. */
export type SessionEffect =
  /** Submits closeSession for this session. */
  | { readonly type: "session.requestClose" }
  /** Removes the session from the tracker. */
  | { readonly type: "session.forget" };

const sessionSetup = setup({
  types: { events: {} as SessionEvent },
  actions: chartActions<SessionEffect>(),
});

const rootState = sessionSetup.createStateConfig({
  initial: "alive",
  states: {
    alive: {
      description:
        "The client sends messages in time. Writes are accepted from the session's owner.",
      initial: "opening",
      on: {
        TOUCHED: hot("session.touch", { implements: ["touch"] }),
        WRITE: hot("session.write"),
        REATTACHED: {},
        MOVED: ".moved",
        CLOSE_PREPARED: "closing",
        DEADLINE_PASSED: { target: "expired", meta: implementing("expire") },
      },
      states: {
        // A write may already be prepared, since its txn is ordered after createSession.
        opening: {
          description: "createSession is proposed, not yet committed.",
          on: { SESSION_OPENED: "open", KEPT_LOCAL: "local" },
        },

        local: {
          description:
            "Only the server that accepted the client knows the session. " +
            "It owns no ephemeral znodes.",
          on: { UPGRADED: "opening" },
        },

        open: {
          description:
            "One server owns the session. After a change of leader, " +
            "the first server that sends one of its writes becomes the owner.",
        },

        moved: {
          description:
            "The client has moved to another server. " +
            "Writes through the old server fail with SESSIONMOVED.",
          on: {
            // The client moved before its own createSession was committed.
            SESSION_OPENED: {},
          },
        },
      },
    },

    expired: {
      description:
        "The session has timed out, and its writes are rejected. closeSession is not proposed yet.",
      entry: "session.requestClose",
      on: {
        // Expiry is final, even if the client becomes active again.
        TOUCHED: {},
        SESSION_OPENED: {},
        CLOSE_PREPARED: "closing",
      },
    },

    closing: {
      description:
        "closeSession is proposed. " +
        "Every later write of the session fails with SESSIONEXPIRED.",
      on: {
        TOUCHED: {},
        SESSION_OPENED: {},
        // The client closed the session at the same time as it expired.
        CLOSE_PREPARED: {},
        // The session still has its old entry in the expiry queue.
        DEADLINE_PASSED: {},
        SESSION_CLOSED: "closed",
      },
    },

    closed: {
      description:
        "Every server that has applied the txn has deleted the session and its ephemeral nodes.",
      type: "final",
      entry: "session.forget",
    },
  },
});

export const sessionMachine = sessionSetup.createMachine({ id: "session", ...rootState });

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type SessionHot = HotIn<typeof rootState>;
