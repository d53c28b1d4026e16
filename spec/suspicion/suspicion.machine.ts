/**
 * When a server gives up a leader whose connection is still open. A machine can freeze without
 * closing a socket. Apache ZooKeeper then waits for syncLimit; this chart replaces such a leader
 * soon after `zoetrope.suspectAfter`, but keeps one that is merely slow
 * (docs/design/failure-detection.md).
 *
 * 1. *Failure detector*: a follower suspects a leader that has been silent for `suspectAfter`.
 * 2. *Check quorum*: a leader that hears no quorum says so, and is suspected too.
 * 3. *Pre-vote*: a server that suspects its leader only says so, and keeps its role. The election
 *    starts when a quorum has said the same.
 *
 * Servers exchange a heartbeat once per *beat*, a fifth of `suspectAfter`. At each beat a server
 * draws a *verdict* from the heartbeats of the others (cluster-view.ts), and sends it to this chart
 * if it has changed. The chart decides when a verdict has lasted long enough to act on it.
 *
 * The chart has two parallel regions, `leader` and `disk`. Its delays are counted in the server's
 * own beats, so a pause of the process counts as one beat, and does not make the others look
 * silent. Diagram: docs/charts/suspicion.svg.
 */
import { assign, setup } from "xstate";
import { chartActions } from "../chart-actions.ts";
import type { Epoch, ServerId, Vote } from "../vocabulary.ts";
import type { LeaderFailure, SuspicionVerdict, Verdict } from "./cluster-view.ts";

/** `zoetrope.suspectAfter` has this many beats, so one late heartbeat causes no suspicion. */
export const BEATS_OF_SILENCE = 5;

/** An election waits for the log, two epochs and the history, one after the other. */
const WRITES_PER_ELECTION = 4;

/** Pauses are forgotten once a leader has lasted this many times syncLimit. */
const SYNC_LIMITS_UNTIL_CALM = 3;

interface SuspicionInput {
  readonly self: ServerId;
  readonly beatMs: number;

  /** The longest delay that is still normal: `tickTime` or `suspectAfter`, whichever is longer. */
  readonly patienceMs: number;

  readonly syncLimitMs: number;
  readonly initLimitMs: number;
}

interface SuspicionContext extends SuspicionInput {
  /** The latest verdict; null once the chart has acted on it. */
  readonly verdict: Verdict | null;

  /** The vote with which heartbeats would decide the election. */
  readonly candidate: Vote | null;

  /**
   * How often heartbeats have made this server the leader without lasting success. Each attempt
   * doubles the wait before the next.
   */
  readonly selfAppointments: number;

  /** The last leader that this server has suspected, until that server is heard again. */
  readonly suspect: ServerId | null;

  /**
   * The longest silence of a suspected leader that has turned out to be a pause. It is forgotten
   * once a leader has lasted.
   */
  readonly longestPauseMs: number;

  /**
   * The duration of the slowest recent disk write. Only faster writes lower it, because an idle
   * disk says nothing about its speed.
   */
  readonly slowestWriteMs: number;
}

export type SuspicionEvent =
  | Verdict
  /** A server is heard again after a silence. `tookMs` is a multiple of the beat. */
  | { readonly type: "PAUSE_ENDED"; readonly server: ServerId; readonly tookMs: number }
  /** A write has been waiting for a whole beat. */
  | { readonly type: "WRITE_WAITS" }
  | { readonly type: "DISK_FULL" }
  /** A write has ended. `tookMs` is a multiple of the beat. */
  | { readonly type: "WRITE_ENDED"; readonly tookMs: number };

/** What the chart asks its server to do. Each `.report` writes a log message. */
export type SuspicionEffect =
  | {
      readonly type: "suspicion.report";
      readonly leader: ServerId;
      readonly failing: LeaderFailure;
    }
  /** Why the pre-vote is held back, and for how long for each reason. */
  | ({ readonly type: "holdOff.report" } & HoldOff)
  /** Ends this server's role, as a follower or as the leader. */
  | { readonly type: "role.end"; readonly leader: ServerId; readonly failing: LeaderFailure }
  /**
   * If this leader is replaced, it or its learners may go on answering clients until syncLimit has
   * passed. So the next leader must not begin the sessions' timeouts before that.
   */
  | { readonly type: "sessions.prolong" }
  /** Ends the role of the leader, so that the next epoch is later than `epoch`. */
  | { readonly type: "epoch.skip"; readonly server: ServerId; readonly epoch: Epoch }
  /** Warns that `server` would win the next election with a foreign history. */
  | { readonly type: "foreignHistory.warn"; readonly server: ServerId; readonly epoch: Epoch }
  /** Ends the election with this vote, although no quorum of votes was seen. */
  | { readonly type: "election.appoint"; readonly vote: Vote }
  /** Warns that nobody can lead, because the servers `ahead` reach no quorum. */
  | { readonly type: "noPossibleLeader.warn"; readonly ahead: readonly ServerId[] }
  /** The disk hangs; the disk works again. */
  | { readonly type: "stall.report" }
  | { readonly type: "diskRecovery.report" };

