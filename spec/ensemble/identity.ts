/**
 * How the servers of an ensemble agree on its id. The id lets them recognize and ignore servers of
 * other ensembles, as etcd's cluster id does (docs/design/lineage.md).
 *
 * Two ids in one ensemble would lock members out, so the id is chosen by single-decree Paxos
 * ("Paxos Made Simple", section 2.2), carried in Zab's packets: the epoch is the ballot number,
 * FOLLOWERINFO the promise, NEWLEADER the proposal, and UPTODATE the decision.
 *
 * Apache's servers take no part. If too many of them were in the election, pings carry the proposal
 * and the decision later in the epoch. Nor do they pass the id on to a new disk, so the recovery
 * turns a decided id back into a proposal if Apache has used the directory.
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import type { Epoch, ServerId } from "../vocabulary.ts";

/** An id of the ensemble, proposed or decided, as a server stores it. */
export interface Identity {
  /** 16 hexadecimal digits. */
  readonly id: string;

  /** The epoch whose leader has proposed the id; null once the id is decided. */
  readonly proposedIn: Epoch | null;
}

/** What each server has stored, or null if it has nothing. Apache's servers have no entry. */
export type Promises = ReadonlyMap<ServerId, Identity | null>;

/** The id if it is decided, which means that a quorum has stored it; otherwise null. */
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
 * @param promises those of the leader and of the voters that have accepted its epoch
 * @param newId creates an id; it is called only if no server has one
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

  // Less than a quorum could all have missed an id that is decided.
  if (!isQuorum(quorum, (id) => promises.has(id))) return null;

  // The rule of Paxos: the latest proposal may have been decided, so it is proposed again.
  const [latest] = stored.sort((a, b) => Number(b.proposedIn) - Number(a.proposedIn));
  return { id: latest?.id ?? newId(), proposedIn: epoch };
}

/** What a server stores after its leader has sent `received`. A decided id is never replaced. */
export function accept(stored: Identity | null, received: Identity | null): Identity | null {
  if (decidedId(stored) !== null) return stored;
  return received ?? stored;
}

/** The proposal, marked as decided if the servers that have stored it are a quorum. */
export function decide(
  quorum: QuorumConfig,
  proposal: Identity,
  hasStored: (id: ServerId) => boolean,
): Identity {
  return isQuorum(quorum, hasStored) ? { id: proposal.id, proposedIn: null } : proposal;
}
