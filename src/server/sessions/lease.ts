/**
 * The lease of one connection: the time for which this server knows that the session cannot expire,
 * and may therefore answer its client. `Leases` renews it: it reports active clients to the leader,
 * and extends their leases when the leader confirms the report. Times are monotonic, in ms.
 */
export class Lease {
  /** Start of the lease. No leader expires the session before this time plus its timeout. */
  fromMs = 0;

  /** Whether the unsent output waits for a lease. It is discarded if the connection ends first. */
  withholdsOutput = false;

  /** Whether the client was active since the last report, and so is listed for the next one. */
  isListed = false;

  /** The client's last activity before the last report. The confirmation moves `fromMs` here. */
  reportedMs = 0;
}
