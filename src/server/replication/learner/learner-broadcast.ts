/**
 * A learner's part in Zab's broadcast phase: logs and acknowledges proposals, and applies commits
 * in order (FollowerZooKeeperServer, ObserverZooKeeperServer, SendAckRequestProcessor). It exists
 * from `learner.open` to `learner.close`.
 */
import type { Zxid } from "../../../../spec/vocabulary.ts";

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface LearnerBroadcastState {
  /** Uncommitted proposals, oldest first. */
  readonly proposals: readonly { readonly zxid: Zxid; readonly entry: Buffer }[];
  readonly unacked: readonly Zxid[];
  /** The last accepted proposal, acknowledged or not. */
  readonly lastProposal: Zxid | null;
}

export interface LearnerBroadcastOptions {
  log(zxid: Zxid, entry: Buffer): void;
  deliver(zxid: Zxid, entry: Buffer): void;
  /** The last txn in the tree. */
  lastDelivered(): Zxid;
  /** Not called for observers, which do not acknowledge. */
  ack(zxid: Zxid): void;
  broken(reason: string): void;
}

const NOTHING = Buffer.alloc(0);

export class LearnerBroadcast {
  readonly #options: LearnerBroadcastOptions;
  /** Uncommitted proposals, oldest first, starting at `#oldest`. */
  #zxids: Zxid[] = [];
  #entries: Buffer[] = [];
  #oldest = 0;
  /**
   * Proposals from `#unackedStart` on are not acknowledged. The last element is always the last
   * accepted proposal, acknowledged or not.
   */
  #unacked: Zxid[] = [];
  #unackedStart = 0;

  constructor(options: LearnerBroadcastOptions) {
    this.#options = options;
  }

  get state(): LearnerBroadcastState {
    const proposals = this.#zxids
      .map((zxid, i) => ({ zxid, entry: this.#entries[i] as Buffer }))
      .slice(this.#oldest);
    return {
      proposals,
      unacked: this.#unacked.slice(this.#unackedStart),
      lastProposal: this.#unacked[this.#unacked.length - 1] ?? null,
    };
  }

  /** Restores `state`. */
  resume({ proposals, unacked, lastProposal }: LearnerBroadcastState): void {
    this.#zxids = proposals.map(({ zxid }) => zxid);
    this.#entries = proposals.map(({ entry }) => entry);
    const allAcked = unacked.length === 0 && lastProposal !== null;
    this.#unacked = allAcked ? [lastProposal] : [...unacked];
    this.#unackedStart = allAcked ? 1 : 0;
  }

  proposal(zxid: Zxid, entry: Buffer): void {
    const last = this.#unacked[this.#unacked.length - 1];
    // The txn was already part of the history.
    if (zxid <= (last ?? this.#options.lastDelivered())) return;
    if (last !== undefined && zxid !== last + 1) {
      this.#options.broken(
        `proposal 0x${zxid.toString(16)} does not follow 0x${last.toString(16)}`,
      );
      return;
    }
    this.#zxids.push(zxid);
    this.#entries.push(entry);
    this.#unacked.push(zxid);
    this.#options.log(zxid, entry);
  }

  /**
   * A quorum has the txn, so it may be applied before this server's own fsync: it can no longer be
   * lost. Commits arrive in the order of the proposals; anything else means that leader and learner
   * have different histories.
   */
  commit(zxid: Zxid): void {
    const head = this.#zxids[this.#oldest];
    // The commit is for a txn that was part of the history.
    if (head === undefined || zxid < head) return;
    if (head !== zxid) {
      this.#options.broken(`commit of 0x${zxid.toString(16)} where 0x${head.toString(16)} is next`);
      return;
    }
    const entry = this.#entries[this.#oldest] as Buffer;
    // A thousand committed entries of a megabyte must not wait for the compaction.
    this.#entries[this.#oldest++] = NOTHING;
    if (this.#oldest > 1024 && this.#oldest * 2 > this.#zxids.length) this.#compact();
    this.#options.deliver(zxid, entry);
  }

  inform(zxid: Zxid, entry: Buffer): void {
    if (zxid <= this.#options.lastDelivered() || this.#oldest < this.#zxids.length) {
      return this.#options.broken(`txn 0x${zxid.toString(16)} is committed out of order`);
    }
    this.#options.log(zxid, entry);
    this.#options.deliver(zxid, entry);
  }

  /**
   * Each proposal is acknowledged separately, because the leader counts acks by zxid; all acks
   * leave with one write.
   */
  appended(upTo: Zxid): void {
    while (this.#unackedStart < this.#unacked.length) {
      const zxid = this.#unacked[this.#unackedStart] as Zxid;
      if (zxid > upTo) break;
      this.#unackedStart++;
      this.#options.ack(zxid);
    }
    if (this.#unackedStart > 1024 && this.#unackedStart * 2 > this.#unacked.length) {
      // The last element is kept, because the next proposal must follow it.
      this.#unacked = this.#unacked.slice(this.#unackedStart - 1);
      this.#unackedStart = 1;
    }
  }

  /**
   * Txns that are logged and not committed. They are applied to the tree when the role ends, just
   * as a replay of the log would do.
   */
  takeUncommitted(): { zxid: Zxid; entry: Buffer }[] {
    const rest: { zxid: Zxid; entry: Buffer }[] = [];
    for (let i = this.#oldest; i < this.#zxids.length; i++) {
      rest.push({ zxid: this.#zxids[i] as Zxid, entry: this.#entries[i] as Buffer });
    }
    this.#zxids = [];
    this.#entries = [];
    this.#oldest = 0;
    return rest;
  }

  #compact(): void {
    this.#zxids = this.#zxids.slice(this.#oldest);
    this.#entries = this.#entries.slice(this.#oldest);
    this.#oldest = 0;
  }
}
