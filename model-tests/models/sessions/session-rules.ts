/**
 * The behaviour of the session models that mutants change. The default is production's; each mutant replaces one entry.
 */

import type { ServingConfig } from "../../../src/server/requests/serving-options.ts";
import { Database } from "../../../src/server/tree/database.ts";
import type { Send } from "./client-core.ts";
import { type MakeTracker, productionTracker } from "./leader-core.ts";
import type { Hand, ServerOutput } from "./server-core.ts";

export interface SessionRules {
  /** Settings of all servers that differ from `CONFIG`. */
  readonly config: Partial<ServingConfig>;
  readonly tracker: MakeTracker;
  readonly hand: Hand;
  readonly send: Send;
  /** The ConnectRequest as the server reads it. */
  readonly hears: (hex: string) => string;
  /** How frames written by a server are queued on its connection. */
  readonly enqueue: (waiting: readonly string[], hex: string) => readonly string[];
  readonly database: () => Database;
  /** The order in which the outputs of one turn leave the server. */
  readonly order: (outputs: readonly ServerOutput[]) => readonly ServerOutput[];
  /** Whether the leader or the server's own tree decides if a session still exists when its client reconnects. */
  readonly revalidation: "leader" | "own tree";
  /** Whether a truncated packet counts as received. */
  readonly tornPacketCounts: boolean;
  /** Whether a server applies txns when they are proposed, before they are committed. */
  readonly appliesProposals: boolean;
  /** Whether a new leader measures silence from time 0 instead of its own start. */
  readonly leaderForgetsTime: boolean;
  /** Whether a server that reconnects to the same leader treats it as the leader of a new epoch. */
  readonly everyLeaderIsNew: boolean;
}

export const PRODUCTION_SESSIONS: SessionRules = {
  config: {},
  tracker: productionTracker,
  hand: (service, txn, result) => service.committed(txn, result),
  send: (hex) => hex,
  hears: (hex) => hex,
  enqueue: (waiting, hex) => [...waiting, hex],
  database: () => new Database(),
  order: (outputs) => outputs,
  revalidation: "leader",
  tornPacketCounts: false,
  appliesProposals: false,
  leaderForgetsTime: false,
  everyLeaderIsNew: false,
};

/** ConnectRequest: length, protocol version, lastZxidSeen, timeOut, sessionId, passwd. */
export const isConnectRequest = (hex: string): boolean => hex.startsWith("0000002d");
export const SEEN_AT = 8;
export const SESSION_AT = 20;
export const PASSWORD_AT = 32;

/** Replaces the bytes from `at` on. */
export function patched(hex: string, at: number, bytes: string): string {
  return hex.slice(0, at * 2) + bytes + hex.slice(at * 2 + bytes.length);
}
