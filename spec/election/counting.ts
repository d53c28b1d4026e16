/**
 * How a server counts notifications in an election: votes of its round, and notifications of
 * servers that have finished their election.
 */
import { isQuorum, isVoter, type QuorumConfig, votersOf } from "../quorum.ts";
import {
  type Epoch,
  NO_ZXID,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../vocabulary.ts";
import { type Ballot, beats, sameSettledVote, sameVote } from "./vote-order.ts";

export interface ElectionInput {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
}

export interface ElectionContext extends ElectionInput {
  /** Logical clock: the present round. It never decreases while the process lives. */
  readonly round: number;
  /** This server's vote for itself at the start of the election. */
  readonly initialVote: Vote;
  readonly proposal: Vote;
  /** Votes of this round, by voter. */
  readonly ballots: Readonly<Record<number, Ballot>>;
  /**
   * Notifications of servers that have finished their election, whatever their round. A server that
   * joins late uses them to find a running ensemble.
   */
  readonly outOfElection: Readonly<Record<number, Ballot>>;
  /**
   * Votes of servers that have left the leader elected by this server before it was established.
   */
  readonly departed: Readonly<Record<number, Vote>>;
  /**
   * Whether this server's last decision was undone by a vote for a server that it does not know or
   * does not reach.
   */
  readonly wasSurprised: boolean;
  /** Voters whose election channel is known to be down. */
  readonly unreachable: readonly ServerId[];
  readonly intervalMs: number;
}

export type ElectionEvent =
  | { readonly type: "LOOK"; readonly zxid: Zxid; readonly currentEpoch: Epoch }
  | {
      readonly type: "NOTIFICATION";
      readonly from: ServerId;
      readonly vote: Vote;
      readonly state: PeerState;
      /** The quorum rule of the sender's configuration, if that configuration differs from ours. */
      readonly quorum?: QuorumConfig;
    }
  /** Heartbeats have shown who can lead (spec/suspicion). */
  | { readonly type: "APPOINTED"; readonly vote: Vote }
  | { readonly type: "CHANNEL_UP"; readonly peer: ServerId }
  | { readonly type: "CHANNEL_DOWN"; readonly peer: ServerId }
  /** The set of voters has changed. */
  | { readonly type: "MEMBERSHIP_CHANGED"; readonly quorum: QuorumConfig }
  /**
   * The ensemble has established a new epoch, which must appear in the votes for servers that join
   * later.
   */
  | { readonly type: "EPOCH_ESTABLISHED"; readonly epoch: Epoch };

export type Notification = Extract<ElectionEvent, { type: "NOTIFICATION" }>;

/**
 * Candidates that may be voted for: servers in our configuration, or in the configuration of the
 * voter that proposes them. That voter may also know a configuration that it does not send: a
 * reconfig that it has only logged, or that of the voter whose vote it has adopted. So its
 * candidate is eligible even if no known configuration has it. Otherwise neither of us could ever
 * adopt the other's vote. The candidate needs the quorums that it knows of to be established.
 */
export function eligible({ quorum, self }: ElectionContext, event: Notification): QuorumConfig {
  const { leader } = event.vote;
  const known =
    event.quorum === undefined
      ? quorum
      : { ...quorum, also: [...(quorum.also ?? []), event.quorum] };
  const isVouchedFor = event.state === "LOOKING" && event.vote.zxid !== NO_ZXID && leader !== self;
  return isVouchedFor && !isVoter(known, leader) ? { voters: [leader] } : known;
}

/**
 * Whether the sender is a voter and its candidate is eligible. Other notifications are never
 * counted (E4).
 */
export const counts = ({
  context,
  event,
}: {
  context: ElectionContext;
  event: ElectionEvent;
}): boolean =>
  event.type === "NOTIFICATION" &&
  isVoter(context.quorum, event.from) &&
  isVoter(eligible(context, event), event.vote.leader);

/**
 * A voter whose disk came back empty may have helped to commit txns that it no longer has, so its
 * vote must not make anybody leader. It waits until others have elected a leader, and joins
 * (ZOOKEEPER-261, -2325).
 */
export const hasLostHistory = ({ quorum, self, initialVote }: ElectionContext): boolean =>
  isVoter(quorum, self) && initialVote.zxid === NO_ZXID;

/** The round, proposal and ballots after counting the vote of a LOOKING server. */
export function afterVote(context: ElectionContext, event: Notification): ElectionContext {
  const { vote, from } = event;
  const candidates = eligible(context, event);
  let { round, proposal, ballots } = context;
  if (vote.electionEpoch > round) {
    round = vote.electionEpoch;
    const own = { ...context.initialVote, electionEpoch: round };
    proposal = { ...(beats(candidates, vote, own) ? vote : own), electionEpoch: round };
    ballots = {};
  } else if (beats(candidates, vote, proposal)) {
    proposal = { ...vote, electionEpoch: round };
  }
  ballots = { ...ballots, [from]: { vote, state: "LOOKING" } };
  if (isVoter(context.quorum, context.self)) {
    ballots = { ...ballots, [context.self]: { vote: proposal, state: "LOOKING" } };
  }
  return { ...context, round, proposal, ballots };
}

/**
 * The ballots after a notification of a server that has finished its election. In the same round,
 * it also counts as a vote.
 */
export function afterWord(context: ElectionContext, event: Notification): ElectionContext {
  const { vote, state, quorum } = event;
  const ballot: Ballot = quorum === undefined ? { vote, state } : { vote, state, quorum };
  const outOfElection = { ...context.outOfElection, [event.from]: ballot };
  if (event.vote.electionEpoch !== context.round) return { ...context, outOfElection };
  return { ...context, outOfElection, ballots: { ...context.ballots, [event.from]: ballot } };
}

const agrees = (
  context: ElectionContext,
  ballots: Readonly<Record<number, Ballot>>,
  same: (vote: Vote) => boolean,
): boolean =>
  isQuorum(context.quorum, (id) => {
    const ballot = ballots[id];
    return ballot !== undefined && ballot.state !== "OBSERVING" && same(ballot.vote);
  });

export const candidateHasQuorum = (context: ElectionContext): boolean =>
  agrees(context, context.ballots, (vote) => sameVote(vote, context.proposal));

/**
 * A leader must confirm its role itself: followers of a dead leader continue to name it, and a
 * server that believed them would follow nobody (checkLeader). A notification that names this
 * server as leader counts only in this server's own round.
 */
function leaderConfirms(
  context: ElectionContext,
  ballots: Readonly<Record<number, Ballot>>,
  vote: Vote,
): boolean {
  if (vote.leader === context.self) return vote.electionEpoch === context.round;
  return ballots[vote.leader]?.state === "LEADING";
}

export function settledEnsemble(context: ElectionContext, event: Notification): boolean {
  const joined = afterWord(context, event);
  const same = (vote: Vote): boolean => sameSettledVote(vote, event.vote);
  return (
    (event.vote.electionEpoch === context.round &&
      agrees(joined, joined.ballots, same) &&
      leaderConfirms(joined, joined.outOfElection, event.vote)) ||
    (agrees(joined, joined.outOfElection, same) &&
      leaderConfirms(joined, joined.outOfElection, event.vote))
  );
}

/**
 * Configurations differ while an ensemble grows or shrinks by restarts, and a server that was away
 * may still need a quorum of an older configuration too. A leader with a quorum of its own
 * configuration is established, whatever we need. Joining it is safe, because discovery compares
 * epochs and histories. This server counts itself, since the leader may be waiting for it.
 */
export function leadsByItsOwnConfiguration(context: ElectionContext, event: Notification): boolean {
  const words = afterWord(context, event).outOfElection;
  const leader = words[event.vote.leader];
  if (leader?.state !== "LEADING" || event.vote.leader === context.self) return false;
  const { also, ...own } = context.quorum;
  if (leader.quorum === undefined && also === undefined) return false;
  return isQuorum(leader.quorum ?? own, (id) => {
    const word = words[id];
    return id === context.self || (word !== undefined && sameSettledVote(word.vote, leader.vote));
  });
}

/**
 * Whether no better vote can arrive any more. The candidate itself need not have voted, because it
 * could only change to a vote that is already known. But a better vote can come through a voter
 * from a server that we do not reach or know. If that has undone our last decision, it would do so
 * in every round, so this time we wait.
 */
export const everyoneSpoke = (context: ElectionContext): boolean =>
  !context.wasSurprised &&
  votersOf(context.quorum).every((id) => {
    if (id === context.self || id === context.proposal.leader) return true;
    const ballot = context.ballots[id];
    return (
      (ballot !== undefined && sameVote(ballot.vote, context.proposal)) ||
      context.unreachable.includes(id)
    );
  });

/**
 * Whether a LOOKING server's vote shows that it no longer follows the leader that this server has
 * elected.
 */
export const departs = (context: ElectionContext, event: Notification): boolean =>
  counts({ context, event }) &&
  event.vote.zxid !== NO_ZXID &&
  (event.vote.electionEpoch === context.round
    ? beats(eligible(context, event), event.vote, context.proposal)
    : event.vote.electionEpoch > context.round);

/**
 * Whether the elected leader will not be established, because the leader itself has left or a
 * quorum votes for another one.
 */
export const outvoted = (context: ElectionContext, { from, vote }: Notification): boolean =>
  from === context.proposal.leader ||
  isQuorum(context.quorum, (id) => {
    const other = id === from ? vote : context.departed[id];
    return other !== undefined && sameVote(other, vote);
  });

/** Whether `everyoneSpoke` would not have waited for the candidate of this vote. */
export const surprises = (
  { quorum, unreachable }: ElectionContext,
  { vote }: Notification,
): boolean => !isVoter(quorum, vote.leader) || unreachable.includes(vote.leader);
