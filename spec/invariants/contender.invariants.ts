/**
 * Invariants of the client's recipes for locks, permits and leader elections. The model checker
 * evaluates them in every state of the contender's statechart.
 *
 * A "contender" is one call that waits for the lock or holds it. It creates an ephemeral sequential
 * node, and these nodes form a queue on the servers: the first node holds the lock. The holder also
 * has a "lease", a time by its own clock in which its session cannot expire. If the lease runs out,
 * the application is told to stop its work.
 */

/** One contender, its caller, and the queue on the servers. */
export interface ContenderView {
  /** The caller was granted the lock, and has neither released it nor been told to stop. */
  readonly believesItHolds: boolean;

  /** The first node of the queue is the contender's. */
  readonly isFirst: boolean;

  /**
   * Another client has deleted the contender's node, and the watch event has not arrived yet. No
   * lease can prevent that.
   */
  readonly hasUnnoticedDeletion: boolean;

  /** Number of the contender's nodes in the client's current session. */
  readonly nodes: number;

  /** The contender has ended, and its client has not. */
  readonly done: boolean;

  /** The contender's lease has run out. */
  readonly timedOut: boolean;

  /** Time has passed without a connection, or between a request and its answer. */
  readonly wasSlow: boolean;

  /** The contender removed its node in the same step in which it told the holder to stop. */
  readonly removedNodeAtTimeout: boolean;
}

/**
 * These must hold in every state. `id` and `name` appear in reports; `sentence` states the rule.
 */
export const CONTENDER_INVARIANTS = [
  {
    id: "Q1",
    name: "HolderIsFirst",
    sentence: "Whoever believes to hold has the first node of the queue, so there is one holder.",
    holds: ({ believesItHolds, isFirst, hasUnnoticedDeletion }: ContenderView) =>
      !believesItHolds || isFirst || hasUnnoticedDeletion,
  },
  {
    id: "Q2",
    name: "OnePlace",
    sentence: "A contender has at most one place in the queue, and so never waits for itself.",
    holds: ({ nodes }: ContenderView) => nodes <= 1,
  },
  {
    id: "Q3",
    name: "NoOrphan",
    sentence: "A contender that has ended leaves no node behind in a session that goes on.",
    holds: ({ done, nodes }: ContenderView) => !done || nodes === 0,
  },
  {
    id: "Q4",
    name: "NoNeedlessLoss",
    sentence:
      "A lease runs out only if responses were late; " +
      "a connection that comes back immediately costs nothing.",
    holds: ({ timedOut, wasSlow }: ContenderView) => !timedOut || wasSlow,
  },
  {
    id: "Q5",
    name: "TimeToStop",
    sentence:
      "A holder whose lease has run out gets time to stop before its own client " +
      "lets the next one in.",
    holds: ({ removedNodeAtTimeout }: ContenderView) => !removedNodeAtTimeout,
  },
] as const;
