/**
 * What a server knows in fast leader election, and how it counts the notifications of the others.
 * These pure functions are behind the guards and assignments of election.machine.ts.
 *
 * A notification carries a vote and the state of its sender. The sender is either LOOKING, and
 * still votes, or it is *settled*: it has finished its election (FOLLOWING, LEADING or OBSERVING),
 * and its vote names the leader that it has. The latest notification of a server is its *ballot*.
 *
 * Servers can have different configurations while the membership changes. A notification then also
 * carries the quorum rule of its sender.
 */
import { hasVote, type Standing, standingShownBy } from "../ensemble/standing.ts";
import { hasWitnesses } from "../ensemble/witnesses.ts";
import { isQuorum, isVoter, type QuorumConfig, votersOf } from "../quorum.ts";
import {
  type Epoch,
  epochOf,
  type PeerState,
  type ServerId,
  type Vote,
  type Zxid,
} from "../vocabulary.ts";
import { type Ballot, beats, sameSettledVote, sameVote } from "./vote-order.ts";

/** Ballots by the id of their sender. */
export type Ballots = Readonly<Record<number, Ballot>>;

/** What the election chart is started with. */
export interface ElectionInput {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
}

/** The variables of the election chart. */
export interface ElectionContext extends ElectionInput {
  /** The current round (Apache's `logicalclock`). At a voter it never decreases until a restart. */
  readonly round: number;

  /** This server's vote for itself at the start of the election. */
  readonly initialVote: Vote;

  /** This server's current vote: the best one that it has seen in this round. */
  readonly proposal: Vote;

  /** The votes of this round, including this server's own (Apache's `recvset`). */
  readonly ballots: Ballots;

  /**
   * The notifications of settled servers, whatever their round. A server that joins late uses them
   * to find a running ensemble.
   */
  readonly outOfElection: Ballots;

  /**
   * After this server has decided, and until its leader is established: the votes, by sender, that
   * show that a voter does not support that leader.
   */
  readonly opposingVotes: Readonly<Record<number, Vote>>;

  /**
   * Whether the next decision must not skip the finalize wait, because the last one was undone by
   * a vote for a server that this one does not know or does not reach.
   */
  readonly needsFinalizeWait: boolean;

  /** The voters whose election channel is known to be down. */
  readonly unreachable: readonly ServerId[];

  /** The time until this server repeats its vote. It doubles with each repetition. */
  readonly resendIntervalMs: number;
}

export type ElectionEvent =
  /** The peer chart starts an election. The fields describe this server's history. */
  | { readonly type: "LOOK"; readonly zxid: Zxid; readonly currentEpoch: Epoch }
  /** Another server has sent its vote and its state. */
  | {
      readonly type: "NOTIFICATION";
      readonly from: ServerId;
      readonly vote: Vote;
      readonly state: PeerState;
      /** The quorum rule of the sender's configuration, if that configuration differs from ours. */
      readonly quorum?: QuorumConfig;
    }
  /** Votes have not decided the election, and heartbeats show who can lead (spec/suspicion). */
  | { readonly type: "APPOINTED"; readonly vote: Vote }
  /** The connection to the election port of `peer` has opened, or has failed. */
  | { readonly type: "CHANNEL_UP"; readonly peer: ServerId }
  | { readonly type: "CHANNEL_DOWN"; readonly peer: ServerId }
  /** The set of voters has changed. */
  | { readonly type: "MEMBERSHIP_CHANGED"; readonly quorum: QuorumConfig }
  /** The leader has established its epoch, which servers that join later must be told. */
  | { readonly type: "EPOCH_ESTABLISHED"; readonly epoch: Epoch };

export type Notification = Extract<ElectionEvent, { type: "NOTIFICATION" }>;

// --- Which notifications count

/**
 * A configuration whose voters are the candidates that this notification may name: the voters of
 * our configuration, and those of the sender's.
 *
 * A looking sender may also know a configuration that it does not send: a reconfig that it has only
 * logged, or the configuration of the voter whose vote it has adopted. So its candidate is eligible
 * even if no known configuration has it. Otherwise neither of us could ever adopt the other's vote.
 * To be established, the candidate still needs the quorums that it knows of itself.
 */
function eligibleCandidates(context: ElectionContext, event: Notification): QuorumConfig {
  const { quorum, self } = context;
  const { leader } = event.vote;
  const known =
    event.quorum === undefined
      ? quorum
      : { ...quorum, also: [...(quorum.also ?? []), event.quorum] };

  const isVouchedFor = event.state === "LOOKING" && hasVote(event.vote) && leader !== self;
  return isVouchedFor && !isVoter(known, leader) ? { voters: [leader] } : known;
}

/** Whether the sender is one of our voters, and its candidate is eligible. */
export function isEligibleVote(context: ElectionContext, event: Notification): boolean {
  return (
    isVoter(context.quorum, event.from) &&
    isVoter(eligibleCandidates(context, event), event.vote.leader)
  );
}

