/**
 * What a server concludes from the heartbeats of the other members: whether its leader works,
 * whether a quorum would replace that leader, and who can lead if votes cannot decide it (decision
 * 13). These functions have no memory; the suspicion chart decides when a verdict has lasted long
 * enough. Sources: pre-vote and check quorum in Ongaro's thesis, sections 9.6 and 6.2;
 * quorum-connected leaders in "Omni-Paxos" (EuroSys 2023), section 5.
 */
import { beats } from "../election/vote-order.ts";
import { canLead, isQuorum, isVoter, type QuorumConfig } from "../quorum.ts";
import { type Epoch, NO_ZXID, type ServerId, type Vote, type Zxid } from "../vocabulary.ts";

/** What a server knows about itself, whatever the others say. */
export interface LocalStatus {
  /** The server that it has elected, which may be itself; null if it has no role. */
  readonly leader: ServerId | null;
  /**
   * Whether it takes part in an election. A server without a role that does not is waiting for its
   * disk.
   */
  readonly isLooking: boolean;
  /** Whether it serves in its role. */
  readonly isEstablished: boolean;
  /**
   * "busy": a write has been waiting for a beat. "failed": the disk is full, or has written nothing
   * for initLimit.
   */
  readonly disk: "works" | "busy" | "failed";
  /** Its history, as in its vote. */
  readonly currentEpoch: Epoch;
  readonly zxid: Zxid;
  readonly acceptedEpoch: Epoch;
}

/** What a heartbeat says about its sender. A server casts its pre-vote by naming no leader. */
export interface Status extends LocalStatus {
  /** Whether it reaches a quorum. */
  readonly isQuorumConnected: boolean;
  /**
   * Whether it has the pre-votes of a quorum. Servers that reach less than a quorum cannot count
   * them themselves.
   */
  readonly hasPreVotes: boolean;
  /** Whether it reaches a quorum that looks for a leader and has no later history than its own. */
  readonly isElectable: boolean;
}

export interface Peer extends Status {
  readonly id: ServerId;
  /** Whether it hears this server too. */
  readonly hearsUs: boolean;
  /**
   * False if only one of the two servers knows the id of its ensemble (spec/ensemble/identity.ts).
   */
  readonly sharesIdentity: boolean;
}

export interface ClusterView {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
  readonly own: LocalStatus;
  /** The members whose heartbeats arrive. */
  readonly peers: readonly Peer[];
  /**
   * Those of them that were silent a moment ago. They would be no better leaders, and their
   * pre-votes may be old.
   */
  readonly unsteady: readonly ServerId[];
  /** Connected servers that send no heartbeats, such as Apache's. Only syncLimit judges them. */
  readonly others: readonly ServerId[];
  /** For a serving leader: the followers that it hears on either connection. Otherwise null. */
  readonly followers: readonly ServerId[] | null;
  /** For a learner: whether neither heartbeats nor bytes of its leader arrive. */
  readonly isLeaderSilent: boolean;
  /**
   * For a follower that has just elected it: whether the leader refuses connections, and its
   * election connection has ended.
   */
  readonly hasLeaderEnded: boolean;
  /**
   * A later acceptedEpoch than this one is forged or damaged, and no reason to begin a new epoch.
   */
  readonly lastPlausibleEpoch: number;
}

/** Why a leader does not work. */
export type Failing = "silent" | "disk" | "no quorum" | "rival";

export interface Suspected {
  readonly type: "LEADER_SUSPECTED";
  readonly leader: ServerId;
  readonly failing: Failing;
  /** Whether this server serves under that leader. */
  readonly isEstablished: boolean;
  /**
   * Whether a quorum would replace the leader, and whether it needs this server's pre-vote for
   * that.
   */
  readonly quorum: "none" | "with us" | "without us";
  /** The members whose heartbeats arrive. */
  readonly heard: readonly ServerId[];
}