type WithContext = { readonly context: SuspicionContext };

/** The verdict in the context. The caller knows its type from the state that the chart is in. */
function verdictIn<Type extends Verdict["type"]>({ context }: WithContext) {
  return context.verdict as Extract<Verdict, { type: Type }>;
}

/** The verdict while the chart is in `suspecting`. */
const suspicionIn = verdictIn<SuspicionVerdict["type"]>;

interface HoldOff {
  /** As long as an election would take on this server's disk. */
  readonly forDiskMs: number;

  /**
   * Until the silence has lasted a beat longer than the longest recent pause of a leader, as in
   * Chandra and Toueg's eventually perfect failure detector. A false alarm at least doubles the
   * time, or pauses that vary in length would cause one election after the other.
   */
  readonly forPauseMs: number;
}

/** How long a serving server holds its pre-vote back. */
function holdOffOf({ context }: WithContext): HoldOff {
  const { slowestWriteMs, longestPauseMs, beatMs } = context;
  if (!suspicionIn({ context }).isEstablished) return { forDiskMs: 0, forPauseMs: 0 };

  const suspectAfterMs = BEATS_OF_SILENCE * beatMs;
  const toleratedMs = Math.max(longestPauseMs + beatMs, 2 * suspectAfterMs);
  return {
    forDiskMs: WRITES_PER_ELECTION * slowestWriteMs,
    forPauseMs: longestPauseMs === 0 ? 0 : toleratedMs - suspectAfterMs,
  };
}

function holdOffMs(args: WithContext): number {
  const { forDiskMs, forPauseMs } = holdOffOf(args);
  return forDiskMs + forPauseMs;
}

/**
 * How long votes may still decide the election, before heartbeats do. Votes come first, because
 * Apache's servers take part in them.
 */
function timeForVotesMs({ context }: WithContext): number {
  const { self, candidate, selfAppointments, beatMs, syncLimitMs } = context;

  // Any other candidate leads already and waits for followers, so it no longer votes.
  if (candidate?.leader !== self) return beatMs;

  return Math.min((BEATS_OF_SILENCE - 1) * beatMs * 2 ** selfAppointments, syncLimitMs);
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
    needsNoHoldOff: (args) => holdOffMs(args) === 0 || suspicionIn(args).quorum === "without us",
    quorumPreVotes: (args) => suspicionIn(args).quorum !== "none",
    noQuorumPreVotes: (args) => suspicionIn(args).quorum === "none",
    wasPauseOfLeader: ({ context, event }) =>
      event.type === "PAUSE_ENDED" &&
      event.server === context.suspect &&
      event.tookMs < context.syncLimitMs,
    sameLeader: ({ context, event }) =>
      event.type === "LEADER_SUSPECTED" && event.leader === suspicionIn({ context }).leader,
    sameCandidate: ({ context, event }) =>
      event.type === "CANDIDATE_FOUND" && event.vote.leader === context.candidate?.leader,
    claimedByCandidate: ({ context, event }) =>
      event.type === "LEADER_CLAIMED" && event.leader === context.candidate?.leader,
  },
  delays: {
    beat: ({ context }) => context.beatMs,
    holdOff: holdOffMs,
    timeForVotes: timeForVotesMs,
    // A verdict that lasts this long is not just the effect of a restart or a change of leader.
    confirmation: ({ context }) => context.patienceMs,
    calmPeriod: ({ context }) => SYNC_LIMITS_UNTIL_CALM * context.syncLimitMs,
    suspectAfter: ({ context }) => BEATS_OF_SILENCE * context.beatMs,
    stallLimit: ({ context }) => context.patienceMs,
    // The rest of initLimit, since this delay begins only when the write counts as stalled.
    initLimit: ({ context }) => Math.max(0, context.initLimitMs - context.patienceMs),
  },
});

