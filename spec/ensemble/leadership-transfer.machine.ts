/**
 * A leader passes the leadership to a follower, its *successor*, because an operator orders that or
 * because the server is being stopped. Apache ZooKeeper has nothing like it
 * (docs/design/failover.md).
 *
 * The successor gets one txn more than all others, so it wins the election by the ordinary rules,
 * whatever its id is, and whether the servers are Zoetrope or Apache ZooKeeper. For Zab, this is a
 * leader that failed after one follower had logged its last proposal. The others wait only 200 ms
 * for a better vote, so the successor is made to begin the election first.
 *
 * The chart has two parallel regions, `transfer` and `shutdown`. The second one lets any server
 * that is stopped send its clients away without failing a request
 * (docs/design/failover.md). Every server runs the chart, in
 * src/server/leadership-transfer.ts. Diagram: docs/charts/leadership-transfer.svg.
 */
import { assign, setup, stateIn } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { ServerId } from "../vocabulary.ts";

interface TransferInput {
  readonly self: ServerId;

  /**
   * How long the leader waits for the successor's acknowledgement, and then for its vote. Requests
   * wait meanwhile.
   */
  readonly answerLimitMs: number;

  /** The longest delay that is still normal: `tickTime` or `suspectAfter`, whichever is longer. */
  readonly patienceMs: number;

  readonly syncLimitMs: number;
}

/** The latest order and its outcome. */
export interface TransferContext extends TransferInput {
  /** null before the first order. */
  readonly successor: ServerId | null;

  /** Why this server did not step down, worded as part of a sentence; null if it did. */
  readonly refusal: string | null;

  /** The leader that this server found after it had stepped down; null until then. */
  readonly elected: ServerId | null;
}

export type TransferEvent =
  /** `objection`: why the order cannot be executed, worded as part of a sentence; else null. */
  | {
      readonly type: "TRANSFER_ORDERED";
      readonly successor: ServerId;
      readonly objection: string | null;
    }
  /** Everything that this leader has proposed is committed. */
  | { readonly type: "ALL_COMMITTED" }
  /** There is no zxid for one more txn. */
  | { readonly type: "COUNTER_EXHAUSTED" }
  /**
   * The successor has logged the extra txn.
   * - `dispensable`: this server and its other followers are a quorum without the successor.
   * - `connected`: the successor has an election connection to this server.
   */
  | { readonly type: "SUCCESSOR_ACKED"; readonly dispensable: boolean; readonly connected: boolean }
  /** The successor's first vote has arrived. */
  | { readonly type: "SUCCESSOR_VOTED" }
  /** The successor no longer follows. */
  | { readonly type: "SUCCESSOR_LOST" }
  /** The successor's election connection has ended or is silent. */
  | { readonly type: "SUCCESSOR_UNREACHABLE" }
  | { readonly type: "LEADERSHIP_LOST" }
  /** This server has begun the election too. */
  | { readonly type: "ELECTION_BEGUN" }
  /** This server serves, under this leader or as the leader. */
  | { readonly type: "LEADER_FOUND"; readonly leader: ServerId }
  /**
   * The server is told to stop. A leader with a suitable follower gets TRANSFER_ORDERED first.
   * `hasSessions`: whether a client with a session is connected to this server.
   */
  | { readonly type: "STOP"; readonly hasSessions: boolean }
  | { readonly type: "QUORUM_UNREACHABLE" }
  | { readonly type: "CLIENTS_DISCONNECTED" };

/** What the chart asks its server to do. */
export type TransferEffect =
  | { readonly type: "requests.pause" }
  /** Sends a txn that changes nothing to the successor alone. */
  | { readonly type: "lastTxn.send" }
  /** Closes the successor's link, so that it begins an election. */
  | { readonly type: "successor.disconnect" }
  /**
   * Lets requests continue after a failed transfer. If the extra txn was sent, it is first proposed
   * to the other followers too, since its zxid must not be used for a different txn.
   */
  | { readonly type: "requests.resume" }
  | { readonly type: "refusal.report" }
  | { readonly type: "leader.stepDown" }
  /** Passes the successor's vote to the election chart. */
  | { readonly type: "vote.deliver" }
  | { readonly type: "clientPorts.close" }
  | { readonly type: "server.stop" };

