/** Information about a leader for the operator, computed on request. */
import type { LearnerKind, ServerId, Zxid } from "../../../../spec/vocabulary.ts";

export interface LeaderView {
  /** Number of connected learners. */
  readonly learners: number;
  readonly syncedFollowers: number;
  readonly syncedNonVotingFollowers: number;
  readonly syncedObservers: number;
  readonly pendingSyncs: number;
  /** Monotonic time in ms at which this leader's epoch was established. */
  readonly establishedAtMs: number;
  /** The last transaction that it has sent to its learners. */
  readonly lastProposed: Zxid;
  /** Learners that receive live packets. */
  readonly synced: readonly SyncedLearnerView[];
}

export interface SyncedLearnerView {
  readonly id: ServerId;
  readonly kind: LearnerKind;
  /** Address of the learner's end of the connection, as `host:port`. */
  readonly from: string;
  /** Monotonic time in ms at which it connected. */
  readonly connectedAtMs: number;
  /** Number of packets on this connection. */
  readonly traffic: { readonly sent: number; readonly received: number; readonly requests: number };
  /** Number of proposals that it has not acknowledged; 0 for observers, which never acknowledge. */
  readonly unackedTxns: number;
  /** Monotonic time in ms of the oldest of them; null if there is none. */
  readonly unackedSinceMs: number | null;
  /** Bytes for this learner that may still be in this process. */
  readonly unsentBytes: number;
}
