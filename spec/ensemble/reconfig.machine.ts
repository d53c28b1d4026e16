/**
 * A server's part in changes of the configuration while the ensemble runs (`reconfigEnabled`).
 * Sources: "Dynamic Reconfiguration of Primary/Backup Clusters" (ATC'12); Leader.java,
 * QuorumPeer.processReconfig. Diagram: reconfig.
 *
 * A reconfig is a txn. From its proposal until it is applied, a quorum of the old and of the new
 * configuration is needed. The peer chart opens and ends the roles; its progress arrives here as
 * LOADED, ESTABLISHED and ROLE_ENDED.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";
import { isVoter, type QuorumConfig } from "../quorum.ts";
import type { LearnerKind, ServerId } from "../vocabulary.ts";

/** The learners of a removed leader hear of the change in this time. */
const STEP_DOWN_MS = 20;

interface ReconfigContext {
  readonly self: ServerId;
  /** In `joint`: the configuration whose quorum is needed in addition. */
  readonly next: QuorumConfig | null;
}

export type ReconfigEvent =
  /** A leader is about to make a txn of any request; of a reconfig. */
  | { readonly type: "WRITE" | "RECONFIG" }
  | { readonly type: "PROPOSED"; readonly next: QuorumConfig }
  /**
   * The history was read from disk; a role has ended. `next`: of a reconfig that is logged here and
   * not applied.
   */
  | { readonly type: "LOADED" | "ROLE_ENDED"; readonly next: QuorumConfig | null }
  /** A reconfig was applied to the tree; the role begins to serve. */
  | {
      readonly type: "APPLIED" | "ESTABLISHED";
      readonly role: "leader" | "follower" | "observer";
      /**
       * How the present configuration lists this server. At ESTABLISHED, the leader's counts too.
       */
      readonly listed: LearnerKind | null;
    };

/** `quorum.update`: the quorum rule is computed again, with or without `next`. */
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
    // A server that is not listed follows without a vote.
    hasOtherRole: ({ event }) =>
      "role" in event && (event.role === "observer") !== (event.listed === "observer"),
  },
  delays: { stepDownDelay: STEP_DOWN_MS, nextTurn: 0 },
});

const dropWrite = hot("write.drop");

const awaitRole = [
  { guard: "reconfigLogged", target: ".joint.logged" },
  { target: ".stable.unestablished" },
] as const;

const life = reconfigSetup.createStateConfig({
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
              "It must not serve in the old role: whoever sees it serve may rely on its vote.",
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
        "Commits and elections need a quorum of both configurations. Another reconfig is refused.",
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
        removing: {
          description:
            "This leader has proposed its own removal, and proposes no more: " +
            "with a longer history and no vote, it could block every election.",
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
  ...life,
});

export type ReconfigHot = HotIn<typeof life>;
