/**
 * An extension of the client protocol that remains compatible with Apache ZooKeeper
 * (docs/design/clients.md).
 *
 * A client that holds a lock wants to know that a quorum has confirmed its `sync`, and that the
 * answer carries a lease: a time in which its session cannot expire. The client asks by syncing the
 * path `SYNC_QUESTION`. Every server repeats the path of a sync in its reply, but Zoetrope replies
 * with `SYNC_CONFIRMED` if it can promise both.
 */

export const SYNC_QUESTION = "/zoetrope-confirmed?";
export const SYNC_CONFIRMED = "/zoetrope-confirmed!";

/**
 * Turns the question into the confirmation in place, if the record `bytes[start, end)` ends with
 * the question. The client's chroot may precede it in the path.
 */
export function confirmSync(bytes: Buffer, start: number, end: number): void {
  const at = end - SYNC_QUESTION.length;
  if (at >= start && bytes.toString("latin1", at, end) === SYNC_QUESTION) {
    bytes.write(SYNC_CONFIRMED, at, "latin1");
  }
}
