/**
 * Fast leader election, as one server runs it: from its first vote to its decision, with which it
 * then answers servers that join later. The peer chart starts each election, and
 * src/server/replication/election/election-role.ts sends the messages.
 *
 * Each server votes for itself, and adopts every better vote that it receives. A vote is better if
 * its candidate has the more recent history (vote-order.ts). Once a quorum votes alike, the server
 * waits a moment for a still better vote (the *finalize wait*), and decides. Elections are numbered
 * in *rounds*, so that delayed votes of an earlier one are not counted. A server that has decided
 * is *settled*. One that starts late learns the leader from a quorum of settled servers.
 *
 * Difference from Apache ZooKeeper: if every voter has either voted for the candidate or is known
 * to be unreachable, the server decides without the finalize wait
 * (docs/differences/replication.md).
 *
 * Sources: FastLeaderElection (lookForLeader, WorkerReceiver); Medeiros, "ZooKeeper's atomic
 * broadcast protocol". Diagram: docs/charts/election.svg.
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
  afterSettledVote,
  afterVote,
  type Ballots,
  beatsProposal,
  candidateHasQuorum,
  defeatsLeader,
  type ElectionContext,
  type ElectionEvent,
  type ElectionInput,
  expectsNoBetterVote,
  hasLostHistory,
  isAmongNonVoters,
  isEligibleVote,
  isNoWitnessFor,
  isValidVote,
  leadsByItsOwnConfiguration,
  type Notification,
  namesUnexpectedCandidate,
  opposesLeader,
  revealsRunningEnsemble,
} from "./counting.ts";

/** How long a server whose vote has a quorum waits for a better vote, as in Apache ZooKeeper. */
const FINALIZE_WAIT_MS = 200;

/** The time until a server first repeats its vote. It doubles with each repetition. */
export const MIN_NOTIFICATION_INTERVAL_MS = 200;

/** Apache ZooKeeper goes up to a minute, which can delay an election as long after an outage. */
const MAX_NOTIFICATION_INTERVAL_MS = 1600;

/**
 * With an election every millisecond, this round would be reached after 9000 years. Votes of later
 * rounds are invalid and are dropped earlier (src/server/replication/links/plausibility-checks.ts).
 * The limit keeps the round within the range of safe integers.
 */
export const MAX_ROUND = 2 ** 48;

/** What the chart asks its server to do. */
export type ElectionEffect =
  /** Sends this server's vote to the servers in `to`, by default to all other voters. */
  | {
      readonly type: "notification.broadcast";
      readonly vote: Vote;
      readonly to?: readonly ServerId[];
    }
  /**
   * Sends the vote to one server. `settled`: this server has finished its election. `observes`: it
   * must not count as a follower.
   */
  | {
      readonly type: "notification.answer";
      readonly to: ServerId;
      readonly vote: Vote;
      readonly settled: boolean;
      readonly observes?: true;
    }
  /** Opens channels to voters that have none. */
  | { readonly type: "channels.connect" }
  /** Tells the peer chart who leads. */
  | { readonly type: "election.decided"; readonly vote: Vote }
  /** The elected leader will never have a quorum, so the server must start a new election. */
  | { readonly type: "election.outvoted" };

/** The vote of a server that has no candidate. */
const NOBODY: Vote = {
  leader: -1 as ServerId,
  zxid: NO_ZXID,
  electionEpoch: 0,
  peerEpoch: -1 as Epoch,
};

/** The vote with which a server begins an election. */
function ownVote(context: ElectionContext, round: number, zxid: Zxid, currentEpoch: Epoch): Vote {
  // A non-voter proposes nothing and adopts the voters' decision.
  if (!isVoter(context.quorum, context.self)) return { ...NOBODY, electionEpoch: round };

  return { leader: context.self, zxid, electionEpoch: round, peerEpoch: currentEpoch };
}

/** Whether the event is a notification whose sender is in one of these states. */
function isNotification(event: ElectionEvent, ...states: PeerState[]): event is Notification {
  return event.type === "NOTIFICATION" && states.includes(event.state);
}

/** Whether the event is the vote of a looking server, and this server may act on it. */
function isLookingVote(context: ElectionContext, event: ElectionEvent): event is Notification {
  return (
    isNotification(event, "LOOKING") && isValidVote(context, event) && !hasLostHistory(context)
  );
}