/**
 * Whether neither the sender nor this server votes, in the configuration of either. Two such
 * servers have nothing to tell each other, and each would answer the other's answer without end.
 * One of them can have begun that while it still took the other for a voter, before a reconfig.
 */
export function isAmongNonVoters({ quorum, self }: ElectionContext, event: Notification): boolean {
  const votes = (id: ServerId) => isVoter(quorum, id) || isVoter(event.quorum ?? quorum, id);
  return !votes(self) && !votes(event.from);
}

/** Whether the vote may count towards a quorum: it is eligible, and its candidate has a history. */
export function isValidVote(context: ElectionContext, event: Notification): boolean {
  return isEligibleVote(context, event) && hasVote(event.vote);
}

/**
 * Whether this server is a voter with the standing `lost` (spec/ensemble/standing.ts). It waits
 * until the others have elected a leader, and joins that leader (ZOOKEEPER-261, -2325).
 */
export function hasLostHistory({ quorum, self, initialVote }: ElectionContext): boolean {
  return isVoter(quorum, self) && !hasVote(initialVote);
}

// --- Votes of looking servers

/** Whether the vote is better than this server's current one, whatever their rounds. */
export function beatsProposal(context: ElectionContext, event: Notification): boolean {
  return beats(eligibleCandidates(context, event), event.vote, context.proposal);
}

/** The context after counting the vote of a looking server, of this round or a newer one. */
export function afterVote(context: ElectionContext, event: Notification): ElectionContext {
  const { vote, from } = event;
  const candidates = eligibleCandidates(context, event);
  let { round, proposal, ballots } = context;

  if (vote.electionEpoch > round) {
    // Nothing is carried over into a new round. The vote that this server had adopted may name a
    // server that has died since, so the new vote is compared with this server's vote for itself.
    round = vote.electionEpoch;
    const own = { ...context.initialVote, electionEpoch: round };
    const better = beats(candidates, vote, own) ? vote : own;
    proposal = { ...better, electionEpoch: round };
    ballots = {};
  } else if (beats(candidates, vote, proposal)) {
    proposal = { ...vote, electionEpoch: round };
  }

  // A server sends no notifications to itself, so its own ballot is updated here.
  ballots = { ...ballots, [from]: { vote, state: "LOOKING" } };
  if (isVoter(context.quorum, context.self)) {
    ballots = { ...ballots, [context.self]: { vote: proposal, state: "LOOKING" } };
  }

  return { ...context, round, proposal, ballots };
}

/** Whether a quorum has ballots whose votes satisfy `matches`. Observing servers do not count. */
function quorumAgrees(
  quorum: QuorumConfig,
  ballots: Ballots,
  matches: (vote: Vote) => boolean,
): boolean {
  return isQuorum(quorum, (id) => {
    const ballot = ballots[id];
    return ballot !== undefined && ballot.state !== "OBSERVING" && matches(ballot.vote);
  });
}

/** Whether a quorum votes as this server does. */
export function candidateHasQuorum({ quorum, ballots, proposal }: ElectionContext): boolean {
  return quorumAgrees(quorum, ballots, (vote) => sameVote(vote, proposal));
}

/**
 * Whether the finalize wait is pointless, because every voter agrees with this server or is
 * unreachable. The candidate itself need not have voted, because it could only change to a vote
 * that is already known.
 *
 * A better vote can still come through a voter from a server that we do not reach or know. If such
 * a vote has undone our last decision, it would do so in every round, so this time we wait.
 */
export function expectsNoBetterVote(context: ElectionContext): boolean {
  if (context.needsFinalizeWait) return false;

  return votersOf(context.quorum).every((id) => {
    if (id === context.self || id === context.proposal.leader) return true;

    const ballot = context.ballots[id];
    const agrees = ballot !== undefined && sameVote(ballot.vote, context.proposal);
    return agrees || context.unreachable.includes(id);
  });
}

// --- Notifications of settled servers

/**
 * The context after recording the notification of a settled server. If that server has settled in
 * our round, its notification also counts as a vote of this round.
 */
export function afterSettledVote(context: ElectionContext, event: Notification): ElectionContext {
  const { from, vote, state, quorum } = event;
  const ballot: Ballot = quorum === undefined ? { vote, state } : { vote, state, quorum };
  const outOfElection = { ...context.outOfElection, [from]: ballot };

  if (vote.electionEpoch !== context.round) return { ...context, outOfElection };
  return { ...context, outOfElection, ballots: { ...context.ballots, [from]: ballot } };
}

/**
 * Whether the leader that `vote` names has said itself that it leads (Apache's `checkLeader`).
 * Followers of a dead leader continue to name it, and a server that believed them would follow
 * nobody. A vote that names this server as the leader counts only in this server's own round.
 */
