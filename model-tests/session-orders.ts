/**
 * What can be done to a session apart from what its client, the clock and Zab do. The simulator
 * (the operation "order for a session") and every search `sessions/…` do all of these, at any
 * moment. So this is the one place at which to send a new event of the session chart.
 */
import type { SessionAuthority } from "../src/server/sessions/authority.ts";
import type { ActiveSession } from "../src/server/sessions/upstream.ts";

interface Target {
  /** That of the current leader, or of a standalone server. */
  readonly authority: SessionAuthority;
  readonly session: ActiveSession;
}

export const SESSION_ORDERS: Readonly<Record<string, (target: Target) => unknown>> = {
  // An Apache learner names its clients in each answer to a ping, and that may be late.
  "report it again": ({ authority, session }) => authority.keepAlive([session]),
};