export type Verdict =
  | { readonly type: "NO_LEADER" }
  | { readonly type: "LEADER_WORKS" }
  | Suspected
  | { readonly type: "LEADER_ENDED" }
  /**
   * This server leads, and `server` cannot join it, because that one has accepted a later epoch.
   */
  | { readonly type: "EPOCH_OVERTAKEN"; readonly server: ServerId; readonly epoch: Epoch }
  /** This server leads, and `server` has the history of a later epoch. */
  | { readonly type: "OTHER_HISTORY"; readonly server: ServerId; readonly epoch: Epoch }
  /** This server could lead, or another one has been elected and waits for a quorum. */
  | { readonly type: "CANDIDATE_FOUND"; readonly vote: Vote }
  /** This server looks for a leader, and a peer says that it is an established one. */
  | { readonly type: "LEADER_CLAIMED"; readonly leader: ServerId }
  /**
   * Only this server could lead, but `ahead` have a later history, and it needs them for a quorum.
   */
  | { readonly type: "HISTORY_ELSEWHERE"; readonly ahead: readonly ServerId[] };

/** `preVotes`: whether this server would replace its leader. */
export function statusOf(view: ClusterView, preVotes: boolean): Status {
  const told = preVotes ? { ...view.own, leader: null } : view.own;
  return {
    isQuorumConnected: isQuorumConnected(view),
    hasPreVotes: hasQuorum(
      steady(view),
      told,
      (server) => server.leader === null && canVote(server),
    ),
    isElectable: isElectable(view),
    ...told,
  };
}

export function verdictOf(view: ClusterView): Verdict {
  const { leader, isLooking, isEstablished } = view.own;
  if (view.hasLeaderEnded) return { type: "LEADER_ENDED" };
  if (leader === null) return isLooking ? electionVerdict(view) : { type: "NO_LEADER" };
  const failing = failingOf(view);
  if (failing === null) return epochVerdict(view);
  const heard = view.peers.map(({ id }) => id);
  return {
    type: "LEADER_SUSPECTED",
    leader,
    failing,
    isEstablished,
    quorum: quorumAgainst(view, leader),
    heard,
  };
}

/** The voters with which messages pass in both directions. */
function reached({ quorum, peers }: ClusterView): readonly Peer[] {
  return peers.filter(({ id, hearsUs }) => hearsUs && isVoter(quorum, id));
}

function steady(view: ClusterView): ClusterView {
  return { ...view, peers: view.peers.filter(({ id }) => !view.unsteady.includes(id)) };
}

/** Whether those of this server and its reached peers that meet the condition are a quorum. */
function hasQuorum(
  view: ClusterView,
  own: LocalStatus,
  counts: (server: LocalStatus) => boolean,
): boolean {
  const { self, quorum, peers } = view;
  return isQuorum(quorum, (id) =>
    id === self
      ? counts(own)
      : peers.some((peer) => peer.id === id && peer.hearsUs && counts(peer)),
  );
}

/** Check quorum. A serving leader counts its followers: election ports may fail while it works. */
function isQuorumConnected(view: ClusterView): boolean {
  const { self, quorum, followers, others } = view;
  const connected = followers ?? [...reached(view).map(({ id }) => id), ...others];
  return isQuorum(quorum, (id) => id === self || connected.includes(id));
}

function failingOf(view: ClusterView): Failing | null {
  const { self, own, peers, isLeaderSilent } = view;
  if (isLeaderSilent) return "silent";
  const leads = own.leader === self;
  const leader = leads
    ? { ...own, isQuorumConnected: isQuorumConnected(view) }
    : peers.find(({ id }) => id === own.leader);
  if (leader?.disk === "failed") return "disk";
  if (leader?.isQuorumConnected === false) return "no quorum";
  return leads && !own.isEstablished && hasRival(view) ? "rival" : null;
}

/**
 * Only servers that can help to establish another leader may give one up. A server that has lost
 * its history cannot. Nor can one that waits for its disk: if all disks hang, a new leader could
 * not store its epoch, and reads would stop too.
 */
function canVote({ disk, zxid }: LocalStatus): boolean {
  return disk === "works" && zxid !== NO_ZXID;
}

