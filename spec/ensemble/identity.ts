/**
 * How the servers of an ensemble agree on its id, by which they know servers of other ensembles
 * (decision 16). etcd has such an id too. Two ids in one ensemble would lock members out, so it is
 * chosen by single-decree Paxos ("Paxos Made Simple", section 2.2) within Zab's packets: the epoch
 * is the ballot, FOLLOWERINFO the promise, NEWLEADER the proposal, and UPTODATE the decision.
 * Apache's servers take no part. If too many of them were in the election, pings carry the proposal
 * and the decision later in the epoch.
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import type { Epoch, ServerId } from "../vocabulary.ts";

export interface Identity {
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** The epoch whose leader has proposed it; null once it is decided. */
  readonly proposedIn: Epoch | null;
}

/** By server: what it has stored, if anything. Apache's servers are missing. */
export type Promises = ReadonlyMap<ServerId, Identity | null>;

/** The id, if a quorum is known to have stored it. */
export function decidedId(identity: Identity | null | undefined): string | null {
  return identity?.proposedIn === null ? identity.id : null;
}

/** Whether these are the decided ids of two different ensembles. */
export function areForeign(one: string | null, other: string | null): boolean {
  return one !== null && other !== null && one !== other;
}

/**
 * What the leader of `epoch` sends with NEWLEADER; null if too few servers can tell whether there
 * is an id already.
 * @param promises of the leader and of the voters that have accepted its epoch
 */
export function proposalOf(
  quorum: QuorumConfig,
  promises: Promises,
  epoch: Epoch,
  newId: () => string,
): Identity | null {
  const stored = [...promises.values()].filter((identity) => identity !== null);
  const decided = stored.find((identity) => identity.proposedIn === null);
  if (decided !== undefined) return decided;
  if (!isQuorum(quorum, (id) => promises.has(id))) return null;
  const [latest] = stored.sort((a, b) => Number(b.proposedIn) - Number(a.proposedIn));
  return { id: latest?.id ?? newId(), proposedIn: epoch };
}

/** What a server stores when its leader sends `told`. A decision is never replaced. */
export function accept(stored: Identity | null, told: Identity | null): Identity | null {
  return decidedId(stored) === null ? (told ?? stored) : stored;
}

/** The proposal, decided if the servers that have stored it are a quorum. */
export function decide(
  quorum: QuorumConfig,
  proposal: Identity,
  hasStored: (id: ServerId) => boolean,
): Identity {
  return isQuorum(quorum, hasStored) ? { id: proposal.id, proposedIn: null } : proposal;
}
