/**
 * A session as the TypeScript client sees it, across all its connections: how the client connects,
 * changes its server, and gives the session up.
 *
 * With T as the session timeout, two timers run while the client is connected. A ping every T/3
 * keeps the session alive. 2T/3 after the last answer the client changes its server, which leaves
 * T/3 to reach another one before the session expires. If no server answers until 4T/3, the client
 * gives the session up (ZOOKEEPER-4508), although the servers may not have closed it yet.
 *
 * Differences from Apache ZooKeeper:
 * - An expired client can begin a new session.
 * - `handshaking`, `disconnected` and `closing` are states; ClientCnxn uses flags and queues.
 * - Requests made while there is no connection wait for one full round through the servers before
 *   they fail; ClientCnxn fails them at the first server that cannot be reached. A request that was
 *   sent never waits.
 *
 * A transition written `hot(...)` passes a frequent event to the named handler, and changes no
 * state. Sources: ClientCnxn.SendThread, ClientCnxn.States. Diagram:
 * docs/charts/client-connection.svg.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

interface ClientConnectionInput {
  /** Requested session timeout in ms. */
  readonly timeoutMs: number;

  /** Number of servers in the connect string. */
  readonly servers: number;
}

interface ClientConnectionContext extends ClientConnectionInput {
  /** Session timeout T in ms: the requested one, then the one granted by the server. */
  readonly timeoutMs: number;

  /** Number of connection attempts since the last connection that served. */
  readonly attempts: number;
}

export type ClientConnectionEvent =
  | { readonly type: "SOCKET_CONNECTED" }
  /** The connection ended, was reset, or could not be opened. */
  | { readonly type: "SOCKET_CLOSED" }
  /** A frame arrived while the answer to a handshake or a login is expected. */
  | { readonly type: "CONNECT_RESPONSE" }
  /**
   * The server has opened the session, and the client must log in by SASL before sending anything
   * else.
   */
  | { readonly type: "LOGIN_REQUIRED" }
  | { readonly type: "SESSION_ESTABLISHED"; readonly timeoutMs: number; readonly readOnly: boolean }
  /**
   * The server answered with session id 0: the session has expired, was closed, or the password is
   * wrong.
   */
  | { readonly type: "SESSION_REFUSED" }
  /** The application calls an operation. */
  | { readonly type: "SEND" }
  | { readonly type: "REPLY" }
  | { readonly type: "WATCH_EVENT" }
  /** The server refused the credentials of a login or of addAuth. */
  | { readonly type: "AUTH_REFUSED" }
  /** Invalid data from the server: a bad length, a reply out of order, or a malformed record. */
  | { readonly type: "PROTOCOL_VIOLATED" }
  | { readonly type: "BACKOFF_PASSED" }
  /** No server has answered for 4T/3. */
  | { readonly type: "EXPIRY_PASSED" }
  /** The application wants a new session after each expiry. */
  | { readonly type: "RENEWAL_REQUESTED" }
  /** While read-only: another server reports that it accepts writes. */
  | { readonly type: "WRITABLE_SERVER_FOUND" }
  /**
   * The application has replaced the list of servers. `servers` is its new length, and
   * `serverRemains` says whether the current server is still in it.
   */
  | { readonly type: "SERVERS_CHANGED"; readonly servers: number; readonly serverRemains: boolean }
  | { readonly type: "CLOSE_REQUESTED" }
  /** The server confirmed closeSession. */
  | { readonly type: "SESSION_CLOSED" };

/** The error for requests that will not get a reply. */
export type RequestFailure = "CONNECTIONLOSS" | "SESSIONEXPIRED" | "AUTHFAILED" | "CLOSING";

/** What the chart asks the client to do. */
export type ClientConnectionEffect =
  /** Open a socket to the next server in the list. */
  | { readonly type: "socket.open" }
  | { readonly type: "socket.drop" }
  /** Send the ConnectRequest: session id and password, lastZxid, T. */
  | { readonly type: "handshake.send" }
  /** Send the first SASL token. */
  | { readonly type: "login.begin" }
  /** Send credentials, setWatches and the waiting requests, in this order. */
  | { readonly type: "session.resume" }
  | { readonly type: "ping.send" }
  /** Ask the next server in the list whether it accepts writes (`isro`). */
  | { readonly type: "writable.search" }
  | { readonly type: "closeSession.send" }
  /**
   * Reject the requests that wait for a reply or for a connection, in order, except those that may
   * be tried again.
   */
  | { readonly type: "requests.fail"; readonly failure: RequestFailure }
  /** Send BACKOFF_PASSED after a random delay that grows with the number of attempts. */
  | { readonly type: "backoff.start"; readonly attempts: number }
  | { readonly type: "backoff.stop" }
  /**
   * Send EXPIRY_PASSED `afterMs` after the last answer, unless the application leaves expiry to the
   * servers.
   */
  | { readonly type: "expiry.start"; readonly afterMs: number }
  | { readonly type: "expiry.stop" }
  /** The next ConnectRequest asks for a new session. */
  | { readonly type: "session.forget" }
  /** Notify the application of the new state. */
  | { readonly type: "state.announce" };