/** Like `isLookingVote`, for a vote of this server's own round. */
function isSameRoundVote(context: ElectionContext, event: ElectionEvent): event is Notification {
  return isLookingVote(context, event) && event.vote.electionEpoch === context.round;
}

/** Whether the event is the notification of a follower or a leader, and this server counts it. */
function isSettledVote(context: ElectionContext, event: ElectionEvent): event is Notification {
  return isNotification(event, "FOLLOWING", "LEADING") && isValidVote(context, event);
}

/**
 * The servers to ask after a settled server with another configuration has named its leader. That
 * leader is joined when it confirms its role, and a quorum of its configuration does so too. But
 * our broadcast reaches only our own voters, so the others must be asked specially.
 */
function witnessesToAsk(context: ElectionContext, event: Notification): readonly ServerId[] {
  const { state, quorum, vote } = event;
  if (quorum === undefined || vote.leader === context.self) return [];

  const hasNotAnswered = (id: ServerId) =>
    id !== context.self && context.outOfElection[id] === undefined;

  // The leader is asked first.
  if (state !== "LEADING") return [vote.leader].filter(hasNotAnswered);

  // Its voters are asked only after our own have not sufficed for one interval.
  if (context.resendIntervalMs === MIN_NOTIFICATION_INTERVAL_MS) return [];
  return quorum.voters.filter(
    (id) => id !== vote.leader && !isVoter(context.quorum, id) && hasNotAnswered(id),
  );
}

/** The action that tells the sender of a notification our vote, and whether we have decided. */
function answer(as: { settled: boolean; observes?: true }) {
  return {
    type: "notification.answer",
    params: ({ context, event }: { context: ElectionContext; event: Notification }) => ({
      to: event.from,
      vote: context.proposal,
      ...as,
    }),
  } as const;
}

/** The action that sends our vote to all other voters. */
const broadcastProposal = {
  type: "notification.broadcast",
  params: ({ context }: { context: ElectionContext }) => ({ vote: context.proposal }),
} as const;

