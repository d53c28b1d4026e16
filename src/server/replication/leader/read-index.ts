/**
 * Confirms that a leader still leads, before it answers a `sync` or renews the leases of sessions.
 * A leader that was deposed without knowing it would otherwise answer from an outdated state
 * (ZOOKEEPER-1675). This is Raft's ReadIndex: see Ongaro's thesis, "Consensus: Bridging Theory and
 * Practice", section 6.4.
 *
 * The leader pings all its followers: this is a "round". Once a quorum has answered a round that
 * began after a request arrived, no newer leader can have been established before that request.
 * Requests that arrive during a round share the next one. No clock is needed.
 */
import { isQuorum, type QuorumConfig } from "../../../../spec/quorum.ts";
import type { ServerId, Zxid } from "../../../../spec/vocabulary.ts";

/** A learner's connection with its ping counters. Answers arrive in the order of the pings. */
export interface PingedLink {
  readonly sid: ServerId;
  pingsSent: number;
  pingsAnswered: number;
}

/** Something that waits until the round with this number is confirmed. */
interface Confirmation {
  readonly round: number;
  readonly complete: () => void;
}

interface PendingSync extends Confirmation {
  /** The last proposal before the sync arrived, which must be committed too. */
  readonly after: Zxid;
}

export class ReadIndex {
  readonly #self: ServerId;
  readonly #rule: { readonly quorum: QuorumConfig };
  readonly #links: () => Iterable<PingedLink>;
  readonly #ping: (link: PingedLink) => void;

  /** The syncs that wait, oldest first, starting at the index `#oldest`. */
  #syncs: PendingSync[] = [];
  #oldest = 0;

  /** The callers that wait only for a round; there is about one for each server. */
  readonly #confirmations: Confirmation[] = [];

  /**
   * Rounds are numbered from 1, and one runs at a time. These are the numbers of the last round
   * that somebody waits for, that has begun, and that a quorum has answered.
   */
  #roundsWanted = 0;
  #roundsStarted = 0;
  #roundsConfirmed = 0;

  /** For the current round: the number of the ping that each link must have answered. */
  #awaitedPings = new Map<PingedLink, number>();

  /** Null unless `advance` is completing what has waited. It is then the last committed zxid. */
  #completingUpTo: Zxid | null = null;

  /**
   * @param rule is asked for the quorum rule each time, because a reconfig changes it
   * @param links returns the links of the synchronized followers
   * @param ping sends a ping, and counts it in the link's `pingsSent`
   */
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

  /** Whether a round has begun that a quorum has not answered yet. */
  get isInRound(): boolean {
    return this.#roundsStarted > this.#roundsConfirmed;
  }

  /** The number of syncs that wait. */
  get pendingCount(): number {
    return this.#syncs.length - this.#oldest;
  }

  /**
   * Calls `complete` when the leader has confirmed its leadership and has committed `after`; in the
   * order of the calls.
   * @param committed the last committed zxid at this moment
   */
  awaitSync(after: Zxid, committed: Zxid, complete: () => void): void {
    // A round that has already begun does not count: its answers may be older than this request.
    this.#roundsWanted = this.#roundsStarted + 1;
    this.#syncs.push({ after, round: this.#roundsWanted, complete });
    this.advance(committed);
  }

  /**
   * Like `awaitSync`, but waits for no commit, not even behind a sync: sessions must live while
   * disks are slow or full.
   */
  confirm(committed: Zxid, complete: () => void): void {
    this.#roundsWanted = this.#roundsStarted + 1;
    this.#confirmations.push({ round: this.#roundsWanted, complete });
    this.advance(committed);
  }

  /**
   * Returns a function that tells whether a quorum has answered the pings that were sent up to this
   * call. Sends nothing itself.
   */
  watchPings(): () => boolean {
    const sent = new Map([...this.#links()].map((link) => [link, link.pingsSent]));

    return () => {
      // A follower that has joined since must have answered its first ping.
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
   * The link was pinged for another reason. If its follower has joined during the round, this ping
   * counts for the round, which might never reach a quorum otherwise.
   */
  pinged(link: PingedLink): void {
    if (this.isInRound && !this.#awaitedPings.has(link))
      this.#awaitedPings.set(link, link.pingsSent);
  }

  /** Completes all that need not wait any longer. Called after an answered ping or a commit. */
  advance(committed: Zxid): void {
    // This is a loop because a quorum of one confirms a round as soon as it has started.
    while (this.#roundsConfirmed < this.#roundsWanted) {
      if (!this.isInRound) this.#startRound();
      if (!this.#isRoundAnswered()) break;
      this.#roundsConfirmed = this.#roundsStarted;
    }

    // A completion may lead to the client's next sync, and so to this method. Such a nested call
    // leaves the completions to the outer loop, or the stack would grow with each waiting client.
    const isNested = this.#completingUpTo !== null;
    this.#completingUpTo = committed;
    if (isNested) return;

    try {
      for (;;) {
        const ready = this.#takeConfirmation() ?? this.#takeSync(this.#completingUpTo);
        if (ready === undefined) break;
        ready.complete();
      }
    } finally {
      this.#completingUpTo = null;
    }

    // Completed syncs are removed once they fill half of the array.
    if (this.#oldest * 2 > this.#syncs.length) {
      this.#syncs = this.#syncs.slice(this.#oldest);
      this.#oldest = 0;
    }
  }

  /** Removes and returns the oldest confirmation, unless it has to wait. */
  #takeConfirmation(): Confirmation | undefined {
    const confirmation = this.#confirmations[0];
    if (confirmation === undefined || confirmation.round > this.#roundsConfirmed) return;

    return this.#confirmations.shift();
  }

  /** Removes and returns the oldest sync, unless it has to wait. */
  #takeSync(committed: Zxid): PendingSync | undefined {
    const sync = this.#syncs[this.#oldest];
    if (sync === undefined || sync.round > this.#roundsConfirmed || sync.after > committed) return;

    this.#oldest++;
    return sync;
  }

  #startRound(): void {
    this.#roundsStarted++;
    this.#awaitedPings = new Map();
    for (const link of this.#links()) {
      this.#ping(link);
      this.#awaitedPings.set(link, link.pingsSent);
    }
  }

  /** Whether the leader and the followers that have answered the current round are a quorum. */
  #isRoundAnswered(): boolean {
    return isQuorum(this.#rule.quorum, (id) => {
      if (id === this.#self) return true;
      for (const [link, wanted] of this.#awaitedPings) {
        if (link.sid === id && link.pingsAnswered >= wanted) return true;
      }
      return false;
    });
  }
}
