/**
 * The server lists that have decided epochs. While an operator restarts servers with a different list, the old and the
 * new list can each have a quorum without a common member, and could elect two leaders. Each server therefore stores
 * beside `currentEpoch` the list that established its epoch, and a leader needs a quorum of that list as well as of its
 * own until its own epoch is established. This is Raft's joint consensus, with the epoch in place of the configuration
 * entry.
 *
 * It is safe because every epoch is acknowledged by a quorum of the list that decided before it: a candidate elected by
 * an older list meets a server of the later epoch there, whose vote and ACKEPOCH reveal it.
 */
import type { QuorumConfig } from "../../../../spec/quorum.ts";

/** Marks the additional lists that an epoch needs in a leader's NEWLEADER. Apache ZooKeeper treats it as a comment. */
const ALSO = "#also=";

export class DecidingLists {
  /** The list that established this server's epoch, followed by the additional lists it needed; empty if unknown. */
  #lists: readonly QuorumConfig[] = [];

  /** The lists of which a quorum is needed in addition to one of `own`. */
  besides(own: QuorumConfig): readonly QuorumConfig[] {
    return this.#lists.filter((list) => !isSame(list, own));
  }

  /** Text for the second line of `currentEpoch`. */
  get note(): string | null {
    return this.#lists.length === 0 ? null : JSON.stringify(this.#lists);
  }

  recovered(note: string | null): void {
    this.#lists = parseLists(note) ?? [];
  }

  /** A reconfig to this list may have been committed. Without a note, the operator has given up all earlier lists. */
  mayDecide(list: QuorumConfig): void {
    if (this.#lists.length > 0 && !this.#lists.some((known) => isSame(known, list)))
      this.#lists = [...this.#lists, list];
  }

  /** This server leads and needs a quorum of each list to accept its history. */
  proposed(own: QuorumConfig): void {
    this.#lists = [own, ...this.besides(own)];
  }

  /** The leader's history is complete on this server; NEWLEADER contained the leader's list. */
  promised(leaders: QuorumConfig, newLeaderText: string): void {
    const line = newLeaderText.split("\n").find((one) => one.startsWith(ALSO));
    this.#lists = [leaders, ...(parseLists(line?.slice(ALSO.length) ?? null) ?? [])];
  }

  /**
   * A quorum of every list has the epoch: from now on the leader's list alone decides. @returns whether this changes
   * anything
   */
  established(): boolean {
    const joint = this.#lists.length > 1;
    this.#lists = this.#lists.slice(0, 1);
    return joint;
  }

  /** A reconfig is committed: quorums of both lists have agreed that this one decides from now on. */
  decided(own: QuorumConfig): void {
    this.#lists = [own];
  }

  /** Text that a leader appends to its list in NEWLEADER. */
  addition(own: QuorumConfig): string {
    const besides = this.besides(own);
    return besides.length === 0 ? "" : `\n${ALSO}${JSON.stringify(besides)}`;
  }
}

/** Parses the lists of a note; null if there is no valid one, as after a write by Apache ZooKeeper. */
export function parseLists(note: string | null): readonly QuorumConfig[] | null {
  if (note === null || !note.startsWith("[")) return null;
  try {
    const lists = JSON.parse(note) as readonly QuorumConfig[];
    return lists.every((list) => Array.isArray(list.voters) && list.voters.every(Number.isInteger)) ? lists : null;
  } catch {
    return null;
  }
}

function isSame(a: QuorumConfig, b: QuorumConfig): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
