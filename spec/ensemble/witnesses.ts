/**
 * The rule for servers without data: the absent and the empty voters must not be a quorum.
 *
 * An empty server may be new, or may have lost what it acknowledged. A *witness* is a voter that is
 * present, and still has its history. If the other voters are no quorum, every acknowledged write
 * has a witness, and Zab's comparison of histories does the rest (docs/design/lineage.md).
 */
import { isQuorum, type QuorumConfig } from "../quorum.ts";
import type { ServerId } from "../vocabulary.ts";
import { type Standing, WORTH } from "./standing.ts";

/** A configuration that may have acknowledged writes. */
export interface PastVoters {
  readonly quorum: QuorumConfig;

  /** Whether the leader's files show that it has served clients. */
  readonly isUsed: boolean;
}

/** The standing of each server that is present, by its id. */
export type Standings = Readonly<Record<number, Standing>>;

/** Whether this leader may serve with these servers, one of which is the leader itself. */
export function hasWitnesses(
  leader: ServerId,
  pastVoters: readonly PastVoters[],
  present: Standings,
): boolean {
  const worthOf = (id: ServerId) => WORTH[present[id] ?? "lost"];
  const waivers = Object.values(present).map((standing) => WORTH[standing].waives);
  if (waivers.includes("all") || worthOf(leader).waives === "all, if it leads") return true;

  // A restore begins a history of its own, whose witnesses are the restored servers.
  const isRestore = present[leader] === "restored";
  const isMember = (id: ServerId) => worthOf(id).history === "witness";
  const isWitness = (id: ServerId) => (isRestore ? present[id] === "restored" : isMember(id));

  return pastVoters.every(({ quorum, isUsed }) => {
    if (!isQuorum(quorum, (id) => !isWitness(id))) return true;

    // A new ensemble has no witnesses. It is known by two conditions: no voter is absent, and none
    // shows that it has served. A follower that did would have a more recent history.
    const isComplete = quorum.voters.every((id) => worthOf(id).votesFor !== "nobody");
    if (isRestore) return isComplete && !quorum.voters.some(isMember);
    if (!waivers.includes("a part")) return isComplete && !isUsed;

    // A witness shows that an epoch has begun, in which an absent voter may have logged txns.
    return isComplete || quorum.voters.every((id) => worthOf(id).history === "none");
  });
}