/** Stores the event as the latest verdict, and keeps the candidate only while it is confirmed. */
const storeVerdict = suspicionSetup.assign({
  verdict: ({ event }) => event as Verdict,
  candidate: ({ context, event }) => {
    if (event.type === "CANDIDATE_FOUND") return event.vote;
    return event.type === "LEADER_CLAIMED" ? context.candidate : null;
  },
});

/** After this, the next verdict is sent to the chart even if it is the same as the last. */
const forgetVerdict = suspicionSetup.assign({ verdict: null, candidate: null });

/** The transition that stores a verdict and goes to its state. */
const storeAndGoTo = (target: string) => ({ target, actions: storeVerdict });

/** An effect whose params are the suspected leader and the reason. */
const aboutLeader = (type: "suspicion.report" | "role.end") =>
  ({
    type,
    params: (args: WithContext) => {
      const { leader, failing } = suspicionIn(args);
      return { leader, failing };
    },
  }) as const;

/** An effect whose params are the member that has a later epoch, and that epoch. */
const aboutEpoch = (type: "epoch.skip" | "foreignHistory.warn") =>
  ({
    type,
    params: (args: WithContext) => {
      const { server, epoch } = verdictIn<"EPOCH_OVERTAKEN" | "OTHER_HISTORY">(args);
      return { server, epoch };
    },
  }) as const;

// --- The region `leader`

const trusting = suspicionSetup.createStateConfig({
  description: "The leader is heard, is quorum-connected, and has a disk that has not failed.",
  initial: "recent",
  on: { LEADER_WORKS: storeAndGoTo(".recent"), LEADER_SUSPECTED: storeAndGoTo("suspecting") },
  states: {
    recent: {
      description: "The leader is new. It is too early to say that the last election has helped.",
      after: { calmPeriod: "calm" },
    },

    calm: {
      description: "This leader has lasted, so earlier pauses are forgotten.",
      entry: assign({ suspect: null, longestPauseMs: 0, selfAppointments: 0 }),
    },

    overtaken: {
      description: "This server leads, and a member cannot join it until there is a later epoch.",
      after: {
        confirmation: { target: "#leaderless", actions: [aboutEpoch("epoch.skip"), forgetVerdict] },
      },
    },

    threatened: {
      description:
        "This server leads, and another one would win an election with a foreign history. " +
        "So this server stays, and warns the operator.",
      after: { confirmation: { actions: aboutEpoch("foreignHistory.warn") } },
    },
  },
});

/** An established leader is being replaced, so earlier elections have had success. */
const recordReplacement = suspicionSetup.assign(({ context }) =>
  suspicionIn({ context }).isEstablished ? { selfAppointments: 0 } : {},
);

const recordSuspect = suspicionSetup.assign({ suspect: (args) => suspicionIn(args).leader });

const suspecting = suspicionSetup.createStateConfig({
  description:
    "The leader seems to have failed. This server keeps its role: its own link may be at fault.",
  tags: "suspectsLeader",
  entry: [aboutLeader("suspicion.report"), recordSuspect],
  initial: "holdingOff",
  on: {
    LEADER_WORKS: storeAndGoTo("trusting"),
    LEADER_SUSPECTED: [
      { guard: "sameLeader", actions: storeVerdict },
      { ...storeAndGoTo("suspecting"), reenter: true },
    ],
  },
  states: {
    holdingOff: {
      description:
        "An election may cost more than it helps: " +
        "the disk is slow, or a leader has recently come back from such a silence.",
      entry: { type: "holdOff.report", params: holdOffOf },
      always: { guard: "needsNoHoldOff", target: "preVoting" },
      after: { holdOff: "preVoting" },
    },
    preVoting: {
      description: "Pre-vote: this server's heartbeats say that it would replace the leader.",
      tags: "preVotes",
      entry: "sessions.prolong",
      always: { guard: "quorumPreVotes", target: "leaving" },
    },

    leaving: {
      description:
        "A quorum would replace the leader. " +
        "The leader gets one more beat, since the heartbeats that say so may be old.",
      tags: "preVotes",
      always: { guard: "noQuorumPreVotes", target: "preVoting" },
      after: {
        beat: {
          target: "#leaderless",
          actions: [aboutLeader("role.end"), recordReplacement, forgetVerdict],
        },
      },
    },
  },
});

