/**
 * The total order of votes: peerEpoch, then zxid, then server id
 * (FastLeaderElection.totalOrderPredicate). It is the same on every server, so all servers move to
 * the largest vote and the election converges.
 */
import type { QuorumConfig } from "../quorum.ts";
import { canLead } from "../quorum.ts";
import type { PeerState, Vote } from "../vocabulary.ts";

export function beats(config: QuorumConfig, challenger: Vote, incumbent: Vote): boolean {
  if (!canLead(config, challenger.leader)) return false;
  if (challenger.peerEpoch !== incumbent.peerEpoch) {
    return challenger.peerEpoch > incumbent.peerEpoch;
  }
  if (challenger.zxid !== incumbent.zxid) return challenger.zxid > incumbent.zxid;
  return challenger.leader > incumbent.leader;
}

/** Compares votes of servers that are still looking: all four fields. */
export function sameVote(a: Vote, b: Vote): boolean {
  return (
    a.leader === b.leader &&
    a.zxid === b.zxid &&
    a.electionEpoch === b.electionEpoch &&
    a.peerEpoch === b.peerEpoch
  );
}

/**
 * Compares votes of servers that have finished their election. Members of one ensemble may have
 * joined in different rounds, so their zxid and electionEpoch may differ (Vote.equals,
 * ZOOKEEPER-1732, -1805).
 */
export function sameSettledVote(a: Vote, b: Vote): boolean {
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

/** The latest notification of a server. */
export interface Ballot {
  readonly vote: Vote;
  readonly state: PeerState;
  /** The quorum rule of that server's configuration, if it differs from ours. */
  readonly quorum?: QuorumConfig;
}
