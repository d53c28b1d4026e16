/**
 * Determines which zxids one server's log covers. Within a covered range the log is complete, so a
 * txn that it lacks did not happen for that server. Outside such a range, for example where the
 * server received a snapshot instead of txns, the log says nothing. `merged-log.ts` uses this to
 * tell contradictions between logs from mere gaps.
 */

import { follows, type ServerLog } from "./server-log.ts";

/** A range in which the log is complete: indices of its first and last txn. */
export interface Stretch {
  readonly first: number;
  readonly last: number;
}

/** The covered ranges of one log. */
export class Coverage {
  readonly log: ServerLog;
  readonly stretches: readonly Stretch[];

  /**
   * The indices of txns before which txns are missing without an explanation. Each is a violation.
   */
  readonly holes: readonly number[];

  /** The stretch that the last call of `covers` has reached. */
  #at = 0;

  constructor(log: ServerLog) {
    const { zxids, torn } = log;
    const stretches: Stretch[] = [];
    const holes: number[] = [];

    let first = 0;
    for (let i = 1; i <= zxids.length; i++) {
      const isEnd = i === zxids.length;
      const isContinuous =
        !isEnd && !torn.has(i) && follows(zxids[i - 1]!, zxids[i]!) && !hasSnapshotBefore(log, i);
      if (isContinuous) continue;

      // A hole does not end the stretch: the log ought to contain the missing txns.
      if (!isEnd && !isExplained(log, i)) {
        holes.push(i);
        continue;
      }

      stretches.push({ first, last: i - 1 });
      first = i;
    }

    this.log = log;
    this.stretches = stretches;
    this.holes = holes;
  }

  /** Whether the log covers this zxid. Call it in ascending order. */
  covers(zxid: number): boolean {
    const { stretches } = this;
    while (this.#at < stretches.length && this.#lastOf(this.#at) < zxid) this.#at++;
    return this.#at < stretches.length && this.#firstOf(this.#at) < zxid;
  }

  /**
   * Returns the last zxid in the stretch of `zxid` for which `counts` is true, but none before
   * `zxid`; -1 if no stretch contains `zxid`.
   */
  lastFrom(zxid: number, counts: (zxid: number) => boolean): number {
    const { zxids } = this.log;
    const stretch = this.stretches.find(
      ({ first, last }) => zxids[first]! <= zxid && zxids[last]! >= zxid,
    );

    let at = stretch?.last ?? -1;
    while (at >= 0 && zxids[at]! > zxid && !counts(zxids[at]!)) at--;
    return zxids[at] ?? -1;
  }

  /** Whether the log is complete between these two txns. */
  joins(before: number, next: number): boolean {
    return this.stretches.some((_, at) => this.#firstOf(at) <= before && this.#lastOf(at) >= next);
  }

  #firstOf(at: number): number {
    return at === 0 && this.log.startsEmpty ? -1 : this.log.zxids[this.stretches[at]!.first]!;
  }

  #lastOf(at: number): number {
    return this.log.zxids[this.stretches[at]!.last]!;
  }
}

/**
 * Whether there is a harmless reason why txns are missing before the i-th: the server received a
 * snapshot, a file is damaged, or the log is only a copy taken during the run.
 */
function isExplained(log: ServerLog, i: number): boolean {
  const { torn, damage, final } = log;
  return torn.has(i) || damage.length > 0 || !final || hasSnapshotBefore(log, i);
}

/**
 * Whether the server received a snapshot between the i-th txn and the one before. The zxids alone
 * do not show this at the start of an epoch. A snapshot whose zxid is not that of a logged txn came
 * from a leader.
 */
function hasSnapshotBefore({ zxids, snapshots }: ServerLog, i: number): boolean {
  // Checked first, since it is true for nearly all txns, and a long run has thousands of snapshots.
  if (zxids[i] === zxids[i - 1]! + 1) return false;
  return snapshots.some(({ zxid }) => zxid > zxids[i - 1]! && zxid < zxids[i]!);
}
