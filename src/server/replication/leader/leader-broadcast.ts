/**
 * The leader's bookkeeping in Zab's broadcast phase: sends proposals, collects acks, and commits in
 * zxid order without gaps (Leader.propose, processAck, tryToCommit). It exists from
 * `broadcast.open` to `broadcast.close`, for one epoch.
 */
import { commitPoint, isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import {
  type Epoch,
  epochOf,
  MAX_COUNTER,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import { makeTxn, type Txn } from "../../../common/protocol/txn.ts";

export interface Proposal {
  readonly zxid: Zxid;
  readonly txn: Txn;
  readonly entry: Buffer;
  /** Monotonic time in ms, used to detect learners that no longer acknowledge. */
  readonly proposedAtMs: number;
}

/** Replaces a committed proposal, whose memory is released at once: its txn may be large. */
const COMMITTED: Proposal = {
  zxid: NO_ZXID,
  txn: makeTxn(0n as SessionId, 0, NO_ZXID, 0, { type: OpCode.error, err: 0 }, null),
  entry: Buffer.alloc(0),
  proposedAtMs: 0,
};

/**
 * Sends live packets to one learner; registered at the end of its history transfer
 * (Leader.startForwarding).
 */
export interface ForwardingLink {
  readonly sid: ServerId;
  readonly kind: "participant" | "observer";
  send(type: number, zxid: Zxid, data: Buffer | null): void;
}

/** The state as plain data, which the model checker stores between steps instead of the object. */
export interface LeaderBroadcastState {
  readonly ackedUpTo: readonly (readonly [ServerId, Zxid])[];
  readonly outstanding: readonly Proposal[];
  readonly lastProposed: Zxid;
  readonly lastCommitted: Zxid;
}

export interface LeaderBroadcastOptions {
  /** The leader's own log, which answers with `appended`. */
  readonly log: { append(zxid: Zxid, entry: Buffer): void };
  /**
   * The txn is committed: apply it, add it to the committed log, answer the client. Called in zxid
   * order.
   */
  deliver(proposal: Proposal): void;
}

export class LeaderBroadcast {
  readonly #self: ServerId;
  /** The present quorum rule; changed by a reconfig. */
  quorum: QuorumConfig;
  readonly #options: LeaderBroadcastOptions;
  /** Replaced instead of modified, because it is iterated for every proposal and every commit. */
  #links: readonly ForwardingLink[] = [];
  /**
   * The last zxid that each voter has acknowledged on its present connection. Acks of a broken
   * connection are removed, because the learner may be told to truncate txns that it acknowledged
   * and that are not committed.
   */
  readonly #ackedUpTo = new Map<ServerId, Zxid>();
  #outstanding: Proposal[] = [];
  /** Index of the oldest outstanding proposal; the array is compacted occasionally. */
  #oldest = 0;
  #lastProposed: Zxid;
  /**
   * The last zxid of this epoch, after which the counter would overflow into the epoch
   * (ZOOKEEPER-1277).
   */
  #lastOfEpoch: Zxid;
  #lastCommitted: Zxid;

  /** `lastZxid`: the next zxid follows it; for a leader, the start of the epoch. */
  constructor(
    self: ServerId,
    quorum: QuorumConfig,
    lastZxid: Zxid,
    options: LeaderBroadcastOptions,
  ) {
    this.#self = self;
    this.quorum = quorum;
    this.#options = options;
    this.#lastProposed = lastZxid;
    this.#lastOfEpoch = makeZxid(epochOf(lastZxid), MAX_COUNTER - 1);
    this.#lastCommitted = lastZxid;
  }

  get state(): LeaderBroadcastState {
    return {
      ackedUpTo: [...this.#ackedUpTo],
      outstanding: this.#outstanding.slice(this.#oldest),
      lastProposed: this.#lastProposed,
      lastCommitted: this.#lastCommitted,
    };
  }

  /** Restores `state`, with the learners that were registered at that time. */
  resume(state: LeaderBroadcastState, links: Iterable<ForwardingLink>): void {
    this.#links = [...links];
    for (const [id, zxid] of state.ackedUpTo) this.#ackedUpTo.set(id, zxid);
    this.#outstanding = [...state.outstanding];
    this.#lastProposed = state.lastProposed;
    this.#lastOfEpoch = makeZxid(epochOf(state.lastProposed), MAX_COUNTER - 1);
    this.#lastCommitted = state.lastCommitted;
  }

  get lastProposed(): Zxid {
    return this.#lastProposed;
  }

  get lastCommitted(): Zxid {
    return this.#lastCommitted;
  }

  get outstandingCount(): number {
    return this.#outstanding.length - this.#oldest;
  }

  /** The counter is exhausted: no further proposal is possible in this epoch (ZOOKEEPER-1277). */
  get exhausted(): boolean {
    return this.#lastProposed >= this.#lastOfEpoch;
  }

  nextZxid(): Zxid {
    assert(!this.exhausted, "The zxid counter never runs into the epoch.");
    return (this.#lastProposed + 1) as Zxid;
  }

  /** A standalone server whose counter is exhausted continues in the next epoch. */
  continueInEpoch(epoch: Epoch): void {
    assert(epoch > epochOf(this.#lastProposed), "Epochs only grow.");
    this.#lastProposed = makeZxid(epoch, 0);
    this.#lastOfEpoch = makeZxid(epoch, MAX_COUNTER - 1);
  }

  /** `except`: a learner that already has this proposal. */
  propose(proposal: Proposal, except: ForwardingLink | null = null): void {
    assert(proposal.zxid === this.#lastProposed + 1, "Proposals follow each other without gaps.");
    this.#lastProposed = proposal.zxid;
    this.#outstanding.push(proposal);
    for (const link of this.#links) {
      if (link.kind === "participant" && link !== except) {
        link.send(PacketType.PROPOSAL, proposal.zxid, proposal.entry);
      }
    }
    this.#options.log.append(proposal.zxid, proposal.entry);
  }

  /** The leader's own log is durable up to this zxid, which counts as its ack. */
  appended(upTo: Zxid): void {
    this.ack(this.#self, upTo);
  }

  /**
   * Channels are FIFO, so an ack covers all earlier zxids. Late and duplicate acks have no effect.
   */
  ack(from: ServerId, zxid: Zxid): void {
    if (!isVoter(this.quorum, from) || zxid > this.#lastProposed) return;
    const before = this.#ackedUpTo.get(from) ?? NO_ZXID;
    if (zxid <= before) return;
    this.#ackedUpTo.set(from, zxid);
    this.commitUpTo(commitPoint(this.quorum, (id) => this.#ackedUpTo.get(id)));
  }

  /** Number of outstanding proposals that this learner has not acknowledged. */
  unackedCount(from: ServerId): number {
    const acked = this.#ackedUpTo.get(from) ?? NO_ZXID;
    let count = 0;
    for (let i = this.#outstanding.length - 1; i >= this.#oldest; i--, count++) {
      if ((this.#outstanding[i] as Proposal).zxid <= acked) break;
    }
    return count;
  }

  /** Time of the oldest proposal that this learner has not acknowledged; null if there is none. */
  unackedSince(from: ServerId): number | null {
    const acked = this.#ackedUpTo.get(from) ?? NO_ZXID;
    for (let i = this.#oldest; i < this.#outstanding.length; i++) {
      const proposal = this.#outstanding[i] as Proposal;
      if (proposal.zxid > acked) return proposal.proposedAtMs;
    }
    return null;
  }

  /**
   * Registers the learner for all proposals and commits, after sending it the proposals in
   * progress. Nothing may happen between the end of its history transfer and this call.
   */
  forward(link: ForwardingLink): void {
    if (!this.#links.includes(link)) this.#links = [...this.#links, link];
    if (link.kind === "observer") return;
    for (let i = this.#oldest; i < this.#outstanding.length; i++) {
      const { zxid, entry } = this.#outstanding[i] as Proposal;
      link.send(PacketType.PROPOSAL, zxid, entry);
    }
  }

  /** The learner's connection has ended, which invalidates its acks. */
  forget(link: ForwardingLink): void {
    if (!this.#links.includes(link)) return;
    this.#links = this.#links.filter((other) => other !== link);
    this.#ackedUpTo.delete(link.sid);
  }

  /**
   * Called at the end of the role: returns txns that are logged here and not committed, oldest
   * first.
   */
  takeUncommitted(): { zxid: Zxid; entry: Buffer }[] {
    const rest = this.#outstanding.slice(this.#oldest).map(({ zxid, entry }) => ({ zxid, entry }));
    this.#outstanding = [];
    this.#oldest = 0;
    return rest;
  }

  /** Sends a COMMIT or INFORM that names the leader under the new configuration. */
  #activate(link: ForwardingLink, { zxid, entry }: Proposal): void {
    const leader = Buffer.alloc(8);
    leader.writeBigInt64BE(BigInt(this.#successor(zxid)));
    if (link.kind === "participant") {
      link.send(PacketType.COMMITANDACTIVATE, zxid, leader);
    } else {
      link.send(PacketType.INFORMANDACTIVATE, zxid, Buffer.concat([leader, entry]));
    }
  }

  /**
   * The leader after the reconfig: this server if it still votes, otherwise a voter that has the
   * txn.
   */
  #successor(zxid: Zxid): ServerId {
    const next = this.quorum.also?.at(-1);
    if (next === undefined || isVoter(next, this.#self)) return this.#self;
    return next.voters.find((id) => (this.#ackedUpTo.get(id) ?? NO_ZXID) >= zxid) ?? this.#self;
  }

  /**
   * Commits everything up to this zxid, because a quorum has logged it (on a standalone server, its
   * own log).
   */
  commitUpTo(reached: Zxid): void {
    let activated = false;
    while (this.#oldest < this.#outstanding.length) {
      const proposal = this.#outstanding[this.#oldest] as Proposal;
      if (proposal.zxid > reached) break;
      assert(proposal.zxid > this.#lastCommitted, "Proposals are committed in order, each once.");
      this.#outstanding[this.#oldest++] = COMMITTED;
      this.#lastCommitted = proposal.zxid;
      const reconfig = proposal.txn.type === OpCode.reconfig;
      if (reconfig) activated = true;
      for (const link of this.#links) {
        if (reconfig) {
          this.#activate(link, proposal);
          continue;
        }
        // A follower already has the proposal; an observer receives it with the commit.
        if (link.kind === "participant") {
          link.send(PacketType.COMMIT, proposal.zxid, null);
        } else {
          link.send(PacketType.INFORM, proposal.zxid, proposal.entry);
        }
      }
      this.#options.deliver(proposal);
    }
    // The following txns only need a quorum of the new configuration, which may have acknowledged
    // them already.
    if (activated) this.commitUpTo(commitPoint(this.quorum, (id) => this.#ackedUpTo.get(id)));
    if (this.#oldest > 1024 && this.#oldest * 2 > this.#outstanding.length) {
      this.#outstanding = this.#outstanding.slice(this.#oldest);
      this.#oldest = 0;
    }
  }
}
