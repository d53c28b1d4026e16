/**
 * Fast leader election of one server, from the first notification to the final vote, with which it
 * answers servers that join later. Source: FastLeaderElection (lookForLeader, WorkerReceiver);
 * described in "Zab: High-performance broadcast", section VI, and in Medeiros, "ZooKeeper's atomic
 * broadcast protocol". Diagram: election.
 *
 * Difference from Apache ZooKeeper: if every voter has either voted for the candidate or is known
 * to be unreachable, no better vote can arrive, so the server decides without the finalize wait
 * (deviations.md, "finalize wait").
 */
import { assign, setup } from "xstate";
import { implementing } from "../abstract-actions.ts";
import { chartActions } from "../chart-actions.ts";
import { isVoter } from "../quorum.ts";
import {
  type Epoch,
  NO_ZXID,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../vocabulary.ts";
import {
  afterVote,
  afterWord,
  candidateHasQuorum,
  counts,
  departs,
  type ElectionContext,
  type ElectionEvent,
  type ElectionInput,
  eligible,
  everyoneSpoke,
  hasLostHistory,
  leadsByItsOwnConfiguration,
  type Notification,
  outvoted,
  settledEnsemble,
  surprises,
} from "./counting.ts";
import { type Ballot, beats } from "./vote-order.ts";

/** FastLeaderElection.finalizeWait and notification intervals, in ms. */
const FINALIZE_WAIT_MS = 200;
export const MIN_NOTIFICATION_INTERVAL_MS = 200;
/** Apache ZooKeeper waits up to a minute, which a server that is reachable again would wait too. */
const MAX_NOTIFICATION_INTERVAL_MS = 1600;

/**
 * With an election every millisecond, this round would be reached after 9000 years. Votes of later
 * rounds are invalid and are dropped earlier (src/server/replication/plausibility-checks.ts). The
 * limit keeps the round within the range of safe integers.
 */
export const MAX_ROUND = 2 ** 48;

export type ElectionEffect =
  /**
   * Sends to `to`, by default to every other voter (the server's own vote is in `ballots` from the
   * start).
   */
  | {
      readonly type: "notification.broadcast";
      readonly vote: Vote;
      readonly to?: readonly ServerId[];
    }
  | {
      readonly type: "notification.answer";
      readonly to: ServerId;
      readonly vote: Vote;
      readonly settled: boolean;
    }
  /** Opens channels to voters that have none. */
  | { readonly type: "channels.connect" }
  | { readonly type: "election.decided"; readonly vote: Vote }
  /** The elected leader will never have a quorum, so the server must start a new election. */
  | { readonly type: "election.outvoted" };

const NOBODY: Vote = {
  leader: -1 as ServerId,
  zxid: NO_ZXID,
  electionEpoch: 0,
  peerEpoch: -1 as Epoch,
};

function ownVote(context: ElectionContext, round: number, zxid: Zxid, currentEpoch: Epoch): Vote {
  // A non-voter proposes nothing and adopts the voters' decision.
  if (!isVoter(context.quorum, context.self)) return { ...NOBODY, electionEpoch: round };
  return { leader: context.self, zxid, electionEpoch: round, peerEpoch: currentEpoch };
}

const isNotification = (event: ElectionEvent, ...states: PeerState[]): event is Notification =>
  event.type === "NOTIFICATION" && states.includes(event.state);

/**
 * A leader with another configuration is joined when it confirms its role, and a quorum of that
 * configuration does so too. These servers have not spoken, and our broadcast may not reach them.
 * The leader's voters are asked only after our own have not sufficed for one interval.
 */
function unheardWitnesses(
  context: ElectionContext,
  { state, quorum, vote }: Notification,
): readonly ServerId[] {
  if (quorum === undefined || vote.leader === context.self) return [];
  const isUnheard = (id: ServerId) =>
    id !== context.self && context.outOfElection[id] === undefined;
  if (state !== "LEADING") return [vote.leader].filter(isUnheard);
  if (context.intervalMs === MIN_NOTIFICATION_INTERVAL_MS) return [];
  return quorum.voters.filter(
    (id) => id !== vote.leader && !isVoter(context.quorum, id) && isUnheard(id),
  );
}

/** Tells the sender of a notification our vote, and whether our election is finished. */
const answer = (settled: boolean) =>
  ({
    type: "notification.answer",
    params: ({ context, event }: { context: ElectionContext; event: Notification }) => ({
      to: event.from,
      vote: context.proposal,
      settled,
    }),
  }) as const;

const look = { target: "looking", meta: implementing("stand", "vote") } as const;
const decide = { target: "#election.settled", meta: implementing("elect") } as const;

export const electionMachine = setup({
  types: {
    context: {} as ElectionContext,
    events: {} as ElectionEvent,
    input: {} as ElectionInput,
  },
  actions: chartActions<ElectionEffect>(),
  guards: {
    /** A vote of an older round: its sender is sent our vote and moves to our round. */
    fromOlderRound: ({ context, event }) =>
      isNotification(event, "LOOKING") && event.vote.electionEpoch < context.round,
    ignorable: ({ context, event }) =>
      !counts({ context, event }) ||
      (event.type === "NOTIFICATION" && event.vote.zxid === NO_ZXID) ||
      isNotification(event, "OBSERVING") ||
      (isNotification(event, "LOOKING") && hasLostHistory(context)),
    establishedElsewhere: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING") && leadsByItsOwnConfiguration(context, event),
    lacksWitnesses: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING", "OBSERVING") &&
      unheardWitnesses(context, event).length > 0,
    /** A notification from a server that is a voter only in a different configuration. */
    fromOtherConfiguration: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING") &&
      event.quorum !== undefined &&
      !counts({ context, event }),
    /**
     * A server in a later round would not count our answer, but answer it, and so on without end.
     */
    foreignLooking: ({ context, event }) =>
      isNotification(event, "LOOKING") &&
      !counts({ context, event }) &&
      event.vote.electionEpoch <= context.round,
    /** The vote changes our proposal or our round, so all voters must be notified. */
    changesProposal: ({ context, event }) =>
      isNotification(event, "LOOKING") &&
      (event.vote.electionEpoch > context.round ||
        beats(eligible(context, event), event.vote, context.proposal)),
    completesQuorum: ({ context, event }) =>
      isNotification(event, "LOOKING") && candidateHasQuorum(afterVote(context, event)),
    /**
     * The sender had already finished its election when our vote arrived, so it did not count our
     * vote, and now it is looking again. Apache ZooKeeper repeats the vote only after the
     * notification interval.
     */
    missedOurVote: ({ context, event }) =>
      isNotification(event, "LOOKING") && context.outOfElection[event.from] !== undefined,
    looking: ({ event }) => isNotification(event, "LOOKING"),
    runningEnsemble: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING") && settledEnsemble(context, event),
    outvoted: ({ context, event }) =>
      isNotification(event, "LOOKING") && departs(context, event) && outvoted(context, event),
    departs: ({ context, event }) => isNotification(event, "LOOKING") && departs(context, event),
    fromSettled: ({ event }) => isNotification(event, "FOLLOWING", "LEADING"),
    everyoneSpoke: ({ context }) => everyoneSpoke(context),
    quorumReached: ({ context }) => candidateHasQuorum(context),
    quorumLost: ({ context }) => !candidateHasQuorum(context),
  },
  delays: {
    interval: ({ context }) => context.intervalMs,
    finalizeWait: FINALIZE_WAIT_MS,
  },
}).createMachine({
  id: "election",
  context: ({ input }) => ({
    ...input,
    round: 0,
    initialVote: NOBODY,
    proposal: NOBODY,
    ballots: {},
    outOfElection: {},
    departed: {},
    wasSurprised: false,
    unreachable: [],
    intervalMs: MIN_NOTIFICATION_INTERVAL_MS,
  }),
  initial: "idle",
  on: {
    MEMBERSHIP_CHANGED: { actions: assign({ quorum: ({ event }) => event.quorum }) },
    CHANNEL_UP: {
      actions: assign({
        unreachable: ({ context, event }) => context.unreachable.filter((id) => id !== event.peer),
      }),
    },
    CHANNEL_DOWN: {
      actions: assign({
        unreachable: ({ context, event }) =>
          context.unreachable.includes(event.peer)
            ? context.unreachable
            : [...context.unreachable, event.peer],
      }),
    },
  },
  states: {
    idle: {
      description: "The server is still recovering its data and has no vote yet.",
      on: {
        LOOK: look,
        // Before its own history is known, the server has no vote; the sender repeats its
        // notification.
        NOTIFICATION: {},
      },
    },
    looking: {
      description: "Exchanging votes until a quorum votes for the same server.",
      initial: "collecting",
      entry: [
        assign(({ context, event }) => {
          if (event.type !== "LOOK") return {};
          // A non-voter begins no rounds. If it were in a later one than the voters, it could not
          // count their votes.
          const round = isVoter(context.quorum, context.self)
            ? Math.min(context.round + 1, MAX_ROUND)
            : 0;
          const vote = ownVote(context, round, event.zxid, event.currentEpoch);
          const ballots: Readonly<Record<number, Ballot>> = isVoter(context.quorum, context.self)
            ? { [context.self]: { vote, state: "LOOKING" } }
            : {};
          return {
            round,
            initialVote: vote,
            proposal: vote,
            ballots,
            outOfElection: {},
            intervalMs: MIN_NOTIFICATION_INTERVAL_MS,
          };
        }),
        "channels.connect",
        { type: "notification.broadcast", params: ({ context }) => ({ vote: context.proposal }) },
      ],
      on: {
        APPOINTED: {
          target: "settled",
          description: "This server cannot see a quorum of votes for a server that can lead.",
          actions: assign({
            proposal: ({ context, event }) => ({ ...event.vote, electionEpoch: context.round }),
          }),
        },
        NOTIFICATION: [
          {
            guard: "foreignLooking",
            description: "An observer asks for the leader.",
            actions: answer(false),
          },
          {
            guard: "establishedElsewhere",
            description:
              "A leader with a different configuration is established by that " +
              "configuration: join it.",
            target: "settled",
            actions: assign(({ context, event }) => ({
              round: Math.max(context.round, event.vote.electionEpoch),
              proposal: event.vote,
              outOfElection: afterWord(context, event).outOfElection,
            })),
          },
          {
            guard: "lacksWitnesses",
            description: "The configurations differ: ask the leader, then its voters.",
            actions: [
              assign({
                outOfElection: ({ context, event }) => afterWord(context, event).outOfElection,
              }),
              {
                type: "notification.broadcast",
                params: ({ context, event }) => ({
                  to: unheardWitnesses(context, event),
                  vote: context.proposal,
                }),
              },
            ],
          },
          {
            guard: "fromOtherConfiguration",
            actions: assign({
              outOfElection: ({ context, event }) => afterWord(context, event).outOfElection,
            }),
          },
          {
            guard: "ignorable",
            description: "The sender or its candidate is not a voter, or has lost its history.",
          },
          {
            guard: "fromOlderRound",
            actions: answer(false),
          },
          {
            guard: "runningEnsemble",
            description: "A quorum already follows a leader that confirms it: join it.",
            target: "settled",
            actions: assign(({ context, event }) => ({
              // The round never decreases (E5), although Apache ZooKeeper adopts the ensemble's
              // round unchanged.
              round: Math.max(context.round, event.vote.electionEpoch),
              proposal: event.vote,
              outOfElection: afterWord(context, event).outOfElection,
            })),
          },
          {
            guard: "fromSettled",
            actions: assign(({ context, event }) => {
              const { ballots, outOfElection } = afterWord(context, event);
              return { ballots, outOfElection };
            }),
          },
          {
            guard: "changesProposal",
            meta: implementing("vote"),
            target: ".weighing",
            actions: [
              assign(({ context, event }) => {
                const { round, proposal, ballots } = afterVote(context, event);
                return { round, proposal, ballots };
              }),
              {
                type: "notification.broadcast",
                params: ({ context }) => ({ vote: context.proposal }),
              },
            ],
          },
          {
            guard: "missedOurVote",
            description:
              "The sender started its election after our vote had arrived: repeat the vote.",
            actions: [
              assign(({ context, event }) => {
                const { [event.from]: _, ...outOfElection } = context.outOfElection;
                return { outOfElection, ballots: afterVote(context, event).ballots };
              }),
              answer(false),
            ],
          },
          {
            guard: "completesQuorum",
            target: ".weighing",
            actions: assign(({ context, event }) => ({
              ballots: afterVote(context, event).ballots,
            })),
          },
          {
            guard: "looking",
            actions: assign(({ context, event }) => ({
              ballots: afterVote(context, event).ballots,
            })),
          },
        ],
      },
      states: {
        collecting: {
          description:
            "There is no quorum yet. The vote is repeated at increasing intervals, " +
            "and lost connections are opened again.",
          always: {
            guard: "quorumReached",
            target: "finalizing",
            description: "This is the only voter, or enough votes had already arrived.",
          },
          after: {
            interval: {
              target: "collecting",
              reenter: true,
              actions: [
                assign({
                  intervalMs: ({ context }) =>
                    Math.min(context.intervalMs * 2, MAX_NOTIFICATION_INTERVAL_MS),
                }),
                "channels.connect",
                {
                  type: "notification.broadcast",
                  params: ({ context }) => ({ vote: context.proposal }),
                },
              ],
            },
          },
        },
        weighing: {
          description:
            "The own vote or the received votes have changed: check whether there is a quorum now.",
          always: [{ guard: "quorumReached", target: "finalizing" }, { target: "collecting" }],
        },
        finalizing: {
          description: "A quorum agrees. Waiting a moment, because a better vote may still arrive.",
          always: [
            { guard: "everyoneSpoke", ...decide },
            {
              guard: "quorumLost",
              target: "collecting",
              description: "One of these voters has changed its vote or has joined another leader.",
            },
          ],
          after: { finalizeWait: decide },
        },
      },
    },
    settled: {
      description: "The election is decided. Servers that are still looking are told the leader.",
      initial: "awaitingEpoch",
      entry: { type: "election.decided", params: ({ context }) => ({ vote: context.proposal }) },
      on: {
        LOOK: look,
        NOTIFICATION: [
          {
            guard: "looking",
            actions: answer(true),
          },
          // Servers that have finished their election need not answer each other.
          {},
        ],
        EPOCH_ESTABLISHED: {
          target: ".established",
          actions: assign({
            proposal: ({ context, event }) => ({ ...context.proposal, peerEpoch: event.epoch }),
          }),
        },
      },
      states: {
        awaitingEpoch: {
          description:
            "The leader needs a quorum to establish its epoch, " +
            "and voters may still change their votes.",
          entry: assign({ wasSurprised: false }),
          exit: assign({ departed: {} }),
          on: {
            NOTIFICATION: [
              {
                guard: "outvoted",
                description: "The leader or a quorum votes for another server.",
                actions: [
                  assign(({ context, event }) => ({
                    departed: { ...context.departed, [event.from]: event.vote },
                    wasSurprised: surprises(context, event),
                  })),
                  answer(true),
                  "election.outvoted",
                ],
              },
              {
                guard: "departs",
                actions: [
                  assign({
                    departed: ({ context, event }) => ({
                      ...context.departed,
                      [event.from]: event.vote,
                    }),
                  }),
                  answer(true),
                ],
              },
            ],
          },
        },
        established: {
          description:
            "The leader's epoch is established. This server follows it or is the leader.",
        },
      },
    },
  },
});
