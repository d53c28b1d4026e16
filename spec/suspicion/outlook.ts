/**
 * What a server concludes from the heartbeats of the others: whether its leader works, whether a quorum has given that
 * leader up, and who can lead if votes cannot decide it (decision 13). Sources: PreVote and CheckQuorum in Ongaro's
 * thesis, sections 9.6 and 6.2; Ballot Leader Election in "Omni-Paxos" (EuroSys 2023), section 5.
 *
 * None of this concerns safety: Zab is safe whenever a role ends, and whoever is elected.
 */
import { beats } from "../election/vote-order.ts";
import { canLead, isQuorum, isVoter, type QuorumConfig } from "../quorum.ts";
import { type Epoch, NO_ZXID, type ServerId, type Vote, type Zxid } from "../vocabulary.ts";

/** What a server knows about itself, whatever the others say. */
export interface Standing {
  /** The server that it has elected, which may be itself; null if it has no role. */
  readonly leader: ServerId | null;
  /** Whether it takes part in an election. A server without a role that does not is waiting for its disk. */
  readonly isLooking: boolean;
  /** Whether it serves in its role. */
  readonly isEstablished: boolean;
  /** "slow": a write has been waiting for a few beats. "stalled": for so long that the server must not lead. */
  readonly disk: "works" | "slow" | "stalled";
  /** Its history, as in its vote. */
  readonly currentEpoch: Epoch;
  readonly zxid: Zxid;
  readonly acceptedEpoch: Epoch;
}

/** What a heartbeat says about its sender. A server whose leader fails it names none, even if it is that leader. */
export interface Status extends Standing {
  /** Whether it could lead: it reaches a quorum, and its disk has not stalled. */
  readonly isFit: boolean;
  /** Whether it reaches a quorum that has no leader. Servers that reach less than a quorum cannot see that themselves. */
  readonly seesVacancy: boolean;
  /** Whether it reaches a quorum that looks for a leader and has no later history than its own. */
  readonly isElectable: boolean;
}

export interface Peer extends Status {
  readonly id: ServerId;
  /** Whether it hears this server too. */
  readonly hearsUs: boolean;
}

export interface Outlook {
  readonly self: ServerId;
  readonly quorum: QuorumConfig;
  readonly own: Standing;
  /** The servers whose heartbeats arrive. */
  readonly peers: readonly Peer[];
  /** Connected servers that send no heartbeats, such as Apache's. Only syncLimit judges them. */
  readonly others: readonly ServerId[];
  /** For a serving leader: the followers that it hears on their links. Otherwise null. */
  readonly followers: readonly ServerId[] | null;
  /** For a learner: whether neither heartbeats nor packets of its leader arrive. */
  readonly isLeaderSilent: boolean;
  /** For a follower that has just elected it: whether the leader refuses connections, and its election connection has ended. */
  readonly hasLeaderEnded: boolean;
  /** A later acceptedEpoch than this one is forged or damaged, and no reason to begin a new epoch. */
  readonly lastPlausibleEpoch: number;
}

/** A server is silent after so many of its beats, unless its heartbeats have been late recently. */
export const BEATS_OF_SILENCE = 5;

/** Why a leader does not work. */
export type Failing = "silent" | "disk" | "no quorum" | "rival";

export type Verdict =
  | { readonly type: "NO_LEADER" }
  | { readonly type: "LEADER_WORKS" }
  | { readonly type: "LEADER_MISSED"; readonly leader: ServerId; readonly failing: Failing }
  /** A quorum misses it too, or has another leader. */
  | { readonly type: "LEADER_DESERTED"; readonly leader: ServerId; readonly failing: Failing }
  | { readonly type: "LEADER_ENDED" }
  /** This server leads, and `server` cannot join it, because that one has accepted a later epoch. */
  | { readonly type: "EPOCH_OVERTAKEN"; readonly server: ServerId; readonly epoch: Epoch }
  /** This server leads, and `server` has the history of a later epoch. */
  | { readonly type: "OTHER_HISTORY"; readonly server: ServerId; readonly epoch: Epoch }
  /** The election should end with this leader, which may be this server. */
  | { readonly type: "LEADER_APPOINTED"; readonly vote: Vote }
  /** Only this server could lead, but `ahead` have a later history, and it needs them for a quorum. */
  | { readonly type: "HISTORY_ELSEWHERE"; readonly ahead: readonly ServerId[] };

