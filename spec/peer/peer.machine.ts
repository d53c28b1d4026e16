/**
 * The life of a server in an ensemble. It recovers its data, looks for a leader, and then leads,
 * follows or observes. When that *role* ends, the server looks for a leader again. The states of
 * the roles, with Zab's three phases, are in leading.states.ts and learner.states.ts.
 *
 * The chart does no I/O. An action such as "storage.recover" is an effect that
 * src/server/replication/peer.ts performs, and its result comes back as an event. A transition
 * written `hot(...)` passes a frequent event to the named handler and changes no state; one written
 * `{}` ignores its event. `implementing(...)` names steps of the proved protocol (spec/proof).
 *
 * Difference from Apache ZooKeeper: after a role has ended, the server waits until all disk writes
 * are complete (`settling`) and votes with exactly what its log contains, so that memory and disk
 * never differ in a vote (ZOOKEEPER-2845, -4712, -5094). If its roles keep ending as soon as they
 * begin, it also waits a moment before each election (`backingOff`).
 *
 * Sources: "Zab: High-performance broadcast for primary-backup systems" (DSN 2011);
 * QuorumPeer.java. Diagram: docs/charts/peer.svg.
 */

import { assign } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { type HotIn, hot } from "../chart-actions.ts";
import { type StateOf, statesOf } from "../chart-states.ts";
import { leading } from "./leading.states.ts";
import { following, observing } from "./learner.states.ts";
import {
  briefRolesAfter,
  forgetRole,
  initialContext,
  type PeerEvent,
  peerSetup,
  reportedZxid,
} from "./setup.ts";

/** Copies into the context what recovery has found on disk. */
const takeRecovered = peerSetup.assign(({ event }) => {
  if (event.type !== "RECOVERED") return {};

  const { lastZxid, acceptedEpoch, currentEpoch, damaged = false } = event;
  return { lastZxid, acceptedEpoch, currentEpoch, damaged, treeInDoubt: false };
});

/** Copies into the context where the log ends after a role. */
const takeSettled = peerSetup.assign(({ event }) =>
  event.type === "SETTLED" ? { lastZxid: event.lastZxid } : {},
);

const countBriefRoles = peerSetup.assign({
  briefRoles: ({ context, event }) => briefRolesAfter(context, event),
});

