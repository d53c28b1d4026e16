/**
 * What a server concludes from the heartbeats of the other members: whether its leader works,
 * whether a quorum would replace that leader, and who can lead if votes cannot decide it
 * (docs/design/failure-detection.md).
 *
 * At each heartbeat interval, or *beat*, a server collects a `ClusterView`. From it, `statusOf`
 * computes the server's next heartbeat, and `verdictOf` an event for suspicion.machine.ts. These
 * functions have no memory; that chart decides when a verdict has lasted long enough to act on it.
 *
 * A *pre-vote* says "I would replace the leader". It lets a server keep its role until a quorum
 * agrees. A server is *quorum-connected* if messages pass both ways between it and a quorum.
 *
 * Sources: pre-vote and check quorum in Ongaro's thesis, sections 9.6 and 6.2; quorum-connected
 * leaders in "Omni-Paxos" (EuroSys 2023), section 5.
 */
import { beats } from "../election/vote-order.ts";
import { hasVote } from "../ensemble/standing.ts";
import { canLead, isQuorum, isVoter, type QuorumConfig } from "../quorum.ts";
import type { Epoch, ServerId, Vote, Zxid } from "../vocabulary.ts";

/** What a server knows about itself, whatever the others say. */
export interface LocalStatus {
  /** The leader that the server has elected, which may be itself; null if it has no role. */
  readonly leader: ServerId | null;

  /**
   * Whether the server takes part in an election. A server that has no role and is not looking
   * waits for its disk.
   */
  readonly isLooking: boolean;

  /** Whether the server has finished synchronization, and serves in its role. */
  readonly isEstablished: boolean;

  /**
   * "busy": a write has been waiting for a beat. "failed": the disk is full, or has written nothing
   * for initLimit.
   */
  readonly disk: "works" | "busy" | "failed";

  /** With `zxid`, how recent the server's history is, as in its vote. */
  readonly currentEpoch: Epoch;

  /** The last logged txn; NO_ZXID if the server has lost its history. */
  readonly zxid: Zxid;

  /** The newest epoch that the server has promised to follow. */
  readonly acceptedEpoch: Epoch;
}

/** What a heartbeat says about its sender. A server casts its pre-vote by naming no leader. */
export interface Status extends LocalStatus {
  /** Whether messages pass both ways between the sender and a quorum. */
  readonly isQuorumConnected: boolean;

  /**
   * Whether the sender has seen the pre-votes of a quorum. Servers that reach less than a quorum
   * cannot count them themselves.
   */
  readonly hasPreVotes: boolean;

  /** Whether the sender reaches a quorum that looks for a leader and has no later history. */
  readonly isElectable: boolean;
}

/** Another member, as its latest heartbeat describes it. */
export interface PeerStatus extends Status {
  readonly id: ServerId;

  /** Whether that member receives this server's heartbeats too. */
  readonly hearsUs: boolean;

  /**
   * False if only one of the two servers knows the id of its ensemble (spec/ensemble/identity.ts).
   */
  readonly sharesIdentity: boolean;
}

/** Everything that one server knows about the ensemble at one beat. */
export interface ClusterView {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
  readonly own: LocalStatus;

  /** The members whose heartbeats arrive. */
  readonly peers: readonly PeerStatus[];

  /**
   * The peers that were silent a moment ago. They would be no better leaders, and their pre-votes
   * may be old.
   */
  readonly unsteady: readonly ServerId[];

  /** Connected servers that send no heartbeats, such as Apache's. They are never suspected. */
  readonly withoutHeartbeats: readonly ServerId[];

  /** For a serving leader: the followers that it hears on either connection. Otherwise null. */
  readonly followers: readonly ServerId[] | null;

  /** For a learner: whether neither heartbeats nor bytes of its leader arrive. */
  readonly isLeaderSilent: boolean;

  /** An acceptedEpoch beyond this one is forged or damaged, and no reason to begin a new epoch. */
  readonly lastPlausibleEpoch: number;
}

