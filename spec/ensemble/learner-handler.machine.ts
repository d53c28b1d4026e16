/**
 * The leader's conversation with one learner (a follower or an observer), from its first packet to
 * the end of its link. The leader runs one of these charts for each link.
 *
 *     learner                          leader
 *     FOLLOWERINFO (acceptedEpoch) ->
 *                                  <-  LEADERINFO (the new epoch)
 *     ACKEPOCH (its last zxid)     ->
 *                                  <-  DIFF, TRUNC or SNAP, the missing txns, NEWLEADER
 *     ACK                          ->
 *                                  <-  UPTODATE
 *
 * Before each of its three answers, the leader needs a quorum to have come this far. The peer chart
 * counts those quorums: this chart reports to it with the `leader.tell…` effects, and gets its
 * decisions as events. A learner that connects later finds the decisions made, and does not wait.
 *
 * Source: LearnerHandler.java. Diagram: docs/charts/learner-handler.svg.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import type { StateOf } from "../chart-states.ts";
import { inZab } from "../origin.ts";
import type { Epoch, LearnerKind, ServerId, Zxid } from "../vocabulary.ts";
import { counterOf, epochOf, makeZxid } from "../vocabulary.ts";

/** What the leader has already decided when the learner connects. */
export interface LearnerHandlerInput {
  /** The new epoch; null until a quorum has reported its accepted epochs. */
  readonly epochAnnounced: Epoch | null;

  /** Whether a quorum has accepted the new epoch, so that histories may be sent. */
  readonly synchronizing: boolean;

  /** Whether a quorum has the leader's history, so that the leader is established. */
  readonly serving: boolean;

  /** How long the learner may take for each of its first two packets. */
  readonly initLimitMs: number;
}

export interface LearnerHandlerContext extends LearnerHandlerInput {
  /** The learner's server id; null until it has introduced itself. */
  readonly sid: ServerId | null;

  readonly kind: LearnerKind;

  /** The epoch that was sent to this learner in LEADERINFO; null before that. */
  readonly epoch: Epoch | null;

  /** The last zxid of the learner's history, from its ACKEPOCH. */
  readonly learnerZxid: Zxid;

  /** The epoch that the learner had accepted when it connected. */
  readonly learnerAcceptedEpoch: Epoch;
}

export type LearnerHandlerEvent =
  // --- Packets of the learner
  | { readonly type: "FOLLOWERINFO"; readonly sid: ServerId; readonly acceptedEpoch: Epoch }
  | { readonly type: "OBSERVERINFO"; readonly sid: ServerId; readonly acceptedEpoch: Epoch }
  | { readonly type: "ACKEPOCH"; readonly currentEpoch: number; readonly lastZxid: Zxid }
  | { readonly type: "ACK"; readonly zxid: Zxid }
  | { readonly type: "REQUEST" | "PING" | "REVALIDATE" }
  /** Any other packet, or an invalid one. */
  | { readonly type: "BAD_PACKET"; readonly reason: string }
  // --- Decisions of the leader
  | { readonly type: "EPOCH_ANNOUNCED"; readonly epoch: Epoch }
  | { readonly type: "SYNCHRONIZE" }
  | { readonly type: "SERVING" }
  // --- Events of the link
  /** The whole initial history was written to the learner's link, followed by NEWLEADER. */
  | { readonly type: "HISTORY_SENT" }
  /**
   * No packet arrived within the time limit of the phase, or a proposal was not acknowledged within
   * syncLimit.
   */
  | { readonly type: "LEARNER_SILENT" }
  | { readonly type: "LINK_CLOSED"; readonly reason: string };

/** What the chart asks the leader to do. Each `leader.tell…` reports the learner's progress. */
export type LearnerHandlerEffect =
  | { readonly type: "leader.tellAcceptedEpoch"; readonly acceptedEpoch: Epoch }
  | { readonly type: "leader.tellPromise"; readonly currentEpoch: number; readonly lastZxid: Zxid }
  | { readonly type: "leader.tellHistoryStored" }
  | { readonly type: "leader.tellUpToDate" }
  | { readonly type: "leader.tellLinkClosed"; readonly reason: string }
  | {
      readonly type: "packet.send";
      readonly packet: "LEADERINFO" | "NEWLEADER";
      readonly epoch: Epoch;
    }
  | { readonly type: "packet.send"; readonly packet: "UPTODATE" }
  /**
   * Chooses DIFF, TRUNC or SNAP, sends it, and registers the link for live proposals; ends with
   * HISTORY_SENT.
   */
  | { readonly type: "history.send"; readonly learnerZxid: Zxid }
  /** Closes the link and discards all acks received on it. */
  | { readonly type: "link.close"; readonly reason: string };

