/**
 * A leader that was deposed without knowing it must not answer a `sync` (ZOOKEEPER-1675).
 * Therefore, a quorum must answer a round of pings that was sent after the sync arrived, which
 * proves that no newer leader had a quorum before. Syncs that arrive during a round share the next
 * one. This needs no lease and thus no clock.
 */
import { isQuorum, type QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";

/** A learner's connection with its ping counters. Answers arrive in the order of the pings. */
export interface PingedLink {
  readonly sid: ServerId;
  pingsSent: number;
  pingsAnswered: number;
}

interface PendingSync {
  /** Everything proposed before the sync arrived must be committed. */
  readonly after: Zxid;
  readonly round: number;
  readonly complete: () => void;
}

export class LeadershipProof {
  readonly #self: ServerId;
  /** Has the present quorum rule, which a reconfig changes. */
  readonly #rule: { readonly quorum: QuorumConfig };
  /** Links of synchronized voters. */
  readonly #links: () => Iterable<PingedLink>;
  readonly #ping: (link: PingedLink) => void;
  #pending: PendingSync[] = [];
  /** Index of the oldest one that is not complete. */
  #oldest = 0;
  /** Those that wait only for a round; there is about one for each server. */
  readonly #confirmations: Omit<PendingSync, "after">[] = [];
  #roundsWanted = 0;
  #roundsStarted = 0;
  #roundsProven = 0;
  /** For the present round: the number of the ping that each link must have answered. */
  #wanted = new Map<PingedLink, number>();

  constructor(
    self: ServerId,
    rule: { readonly quorum: QuorumConfig },
    links: () => Iterable<PingedLink>,
    ping: (link: PingedLink) => void,
  ) {
    this.#self = self;
    this.#rule = rule;
    this.#links = links;
    this.#ping = ping;
  }

  get isInRound(): boolean {
    return this.#roundsStarted > this.#roundsProven;
  }

  get pendingCount(): number {
    return this.#pending.length - this.#oldest;
  }

  /**
   * Calls `complete` when the leader has confirmed its leadership and has committed `after`; in the
   * order of the calls.
   */
  await(after: Zxid, committed: Zxid, complete: () => void): void {
    this.#roundsWanted = this.#roundsStarted + 1;
    this.#pending.push({ after, round: this.#roundsWanted, complete });
    this.progress(committed);
  }

  /**
   * Like `await`, but waits for no commit, not even behind a sync: sessions must live while disks
   * are slow or full.
   */
  confirm(committed: Zxid, complete: () => void): void {
    this.#roundsWanted = this.#roundsStarted + 1;
    this.#confirmations.push({ round: this.#roundsWanted, complete });
    this.progress(committed);
  }

  /**
   * Sends nothing. The result tells whether a quorum has answered the pings that were sent up to
   * this call.
   */
  watchPings(): () => boolean {
    const sent = new Map([...this.#links()].map((link) => [link, link.pingsSent]));
    return () => {
      const answered = [...this.#links()].filter(
        (link) => link.pingsAnswered >= (sent.get(link) ?? 1),
      );
      return isQuorum(
        this.#rule.quorum,
        (id) => id === this.#self || answered.some(({ sid }) => sid === id),
      );
    };
  }

  /**
   * The link was pinged for another reason. A learner that joined during the round counts from now
   * on.
   */
  pinged(link: PingedLink): void {
    if (this.isInRound && !this.#wanted.has(link)) this.#wanted.set(link, link.pingsSent);
  }

  /** To be called after an answered ping or a commit. */
  progress(committed: Zxid): void {
    // A quorum of one confirms a round as soon as it has started.
    while (this.#roundsProven < this.#roundsWanted) {
      if (this.#roundsStarted === this.#roundsProven) this.#start();
      if (!this.#proven()) break;
      this.#roundsProven = this.#roundsStarted;
    }
    // Each is removed before it is completed, because `complete` may ask for the next one.
    while ((this.#confirmations[0]?.round ?? Number.POSITIVE_INFINITY) <= this.#roundsProven) {
      this.#confirmations.shift()?.complete();
    }
    for (;;) {
      const sync = this.#pending[this.#oldest];
      if (sync === undefined || sync.round > this.#roundsProven || sync.after > committed) break;
      this.#oldest++;
      sync.complete();
    }
    if (this.#oldest * 2 <= this.#pending.length) return;
    this.#pending = this.#pending.slice(this.#oldest);
    this.#oldest = 0;
  }

  #start(): void {
    this.#roundsStarted++;
    this.#wanted = new Map();
    for (const link of this.#links()) {
      this.#ping(link);
      this.#wanted.set(link, link.pingsSent);
    }
  }

  #proven(): boolean {
    return isQuorum(this.#rule.quorum, (id) => {
      if (id === this.#self) return true;
      for (const [link, wanted] of this.#wanted) {
        if (link.sid === id && link.pingsAnswered >= wanted) return true;
      }
      return false;
    });
  }
}
