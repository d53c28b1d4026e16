/**
 * Properties of recovery from a fuzzy snapshot and the log after its zxid. Names and numbers are
 * those in the project's list of properties (I9, I10, I11, C3, C10, S5).
 */

/** A recovered server, compared with one that never stopped, at the same zxid. */
export interface RecoveredView {
  /** Paths whose node (data, ACL, stat, children) differs, and "sessions" if those differ. */
  readonly differences: readonly string[];
  readonly digestsAgree: boolean;
  /** Ephemeral nodes whose session does not exist. */
  readonly ownerless: readonly string[];
  /** Multis that are only partially in the tree. */
  readonly halfMultis: readonly string[];
  /** The answer to the next sequential create on both servers: a path or an error. */
  readonly nextName: string;
  readonly expectedName: string;
}

interface RecoveryInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(recovered: RecoveredView): boolean;
}

export const REPLAY_INVARIANTS: readonly RecoveryInvariant[] = [
  {
    id: "I9",
    name: "ReplayIdempotence",
    sentence:
      "A fuzzy snapshot and the txns after its zxid result in the same tree as all txns, " +
      "whenever the snapshot was taken.",
    holds: ({ differences }) => differences.length === 0,
  },
  {
    id: "I10",
    name: "DigestAgreement",
    sentence: "Servers that have processed the same zxid have the same digest.",
    holds: ({ digestsAgree }) => digestsAgree,
  },
  {
    id: "S5",
    name: "EphemeralsHaveSessions",
    sentence: "An ephemeral node exists only as long as its session, also in a recovered tree.",
    holds: ({ ownerless }) => ownerless.length === 0,
  },
  {
    id: "C3",
    name: "MultiIsAtomic",
    sentence: "Either all changes of a multi are in the tree, or none.",
    holds: ({ halfMultis }) => halfMultis.length === 0,
  },
  {
    id: "C10",
    name: "SequentialNamesNotReused",
    sentence:
      "Sequential nodes get their numbers from the parent's counter, and no number is used twice.",
    holds: ({ nextName, expectedName }) => nextName === expectedName,
  },
];

/** The proposals of a leader. */
export interface ProposedView {
  readonly epoch: number;
  /** Zxids of its proposals, oldest first, as epoch and counter. */
  readonly proposed: readonly { readonly epoch: number; readonly counter: number }[];
}

export const COUNTER_INVARIANTS = [
  {
    id: "I11",
    name: "CounterBound",
    sentence:
      "The zxid's counter never overflows into the epoch: " +
      "each proposal of a leader has the leader's epoch.",
    holds: ({ epoch, proposed }: ProposedView) => proposed.every((zxid) => zxid.epoch === epoch),
  },
] as const;
