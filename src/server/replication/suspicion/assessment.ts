/**
 * What a server concludes at a beat. Most beats see what the one before saw, and keep its
 * conclusions.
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
  readonly heard: readonly { readonly id: ServerId; readonly heartbeat: Heartbeat }[];
  /** The decided id of the ensemble. */
  readonly ensemble: string | null;
  readonly preVotes: boolean;
  readonly comparison: OwnComparison;
  readonly beatMs: number;
}

export interface Assessment {
  readonly seen: Observation;
  readonly verdict: Verdict;
  /** A txn after which this server's tree differs from a quorum's, or null. */
  readonly divergence: Zxid | null;
  /** For the peers that this server hears. */
  readonly heartbeat: Heartbeat;
}

/** Returns `last` if nothing has changed since. */
export function assess(seen: Observation, last: Assessment | null): Assessment {
  if (last !== null && isSame(seen, last.seen)) return last;
  const { self, quorum, own, heard, ensemble, preVotes, comparison, beatMs } = seen;
  const peers = heard.map(({ id, heartbeat }) => ({
    id,
    sharesIdentity: heartbeat.sender?.ensemble === ensemble,
    ...heartbeat,
  }));
  const view = { ...seen, peers };
  const established = peers.filter(({ isEstablished }) => isEstablished);
  return {
    seen,
    verdict: verdictOf(view),
    divergence: own.isEstablished ? divergenceOf(quorum, comparison, established) : null,
    heartbeat: {
      hearsUs: true,
      beatMs,
      ...statusOf(view, preVotes),
      ...comparison,
      sender: { sid: self, ensemble },
    },
  };
}

/** Compares plain data, so that a new field of an observation cannot be forgotten here. */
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