/**
 * Why a leader is suspected: nothing arrives from it, its disk has failed, it reaches no quorum, or
 * (for a leader that is not established yet) another server has the better claim.
 */
export type LeaderFailure = "silent" | "disk" | "no quorum" | "rival";

/** The verdict that this server's leader, which may be the server itself, does not work. */
export interface SuspicionVerdict {
  readonly type: "LEADER_SUSPECTED";
  readonly leader: ServerId;
  readonly failing: LeaderFailure;

  /** Whether this server serves under that leader. */
  readonly isEstablished: boolean;

  /**
   * Whether a quorum would replace the leader: "none" if not, "with us" if it would once this
   * server adds its pre-vote, and "without us" if the others have already decided so.
   */
  readonly quorum: "none" | "with us" | "without us";
}

/** What a server concludes at one beat. Each verdict is an event of the suspicion chart. */
export type Verdict =
  /** This server has no leader, and the heartbeats suggest none. */
  | { readonly type: "NO_LEADER" }
  | { readonly type: "LEADER_WORKS" }
  | SuspicionVerdict
  /**
   * This server leads, and `server` cannot join it, because `server` has accepted a later epoch.
   */
  | { readonly type: "EPOCH_OVERTAKEN"; readonly server: ServerId; readonly epoch: Epoch }
  /** This server leads, and `server` has the history of a later epoch. */
  | { readonly type: "OTHER_HISTORY"; readonly server: ServerId; readonly epoch: Epoch }
  /** This server could lead, or another one has been elected and waits for a quorum. */
  | { readonly type: "CANDIDATE_FOUND"; readonly vote: Vote }
  /** This server looks for a leader, and a peer says that it is an established one. */
  | { readonly type: "LEADER_CLAIMED"; readonly leader: ServerId }
  /** Only this server could lead, but it needs the servers `ahead`, which have a later history. */
  | { readonly type: "HISTORY_ELSEWHERE"; readonly ahead: readonly ServerId[] };

/**
 * What this server says in its heartbeats.
 * @param preVotes whether this server would replace its leader
 */
export function statusOf(view: ClusterView, preVotes: boolean): Status {
  const announced = preVotes ? { ...view.own, leader: null } : view.own;
  const castsPreVote = (server: LocalStatus): boolean => server.leader === null && canVote(server);

  return {
    isQuorumConnected: isQuorumConnected(view),
    hasPreVotes: hasQuorum(withoutUnsteadyPeers(view), announced, castsPreVote),
    isElectable: isElectable(view),
    ...announced,
  };
}

/** What this server concludes about its leader, or about the election if it has no leader. */
export function verdictOf(view: ClusterView): Verdict {
  const { leader, isLooking, isEstablished } = view.own;
  if (leader === null) return isLooking ? electionVerdict(view) : { type: "NO_LEADER" };

  const failing = leaderFailureOf(view);
  if (failing === null) return epochVerdict(view);

  return {
    type: "LEADER_SUSPECTED",
    leader,
    failing,
    isEstablished,
    quorum: quorumAgainst(view, leader),
  };
}

// --- Counting servers

/** The voters with which messages pass in both directions. */
function connectedVoters({ quorum, peers }: ClusterView): readonly PeerStatus[] {
  return peers.filter(({ id, hearsUs }) => hearsUs && isVoter(quorum, id));
}

function withoutUnsteadyPeers(view: ClusterView): ClusterView {
  return { ...view, peers: view.peers.filter(({ id }) => !view.unsteady.includes(id)) };
}

/**
 * Whether a quorum meets the condition, among this server and the peers that hear it.
 * @param own the status with which this server is counted
 */
function hasQuorum(
  view: ClusterView,
  own: LocalStatus,
  condition: (server: LocalStatus) => boolean,
): boolean {
  const { self, quorum, peers } = view;
  return isQuorum(quorum, (id) => {
    if (id === self) return condition(own);
    return peers.some((peer) => peer.id === id && peer.hearsUs && condition(peer));
  });
}

/**
 * Raft's "check quorum". A serving leader counts its followers and not the heartbeats, because the
 * election ports, which carry the heartbeats, may fail while the leader works.
 */
