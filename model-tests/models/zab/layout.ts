/**
 * The bounds of the Zab model, and how its states and actions are encoded as integers.
 *
 * A state is an array of 32-bit words: one for each server, one for the links of each ordered pair
 * of servers, one for the ghost (see ghost.ts), and one for the budget, which counts the faults
 * that may still happen and the writes so far.
 */

import { changeTo } from "./server/configurations.ts";

/** The limits of a search, which keep its states finite. Counts are totals for a whole run. */
export interface ZabBounds {
  readonly servers: number;

  /** Number of clients' writes. */
  readonly txns: number;

  /**
   * Number of crashes. The server restarts at once; a server that takes no further part is
   * equivalent to one that never restarts.
   */
  readonly crashes: number;

  /** Number of broken links, and of leaders that give up although they could continue. */
  readonly breaks: number;

  /** Number of servers that return with an empty disk. */
  readonly wipes: number;

  /** Whether these servers return with a damaged log instead, and repair themselves. */
  readonly repairs?: true;

  /**
   * Whether empty servers start with the default settings. Otherwise an emptied one has no vote
   * (`db.autocreate=false`), and the operator has vouched for those that are new at the start, so
   * that any quorum may begin the first epoch.
   */
  readonly seemsNew?: true;

  /** The highest epoch that a leader may start. */
  readonly epochs: number;

  /** Number of txns of epoch 1 that all servers have at the start. */
  readonly history: number;

  /**
   * Number of servers, including the leader, that serve at the start, with the first one as leader;
   * the others look for a leader. 0: all look.
   */
  readonly serving: number;

  /** Number of txns that a server keeps in memory for learners (commitLogCount). */
  readonly committedLog: number;

  /**
   * "best": elects the server with the most recent history among a quorum (as FLE guarantees).
   * "any": elects any server, so that discovery must notice.
   */
  readonly oracle: "best" | "any";

  /** Whether the servers take each other for Apache's, which get TRUNC where ours get SNAP. */
  readonly apacheLearners?: true;

  /** Only set if the configuration changes during the run. */
  readonly membership?: MembershipBounds;
}

/** The setting `db.autocreate` of the servers. */
export const autoCreates = ({ repairs, seemsNew }: ZabBounds): boolean =>
  repairs ?? seemsNew ?? false;

/** The configurations in a search of reconfiguration. Servers are named by their ids, from 1. */
export interface MembershipBounds {
  /** The members at the start, to which the first txn of epoch 1 has changed the configuration. */
  readonly voters: readonly number[];

  /** Servers with an empty disk. All others have that txn. */
  readonly fresh: readonly number[];

  /**
   * A server whose log also contains this change, which nobody else has, because its last epoch
   * ended too early.
   */
  readonly ahead?: { readonly server: number; readonly change: readonly number[] };

  /** What clients request, in this order: a write, or another configuration. */
  readonly requests: readonly ("write" | readonly number[])[];
}

/** The values of the txns that clients request. */
export function requestsOf({ txns, membership }: ZabBounds): number[] {
  return Array.from({ length: txns }, (_, i) => {
    const request = membership?.requests[i] ?? "write";
    return request === "write" ? i + 1 : changeTo(request);
  });
}

/** The indexes of the words in a state. Server `i`, counted from 0, is in word `i`. */
export class ZabLayout {
  readonly servers: number;
  readonly pairs: number;
  readonly ghost: number;
  readonly budget: number;
  readonly width: number;

  constructor(servers: number) {
    this.servers = servers;
    this.pairs = servers * (servers - 1);
    this.ghost = servers + this.pairs;
    this.budget = this.ghost + 1;
    this.width = this.budget + 1;
  }

  /** Index of the word with the links from `learner` to `leader`; both count from 0. */
  pair(learner: number, leader: number): number {
    return this.servers + learner * (this.servers - 1) + (leader < learner ? leader : leader - 1);
  }
}

/** The budgets share a word, 6 bits each: remaining faults, and writes so far. */
export const budgetOf = (bounds: ZabBounds): number =>
  bounds.crashes | (bounds.breaks << 6) | (bounds.wipes << 12);
export const crashesIn = (budget: number): number => budget & 63;
export const breaksIn = (budget: number): number => (budget >> 6) & 63;
export const wipesIn = (budget: number): number => (budget >> 12) & 63;
export const writesIn = (budget: number): number => budget >> 18;

/** The amount by which one fault or write changes the budget word. */
export const A_CRASH = 1;
export const A_BREAK = 1 << 6;
export const A_WIPE = 1 << 12;
export const A_WRITE = 1 << 18;

/** The kinds of steps. A server "takes" a packet, and "notices" that a connection has ended. */
export const ACTION_KINDS = [
  "elect",
  "join",
  "connect",
  "give up connecting",
  "log synced",
  "epoch written",
  "log truncated",
  "snapshot step",
  "propose",
  "quorum lost",
  "reconfig timer",
  "leader times out",
  "leader takes",
  "learner takes",
  "leader notices",
  "learner notices",
  "crash",
  "cut",
  "wipe",
  // Steps of elections, for models without an oracle.
  "start",
  "hear",
  "repeat",
  "wait's end",
] as const;

export type ActionKind = (typeof ACTION_KINDS)[number];

/** The actions of models in which an oracle elects. */
export const ORACLE_KINDS: readonly ActionKind[] = ACTION_KINDS.slice(
  0,
  ACTION_KINDS.indexOf("start"),
);

const FAULTS: readonly ActionKind[] = ["crash", "cut", "wipe"];

const kindIndex = new Map<ActionKind, number>(ACTION_KINDS.map((kind, i) => [kind, i]));

/**
 * Encodes kind, server, peer and a parameter (a slot, a packet's id, or a mask of servers) as one
 * number.
 */
export function actionOf(kind: ActionKind, server: number, peer = 0, parameter = 0): number {
  return ((parameter * 8 + peer) * 8 + server) * 32 + (kindIndex.get(kind) as number);
}

export const kindOfAction = (action: number): number => action & 31;
export const serverOfAction = (action: number): number => (action >> 5) & 7;
export const peerOfAction = (action: number): number => (action >> 8) & 7;
export const parameterOfAction = (action: number): number => action >>> 11;

/** The parameter of "leader times out" if the leader gives up although it could continue. */
export const DESPITE_QUORUM = 1;

/** Whether the action is a fault, on which liveness properties must not rely. */
export function isFault(action: number): boolean {
  const kind = ACTION_KINDS[kindOfAction(action)] as ActionKind;
  if (kind === "leader times out") return parameterOfAction(action) === DESPITE_QUORUM;
  return FAULTS.includes(kind);
}