const failRequests = (failure: RequestFailure) =>
  ({ type: "requests.fail", params: { failure } }) as const;

/**
 * A serving connection was lost: requests in progress may have taken effect or not, which only the
 * application can find out.
 */
const connectionLost = {
  target: "#client-connection.disconnected",
  actions: [failRequests("CONNECTIONLOSS"), "state.announce"],
} as const;

/** An attempt to connect has failed. Waiting requests fail only once every server was tried. */
const attemptFailed = [
  {
    guard: "allServersTried",
    target: "#client-connection.disconnected",
    actions: failRequests("CONNECTIONLOSS"),
  },
  { target: "#client-connection.disconnected" },
] as const;

/** Closing ends in `closed` even if the server does not confirm it. Unanswered requests fail. */
const closedUnanswered = {
  target: "#client-connection.closed",
  actions: failRequests("CONNECTIONLOSS"),
} as const;

/** The action that starts the 4T/3 after which a client without a server gives up its session. */
const startExpiry = {
  type: "expiry.start",
  params: ({ context }: { context: ClientConnectionContext }) => ({
    afterMs: Math.floor((context.timeoutMs * 4) / 3),
  }),
} as const;

const clientSetup = setup({
  types: {
    context: {} as ClientConnectionContext,
    events: {} as ClientConnectionEvent,
    input: {} as ClientConnectionInput,
  },
  actions: chartActions<ClientConnectionEffect>(),
  guards: {
    isReadOnly: ({ event }) => event.type === "SESSION_ESTABLISHED" && event.readOnly,
    serverRemoved: ({ event }) => event.type === "SERVERS_CHANGED" && !event.serverRemains,
    /** Whether this attempt completes a round through the list of servers. */
    allServersTried: ({ context }) => context.attempts % context.servers === 0,
  },
  delays: {
    /** Every server in the list can be tried within T (ClientCnxn.connectTimeout). */
    connectTimeout: ({ context }) => Math.max(1, Math.floor(context.timeoutMs / context.servers)),
    /** T/3: the time between two pings. */
    pingInterval: ({ context }) => Math.floor(context.timeoutMs / 3),
    /**
     * 2T/3: how long the server may be silent (ClientCnxn.readTimeout). The client extends the
     * running timer whenever the server sends something.
     */
    readTimeout: ({ context }) => Math.floor((context.timeoutMs * 2) / 3),
    /** T/3: how long the client waits for the answer to closeSession. */
    closeTimeout: ({ context }) => Math.floor(context.timeoutMs / 3),
  },
});

