/** What a search `sessions/…` begins with, and what can happen in it. */
import type { WriteKind } from "./vocabulary.ts";

/** For each kind of step, the part of the budget that it uses up; null if it has no limit. */
export const STEP_KINDS = {
  Tick: null,
  ToLeader: null,
  FromLeader: null,
  Commit: null,
  Join: null,
  Unblock: null,
  LateRequest: null,
  Ping: "pings",
  Event: "events",
  Write: "writes",
  Move: "moves",
  // The client opens a connection and abandons it. Its ConnectRequest arrives at any time.
  Dial: "dials",
  Elect: "elections",
  Relink: "relinks",
  Restart: "restarts",
  // A follower loads a tree from its leader or from its disk, without seeing its txns.
  Snapshot: "snapshots",
  PreVote: "preVotes",
  Block: "blocks",
  Order: "orders",
  // A sign of life of a second session, which exists only if the budget has this part.
  BystanderPing: "bystanderPings",
} as const;

/** How often each kind of event can happen in a run. */
export type Budget = {
  readonly [Part in NonNullable<(typeof STEP_KINDS)[keyof typeof STEP_KINDS]>]?: number;
};

/**
 * Beyond its budget, a run may have one further event of any kind. That multiplies the states, so
 * in such a run no message or commit waits for the next half tick. They still come in every order.
 * A higher value allows all the runs of a lower one.
 */
export const FURTHER = { taken: 0, excluded: 1, possible: 2 };

/** What happens in the step that causes it, for each value of `SessionBounds.delays`. */
export const IMMEDIATE = {
  "no delays": ["upward", "commit", "downward"],
  "only the leader's messages are delayed": ["upward", "commit"],
  "only messages are delayed": ["commit"],
  "messages to the leader are not delayed": ["upward"],
};

export interface SessionBounds {
  /** One server is standalone. Otherwise the last one leads at first. */
  readonly servers: number;

  /** The session at the start, and its server. An owner has a lock. */
  readonly session: "owner" | "reader" | "local";
  readonly at: number;

  /** Whether the session's createSession is still on its way to the followers at the start. */
  readonly followersAreBehind?: boolean;

  readonly budget: Budget;

  /** How many of the budget's events a run with a further event may have. Default: all. */
  readonly besideFurther?: number;

  readonly writeKinds?: readonly WriteKind[];

  /** The only server at which the client resumes its session. Default: any. */
  readonly movesTo?: number;

  /** Whether the client sends writes behind a ConnectRequest, as Java's client does. */
  readonly writesEarly?: boolean;

  /** The timeout that the client asks for when it resumes its session. */
  readonly askedMs?: number;

  /** Whether a confirmation names the sessions that have expired. Default: it does. */
  readonly namesExpired?: boolean;

  /** Whether s1 handles its inputs before any of its timers, as after it was frozen. */
  readonly hasLateTimers?: boolean;

  /** For how long time passes. Default: for ever. */
  readonly lastsMs?: number;

  /** What can be delayed. Default: all messages, and commits. */
  readonly delays?: keyof typeof IMMEDIATE;
}
