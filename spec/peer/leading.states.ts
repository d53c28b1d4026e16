/**
 * The state `leading` of the peer chart (peer.machine.ts): a leader in one epoch.
 *
 * 1. Discovery: the leader chooses an epoch that is larger than any that a quorum has accepted, and
 *    has a quorum promise to follow no older one.
 * 2. Synchronization: a quorum stores the leader's history, the *initial history* of the epoch.
 * 3. Broadcast: the leader is *established*, and orders writes.
 *
 * Each of these quorums must include enough servers with data (ensemble/witnesses.ts).
 *
 * These states only count quorums. The conversation with each learner (follower or observer) is a
 * chart of its own, ensemble/learner-handler.machine.ts, which reports its progress here. `hot`
 * passes a frequent event to the named handler; `inZab` and `implementing` refer to the paper and
 * to the proof. Source: Leader.java.
 */

import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { hot } from "../chart-actions.ts";
import { inZab } from "../origin.ts";
import type { Epoch } from "../vocabulary.ts";
import { type PeerEvent, peerSetup, standingsAfter, treeDiffers, withServer } from "./setup.ts";

/** Ends the role. The server waits for its disk, and then starts a new election. */
const toSettling = "#peer.settling";

/** The reasons for which a leader steps down although its followers are still with it. */
const VOLUNTARY_ENDINGS: readonly PeerEvent["type"][] = [
  "COUNTER_EXHAUSTED",
  "EPOCH_OVERTAKEN",
  "LEADERSHIP_TRANSFERRED",
];

const recordStanding = peerSetup.assign({
  standings: ({ context, event }) => standingsAfter(context, event),
});

const countLearner = peerSetup.assign({
  joined: ({ context, event }) =>
    event.type === "LEARNER_JOINED" && event.voter
      ? withServer(context.joined, event.from)
      : context.joined,
  standings: ({ context, event }) => standingsAfter(context, event),
  // Larger than any epoch that a server has accepted, including observers.
  newEpoch: ({ context, event }) =>
    event.type === "LEARNER_JOINED"
      ? (Math.max(context.newEpoch, event.acceptedEpoch + 1) as Epoch)
      : context.newEpoch,
});