const handlerSetup = setup({
  types: {
    context: {} as LearnerHandlerContext,
    events: {} as LearnerHandlerEvent,
    input: {} as LearnerHandlerInput,
    /**
     * "handshake": the learner may have sent no more than its first two packets. "pinged": the
     * learner has been sent its history, and gets the leader's pings.
     */
    tags: {} as "handshake" | "pinged",
  },
  actions: chartActions<LearnerHandlerEffect>(),
  guards: {
    leaderChoseEpoch: ({ context }) => context.epochAnnounced !== null,
    quorumAcceptedEpoch: ({ context }) => context.synchronizing,
    leaderIsEstablished: ({ context }) => context.serving,
    /** Only the zxid of NEWLEADER proves that the learner has the epoch's initial history. */
    acksNewLeader: ({ context, event }) =>
      event.type === "ACK" && context.epoch !== null && event.zxid === makeZxid(context.epoch, 0),
    acksOtherZxid: ({ context, event }) =>
      event.type === "ACK" &&
      (counterOf(event.zxid) !== 0 || epochOf(event.zxid) !== context.epoch),
  },
  delays: { initLimit: ({ context }) => context.initLimitMs },
});

const ignorePing = { PING: {} } as const;

/** Why the link is closed: the reason that the event gives, or else the event's type. */
function closeReason(event: LearnerHandlerEvent): string {
  return "reason" in event ? event.reason : event.type;
}

