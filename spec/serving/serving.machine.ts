/**
 * What a server does with its clients when it loses its leader and finds the next. A *role* is one
 * term as a leader, follower or observer; a *newcomer* is a client that has connected but has no
 * session here yet.
 *
 * Apache ZooKeeper closes every connection when a role ends. Here sessions stay connected while the
 * next leader is elected: their reads continue, and their writes wait
 * (docs/design/failover.md). In every state, the owner of an
 * ephemeral node is answered only while its lease lasts (lease-renewal.machine.ts). Diagram:
 * docs/charts/serving.svg.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

interface ServingInput {
  /** The setting of that name: whether a leader accepts clients. */
  readonly leaderServes: boolean;
}

interface ServingContext extends ServingInput {
  /** The epoch of the latest role; null before the first. */
  readonly epoch: number | null;

  /** How long clients stay connected after the leader was lost. */
  readonly keepMs: number;
}

export type ServingMode = "leader" | "follower" | "observer" | "standalone" | "read-only";

export type ServingEvent =
  /** The server can serve in a new role. Everything that it has applied is committed. */
  | { readonly type: "ROLE_STARTED"; readonly mode: ServingMode; readonly epoch: number }
  /** An observer will move to another server as soon as its requests under way are answered. */
  | { readonly type: "ROLE_ENDING" }
  /**
   * The role has ended, and the next leader's history will tell what has become of the clients'
   * writes.
   */
  | { readonly type: "LEADER_LOST"; readonly keepMs: number }
  /**
   * The role has ended or the tree is replaced, and this server cannot know what its clients have
   * missed.
   */
  | { readonly type: "ROLE_ENDED" }
  /** A txn was applied to the tree. */
  | { readonly type: "TXN_APPLIED" };

/** What the chart asks its server to do. */
export type ServingEffect =
  /**
   * Sends requests to the new role from now on. If `newEpoch` is true, the writes that are still
   * unanswered were not executed, and are submitted again.
   */
  | { readonly type: "requests.open"; readonly newEpoch: boolean }
  /** Makes writes, syncs and requests for sessions wait. */
  | { readonly type: "requests.pause" }
  /** Drops the reference to the role that has ended. */
  | { readonly type: "role.forget" }
  /** Disconnects the clients whose sessions are not established yet. */
  | { readonly type: "newcomers.drop" }
  /** Disconnects all clients, and discards the output that they have not been sent. */
  | { readonly type: "clients.drop" }
  /** Like `clients.drop`, but only if some client has a session. */
  | { readonly type: "sessions.drop" };

/**
 * How long a newcomer waits for the next role. An election among running servers takes less, while
 * a client that is disconnected may take a second to come back.
 */
const NEWCOMERS_WAIT_MS = 250;

const servingSetup = setup({
  types: {
    context: {} as ServingContext,
    events: {} as ServingEvent,
    input: {} as ServingInput,
    tags: {} as "holdsOutput" | "newcomersWait",
  },
  actions: chartActions<ServingEffect>(),
  guards: {
    roleIsReadOnly: ({ event }) => event.type === "ROLE_STARTED" && event.mode === "read-only",
    leadsWithoutClients: ({ context, event }) =>
      event.type === "ROLE_STARTED" && event.mode === "leader" && !context.leaderServes,
    /** Whether there was an epoch between the last role and this one. */
    missedEpoch: ({ context, event }) =>
      event.type === "ROLE_STARTED" && event.epoch > (context.epoch ?? event.epoch) + 1,
  },
  delays: { newcomersWait: NEWCOMERS_WAIT_MS, keep: ({ context }) => context.keepMs },
});

/** Passes each applied txn to the clients that wait for it. */
const passOnTxns = { TXN_APPLIED: hot("clients.committed") } as const;

const epochOf = (event: ServingEvent): number | null =>
  event.type === "ROLE_STARTED" ? event.epoch : null;

/** The actions that begin a role. The first one compares with the old epoch, so it comes first. */
const openRequests = [
  {
    type: "requests.open",
    params: ({ context, event }: { context: ServingContext; event: ServingEvent }) => ({
      newEpoch: epochOf(event) !== context.epoch,
    }),
  },
  servingSetup.assign({ epoch: ({ event }) => epochOf(event) }),
] as const;

/** What happens to newcomers while no session can be created. Two states share these children. */
const newcomers = servingSetup.createStateConfig({
  initial: "waiting",
  states: {
    waiting: {
      description: "New clients wait for the next role.",
      tags: "newcomersWait",
      after: { newcomersWait: "refused" },
    },
    refused: {
      description: "New clients are disconnected, and try other servers.",
      entry: "newcomers.drop",
    },
  },
});

const rootState = servingSetup.createStateConfig({
  initial: "closed",
  on: {
    ROLE_STARTED: [
      { guard: "roleIsReadOnly", target: ".readOnly", actions: openRequests },
      {
        guard: "leadsWithoutClients",
        target: ".serving",
        actions: ["clients.drop", ...openRequests],
        description: "With leaderServes=no, the clients that this server had as a follower leave.",
      },
      {
        guard: "missedEpoch",
        target: ".serving",
        actions: ["sessions.drop", ...openRequests],
        description:
          "The leader of an epoch in between may have been Apache's, " +
          "which does not record that sessions move.",
      },
      { target: ".serving", actions: openRequests },
    ],
    ROLE_ENDED: { target: ".closed", actions: ["role.forget", "clients.drop"] },
  },
  states: {
    closed: {
      description: "No client gets a session.",
      on: {
        ...passOnTxns,
        LEADER_LOST: { description: "A role may end in the last turn of a server that stops." },
      },
    },

    readOnly: {
      description:
        "There is no leader. Clients that allow it read what is committed, and cannot write.",
    },

    serving: {
      description: "Clients read this server's tree, and see only what is committed.",
      initial: "open",
      on: {
        ...passOnTxns,
        LEADER_LOST: {
          target: "leaderless",
          actions: assign({ keepMs: ({ event }) => event.keepMs }),
        },
      },
      states: {
        open: { description: "Writes go to the leader.", on: { ROLE_ENDING: "paused" } },
        paused: {
          ...newcomers,
          description: "New writes wait for the next role.",
          entry: "requests.pause",
        },
      },
    },

    leaderless: {
      description: "Sessions stay connected and read. Their writes wait for the next leader.",
      type: "parallel",
      entry: ["role.forget", "requests.pause"],
      after: { keep: { target: "closed", actions: "clients.drop" } },
      states: {
        output: {
          description: "Whether replies and events are sent.",
          initial: "flowing",
          states: {
            flowing: {
              description: "The tree has only committed txns.",
              on: { TXN_APPLIED: "held" },
            },
            held: {
              description:
                "The tree catches up with txns that may still be truncated, " +
                "so clients are sent nothing.",
              tags: "holdsOutput",
              on: passOnTxns,
            },
          },
        },

        newcomers: { ...newcomers, description: "What happens to clients without a session." },
      },
    },
  },
});

export const servingMachine = servingSetup.createMachine({
  id: "serving",
  context: ({ input }) => ({ ...input, epoch: null, keepMs: 0 }),
  ...rootState,
});

/** The frequent events that skip the interpreter (`hot`), with the names of their handlers. */
export type ServingHot = HotIn<typeof rootState>;