const transferSetup = setup({
  types: {
    context: {} as TransferContext,
    events: {} as TransferEvent,
    input: {} as TransferInput,
    /**
     * - "keepsVote": the successor's vote is held back from the election chart for now.
     * - "awaitsPauses": a client is disconnected only when it pauses between two requests.
     */
    tags: {} as "underWay" | "keepsVote" | "stopping" | "awaitsPauses",
  },
  actions: chartActions<TransferEffect>(),
  guards: {
    hasObjection: ({ event }) => event.type === "TRANSFER_ORDERED" && event.objection !== null,
    quorumNeedsSuccessor: ({ event }) => event.type === "SUCCESSOR_ACKED" && !event.dispensable,
    successorConnected: ({ event }) => event.type === "SUCCESSOR_ACKED" && event.connected,
    transferring: stateIn("#paused"),
    hasSessions: ({ event }) => event.type === "STOP" && event.hasSessions,
  },
  delays: {
    answerLimit: ({ context }) => context.answerLimitMs,

    // The election of the successor normally takes some milliseconds.
    electionLimit: ({ context }) => context.syncLimitMs,

    // The three steps in which a server stops: it finds a leader, waits for its clients to pause,
    // and answers the last requests of those that do not.
    leaderLimit: ({ context }) => context.patienceMs / 2,
    pauseLimit: ({ context }) => context.patienceMs / 2,
    lastAnswersLimit: ({ context }) => context.patienceMs / 4,
  },
});

/** The transition for a transfer that fails before this server has stepped down. */
const refuse = (reason: (context: TransferContext) => string) =>
  ({
    target: "#idle",
    actions: [
      transferSetup.assign({ refusal: ({ context }) => reason(context) }),
      "refusal.report",
      "requests.resume",
    ],
  }) as const;

const successorLost = refuse(
  ({ successor }) => `server ${successor} has lost its connection to the leader`,
);

/** Begins the record of a new order. */
const storeOrder = transferSetup.assign(({ event }) =>
  event.type === "TRANSFER_ORDERED"
    ? { successor: event.successor, refusal: event.objection, elected: null }
    : {},
);

