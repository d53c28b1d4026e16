/**
 * Which server an observer learns from, its *master*. With `observerMasterPort` that is one of the
 * followers, so that the leader has fewer learners to serve; otherwise it is the leader.
 *
 * If no follower accepts the observer, it falls back to the leader. From there it sends an
 * *inquiry* from time to time, on a second connection, to see whether a follower accepts observers
 * again, and then moves to that follower.
 *
 * This chart only chooses. The peer chart connects and synchronizes, and its progress arrives here
 * as the MASTER_ events and OBSERVING. Sources: QuorumPeer.findLearnerMaster, Observer.java.
 * Diagram: docs/charts/observed-server.svg.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import type { Epoch, ServerId, Zxid } from "../vocabulary.ts";

/**
 * How long an observer tries the followers before it uses the leader. A follower accepts observers
 * as soon as it serves, which is a moment after its leader was elected. If all refuse for longer,
 * the port may not be configured there. Apache's observers try the followers forever.
 */
export const TRY_FOLLOWERS_FOR_MS = 1000;

/** The time between two inquiries of an observer that learns from the leader. */
export const INQUIRY_INTERVAL_MS = 5000;

/** A follower answers at once, unless its machine is overloaded; another program may be silent. */
const ANSWER_WITHIN_MS = 5000;

interface ObservedServerInput {
  /** Whether `observerMasterPort` is set. */
  readonly usesFollowers: boolean;

  readonly syncLimitMs: number;
}

/** The history with which the observer begins an election, and how long it waits before that. */
interface PendingElection {
  readonly zxid: Zxid;
  readonly currentEpoch: Epoch;
  readonly delayMs: number;
}

interface ObservedServerContext extends ObservedServerInput {
  /** The follower that was chosen or asked last; null if the leader was chosen. */
  readonly follower: ServerId | null;

  /** The election that the latest LEADERLESS has asked for. */
  readonly look: PendingElection | null;

  /** Whether a master has ever accepted this observer. */
  readonly hasObserved: boolean;

  /** Whether the followers have refused for too long, so that the leader is to be chosen. */
  readonly hasGivenUpOnFollowers: boolean;
}

export type ObservedServerEvent =
  /** The observer needs an election to find out who leads. */
  | { readonly type: "LEADERLESS"; readonly look: PendingElection }
  /** The peer chart connects to this follower, or to the leader if `follower` is null. */
  | { readonly type: "CHOSEN"; readonly follower: ServerId | null }
  /** In this order: the socket is open, the master has answered, the observer serves, it ends. */
  | { readonly type: "MASTER_CONNECTED" | "MASTER_ACCEPTED" | "OBSERVING" | "MASTER_LOST" }
  | { readonly type: "INQUIRY_CONNECTED"; readonly follower: ServerId }
  /** INQUIRY_CLOSED also means that there is no follower to ask. */
  | { readonly type: "INQUIRY_ACCEPTED" | "INQUIRY_REFUSED" | "INQUIRY_CLOSED" }
  /** A turn of the event loop has ended; no request of a client waits for the leader any more. */
  | { readonly type: "TURN_ENDED" | "CLIENTS_ANSWERED" };

/** What the chart asks its server to do. */
export type ObservedServerEffect =
  /** Starts the election that the context's `look` describes. */
  | { readonly type: "election.look" }
  /**
   * `open` connects to the next follower's `observerMasterPort`, `introduce` sends OBSERVERINFO
   * there, and `close` closes that connection.
   */
  | { readonly type: "inquiry.open" | "inquiry.introduce" | "inquiry.close" }
  /** Leaves the follower out for a while. `answer` is logged if the follower has sent no bytes. */
  | { readonly type: "follower.avoid"; readonly answer: string }
  /** `trust` ends the avoidance of the follower; `pause` makes new writes of clients wait. */
  | { readonly type: "follower.trust" | "clients.pause" }
  /** Ends the connection to the master. `because` completes the sentence "server N ...". */
  | { readonly type: "master.leave"; readonly because: string };

const observedSetup = setup({
  types: {
    context: {} as ObservedServerContext,
    events: {} as ObservedServerEvent,
    input: {} as ObservedServerInput,
  },
  actions: chartActions<ObservedServerEffect>(),
  guards: {
    usesFollowers: ({ context }) => context.usesFollowers,
    leaderWasChosen: ({ context }) => context.follower === null,
    electionIsDelayed: ({ event }) => event.type === "LEADERLESS" && event.look.delayMs > 0,
  },
  delays: {
    lookDelay: ({ context }) => context.look?.delayMs ?? 0,
    syncLimit: ({ context }) => context.syncLimitMs,
    // How long the followers are tried. The name of a delay appears in traces.
    tryFollowersFor: TRY_FOLLOWERS_FOR_MS,
    searchInterval: INQUIRY_INTERVAL_MS,
    answerLimit: ANSWER_WITHIN_MS,
  },
});

const storeLook = observedSetup.assign({
  look: ({ event }) => ("look" in event ? event.look : null),
});

const storeFollower = observedSetup.assign({
  follower: ({ event }) => ("follower" in event ? event.follower : null),
});

const avoidFollower = (answer: string) => ({ type: "follower.avoid", params: { answer } }) as const;
const avoidSilentFollower = avoidFollower(`no response within ${ANSWER_WITHIN_MS} ms`);

