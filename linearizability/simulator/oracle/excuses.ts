/**
 * The errors that the simulator lets pass. An excuse holds for one server, and for a limited time.
 * docs/evidence/simulator.md lists where the rules themselves allow more than one outcome.
 */
import type { Verdict } from "./rules.ts";

/** What has happened to a server. */
export type Cause =
  | "EIO"
  | "ENOSPC"
  | "slow disk"
  | "damage"
  | "stranger"
  | "fault in the ensemble"
  | "quota under way"
  | "later epoch without heartbeats";

/**
 * `code`: of a report, an exit or an answer. It passes while the cause lasts, and for `afterMs`
 * more.
 */
export const EXCUSES: readonly {
  readonly code: string;
  readonly cause: Cause;
  readonly afterMs: number;
}[] = [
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
  // A frozen server reads what a stranger has sent to its ports when it wakes.
  { code: "unreadable message", cause: "stranger", afterMs: 10_000 },
  // Partitions can leave no server that could lead. The rule Progress fails if that is not true.
  { code: "HISTORY_ELSEWHERE", cause: "fault in the ensemble", afterMs: 1000 },
  // As in Apache, a server that has accepted a later epoch than its leader's stays out. The run
  // then restarts the leader.
  { code: "left out", cause: "later epoch without heartbeats", afterMs: 0 },
  // As in Apache, a leader judges by a new limit only when it has applied it, and the writes that
  // were under way by then.
  { code: "QUOTAEXCEEDED", cause: "quota under way", afterMs: 0 },
];

export const excuseName = ({ code, cause }: (typeof EXCUSES)[number]): string =>
  `excuse ${code} after ${cause}`;

export class Excuses {
  readonly #verdict: Verdict;
  readonly #nowMs: () => number;
  /** By server and cause. */
  readonly #untilMs = new Map<string, number>();

  constructor(verdict: Verdict, nowMs: () => number) {
    this.#verdict = verdict;
    this.#nowMs = nowMs;
  }

  /** The cause lasts for so long from now on, whatever was noted before. */
  note(server: number, cause: Cause, forMs = 0): void {
    this.#untilMs.set(`${server} ${cause}`, this.#nowMs() + forMs);
  }

  covers(server: number, code: string): boolean {
    const excuse = EXCUSES.find(
      (it) =>
        it.code === code &&
        this.#nowMs() <= (this.#untilMs.get(`${server} ${it.cause}`) ?? Number.NaN) + it.afterMs,
    );
    if (excuse !== undefined) this.#verdict.count(excuseName(excuse));
    return excuse !== undefined;
  }
}
