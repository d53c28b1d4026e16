/**
 * The properties of the searches `sessions`, and the record that they need of what the client and
 * the leaders have been told. It takes no number from production's code.
 */
import { STEP_MS, TICK_MS, TIMEOUT_MS } from "./vocabulary.ts";

export const PROPERTIES = [
  // No expiry is committed while the owner of a lock believes in its session, or afterwards.
  "ConnectedMeansAlive",
  // The connection of an owner is reset before its expiry is committed.
  "OwnerIsResetInTime",
  // An expiry is proposed a timeout and half a tick after the leader's start, its floor, and the
  // last sign of life that it knows of; and no later than one more half tick after that.
  "ExpiryNotEarly",
  "ExpiryNotLate",
  // A client is granted no longer timeout than the next leader would find in the log.
  "TimeoutIsLogged",
  // A learner tells its leader of a client within half a tick.
  "ActivityIsReported",
  "ExpiredOnlyIfClosed",
  // A server that has applied the close does not give the session to a client again.
  "ClosedStaysClosed",
  // No write takes effect after the close, or after a newer connection is served.
  "NewestConnectionWrites",
  // A response does not wait for a client that sends nothing more until it has got it.
  "ResponseIsSent",
  // No assertion fails, and no chart gets an event that it does not expect.
  "NoComplaint",
] as const;
export type Property = (typeof PROPERTIES)[number];

/** A client gives up its connection after this silence. */
export const CLIENT_WAITS_MS = (2 * TIMEOUT_MS) / 3;

export class Ghost {
  violated: Property | null = null;

  /** The timeout in the client's last ConnectResponse. */
  grantedMs = TIMEOUT_MS;

  /** Until when the client believes in its lock. */
  believesUntilMs = 0;

  /** The newest connection whose writes a server has accepted or would accept. */
  newestServed = 0;

  /** The time from which the leader must count the timeout, and the latest from which it may. */
  heardMs = 0;
  excusedUntilMs = 0;

  /** The latest floor of a server that has since served under a later leader. */
  floorMs = 0;

  /** When the leader last heard of the second session. */
  bystanderHeardMs = 0;

  hasExpired = false;
  isClosed = false;

  require(property: Property, holds: boolean): void {
    if (!holds) this.violated ??= property;
  }

  /** Forgets the times that no property will ask for, so that more states are equal. */
  forgetThePast(nowMs: number): void {
    if (this.believesUntilMs + STEP_MS <= nowMs) this.believesUntilMs = 0;
    if (this.isClosed) this.heardMs = 0;
    if (this.isClosed || this.floorMs <= this.heardMs) this.floorMs = 0;
    if (this.isClosed || this.excusedUntilMs <= this.heardMs) this.excusedUntilMs = 0;
  }

  leaderHears(nowMs: number): void {
    this.heardMs = nowMs;
  }

  ownerIsAnswered(nowMs: number): void {
    this.require("ConnectedMeansAlive", !this.hasExpired);
    this.believesUntilMs = nowMs + CLIENT_WAITS_MS;
  }

  expiryIsProposed(nowMs: number): void {
    const fromMs = Math.max(this.heardMs, this.floorMs);
    this.require("ExpiryNotEarly", nowMs >= fromMs + this.grantedMs + STEP_MS);
  }

  bystanderExpires(nowMs: number): void {
    this.require("ExpiryNotEarly", nowMs >= this.bystanderHeardMs + TIMEOUT_MS + STEP_MS);
    this.bystanderHeardMs = 0;
  }

  /** The leader has checked its sessions, and this one lives on. */
  survivesCheck(nowMs: number): void {
    const fromMs = Math.max(this.heardMs, this.excusedUntilMs);
    this.require("ExpiryNotLate", nowMs < fromMs + this.grantedMs + TICK_MS);
  }

  closeIsCommitted(nowMs: number, { isExpiry }: { readonly isExpiry: boolean }): void {
    this.isClosed = true;
    this.hasExpired ||= isExpiry;
    if (isExpiry) this.require("ConnectedMeansAlive", nowMs >= this.believesUntilMs + STEP_MS);
  }

  writeIsCommitted(connection: number): void {
    this.require("NewestConnectionWrites", !this.isClosed && connection >= this.newestServed);
  }
}
