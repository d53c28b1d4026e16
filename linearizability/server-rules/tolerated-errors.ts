/**
 * The errors that the rule NoComplaint tolerates, each with the fault that explains it. For
 * example, a server may log EIO shortly after its disk has failed. An error is tolerated only at
 * the server that had the fault, and only for a limited time.
 *
 * docs/reference/simulator.md lists where the rules themselves allow more than one outcome.
 */

/** What has happened to a server. */
export type Cause =
  | "EIO"
  | "ENOSPC"
  | "slow disk"
  | "torn write"
  | "damage"
  | "stranger"
  | "wrong address"
  | "held link"
  | "wrong tree"
  | "fault in the ensemble"
  | "quota under way"
  | "later epoch without heartbeats";

interface ToleratedError {
  /** The code of a log message, of an exit or of an answer. */
  readonly code: string;

  /** The error is tolerated while this cause lasts, and for `afterMs` longer. */
  readonly cause: Cause;
  readonly afterMs: number;
}

export const TOLERATED_ERRORS: readonly ToleratedError[] = [
  // A server reports a failed write, and ends unless it can wait for room. It first removes an
  // unfinished snapshot.
  { code: "EIO", cause: "EIO", afterMs: 1000 },
  { code: "ENOSPC", cause: "ENOSPC", afterMs: 1000 },
  { code: "DISK_FULL", cause: "ENOSPC", afterMs: 0 },

  // A write that has found no room is repeated every second.
  { code: "DISK_STALLED", cause: "ENOSPC", afterMs: 1100 },
  { code: "DISK_STALLED", cause: "slow disk", afterMs: 100 },

  // Damage lasts until the server has repaired itself. A file may vanish while the server uses it.
  { code: "DAMAGED", cause: "damage", afterMs: 0 },
  { code: "SCRUB_FOUND_DAMAGE", cause: "damage", afterMs: 0 },
  { code: "SCRUB_REPAIRED", cause: "damage", afterMs: 0 },
  { code: "ENOENT", cause: "damage", afterMs: 0 },
  { code: "unreadable files", cause: "damage", afterMs: 0 },

  // A recovery fixes what a power failure or a failed write has left, and works around damage.
  { code: "TORN_RECORD", cause: "torn write", afterMs: 0 },
  { code: "TORN_RECORD", cause: "damage", afterMs: 0 },
  { code: "SNAPSHOT_SKIPPED", cause: "damage", afterMs: 0 },
  { code: "SNAPSHOT_AHEAD_OF_LOG", cause: "damage", afterMs: 0 },
  { code: "EPOCH_RESTORED", cause: "damage", afterMs: 0 },
  { code: "SET_ASIDE", cause: "damage", afterMs: 0 },
  { code: "needless snapshot", cause: "damage", afterMs: 0 },

  // A frozen server reads what a stranger has sent to its ports when it wakes.
  { code: "unreadable message", cause: "stranger", afterMs: 10_000 },
  { code: "FOREIGN_SERVER", cause: "wrong address", afterMs: 0 },
  { code: "rejected packet", cause: "wrong address", afterMs: 0 },

  // TCP delivers nothing after a lost packet, so a learner cannot tell a link to its leader whose
  // bytes are held back from one that drops large packets. Its report is true in both cases.
  { code: "SYNC_STALLED", cause: "held link", afterMs: 0 },

  // Digests do not tell who is wrong, so any server may report them. The logs keep the digests of a
  // leader whose tree was wrong, and may be sent or replayed at any later time.
  { code: "digest mismatch", cause: "wrong tree", afterMs: 0 },
  { code: "DIGEST_MISMATCH", cause: "wrong tree", afterMs: 0 },

  // Partitions can leave no server that could lead. The rule Progress fails if that is not true.
  { code: "HISTORY_ELSEWHERE", cause: "fault in the ensemble", afterMs: 1000 },

  // An emptied server is no witness, so another fault at the same time can leave no quorum.
  { code: "EMPTY_SERVER", cause: "fault in the ensemble", afterMs: 1000 },

  // As in Apache, a server that has accepted a later epoch than its leader's stays out. The run
  // then restarts the leader.
  { code: "left out", cause: "later epoch without heartbeats", afterMs: 0 },

  // As in Apache, a leader enforces a new quota exactly only when it has applied both that quota
  // and the writes that it had prepared until then.
  { code: "QUOTAEXCEEDED", cause: "quota under way", afterMs: 0 },
];

/** The name under which the occurrences of a tolerated error are counted. */
export const toleratedErrorName = ({ code, cause }: ToleratedError): string =>
  `tolerated ${code} after ${cause}`;

/** Remembers what has happened to each server, and decides whether that explains an error. */
export class ErrorTolerance {
  readonly #count: (name: string) => void;
  readonly #nowMs: () => number;

  /** Until when a cause lasts, by server and cause. */
  readonly #untilMs = new Map<string, number>();

  /** @param count is told of each error that is tolerated */
  constructor(nowMs: () => number, count: (name: string) => void = () => {}) {
    this.#count = count;
    this.#nowMs = nowMs;
  }

  /** Records that the cause lasts for `forMs` from now on. This replaces any earlier record. */
  record(server: number, cause: Cause, forMs = 0): void {
    this.#untilMs.set(`${server} ${cause}`, this.#nowMs() + forMs);
  }

  /** Whether this error is tolerated at the server now. If it is, the occurrence is counted. */
  allows(server: number, code: string): boolean {
    const isValid = ({ cause, afterMs }: ToleratedError): boolean => {
      const untilMs = this.#untilMs.get(`${server} ${cause}`);
      return untilMs !== undefined && this.#nowMs() <= untilMs + afterMs;
    };

    const tolerated = TOLERATED_ERRORS.find(
      (candidate) => candidate.code === code && isValid(candidate),
    );
    if (tolerated !== undefined) this.#count(toleratedErrorName(tolerated));
    return tolerated !== undefined;
  }
}