const leaderless = suspicionSetup.createStateConfig({
  id: "leaderless",
  description: "The server has no role.",
  initial: "electing",
  on: { LEADER_WORKS: storeAndGoTo("trusting"), LEADER_SUSPECTED: storeAndGoTo("suspecting") },
  states: {
    electing: { description: "The server takes part in the election, once its disk is idle." },

    appointing: {
      description:
        "A quorum-connected server could lead. " +
        "Votes cannot show that to servers that reach no quorum.",
      on: {
        // These have no target, so the wait for votes does not begin again.
        CANDIDATE_FOUND: { guard: "sameCandidate", actions: storeVerdict },
        LEADER_CLAIMED: {
          guard: "claimedByCandidate",
          actions: storeVerdict,
          description: "Other followers have established the candidate a beat earlier.",
        },
      },
      after: {
        timeForVotes: {
          target: "electing",
          actions: [
            {
              type: "election.appoint",
              params: ({ context }) => ({ vote: context.candidate as Vote }),
            },
            assign({
              selfAppointments: ({ context }) =>
                context.candidate?.leader === context.self
                  ? context.selfAppointments + 1
                  : context.selfAppointments,
            }),
            forgetVerdict,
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
        type: "noPossibleLeader.warn",
        params: (args) => ({ ahead: verdictIn<"HISTORY_ELSEWHERE">(args).ahead }),
      },
    },
  },
});

const leader = suspicionSetup.createStateConfig({
  description: "What this server thinks of the leader that it has elected, which may be itself.",
  // A server suspects nobody before its first beat, nor ever if it has no heartbeats.
  initial: "trusting",
  on: {
    PAUSE_ENDED: [
      {
        guard: "wasPauseOfLeader",
        description:
          "The suspicion was a false alarm. Apache ZooKeeper would have kept that leader.",
        actions: assign({
          suspect: null,
          longestPauseMs: ({ context, event }) => Math.max(context.longestPauseMs, event.tookMs),
        }),
      },
      {},
    ],

    NO_LEADER: storeAndGoTo(".leaderless"),
    LEADER_CLAIMED: {
      ...storeAndGoTo(".leaderless"),
      description:
        "One peer's word is not enough to join an established leader: " +
        "the election needs a quorum's.",
    },

    CANDIDATE_FOUND: storeAndGoTo(".leaderless.appointing"),
    HISTORY_ELSEWHERE: storeAndGoTo(".leaderless.behind"),
    EPOCH_OVERTAKEN: storeAndGoTo(".trusting.overtaken"),
    OTHER_HISTORY: storeAndGoTo(".trusting.threatened"),
  },
  states: { trusting, suspecting, leaderless },
});

// --- The region `disk`

/** A slow write raises the estimate at once. Each faster write halves it, and at last clears it. */
const recordWriteTime = suspicionSetup.assign({
  slowestWriteMs: ({ context: { slowestWriteMs, beatMs, syncLimitMs }, event }) => {
    const tookMs = event.type === "WRITE_ENDED" ? Math.min(event.tookMs, syncLimitMs) : 0;
    const decayedMs = slowestWriteMs > beatMs ? slowestWriteMs / 2 : 0;
    return Math.max(tookMs, decayedMs);
  },
});

const recover = { target: "working", actions: [recordWriteTime, "diskRecovery.report"] } as const;

const disk = suspicionSetup.createStateConfig({
  description: "Whether writes to the log and the epoch files complete.",
  initial: "working",
  on: { WRITE_ENDED: { target: ".working", actions: recordWriteTime } },
  states: {
    working: { description: "No write has been waiting for a beat.", on: { WRITE_WAITS: "busy" } },

    busy: {
      description: "A write waits. Until it ends, this server's pre-vote does not count.",
      on: { DISK_FULL: "full" },
      after: { stallLimit: "stalled" },
    },

    full: {
      description: "The disk is full. The other disks may be too, and get a moment to show it.",
      after: { suspectAfter: "failed" },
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
    selfAppointments: 0,
    suspect: null,
    longestPauseMs: 0,
    slowestWriteMs: 0,
  }),
  type: "parallel",
  states: { leader, disk },
});
