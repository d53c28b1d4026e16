/**
 * A learner's part in Zab's broadcast phase (FollowerZooKeeperServer, ObserverZooKeeperServer,
 * SendAckRequestProcessor). A follower logs each proposal, acknowledges it once it is durable, and
 * applies it at its commit. An observer gets only committed txns, which it logs and applies.
 *
 * `LearnerRole` creates this object when the learner begins to serve, and drops it with its leader.
 * An "entry" is a serialized txn.
 */

import { follows, type Zxid } from "../../../../spec/vocabulary.ts";
import { threshold } from "../../../common/threshold.ts";

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface LearnerBroadcastState {
  /** Uncommitted proposals, oldest first. */
  readonly proposals: readonly { readonly zxid: Zxid; readonly entry: Buffer }[];

  /** The proposals that are not acknowledged, oldest first. */
  readonly unacked: readonly Zxid[];

  /** The last accepted proposal, acknowledged or not. */
  readonly lastProposal: Zxid | null;
}

export interface LearnerBroadcastOptions {
  /** Passes the txn to the log, which answers with `appended`. */
  log(zxid: Zxid, entry: Buffer): void;

  /** The txn is committed: apply it to the tree. */
  deliver(zxid: Zxid, entry: Buffer): void;

  /** The last txn in the tree. */
  lastDelivered(): Zxid;

  /** The proposal is durable: tell the leader. */
  ack(zxid: Zxid): void;

  /** The leader has sent a packet that does not follow the previous ones. */
  broken(reason: string): void;
}

const NOTHING = Buffer.alloc(0);

/** Finished elements are removed from the front of an array only after this many. */
const COMPACT_AFTER = threshold("finished proposals", 1024, 2);

export class LearnerBroadcast {
  readonly #options: LearnerBroadcastOptions;

  /** The uncommitted proposals in two parallel arrays, starting at the index `#oldest`. */
  #zxids: Zxid[] = [];
  #entries: Buffer[] = [];
  #oldest = 0;

  /**
   * The proposals that are not acknowledged, starting at the index `#unackedStart`. This is a list
   * of its own, because a commit can arrive before or after this server's ack. The last element is
   * always the last accepted proposal, acknowledged or not.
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

  /** Logs a proposal. It is acknowledged by `appended`, and applied by `commit`. */
  proposal(zxid: Zxid, entry: Buffer): void {
    // This server may have received the txn already, during synchronization.
    const lastProposal = this.#unacked[this.#unacked.length - 1];
    const last = lastProposal ?? this.#options.lastDelivered();
    if (zxid <= last) return;

    // An ack covers all earlier zxids, so after a gap it would vouch for a txn that is missing
    // here. Only the first proposal may begin a new epoch.
    const isNext = lastProposal === undefined ? follows(last, zxid) : zxid === last + 1;
    if (!isNext) {
      this.#options.broken(
        `the leader proposed transaction 0x${zxid.toString(16)}, which is not the next one ` +
          `after 0x${last.toString(16)}`,
      );
      return;
    }

    this.#zxids.push(zxid);
    this.#entries.push(entry);
    this.#unacked.push(zxid);
    this.#options.log(zxid, entry);
  }

  /**
   * Applies the oldest proposal. A quorum has the txn, so it can no longer be lost, and need not
   * wait for this server's own fsync.
   */
  commit(zxid: Zxid): void {
    // The commit may be for a txn that was applied during synchronization.
    const head = this.#zxids[this.#oldest];
    if (head === undefined || zxid < head) return;

    // Commits arrive in the order of the proposals. Anything else means that leader and learner
    // have different histories.
    if (head !== zxid) {
      this.#options.broken(
        `the leader committed transaction 0x${zxid.toString(16)}, but 0x${head.toString(16)} ` +
          "is the next one to commit",
      );
      return;
    }

    // The entry is released at once: a thousand of a megabyte must not wait for the compaction.
    const entry = this.#entries[this.#oldest] as Buffer;
    this.#entries[this.#oldest] = NOTHING;
    this.#oldest++;
    if (this.#oldest > COMPACT_AFTER.value && this.#oldest * 2 > this.#zxids.length)
      this.#compact();

    this.#options.deliver(zxid, entry);
  }

  /** Logs and applies a committed txn, which an observer receives without a proposal. */
  inform(zxid: Zxid, entry: Buffer): void {
    const hasUncommitted = this.#oldest < this.#zxids.length;
    if (!follows(this.#options.lastDelivered(), zxid) || hasUncommitted) {
      this.#options.broken(
        `the leader sent the committed transaction 0x${zxid.toString(16)} out of order`,
      );
      return;
    }

    this.#options.log(zxid, entry);
    this.#options.deliver(zxid, entry);
  }

  /**
   * The log is durable up to this zxid. Only now are its proposals acknowledged, because the leader
   * commits on the promise that they survive a crash. Each gets an ack of its own, because Apache's
   * leader counts acks by zxid; all acks leave with one write.
   */
  appended(upTo: Zxid): void {
    while (this.#unackedStart < this.#unacked.length) {
      const zxid = this.#unacked[this.#unackedStart] as Zxid;
      if (zxid > upTo) break;
      this.#unackedStart++;
      this.#options.ack(zxid);
    }

    if (this.#unackedStart > COMPACT_AFTER.value && this.#unackedStart * 2 > this.#unacked.length) {
      // The last element is kept, because the next proposal must follow it.
      this.#unacked = this.#unacked.slice(this.#unackedStart - 1);
      this.#unackedStart = 1;
    }
  }

  /**
   * Called at the end of the role: returns the txns that are logged and not committed. They stay in
   * this server's history, because a quorum may have them.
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