function isQuorumConnected(view: ClusterView): boolean {
  const { self, quorum, followers, withoutHeartbeats } = view;
  const connected = followers ?? [
    ...connectedVoters(view).map(({ id }) => id),
    ...withoutHeartbeats,
  ];
  return isQuorum(quorum, (id) => id === self || connected.includes(id));
}

/**
 * Whether the server may help to give up a leader. It must be able to help establish another one,
 * which a server that has lost its history cannot. Nor can one that waits for its disk: if all
 * disks hang, a new leader could not store its epoch, and reads would stop too.
 */
function canVote({ disk, zxid, currentEpoch }: LocalStatus): boolean {
  return disk === "works" && hasVote({ zxid, peerEpoch: currentEpoch });
}

// --- A server that has a leader

/** Why this server's leader does not work; null if it does. */
function leaderFailureOf(view: ClusterView): LeaderFailure | null {
  const { self, own, peers, isLeaderSilent } = view;
  if (isLeaderSilent) return "silent";

  // A leader judges itself by the same rules as its followers do.
  const leads = own.leader === self;
  const leader = leads
    ? { ...own, isQuorumConnected: isQuorumConnected(view) }
    : peers.find(({ id }) => id === own.leader);

  // The latest heartbeat of a new leader may still be from before its election.
  if (leader === undefined || leader.currentEpoch < own.currentEpoch) return null;

  if (leader.disk === "failed") return "disk";
  if (!leader.isQuorumConnected) return "no quorum";

  return leads && !own.isEstablished && hasRival(view) ? "rival" : null;
}

/** Whether a quorum would replace the leader that this server suspects. */
function quorumAgainst(view: ClusterView, leader: ServerId): SuspicionVerdict["quorum"] {
  const steady = withoutUnsteadyPeers(view);

  // This server may reach too few servers to count a quorum, so it accepts a peer's count.
  const peerHasCounted = connectedVoters(steady).some(({ hasPreVotes }) => hasPreVotes);
  if (hasRival(view) || peerHasCounted) return "without us";

  const isAgainst = (server: LocalStatus): boolean => server.leader !== leader && canVote(server);
  return hasQuorum(steady, { ...view.own, leader: null }, isAgainst) ? "with us" : "none";
}

/**
 * Whether there is a working leader other than ours that takes precedence: it is established, or
 * this server leads and the other one has the better vote.
 */
function hasRival(view: ClusterView): boolean {
  const { self, own } = view;
  return workingLeaders(view).some((peer) => {
    if (peer.id === own.leader) return false;
    return peer.isEstablished || (own.leader === self && hasBetterVote(view, peer));
  });
}

/** The peers of this ensemble that say that they lead, and reach a quorum. */
function workingLeaders(view: ClusterView): PeerStatus[] {
  return connectedVoters(view).filter(
    (peer) => peer.leader === peer.id && peer.isQuorumConnected && peer.sharesIdentity,
  );
}

/**
 * The verdict about a leader that works. An established leader also looks for members that refuse
 * it, because they have accepted a later epoch. That epoch may be one that nobody has established,
 * or the result of a flipped bit.
 */
function epochVerdict({ self, own, peers, lastPlausibleEpoch }: ClusterView): Verdict {
  const isEstablishedLeader = own.leader === self && own.isEstablished;
  if (!isEstablishedLeader) return { type: "LEADER_WORKS" };

  const ahead = peers.find(
    ({ hearsUs, acceptedEpoch }) =>
      hearsUs && acceptedEpoch > own.acceptedEpoch && acceptedEpoch <= lastPlausibleEpoch,
  );
  if (ahead === undefined) return { type: "LEADER_WORKS" };

  // A member with the history of a later epoch would win an election and replace our data, so it is
  // no reason to begin a new epoch.
  const { id: server, currentEpoch, acceptedEpoch, sharesIdentity } = ahead;
  if (currentEpoch > own.acceptedEpoch) {
    return { type: "OTHER_HISTORY", server, epoch: currentEpoch };
  }

  // A server that was restored or has given up its history gets the id only when it joins.
  const hasNoLeadersHistory = currentEpoch <= 0;
  if (!sharesIdentity && !hasNoLeadersHistory) return { type: "LEADER_WORKS" };
  return { type: "EPOCH_OVERTAKEN", server, epoch: acceptedEpoch };
}

