/**
 * One client's connection, as the server sees it: the handshake, the session's requests, and the
 * ways in which the connection ends.
 *
 * Output is collected in the connection's *buffer*, and sent at the end of a *turn* of the event
 * loop. So a connection can end in two ways: it is `draining` until its last answer is sent, or it
 * is dropped at once.
 *
 * The chart is compiled to a table, so the state of a connection is one integer. `hot` passes a
 * frequent event to the named handler. Sources: NIOServerCnxn,
 * ZooKeeperServer.processConnectRequest. Diagram: docs/charts/server-connection.svg.
 */
import { setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

export type ServerConnectionEvent =
  /** The client has sent a four-letter word such as `srvr`, and the answer is in the buffer. */
  | { readonly type: "WORD_ANSWERED" }
  /** A ConnectRequest for a new session, or for an existing one with the correct password. */
  | { readonly type: "SESSION_REQUESTED" }
  /**
   * The new session is committed, or the existing one is confirmed. The ConnectResponse is in the
   * buffer.
   */
  | { readonly type: "SESSION_CONFIRMED" }
  /**
   * There is no such session, or the password is wrong; the ConnectResponse with the refusal is in
   * the buffer.
   */
  | { readonly type: "SESSION_REFUSED" }
  /**
   * The connection is closed without an answer: the data is invalid, the client has seen newer data
   * than this server has, or this server does not serve.
   */
  | { readonly type: "BAD_BYTES" }
  | { readonly type: "REQUEST" }
  /** Authentication is required, and the client has no sufficient identity yet. */
  | { readonly type: "IDENTITY_REQUIRED" }
  /** A login proved a sufficient identity. */
  | { readonly type: "IDENTIFIED" }
  /**
   * Invalid credentials, or a request from a client that must log in first; the answer is in the
   * buffer.
   */
  | { readonly type: "LOGIN_REFUSED" }
  /** The client has more unsent output or pending requests than one connection may have. */
  | { readonly type: "PAUSED" }
  | { readonly type: "RESUMED" }
  /**
   * A request after which nothing more is read: closeSession, an unknown opcode, refused
   * credentials.
   */
  | { readonly type: "LAST_REQUEST" }
  /** The last answer is in the buffer, or the session ended, moved, or has a newer connection. */
  | { readonly type: "ENDED" }
  /** The buffer was passed to the socket. */
  | { readonly type: "FLUSHED" }
  /** The client reads so slowly that its pending events exceed the limit. */
  | { readonly type: "OVERFLOWED" }
  /**
   * Nothing was received for longer than the session timeout, or the connection has had no session
   * for too long.
   */
  | { readonly type: "SILENT" }
  /** The server stops serving, because its role in the ensemble has ended. */
  | { readonly type: "ROLE_ENDED" }
  /**
   * No leader with a quorum has confirmed the session in time, so the client must try another
   * server.
   */
  | { readonly type: "LEASE_ENDED" }
  /** The socket is gone. */
  | { readonly type: "LOST" };

/** What the chart asks its server to do. */
export type ServerConnectionEffect =
  /** Stops reading from the socket, until `connection.resume`. */
  | { readonly type: "connection.pause" }
  | { readonly type: "connection.resume" }
  /** Closes the connection after sending the remaining output. */
  | { readonly type: "connection.close" }
  /** Closes the connection at once, and discards its output. */
  | { readonly type: "connection.destroy" };

/** The transition that ends a connection without sending anything more. */
const dropped = { target: "#server-connection.closed", actions: "connection.destroy" } as const;

const connectionSetup = setup({
  types: { events: {} as ServerConnectionEvent },
  actions: chartActions<ServerConnectionEffect>(),
});

const rootState = connectionSetup.createStateConfig({
  initial: "handshaking",
  on: {
    SILENT: dropped,
    ROLE_ENDED: dropped,
    LEASE_ENDED: dropped,
    LOST: ".closed",
  },
  states: {
    handshaking: {
      description: "Waiting for a four-letter word or a ConnectRequest.",
      on: {
        WORD_ANSWERED: "draining",
        SESSION_REQUESTED: "awaitingSession",
        SESSION_REFUSED: "draining",
        BAD_BYTES: dropped,
      },
    },

    awaitingSession: {
      description: "The ensemble creates or confirms the session. Requests wait until then.",
      entry: "connection.pause",
      on: {
        SESSION_CONFIRMED: { target: "established", actions: "connection.resume" },
        SESSION_REFUSED: "draining",
        // The client opened another connection for the same session.
        ENDED: "draining",
      },
    },

    established: {
      description:
        "The session is served: requests are processed, replies and watch events are sent.",
      initial: "reading",
      on: {
        BAD_BYTES: dropped,
        LOGIN_REFUSED: "draining",
        ENDED: "draining",
        OVERFLOWED: dropped,
      },
      states: {
        reading: {
          description: "All requests are accepted.",
          on: {
            REQUEST: hot("connection.request"),
            PAUSED: { target: "paused", actions: "connection.pause" },
            LAST_REQUEST: "#server-connection.finishing",
            IDENTITY_REQUIRED: "identifying",
          },
        },

        identifying: {
          description:
            "Only credentials are accepted, " +
            "until the client has proved one of the required identities.",
          on: {
            REQUEST: hot("connection.credentials"),
            IDENTIFIED: "reading",
          },
        },

        paused: {
          description:
            "No request is executed until it is this client's turn again, " +
            "and it has received enough of its replies.",
          on: {
            RESUMED: { target: "reading", actions: "connection.resume" },
          },
        },
      },
    },

    finishing: {
      description:
        "The last request has arrived. Nothing more is read, and the pending replies are sent.",
      on: {
        ENDED: "draining",
        OVERFLOWED: dropped,
      },
    },

    draining: {
      description: "The last bytes are being sent.",
      on: {
        FLUSHED: { target: "closed", actions: "connection.close" },
        // Two reasons to end can occur in one turn: the close of a session, and another connection
        // of its client.
        ENDED: {},
        OVERFLOWED: dropped,
      },
    },

    closed: {
      description:
        "The connection is closed. The session remains until it expires, unless it was closed.",
      type: "final",
    },
  },
});

export const serverConnectionMachine = connectionSetup.createMachine({
  id: "server-connection",
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type ServerConnectionHot = HotIn<typeof rootState>;
