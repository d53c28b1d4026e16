/**
 * The life of a server in an ensemble: LOOKING, then LEADING, FOLLOWING or OBSERVING, and back.
 * Sources: "Zab: High-performance broadcast for primary-backup systems" (DSN'11); QuorumPeer.java.
 * Diagram: peer.
 *
 * Difference from Apache ZooKeeper: after a role has ended, the server waits until all disk writes
 * are complete (`settling`) and votes with exactly what its log contains, so that memory and disk
 * never differ in a vote (ZOOKEEPER-2845, -4712, -5094). Txns that are logged but not committed are
 * applied to the tree only when the next role begins. Until then clients may read the tree, and
 * must not see txns that a later leader may truncate.
 */

import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { type HotIn, hot } from "../chart-actions.ts";
import { type StateOf, statesOf } from "../chart-states.ts";
import { leading } from "./leading.states.ts";
import { following, observing } from "./learner.states.ts";
import { forgetRole, initialContext, peerSetup, standing } from "./setup.ts";

const takeRecovered = peerSetup.assign(({ event }) => {
  if (event.type !== "RECOVERED") return {};
  const { lastZxid, acceptedEpoch, currentEpoch, damaged = false } = event;
  return { lastZxid, acceptedEpoch, currentEpoch, damaged, treeInDoubt: false };
});

const life = peerSetup.createStateConfig({
  initial: "recovering",
  on: {
    STORAGE_FAILED: {
      target: ".failed",
      description: "A server that cannot store its data must not serve clients.",
    },
    MEMBERSHIP_CHANGED: {
      actions: assign({ quorum: ({ event }) => event.quorum, kind: ({ event }) => event.kind }),
    },
  },
  states: {
    recovering: {
      description: "Loading the newest snapshot and replaying the log.",
      entry: "storage.recover",
      on: {
        RECOVERED: [
          { guard: "standalone", target: "standalone", actions: takeRecovered },
          { target: "looking", actions: takeRecovered },
        ],
        // The connection of the ended role may still report events.
        LEADER_LOST: {},
        LEARNER_LEFT: {},
      },
    },
    repairing: {
      description:
        "The damaged files are set aside. " +
        "The server then joins without a vote, and gets the leader's tree.",
      entry: "storage.repair",
      on: {
        RECOVERED: { target: "looking", actions: takeRecovered },
        // The election may be undone meanwhile.
        LEADER_LOST: {},
      },
    },
    standalone: {
      description: "The only server: a txn is committed as soon as it is in its log.",
      tags: "serving",
      entry: "standalone.open",
      exit: "standalone.close",
      on: {
        LOG_APPENDED: hot("standalone.appended"),
      },
    },
    looking: {
      description: "LOOKING: fast leader election is running (see the election chart).",
      meta: implementing("leave"),
      entry: [
        forgetRole,
        {
          type: "election.start",
          params: ({ context }) => ({
            zxid: standing(context),
            currentEpoch: context.currentEpoch,
          }),
        },
      ],
      exit: "uncommitted.apply",
      initial: "voting",
      on: {
        ELECTED: [
          {
            guard: "damaged",
            target: "repairing",
            description: "A quorum of other servers has a leader.",
          },
          {
            guard: "electedSelf",
            target: "leading",
            actions: assign({ leader: ({ event }) => event.leader }),
          },
          {
            guard: "observer",
            target: "observing",
            actions: assign({ leader: ({ event }) => event.leader }),
          },
          { target: "following", actions: assign({ leader: ({ event }) => event.leader }) },
        ],
        LEADER_LOST: {},
        LEARNER_LEFT: {},
      },
      states: {
        voting: {
          description: "The servers exchange votes; no client is served.",
          on: { LEADER_MISSED: { target: "readOnly", meta: implementing("deliver") } },
        },
        readOnly: {
          description:
            "There is still no leader. Clients that allow read-only mode can read the last " +
            "committed state (readonlymode.enabled).",
          entry: "readOnly.open",
          exit: "readOnly.close",
        },
      },
    },
    leading,
    following,
    observing,
    settling: {
      description: "The role has ended. Waiting until all disk writes are complete.",
      entry: "role.settle",
      on: {
        SETTLED: [
          {
            guard: "treeInDoubt",
            target: "recovering",
            description:
              "Synchronization was interrupted, or the tree is wrong, so the disk is read again.",
          },
          { target: "looking", actions: assign({ lastZxid: ({ event }) => event.lastZxid }) },
        ],
        // Late reports of the disk or of a closing link about the ended role.
        LOG_APPENDED: {},
        ACCEPTED_EPOCH_WRITTEN: { actions: assign({ acceptedEpoch: ({ event }) => event.epoch }) },
        CURRENT_EPOCH_WRITTEN: { actions: assign({ currentEpoch: ({ event }) => event.epoch }) },
        LOG_TRUNCATED: {
          actions: assign({
            lastZxid: ({ event }) => event.lastZxid,
            currentEpoch: ({ event }) => event.currentEpoch,
            treeInDoubt: false,
          }),
        },
        SNAPSHOT_TAKEN: {},
        SNAPSHOT_RECEIVED: {},
        LEADER_LOST: {},
        LEARNER_LEFT: {},
        QUORUM_LOST: {},
      },
    },
    failed: {
      type: "final",
      description:
        "Storage has failed or all epochs are used up. " +
        "The server exits, and an operator must restart it.",
      entry: {
        type: "server.exit",
        params: ({ event }) => ({
          code: 1,
          reason:
            event.type === "STORAGE_FAILED" ? `${event.code}: ${event.message}` : EPOCHS_EXHAUSTED,
        }),
      },
    },
  },
});

/**
 * Happens after two million elections, or if an unknown process sent such an epoch; tree and log
 * are intact in both cases.
 */
const EPOCHS_EXHAUSTED =
  "a server of this ensemble has accepted the last possible epoch, " +
  "so no new leader can be established. No data is lost. Stop " +
  "all servers, put the number in the first line of each server's version-2/currentEpoch into " +
  "its version-2/acceptedEpoch, remove acceptedEpoch.copy, and start them again.";

export const peerMachine = peerSetup.createMachine({
  id: "peer",
  context: ({ input }) => initialContext(input),
  ...life,
});

export type PeerStateName = StateOf<typeof peerMachine>;
export const peerStates = statesOf(peerMachine);

/** Hot events of the chart, with the names of their handlers. */
export type PeerHot = HotIn<typeof life>;