// --- A server that looks for a leader

/**
 * Who could lead, as far as heartbeats show. Under a partial partition, a server may never see a
 * quorum of votes. The chart acts on this verdict only if votes do not decide the election
 * meanwhile.
 */
function electionVerdict(view: ClusterView): Verdict {
  const { self, own } = view;

  // Prefer a server that leads already. But one that is not established yet would give up if a
  // voter with a later history joined it.
  const joinable = workingLeaders(view).filter(
    (peer) => peer.isEstablished || !hasLaterHistory(own, peer),
  );
  const [leader] = joinable.sort(bestVoteFirst);
  if (leader?.isEstablished) return { type: "LEADER_CLAIMED", leader: leader.id };

  // A damaged server gives up its files as soon as it has a leader, so one peer's word is not
  // enough for it. Nor could it help that leader, because its promise does not count.
  if (!hasVote(voteFor(self, own))) return { type: "NO_LEADER" };
  if (leader !== undefined) return { type: "CANDIDATE_FOUND", vote: voteFor(leader.id, leader) };

  // Otherwise this server is the candidate, if it is the best of those that could be elected.
  const voters = connectedVoters(view);
  const seesBetterCandidate = voters.some((peer) => peer.isElectable && hasBetterVote(view, peer));
  if (isElectable(view) && !seesBetterCandidate) {
    return { type: "CANDIDATE_FOUND", vote: voteFor(self, own) };
  }

  // Nobody can lead if this server lacks only the history, and those that have it reach no quorum.
  const ahead = voters.filter((peer) => isFreeToVote(peer) && hasLaterHistory(peer, own));
  const lacksOnlyHistory =
    isFreeToVote(own) && hasQuorum(view, own, isFreeToVote) && !isElectable(view);
  if (lacksOnlyHistory && ahead.length > 0 && !ahead.some((peer) => peer.isQuorumConnected)) {
    return { type: "HISTORY_ELSEWHERE", ahead: ahead.map(({ id }) => id) };
  }

  return { type: "NO_LEADER" };
}

/** Whether the server is free to help elect a leader. */
function isFreeToVote(server: LocalStatus): boolean {
  return server.isLooking && canVote(server);
}

/** Whether this server reaches a quorum that looks for a leader and has no later history. */
function isElectable(view: ClusterView): boolean {
  const { self, quorum, own } = view;
  if (!isFreeToVote(own) || !canLead(quorum, self)) return false;

  return hasQuorum(view, own, (server) => isFreeToVote(server) && !hasLaterHistory(server, own));
}

// --- Comparing servers

/** Whether `one` has a later history than `other`: by epoch, then by zxid. */
function hasLaterHistory(one: LocalStatus, other: LocalStatus): boolean {
  return one.currentEpoch === other.currentEpoch
    ? one.zxid > other.zxid
    : one.currentEpoch > other.currentEpoch;
}

/** Whether the peer would win an election against this server. */
function hasBetterVote({ self, quorum, own }: ClusterView, peer: PeerStatus): boolean {
  return beats(quorum, voteFor(peer.id, peer), voteFor(self, own));
}

/** Sorts servers in the order of their votes: by epoch, then zxid, then id, all descending. */
function bestVoteFirst(one: PeerStatus, other: PeerStatus): number {
  return other.currentEpoch - one.currentEpoch || other.zxid - one.zxid || other.id - one.id;
}

/** A vote for this server. Its round is left at 0; the election chart fills in its own. */
function voteFor(leader: ServerId, { zxid, currentEpoch }: LocalStatus): Vote {
  return { leader, zxid, peerEpoch: currentEpoch, electionEpoch: 0 };
}
