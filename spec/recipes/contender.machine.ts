/**
 * The life of a contender for a lock, a permit or a leadership (Hunt et al., ATC 2010, section
 * 2.4): it queues with an ephemeral sequential node, and holds when no earlier node blocks it.
 * Diagram: contender.
 *
 * A holder has a lease by its own clock. It asks a quorum of the servers every T/5, T being the
 * session timeout, and gives up 3T/5 after it *sent* the last question that was answered. Servers
 * expire a session no earlier than 2T/3 after an answer, so the holder has stopped before the next
 * one begins, however late answers arrive. This assumes that the clocks run at the same rate and
 * that the holder is not frozen; the fence covers the rest.
 */
import { assign, setup } from "xstate";
import { chartActions } from "../chart-actions.ts";

/**
 * The last confirmation: the session's timeout T, and the time since its question was sent, in ms.
 */
interface Confirmation {
  readonly timeoutMs: number;
  readonly ageMs: number;
}

export type ContenderEvent =
  | { readonly type: "CREATED" }
  /** The create may have taken effect or not. */
  | { readonly type: "ANSWER_LOST" }
  /** The queue has no node of this contender. */
  | { readonly type: "NODES_REMOVED" }
  | { readonly type: "TURN_CAME" }
  | ({ readonly type: "CONFIRMED" } & Confirmation)
  /** Somebody else has deleted the contender's node. */
  | { readonly type: "NODE_DELETED" }
  | { readonly type: "DISCONNECTED" }
  /** The client goes on with a new session. The nodes of the old one may exist for a while. */
  | { readonly type: "SESSION_ENDED" }
  /** An error that another attempt would meet again, such as NoAuth. */
  | { readonly type: "REFUSED" }
  /** The application releases what it holds, or no longer waits for it. */
  | { readonly type: "RELEASE_REQUESTED" }
  | { readonly type: "CLIENT_ENDED" };

export type LossReason = "lease" | "node" | "session" | "refusal" | "client";

/**
 * The first four are work with requests. Each of them ends the work before it, whose answers are
 * then ignored.
 */
export type ContenderEffect =
  | { readonly type: "node.create" }
  /** Delete all nodes of this contender, including those whose creation was not answered. */
  | { readonly type: "nodes.remove" }
  | { readonly type: "turn.await" }
  /** Ask a quorum, and see that the node exists and is watched. */
  | { readonly type: "lease.confirm" }
  | { readonly type: "work.stop" }
  | { readonly type: "caller.grant" }
  | { readonly type: "caller.refuse" }
  | { readonly type: "holder.stop"; readonly reason: LossReason };

/** How long a confirmation is still good for, in ms. */
function leaseLeftMs({ timeoutMs, ageMs }: Confirmation): number {
  return (timeoutMs * 3) / 5 - ageMs;
}

const stop = (reason: LossReason) => ({ type: "holder.stop", params: { reason } }) as const;

export const contenderMachine = setup({
  types: { context: {} as Confirmation, events: {} as ContenderEvent },
  actions: chartActions<ContenderEffect>(),
  guards: {
    /** Enough of the lease is left to renew it. */
    isFresh: ({ event }) => event.type === "CONFIRMED" && leaseLeftMs(event) >= event.timeoutMs / 5,
  },
  delays: {
    lease: ({ context }) => Math.max(0, Math.floor(leaseLeftMs(context))),
    renewal: ({ context }) => Math.max(0, Math.floor(context.timeoutMs / 5 - context.ageMs)),
    grace: ({ context }) => Math.floor(context.timeoutMs / 5),
  },
}).createMachine({
  id: "contender",
  context: { timeoutMs: 0, ageMs: 0 },
  initial: "contending",
  states: {
    contending: {
      description: "The caller waits, across connections and sessions.",
      initial: "creating",
      on: {
        SESSION_ENDED: ".inDoubt",
        NODE_DELETED: ".inDoubt",
        DISCONNECTED: {},
        REFUSED: { target: "leaving", actions: "caller.refuse" },
        RELEASE_REQUESTED: "leaving",
        CLIENT_ENDED: "released",
      },
      states: {
        creating: {
          description: "Its node is being created, under a name that only this contender uses.",
          entry: "node.create",
          on: { CREATED: "waiting", ANSWER_LOST: "inDoubt" },
        },
        inDoubt: {
          description:
            "It may have a node that it does not know, or one that it cannot use. " +
            "It removes them all.",
          entry: "nodes.remove",
          on: { NODES_REMOVED: "creating" },
        },
        waiting: {
          description: "It watches the last node that blocks it.",
          entry: "turn.await",
          on: { TURN_CAME: "confirming" },
        },
        confirming: {
          description:
            "No node blocks it, but that answer may be old. It asks for its first lease.",
          entry: "lease.confirm",
          on: {
            CONFIRMED: [
              {
                guard: "isFresh",
                target: "#contender.held",
                actions: [
                  assign(({ event: { timeoutMs, ageMs } }) => ({ timeoutMs, ageMs })),
                  "caller.grant",
                ],
              },
              // With a link that stays this slow it would never hold, and would block all behind
              // it.
              { target: "inDoubt" },
            ],
          },
        },
      },
    },
    held: {
      description: "No server can expire the session before the lease ends.",
      initial: "holding",
      after: { lease: { target: "lost", actions: stop("lease") } },
      on: {
        CONFIRMED: {
          target: "held",
          reenter: true,
          actions: assign(({ event: { timeoutMs, ageMs } }) => ({ timeoutMs, ageMs })),
        },
        NODE_DELETED: { target: "leaving", actions: stop("node") },
        SESSION_ENDED: { target: "leaving", actions: stop("session") },
        REFUSED: { target: "lost", actions: stop("refusal") },
        RELEASE_REQUESTED: "leaving",
        CLIENT_ENDED: { target: "released", actions: stop("client") },
      },
      states: {
        holding: {
          description: "It renews the lease every T/5.",
          after: { renewal: { actions: "lease.confirm" } },
          on: { DISCONNECTED: "suspended" },
        },
        suspended: {
          description:
            "There is no connection. " +
            "It holds on for the rest of its lease, and renews it as soon as it can.",
          entry: "lease.confirm",
          on: { DISCONNECTED: {} },
        },
      },
    },
    lost: {
      description:
        "The holder was told to stop. " +
        "Its node stays for T/5, so that it has time to do so if the session lives.",
      entry: "work.stop",
      after: { grace: "leaving" },
      on: {
        RELEASE_REQUESTED: "leaving",
        CLIENT_ENDED: "released",
        NODE_DELETED: {},
        SESSION_ENDED: {},
        DISCONNECTED: {},
      },
    },
    leaving: {
      description:
        "Its nodes are removed in the background, however long that takes, " +
        "and in a new session if need be.",
      entry: "nodes.remove",
      on: {
        NODES_REMOVED: "released",
        REFUSED: { target: "released", actions: "caller.refuse" },
        CLIENT_ENDED: "released",
        RELEASE_REQUESTED: {},
        SESSION_ENDED: {},
        DISCONNECTED: {},
      },
    },
    released: {
      description: "It has no node, or one that ends with the session.",
      type: "final",
      entry: "work.stop",
    },
  },
});
