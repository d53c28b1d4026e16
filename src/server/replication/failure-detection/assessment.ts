/**
 * What a server concludes at a beat, its regular check of the ensemble (suspicion.ts). From its own
 * state and the heartbeats of the others, it derives a verdict on its leader, whether its tree is
 * wrong, and its own next heartbeat. The rules are in spec/suspicion. Most beats observe the same
 * as the one before, so the last conclusions are reused.
 */

import {
  type ClusterView,
  statusOf,
  type Verdict,
  verdictOf,
} from "../../../../spec/suspicion/cluster-view.ts";
import { divergenceOf, type OwnComparison } from "../../../../spec/suspicion/divergence.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";
import type { Heartbeat } from "../../../common/protocol/quorum/heartbeat.ts";

/** Everything on which the conclusions depend. */
export interface Observation extends Omit<ClusterView, "peers"> {
  /** The latest heartbeats of the members that are not silent. */
  readonly heartbeats: readonly { readonly id: ServerId; readonly heartbeat: Heartbeat }[];

  /** The decided id of the ensemble. */
  readonly ensemble: string | null;

  /** Whether this server would replace its leader, and says so in its heartbeats. */
  readonly preVotes: boolean;

  /** How the digest of this server's tree compares with the leader's. */
  readonly comparison: OwnComparison;

  /** The interval of this server's heartbeats. */
  readonly beatMs: number;
}

export interface Assessment {
  readonly observation: Observation;

  /** The event for the suspicion chart: whether there is a leader, and whether it works. */
  readonly verdict: Verdict;

  /** A txn after which this server's tree differs from a quorum's, or null. */
  readonly divergence: Zxid | null;

  /** The heartbeat for the peers whose messages arrive. */
  readonly heartbeat: Heartbeat;
}

/** Draws the conclusions from an observation. Returns `last` if nothing has changed since. */
export function assess(observation: Observation, last: Assessment | null): Assessment {
  if (last !== null && isSame(observation, last.observation)) return last;

  const { self, quorum, own, heartbeats, ensemble, preVotes, comparison, beatMs } = observation;
  const peers = heartbeats.map(({ id, heartbeat }) => ({
    id,
    sharesIdentity: heartbeat.sender.ensemble === ensemble,
    ...heartbeat,
  }));
  const view = { ...observation, peers };

  // Only servers that serve have trees of committed txns, which can be compared.
  const established = peers.filter(({ isEstablished }) => isEstablished);
  const divergence = own.isEstablished ? divergenceOf(quorum, comparison, established) : null;

  return {
    observation,
    verdict: verdictOf(view),
    divergence,
    heartbeat: {
      hearsUs: true,
      beatMs,
      ...statusOf(view, preVotes),
      ...comparison,
      sender: { sid: self, ensemble },
    },
  };
}

/** Deep equality of plain data. It names no fields, so that a new one cannot be forgotten here. */
export function isSame(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) {
    return false;
  }

  if (Array.isArray(one)) {
    return (
      Array.isArray(other) &&
      one.length === other.length &&
      one.every((item, at) => isSame(item, other[at]))
    );
  }

  let fields = 0;
  for (const key in one) {
    if (!isSame(one[key as never], other[key as never])) return false;
    fields++;
  }
  return fields === Object.keys(other).length;
}
