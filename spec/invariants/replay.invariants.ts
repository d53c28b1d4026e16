/**
 * Invariants of recovery. A snapshot is fuzzy: it is written while txns are applied, so it contains
 * some of the changes after its zxid and not others. Recovery loads the snapshot and replays all
 * txns after that zxid. The model checker interleaves txns with the steps of a snapshot in every
 * way, and compares the recovered server with one that never stopped.
 *
 * The last part of the file is about the counter in a zxid, which must not overflow.
 */

/** A recovered server, compared with one that never stopped, at the same zxid. */
export interface RecoveredView {
  /** Paths whose node (data, ACL, stat, children) differs, and "sessions" if those differ. */
  readonly differences: readonly string[];

  /** Whether both servers have the same digest, the checksum of the whole tree. */
  readonly digestsAgree: boolean;

  /** Ephemeral nodes whose session does not exist. */
  readonly orphanedEphemerals: readonly string[];

  /** Multis that are only partially in the tree. */
  readonly partialMultis: readonly string[];

  /** The answer to the next sequential create, a path or an error: after recovery, and expected. */
  readonly nextName: string;
  readonly expectedName: string;
}

/** `id` and `name` appear in reports; `sentence` states what `holds` evaluates. */
interface RecoveryInvariant {
  readonly id: string;
  readonly name: string;
  readonly sentence: string;
  holds(recovered: RecoveredView): boolean;
}

/** These must hold after every recovery. */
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
    holds: ({ orphanedEphemerals }) => orphanedEphemerals.length === 0,
  },
  {
    id: "C3",
    name: "MultiIsAtomic",
    sentence: "Either all changes of a multi are in the tree, or none.",
    holds: ({ partialMultis }) => partialMultis.length === 0,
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
  /** The leader's own epoch. */
  readonly epoch: number;
  /** Zxids of its proposals, oldest first, as epoch and counter. */
  readonly proposed: readonly { readonly epoch: number; readonly counter: number }[];
}

/**
 * A zxid has 32 bits for the epoch and 32 for the counter. A leader must stop before they run out.
 */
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
