/**
 * What a server does with its clients while its roles come and go (decision 9). Diagram: serving.
 *
 * Difference from Apache ZooKeeper, which closes every connection when a role ends: here sessions
 * stay connected while the next leader is elected. Their leases (lease-renewal.machine.ts) apply in
 * every state.
 */
import { assign, setup } from "xstate";
import { chartActions, type HotIn, hot } from "../chart-actions.ts";

interface ServingInput {
  readonly leaderServes: boolean;
}

interface ServingContext extends ServingInput {
  /** Epoch of the last role; null before the first. */
  readonly epoch: number | null;
  /** For how long clients stay without a leader. */
  readonly keepMs: number;
}

export type ServingMode = "leader" | "follower" | "observer" | "standalone" | "read-only";

export type ServingEvent =
  /** Everything that this server has applied is committed. */
  | { readonly type: "ROLE_STARTED"; readonly mode: ServingMode; readonly epoch: number }
  /** An observer will change its master as soon as the present one has answered everything. */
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
  | { readonly type: "TXN_APPLIED" };

export type ServingEffect =
  /**
   * Requests go to the new role. `newEpoch`: unanswered writes were not executed, and are submitted
   * again.
   */
  | { readonly type: "requests.open"; readonly newEpoch: boolean }
  /** Writes, syncs and requests for sessions wait. */
  | { readonly type: "requests.pause" }
  | { readonly type: "role.forget" }
  /** Disconnects the clients whose sessions are not established yet. */
  | { readonly type: "newcomers.drop" }
  /** Disconnects all clients, and discards the output that they have not been sent. */
  | { readonly type: "clients.drop" }
  /** The same, but only if a client has a session. */
  | { readonly type: "sessions.drop" };

/**
 * An election among running servers takes less. A client that is disconnected may take a second to
 * come back.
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
    readOnly: ({ event }) => event.type === "ROLE_STARTED" && event.mode === "read-only",
    leadsWithoutClients: ({ context, event }) =>
      event.type === "ROLE_STARTED" && event.mode === "leader" && !context.leaderServes,
    missedEpoch: ({ context, event }) =>
      event.type === "ROLE_STARTED" && event.epoch > (context.epoch ?? event.epoch) + 1,
  },
  delays: { newcomersWait: NEWCOMERS_WAIT_MS, keep: ({ context }) => context.keepMs },
});

const applied = { TXN_APPLIED: hot("clients.committed") } as const;
const epochOf = (event: ServingEvent): number | null =>
  event.type === "ROLE_STARTED" ? event.epoch : null;

const open = [
  {
    type: "requests.open",
    params: ({ context, event }: { context: ServingContext; event: ServingEvent }) => ({
      newEpoch: epochOf(event) !== context.epoch,
    }),
  },
  servingSetup.assign({ epoch: ({ event }) => epochOf(event) }),
] as const;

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

const life = servingSetup.createStateConfig({
  initial: "closed",
  on: {
    ROLE_STARTED: [
      { guard: "readOnly", target: ".readOnly", actions: open },
      {
        guard: "leadsWithoutClients",
        target: ".serving",
        actions: ["clients.drop", ...open],
        description: "With leaderServes=no, the clients of its time as a follower must leave.",
      },
      {
        guard: "missedEpoch",
        target: ".serving",
        actions: ["sessions.drop", ...open],
        description:
          "The leader of an epoch in between may have been Apache's, " +
          "which does not record that sessions move.",
      },
      { target: ".serving", actions: open },
    ],
    ROLE_ENDED: { target: ".closed", actions: ["role.forget", "clients.drop"] },
  },
  states: {
    closed: {
      description: "No client gets a session.",
      on: {
        ...applied,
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
        ...applied,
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
              on: applied,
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
  ...life,
});

export type ServingHot = HotIn<typeof life>;