const rootState = peerSetup.createStateConfig({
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
          { guard: "isStandalone", target: "standalone", actions: takeRecovered },
          { guard: "mustBackOff", target: "backingOff", actions: takeRecovered },
          { target: "looking", actions: takeRecovered },
        ],
        STANDALONE_REFUSED: {
          target: "refusing",
          description: "Alone, this server may lack writes that its ensemble has acknowledged.",
          actions: {
            type: "server.exit",
            params: ({ event }) => ({ code: 1, reason: `OTHER_ENSEMBLE: ${event.message}` }),
          },
        },
        // The connection of the ended role may still report events.
        LEADER_LOST: {},
        LEARNER_LEFT: {},
      },
    },

    // The files are set aside only once the other servers have elected a leader. Until then they
    // may be the last copy of the data.
    repairing: {
      description:
        "The corrupt files are set aside. " +
        "The server then joins without a vote, and gets the leader's tree.",
      entry: "storage.repair",
      on: {
        RECOVERED: { target: "looking", actions: takeRecovered },
        // The election can be undone while the repair runs.
        LEADER_LOST: {},
      },
    },

    standalone: {
      description: "The only server: a txn is committed as soon as it is in its log.",
      tags: "serving",
      entry: "standalone.open",
      exit: "standalone.close",
      on: {
        LOG_APPENDED: hot("standalone.appended", { checksGuard: "quorumHasLogged" }),
        COUNTER_EXHAUSTED: { target: "failed", description: "The last epoch has no zxids left." },
      },
    },

    looking: {
      description: "LOOKING: fast leader election is running (see the election chart).",
      meta: implementing("leave", "raiseAlarm", "withdrawAlarm", "hearWitnesses"),
      entry: [
        forgetRole,
        {
          type: "election.start",
          params: ({ context }) => ({
            zxid: reportedZxid(context),
            currentEpoch: context.currentEpoch,
          }),
        },
      ],
      // Clients may read the tree during the election, and must not see txns that the next leader
      // may truncate. So logged but uncommitted txns are applied only when the election is over.
      exit: "uncommitted.apply",
      initial: "voting",
      on: {
        ELECTED: [
          {
            guard: "filesAreDamaged",
            target: "repairing",
            description: "A quorum of other servers has a leader.",
          },
          {
            guard: "electedSelf",
            target: "leading",
            actions: assign({
              leader: ({ event }) => event.leader,
              pastVoters: ({ event }) => event.pastVoters,
              standings: ({ event }) => ({ [event.leader]: event.standing }),
            }),
          },
          {
            guard: "isObserver",
            target: "observing",
            actions: assign({ leader: ({ event }) => event.leader }),
          },
          {
            target: "following",
            actions: assign({
              leader: ({ event }) => event.leader,
              trustsLeader: ({ event }) => !event.doubtsLeader,
            }),
          },
        ],
        // The connections of the ended role may still report events.
        LEADER_LOST: {},
        LEARNER_LEFT: {},
      },
      states: {
        voting: {
          description:
            "The servers exchange votes. " +
            "Clients that have stayed connected go on reading for a while; their writes wait.",
          on: { LEADER_MISSED: { target: "readOnly", meta: implementing("deliver") } },
        },

        readOnly: {
          description:
            "There is still no leader. Clients that allow read-only mode can read the last " +
            "committed state (readonlymode.enabled).",
          tags: "readOnly",
          entry: "readOnly.open",
          exit: "readOnly.close",
        },
      },
    },

    leading,
    following,
    observing,

    // A write that is still under way would change the history after the server has voted with it.
    settling: {
      description: "The role has ended. Waiting until all disk writes are complete.",
      entry: "role.settle",
      on: {
        SETTLED: [
          {
            guard: "treeMayDifferFromDisk",
            target: "recovering",
            description:
              "Synchronization was interrupted, or the tree is wrong, so the disk is read again.",
            actions: countBriefRoles,
          },
          {
            guard: "mustBackOff",
            target: "backingOff",
            actions: [takeSettled, countBriefRoles],
          },
          { target: "looking", actions: [takeSettled, countBriefRoles] },
        ],
        // The disk and the closing links still report on the ended role. Writes that complete now
        // change what is on disk, so the context records them.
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

    // An election takes a millisecond if the others have a leader. A cause that ends every role,
    // such as a wrong address, would otherwise keep this server and its peers busy with elections.
    backingOff: {
      description:
        "Several roles in a row have ended as soon as they began, or the quorum port is in use. " +
        "Waiting before the next election.",
      after: { backoff: "looking" },
      on: {
        // The connections of the ended role may still report events.
        LEADER_LOST: {},
        LEARNER_LEFT: {},
      },
    },

    refusing: {
      type: "final",
      description:
        "The disk works, but going on could lose acknowledged writes. " +
        "The server exits with its files unchanged, and its operator decides.",
    },

    failed: {
      type: "final",
      description:
        "Storage has failed or all epochs are used up. " +
        "The server exits, and an operator must restart it.",
      entry: {
        type: "server.exit",
        params: ({ event }) => ({ code: 1, reason: reasonOfFailure(event) }),
      },
    },
  },
});

function reasonOfFailure(event: PeerEvent): string {
  if (event.type === "STORAGE_FAILED") return `${event.code}: ${event.message}`;
  return event.type === "COUNTER_EXHAUSTED" ? ZXIDS_EXHAUSTED : EPOCHS_EXHAUSTED;
}

/** No standalone server lives long enough to use up all zxids, so the cause is in its files. */
const ZXIDS_EXHAUSTED =
  "EOVERFLOW: the data files end at the highest possible zxid, so this server cannot write. " +
  "Copy the znodes to a new server with: zoetrope restore DATA_DIR --into HOST:PORT";

/**
 * The reason for the exit when there is no epoch left. That happens after two million elections, or
 * if an unknown process has sent such an epoch; tree and log are intact in both cases.
 */
const EPOCHS_EXHAUSTED =
  "a server of this ensemble has accepted the last possible epoch, " +
  "so no new leader can be established. No data is lost. Stop " +
  "all servers, put the number in the first line of each server's version-2/currentEpoch into " +
  "its version-2/acceptedEpoch, remove acceptedEpoch.copy, and start them again.";

export const peerMachine = peerSetup.createMachine({
  id: "peer",
  context: ({ input }) => initialContext(input),
  ...rootState,
});

/** The dotted path of a state, such as "leading.broadcast". */
export type PeerStateName = StateOf<typeof peerMachine>;

/** Answers `matches` and `hasTag` for a state that was recorded as text, as in a trace. */
export const peerStates = statesOf(peerMachine);

/** Hot events of the chart, with the names of their handlers. */
export type PeerHot = HotIn<typeof rootState>;
