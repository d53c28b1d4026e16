/**
 * One request that needs the leader, on the server to which its client is connected. It is a write,
 * a sync, or a *move*: the txn that records that a session continues on a new connection.
 *
 * Apache ZooKeeper closes every connection when a server loses its leader. Here the client stays
 * connected, and its request outlives the leader
 * (docs/design/failover.md). The chart decides whether a write may
 * be sent to the next leader without taking effect twice. A *role* is the server's term under one
 * leader.
 *
 * The chart is compiled to a table, so the state of a request is one integer. An event that a state
 * does not list does not concern that request. Diagram: docs/charts/forwarded-write.svg.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";

export type ForwardedWriteEvent =
  /** The request has its place in the order of its session's requests. */
  | { readonly type: "WRITE_QUEUED" }
  | { readonly type: "SYNC_QUEUED" }
  /** The client has been told that its session is alive, before the move is committed. */
  | { readonly type: "MOVE_QUEUED" }
  | { readonly type: "MOVE_CONFIRMED" }
  /**
   * This server has a leader. The event follows at once after the request is queued, but not before
   * the move of its connection is confirmed.
   */
  | { readonly type: "LEADER_PRESENT" }
  /** The role has ended, or is about to end. */
  | { readonly type: "LEADER_LOST" }
  /** A role has started in a later epoch, whose complete history is applied here. */
  | { readonly type: "EPOCH_CHANGED" }
  /**
   * A role has started in the same epoch: only the link had broken, or an observer has another
   * master.
   */
  | { readonly type: "EPOCH_CONTINUED" }
  /** A txn with the request's session and number was applied. */
  | { readonly type: "COMMITTED" }
  /** This server has applied everything that the leader had proposed before it got the sync. */
  | { readonly type: "SYNCED" }
  /** No txn is needed: the server is read-only, or the request closes a local session. */
  | { readonly type: "ANSWERED_HERE" }
  | { readonly type: "CONNECTION_ENDED" };

/** What the chart asks its server to do. */
export type ForwardedWriteEffect =
  /** Sends the request to the leader. */
  | { readonly type: "request.submit" }
  /** Closes the connection, which tells the client that the outcome is unknown. */
  | { readonly type: "connection.end" }
  /** Remembers the write's number until its txn is applied or the next role starts. */
  | { readonly type: "orphan.remember" };

const writeSetup = setup({
  types: { events: {} as ForwardedWriteEvent },
  actions: chartActions<ForwardedWriteEffect>(),
});

/** The transition that sends the request to the leader. */
const submit = { target: "submitted", actions: "request.submit" } as const;

const write = writeSetup.createStateConfig({
  description: "A write takes effect at most once.",
  initial: "waiting",
  states: {
    waiting: {
      description: "The write has not been sent to any leader.",
      on: {
        LEADER_PRESENT: submit,
        EPOCH_CHANGED: submit,
        EPOCH_CONTINUED: submit,
        CONNECTION_ENDED: "#dropped",
      },
    },

    submitted: {
      description: "The write was sent to the current leader.",
      on: {
        COMMITTED: "#answered",
        ANSWERED_HERE: "#answered",
        LEADER_LOST: "inDoubt",
        CONNECTION_ENDED: "#orphaned",
      },
    },

    inDoubt: {
      description:
        "The last leader may have proposed the write. " +
        "If so, the next leader's history may have its result.",
      on: {
        COMMITTED: "#answered",
        EPOCH_CHANGED: {
          ...submit,
          description: "The history does not have the write, and never will.",
        },
        EPOCH_CONTINUED: { target: "givenUp", description: "The leader may still have the write." },
        CONNECTION_ENDED: "#orphaned",
      },
    },

    givenUp: {
      description:
        "This server cannot know the outcome. No later request of the connection is submitted.",
      entry: "connection.end",
      on: { CONNECTION_ENDED: "#orphaned" },
    },
  },
});

const sync = writeSetup.createStateConfig({
  description: "A sync changes nothing, so it may always be repeated.",
  initial: "waiting",
  on: { CONNECTION_ENDED: "#dropped" },
  states: {
    waiting: {
      description: "The sync waits for a leader to send it to.",
      on: { LEADER_PRESENT: submit, EPOCH_CHANGED: submit, EPOCH_CONTINUED: submit },
    },

    submitted: {
      description: "The sync was sent to the current leader.",
      on: { SYNCED: "#synced", ANSWERED_HERE: "#answered", LEADER_LOST: "waiting" },
    },
  },
});

export const forwardedWriteMachine = writeSetup.createMachine({
  id: "forwarded-write",
  initial: "received",
  states: {
    received: {
      description:
        "The request does not involve the leader so far. Reads and rejected requests remain here.",
      on: { WRITE_QUEUED: "write", SYNC_QUEUED: "sync", MOVE_QUEUED: "move" },
    },
    write,
    sync,

    move: {
      description:
        "Writes of older connections may still take effect, " +
        "so all requests but pings and authentication wait.",
      on: { MOVE_CONFIRMED: "answered", CONNECTION_ENDED: "dropped" },
    },

    answered: { id: "answered", type: "final", description: "The reply is written." },
    synced: {
      id: "synced",
      type: "final",
      description: "This server completes the sync in the order of the session, like a read.",
    },
    dropped: {
      id: "dropped",
      type: "final",
      description: "The request has no effect, and nobody waits for it.",
    },
    orphaned: {
      id: "orphaned",
      type: "final",
      description:
        "The write may still be committed. " +
        "Its txn must not complete a request of the session's next connection.",
      entry: "orphan.remember",
    },
  },
});
