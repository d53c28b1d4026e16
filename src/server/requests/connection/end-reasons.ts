/** Why the connection of a session has ended, in the words of the log. */
import type { ConnectionEventType } from "./connection-table.ts";

export const END_REASONS = {
  closed: "the client closed its session",
  lost: "the client or the network closed the connection",
  silent: "this server heard nothing from the client for too long",
  expired: "the session has expired",
  gone: "the client asks for a session that has ended",
  moved: "the session has a newer connection",
  doubtful: "a write has arrived on a connection that the client may already have abandoned",
  noLeader: "this server has lost its leader or its quorum",
  unconfirmed: "no leader has confirmed the session in time",
  behind: "this server is too far behind its leader to have the session confirmed in time",
  unknownOutcome: "this server cannot tell whether a request has taken effect",
  unsupported: "the client sent an unsupported request",
  stopping: "this server stops",
  shed: "an operator closed connections with shed_connections",
} as const;

export type EndReason = keyof typeof END_REASONS;

/** The events that have one cause. Those of a faulty client are missing: they log a warning. */
export const REASONS_OF_EVENTS: Partial<Record<ConnectionEventType, EndReason>> = {
  SILENT: "silent",
  SESSION_REFUSED: "gone",
  ROLE_ENDED: "noLeader",
  LEASE_ENDED: "unconfirmed",
};
