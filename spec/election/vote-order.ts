/**
 * How fast leader election compares votes.
 *
 * Votes are totally ordered by their candidate's epoch, then its last zxid, then its server id
 * (FastLeaderElection.totalOrderPredicate). Epoch and zxid come first so that the winner has the
 * most recent history of its quorum; the id only breaks ties. The order is the same on every
 * server, so all servers move to the best vote and the election converges.
 */
import type { QuorumConfig } from "../quorum.ts";
import { canLead } from "../quorum.ts";
import type { PeerState, Vote } from "../vocabulary.ts";

/** Whether `challenger` is the better vote. One for a server that cannot lead never is. */
export function beats(config: QuorumConfig, challenger: Vote, incumbent: Vote): boolean {
  if (!canLead(config, challenger.leader)) return false;

  if (challenger.peerEpoch !== incumbent.peerEpoch) {
    return challenger.peerEpoch > incumbent.peerEpoch;
  }
  if (challenger.zxid !== incumbent.zxid) return challenger.zxid > incumbent.zxid;
  return challenger.leader > incumbent.leader;
}

/** Whether two servers that are still looking vote alike: all four fields must be equal. */
export function sameVote(a: Vote, b: Vote): boolean {
  return (
    a.leader === b.leader &&
    a.zxid === b.zxid &&
    a.electionEpoch === b.electionEpoch &&
    a.peerEpoch === b.peerEpoch
  );
}

/**
 * Whether two servers that have finished their election name the same leader in the same epoch.
 * Members of one ensemble may have joined in different rounds, so their zxid and electionEpoch may
 * differ (Vote.equals, ZOOKEEPER-1732, -1805).
 */
export function sameSettledVote(a: Vote, b: Vote): boolean {
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

/** The latest notification of a server: its vote, and the state in which it sent that vote. */
export interface Ballot {
  readonly vote: Vote;
  readonly state: PeerState;

  /** The quorum rule of that server's configuration, if it differs from ours. */
  readonly quorum?: QuorumConfig;
}
