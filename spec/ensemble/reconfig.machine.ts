/**
 * A server's part in a *reconfig*: a change of the ensemble's members while it runs
 * (`reconfigEnabled`).
 *
 * A reconfig is a txn. From its proposal until it is applied, every decision needs a quorum of the
 * old and of the new configuration (the state `joint`), so that the two can never decide
 * independently. Afterwards a server may find that its *role* (leader, follower or observer) no
 * longer fits the configuration, and ends that role.
 *
 * The peer chart opens and ends the roles; its progress arrives here as LOADED, ESTABLISHED and
 * ROLE_ENDED. Sources: "Dynamic Reconfiguration of Primary/Backup Clusters" (ATC 2012);
 * Leader.java, QuorumPeer.processReconfig. Diagram: docs/charts/reconfig.svg.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import { isVoter, type QuorumConfig } from "../quorum.ts";
import type { LearnerKind, ServerId } from "../vocabulary.ts";

/**
 * A removed leader waits this long before it steps down, so that its learners hear of the change.
 */
const STEP_DOWN_MS = 20;

interface ReconfigContext {
  readonly self: ServerId;

  /** In `joint`, the new configuration, of which a quorum is needed too; otherwise null. */
  readonly next: QuorumConfig | null;
}

export type ReconfigEvent =
  /** A leader is about to make a txn: WRITE for any request, RECONFIG for a reconfig. */
  | { readonly type: "WRITE" | "RECONFIG" }
  /** This leader has proposed a reconfig that leads to the configuration `next`. */
  | { readonly type: "PROPOSED"; readonly next: QuorumConfig }
  /**
   * LOADED: the history was read from disk. ROLE_ENDED: a role has ended. `next` is the
   * configuration of a reconfig that this server has logged but not applied, if there is one.
   */
  | { readonly type: "LOADED" | "ROLE_ENDED"; readonly next: QuorumConfig | null }
  /** APPLIED: a reconfig was applied to the tree. ESTABLISHED: the role begins to serve. */
  | {
      readonly type: "APPLIED" | "ESTABLISHED";
      readonly role: "leader" | "follower" | "observer";
      /**
       * How the current configuration lists this server; null if it does not. At ESTABLISHED, the
       * leader's configuration counts too.
       */
      readonly listed: LearnerKind | null;
    };

/**
 * What the chart asks its server to do.
 * - `quorum.update`: compute the quorum rule again, with or without the context's `next`.
 * - `leader.stepDown`, `learner.leave`: end the role.
 */
export type ReconfigEffect = {
  readonly type: "quorum.update" | "leader.stepDown" | "learner.leave";
};

const reconfigSetup = setup({
  types: {
    context: {} as ReconfigContext,
    events: {} as ReconfigEvent,
    input: {} as { readonly self: ServerId },
  },
  actions: chartActions<ReconfigEffect>(),
  guards: {
    reconfigLogged: ({ event }) => "next" in event && event.next !== null,
    removesSelf: ({ context, event }) =>
      event.type === "PROPOSED" && !isVoter(event.next, context.self),
    leadsWithoutVote: ({ event }) =>
      "role" in event && event.role === "leader" && event.listed !== "participant",
    /** A server that is not listed at all follows without a vote, so that role fits it. */
    hasOtherRole: ({ event }) =>
      "role" in event && (event.role === "observer") !== (event.listed === "observer"),
  },
  delays: { stepDownDelay: STEP_DOWN_MS, nextTurn: 0 },
});

const dropWrite = hot("write.drop");

/** The transitions of a server without a role. A logged reconfig may be committed, so it counts. */
const awaitRole = [
  { guard: "reconfigLogged", target: ".joint.logged" },
  { target: ".stable.unestablished" },
] as const;

const rootState = reconfigSetup.createStateConfig({
  initial: "stable",
  on: {
    WRITE: hot("write.admit"),
    RECONFIG: hot("reconfig.check"),
    LOADED: awaitRole,
    ROLE_ENDED: awaitRole,
  },
  states: {
    stable: {
      description: "No reconfig is under way at this server.",
      initial: "unestablished",
      on: {
        ESTABLISHED: [
          { guard: "leadsWithoutVote", target: "removed" },
          {
            guard: "hasOtherRole",
            target: ".serving",
            actions: "learner.leave",
            description:
              "The server must not serve in its old role: an operator may then rely on its vote.",
          },
          { target: ".serving" },
        ],
      },
      states: {
        unestablished: {
          description:
            "Election and synchronization. " +
            "A learner keeps the role in which it took part in the election.",
          on: { APPLIED: {} },
        },

        serving: {
          description: "The server serves in the role that its configuration gives it.",
          on: {
            PROPOSED: [
              { guard: "removesSelf", target: "#reconfig.joint.removing" },
              "#reconfig.joint.proposed",
            ],
            APPLIED: { guard: "hasOtherRole", target: "changingRole" },
          },
        },

        changingRole: {
          description:
            "The learner finishes the packets that it has received, " +
            "then connects again in its new role.",
          after: { nextTurn: { target: "unestablished", actions: "learner.leave" } },
          on: { APPLIED: {} },
        },
      },
    },

    joint: {
      description:
        "Commits and elections need a quorum of both configurations. Another reconfig is rejected.",
      initial: "proposed",
      entry: [
        assign({ next: ({ event }) => ("next" in event ? event.next : null) }),
        "quorum.update",
      ],
      exit: [assign({ next: null }), "quorum.update"],
      on: { RECONFIG: hot("reconfig.refuse") },
      states: {
        proposed: {
          description: "This leader has proposed a reconfig, and keeps its vote.",
          on: { APPLIED: "#reconfig.stable.serving" },
        },

        // With a longer history than the voters and no vote, it could block every election.
        removing: {
          description: "This leader has proposed its own removal, and proposes nothing more.",
          on: { WRITE: dropWrite, APPLIED: "#reconfig.removed" },
        },

        logged: {
          description:
            "The last role has logged a reconfig. " +
            "It may be committed, and the old servers may have left.",
          on: { APPLIED: "#reconfig.stable.unestablished" },
        },
      },
    },

    removed: {
      description:
        "This leader has no vote. It proposes nothing, and steps down; its clients stay connected.",
      after: { stepDownDelay: { actions: "leader.stepDown" } },
      on: { WRITE: dropWrite },
    },
  },
});

export const reconfigMachine = reconfigSetup.createMachine({
  id: "reconfig",
  context: ({ input }) => ({ self: input.self, next: null }),
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type ReconfigHot = HotIn<typeof rootState>;
