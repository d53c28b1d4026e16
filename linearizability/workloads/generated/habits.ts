/**
 * Draws how a session of a generated workload behaves. Some bugs show only to a client that stays
 * at a server which is cut off, and others only to one that moves or expires. So each server has
 * resident clients, and further clients roam among the servers.
 */
import type { Random } from "../../../src/testing/random.ts";

/**
 * The clients that stay at one server. A server that has lost its leader holds back every answer
 * behind a write or a sync, so each kind can be answered wrongly when the others cannot.
 * - A writer sends all kinds of requests.
 * - A reader only syncs and reads. There are two, so that a server has syncs of several sessions.
 * - An owner creates an ephemeral node, and then only reads.
 * - A holder creates one too, and then only pings, as the holder of a lock does.
 * - An idler owns nothing, and reads rarely. Only the reports of its server keep its session alive.
 */
export const RESIDENTS = ["writer", "reader", "reader", "owner", "holder", "idler"] as const;
export type ClientKind = (typeof RESIDENTS)[number] | "roamer";

export interface Habits {
  readonly timeoutMs: number;

  /** The session is closed after this time, unless it has expired. */
  readonly lifeMs: number;

  /** The requests that it draws in a second. */
  readonly perSecond: number;

  /** It draws so many requests at a time, and sends them together. */
  readonly burst: number;

  /** It draws no more requests while so many have no answer. */
  readonly window: number;
}

/** The requests per second of each kind of client. A reader's sync is followed by a read. */
export const PER_SECOND: Readonly<Record<ClientKind, number>> = {
  writer: 130,
  reader: 16,
  owner: 20,
  holder: 0,
  idler: 3,
  roamer: 75,
};

/** Real clients ask for this much, so they stay at a silent server for as long as a fault lasts. */
export const LONGEST_TIMEOUT_MS = 30_000;

/** The session of an owner must be able to expire before its server notices that it is cut off. */
const TIMEOUTS_MS: Readonly<Record<ClientKind, readonly number[]>> = {
  writer: [10_000, LONGEST_TIMEOUT_MS],
  reader: [10_000, LONGEST_TIMEOUT_MS],
  owner: [1000],
  holder: [1000, 2500, 4000],
  idler: [1000, 2500, 4000],
  roamer: [1000, 1500, 1500, 2500, 4000],
};

export function drawHabits(kind: ClientKind, random: Random): Habits {
  const writes = kind === "writer" || kind === "roamer";
  const burst = writes ? random.pick([1, 1, 2, 3, 5, 10, 25, 80]) : 1;

  return {
    timeoutMs: random.pick(TIMEOUTS_MS[kind]),
    lifeMs: kind === "roamer" ? random.int(300, 8000) : random.int(4000, 20_000),
    perSecond: PER_SECOND[kind],
    burst,
    window: writes ? burst + random.pick([0, 3, 20, 100]) : random.pick([1, 400, 400]),
  };
}
