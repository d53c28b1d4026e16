/**
 * Buffers what a learner receives in Zab's synchronization phase until it may be logged: first the
 * committed txns that it lacks, then the new proposals and commits of a leader that is already
 * serving (Learner.syncWithLeader).
 *
 * The order matters (ZOOKEEPER-3911, -4394, -4643, -4646, -4685). At NEWLEADER, the committed txns
 * are logged and applied. Once they are durable, the peer chart writes currentEpoch and
 * acknowledges NEWLEADER. Everything else waits for UPTODATE, and is then passed to
 * `LearnerBroadcast`.
 */
import { follows, type Zxid } from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";

export interface HistoryEntry {
  readonly zxid: Zxid;

  /** The serialized txn. */
  readonly entry: Buffer;
}

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface LearnerHistoryState {
  readonly waiting: readonly HistoryEntry[];
  readonly committed: number;
  readonly lastReceived: Zxid;
  readonly loggingUpTo: Zxid | null;
}

export interface LearnerHistoryOptions {
  /** Last zxid in this server's log. */
  readonly lastLogged: Zxid;

  /** Passes the txn to the log, which answers with `appended`. */
  log(zxid: Zxid, entry: Buffer): void;

  /** The txn is committed and was passed to the log: apply it to the tree. */
  deliver(zxid: Zxid, entry: Buffer): void;

  /** All txns to be logged are durable and applied. */
  logged(): void;

  /** The leader sent a packet that does not follow the previous ones. */
  broken(reason: string): void;
}

export class LearnerHistory {
  readonly #options: LearnerHistoryOptions;

  /** Received and not logged, oldest first; the first `#committed` of them are committed. */
  #waiting: HistoryEntry[] = [];
  #committed = 0;

  /** The zxid that the next proposal must follow. */
  #lastReceived: Zxid;

  /** While logging: the last zxid that must become durable. */
  #loggingUpTo: Zxid | null = null;

  constructor(options: LearnerHistoryOptions) {
    this.#options = options;
    this.#lastReceived = options.lastLogged;
  }

  get state(): LearnerHistoryState {
    return {
      waiting: this.#waiting,
      committed: this.#committed,
      lastReceived: this.#lastReceived,
      loggingUpTo: this.#loggingUpTo,
    };
  }

  /** Restores `state`. */
  resume(state: LearnerHistoryState): void {
    this.#waiting = [...state.waiting];
    this.#committed = state.committed;
    this.#lastReceived = state.lastReceived;
    this.#loggingUpTo = state.loggingUpTo;
  }

  /** Buffers a txn, which is not known to be committed yet. */
  proposal(zxid: Zxid, entry: Buffer): void {
    // A proposal that was in progress at the end of the history transfer may arrive twice: with the
    // history, and as a live packet.
    if (zxid <= this.#lastReceived) return;

    // A gap would stay in this server's log, and could become the ensemble's history if it leads.
    if (!follows(this.#lastReceived, zxid)) {
      this.#options.broken(
        `the leader proposed transaction 0x${zxid.toString(16)}, which is not the next one ` +
          `after 0x${this.#lastReceived.toString(16)}`,
      );
      return;
    }

    this.#lastReceived = zxid;
    this.#waiting.push({ zxid, entry });
  }

  /** Marks the oldest uncommitted txn in the buffer as committed. */
  commit(zxid: Zxid): void {
    // The commit may be for a txn that this server already has.
    const next = this.#waiting[this.#committed];
    if (next === undefined || next.zxid > zxid) return;

    // Commits arrive in the order of the proposals, unless the two histories differ.
    if (next.zxid !== zxid) {
      this.#options.broken(
        `the leader committed transaction 0x${zxid.toString(16)}, but ` +
          `0x${next.zxid.toString(16)} is the next one to commit`,
      );
      return;
    }

    this.#committed++;
  }

  /** Proposal and commit in one packet, as sent to observers. */
  inform(zxid: Zxid, entry: Buffer): void {
    const before = this.#waiting.length;
    this.proposal(zxid, entry);

    const wasAccepted = this.#waiting.length > before;
    if (wasAccepted) this.commit(zxid);
  }

  /**
   * Called at NEWLEADER: logs and applies the committed txns. Uncommitted ones must not be logged
   * before NEWLEADER is acknowledged: their acks would precede it, and a later COMMIT would not
   * find them (ZOOKEEPER-4394, -4685).
   */
  logCommitted(): void {
    assert(this.#loggingUpTo === null, "A leader's history is logged only once.");

    const ready = this.#waiting.slice(0, this.#committed);
    this.#waiting = this.#waiting.slice(this.#committed);
    this.#committed = 0;

    for (const { zxid, entry } of ready) {
      this.#options.log(zxid, entry);
      this.#options.deliver(zxid, entry);
    }

    // The ack of NEWLEADER promises that this server has the leader's history, and with the new
    // currentEpoch it may win an election. So both wait until the last txn is durable.
    const last = ready[ready.length - 1];
    if (last === undefined) {
      this.#options.logged();
    } else {
      this.#loggingUpTo = last.zxid;
    }
  }

  /** The log is durable up to this zxid. */
  appended(upTo: Zxid): void {
    if (this.#loggingUpTo === null || upTo < this.#loggingUpTo) return;

    this.#loggingUpTo = null;
    this.#options.logged();
  }

  /**
   * Everything that is still buffered, for the broadcast phase: the entries in order, and how many
   * of the first ones are committed.
   */
  takeRest(): { readonly entries: readonly HistoryEntry[]; readonly committed: number } {
    assert(
      this.#loggingUpTo === null,
      "A follower or observer begins to serve only when its leader's history is durable.",
    );

    const rest = { entries: this.#waiting, committed: this.#committed };
    this.#waiting = [];
    this.#committed = 0;
    return rest;
  }
}
