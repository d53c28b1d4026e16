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

interface Peer extends Status {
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
}

/** Why a leader does not work. */
export type Failing = "silent" | "disk" | "no quorum" | "rival";

export type Verdict =
  | { readonly type: "NO_LEADER" }
  | { readonly type: "LEADER_WORKS" }
  | { readonly type: "LEADER_MISSED"; readonly leader: ServerId; readonly failing: Failing }
  /** A quorum misses it too, or has another leader. */
  | { readonly type: "LEADER_DESERTED"; readonly leader: ServerId; readonly failing: Failing }
  /** The election should end with this leader, which may be this server. */
  | { readonly type: "LEADER_APPOINTED"; readonly vote: Vote }
  /** Only this server could lead, but `ahead` have a later history, and it needs them for a quorum. */
  | { readonly type: "HISTORY_ELSEWHERE"; readonly ahead: readonly ServerId[] };

export function statusOf(outlook: Outlook): Status {
  const told = failingOf(outlook) === null ? outlook.own : { ...outlook.own, leader: null };
  return {
    ...told,
    isFit: isFit(outlook),
    seesVacancy: hasQuorum(outlook, told, (server) => server.leader === null && canVote(server)),
    isElectable: isElectable(outlook),
  };
}

export function verdictOf(outlook: Outlook): Verdict {
  const { leader, isLooking } = outlook.own;
  if (leader === null) return isLooking ? electionVerdict(outlook) : { type: "NO_LEADER" };
  const failing = failingOf(outlook);
  if (failing === null) return { type: "LEADER_WORKS" };
  return { type: isDeserted(outlook, leader) ? "LEADER_DESERTED" : "LEADER_MISSED", leader, failing };
}

/** The voters with which messages pass in both directions. */
function reached({ quorum, peers }: Outlook): readonly Peer[] {
  return peers.filter(({ id, hearsUs }) => hearsUs && isVoter(quorum, id));
}

/** Whether those of this server and its reached peers that meet the condition are a quorum. */
function hasQuorum(outlook: Outlook, own: Standing, counts: (server: Standing) => boolean): boolean {
  const ids = [{ ...own, id: outlook.self }, ...reached(outlook)].filter(counts).map(({ id }) => id);
  return isQuorum(outlook.quorum, (id) => ids.includes(id));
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
