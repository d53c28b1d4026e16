/**
 * How a leader brings one learner's history into line with its own: by sending the missing txns
 * (DIFF), by having the learner remove txns (TRUNC), or by sending its whole tree (SNAP).
 *
 * The choice is a pure function of the learner's last zxid and the leader's *window*: the recent
 * committed txns that the leader keeps in memory (Apache's committedLog). Source:
 * LearnerHandler.syncFollower.
 */
import { counterOf, type Epoch, epochOf, type Zxid } from "../vocabulary.ts";

/** In each plan, `upTo` is the last txn in the leader's tree, which the learner must reach. */
export type SyncPlan =
  /** The learner has a prefix of the leader's history: send the txns after `after`. */
  | { readonly kind: "DIFF"; readonly after: Zxid; readonly upTo: Zxid }
  /** The learner has more txns than the leader: it must remove those after `to`. */
  | { readonly kind: "TRUNC"; readonly to: Zxid; readonly upTo: Zxid }
  /** The learner is behind the window: look for `after` in the txn log, or else send a SNAP. */
  | { readonly kind: "LOG"; readonly after: Zxid; readonly upTo: Zxid }
  /** Send the whole tree. */
  | { readonly kind: "SNAP"; readonly upTo: Zxid };

/** What the leader knows when it chooses a plan. */
export interface SyncHistory {
  /** The last txn in the leader's tree. */
  readonly lastProcessed: Zxid;

  /**
   * The zxids of the window, ascending; empty if nothing was committed since the tree was loaded.
   */
  readonly committed: readonly Zxid[];

  /** Whether txns older than the window may be read from the txn log. */
  readonly logUsable: boolean;

  /**
   * The acceptedEpoch in the learner's FOLLOWERINFO. It is left out for Apache's learners, which
   * must get a TRUNC: after a SNAP they keep their later txns in the log.
   */
  readonly learnerAcceptedEpoch?: Epoch | undefined;
}

/**
 * Whether the zxid is `epoch << 32`, which no txn has. A server reports it after an epoch has
 * started in which it has logged no txn.
 */
const isEpochStart = (zxid: Zxid): boolean => zxid > 0 && counterOf(zxid) === 0;

/** Chooses how to synchronize a learner whose history ends at `learnerZxid`. */
export function planSync(learnerZxid: Zxid, history: SyncHistory): SyncPlan {
  const { lastProcessed, committed, logUsable, learnerAcceptedEpoch = 0 } = history;
  const upTo = lastProcessed;

  // The learner lacks nothing, and gets an empty DIFF.
  if (learnerZxid === lastProcessed) return { kind: "DIFF", after: learnerZxid, upTo };

  // The learner is ahead: it has txns of an earlier leader that were never committed.
  const windowEnd = committed.at(-1) ?? lastProcessed;
  if (learnerZxid > windowEnd) {
    // A later leader that failed may have sent those txns in a snapshot. A TRUNC would remove that
    // snapshot, and the committed txns in it too.
    const mayBeInSnapshot = learnerAcceptedEpoch > epochOf(learnerZxid);

    // The start of an epoch is no txn, and the leader does not know which txn precedes it.
    if (mayBeInSnapshot || isEpochStart(learnerZxid)) return { kind: "SNAP", upTo };

    return { kind: "TRUNC", to: windowEnd, upTo };
  }

  const windowStart = committed[0] ?? lastProcessed;
  if (learnerZxid >= windowStart) return planWithin(learnerZxid, committed, upTo);

  // The learner is behind the window.
  return logUsable ? { kind: "LOG", after: learnerZxid, upTo } : { kind: "SNAP", upTo };
}

/**
 * The plan for a learner whose history ends within a range of the leader's txns.
 * @param zxids the txns of that range without gaps, from the window or from the txn log
 */
export function planWithin(learnerZxid: Zxid, zxids: readonly Zxid[], upTo: Zxid): SyncPlan {
  const isInRange = zxids[0]! <= learnerZxid && learnerZxid <= zxids.at(-1)!;
  const hasPrefix = zxids.includes(learnerZxid) || (isEpochStart(learnerZxid) && isInRange);
  if (hasPrefix) return { kind: "DIFF", after: learnerZxid, upTo };

  // The learner has a txn that the leader lacks, and the leader has txns of a later epoch. After a
  // TRUNC, Apache's learner would apply those without logging them, and lose them if its link broke
  // before NEWLEADER (ZOOKEEPER-5094).
  return { kind: "SNAP", upTo };
}