export const leading = peerSetup.createStateConfig({
  description: "This server won the election and establishes a new epoch.",
  meta: inZab("the leader's steps", "Leader.lead"),
  tags: "hasRole",
  initial: "discovery",
  entry: [
    peerSetup.assign({ newEpoch: ({ context }) => (context.acceptedEpoch + 1) as Epoch }),
    "learners.listen",
  ],
  exit: "learners.close",
  on: {
    QUORUM_LOST: toSettling,
    OUTVOTED: toSettling,
    DISK_UNUSABLE: toSettling,
    LISTEN_FAILED: { target: toSettling, actions: assign({ cannotListen: true }) },

    // The promise of a learner that has left remains valid, because it is on its disk.
    LEARNER_LEFT: {},

    // A learner can go through the phases after the quorum has. Its handler knows what was decided,
    // and the leader may still need it as a witness.
    LEARNER_JOINED: { actions: recordStanding },
    EPOCH_ACKED: { actions: recordStanding },
    NEWLEADER_ACKED: {},
    LEARNER_CAUGHT_UP: {},
    LOG_APPENDED: {},
  },
  states: {
    discovery: {
      description:
        "Zab phase 1: ask a quorum for its accepted epochs, then propose a larger one to it.",
      meta: inZab("phase 1", "Leader.lead"),
      initial: "awaitingFollowers",
      after: { initLimit: toSettling },
      on: {
        // Other servers join only a leader that a quorum names, so this one could wait in vain.
        LEARNER_LEFT: {
          guard: "voterLeftWhileWaiting",
          target: toSettling,
          description: "A follower has left while servers with data are missing.",
        },
      },
      states: {
        // Any two quorums share a server, so the new epoch is larger than every established one.
        awaitingFollowers: {
          description:
            "Waiting until a quorum has sent its accepted epochs, and the absent and the empty " +
            "voters are no quorum. The new epoch is larger than all of these epochs.",
          meta: inZab("step ℓ.1.1", "Leader.getEpochToPropose"),
          always: [
            { guard: "epochsExhausted", target: "#peer.failed" },
            { guard: "quorumReportedEpochs", target: "awaitingEpochAcks" },
          ],
          on: {
            LEARNER_JOINED: { actions: countLearner },
            LEADER_MISSED: { target: "readOnly", meta: implementing("deliver") },
          },
        },

        readOnly: {
          description:
            "Servers with data are still missing. Clients that allow read-only mode can read " +
            "the last committed state (readonlymode.enabled).",
          tags: "readOnly",
          entry: "readOnly.open",
          exit: "readOnly.close",
          on: { LEARNER_JOINED: { target: "awaitingFollowers", actions: countLearner } },
        },

        // A server that has promised the new epoch acknowledges nothing for an older leader, so the
        // history that it reports cannot grow behind this leader's back.
        awaitingEpochAcks: {
          description:
            "Waiting until a quorum, with this server, " +
            "has stored the epoch and sent its last zxids. None may have a more recent history.",
          tags: "epochAnnounced",
          meta: inZab("step ℓ.1.2", "Leader.waitForEpochAck", "acceptEpoch"),
          entry: [
            { type: "acceptedEpoch.write", params: ({ context }) => ({ epoch: context.newEpoch }) },
            {
              type: "learners.announceEpoch",
              params: ({ context }) => ({ epoch: context.newEpoch }),
            },
          ],
          always: {
            guard: "quorumAcceptedEpoch",
            target: "#peer.leading.synchronization",
            meta: implementing("win", "lead"),
          },
          on: {
            ACCEPTED_EPOCH_WRITTEN: {
              guard: "acceptedEpochIsNewEpoch",
              actions: assign({ acceptedEpoch: ({ event }) => event.epoch }),
            },
            EPOCH_ACKED: [
              {
                guard: "voterHasNewerHistory",
                target: toSettling,
                description:
                  "A follower has a more recent history and must lead, so a new election starts.",
              },
              {
                guard: "isNewPromiseOfVoter",
                actions: assign({
                  epochAcked: ({ context, event }) => withServer(context.epochAcked, event.from),
                  standings: ({ context, event }) => standingsAfter(context, event),
                }),
              },
              // Acks that do not count: those of observers, of servers that had accepted this epoch
              // before, and of servers that may have forgotten it.
              { actions: recordStanding },
            ],
          },
        },
      },
    },

    // The leader's history may end with txns that were never committed. Clients may see them only
    // once a quorum has stored them, because the next leader could otherwise truncate them.
    synchronization: {
      description:
        "Zab phase 2: waiting until a quorum, with this server, " +
        "has stored the epoch and its initial history, which is the leader's.",
      tags: ["epochAnnounced", "epochAccepted"],
      meta: inZab("steps ℓ.2.1 and ℓ.2.2", "Leader.waitForNewLeaderAck", "enterEpoch"),
      entry: [
        { type: "currentEpoch.write", params: ({ context }) => ({ epoch: context.newEpoch }) },
        { type: "learners.synchronize", params: ({ context }) => ({ epoch: context.newEpoch }) },
      ],
      always: {
        guard: "quorumStoredHistory",
        target: "broadcast",
        meta: implementing("establish", "deliver"),
      },
      after: { initLimit: toSettling },
      on: {
        CURRENT_EPOCH_WRITTEN: {
          guard: "currentEpochIsNewEpoch",
          actions: assign({ currentEpoch: ({ event }) => event.epoch }),
        },
        NEWLEADER_ACKED: {
          actions: assign({
            synced: ({ context, event }) =>
              event.voter ? withServer(context.synced, event.from) : context.synced,
          }),
        },
        // Sent by learners that are already synchronized and wait for UPTODATE.
        LEARNER_PING: {},
      },
    },

    broadcast: {
      description:
        "Zab phase 3: the leader is established. " +
        "It orders writes and commits them once a quorum has logged them.",
      tags: ["epochAnnounced", "epochAccepted", "established", "serving"],
      meta: inZab(
        "steps ℓ.3.1 and ℓ.3.2",
        "Leader.propose, Leader.processAck",
        "append",
        "track",
        "acceptEpoch",
      ),
      entry: { type: "broadcast.open", params: ({ context }) => ({ epoch: context.newEpoch }) },
      exit: {
        type: "broadcast.close",
        params: ({ event }) => ({ followed: VOLUNTARY_ENDINGS.includes(event.type) }),
      },
      on: {
        // These three count an ack, and then commit each txn for which the guard holds.
        ACK: hot("leader.ack", {
          checksGuard: "quorumHasLogged",
          implements: ["commit", "deliver"],
        }),
        LOG_APPENDED: hot("leader.appended", {
          checksGuard: "quorumHasLogged",
          implements: ["ack", "commit", "deliver"],
        }),
        LEARNER_CAUGHT_UP: hot("leader.caughtUp", {
          checksGuard: "quorumHasLogged",
          implements: ["commit", "deliver"],
        }),

        REQUEST: hot("leader.request", { implements: ["propose"] }),
        LEARNER_PING: hot("leader.ping", { implements: ["touch"] }),
        LEARNER_REVALIDATE: hot("leader.revalidate"),

        TREE_DIFFERS: treeDiffers,
        // The leader accepts that server's epoch itself, so that the next epoch is a later one.
        EPOCH_OVERTAKEN: {
          target: toSettling,
          description:
            "A server cannot join until there is an epoch after the one that it has accepted.",
          actions: { type: "acceptedEpoch.write", params: ({ event }) => ({ epoch: event.epoch }) },
        },
        COUNTER_EXHAUSTED: {
          target: toSettling,
          description: "All 32-bit counters of this epoch are used up, so a new epoch is needed.",
        },
        LEADERSHIP_TRANSFERRED: {
          target: toSettling,
          description:
            "An operator wants another leader, or this server is stopped, " +
            "and the successor is ready.",
        },
      },
    },
  },
});
