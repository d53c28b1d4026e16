/**
 * The SASL login with which a connection between two servers begins, if `quorum.auth.*` is set.
 * Each end of the connection runs this chart, between its socket and its server: one in the state
 * `connecting`, the other in `accepting`. Once the chart is `open`, bytes pass freely.
 *
 * The mechanism is DIGEST-MD5, in which both ends prove that they know the password. The connecting
 * server asks for a challenge, and sends its response with a challenge of its own. The accepting
 * server answers with a refusal, or with success and its own proof.
 *
 * Events say only what a packet has proved. They contain no tokens or passwords, because events are
 * written to traces. src/server/auth/quorum-login.ts parses and checks the packets.
 *
 * Sources: SaslQuorumAuthServer, SaslQuorumAuthLearner. Diagram: docs/charts/login.svg.
 */
import { and, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

/** How long the other server may take for the whole login. */
const LOGIN_LIMIT_MS = 5000;

export interface LoginSettings {
  /**
   * Whether this is a connection to an election port. There the connecting server sends its
   * *introduction*, which is its id and addresses, before it logs in.
   */
  readonly electionPort: boolean;

  /** Whether this server logs in when it connects, and demands a proof in return. */
  readonly learnerRequireSasl: boolean;

  /** Whether this server refuses connections without a login. */
  readonly serverRequireSasl: boolean;
}

export type LoginEvent =
  // --- From the socket. ENDED means that the other server sends nothing more.
  | { readonly type: "ACCEPTED" | "CONNECTED" | "RECEIVED" | "ENDED" | "CLOSED" }
  // --- From this server, which uses a connection to an election port before the login is over
  | { readonly type: "WRITE" | "FINISH" | "INTRODUCTION_SENT" }
  // --- Packets of the connecting server
  | { readonly type: "INTRODUCTION" | "BAD_INTRODUCTION" | "LOGIN_REQUEST" | "RIGHT_RESPONSE" }
  | { readonly type: "WRONG_RESPONSE"; readonly reason: string }
  // --- Packets of the accepting server
  | { readonly type: "CHALLENGE"; readonly wellFormed: boolean }
  /** `proved`: whether the packet also shows that the accepting server knows the password. */
  | { readonly type: "SUCCESS"; readonly proved: boolean }
  | { readonly type: "REFUSAL" }
  /** Bytes that are not a login packet. */
  | { readonly type: "OTHER_BYTES" };

/** What the chart asks the code that runs it to do. */
export type LoginEffect =
  | {
      readonly type:
        | "request.send"
        | "challenge.send"
        | "response.send"
        | "success.send"
        | "refusal.send";
    }
  /** Tells this server that the connection exists. */
  | { readonly type: "connection.announce" }
  /** From `hold` until `release`, this server's output comes to the chart as WRITE and FINISH. */
  | { readonly type: "output.hold" | "output.release" }
  /** Passes this server all bytes that were not part of the login, and all further ones. */
  | { readonly type: "input.release" }
  /** Logs the reason and closes: `refuse` at the accepting end, `abandon` at the connecting end. */
  | { readonly type: "connection.refuse" | "connection.abandon"; readonly reason: string };

const loginSetup = setup({
  types: { context: {} as LoginSettings, events: {} as LoginEvent, input: {} as LoginSettings },
  actions: chartActions<LoginEffect>(),
  guards: {
    isElectionPort: ({ context }) => context.electionPort,
    learnerRequireSasl: ({ context }) => context.learnerRequireSasl,
    serverRequireSasl: ({ context }) => context.serverRequireSasl,
    challengeIsWellFormed: ({ event }) => event.type === "CHALLENGE" && event.wellFormed,
    serverProvedItself: ({ event }) => event.type === "SUCCESS" && event.proved,
  },
  delays: { loginLimit: LOGIN_LIMIT_MS },
});

/** The transition with which the accepting end gives up. */
const refuse = (reason: string) =>
  ({
    target: "#login.closed",
    actions: { type: "connection.refuse", params: { reason } },
  }) as const;

/** The transition with which the connecting end gives up. */
const abandon = (reason: string) =>
  ({
    target: "#login.closed",
    actions: { type: "connection.abandon", params: { reason } },
  }) as const;

const unproved = abandon("did not prove that it knows the password");

const rootState = loginSetup.createStateConfig({
  initial: "idle",
  states: {
    idle: {
      description:
        "The connection is established, including TLS if it is used. Nothing was sent or read yet.",
      on: {
        ACCEPTED: [
          { guard: "isElectionPort", target: "accepting" },
          { target: "accepting.awaitingRequest" },
        ],
        CONNECTED: [
          { guard: and(["learnerRequireSasl", "isElectionPort"]), target: "connecting" },
          { guard: "learnerRequireSasl", target: "connecting.awaitingChallenge" },
          { target: "open", actions: "connection.announce" },
        ],
      },
    },

    accepting: {
      description:
        "The other server has connected. This server does not know of the connection yet.",
      initial: "awaitingIntroduction",
      after: { loginLimit: "anonymous" },
      on: {
        RECEIVED: hot("login.readToken"),
        OTHER_BYTES: "anonymous",
        ENDED: "anonymous",
        CLOSED: "closed",
      },
      states: {
        awaitingIntroduction: {
          description:
            "The other server's id and addresses come first. " +
            "They are kept until authentication is over.",
          on: {
            RECEIVED: hot("login.readIntroduction"),
            INTRODUCTION: "awaitingRequest",
            BAD_INTRODUCTION: refuse("it did not identify itself"),
          },
        },

        awaitingRequest: {
          description: "The first login packet asks for a challenge. Its content is ignored.",
          on: { LOGIN_REQUEST: "awaitingResponse" },
        },

        awaitingResponse: {
          description:
            "The other server has one attempt to respond to a new challenge with a password.",
          entry: "challenge.send",
          on: {
            RIGHT_RESPONSE: {
              target: "#login.open",
              actions: ["success.send", "connection.announce"],
            },
            WRONG_RESPONSE: {
              target: "#login.closed",
              actions: [
                "refusal.send",
                { type: "connection.refuse", params: ({ event }) => ({ reason: event.reason }) },
              ],
            },
          },
        },
      },
    },

    anonymous: {
      description:
        "The other server does not authenticate. " +
        "It is admitted unless serverRequireSasl is set, so SASL can be enabled gradually.",
      always: [
        {
          guard: "serverRequireSasl",
          ...refuse("it did not authenticate (quorum.auth.serverRequireSasl)"),
        },
        { target: "open", actions: "connection.announce" },
      ],
    },

    connecting: {
      description:
        "This server authenticates. The other server must show that it knows the password too.",
      initial: "introducing",
      // On the other ports, the time limit for connecting includes the login.
      after: {
        loginLimit: {
          guard: "isElectionPort",
          ...abandon(`did not complete authentication within ${LOGIN_LIMIT_MS} ms`),
        },
      },
      on: {
        RECEIVED: hot("login.readAnswer"),
        WRITE: hot("output.keep"),
        FINISH: hot("output.keepEnd"),
        // The child states take these two packets when they are due and valid.
        CHALLENGE: unproved,
        SUCCESS: unproved,
        REFUSAL: abandon("rejected this server's credentials"),
        ENDED: abandon("closed the connection during authentication"),
        CLOSED: "closed",
      },
      states: {
        introducing: {
          description:
            "This server's first write, its id and addresses, is sent immediately. " +
            "Later writes wait for the proof.",
          entry: ["output.hold", "connection.announce"],
          on: {
            WRITE: hot("output.introduce"),
            INTRODUCTION_SENT: "awaitingChallenge",
          },
        },

        awaitingChallenge: {
          description: "This server has asked for a challenge.",
          entry: "request.send",
          on: {
            CHALLENGE: [
              { guard: "challengeIsWellFormed", target: "awaitingProof" },
              abandon("sent no DIGEST-MD5 challenge"),
            ],
          },
        },

        awaitingProof: {
          description:
            "The response contains a challenge in return. " +
            "SUCCESS counts only if it responds to that challenge.",
          entry: "response.send",
          on: {
            SUCCESS: [
              {
                guard: and(["serverProvedItself", "isElectionPort"]),
                target: "#login.open",
                actions: "output.release",
              },
              {
                guard: "serverProvedItself",
                target: "#login.open",
                actions: "connection.announce",
              },
            ],
          },
        },
      },
    },

    open: {
      description:
        "The connection belongs to the election or to Zab. " +
        "Its bytes no longer pass through this chart.",
      type: "final",
      entry: "input.release",
    },

    closed: {
      description: "Everything that was received or held back is discarded.",
      type: "final",
    },
  },
});

export const loginMachine = loginSetup.createMachine({
  id: "login",
  context: ({ input }) => input,
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type LoginHot = HotIn<typeof rootState>;
