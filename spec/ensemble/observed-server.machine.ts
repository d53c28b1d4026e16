/**
 * The server that an observer learns from, its master: with `observerMasterPort` one of the
 * followers, so that the leader has fewer learners to serve; otherwise the leader. Source:
 * QuorumPeer.findLearnerMaster, Observer.java. Diagram: observed-server.
 *
 * The peer chart connects and synchronizes; its progress arrives here as the MASTER_ events and
 * OBSERVING.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import type { Epoch, ServerId, Zxid } from "../vocabulary.ts";

/**
 * A follower accepts observers as soon as it serves, which is a moment after its leader was
 * elected. If all refuse for so long, the leader is used: the port may not be configured there.
 * Apache's observers try the followers forever.
 */
export const PATIENCE_MS = 1000;
/**
 * While an observer learns from the leader, it looks for a follower that accepts observers so
 * often.
 */
export const SEARCH_EVERY_MS = 5000;
/** A follower answers at once, unless its machine is overloaded; another program may be silent. */
const ANSWER_WITHIN_MS = 5000;

interface ObservedServerInput {
  readonly usesFollowers: boolean;
  readonly syncLimitMs: number;
}

/** The history with which an election begins, and the time to wait before. */
interface Look {
  readonly zxid: Zxid;
  readonly currentEpoch: Epoch;
  readonly delayMs: number;
}

interface ObservedServerContext extends ObservedServerInput {
  /** The follower that was chosen or asked last; null if the leader was chosen. */
  readonly follower: ServerId | null;
  readonly look: Look | null;
  readonly hasObserved: boolean;
  /** Whether the followers have refused for too long. */
  readonly impatient: boolean;
}

export type ObservedServerEvent =
  | { readonly type: "LEADERLESS"; readonly look: Look }
  /** The peer chart connects to this follower; null: to the leader. */
  | { readonly type: "CHOSEN"; readonly follower: ServerId | null }
  | { readonly type: "MASTER_CONNECTED" | "MASTER_ACCEPTED" | "OBSERVING" | "MASTER_LOST" }
  | { readonly type: "INQUIRY_CONNECTED"; readonly follower: ServerId }
  /** INQUIRY_CLOSED also means that there is no follower to ask. */
  | { readonly type: "INQUIRY_ACCEPTED" | "INQUIRY_REFUSED" | "INQUIRY_CLOSED" }
  | { readonly type: "TURN_ENDED" | "CLIENTS_ANSWERED" };

export type ObservedServerEffect =
  | { readonly type: "election.look" }
  /**
   * Connects to the next follower's `observerMasterPort`; sends OBSERVERINFO there; closes that
   * connection.
   */
  | { readonly type: "inquiry.open" | "inquiry.introduce" | "inquiry.close" }
  /** `answer` is reported if the follower has sent nothing. */
  | { readonly type: "follower.avoid"; readonly answer: string }
  | { readonly type: "follower.trust" | "clients.pause" }
  /** Ends the connection to the master, because of what the follower does. */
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
    isLeader: ({ context }) => context.follower === null,
    delayed: ({ event }) => event.type === "LEADERLESS" && event.look.delayMs > 0,
  },
  delays: {
    lookDelay: ({ context }) => context.look?.delayMs ?? 0,
    syncLimit: ({ context }) => context.syncLimitMs,
    patience: PATIENCE_MS,
    searchInterval: SEARCH_EVERY_MS,
    answerLimit: ANSWER_WITHIN_MS,
  },
});

const noteLook = observedSetup.assign({
  look: ({ event }) => ("look" in event ? event.look : null),
});
const noteFollower = observedSetup.assign({
  follower: ({ event }) => ("follower" in event ? event.follower : null),
});
const avoid = (answer: string) => ({ type: "follower.avoid", params: { answer } }) as const;
const silence = avoid(`nothing for ${ANSWER_WITHIN_MS} ms`);

const lookOrDelay = [
  { guard: "delayed", target: "delaying", actions: noteLook },
  { actions: [noteLook, "election.look"] },
] as const;
const delaying = {
  description:
    "The election waits for a random time, " +
    "so that many observers do not burden the voters all at once.",
  after: { lookDelay: { target: "ready", actions: "election.look" } },
} as const;

const life = observedSetup.createStateConfig({
  initial: "detached",
  // A server that a reconfig is turning into a voter connects without a choice.
  on: { MASTER_CONNECTED: {}, MASTER_ACCEPTED: {}, OBSERVING: {}, MASTER_LOST: {} },
  states: {
    detached: {
      description: "The observer has no master, and has not tried one since it lost the last.",
      initial: "ready",
      on: { CHOSEN: { target: "seeking", actions: noteFollower } },
      states: {
        ready: { description: "An election finds the leader.", on: { LEADERLESS: lookOrDelay } },
        delaying,
      },
    },
    seeking: {
      description:
        "The followers are tried in turn, " +
        "and the leader if there are none or all refuse for too long.",
      initial: "ready",
      exit: assign({ impatient: false }),
      after: { patience: { actions: assign({ impatient: true }) } },
      on: { CHOSEN: { target: ".ready", actions: noteFollower } },
      states: {
        ready: {
          description: "A connection is being opened, or an election follows one that failed.",
          on: {
            LEADERLESS: lookOrDelay,
            MASTER_CONNECTED: [
              { guard: "isLeader", target: "#observed-server.atLeader" },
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
              actions: [silence, { type: "master.leave", params: { because: "does not answer" } }],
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
            "The leader may wait for a quorum. " +
            "Without observerMasterPort, the observer stays here.",
          on: {
            MASTER_ACCEPTED: { actions: assign({ hasObserved: true }) },
            OBSERVING: { guard: "usesFollowers", target: "resting" },
          },
        },
        resting: {
          description: "The observer serves, and will ask a follower.",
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
                INQUIRY_CONNECTED: { target: "introduced", actions: noteFollower },
                INQUIRY_CLOSED: "#observed-server.atLeader.resting",
              },
            },
            introduced: {
              description:
                "Only LEADERINFO shows that a follower, and not another program, uses the port.",
              entry: "inquiry.introduce",
              after: {
                answerLimit: { target: "#observed-server.atLeader.resting", actions: silence },
              },
              on: {
                INQUIRY_ACCEPTED: "#observed-server.atLeader.draining",
                INQUIRY_REFUSED: {
                  target: "#observed-server.atLeader.resting",
                  actions: avoid(""),
                },
                INQUIRY_CLOSED: {
                  target: "#observed-server.atLeader.resting",
                  actions: avoid("it closed the connection"),
                },
              },
            },
          },
        },
        draining: {
          description:
            "New writes wait. The leader continues, " +
            "so a write that it has not answered cannot be sent again.",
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
        "The observer leaves the leader for the follower that has answered, without any delay.",
      entry: { type: "master.leave", params: { because: "accepts observers again" } },
      on: {
        LEADERLESS: { actions: [noteLook, "election.look"] },
        CHOSEN: { target: "seeking", actions: noteFollower },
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
    impatient: false,
  }),
  ...life,
});

export type ObservedServerHot = HotIn<typeof life>;
