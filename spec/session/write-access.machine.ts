/**
 * Whether a server accepts the writes of one connection (docs/sessions.md). A client that loses a
 * connection resumes its session on a new one, and the leader records that *move* in a txn. No
 * write of the old connection may take effect after it. Reads are never affected.
 *
 * A ConnectRequest may have waited in the network or in the socket for any time, and Java's client
 * sends requests right behind it. So a connection is doubted if there is a sign that its client has
 * moved on in the meantime.
 *
 * The chart is compiled to a table, so the state of a connection is one integer. An event that a
 * state does not list changes nothing. Diagram: docs/charts/write-access.svg.
 */
import { setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions } from "../chart-actions.ts";

export type WriteAccessEvent =
  /** The client asks for an existing session. Sockets are numbered as they are accepted. */
  | {
      readonly type: "RESUMED";
      readonly socket: number;
      readonly newestSocket: number;
      readonly lastZxidSeen: number;
      readonly lastMoveZxid: number;
    }
  /**
   * This server has applied a move of the connection's session. Another server's upgrade of a local
   * session counts as one.
   */
  | {
      readonly type: "MOVE_APPLIED";
      /** Whether the connection waits for its own move, and how many it has seen since it asked. */
      readonly isOpening: boolean;
      readonly appliedMoves: number;
      /** Whether it has unanswered requests. */
      readonly isBusy: boolean;
    }
  /** All requests that have arrived so far are read. */
  | { readonly type: "INPUT_EXHAUSTED" }
  | { readonly type: "WRITE" };

/** What the chart asks its server to do. */
export type WriteAccessEffect =
  | { readonly type: "write.accept" }
  /**
   * Answers with CONNECTIONLOSS, and ends the connection. A client that is still there learns the
   * current zxid from that, so that its next connection is not in doubt.
   */
  | { readonly type: "write.refuse" }
  | { readonly type: "connection.end" };

const accessSetup = setup({
  types: { events: {} as WriteAccessEvent },
  actions: chartActions<WriteAccessEffect>(),
  guards: {
    newerSocketHasAsked: ({ event }) =>
      event.type === "RESUMED" && event.newestSocket > event.socket,

    predatesLastMove: ({ event }) =>
      event.type === "RESUMED" && event.lastZxidSeen < event.lastMoveZxid,

    // After a second move, nobody knows which connection the client has opened last.
    isOwnMove: ({ event }) =>
      event.type === "MOVE_APPLIED" && event.isOpening && event.appliedMoves === 1,

    // If an idle connection were closed, its client would reconnect and take the session back.
    isIdle: ({ event }) => event.type === "MOVE_APPLIED" && !event.isOpening && !event.isBusy,
  },
});

export const writeAccessMachine = accessSetup.createMachine({
  id: "write-access",
  initial: "granted",
  on: {
    MOVE_APPLIED: [
      { guard: "isOwnMove" },
      { guard: "isIdle", target: ".superseded" },
      { target: ".superseded", actions: "connection.end" },
    ],
  },
  states: {
    granted: {
      description: "As far as this server knows, this is the client's newest connection.",
      on: {
        RESUMED: [
          { guard: "newerSocketHasAsked", target: "overtaken" },
          { guard: "predatesLastMove", target: "unproven" },
          {},
        ],
        WRITE: { actions: "write.accept", meta: implementing("forward") },
      },
    },

    unproven: {
      description:
        "The client may have abandoned this connection long ago. " +
        "Only a write that arrives after its first requests shows that it has not.",
      on: { INPUT_EXHAUSTED: "granted", WRITE: { actions: "write.refuse" } },
    },

    overtaken: {
      description: "A socket that this server accepted later has asked for the same session.",
      on: { WRITE: { actions: "write.refuse" } },
    },

    superseded: {
      description: "The session has moved to another connection.",
      on: { WRITE: { actions: "connection.end" } },
    },
  },
});
