/**
 * The states `following` and `observing` of the peer chart (peer.machine.ts): a *learner* with one
 * leader. Followers and observers differ only in their first packet and in what the leader sends
 * them, so the same functions build the states of both.
 *
 * 1. Discovery: the learner connects, and promises to follow no epoch older than the leader's.
 * 2. Synchronization: the learner stores the leader's history. The leader sends the missing txns
 *    (DIFF), has it remove txns first (TRUNC), or sends its whole tree (SNAP).
 * 3. Broadcast: the learner applies new txns, and serves clients.
 *
 * Every step between two disk writes is a separate state, in the order that protects committed txns
 * from a crash: txns durable, then currentEpoch, then the ack (ZOOKEEPER-3911, -4643, -4646,
 * -4685).
 *
 * `hot` passes a frequent event to the named handler; `inZab` and `implementing` refer to the paper
 * and to the proof. Sources: Learner.java, Follower.java, Observer.java.
 */
import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { hot } from "../chart-actions.ts";
import { inZab } from "../origin.ts";
import { type LearnerKind, NO_ZXID, type Zxid } from "../vocabulary.ts";
import {
  comparisonIn,
  EPOCH_ALREADY_ACCEPTED,
  type PeerContext,
  type PeerEvent,
  peerSetup,
  reportedZxid,
  treeDiffers,
} from "./setup.ts";

/** Ends the role. The server waits for its disk, and then starts a new election. */
const toSettling = "#peer.settling";

/** The zxid of the event that has led to a state. (Entry actions do not know the event's type.) */
const zxidOf = (event: PeerEvent): Zxid => ("zxid" in event ? event.zxid : NO_ZXID);

/** The transitions for NEWLEADER, with which the leader says that it has sent its whole history. */
const onNewLeader = <Target extends string>(target: Target) =>
  [
    { guard: "namesAcceptedEpoch", target },
    {
      target: toSettling,
      description: "The epoch differs from the accepted one, so this leader cannot be trusted.",
    },
  ] as const;

/** The transitions for a TRUNC or SNAP that would cost a write (spec/ensemble/histories.ts). */
const refusals = [
  {
    guard: "establishedLeaderLacksWrites",
    target: "#peer.refusing",
    description: "A quorum serves without writes that this server knows were acknowledged.",
    actions: {
      type: "history.keep",
      params: ({ event }: { event: PeerEvent }) => ({ comparison: comparisonIn(event)! }),
    },
  },
  {
    guard: "leaderLacksWrites",
    target: toSettling,
    description:
      "The leader has no quorum yet, and may be the one whose files are wrong. " +
      "This server keeps its writes, and helps to elect another one.",
    actions: {
      type: "leader.avoid",
      params: ({ context, event }: { context: PeerContext; event: PeerEvent }) => ({
        leader: context.leader!,
        comparison: comparisonIn(event)!,
      }),
    },
  },
] as const;

