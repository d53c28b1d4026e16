/**
 * Quorum rules: which sets of servers may decide something. Any two quorums of one configuration
 * have a server in common, which is the basis of Zab's safety. The charts, the server and the model
 * checker all use this implementation.
 *
 * By default a quorum is a majority of the voters. With hierarchical quorums it is a majority of
 * the groups, and a group is won by more than half of its weight. Sources: Apache ZooKeeper's
 * QuorumMaj and QuorumHierarchical.
 */
import type { ServerId } from "./vocabulary.ts";

/** The quorum rule of a configuration. It is plain JSON, so that a chart's context can hold it. */
export interface QuorumConfig {
  readonly voters: readonly ServerId[];

  /**
   * Hierarchical quorums (`group.N`, `weight.N`). Without them, all voters have the same weight and
   * a majority decides.
   */
  readonly groups?: readonly (readonly ServerId[])[];

  /** The weight of each server within its group, by server id; 1 if it is not listed. */
  readonly weights?: Readonly<Record<number, number>>;

  /**
   * During a membership change: other configurations of which a quorum is needed too, so that no
   * two configurations can decide independently.
   */
  readonly also?: readonly QuorumConfig[];
}

/** Whether the server votes in this configuration, or in one of those in `also`. */
export function isVoter(config: QuorumConfig, id: ServerId): boolean {
  return config.voters.includes(id) || (config.also?.some((other) => isVoter(other, id)) ?? false);
}

/** The voters of this configuration and of those in `also`, each once. */
export function votersOf(config: QuorumConfig): readonly ServerId[] {
  if (config.also === undefined) return config.voters;
  return [...new Set([...config.voters, ...config.also.flatMap((other) => votersOf(other))])];
}

function weightOf(config: QuorumConfig, id: ServerId): number {
  return config.weights?.[id] ?? 1;
}

/** Whether the server is a voter whose weight is not 0, and so may be elected. */
export function canLead(config: QuorumConfig, id: ServerId): boolean {
  if (config.voters.includes(id) && weightOf(config, id) > 0) return true;
  return config.also?.some((other) => canLead(other, id)) ?? false;
}

/**
 * Whether the servers for which `agrees` is true include a quorum. Servers without a vote never
 * count.
 */
export function isQuorum(config: QuorumConfig, agrees: (id: ServerId) => boolean): boolean {
  if (config.also !== undefined && !config.also.every((other) => isQuorum(other, agrees))) {
    return false;
  }

  if (config.groups === undefined) {
    let count = 0;
    for (const id of config.voters) if (agrees(id)) count++;
    return count * 2 > config.voters.length;
  }

  let groupsWithWeight = 0;
  let groupsWon = 0;
  for (const group of config.groups) {
    let totalWeight = 0;
    let agreeingWeight = 0;
    for (const id of group) {
      const weight = weightOf(config, id);
      totalWeight += weight;
      if (agrees(id)) agreeingWeight += weight;
    }

    // A group without weight can never be won, so it does not count as a group.
    if (totalWeight === 0) continue;
    groupsWithWeight++;
    if (agreeingWeight * 2 > totalWeight) groupsWon++;
  }

  return groupsWon * 2 > groupsWithWeight;
}
