/**
 * A learner's last check before it obeys a TRUNC or a SNAP, which replace part or all of its
 * history.
 *
 * Zab never asks a server to give up a committed txn. If a leader does, a quorum has lost data: a
 * server came back with an empty or an old volume, and helped to elect one that lagged. The learner
 * may then have the last copy, so it stops instead (docs/decisions/0014-repair-from-peers.md).
 */
import { counterOf, type Epoch, epochOf, formatZxid, type Zxid } from "../vocabulary.ts";

/** What a learner knows when a TRUNC or a SNAP arrives. */
export interface Replacement {
  /** The last txn that the learner knows to be committed; NO_ZXID if there is none. */
  readonly committed: Zxid;

  /** The zxid in the TRUNC or SNAP, at which the learner's history would end. */
  readonly zxid: Zxid;

  /** The epoch of the packet's sender. */
  readonly epoch: Epoch;

  readonly isObserver: boolean;

  /** Set if the leader says that it has none of the learner's txns after this one. */
  readonly lastShared: Zxid | null;
}

/**
 * Checks that a TRUNC or SNAP destroys no committed txn.
 * @returns null if the learner may obey; otherwise a message that tells the operator why the
 * learner keeps its history, and what to do
 */
export function refusalToReplace(replacement: Replacement): string | null {
  const { committed, zxid, epoch, isObserver, lastShared } = replacement;

  // Apache's leader commits a txn before it applies it, and a follower that serves observers may
  // lag. Either may take back txns of the current epoch, but will send them again.
  const senderMayLag = epochOf(committed) >= epoch && (isObserver || epochOf(zxid) === epoch);
  const kept = lastShared ?? (senderMayLag ? committed : zxid);

  // A zxid with the counter 0 is the start of an epoch, and no txn that could be lost.
  if (kept >= committed || counterOf(committed) === 0) return null;

  return (
    `The leader lacks the committed txns after ${formatZxid(kept)}, ` +
    `up to ${formatZxid(committed)}. Other servers must have lost data, ` +
    "and this one may have the last copy, so it keeps its files. " +
    "To continue from them, stop all servers and run `zoetrope salvage` with --from this " +
    "directory. To give these txns up, move this server's version-2 directories aside."
  );
}