export function statusOf(outlook: Outlook): Status {
  const told = failingOf(outlook) === null ? outlook.own : { ...outlook.own, leader: null };
  return {
    isFit: isFit(outlook),
    seesVacancy: hasQuorum(outlook, told, (server) => server.leader === null && canVote(server)),
    isElectable: isElectable(outlook),
    ...told,
  };
}

export function verdictOf(outlook: Outlook): Verdict {
  const { leader, isLooking } = outlook.own;
  if (outlook.hasLeaderEnded) return { type: "LEADER_ENDED" };
  if (leader === null) return isLooking ? electionVerdict(outlook) : { type: "NO_LEADER" };
  const failing = failingOf(outlook);
  if (failing === null) return epochVerdict(outlook);
  return { type: isDeserted(outlook, leader) ? "LEADER_DESERTED" : "LEADER_MISSED", leader, failing };
}

/** For how many beats in a row a verdict must be drawn before it counts. */
export function patienceFor({ peers }: Outlook, verdict: Verdict): number {
  switch (verdict.type) {
    case "LEADER_APPOINTED": {
      // Votes come first, because Apache's servers take part in them. But a leader that waits for followers no longer
      // votes, so votes may never show a quorum for it.
      const isAwaited = peers.some(({ id, isEstablished }) => id === verdict.vote.leader && !isEstablished);
      return isAwaited ? 2 : BEATS_OF_SILENCE;
    }
    // While a server restarts, it is often true for a moment that nobody can lead. And a leader whose followers have
    // really gone on to a later epoch is replaced sooner than this.
    case "HISTORY_ELSEWHERE":
    case "EPOCH_OVERTAKEN":
    case "OTHER_HISTORY":
      return 20;
    default:
      return 1;
  }
}

/** The voters with which messages pass in both directions. */
function reached({ quorum, peers }: Outlook): readonly Peer[] {
  return peers.filter(({ id, hearsUs }) => hearsUs && isVoter(quorum, id));
}

/** Whether those of this server and its reached peers that meet the condition are a quorum. */
function hasQuorum(outlook: Outlook, own: Standing, counts: (server: Standing) => boolean): boolean {
  const { self, quorum, peers } = outlook;
  return isQuorum(quorum, (id) =>
    id === self ? counts(own) : peers.some((peer) => peer.id === id && peer.hearsUs && counts(peer)),
  );
}

/** A serving leader needs only the links of its followers: election ports may fail while it works. */
function isFit(outlook: Outlook): boolean {
  const { self, quorum, own, followers, others } = outlook;
  const connected = followers ?? [...reached(outlook).map(({ id }) => id), ...others];
  return own.disk !== "stalled" && isQuorum(quorum, (id) => id === self || connected.includes(id));
}

function failingOf(outlook: Outlook): Failing | null {
  const { self, own, peers, isLeaderSilent } = outlook;
  if (own.leader === null) return null;
  if (isLeaderSilent) return "silent";
  const leader = own.leader === self ? { ...own, isFit: isFit(outlook) } : peers.find(({ id }) => id === own.leader);
  if (leader?.isFit === false) return leader.disk === "stalled" ? "disk" : "no quorum";
  return own.leader === self && !own.isEstablished && hasRival(outlook) ? "rival" : null;
}

/**
 * Only servers that can help to establish another leader may give one up. A server that has lost its history cannot.
 * Nor can one with a slow disk: if all disks are slow or full, a new leader could not store its epoch, and reads would stop too.
 */
