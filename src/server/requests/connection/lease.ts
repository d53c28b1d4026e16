/** One connection's lease, which `Leases` renews. Times are monotonic, in ms. */
export class Lease {
  /** The session does not expire until its timeout after this. */
  fromMs = 0;
  /** Whether the client was active since the last report to the leader. */
  touched = false;
  /** When the client had last been heard at that report. */
  reportedMs = 0;
}