/** Zab phase 1. `info` is the packet with which the learner introduces itself. */
function discovery(info: "FOLLOWERINFO" | "OBSERVERINFO") {
  const toSynchronization =
    info === "FOLLOWERINFO" ? "#peer.following.synchronization" : "#peer.observing.synchronization";

  return peerSetup.createStateConfig({
    description:
      "Zab phase 1: agree with the leader on a new epoch, larger than any accepted before.",
    meta: inZab("steps f.1.1 and f.1.2", "Learner.registerWithLeader"),
    initial: "connecting",
    states: {
      connecting: {
        description: "Connecting to the leader's quorum port. The leader may not listen yet.",
        tags: ["unconnected", "dialing", "unanswered"],
        meta: inZab("step f.1.1", "Learner.connectToLeader"),
        entry: {
          type: "leader.connect",
          params: ({ context }) => ({ leader: context.leader ?? context.self }),
        },
        on: {
          LEADER_CONNECTED: {
            meta: info === "FOLLOWERINFO" ? implementing("connect") : {},
            target: "awaitingLeaderInfo",
            actions: {
              type: "packet.send",
              params: ({ context }) => ({ packet: info, epoch: context.acceptedEpoch }),
            },
          },
          LEADER_CONNECT_FAILED: [
            {
              guard: "mayReconnect",
              target: "retrying",
              actions: assign({ connectAttempts: ({ context }) => context.connectAttempts + 1 }),
            },
            { target: toSettling },
          ],
        },
      },

      retrying: {
        description: "A short delay before the next attempt.",
        tags: ["unconnected", "unanswered"],
        after: { connectRetry: "connecting" },
      },

      awaitingLeaderInfo: {
        description: "The leader waits for a quorum before it sends the new epoch.",
        tags: "unanswered",
        meta: inZab("step f.1.2", "Learner.registerWithLeader", "reportZxid", "askForTree"),
        on: {
          LEADERINFO: [
            {
              guard: "epochAboveAccepted",
              target: "persistingAcceptedEpoch",
              actions: assign({
                newEpoch: ({ event }) => event.epoch,
                trustsLeader: ({ context, event }) => context.trustsLeader || event.checksWitnesses,
              }),
            },
            // The server has accepted this epoch before. Usually it has only lost its link, but the
            // promise may have gone to another leader that chose the same epoch. So the server
            // joins, and tells the leader not to count its promise.
            {
              guard: "epochEqualsAccepted",
              target: toSynchronization,
              actions: [
                assign({ newEpoch: ({ event }) => event.epoch }),
                {
                  type: "packet.send",
                  params: ({ context }) => ({
                    packet: "ACKEPOCH",
                    epoch: EPOCH_ALREADY_ACCEPTED,
                    zxid: reportedZxid(context),
                  }),
                },
              ],
            },
            {
              target: toSettling,
              description:
                "The epoch is smaller than the accepted one, so this leader is outdated.",
            },
          ],
        },
      },

      // A promise that a crash could erase would let the server help an older leader afterwards.
      persistingAcceptedEpoch: {
        description:
          "The accepted epoch must be on disk before it is acknowledged. " +
          "From then on, leaders of smaller epochs are rejected.",
        meta: inZab("step f.1.2", "Learner.registerWithLeader", "acceptEpoch"),
        entry: {
          type: "acceptedEpoch.write",
          params: ({ context }) => ({ epoch: context.newEpoch }),
        },
        on: {
          ACCEPTED_EPOCH_WRITTEN: {
            guard: "acceptedEpochIsNewEpoch",
            meta: info === "FOLLOWERINFO" ? implementing("promise") : {},
            target: toSynchronization,
            actions: [
              assign({ acceptedEpoch: ({ event }) => event.epoch }),
              {
                type: "packet.send",
                params: ({ context }) => ({
                  packet: "ACKEPOCH",
                  epoch: context.trustsLeader ? context.currentEpoch : EPOCH_ALREADY_ACCEPTED,
                  zxid: reportedZxid(context),
                }),
              },
            ],
          },
        },
      },
    },
  });
}