/** The transitions for LEADERLESS: the election starts after its delay, or at once. */
const lookOrDelay = [
  { guard: "electionIsDelayed", target: "delaying", actions: storeLook },
  { actions: [storeLook, "election.look"] },
] as const;

const delaying = {
  description:
    "The election waits for a random time, " +
    "so that many observers do not burden the voters at the same time.",
  after: { lookDelay: { target: "ready", actions: "election.look" } },
} as const;

const rootState = observedSetup.createStateConfig({
  initial: "detached",
  // A server that a reconfig is turning into a voter connects without asking this chart.
  on: { MASTER_CONNECTED: {}, MASTER_ACCEPTED: {}, OBSERVING: {}, MASTER_LOST: {} },
  states: {
    detached: {
      description: "The observer has no master, and has not tried one since it lost its last.",
      initial: "ready",
      on: { CHOSEN: { target: "seeking", actions: storeFollower } },
      states: {
        ready: { description: "An election finds the leader.", on: { LEADERLESS: lookOrDelay } },
        delaying,
      },
    },

    seeking: {
      description:
        "The followers are tried in turn, " +
        "and the leader if there are none or all reject it for too long.",
      initial: "ready",
      exit: assign({ hasGivenUpOnFollowers: false }),
      after: { tryFollowersFor: { actions: assign({ hasGivenUpOnFollowers: true }) } },
      on: { CHOSEN: { target: ".ready", actions: storeFollower } },
      states: {
        ready: {
          description: "A connection is being opened, or an election follows one that failed.",
          on: {
            LEADERLESS: lookOrDelay,
            MASTER_CONNECTED: [
              { guard: "leaderWasChosen", target: "#observed-server.atLeader" },
              "awaitingAnswer",
            ],
          },
        },
        delaying,
        awaitingAnswer: {
          description:
            "The follower's port has accepted the connection, but another program may be using it.",
          after: {
            answerLimit: {
              target: "ready",
              actions: [
                avoidSilentFollower,
                { type: "master.leave", params: { because: "does not respond" } },
              ],
            },
          },
          on: { MASTER_ACCEPTED: "#observed-server.atFollower", MASTER_LOST: "ready" },
        },
      },
    },

    atFollower: {
      description: "The observer learns from a follower.",
      entry: [assign({ hasObserved: true }), "follower.trust"],
      on: { MASTER_LOST: "detached" },
    },

    atLeader: {
      description: "The observer learns from the leader.",
      initial: "attached",
      on: { MASTER_LOST: "detached" },
      states: {
        attached: {
          description:
            "The observer joins the leader, which may still wait for a quorum. " +
            "Without observerMasterPort, the observer stays here.",
          on: {
            MASTER_ACCEPTED: { actions: assign({ hasObserved: true }) },
            OBSERVING: { guard: "usesFollowers", target: "resting" },
          },
        },

        resting: {
          description: "The observer serves clients, and waits until it asks a follower again.",
          after: { searchInterval: "asking" },
        },

        asking: {
          description: "A second connection asks a follower whether it accepts observers.",
          initial: "connecting",
          entry: "inquiry.open",
          exit: "inquiry.close",
          states: {
            connecting: {
              description: "A refused connection is normal while the follower is down.",
              after: { answerLimit: "#observed-server.atLeader.resting" },
              on: {
                INQUIRY_CONNECTED: { target: "introduced", actions: storeFollower },
                INQUIRY_CLOSED: "#observed-server.atLeader.resting",
              },
            },

            introduced: {
              description:
                "Only LEADERINFO shows that a follower, and not another program, uses the port.",
              entry: "inquiry.introduce",
              after: {
                answerLimit: {
                  target: "#observed-server.atLeader.resting",
                  actions: avoidSilentFollower,
                },
              },
              on: {
                INQUIRY_ACCEPTED: "#observed-server.atLeader.draining",
                INQUIRY_REFUSED: {
                  target: "#observed-server.atLeader.resting",
                  actions: avoidFollower(""),
                },
                INQUIRY_CLOSED: {
                  target: "#observed-server.atLeader.resting",
                  actions: avoidFollower("it closed the connection"),
                },
              },
            },
          },
        },

        // The leader stays in office. So a write that it has not answered when the observer leaves
        // may still take effect, and could not be sent again through the follower.
        draining: {
          description: "New writes wait until the leader has completed those in progress.",
          entry: "clients.pause",
          after: { syncLimit: "#observed-server.changing" },
          on: {
            TURN_ENDED: hot("clients.check"),
            CLIENTS_ANSWERED: "#observed-server.changing",
          },
        },
      },
    },

    changing: {
      description:
        "The observer leaves the leader for the follower that responded, without any delay.",
      entry: { type: "master.leave", params: { because: "accepts observers again" } },
      on: {
        LEADERLESS: { actions: [storeLook, "election.look"] },
        CHOSEN: { target: "seeking", actions: storeFollower },
      },
    },
  },
});

export const observedServerMachine = observedSetup.createMachine({
  id: "observed-server",
  context: ({ input }) => ({
    ...input,
    follower: null,
    look: null,
    hasObserved: false,
    hasGivenUpOnFollowers: false,
  }),
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type ObservedServerHot = HotIn<typeof rootState>;
