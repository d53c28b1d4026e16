/**
 * Whether a server trusts its leader and its disk. Apache ZooKeeper has nothing like it, and waits
 * for syncLimit (decision 13). Diagram: suspicion.
 *
 * At each beat the server draws a verdict from the heartbeats of the others (cluster-view.ts). The
 * chart gets it if it differs from the one in its context. Delays pass by the server's own beats,
 * so a pause of its process counts as one beat.
 */
import { assign, setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { Epoch, ServerId, Vote } from "../vocabulary.ts";
import type { Failing, Suspected, Verdict } from "./cluster-view.ts";

/** A server is silent after so many beats, unless its heartbeats have been late recently. */
export const BEATS_OF_SILENCE = 5;
/** Longer than what is true only while a server restarts or a leader is replaced. */
const BEATS_TO_CONFIRM = 20;
/** An election waits for the log, two epochs and the history, one after the other. */
const WRITES_PER_ELECTION = 4;
/** A write that takes so long is reported. */
const STALLED_AFTER_MS = 2500;

interface SuspicionInput {
  readonly self: ServerId;
  readonly beatMs: number;
  readonly syncLimitMs: number;
  readonly initLimitMs: number;
}

interface SuspicionContext extends SuspicionInput {
  /** The latest verdict; null once the chart has acted on it. */
  readonly verdict: Verdict | null;
  /** The vote with which heartbeats would decide the election. */
  readonly candidate: Vote | null;
  /** How often this server has appointed itself since a leader last served it. */
  readonly appointments: number;
  /**
   * The last two established leaders that this server has helped to replace, until one has lasted.
   */
  readonly replaced: readonly ServerId[];
  /**
   * Duration of the slowest recent write. Only faster writes lower it: an idle disk says nothing
   * about its speed.
   */
  readonly writeMs: number;
}

export type SuspicionEvent =
  | Verdict
  /** A write has been waiting for a whole beat. */
  | { readonly type: "WRITE_WAITS" }
  | { readonly type: "DISK_FULL" }
  /** `tookMs`: in whole beats. */
  | { readonly type: "WRITE_ENDED"; readonly tookMs: number };

export type SuspicionEffect =
  | { readonly type: "suspicion.report"; readonly leader: ServerId; readonly failing: Failing }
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

type WithContext = { readonly context: SuspicionContext };

/** Each state is entered with one type of verdict. */
const verdictIn = <Type extends Verdict["type"]>({ context }: WithContext) =>
  context.verdict as Extract<Verdict, { type: Type }>;
const suspected = verdictIn<Suspected["type"]>;

/**
 * For how long a serving server keeps its pre-vote back. It waits as long as an election would take
 * on its disk, and longer if the leaders that it has replaced were alive.
 */
function holdOffMs({ context }: WithContext): number {
  const { leader, heard, isEstablished } = suspected({ context });
  if (!isEstablished) return 0;
  const falseAlarms = context.replaced.filter((id) =>
    [context.self, leader, ...heard].includes(id),
  ).length;
  return WRITES_PER_ELECTION * context.writeMs + (falseAlarms * context.syncLimitMs) / 2;
}

const suspicionSetup = setup({
  types: {
    context: {} as SuspicionContext,
    events: {} as SuspicionEvent,
    input: {} as SuspicionInput,
    tags: {} as "suspectsLeader" | "preVotes" | "diskStalled",
  },
  actions: chartActions<SuspicionEffect>(),
  guards: {
    noReasonToWait: (step) => holdOffMs(step) === 0 || suspected(step).quorum === "without us",
    quorumAgrees: (step) => suspected(step).quorum !== "none",
    quorumDisagrees: (step) => suspected(step).quorum === "none",
    sameLeader: ({ context, event }) =>
      event.type === "LEADER_SUSPECTED" && event.leader === suspected({ context }).leader,
    sameCandidate: ({ context, event }) =>
      event.type === "CANDIDATE_FOUND" && event.vote.leader === context.candidate?.leader,
    claimedByCandidate: ({ context, event }) =>
      event.type === "LEADER_CLAIMED" && event.leader === context.candidate?.leader,
  },
  delays: {
    beat: ({ context }) => context.beatMs,
    holdOff: holdOffMs,
    // Votes come first, because Apache's servers take part in them. But a leader that waits for
    // followers no longer votes.
    timeForVotes: ({ context: { self, candidate, appointments, beatMs, syncLimitMs } }) =>
      candidate?.leader === self
        ? Math.min((BEATS_OF_SILENCE - 1) * beatMs * 2 ** appointments, syncLimitMs)
        : beatMs,
    confirmation: ({ context }) => BEATS_TO_CONFIRM * context.beatMs,
    calmPeriod: ({ context }) => 3 * context.syncLimitMs,
    silence: ({ context }) => BEATS_OF_SILENCE * context.beatMs,
    stallLimit: STALLED_AFTER_MS,
    initLimit: ({ context }) => Math.max(0, context.initLimitMs - STALLED_AFTER_MS),
  },
});

const take = suspicionSetup.assign(({ context, event }) => ({
  verdict: event as Verdict,
  candidate:
    event.type === "CANDIDATE_FOUND"
      ? event.vote
      : event.type === "LEADER_CLAIMED"
        ? context.candidate
        : null,
}));
const forget = suspicionSetup.assign({ verdict: null, candidate: null });
const to = (target: string) => ({ target, actions: take });

const aboutLeader = (type: "suspicion.report" | "role.end") =>
  ({
    type,
    params: (step: WithContext) => ({
      leader: suspected(step).leader,
      failing: suspected(step).failing,
    }),
  }) as const;

const aboutEpoch = (type: "epoch.skip" | "threat.report") =>
  ({
    type,
    params: (step: WithContext) => {
      const { server, epoch } = verdictIn<"EPOCH_OVERTAKEN" | "OTHER_HISTORY">(step);
      return { server, epoch };
    },
  }) as const;

const leaderless = suspicionSetup.createStateConfig({
  id: "leaderless",
  description: "The server has no role.",
  initial: "waiting",
  states: {
    waiting: { description: "It waits for votes, or for its disk." },
    appointing: {
      description:
        "A quorum-connected server could lead. " +
        "Votes cannot show that to servers that reach no quorum.",
      on: {
        CANDIDATE_FOUND: { guard: "sameCandidate", actions: take },
        LEADER_CLAIMED: {
          guard: "claimedByCandidate",
          actions: take,
          description: "Other followers were a beat faster.",
        },
      },
      after: {
        timeForVotes: {
          target: "waiting",
          actions: [
            {
              type: "election.appoint",
              params: ({ context }) => ({ vote: context.candidate as Vote }),
            },
            assign({
              appointments: ({ context }) =>
                context.appointments + Number(context.candidate?.leader === context.self),
            }),
            forget,
          ],
        },
      },
    },
    behind: {
      description: "Only this server reaches a quorum, and it lacks txns that may be committed.",
      after: { confirmation: "constrained" },
    },
    constrained: {
      description: "Nobody can lead until a server with those txns reaches a quorum.",
      entry: {
        type: "constraint.report",
        params: (step) => ({ ahead: verdictIn<"HISTORY_ELSEWHERE">(step).ahead }),
      },
    },
  },
});

const trusting = suspicionSetup.createStateConfig({
  description: "The leader is heard, is quorum-connected, and has a disk that has not failed.",
  initial: "recent",
  states: {
    recent: {
      description: "The last election may not have helped.",
      after: { calmPeriod: "calm" },
    },
    calm: {
      description: "This leader has lasted, so earlier false alarms are forgotten.",
      entry: assign({ replaced: [], appointments: 0 }),
    },
    overtaken: {
      description: "This server leads, and a member cannot join it until there is a later epoch.",
      after: {
        confirmation: { target: "#leaderless", actions: [aboutEpoch("epoch.skip"), forget] },
      },
    },
    threatened: {
      description:
        "This server leads, and another one would win an election with a foreign " +
        "history. So it stays.",
      after: { confirmation: { actions: aboutEpoch("threat.report") } },
    },
  },
});

const suspecting = suspicionSetup.createStateConfig({
  description:
    "The leader fails this server, which keeps its role: its own link may be the problem.",
  tags: "suspectsLeader",
  entry: aboutLeader("suspicion.report"),
  initial: "holdingOff",
  on: { LEADER_SUSPECTED: { guard: "sameLeader", actions: take } },
  states: {
    holdingOff: {
      description:
        "An election may cost more than it helps: " +
        "the disk is slow, or the last one was a false alarm.",
      always: { guard: "noReasonToWait", target: "preVoting" },
      after: { holdOff: "preVoting" },
    },
    preVoting: {
      description: "Its heartbeats say that this server would replace the leader.",
      tags: "preVotes",
      always: { guard: "quorumAgrees", target: "leaving" },
    },
    leaving: {
      description:
        "A quorum would replace the leader. " +
        "It gets one more beat, since all links may just have come back.",
      tags: "preVotes",
      always: { guard: "quorumDisagrees", target: "preVoting" },
      after: {
        beat: {
          target: "#leaderless",
          actions: [
            aboutLeader("role.end"),
            assign(({ context }) => {
              const { leader, isEstablished } = suspected({ context });
              return isEstablished
                ? { replaced: [...context.replaced.slice(-1), leader], appointments: 0 }
                : {};
            }),
            forget,
          ],
        },
      },
    },
  },
});

const leader = suspicionSetup.createStateConfig({
  description: "What this server thinks of the leader that it has elected, which may be itself.",
  initial: "leaderless",
  on: {
    NO_LEADER: to(".leaderless"),
    LEADER_CLAIMED: {
      ...to(".leaderless"),
      description:
        "One peer's word is not enough to join an established leader: " +
        "the election needs a quorum's.",
    },
    CANDIDATE_FOUND: to(".leaderless.appointing"),
    HISTORY_ELSEWHERE: to(".leaderless.behind"),
    LEADER_ENDED: {
      target: ".leaderless",
      description: "The server that was elected has ended before it could lead.",
      actions: ["role.abandon", forget],
    },
    LEADER_WORKS: to(".trusting"),
    EPOCH_OVERTAKEN: to(".trusting.overtaken"),
    OTHER_HISTORY: to(".trusting.threatened"),
    LEADER_SUSPECTED: to(".suspecting"),
  },
  states: { leaderless, trusting, suspecting },
});

const measure = suspicionSetup.assign({
  writeMs: ({ context: { writeMs, beatMs, syncLimitMs }, event }) => {
    const tookMs = event.type === "WRITE_ENDED" ? Math.min(event.tookMs, syncLimitMs) : 0;
    return Math.max(tookMs, writeMs > beatMs ? writeMs / 2 : 0);
  },
});
const recover = { target: "working", actions: [measure, "recovery.report"] } as const;

const disk = suspicionSetup.createStateConfig({
  description: "Whether writes to the log and the epoch files end.",
  initial: "working",
  on: { WRITE_ENDED: { target: ".working", actions: measure } },
  states: {
    working: { description: "No write has been waiting for a beat.", on: { WRITE_WAITS: "busy" } },
    busy: {
      description: "A write waits. Until it ends, this server's pre-vote does not count.",
      on: { DISK_FULL: "full" },
      after: { stallLimit: "stalled" },
    },
    full: {
      description: "The disk is full. The others may be too, and get a moment to say so.",
      after: { silence: "failed" },
    },
    stalled: {
      description:
        "The disk is very slow, or hangs. " +
        "A leader stays, because its followers can commit without it.",
      tags: "diskStalled",
      entry: "stall.report",
      on: { WRITE_ENDED: recover },
      after: { initLimit: "failed" },
    },
    failed: {
      description:
        "The disk is full or hangs. " +
        "Heartbeats say so, and a quorum with working disks replaces such a leader.",
      tags: "diskStalled",
      on: { WRITE_ENDED: recover },
    },
  },
});

export const suspicionMachine = suspicionSetup.createMachine({
  id: "suspicion",
  context: ({ input }) => ({
    ...input,
    verdict: null,
    candidate: null,
    appointments: 0,
    replaced: [],
    writeMs: 0,
  }),
  type: "parallel",
  states: { leader, disk },
});