const transfer = transferSetup.createStateConfig({
  description: "One transfer at a time. Further orders are ignored until it has ended.",
  initial: "idle",
  on: { TRANSFER_ORDERED: {} },
  states: {
    idle: {
      id: "idle",
      description: "No transfer is under way.",
      on: {
        TRANSFER_ORDERED: [
          { guard: "hasObjection", actions: [storeOrder, "refusal.report"] },
          { target: "paused", actions: storeOrder },
        ],
      },
    },

    paused: {
      id: "paused",
      description:
        "This server still leads, but new requests wait. " +
        "If the transfer fails, the epoch continues.",
      tags: "underWay",
      entry: "requests.pause",
      initial: "replicating",
      on: { LEADERSHIP_LOST: refuse(() => "this server has lost the leadership meanwhile") },
      states: {
        replicating: {
          description: "The successor gets the longest history.",
          initial: "committing",
          on: { SUCCESSOR_LOST: successorLost },
          after: {
            answerLimit: refuse(
              ({ successor, answerLimitMs }) =>
                `server ${successor} is not caught up: ` +
                `it did not acknowledge everything within ${answerLimitMs} ms`,
            ),
          },
          states: {
            committing: {
              description: "Waiting until everything that was proposed is committed.",
              on: {
                ALL_COMMITTED: "awaitingAck",
                COUNTER_EXHAUSTED: refuse(
                  () =>
                    "the epoch has used up its transaction numbers, so a " +
                    "new election begins anyway",
                ),
              },
            },

            awaitingAck: {
              description: "One more txn, which changes nothing, was sent to the successor alone.",
              entry: "lastTxn.send",
              on: {
                SUCCESSOR_ACKED: [
                  {
                    guard: "quorumNeedsSuccessor",
                    target: "#steppedDown",
                    description: "The others cannot elect anybody without the successor.",
                  },
                  { guard: "successorConnected", target: "#paused.awaitingVote.connected" },
                  { target: "#paused.awaitingVote.unconnected" },
                ],
              },
            },
          },
        },

        // If this server stepped down first, a quorum could elect another server before the
        // successor had ended its role and voted.
        awaitingVote: {
          description:
            "Only the successor has lost its leader. " +
            "Its vote shows that it is ready for the election.",
          entry: "successor.disconnect",
          after: {
            answerLimit: refuse(
              ({ successor, answerLimitMs }) =>
                `server ${successor} did not begin an election within ${answerLimitMs} ms`,
            ),
          },
          on: { SUCCESSOR_VOTED: "#steppedDown" },
          initial: "connected",
          states: {
            connected: {
              description: "If the successor's election connection ends, the successor has failed.",
              on: { SUCCESSOR_UNREACHABLE: successorLost },
            },
            unconnected: {
              description: "The successor has no election connection yet. It opens one to vote.",
            },
          },
        },
      },
    },

    steppedDown: {
      id: "steppedDown",
      description:
        "This server no longer leads. " +
        "The requests that waited will be submitted to the next leader.",
      tags: "underWay",
      entry: "leader.stepDown",
      initial: "settling",
      states: {
        settling: {
          description:
            "The successor's vote is kept until this server can count it. " +
            "An Apache server would repeat it too late.",
          tags: "keepsVote",
          exit: "vote.deliver",
          on: { ELECTION_BEGUN: "electing" },
        },

        electing: {
          description: "The ordinary election and synchronization.",
          on: {
            LEADER_FOUND: {
              target: "#idle",
              actions: assign({ elected: ({ event }) => event.leader }),
            },
          },
        },
      },
      after: { electionLimit: "idle" },
    },
  },
});

const shutdown = transferSetup.createStateConfig({
  description:
    "A server that is stopped first lets another one take over its leadership and its clients.",
  initial: "notOrdered",
  states: {
    notOrdered: {
      description: "The server has not been told to stop.",
      on: {
        STOP: [
          { guard: "transferring", target: "stopping" },
          { guard: "hasSessions", target: "stopping" },
          { target: "#stopped" },
        ],
      },
    },

    stopping: {
      description:
        "The server is not ready, and admits no new client. " +
        "It stops immediately if it is told to stop again.",
      tags: "stopping",
      entry: "clientPorts.close",
      initial: "awaitingLeader",
      on: {
        STOP: "#stopped",
        QUORUM_UNREACHABLE: {
          target: "#stopped",
          description: "No write can be committed: all servers may be stopping.",
        },
      },
      states: {
        awaitingLeader: {
          description: "This server's clients need a leader to complete their requests.",
          on: { LEADER_FOUND: "awaitingPauses" },
          after: { leaderLimit: "#stopped" },
        },

        // A request that crosses the end of its connection fails, and its client cannot know
        // whether it was executed. So requests are still read, until the client sends none.
        awaitingPauses: {
          description:
            "Clients are served. Each is disconnected when it has its responses and pauses.",
          tags: "awaitsPauses",
          on: { CLIENTS_DISCONNECTED: "#stopped" },
          after: { pauseLimit: "disconnecting" },
        },

        disconnecting: {
          description:
            "The remaining clients never pause. No more of their requests are read, " +
            "and each is disconnected when the others are complete.",
          on: { CLIENTS_DISCONNECTED: "#stopped" },
          after: { lastAnswersLimit: "#stopped" },
        },
      },
    },
  },
});

export const leadershipTransferMachine = transferSetup.createMachine({
  id: "leadership-transfer",
  context: ({ input }) => ({ ...input, successor: null, refusal: null, elected: null }),
  initial: "running",
  states: {
    running: {
      description: "The process is running.",
      type: "parallel",
      states: { transfer, shutdown },
    },

    stopped: {
      id: "stopped",
      type: "final",
      description: "The process ends. All acknowledged data is already durable.",
      entry: "server.stop",
    },
  },
});