/** Zab phase 2. */
function synchronization(kind: LearnerKind) {
  const toBroadcast =
    kind === "participant" ? "#peer.following.broadcast" : "#peer.observing.broadcast";

  // The leader does not wait for this server's disk. It goes on sending txns, those of its history
  // and then new ones, and every state must buffer them.
  const bufferTxns =
    kind === "participant"
      ? ({
          PROPOSAL: hot("history.proposal"),
          COMMIT: hot("history.commit"),
        } as const)
      : ({
          PROPOSAL: hot("history.proposal"),
          COMMIT: hot("history.commit"),
          INFORM: hot("history.inform"),
        } as const);

  return peerSetup.createStateConfig({
    description: "Zab phase 2: store the leader's committed history before acknowledging it.",
    meta: inZab("step f.2.1", "Learner.syncWithLeader"),
    initial: "awaitingPlan",
    on: {
      // The leader sends pings as soon as the link is registered; they are answered in the
      // broadcast phase.
      PING: {},
    },
    states: {
      awaitingPlan: {
        description:
          "The leader compares the histories and announces how it will synchronize this server.",
        on: {
          DIFF: {
            target: "receivingHistory",
            actions: {
              type: "history.open",
              params: ({ context }) => ({ after: context.lastZxid }),
            },
          },
          TRUNC: [...refusals, { target: "truncating" }],
          SNAP: [...refusals, { target: "receivingSnapshot" }],
        },
      },

      truncating: {
        description:
          "Removing txns that the leader does not have. " +
          "The tree is loaded again from the remaining txns.",
        meta: implementing("truncate"),
        entry: [
          peerSetup.assign({ treeInDoubt: true }),
          { type: "log.truncate", params: ({ event }) => ({ zxid: zxidOf(event) }) },
          // Packets that follow the TRUNC arrive while the disk is busy.
          { type: "history.open", params: ({ event }) => ({ after: zxidOf(event) }) },
        ],
        on: {
          ...bufferTxns,
          LOG_TRUNCATED: {
            target: "receivingHistory",
            actions: assign({
              lastZxid: ({ event }) => event.lastZxid,
              currentEpoch: ({ event }) => event.currentEpoch,
              treeInDoubt: false,
            }),
          },
          NEWLEADER: onNewLeader("truncatingThenLogging"),
        },
      },

      truncatingThenLogging: {
        description:
          "The whole history has arrived before the truncation is complete. " +
          "It is logged afterwards.",
        on: {
          ...bufferTxns,
          LOG_TRUNCATED: {
            target: "loggingHistory",
            actions: assign({
              lastZxid: ({ event }) => event.lastZxid,
              currentEpoch: ({ event }) => event.currentEpoch,
              treeInDoubt: false,
            }),
          },
        },
      },

      receivingSnapshot: {
        description:
          "The leader sends its whole tree. " +
          "From the first byte on, the tree in memory is incomplete.",
        entry: [
          peerSetup.assign({ treeInDoubt: true }),
          { type: "snapshot.receive", params: ({ event }) => ({ zxid: zxidOf(event) }) },
        ],
        on: {
          SNAPSHOT_RECEIVED: {
            target: "persistingSnapshot",
          },
        },
      },

      // Otherwise a crash would leave the old snapshot and a log with a gap after it.
      persistingSnapshot: {
        description:
          "The received tree must be on disk before later txns are logged (ZOOKEEPER-3642).",
        meta: implementing("truncate", "installSnapshot"),
        entry: [
          { type: "history.open", params: ({ event }) => ({ after: zxidOf(event) }) },
          { type: "snapshot.take", params: ({ event }) => ({ zxid: zxidOf(event) }) },
        ],
        on: {
          ...bufferTxns,
          SNAPSHOT_TAKEN: {
            target: "receivingHistory",
            actions: assign({ lastZxid: ({ event }) => event.zxid, treeInDoubt: false }),
          },
          NEWLEADER: onNewLeader("persistingSnapshotThenLogging"),
        },
      },

      persistingSnapshotThenLogging: {
        description:
          "The whole history has arrived before the snapshot is on disk. It is logged afterwards.",
        on: {
          ...bufferTxns,
          SNAPSHOT_TAKEN: {
            target: "loggingHistory",
            actions: assign({ lastZxid: ({ event }) => event.zxid, treeInDoubt: false }),
          },
        },
      },

      receivingHistory: {
        description: "Missing committed txns are buffered until the leader has sent all of them.",
        on: {
          ...bufferTxns,
          NEWLEADER: onNewLeader("loggingHistory"),
        },
      },

      loggingHistory: {
        description:
          "Committed txns are logged, synced and applied to the tree. " +
          "Uncommitted ones wait (ZOOKEEPER-4394).",
        meta: implementing("append"),
        entry: "history.log",
        on: {
          ...bufferTxns,
          LOG_APPENDED: hot("history.appended"),
          HISTORY_LOGGED: "persistingCurrentEpoch",
        },
      },

      // Votes compare currentEpoch first. A server that crashed with the new epoch but without its
      // history could be elected, and would make the others truncate committed txns.
      persistingCurrentEpoch: {
        description:
          "With this epoch on disk, the server may win an election, " +
          "so its history had to be stored first.",
        meta: implementing("enterEpoch"),
        entry: {
          type: "currentEpoch.write",
          params: ({ context }) => ({ epoch: context.newEpoch }),
        },
        on: {
          ...bufferTxns,
          CURRENT_EPOCH_WRITTEN: {
            guard: "currentEpochIsNewEpoch",
            meta: kind === "participant" ? implementing("ackNewLeader") : {},
            target: "awaitingUpToDate",
            actions: [
              assign({ currentEpoch: ({ event }) => event.epoch }),
              {
                type: "packet.send",
                params: ({ context }) => ({ packet: "ACK", epoch: context.newEpoch }),
              },
            ],
          },
        },
      },

      awaitingUpToDate: {
        description:
          "The history is acknowledged and the leader waits for a quorum. " +
          "Proposals are buffered, not logged.",
        meta: inZab("step f.2.2", "Learner.syncWithLeader"),
        on: {
          ...bufferTxns,
          UPTODATE: {
            target: toBroadcast,
            meta: implementing("deliver"),
            // The second ack of NEWLEADER, which the leader expects and ignores.
            actions: {
              type: "packet.send",
              params: ({ context }) => ({ packet: "ACK", epoch: context.newEpoch }),
            },
          },
        },
      },
    },
  });
}

