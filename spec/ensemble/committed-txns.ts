/**
 * Zab never asks a server to give up a committed txn. If a leader does, a quorum has lost data: a
 * server came back with an empty or an old volume, and helped to elect one that lagged. The learner
 * may then have the last copy (decision 14).
 */
import { counterOf, type Epoch, epochOf, formatZxid, type Zxid } from "../vocabulary.ts";

export interface Replacement {
  /** The last txn that the learner knows to be committed; NO_ZXID if there is none. */
  readonly committed: Zxid;
  /** The zxid in TRUNC or SNAP, and the epoch of its sender. */
  readonly zxid: Zxid;
  readonly epoch: Epoch;
  readonly isObserver: boolean;
  /** Set if the leader says that it has none of the learner's txns after this one. */
  readonly lastShared: Zxid | null;
}

/** Why the learner must keep its history, and what the operator can do; null if it may obey. */
export function refusalToReplace({
  committed,
  zxid,
  epoch,
  isObserver,
  lastShared,
}: Replacement): string | null {
  // Apache's leader commits a txn before it applies it, and an observer master may lag. So they may
  // take back txns of the present epoch, which they send again.
  const mayLag = epochOf(committed) >= epoch && (isObserver || epochOf(zxid) === epoch);
  const kept = lastShared ?? (mayLag ? committed : zxid);
  if (kept >= committed || counterOf(committed) === 0) return null;
  return (
    `The leader lacks the committed txns after ${formatZxid(kept)}, ` +
    `up to ${formatZxid(committed)}. Other servers must have lost data, ` +
    "and this one may have the last copy, so it keeps its files. " +
    "To continue from them, stop all servers and run `zoetrope salvage` with --from this " +
    "directory. To give these txns up, move this server's version-2 directories aside."
  );
}
