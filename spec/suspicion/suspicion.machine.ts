/**
 * Whether a server trusts its leader and its disk. Apache ZooKeeper has nothing like it, and waits for syncLimit
 * (decision 13). Diagram: suspicion.
 *
 * At each beat the server draws a verdict from the heartbeats of the others (outlook.ts). The chart gets the verdicts
 * that differ from the one before, and each of those that end a role or an election.
 */
import { setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { Epoch, ServerId, Vote } from "../vocabulary.ts";
import type { Failing, Verdict } from "./outlook.ts";

export type SuspicionEvent = Verdict | { readonly type: "DISK_STALLED" } | { readonly type: "DISK_ANSWERED" };

export type SuspicionEffect =
  | { readonly type: "doubt.report"; readonly leader: ServerId; readonly failing: Failing }
  /** Ends this server's role, as a follower or as the leader. */
  | { readonly type: "role.end"; readonly leader: ServerId; readonly failing: Failing }
  /** Ends the role of a follower that has not reached its leader yet. */
  | { readonly type: "role.abandon" }
  /** Ends the role of the leader, so that the next epoch is later than `epoch`. */
  | { readonly type: "epoch.skip"; readonly server: ServerId; readonly epoch: Epoch }
  | { readonly type: "threat.report"; readonly server: ServerId; readonly epoch: Epoch }
  | { readonly type: "election.appoint"; readonly vote: Vote }
  | { readonly type: "constraint.report"; readonly ahead: readonly ServerId[] }
  | { readonly type: "stall.report" }
  | { readonly type: "recovery.report" };

const suspicionSetup = setup({
  types: { events: {} as SuspicionEvent, tags: {} as "doubtsLeader" },
  actions: chartActions<SuspicionEffect>(),
});

type Doubt = Extract<Verdict, { readonly failing: Failing }>;

const about = (type: "doubt.report" | "role.end") =>
  ({ type, params: ({ event }: { event: Doubt }) => ({ leader: event.leader, failing: event.failing }) }) as const;

const aboutEpoch = (type: "epoch.skip" | "threat.report") =>
  ({
    type,
    params: ({ event }: { event: { server: ServerId; epoch: Epoch } }) => ({
      server: event.server,
      epoch: event.epoch,
    }),
  }) as const;

const leader = suspicionSetup.createStateConfig({
  description: "What this server thinks of the leader that it has elected, which may be itself.",
  initial: "leaderless",
  on: {
    NO_LEADER: ".leaderless",
    LEADER_WORKS: ".trusting",
    LEADER_MISSED: { target: ".doubting", actions: about("doubt.report") },
    LEADER_DESERTED: { target: ".deserting", actions: about("doubt.report") },
    LEADER_ENDED: {
      target: ".leaderless",
      description: "The server that was elected has ended before it could lead. Further calls would waste initLimit.",
      actions: "role.abandon",
    },
    LEADER_APPOINTED: {
      target: ".trusting",
      description:
        "Votes have not decided the election, because the servers that reach a quorum do not reach each other.",
      actions: { type: "election.appoint", params: ({ event }) => ({ vote: event.vote }) },
    },
    HISTORY_ELSEWHERE: {
      target: ".constrained",
      actions: { type: "constraint.report", params: ({ event }) => ({ ahead: event.ahead }) },
    },
  },
  states: {
    leaderless: { description: "The server has no role. It takes part in an election, or waits for its disk." },
    trusting: {
      description: "The leader is heard, reaches a quorum, and has a disk that works.",
      on: {
        EPOCH_OVERTAKEN: { target: "leaderless", actions: aboutEpoch("epoch.skip") },
        OTHER_HISTORY: { target: "threatened", actions: aboutEpoch("threat.report") },
      },
    },
    threatened: {
      description: "This server leads, and another one would win an election with a foreign history. So it stays.",
    },
    doubting: {
      description: "The leader fails this server, which keeps its role: its own link may be the problem.",
      tags: "doubtsLeader",
      on: { LEADER_DESERTED: "deserting", LEADER_MISSED: {} },
    },
    deserting: {
      description: "A quorum misses the leader. It gets one more beat, since all links may just have come back.",
      tags: "doubtsLeader",
      on: { LEADER_DESERTED: { target: "leaderless", actions: about("role.end") }, LEADER_MISSED: "doubting" },
    },
    constrained: {
      description: "Only this server reaches a quorum, and it lacks txns that may be committed. Nobody can lead.",
    },
  },
});

const disk = suspicionSetup.createStateConfig({
  description: "Whether writes to the log and the epoch files end.",
  initial: "working",
  states: {
    working: {
      description: "No write has been waiting for long.",
      on: { DISK_STALLED: { target: "stalled", actions: "stall.report" } },
    },
    stalled: {
      description:
        "The disk hangs or is full. Heartbeats say so, and a quorum of other servers replaces such a leader.",
      on: { DISK_ANSWERED: { target: "working", actions: "recovery.report" } },
    },
  },
});

export const suspicionMachine = suspicionSetup.createMachine({
  id: "suspicion",
  type: "parallel",
  states: { leader, disk },
});
