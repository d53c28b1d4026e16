/**
 * A leader in one epoch: discovery, synchronization, broadcast (Zab phases 1 to 3 on the leader's
 * side; Leader.java). The states of each single learner are in
 * `ensemble/learner-handler.machine.ts`, which reports its facts here.
 */

import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { hot } from "../chart-actions.ts";
import { inZab } from "../origin.ts";
import type { Epoch } from "../vocabulary.ts";
import { including, peerSetup, treeDiffers } from "./setup.ts";

const toSettling = "#peer.settling";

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
    LISTEN_FAILED: toSettling,
    // The promise of a learner that has left remains valid, because it is on its disk.
    LEARNER_LEFT: {},
    // The handlers of learners that join later already know the epoch.
    LEARNER_JOINED: {},
    EPOCH_ACKED: {},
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
      states: {
        awaitingFollowers: {
          description:
            "Waiting until a quorum has sent its accepted epochs. " +
            "The new epoch is larger than all of them.",
          meta: inZab("step ℓ.1.1", "Leader.getEpochToPropose"),
          always: [
            { guard: "epochsExhausted", target: "#peer.failed" },
            { guard: "quorumJoined", target: "awaitingEpochAcks" },
          ],
          on: {
            LEARNER_JOINED: {
              actions: assign({
                joined: ({ context, event }) =>
                  event.voter ? including(context.joined, event.from) : context.joined,
                // Larger than any epoch that a server has accepted, including observers.
                newEpoch: ({ context, event }) =>
                  Math.max(context.newEpoch, event.acceptedEpoch + 1) as Epoch,
              }),
            },
          },
        },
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
            meta: implementing("lead"),
          },
          on: {
            ACCEPTED_EPOCH_WRITTEN: {
              guard: "wantedAccepted",
              actions: assign({ acceptedEpoch: ({ event }) => event.epoch }),
            },
            EPOCH_ACKED: [
              {
                guard: "moreRecent",
                target: toSettling,
                description:
                  "A follower has a more recent history and must lead, so a new election starts.",
              },
              {
                guard: "countsForEpoch",
                actions: assign({
                  epochAcked: ({ context, event }) => including(context.epochAcked, event.from),
                }),
              },
              // Acks that do not count: those of observers, of servers that had accepted this epoch
              // before, and of servers that may have forgotten it.
              {},
            ],
          },
        },
      },
    },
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
        guard: "quorumSynced",
        target: "broadcast",
        meta: implementing("establish", "deliver"),
      },
      after: { initLimit: toSettling },
      on: {
        CURRENT_EPOCH_WRITTEN: {
          guard: "wantedCurrent",
          actions: assign({ currentEpoch: ({ event }) => event.epoch }),
        },
        NEWLEADER_ACKED: {
          actions: assign({
            synced: ({ context, event }) =>
              event.voter ? including(context.synced, event.from) : context.synced,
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
        params: ({ event }) => ({
          followed: ["COUNTER_EXHAUSTED", "EPOCH_OVERTAKEN", "LEADERSHIP_TRANSFERRED"].includes(
            event.type,
          ),
        }),
      },
      on: {
        ACK: hot("leader.ack", "commit", "deliver"),
        REQUEST: hot("leader.request", "propose"),
        LEARNER_PING: hot("leader.ping", "touch"),
        LEARNER_REVALIDATE: hot("leader.revalidate"),
        LEARNER_CAUGHT_UP: hot("leader.caughtUp", "commit", "deliver"),
        LOG_APPENDED: hot("leader.appended", "ack", "commit", "deliver"),
        TREE_DIFFERS: treeDiffers,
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
