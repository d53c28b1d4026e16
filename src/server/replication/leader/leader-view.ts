/**
 * What monitoring commands such as `mntr` show about a leader and its learners (followers and
 * observers). These are plain data, computed on request. A learner is "synced" once it has the
 * leader's history and takes part in the broadcast.
 */
import type { LearnerKind, ServerId, Zxid } from "../../../../spec/vocabulary.ts";

export interface LeaderView {
  /** Number of connected learners. */
  readonly learners: number;

  /** Numbers of synced learners, by their part in the quorum. */
  readonly syncedFollowers: number;
  readonly syncedNonVotingFollowers: number;
  readonly syncedObservers: number;

  /** Number of `sync` requests that wait for their answer. */
  readonly pendingSyncs: number;

  /** Monotonic time in ms at which this leader's epoch was established. */
  readonly establishedAtMs: number;

  /** The last txn that the leader has proposed. */
  readonly lastProposed: Zxid;

  readonly synced: readonly SyncedLearnerView[];
}

export interface SyncedLearnerView {
  readonly id: ServerId;
  readonly kind: LearnerKind;

  /** Address of the learner's end of the connection, as `host:port`. */
  readonly from: string;

  /** Monotonic time in ms at which the learner connected. */
  readonly connectedAtMs: number;

  /** Numbers of packets on this connection, and of the clients' requests among them. */
  readonly traffic: { readonly sent: number; readonly received: number; readonly requests: number };

  /** Number of outstanding proposals that the learner has not acknowledged; 0 for observers. */
  readonly unackedTxns: number;

  /** Monotonic time in ms at which the oldest of them was proposed; null if there is none. */
  readonly unackedSinceMs: number | null;

  /** Bytes for this learner that may still be in this process. */
  readonly unsentBytes: number;
}