// `implementing` names the steps of the proved protocol (spec/proof) that a transition takes.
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
    // Votes of looking servers
    voteOfNewerRound: ({ context, event }) =>
      isLookingVote(context, event) && event.vote.electionEpoch > context.round,
    voteOfOlderRound: ({ context, event }) =>
      isLookingVote(context, event) && event.vote.electionEpoch < context.round,
    betterVoteOfThisRound: ({ context, event }) =>
      isSameRoundVote(context, event) && beatsProposal(context, event),
    senderMissedOurVote: ({ context, event }) =>
      isSameRoundVote(context, event) && context.outOfElection[event.from] !== undefined,
    quorumAgreesAfterVote: ({ context, event }) =>
      isSameRoundVote(context, event) && candidateHasQuorum(afterVote(context, event)),
    voteOfThisRound: ({ context, event }) => isSameRoundVote(context, event),

    // Settled servers with another configuration
    otherConfigurationHasLeader: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING") && leadsByItsOwnConfiguration(context, event),
    otherConfigurationUnconfirmed: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING", "OBSERVING") &&
      witnessesToAsk(context, event).length > 0,
    countsOnlyInOtherConfiguration: ({ context, event }) =>
      isNotification(event, "FOLLOWING", "LEADING") &&
      event.quorum !== undefined &&
      !isEligibleVote(context, event),

    // Settled voters
    quorumFollowsALeader: ({ context, event }) =>
      isSettledVote(context, event) && revealsRunningEnsemble(context, event),
    senderHasDecided: ({ context, event }) => isSettledVote(context, event),

    // Looking servers whose vote is not eligible
    /** A server without a candidate is silent, because its answer would be taken for a question. */
    nonVoterAsks: ({ context, event }) =>
      isNotification(event, "LOOKING") &&
      context.proposal.leader !== NOBODY.leader &&
      !isEligibleVote(context, event) &&
      !isAmongNonVoters(context, event) &&
      event.vote.electionEpoch <= context.round,

    // The state of the count
    quorumReached: ({ context }) => candidateHasQuorum(context),
    quorumLost: ({ context }) => !candidateHasQuorum(context),
    noBetterVoteExpected: ({ context }) => expectsNoBetterVote(context),

    // Notifications after this server has decided
    senderIsLooking: ({ event }) => isNotification(event, "LOOKING"),
    opposesLeader: ({ context, event }) =>
      isNotification(event, "LOOKING") && opposesLeader(context, event),
    isNoWitnessForSender: ({ context, event }) =>
      isNotification(event, "LOOKING") && isNoWitnessFor(context, event),
    leaderOutvoted: ({ context, event }) =>
      isNotification(event, "LOOKING") &&
      opposesLeader(context, event) &&
      defeatsLeader(context, event),
  },
  delays: {
    resendInterval: ({ context }) => context.resendIntervalMs,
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
    opposingVotes: {},
    needsFinalizeWait: false,
    unreachable: [],
    resendIntervalMs: MIN_NOTIFICATION_INTERVAL_MS,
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
          const isVoting = isVoter(context.quorum, context.self);
          const round = isVoting ? Math.min(context.round + 1, MAX_ROUND) : 0;

          const vote = ownVote(context, round, event.zxid, event.currentEpoch);
          const ballots: Ballots = isVoting ? { [context.self]: { vote, state: "LOOKING" } } : {};

          return {
            round,
            initialVote: vote,
            proposal: vote,
            ballots,
            // What settled servers said in an earlier election may name the leader that was just
            // lost.
            outOfElection: {},
            resendIntervalMs: MIN_NOTIFICATION_INTERVAL_MS,
          };
        }),
        "channels.connect",
        broadcastProposal,
      ],
      on: {
        APPOINTED: {
          target: "settled",
          description: "Votes have not decided the election, but heartbeats show who can lead.",
          actions: assign({
            proposal: ({ context, event }) => ({ ...event.vote, electionEpoch: context.round }),
          }),
        },

        // The first transition whose guard holds is taken. One that enters `collecting` has the
        // votes counted again there, and so begins a new finalize wait if there is a quorum.
        NOTIFICATION: [
          // --- 1. The sender is looking too. This is the textbook's election.

          // Newer round: what this server has counted is out of date.
          {
            guard: "voteOfNewerRound",
            description: "Enter that round. Propose its own vote, or that one if it is better.",
            meta: implementing("vote"),
            target: ".collecting",
            actions: [
              assign(({ context, event }) => {
                const { round, proposal, ballots } = afterVote(context, event);
                return { round, proposal, ballots };
              }),
              broadcastProposal,
            ],
          },

          // Older round: the vote is not counted, and our answer brings the sender into our round.
          {
            guard: "voteOfOlderRound",
            description: "Tell the sender of the current round.",
            actions: answer({ settled: false }),
          },

          // Same round: the vote is counted, and adopted if it is better than ours.
          {
            guard: "betterVoteOfThisRound",
            description: "Adopt the vote, and tell all voters.",
            meta: implementing("vote"),
            target: ".collecting",
            actions: [
              assign(({ context, event }) => {
                const { proposal, ballots } = afterVote(context, event);
                return { proposal, ballots };
              }),
              broadcastProposal,
            ],
          },
          // The vote is no better. If its sender was settled when our vote arrived, it has not
          // counted our vote. Apache ZooKeeper would repeat the vote only after the interval.
          {
            guard: "senderMissedOurVote",
            description:
              "The sender started its election after our vote had arrived: repeat the vote.",
            actions: [
              assign(({ context, event }) => {
                const { [event.from]: _, ...outOfElection } = context.outOfElection;
                return { outOfElection, ballots: afterVote(context, event).ballots };
              }),
              answer({ settled: false }),
            ],
          },
          {
            guard: "quorumAgreesAfterVote",
            description: "Count the vote. Our candidate has a quorum, so the finalize wait begins.",
            target: ".collecting",
            actions: assign(({ context, event }) => ({
              ballots: afterVote(context, event).ballots,
            })),
          },
          // This transition has no target, so the timer that repeats our vote keeps running.
          {
            guard: "voteOfThisRound",
            description: "Count the vote.",
            actions: assign(({ context, event }) => ({
              ballots: afterVote(context, event).ballots,
            })),
          },

          // --- 2. The sender is settled, and the membership is changing. Our own voters may never
          // agree on a leader, for example because they have been removed. So the leader is judged
          // by the quorum of its configuration. These guards take precedence over those of group 3.

          {
            guard: "otherConfigurationHasLeader",
            description: "A leader has a quorum of its own configuration: join it.",
            target: "settled",
            actions: assign(({ context, event }) => ({
              round: Math.max(context.round, event.vote.electionEpoch),
              proposal: event.vote,
              outOfElection: afterSettledVote(context, event).outOfElection,
            })),
          },
          {
            guard: "otherConfigurationUnconfirmed",
            description: "The configurations differ: ask the leader, then its voters.",
            actions: [
              assign({
                outOfElection: ({ context, event }) =>
                  afterSettledVote(context, event).outOfElection,
              }),
              {
                type: "notification.broadcast",
                params: ({ context, event }) => ({
                  to: witnessesToAsk(context, event),
                  vote: context.proposal,
                }),
              },
            ],
          },
          {
            guard: "countsOnlyInOtherConfiguration",
            description: "The vote can count only in the sender's configuration: remember it.",
            actions: assign({
              outOfElection: ({ context, event }) => afterSettledVote(context, event).outOfElection,
            }),
          },

          // --- 3. The sender is a settled voter, so this server comes late. It joins the leader
          // that a quorum has, even if its own vote is better.

          {
            guard: "quorumFollowsALeader",
            description: "A quorum already follows a leader that confirms it: join it.",
            target: "settled",
            actions: assign(({ context, event }) => ({
              // The round never decreases. Apache ZooKeeper adopts the ensemble's round unchanged.
              round: Math.max(context.round, event.vote.electionEpoch),
              proposal: event.vote,
              outOfElection: afterSettledVote(context, event).outOfElection,
            })),
          },
          {
            guard: "senderHasDecided",
            description: "Remember whom the sender follows.",
            actions: assign(({ context, event }) => {
              const { ballots, outOfElection } = afterSettledVote(context, event);
              return { ballots, outOfElection };
            }),
          },

          // --- 4. The notification does not count.

          // A non-voter in a later round gets no answer: it would answer our older vote in turn,
          // and so on without end.
          {
            guard: "nonVoterAsks",
            description: "An observer, or another non-voter, asks for the leader.",
            actions: answer({ settled: false }),
          },
          {
            description:
              "The sender or its candidate is no voter, " +
              "or the candidate or this server has lost its history.",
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
            description: "A quorum votes for this server's candidate.",
          },
          // A vote is lost if its receiver is down or still recovering, or if a connection breaks.
          after: {
            resendInterval: {
              target: "collecting",
              reenter: true,
              actions: [
                assign({
                  resendIntervalMs: ({ context }) =>
                    Math.min(context.resendIntervalMs * 2, MAX_NOTIFICATION_INTERVAL_MS),
                }),
                "channels.connect",
                broadcastProposal,
              ],
            },
          },
        },

        finalizing: {
          description: "A quorum agrees. Waiting a moment, because a better vote may still arrive.",
          always: [
            { guard: "noBetterVoteExpected", ...decide },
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
            guard: "senderIsLooking",
            actions: answer({ settled: true }),
          },
          // Servers that have finished their election need not answer each other.
          {},
        ],
        // Leader and followers must all name the new epoch. Otherwise their votes would differ, and
        // a server that joins later would find no quorum among them (ZOOKEEPER-1732).
        EPOCH_ESTABLISHED: {
          target: ".established",
          actions: assign({
            proposal: ({ context, event }) => ({ ...context.proposal, peerEpoch: event.epoch }),
          }),
        },
      },
      states: {
        // A better vote can reach the other voters just after this server has decided. This server
        // would then wait for initLimit for an epoch that never comes, so it goes on watching the
        // votes.
        awaitingEpoch: {
          description:
            "The leader needs a quorum to establish its epoch, " +
            "and voters may still change their votes.",
          entry: assign({ needsFinalizeWait: false }),
          exit: assign({ opposingVotes: {} }),
          on: {
            NOTIFICATION: [
              {
                guard: "leaderOutvoted",
                description: "The leader or a quorum votes for another server.",
                actions: [
                  assign(({ context, event }) => ({
                    opposingVotes: { ...context.opposingVotes, [event.from]: event.vote },
                    needsFinalizeWait: namesUnexpectedCandidate(context, event),
                  })),
                  answer({ settled: true }),
                  "election.outvoted",
                ],
              },
              {
                guard: "opposesLeader",
                description: "A voter does not support the leader: remember its vote.",
                actions: [
                  assign({
                    opposingVotes: ({ context, event }) => ({
                      ...context.opposingVotes,
                      [event.from]: event.vote,
                    }),
                  }),
                  answer({ settled: true }),
                ],
              },
              {
                guard: "isNoWitnessForSender",
                description: "The sender may be corrupt, and this server has no history for it.",
                actions: answer({ settled: true, observes: true }),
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