function canVote({ disk, zxid }: Standing): boolean {
  return disk === "works" && zxid !== NO_ZXID;
}

function isDeserted(outlook: Outlook, leader: ServerId): boolean {
  const own = { ...outlook.own, leader: null };
  return (
    hasQuorum(outlook, own, (server) => server.leader !== leader && canVote(server)) ||
    reached(outlook).some(({ seesVacancy }) => seesVacancy) ||
    hasRival(outlook)
  );
}

/** Whether another leader works and is established, or has a better vote than this server if that leads. */
function hasRival(outlook: Outlook): boolean {
  const { self, own } = outlook;
  return fitLeaders(outlook).some(
    (peer) => peer.id !== own.leader && (peer.isEstablished || (own.leader === self && isBetter(outlook, peer))),
  );
}

function fitLeaders(outlook: Outlook): Peer[] {
  return reached(outlook).filter(({ id, leader, isFit }) => leader === id && isFit);
}

function mayElect(server: Standing): boolean {
  return server.isLooking && canVote(server);
}

function isElectable(outlook: Outlook): boolean {
  const { self, quorum, own } = outlook;
  if (!mayElect(own) || !canLead(quorum, self)) return false;
  return hasQuorum(outlook, own, (server) => mayElect(server) && !isLater(server, own));
}

/** A server can have accepted an epoch that nobody has established, or a flipped bit can say so. */
function epochVerdict({ self, own, peers, lastPlausibleEpoch }: Outlook): Verdict {
  const isAhead = ({ hearsUs, acceptedEpoch }: Peer): boolean =>
    hearsUs && acceptedEpoch > own.acceptedEpoch && acceptedEpoch <= lastPlausibleEpoch;
  const ahead = own.leader === self && own.isEstablished ? peers.find(isAhead) : undefined;
  if (ahead === undefined) return { type: "LEADER_WORKS" };
  return ahead.currentEpoch > own.acceptedEpoch
    ? { type: "OTHER_HISTORY", server: ahead.id, epoch: ahead.currentEpoch }
    : { type: "EPOCH_OVERTAKEN", server: ahead.id, epoch: ahead.acceptedEpoch };
}

/** It counts only if votes do not decide the election meanwhile. */
function electionVerdict(outlook: Outlook): Verdict {
  const { self, own } = outlook;
  // A leader gives up if a voter with a later history joins it before it is established.
  const joinable = fitLeaders(outlook).filter((peer) => peer.isEstablished || !isLater(own, peer));
  const [leader] = joinable.sort((a, b) => b.currentEpoch - a.currentEpoch || b.zxid - a.zxid || b.id - a.id);
  if (leader !== undefined) return { type: "LEADER_APPOINTED", vote: voteFor(leader.id, leader) };
  const electable = reached(outlook).filter((peer) => peer.isElectable);
  if (isElectable(outlook) && !electable.some((peer) => isBetter(outlook, peer)))
    return { type: "LEADER_APPOINTED", vote: voteFor(self, own) };
  const ahead = reached(outlook).filter((peer) => mayElect(peer) && isLater(peer, own));
  const isConstrained = mayElect(own) && hasQuorum(outlook, own, mayElect) && !isElectable(outlook);
  if (!isConstrained || ahead.length === 0 || ahead.some((peer) => peer.isFit)) return { type: "NO_LEADER" };
  return { type: "HISTORY_ELSEWHERE", ahead: ahead.map(({ id }) => id) };
}

function isLater(one: Standing, other: Standing): boolean {
  return one.currentEpoch === other.currentEpoch ? one.zxid > other.zxid : one.currentEpoch > other.currentEpoch;
}

function isBetter({ self, quorum, own }: Outlook, peer: Peer): boolean {
  return beats(quorum, voteFor(peer.id, peer), voteFor(self, own));
}

/** The election chart fills in its round. */
function voteFor(leader: ServerId, { zxid, currentEpoch }: Standing): Vote {
  return { leader, zxid, peerEpoch: currentEpoch, electionEpoch: 0 };
}
