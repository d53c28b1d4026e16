/**
 * Quorum rules: which sets of servers are quorums, and which zxid a quorum has reached. Charts,
 * cores and the model checker share this implementation. Any two quorums of one configuration
 * intersect, which is the basis of Zab's safety. Sources: ZooKeeper's QuorumMaj and
 * QuorumHierarchical (flexible quorums).
 */
import type { ServerId, Zxid } from "./vocabulary.ts";
import { NO_ZXID } from "./vocabulary.ts";

/** Can be represented in JSON, so that charts can have it in their context. */
export interface QuorumConfig {
  readonly voters: readonly ServerId[];
  /**
   * Hierarchical quorums (`group.N`, `weight.N`). Without them, all voters have the same weight and
   * a majority decides.
   */
  readonly groups?: readonly (readonly ServerId[])[];
  readonly weights?: Readonly<Record<number, number>>;
  /**
   * During a membership change: a quorum of each of these is needed too, so that no two
   * configurations can decide independently.
   */
  readonly also?: readonly QuorumConfig[];
}

export function isVoter(config: QuorumConfig, id: ServerId): boolean {
  return config.voters.includes(id) || (config.also?.some((other) => isVoter(other, id)) ?? false);
}

/** All voters, each once. */
export function votersOf(config: QuorumConfig): readonly ServerId[] {
  if (config.also === undefined) return config.voters;
  return [...new Set([...config.voters, ...config.also.flatMap((other) => votersOf(other))])];
}

function weightOf(config: QuorumConfig, id: ServerId): number {
  return config.weights?.[id] ?? 1;
}

/** A server with weight 0 cannot be elected (FastLeaderElection.totalOrderPredicate). */
export function canLead(config: QuorumConfig, id: ServerId): boolean {
  if (config.voters.includes(id) && weightOf(config, id) > 0) return true;
  return config.also?.some((other) => canLead(other, id)) ?? false;
}

/** Whether `has` is true for a quorum of the voters. Other servers never count. */
export function isQuorum(config: QuorumConfig, has: (id: ServerId) => boolean): boolean {
  if (config.also !== undefined && !config.also.every((other) => isQuorum(other, has))) {
    return false;
  }
  if (config.groups === undefined) {
    let count = 0;
    for (const id of config.voters) if (has(id)) count++;
    return count * 2 > config.voters.length;
  }
  let groupsWithWeight = 0;
  let groupsWon = 0;
  for (const group of config.groups) {
    let total = 0;
    let won = 0;
    for (const id of group) {
      const weight = weightOf(config, id);
      total += weight;
      if (has(id)) won += weight;
    }
    if (total === 0) continue;
    groupsWithWeight++;
    if (won * 2 > total) groupsWon++;
  }
  return groupsWon * 2 > groupsWithWeight;
}

/**
 * The highest zxid that a quorum has acknowledged; `NO_ZXID` if there is none. Channels are FIFO,
 * so an ack covers all earlier zxids and one number per server is sufficient.
 */
export function commitPoint(
  config: QuorumConfig,
  ackedUpTo: (id: ServerId) => Zxid | undefined,
): Zxid {
  if (config.also === undefined) return ownCommitPoint(config, ackedUpTo);
  const points = config.also.map((other) => commitPoint(other, ackedUpTo));
  return Math.min(ownCommitPoint(config, ackedUpTo), ...points) as Zxid;
}

function ownCommitPoint(config: QuorumConfig, ackedUpTo: (id: ServerId) => Zxid | undefined): Zxid {
  const voters = config.voters;
  if (config.groups === undefined) {
    // The k-th largest of the voters' zxids, where k is the quorum size. For few servers, selection
    // is faster than sorting.
    const quorum = Math.floor(voters.length / 2) + 1;
    let best: Zxid = NO_ZXID;
    for (const id of voters) {
      const candidate = ackedUpTo(id);
      if (candidate === undefined || candidate <= best) continue;
      let reached = 0;
      for (const other of voters) {
        const theirs = ackedUpTo(other);
        if (theirs !== undefined && theirs >= candidate) reached++;
      }
      if (reached >= quorum) best = candidate;
    }
    return best;
  }
  let best: Zxid = NO_ZXID;
  for (const id of voters) {
    const candidate = ackedUpTo(id);
    if (candidate === undefined || candidate <= best) continue;
    const reaches = (other: ServerId): boolean => (ackedUpTo(other) ?? NO_ZXID) >= candidate;
    if (isQuorum({ ...config, also: [] }, reaches)) best = candidate;
  }
  return best;
}