function quorumAgainst(view: ClusterView, leader: ServerId): Suspected["quorum"] {
  const voters = steady(view);
  const isAgainst = (server: LocalStatus): boolean => server.leader !== leader && canVote(server);
  if (hasRival(view) || reached(voters).some(({ hasPreVotes }) => hasPreVotes)) return "without us";
  return hasQuorum(voters, { ...view.own, leader: null }, isAgainst) ? "with us" : "none";
}

/**
 * Whether another leader works and is established, or has a better vote than this server if that
 * leads.
 */
function hasRival(view: ClusterView): boolean {
  const { self, own } = view;
  return workingLeaders(view).some(
    (peer) =>
      peer.id !== own.leader &&
      (peer.isEstablished || (own.leader === self && isBetter(view, peer))),
  );
}

function workingLeaders(view: ClusterView): Peer[] {
  return reached(view).filter(
    (peer) => peer.leader === peer.id && peer.isQuorumConnected && peer.sharesIdentity,
  );
}

function mayElect(server: LocalStatus): boolean {
  return server.isLooking && canVote(server);
}

function isElectable(view: ClusterView): boolean {
  const { self, quorum, own } = view;
  if (!mayElect(own) || !canLead(quorum, self)) return false;
  return hasQuorum(view, own, (server) => mayElect(server) && !isLater(server, own));
}

/** A server can have accepted an epoch that nobody has established, or a flipped bit can say so. */
function epochVerdict({ self, own, peers, lastPlausibleEpoch }: ClusterView): Verdict {
  const isAhead = ({ hearsUs, acceptedEpoch }: Peer): boolean =>
    hearsUs && acceptedEpoch > own.acceptedEpoch && acceptedEpoch <= lastPlausibleEpoch;
  const ahead = own.leader === self && own.isEstablished ? peers.find(isAhead) : undefined;
  if (ahead === undefined) return { type: "LEADER_WORKS" };
  const { id: server, currentEpoch, acceptedEpoch, sharesIdentity } = ahead;
  if (currentEpoch > own.acceptedEpoch) {
    return { type: "OTHER_HISTORY", server, epoch: currentEpoch };
  }
  return sharesIdentity
    ? { type: "EPOCH_OVERTAKEN", server, epoch: acceptedEpoch }
    : { type: "LEADER_WORKS" };
}

/** It counts only if votes do not decide the election meanwhile. */
function electionVerdict(view: ClusterView): Verdict {
  const { self, own } = view;
  // A leader gives up if a voter with a later history joins it before it is established.
  const joinable = workingLeaders(view).filter((peer) => peer.isEstablished || !isLater(own, peer));
  const [leader] = joinable.sort(
    (a, b) => b.currentEpoch - a.currentEpoch || b.zxid - a.zxid || b.id - a.id,
  );
  if (leader?.isEstablished) return { type: "LEADER_CLAIMED", leader: leader.id };
  if (leader !== undefined) return { type: "CANDIDATE_FOUND", vote: voteFor(leader.id, leader) };
  if (
    isElectable(view) &&
    !reached(view).some((peer) => peer.isElectable && isBetter(view, peer))
  ) {
    return { type: "CANDIDATE_FOUND", vote: voteFor(self, own) };
  }
  const ahead = reached(view).filter((peer) => mayElect(peer) && isLater(peer, own));
  const isConstrained = mayElect(own) && hasQuorum(view, own, mayElect) && !isElectable(view);
  if (!isConstrained || ahead.length === 0 || ahead.some((peer) => peer.isQuorumConnected)) {
    return { type: "NO_LEADER" };
  }
  return { type: "HISTORY_ELSEWHERE", ahead: ahead.map(({ id }) => id) };
}

function isLater(one: LocalStatus, other: LocalStatus): boolean {
  return one.currentEpoch === other.currentEpoch
    ? one.zxid > other.zxid
    : one.currentEpoch > other.currentEpoch;
}

function isBetter({ self, quorum, own }: ClusterView, peer: Peer): boolean {
  return beats(quorum, voteFor(peer.id, peer), voteFor(self, own));
}

/** The election chart fills in its round. */
function voteFor(leader: ServerId, { zxid, currentEpoch }: LocalStatus): Vote {
  return { leader, zxid, peerEpoch: currentEpoch, electionEpoch: 0 };
}
