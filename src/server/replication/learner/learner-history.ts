/**
 * Buffers what a learner receives during synchronization, committed history and live proposals, in
 * order, until it may be logged. It exists from `history.open` until the learner serves or gives up
 * (Learner.syncWithLeader, with the order required by ZOOKEEPER-3911, -4394, -4643, -4646, -4685).
 */
import { counterOf, epochOf, type Zxid } from "../../../../spec/vocabulary.ts";

export interface HistoryEntry {
  readonly zxid: Zxid;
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

  proposal(zxid: Zxid, entry: Buffer): void {
    // A proposal that was in progress at the end of the history transfer may arrive twice: with the
    // history, and as a live packet.
    if (zxid <= this.#lastReceived) return;
    if (!follows(this.#lastReceived, zxid)) {
      this.#options.broken(
        `proposal 0x${zxid.toString(16)} does not follow 0x${this.#lastReceived.toString(16)}`,
      );
      return;
    }
    this.#lastReceived = zxid;
    this.#waiting.push({ zxid, entry });
  }

  commit(zxid: Zxid): void {
    const next = this.#waiting[this.#committed];
    if (next === undefined || next.zxid > zxid) return; // for a proposal that arrived twice
    if (next.zxid !== zxid) {
      this.#options.broken(
        `commit of 0x${zxid.toString(16)} where 0x${next.zxid.toString(16)} is next`,
      );
      return;
    }
    this.#committed++;
  }

  /** Proposal and commit in one packet, as sent to observers. */
  inform(zxid: Zxid, entry: Buffer): void {
    const before = this.#waiting.length;
    this.proposal(zxid, entry);
    if (this.#waiting.length > before) this.commit(zxid);
  }

  /**
   * Called at NEWLEADER: logs and applies the committed txns. Uncommitted ones must not be logged
   * before NEWLEADER is acknowledged: their acks would precede it, and a later COMMIT would not
   * find them (ZOOKEEPER-4394, -4685).
   */
  logCommitted(): void {
    const ready = this.#waiting.slice(0, this.#committed);
    this.#waiting = this.#waiting.slice(this.#committed);
    this.#committed = 0;
    for (const { zxid, entry } of ready) {
      this.#options.log(zxid, entry);
      this.#options.deliver(zxid, entry);
    }
    const last = ready[ready.length - 1];
    if (last === undefined) {
      this.#options.logged();
    } else {
      this.#loggingUpTo = last.zxid;
    }
  }

  appended(upTo: Zxid): void {
    if (this.#loggingUpTo === null || upTo < this.#loggingUpTo) return;
    this.#loggingUpTo = null;
    this.#options.logged();
  }

  /**
   * Everything that arrived after NEWLEADER, for the broadcast phase: entries in order, and the
   * number of committed ones.
   */
  takeRest(): { readonly entries: readonly HistoryEntry[]; readonly committed: number } {
    const rest = { entries: this.#waiting, committed: this.#committed };
    this.#waiting = [];
    this.#committed = 0;
    return rest;
  }
}

/** Within an epoch, zxids are consecutive; a new epoch starts with its first txn. */
function follows(last: Zxid, next: Zxid): boolean {
  if (next === last + 1) return true;
  return epochOf(next) > epochOf(last) && counterOf(next) === 1;
}
