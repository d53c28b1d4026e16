/**
 * Locks, permits and elections: what one contender, its caller and the servers' queue must agree
 * on.
 */

export interface ContenderView {
  /** The caller was granted, and has neither released nor been told to stop. */
  readonly believes: boolean;
  /** The first node of the queue is the contender's. */
  readonly isFirst: boolean;
  /**
   * Somebody else has deleted its node, and the event has not arrived. No lease can prevent that.
   */
  readonly robbed: boolean;
  /** Number of its nodes in the client's present session. */
  readonly nodes: number;
  /** The contender has ended, and its client has not. */
  readonly done: boolean;
  /** Its lease has run out. */
  readonly timedOut: boolean;
  /** Time has passed without a connection, or between a request and its answer. */
  readonly wasSlow: boolean;
  /** It has removed its node at the moment in which it told a holder that the lease had run out. */
  readonly hasty: boolean;
}

export const CONTENDER_INVARIANTS = [
  {
    id: "R1",
    name: "HolderIsFirst",
    sentence: "Whoever believes to hold has the first node of the queue, so there is one holder.",
    holds: ({ believes, isFirst, robbed }: ContenderView) => !believes || isFirst || robbed,
  },
  {
    id: "R2",
    name: "OnePlace",
    sentence: "A contender has at most one place in the queue, and so never waits for itself.",
    holds: ({ nodes }: ContenderView) => nodes <= 1,
  },
  {
    id: "R3",
    name: "NoOrphan",
    sentence: "A contender that has ended leaves no node behind in a session that goes on.",
    holds: ({ done, nodes }: ContenderView) => !done || nodes === 0,
  },
  {
    id: "R4",
    name: "NoNeedlessLoss",
    sentence:
      "A lease runs out only if answers were late; " +
      "a connection that comes back at once costs nothing.",
    holds: ({ timedOut, wasSlow }: ContenderView) => !timedOut || wasSlow,
  },
  {
    id: "R5",
    name: "TimeToStop",
    sentence:
      "A holder whose lease has run out gets time to stop before its own client " +
      "lets the next one in.",
    holds: ({ hasty }: ContenderView) => !hasty,
  },
] as const;