const rootState = clientSetup.createStateConfig({
  initial: "connecting",
  states: {
    connecting: {
      description: "Connecting to a server of the list. Requests wait.",
      initial: "opening",
      after: { connectTimeout: attemptFailed },
      on: {
        SEND: hot("client.hold"),
        SERVERS_CHANGED: {
          guard: "serverRemoved",
          target: "connecting",
          reenter: true,
          actions: [assign({ servers: ({ event }) => event.servers }), "socket.drop"],
        },
        SOCKET_CLOSED: attemptFailed,
        PROTOCOL_VIOLATED: attemptFailed,
        EXPIRY_PASSED: "expired",
        // No closeSession can be sent. If there is a session, it will expire by itself.
        CLOSE_REQUESTED: "closed",
      },
      states: {
        opening: {
          description: "The socket is being opened.",
          entry: [assign({ attempts: ({ context }) => context.attempts + 1 }), "socket.open"],
          on: { SOCKET_CONNECTED: "handshaking" },
        },

        handshaking: {
          description:
            "ConnectRequest is sent. The server opens a new session or continues the existing one.",
          entry: "handshake.send",
          on: {
            CONNECT_RESPONSE: hot("client.handshake"),
            LOGIN_REQUIRED: "loggingIn",
            SESSION_ESTABLISHED: [
              {
                guard: "isReadOnly",
                target: "#client-connection.served.readOnly",
                actions: assign({ timeoutMs: ({ event }) => event.timeoutMs }),
              },
              {
                target: "#client-connection.served.connected",
                actions: assign({ timeoutMs: ({ event }) => event.timeoutMs }),
              },
            ],
            SESSION_REFUSED: "#client-connection.expired",
          },
        },

        loggingIn: {
          description:
            "The session is open. Only SASL tokens are sent until authentication completes.",
          entry: "login.begin",
          on: {
            CONNECT_RESPONSE: hot("client.login"),
            SESSION_ESTABLISHED: [
              {
                guard: "isReadOnly",
                target: "#client-connection.served.readOnly",
                actions: assign({ timeoutMs: ({ event }) => event.timeoutMs }),
              },
              {
                target: "#client-connection.served.connected",
                actions: assign({ timeoutMs: ({ event }) => event.timeoutMs }),
              },
            ],
            AUTH_REFUSED: "#client-connection.authFailed",
          },
        },
      },
    },

    served: {
      description:
        "A server serves the session: requests are sent, replies and watch events arrive.",
      initial: "connected",
      entry: [assign({ attempts: 0 }), "expiry.stop", "state.announce", "session.resume"],
      exit: startExpiry,
      after: { readTimeout: connectionLost },
      on: {
        SEND: hot("client.send"),
        REPLY: hot("client.reply"),
        WATCH_EVENT: hot("client.watchEvent"),
        SERVERS_CHANGED: {
          guard: "serverRemoved",
          target: "connecting",
          actions: [
            assign({ servers: ({ event }) => event.servers }),
            "socket.drop",
            failRequests("CONNECTIONLOSS"),
            "state.announce",
          ],
        },
        SOCKET_CLOSED: connectionLost,
        PROTOCOL_VIOLATED: connectionLost,
        AUTH_REFUSED: "authFailed",
        CLOSE_REQUESTED: "closing",
      },
      states: {
        connected: {
          description:
            "The server takes reads and writes. " +
            "Pings keep the session alive, and show whether the server still responds.",
          after: { pingInterval: { target: "connected", reenter: true, actions: "ping.send" } },
        },

        readOnly: {
          description:
            "The server has no quorum and only serves reads. " +
            "The client looks for another server that accepts writes.",
          after: {
            pingInterval: {
              target: "readOnly",
              reenter: true,
              actions: ["ping.send", "writable.search"],
            },
          },
          on: {
            WRITABLE_SERVER_FOUND: {
              target: "#client-connection.connecting",
              actions: ["socket.drop", failRequests("CONNECTIONLOSS"), "state.announce"],
            },
          },
        },
      },
    },

    disconnected: {
      description:
        "Not connected. A random delay before the next attempt " +
        "keeps many clients from connecting at the same time.",
      entry: [
        "socket.drop",
        { type: "backoff.start", params: ({ context }) => ({ attempts: context.attempts }) },
      ],
      exit: "backoff.stop",
      on: {
        SEND: hot("client.hold"),
        BACKOFF_PASSED: "connecting",
        EXPIRY_PASSED: "expired",
        CLOSE_REQUESTED: "closed",
      },
    },

    closing: {
      description: "closeSession is sent. Replies to earlier requests still arrive.",
      entry: ["expiry.stop", "closeSession.send"],
      after: { closeTimeout: closedUnanswered },
      on: {
        SEND: hot("client.refuseClosed"),
        REPLY: hot("client.reply"),
        WATCH_EVENT: hot("client.watchEvent"),
        SESSION_CLOSED: "closed",
        SOCKET_CLOSED: closedUnanswered,
        PROTOCOL_VIOLATED: closedUnanswered,
        // An answer to credentials that were sent just before the close; the session ends anyway.
        AUTH_REFUSED: {},
        // A late result of the search that ran in the read-only state.
        WRITABLE_SERVER_FOUND: {},
        // A second close has no effect.
        CLOSE_REQUESTED: {},
      },
    },

    closed: {
      description: "The application has closed the session.",
      entry: ["expiry.stop", "socket.drop", failRequests("CLOSING"), "state.announce"],
      on: {
        SEND: hot("client.refuseClosed"),
        CLOSE_REQUESTED: {},
      },
    },

    expired: {
      description:
        "A server rejected the session, or none has responded for 4T/3. " +
        "Its ephemeral nodes and watches are lost.",
      entry: ["expiry.stop", "socket.drop", failRequests("SESSIONEXPIRED"), "state.announce"],
      on: {
        SEND: hot("client.refuseExpired"),
        RENEWAL_REQUESTED: { target: "disconnected", actions: "session.forget" },
        CLOSE_REQUESTED: "closed",
      },
    },

    authFailed: {
      description:
        "A server rejected the credentials. " +
        "Further requests fail, since they would run without that identity.",
      entry: ["expiry.stop", "socket.drop", failRequests("AUTHFAILED"), "state.announce"],
      on: {
        SEND: hot("client.refuseAuthFailed"),
        CLOSE_REQUESTED: "closed",
      },
    },
  },
});

export const clientConnectionMachine = clientSetup.createMachine({
  id: "client-connection",
  context: ({ input }) => ({ ...input, attempts: 0 }),
  // In all other cases, a new list of servers changes only their number.
  on: { SERVERS_CHANGED: { actions: assign({ servers: ({ event }) => event.servers }) } },
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type ClientConnectionHot = HotIn<typeof rootState>;
