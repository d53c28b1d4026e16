import { follows, type ServerLog } from "./server-log.ts";

/** A range in which the log is complete: indices of its first and last txn. */
export interface Stretch {
  readonly first: number;
  readonly last: number;
}

/** The ranges of one log. Queries must be in ascending order of zxids. */
export class Coverage {
  readonly log: ServerLog;
  readonly stretches: readonly Stretch[];
  /**
   * Indices of txns before which txns are missing without an explanation, such as missing evidence.
   */
  readonly holes: readonly number[];
  #at = 0;

  constructor(log: ServerLog) {
    const { zxids, torn } = log;
    const stretches: Stretch[] = [];
    const holes: number[] = [];
    for (let first = 0, i = 1; i <= zxids.length && zxids.length > 0; i++) {
      if (
        i < zxids.length &&
        !torn.has(i) &&
        follows(zxids[i - 1]!, zxids[i]!) &&
        !leapsOver(log, i)
      ) {
        continue;
      }
      if (i < zxids.length && !isExplained(log, i)) {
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

  /** The last txn accepted by `counts` that the log contains without a gap after `zxid`. */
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

/** Missing txns can be explained by a snapshot that the server received, or by a damaged file. */
function isExplained(log: ServerLog, i: number): boolean {
  const { torn, damage, final } = log;
  return torn.has(i) || damage.length > 0 || !final || leapsOver(log, i);
}

/**
 * A new epoch does not reveal whether epochs were skipped. A snapshot whose zxid is not that of a
 * logged txn came from a leader.
 */
function leapsOver({ zxids, snapshots }: ServerLog, i: number): boolean {
  // Checked first, since it is true for nearly all txns, and a long run has thousands of snapshots.
  if (zxids[i] === zxids[i - 1]! + 1) return false;
  return snapshots.some(({ zxid }) => zxid > zxids[i - 1]! && zxid < zxids[i]!);
}
