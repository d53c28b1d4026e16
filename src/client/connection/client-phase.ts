/**
 * The phases of a client, named like the states of its chart, and the session state that
 * applications see in each.
 */
import type { SessionState } from "../watches.ts";

export type ClientPhase =
  | "connecting"
  | "connected"
  | "readOnly"
  | "disconnected"
  | "closing"
  | "closed"
  | "expired"
  | "authFailed";

export const SESSION_STATES: Readonly<Record<ClientPhase, SessionState>> = {
  connecting: "Disconnected",
  connected: "SyncConnected",
  readOnly: "ConnectedReadOnly",
  disconnected: "Disconnected",
  closing: "Disconnected",
  closed: "Closed",
  expired: "Expired",
  authFailed: "AuthFailed",
};

export const CLIENT_PHASES = Object.keys(SESSION_STATES) as readonly ClientPhase[];
