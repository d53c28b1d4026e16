/**
 * The properties of the searches `sessions`, and the record that they need of what the client and
 * the leaders have been told. It takes no number from production's code.
 */
import { SESSION_HOLDS, TRUSTED_SHARE } from "../../../spec/invariants/session.invariants.ts";
import { STEP_MS, TICK_MS, TIMEOUT_MS } from "./vocabulary.ts";

export const PROPERTIES = [
  // These are stated in spec/invariants/session.invariants.ts, and hold here with half a tick to
  // spare. A timeout counts from the leader's start, its floor, and the last sign of life.
  "ConnectedMeansAlive",
  "ExpiryNotEarly",
  "ExpiryNotLate",
  "ExpiredOnlyIfClosed",
  "NoWriteReturns",
  // The connection of an owner is reset before its expiry is committed.
  "OwnerIsResetInTime",
  // A client is granted no longer timeout than the next leader would find in the log.
  "TimeoutIsLogged",
  // A learner tells its leader of a client within half a tick.
  "ActivityIsReported",
  // After the close no write takes effect, and a server that has applied it resumes no session.
  "ClosedStaysClosed",
  // A response does not wait for a client that sends nothing more until it has got it.
  "ResponseIsSent",
  // No assertion fails, and no chart gets an event that it does not expect.
  "NoComplaint",
] as const;
export type Property = (typeof PROPERTIES)[number];

/** A client gives up its connection after this silence. */
export const CLIENT_WAITS_MS = TIMEOUT_MS * TRUSTED_SHARE;

export class Ghost {
  violated: Property | null = null;

  /** The timeout in the client's last ConnectResponse. */
  grantedMs = TIMEOUT_MS;

  /** When the client has last got an answer as the owner of its lock. */
  answeredMs = 0;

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
    if (this.#givesUpBefore(nowMs)) this.answeredMs = 0;
    if (this.isClosed) this.heardMs = 0;
    if (this.isClosed || this.floorMs <= this.heardMs) this.floorMs = 0;
    if (this.isClosed || this.excusedUntilMs <= this.heardMs) this.excusedUntilMs = 0;
  }

  leaderHears(nowMs: number): void {
    this.heardMs = nowMs;
  }

  ownerIsAnswered(nowMs: number): void {
    this.answeredMs = nowMs;
    if (this.hasExpired) this.require("ConnectedMeansAlive", this.#givesUpBefore(nowMs));
  }

  #givesUpBefore(expiredMs: number): boolean {
    const answeredMs = this.answeredMs + STEP_MS;
    return SESSION_HOLDS.ConnectedMeansAlive({ answeredMs, expiredMs, timeoutMs: TIMEOUT_MS });
  }

  expiryIsProposed(nowMs: number): void {
    this.#expires(nowMs, Math.max(this.heardMs, this.floorMs), this.grantedMs);
  }

  bystanderExpires(nowMs: number): void {
    this.#expires(nowMs, this.bystanderHeardMs, TIMEOUT_MS);
    this.bystanderHeardMs = 0;
  }

  #expires(nowMs: number, heardMs: number, timeoutMs: number): void {
    const silence = { nowMs: nowMs - STEP_MS, heardMs, timeoutMs };
    this.require("ExpiryNotEarly", SESSION_HOLDS.ExpiryNotEarly(silence));
  }

  /** The leader has checked its sessions, and this one lives on. */
  survivesCheck(nowMs: number): void {
    const heardMs = Math.max(this.heardMs, this.excusedUntilMs);
    const silence = { nowMs, heardMs, timeoutMs: this.grantedMs };
    this.require("ExpiryNotLate", SESSION_HOLDS.ExpiryNotLate(silence, TICK_MS));
  }

  closeIsCommitted(nowMs: number, { isExpiry }: { readonly isExpiry: boolean }): void {
    this.isClosed = true;
    this.hasExpired ||= isExpiry;
    if (isExpiry) this.require("ConnectedMeansAlive", this.#givesUpBefore(nowMs));
  }

  writeIsCommitted(connection: number): void {
    const connections = { ofWrite: connection, newestAnswered: this.newestServed };
    this.require("NoWriteReturns", SESSION_HOLDS.NoWriteReturns(connections));
    this.require("ClosedStaysClosed", !this.isClosed);
  }
}