const rootState = handlerSetup.createStateConfig({
  initial: "awaitingInfo",
  on: {
    BAD_PACKET: { target: ".closed", description: "The peer violates the protocol." },
    LEARNER_SILENT: ".closed",
    LINK_CLOSED: ".closed",

    // Decisions that arrive before this learner needs them are stored.
    EPOCH_ANNOUNCED: { actions: assign({ epochAnnounced: ({ event }) => event.epoch }) },
    SYNCHRONIZE: { actions: assign({ synchronizing: true }) },
    SERVING: { actions: assign({ serving: true }) },
  },
  states: {
    awaitingInfo: {
      description: "The connection is open; the learner has not identified itself yet.",
      tags: "handshake",
      after: { initLimit: "closed" },
      on: {
        FOLLOWERINFO: {
          target: "awaitingEpoch",
          actions: [
            assign({
              sid: ({ event }) => event.sid,
              learnerAcceptedEpoch: ({ event }) => event.acceptedEpoch,
              kind: "participant",
            }),
            {
              type: "leader.tellAcceptedEpoch",
              params: ({ event }) => ({ acceptedEpoch: event.acceptedEpoch }),
            },
          ],
        },
        OBSERVERINFO: {
          target: "awaitingEpoch",
          actions: [
            assign({
              sid: ({ event }) => event.sid,
              learnerAcceptedEpoch: ({ event }) => event.acceptedEpoch,
              kind: "observer",
            }),
            {
              type: "leader.tellAcceptedEpoch",
              params: ({ event }) => ({ acceptedEpoch: event.acceptedEpoch }),
            },
          ],
        },
      },
    },

    awaitingEpoch: {
      description:
        "The learner's acceptedEpoch is known. The leader needs a quorum's to choose the epoch.",
      tags: "handshake",
      meta: inZab("step ℓ.1.1", "Leader.getEpochToPropose"),
      always: { guard: "leaderChoseEpoch", target: "awaitingAckEpoch" },
    },

    awaitingAckEpoch: {
      description:
        "LEADERINFO is sent. The learner stores the new epoch and then sends its last zxid.",
      tags: "handshake",
      meta: inZab("steps ℓ.1.1 and ℓ.3.3", "LearnerHandler.run"),
      entry: [
        handlerSetup.assign({ epoch: ({ context }) => context.epochAnnounced }),
        {
          type: "packet.send",
          params: ({ context }) => ({ packet: "LEADERINFO", epoch: context.epoch ?? (0 as Epoch) }),
        },
      ],
      after: { initLimit: "closed" },
      on: {
        ACKEPOCH: {
          target: "awaitingSynchronization",
          actions: [
            assign({ learnerZxid: ({ event }) => event.lastZxid }),
            {
              type: "leader.tellPromise",
              params: ({ event }) => ({
                currentEpoch: event.currentEpoch,
                lastZxid: event.lastZxid,
              }),
            },
          ],
        },
      },
    },

    awaitingSynchronization: {
      description:
        "Waiting until a quorum has accepted the epoch, which begins with the leader's history. " +
        "An observer master waits until it has applied the observer's last txn.",
      tags: "handshake",
      meta: inZab("step ℓ.1.2", "Leader.waitForEpochAck"),
      always: { guard: "quorumAcceptedEpoch", target: "sendingHistory" },
    },

    sendingHistory: {
      description:
        "Sending DIFF, TRUNC or SNAP with the missing txns; new proposals follow after them.",
      meta: inZab(
        "steps ℓ.2.1 and ℓ.3.3",
        "LearnerHandler.syncFollower",
        "sendDiff",
        "sendTrunc",
        "sendSnap",
      ),
      entry: {
        type: "history.send",
        params: ({ context }) => ({ learnerZxid: context.learnerZxid }),
      },
      on: {
        HISTORY_SENT: {
          target: "awaitingNewLeaderAck",
          actions: {
            type: "packet.send",
            params: ({ context }) => ({
              packet: "NEWLEADER",
              epoch: context.epoch ?? (0 as Epoch),
            }),
          },
        },
        ...ignorePing,
      },
    },

    awaitingNewLeaderAck: {
      description: "The learner stores the history and then currentEpoch.",
      tags: "pinged",
      meta: inZab("step ℓ.2.2", "Leader.waitForNewLeaderAck"),
      on: {
        ACK: [
          {
            guard: "acksNewLeader",
            target: "awaitingStart",
            actions: "leader.tellHistoryStored",
          },
          // In Apache ZooKeeper 3.8, the ack of a proposal may arrive first (ZOOKEEPER-4685); it
          // does not prove anything yet.
          { guard: "acksOtherZxid" },
          { target: "closed" },
        ],
        ...ignorePing,
      },
    },

    // After UPTODATE the learner shows the history to its clients, so a quorum must have it first.
    awaitingStart: {
      description: "The learner is synchronized. UPTODATE is sent when the leader is established.",
      tags: "pinged",
      meta: inZab("steps ℓ.2.2 and ℓ.3.4", "LearnerHandler.run"),
      always: {
        guard: "leaderIsEstablished",
        target: "streaming",
        actions: { type: "packet.send", params: { packet: "UPTODATE" } },
      },
      on: {
        // Acks of proposals that were logged right after NEWLEADER.
        ACK: {},
        ...ignorePing,
      },
    },

    streaming: {
      description:
        "Broadcast: the leader sends proposals and commits; " +
        "the learner sends acks, requests and pings.",
      tags: "pinged",
      meta: inZab("phase 3", "LearnerHandler.run"),
      entry: "leader.tellUpToDate",
      on: {
        ACK: hot("learnerHandler.ack"),
        REQUEST: hot("learnerHandler.request"),
        PING: hot("learnerHandler.ping"),
        REVALIDATE: hot("learnerHandler.revalidate"),
      },
    },

    closed: {
      type: "final",
      description:
        "The connection is closed and its acks no longer count. A returning learner starts again.",
      entry: [
        { type: "link.close", params: ({ event }) => ({ reason: closeReason(event) }) },
        { type: "leader.tellLinkClosed", params: ({ event }) => ({ reason: closeReason(event) }) },
      ],
    },
  },
});

export const learnerHandlerMachine = handlerSetup.createMachine({
  id: "learner-handler",
  context: ({ input }) => ({
    ...input,
    sid: null,
    kind: "participant",
    epoch: null,
    learnerZxid: 0 as Zxid,
    learnerAcceptedEpoch: 0 as Epoch,
  }),
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type LearnerHandlerHot = HotIn<typeof rootState>;

export type LearnerHandlerStateName = StateOf<typeof learnerHandlerMachine>;
