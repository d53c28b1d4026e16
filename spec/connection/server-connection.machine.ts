/**
 * One client's connection to a server. Source: NIOServerCnxn,
 * ZooKeeperServer.processConnectRequest. Diagram: server-connection.
 *
 * Compiled to one integer per connection. Output is collected in the connection's buffer and sent
 * at the end of a turn; a connection that only has output left to send is `draining`.
 */
import { setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

export type ServerConnectionEvent =
  /** The first four bytes were a four-letter word, and its answer is in the buffer. */
  | { readonly type: "WORD_ANSWERED" }
  /** A ConnectRequest for a new session, or for an existing one with the correct password. */
  | { readonly type: "SESSION_REQUESTED" }
  /**
   * createSession was committed, or the tracker confirmed the session; the ConnectResponse is in
   * the buffer.
   */
  | { readonly type: "SESSION_CONFIRMED" }
  /**
   * There is no such session, or the password is wrong; the ConnectResponse with the refusal is in
   * the buffer.
   */
  | { readonly type: "SESSION_REFUSED" }
  /**
   * Invalid data, a client that has seen newer data than this server, or a server that does not
   * serve: no answer is sent.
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
   * Nothing was received from the client for longer than its session timeout, or than a connection
   * without a session may last.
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

export type ServerConnectionEffect =
  | { readonly type: "connection.pause" }
  | { readonly type: "connection.resume" }
  /** Closes the connection after sending the remaining output. */
  | { readonly type: "connection.close" }
  | { readonly type: "connection.destroy" };

const dropped = { target: "#server-connection.closed", actions: "connection.destroy" } as const;

const connectionSetup = setup({
  types: { events: {} as ServerConnectionEvent },
  actions: chartActions<ServerConnectionEffect>(),
});

const life = connectionSetup.createStateConfig({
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
            "The client reads too slowly or sends too much. " +
            "Nothing more is read until it has received its replies.",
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
  ...life,
});

export type ServerConnectionHot = HotIn<typeof life>;
