/**
 * A *contender*: one call of the client that waits for a lock, a semaphore's permit or a
 * leadership, and then holds it. The contender queues with an ephemeral sequential node, and holds
 * as soon as no earlier node blocks it (Hunt et al., ATC 2010, section 2.4).
 *
 * A holder that is cut off must stop before the servers expire its session and the next contender
 * begins. So a holder has a *lease* by its own clock. With T as the session timeout, it asks a
 * quorum of the servers for a *confirmation* every T/5, and gives up 3T/5 after it sent the last
 * request that was answered. Servers expire a session no earlier than 2T/3 after an answer, so the
 * holder stops in time, however late the answers arrive.
 *
 * This assumes that the clocks run at the same rate and that the holder is not frozen. A resource
 * that must be safe without these assumptions needs the lock's fencing token. Diagram:
 * docs/charts/contender.svg.
 */
import { assign, setup } from "xstate";
import { chartActions } from "../chart-actions.ts";

/** The latest confirmation that the session and the contender's node exist. */
interface Confirmation {
  /** The session timeout T. */
  readonly timeoutMs: number;

  /** The time from sending the request until its answer was passed to the chart. */
  readonly ageMs: number;
}

export type ContenderEvent =
  /** The contender's node was created. */
  | { readonly type: "CREATED" }
  /** The connection was lost, so the create may or may not have taken effect. */
  | { readonly type: "ANSWER_LOST" }
  /** The queue has no node of this contender. */
  | { readonly type: "NODES_REMOVED" }
  /** No earlier node blocks the contender any more. */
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
  /** The client was closed, or cannot continue. */
  | { readonly type: "CLIENT_ENDED" };

/**
 * Why a holder must stop: its lease has run out, its node was deleted, its session has ended, a
 * server has refused a request, or its client has ended.
 */
export type LossReason = "lease" | "node" | "session" | "refusal" | "client";

/**
 * What the chart asks the client to do. The first four effects start work that sends requests. Each
 * of them cancels the work before it, whose answers are then ignored.
 */
export type ContenderEffect =
  | { readonly type: "node.create" }
  /** Deletes all nodes of this contender, including those whose creation was not answered. */
  | { readonly type: "nodes.remove" }
  /** Waits until no earlier node blocks the contender. */
  | { readonly type: "turn.await" }
  /** Asks a quorum for a confirmation, and checks that the node exists and is watched. */
  | { readonly type: "lease.confirm" }
  /** Cancels the work that is under way. */
  | { readonly type: "work.stop" }
  /** Answers the application's call, with the lease or with the error. */
  | { readonly type: "caller.grant" }
  | { readonly type: "caller.refuse" }
  /** Tells the application that it no longer holds. */
  | { readonly type: "holder.stop"; readonly reason: LossReason };

/** How long the lease still lasts when this confirmation arrives. */
function leaseLeftMs({ timeoutMs, ageMs }: Confirmation): number {
  return (timeoutMs * 3) / 5 - ageMs;
}

const stopHolder = (reason: LossReason) => ({ type: "holder.stop", params: { reason } }) as const;

export const contenderMachine = setup({
  types: { context: {} as Confirmation, events: {} as ContenderEvent },
  actions: chartActions<ContenderEffect>(),
  guards: {
    /** Whether the confirmation has arrived in time to leave T/5 for the first renewal. */
    leaseHasTimeLeft: ({ event }) =>
      event.type === "CONFIRMED" && leaseLeftMs(event) >= event.timeoutMs / 5,
  },
  delays: {
    /** Until the lease ends: 3T/5 after the confirmation was asked for. */
    lease: ({ context }) => Math.max(0, Math.floor(leaseLeftMs(context))),
    /** Until the next confirmation is asked for: T/5 after the last one was. */
    renewal: ({ context }) => Math.max(0, Math.floor(context.timeoutMs / 5 - context.ageMs)),
    /** The time that a holder gets to stop its work before its node is removed: T/5. */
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
          description: "The contender creates its node, under a name that no other one uses.",
          entry: "node.create",
          on: { CREATED: "waiting", ANSWER_LOST: "inDoubt" },
        },

        inDoubt: {
          description:
            "The contender may have a node that it does not know, or one that it cannot use. " +
            "It removes all its nodes.",
          entry: "nodes.remove",
          on: { NODES_REMOVED: "creating" },
        },

        waiting: {
          description: "The contender watches the last node that blocks it.",
          entry: "turn.await",
          on: { TURN_CAME: "confirming" },
        },

        confirming: {
          description:
            "No node blocks the contender, but that response may be stale. It asks for a lease.",
          entry: "lease.confirm",
          on: {
            CONFIRMED: [
              {
                guard: "leaseHasTimeLeft",
                target: "#contender.held",
                actions: [
                  assign(({ event: { timeoutMs, ageMs } }) => ({ timeoutMs, ageMs })),
                  "caller.grant",
                ],
              },
              // The answer came too late. A contender that simply asked again over a link this slow
              // might never hold, and would block all behind it. So it queues again.
              { target: "inDoubt" },
            ],
          },
        },
      },
    },

    held: {
      description: "No server can expire the session before the lease ends.",
      initial: "holding",
      after: { lease: { target: "lost", actions: stopHolder("lease") } },
      on: {
        CONFIRMED: {
          target: "held",
          reenter: true,
          actions: assign(({ event: { timeoutMs, ageMs } }) => ({ timeoutMs, ageMs })),
        },
        NODE_DELETED: { target: "leaving", actions: stopHolder("node") },
        SESSION_ENDED: { target: "leaving", actions: stopHolder("session") },
        REFUSED: { target: "lost", actions: stopHolder("refusal") },
        RELEASE_REQUESTED: "leaving",
        CLIENT_ENDED: { target: "released", actions: stopHolder("client") },
      },
      states: {
        holding: {
          description: "The holder renews its lease every T/5.",
          after: { renewal: { actions: "lease.confirm" } },
          on: { DISCONNECTED: "suspended" },
        },

        suspended: {
          description:
            "There is no connection. " +
            "The holder continues for the rest of its lease, and renews it as soon as it can.",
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
        "The contender's nodes are removed in the background, however long that takes, " +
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
      description: "The contender has no node, or only one that ends with its session.",
      type: "final",
      entry: "work.stop",
    },
  },
});