function isLeaderConfirmed(context: ElectionContext, vote: Vote): boolean {
  if (vote.leader === context.self) return vote.electionEpoch === context.round;
  return context.outOfElection[vote.leader]?.state === "LEADING";
}

/** Whether, with this notification, a quorum names the same leader, and that leader confirms it. */
export function revealsRunningEnsemble(context: ElectionContext, event: Notification): boolean {
  const updated = afterSettledVote(context, event);
  if (!isLeaderConfirmed(updated, event.vote)) return false;

  // In our own round, the quorum may include servers that are still looking, such as this one.
  const { quorum, round, ballots, outOfElection } = updated;
  const namesLeader = (vote: Vote): boolean => sameSettledVote(vote, event.vote);
  if (event.vote.electionEpoch === round && quorumAgrees(quorum, ballots, namesLeader)) return true;

  return quorumAgrees(quorum, outOfElection, namesLeader);
}

/**
 * Whether, with this notification, a leader has a quorum of its own configuration, where that is
 * not the quorum that this server needs.
 *
 * Configurations differ while an ensemble grows or shrinks by restarts, and a server that was away
 * may still need a quorum of an older configuration too. But a leader with a quorum of its own
 * configuration is established, whatever we need. Joining it is safe, because discovery compares
 * epochs and histories.
 */
export function leadsByItsOwnConfiguration(context: ElectionContext, event: Notification): boolean {
  const { outOfElection } = afterSettledVote(context, event);
  const leader = outOfElection[event.vote.leader];
  if (leader?.state !== "LEADING" || event.vote.leader === context.self) return false;

  // If the leader needs the same quorum as we do, `revealsRunningEnsemble` decides.
  const { also, ...ownConfiguration } = context.quorum;
  if (leader.quorum === undefined && also === undefined) return false;

  // A damaged server gives up its files once it has a leader, so it counts only other servers that
  // have a history. Any other server counts itself, since the leader may be waiting for it.
  const needsWitnesses = hasLostHistory(context);
  return isQuorum(leader.quorum ?? ownConfiguration, (id) => {
    if (id === context.self) return !needsWitnesses;

    const ballot = outOfElection[id];
    if (ballot === undefined || (needsWitnesses && ballot.state === "OBSERVING")) return false;
    return sameSettledVote(ballot.vote, leader.vote);
  });
}

/**
 * Whether the election alone shows that the elected leader has its witnesses. A vote tells only the
 * history of its candidate, so the other voters count as empty. A leader of Apache's does not check
 * for witnesses, so an empty follower relies on this.
 */
export function showsWitnesses(context: ElectionContext, own: Standing): boolean {
  const { self, quorum, proposal, ballots, outOfElection } = context;
  const { leader } = proposal;

  const agreeing = Object.entries({ ...ballots, ...outOfElection })
    .filter(([, { vote }]) => vote.leader === leader)
    .map(([id]) => [id, "empty"] as const);
  const present = {
    ...Object.fromEntries(agreeing),
    [self]: own,
    [leader]: standingShownBy(proposal),
  };

  return hasWitnesses(leader, [{ quorum, isUsed: epochOf(proposal.zxid) > 0 }], present);
}

// --- Votes that arrive after this server has decided

/**
 * Whether this server must not count for the sender as a follower of its leader. A corrupt server
 * gives up its files when a quorum names a leader. A server that has no leader's history itself
 * must not count for that, or the two could give up the last copies of a txn.
 */
export function isNoWitnessFor({ initialVote }: ElectionContext, { vote }: Notification): boolean {
  return initialVote.peerEpoch <= 0 && !hasVote(vote);
}

/**
 * Whether the vote of a looking server shows that it does not support the leader that this server
 * has elected: the sender has a better vote in the same round, or has begun a newer round.
 */
export function opposesLeader(context: ElectionContext, event: Notification): boolean {
  if (!isValidVote(context, event)) return false;

  const { electionEpoch } = event.vote;
  if (electionEpoch === context.round) return beatsProposal(context, event);
  return electionEpoch > context.round;
}

/**
 * Whether this opposing vote shows that the elected leader will not be established: it comes from
 * that leader itself, or a quorum has now sent the same vote.
 */
export function defeatsLeader(context: ElectionContext, { from, vote }: Notification): boolean {
  if (from === context.proposal.leader) return true;

  return isQuorum(context.quorum, (id) => {
    const opposing = id === from ? vote : context.opposingVotes[id];
    return opposing !== undefined && sameVote(opposing, vote);
  });
}

/** Whether the vote names a server for which `expectsNoBetterVote` would not have waited. */
export function namesUnexpectedCandidate(context: ElectionContext, event: Notification): boolean {
  const { leader } = event.vote;
  return !isVoter(context.quorum, leader) || context.unreachable.includes(leader);
}
