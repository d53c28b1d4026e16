/**
 * How a leader synchronizes one learner, as a pure function of the learner's last zxid and the txns
 * that the leader has in memory. Source: LearnerHandler.syncFollower (reference table "choose DIFF
 * / TRUNC / SNAP").
 *
 * `p` is the learner's last zxid. The window contains the leader's recent committed txns, all of
 * which are also in its tree.
 */
import { counterOf, type Epoch, epochOf, type Zxid } from "../vocabulary.ts";

export type SyncPlan =
  /** The learner has a prefix of our history: send the txns after `after`, up to `upTo`. */
  | { readonly kind: "DIFF"; readonly after: Zxid; readonly upTo: Zxid }
  /** Truncate the learner's history after `to`, where ours ends. */
  | { readonly kind: "TRUNC"; readonly to: Zxid; readonly upTo: Zxid }
  /** Its last zxid is older than the window: look for it in the txn log, otherwise send SNAP. */
  | { readonly kind: "LOG"; readonly after: Zxid; readonly upTo: Zxid }
  | { readonly kind: "SNAP"; readonly upTo: Zxid };

export interface SyncHistory {
  /** The last txn in the leader's tree. */
  readonly lastProcessed: Zxid;
  /**
   * Zxids of the recent committed txns, ascending; empty if nothing was committed since the data
   * was loaded.
   */
  readonly committed: readonly Zxid[];
  /** Whether txns older than the window may be read from the txn log. */
  readonly logUsable: boolean;
  /**
   * From the learner's FOLLOWERINFO. It is left out for Apache's learners, which must get a TRUNC:
   * after a SNAP they keep their later txns in the log.
   */
  readonly learnersEpoch?: Epoch | undefined;
}

/**
 * A leader that has started an epoch without logging a txn in it reports `epoch << 32`, which is
 * not the zxid of a txn.
 */
const isEpochStart = (zxid: Zxid): boolean => zxid > 0 && counterOf(zxid) === 0;

export function planSync(p: Zxid, history: SyncHistory): SyncPlan {
  const { lastProcessed, committed, logUsable, learnersEpoch = 0 } = history;
  const upTo = lastProcessed;
  if (p === lastProcessed) return { kind: "DIFF", after: p, upTo };
  const min = committed[0] ?? lastProcessed;
  const max = committed[committed.length - 1] ?? lastProcessed;
  if (p > max) {
    // A later leader that failed may have sent `p` in a snapshot. A TRUNC would remove the
    // committed txns in that too.
    const mayBeInSnapshot = learnersEpoch > epochOf(p);
    // The start of an epoch has no txn of its own, and the txn before it is unknown here.
    return mayBeInSnapshot || isEpochStart(p)
      ? { kind: "SNAP", upTo }
      : { kind: "TRUNC", to: max, upTo };
  }
  if (p >= min) return planWithin(p, committed, upTo);
  return logUsable ? { kind: "LOG", after: p, upTo } : { kind: "SNAP", upTo };
}

/**
 * For a `p` within a range of txns that is completely available, from the window or from the txn
 * log.
 */
export function planWithin(p: Zxid, zxids: readonly Zxid[], upTo: Zxid): SyncPlan {
  const isInRange = zxids[0]! <= p && p <= zxids.at(-1)!;
  if (zxids.includes(p) || (isEpochStart(p) && isInRange)) return { kind: "DIFF", after: p, upTo };
  // The learner has a txn that we lack, and we have those of a later epoch. After a TRUNC, Apache's
  // learner would apply these without logging them, and lose them if its link broke before
  // NEWLEADER (ZOOKEEPER-5094).
  return { kind: "SNAP", upTo };
}