/** Zab phase 3. */
function broadcast(kind: LearnerKind) {
  // An observer takes no part in the commit, so it is sent each txn once, when it is committed.
  const receiveTxns =
    kind === "participant"
      ? ({
          PROPOSAL: hot("learner.proposal"),
          COMMIT: hot("learner.commit", { implements: ["deliver"] }),
        } as const)
      : ({ INFORM: hot("learner.inform", { implements: ["deliver"] }) } as const);

  return peerSetup.createStateConfig({
    description:
      kind === "participant"
        ? "Zab phase 3: clients are served. Proposals are logged and acked, commits are applied."
        : "Zab phase 3: clients are served. Committed txns are applied in order.",
    meta: inZab(
      "steps f.3.2 and f.3.3",
      "Follower.processPacket, Observer.processPacket",
      "append",
    ),
    tags: ["established", "serving"],
    entry: { type: "learner.open", params: ({ context }) => ({ epoch: context.newEpoch }) },
    exit: "learner.close",
    on: {
      ...receiveTxns,
      LOG_APPENDED: hot("learner.appended", { implements: ["ack"] }),
      PING: hot("learner.ping", { implements: ["follow"] }),
      SYNC: hot("learner.sync"),
      REVALIDATE: hot("learner.revalidate"),
      TREE_DIFFERS: treeDiffers,
    },
  });
}

/** The transitions that apply in every phase of a learner, unless a state has its own. */
const inEveryPhase = {
  LEADER_LOST: { target: toSettling },
  // Late answers of the disk to an earlier attempt.
  LOG_APPENDED: {},
  ACCEPTED_EPOCH_WRITTEN: {},
  CURRENT_EPOCH_WRITTEN: {},
} as const;

export const following = peerSetup.createStateConfig({
  description: "This server follows the elected leader.",
  meta: inZab("the follower's steps", "Follower.followLeader"),
  tags: "hasRole",
  initial: "discovery",
  exit: "leader.disconnect",
  on: inEveryPhase,
  states: {
    discovery: discovery("FOLLOWERINFO"),
    synchronization: synchronization("participant"),
    broadcast: broadcast("participant"),
  },
});

export const observing = peerSetup.createStateConfig({
  description: "This server has no vote. It serves reads and forwards writes.",
  meta: { origin: "Not in the Zab paper; Observer.observeLeader" },
  tags: "hasRole",
  initial: "discovery",
  exit: "leader.disconnect",
  on: inEveryPhase,
  states: {
    discovery: discovery("OBSERVERINFO"),
    synchronization: synchronization("observer"),
    broadcast: broadcast("observer"),
  },
});
