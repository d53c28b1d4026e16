/**
 * A session as seen by the server that tracks it: the leader or a standalone server; for a local
 * session, the server that accepted it. Source: SessionTrackerImpl and
 * PrepRequestProcessor.checkSession. Diagram: session.
 *
 * Compiled to one integer per session; its owner and deadline are data of the tracker, not states.
 * Difference from Apache ZooKeeper: there, "moved" is only a change of the owner field, and an
 * expired session counts as open until its closeSession is prepared (ZOOKEEPER-1208: nodes that it
 * creates in the meantime remain).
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
  /** createSession is proposed later, before the session's first ephemeral znode. */
  | { readonly type: "UPGRADED" }
  /** The client was active. */
  | { readonly type: "TOUCHED" }
  /** A write, for which the session must be checked. */
  | { readonly type: "WRITE" }
  /**
   * The client reconnected through the session's owner, or the session had no owner (after a change
   * of leader).
   */
  | { readonly type: "REATTACHED" }
  /** The client reconnected through another server, which is the owner from now on. */
  | { readonly type: "MOVED" }
  /** The first tick after the deadline. */
  | { readonly type: "DEADLINE_PASSED" }
  /** closeSession was prepared, for the client or because of the deadline. */
  | { readonly type: "CLOSE_PREPARED" }
  /** closeSession was committed and applied. */
  | { readonly type: "SESSION_CLOSED" };

export type SessionEffect =
  /** Submit closeSession for this session. */
  { readonly type: "session.requestClose" } | { readonly type: "session.forget" };

const sessionSetup = setup({
  types: { events: {} as SessionEvent },
  actions: chartActions<SessionEffect>(),
});

const life = sessionSetup.createStateConfig({
  initial: "alive",
  states: {
    alive: {
      description:
        "The client sends messages in time. Writes are accepted from the session's owner.",
      initial: "opening",
      on: {
        TOUCHED: hot("session.touch", "touch"),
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
            "Writes through the old server are answered with SESSIONMOVED.",
          on: {
            // The client moved before its own createSession was committed.
            SESSION_OPENED: {},
          },
        },
      },
    },
    expired: {
      description:
        "The session has timed out. Its writes are rejected until its closeSession is proposed.",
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
        "Every later write of the session is answered with SESSIONEXPIRED.",
      on: {
        TOUCHED: {},
        SESSION_OPENED: {},
        // The client closed the session at the same time as it expired.
        CLOSE_PREPARED: {},
        // From the session's old entry in the expiry queue.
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

export const sessionMachine = sessionSetup.createMachine({ id: "session", ...life });

export type SessionHot = HotIn<typeof life>;
