/**
 * How a client learns that a quorum has confirmed its `sync`, and that the answer carries a lease
 * (decision 12). A server repeats the path of a sync in its reply. For this one path, Zoetrope
 * changes the last character if it can promise both.
 */
export const SYNC_QUESTION = "/zoetrope-confirmed?";
export const SYNC_CONFIRMED = "/zoetrope-confirmed!";

/**
 * Turns the question into the confirmation, if the record `bytes[start, end)` ends with it. A
 * chroot may precede it.
 */
export function confirmSync(bytes: Buffer, start: number, end: number): void {
  const at = end - SYNC_QUESTION.length;
  if (at >= start && bytes.toString("latin1", at, end) === SYNC_QUESTION) {
    bytes.write(SYNC_CONFIRMED, at, "latin1");
  }
}
