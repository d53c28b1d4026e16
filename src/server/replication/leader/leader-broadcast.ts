/**
 * The leader's bookkeeping in Zab's broadcast phase: sends proposals, collects acks, and commits in
 * zxid order without gaps (Leader.propose, processAck, tryToCommit). It exists for one epoch, while
 * the leader serves. A standalone server uses it too, without learners.
 *
 * `Primary` creates the proposals, and gets them back once they are committed. Acks are not counted
 * per proposal: connections are FIFO, so it is enough to know how far each voter has come. Whether
 * that is enough to commit is decided by a guard of the peer chart, `quorumHasLogged`.
 */

import { type PeerStateName, peerMachine } from "../../../../spec/peer/peer.machine.ts";
import type { CommitQuestion } from "../../../../spec/peer/setup.ts";
import { isVoter, type QuorumConfig } from "../../../../spec/quorum.ts";
import {
  type Epoch,
  epochOf,
  follows,
  MAX_COUNTER,
  makeZxid,
  NO_ZXID,
  type ServerId,
  type SessionId,
  type Zxid,
} from "../../../../spec/vocabulary.ts";
import { assert } from "../../../common/assert.ts";
import { checkedGuard } from "../../../common/charts/checked-guard.ts";
import { OpCode } from "../../../common/protocol/opcodes.ts";
import { PacketType } from "../../../common/protocol/quorum/quorum-packet.ts";
import { makeTxn, type Txn } from "../../../common/protocol/txn.ts";
import { threshold } from "../../../common/threshold.ts";

export interface Proposal {
  readonly zxid: Zxid;
  readonly txn: Txn;

  /** The serialized txn, as it is logged and sent. */
  readonly entry: Buffer;

  /** Monotonic time in ms, used to detect learners that no longer acknowledge. */
  readonly proposedAtMs: number;
}

/** Committed proposals are removed from the front of the array only after this many. */
const COMPACT_AFTER = threshold("committed proposals", 1024, 2);

/** The counter of an epoch's last zxid. A lower one makes a leader step down after a few txns. */
const LAST_COUNTER = threshold("zxids of an epoch", MAX_COUNTER - 1, 25);

/** Takes the place of a committed proposal until then, so that a large txn is released at once. */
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
  /** The state of the peer chart that has opened this broadcast, and names its commit rule. */
  readonly openedBy: PeerStateName;

  /** The leader's own log, which answers with `appended`. */
  readonly log: { append(zxid: Zxid, entry: Buffer): void };

  /**
   * The txn is committed: apply it, add it to the committed log, answer the client. Called in zxid
   * order.
   */
  deliver(proposal: Proposal): void;

  /** Whether this turn has time for another commit; if left out, it always has. */
  hasTime?(): boolean;
}

/** The objects that a leader keeps for each op of a multi until its commit, in bytes. */
const OP_MEMORY_BYTES = 512;

/** About how much memory a proposal takes. */
function bytesOf({ entry, txn: { body } }: Proposal): number {
  return entry.length + (body.type === OpCode.multi ? body.txns.length * OP_MEMORY_BYTES : 0);
}

export class LeaderBroadcast {
  readonly #self: ServerId;
  readonly #options: LeaderBroadcastOptions;
  readonly #mayCommit: (question: CommitQuestion) => boolean;
  #quorum: QuorumConfig;

  /** The learners that get proposals and commits; an array, since it is iterated for each txn. */
  #links: readonly ForwardingLink[] = [];

  /** The last zxid that each voter has acknowledged on its current connection. */
  readonly #ackedUpTo = new Map<ServerId, Zxid>();

  /** The proposals that are not committed, oldest first, starting at the index `#oldest`. */
  #outstanding: Proposal[] = [];
  #oldest = 0;
  #outstandingBytes = 0;
  #isBehind = false;

  #lastProposed: Zxid;
  #lastCommitted: Zxid;

  /**
   * The last zxid of this epoch, after which the counter would overflow into the epoch
   * (ZOOKEEPER-1277).
   */
  #lastOfEpoch: Zxid;

  /** @param lastZxid the first proposal follows this zxid; for a leader, the start of its epoch */
  constructor(
    self: ServerId,
    quorum: QuorumConfig,
    lastZxid: Zxid,
    options: LeaderBroadcastOptions,
  ) {
    this.#self = self;
    this.#quorum = quorum;
    this.#options = options;
    this.#mayCommit = checkedGuard(peerMachine, options.openedBy);
    this.#lastProposed = lastZxid;
    this.#lastOfEpoch = makeZxid(epochOf(lastZxid), LAST_COUNTER.value);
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
    this.#oldest = 0;
    this.#outstandingBytes = state.outstanding.reduce((sum, each) => sum + bytesOf(each), 0);
    this.#lastProposed = state.lastProposed;
    this.#lastOfEpoch = makeZxid(epochOf(state.lastProposed), LAST_COUNTER.value);
    this.#lastCommitted = state.lastCommitted;
  }

  /** The rule for which acks commit a proposal. */
  get quorum(): QuorumConfig {
    return this.#quorum;
  }

  /**
   * Changes the quorum rule, when a reconfig is proposed and again when it is applied. The acks so
   * far stay valid. Nothing is committed here: the rule can become weaker only within
   * `#commitUpTo`, which then counts the acks again.
   */
  changeQuorum(quorum: QuorumConfig): void {
    this.#quorum = quorum;
  }

  get lastProposed(): Zxid {
    return this.#lastProposed;
  }

  get lastCommitted(): Zxid {
    return this.#lastCommitted;
  }

  /** The number of proposals that are not committed. */
  get outstandingCount(): number {
    return this.#outstanding.length - this.#oldest;
  }

  /** About how much memory those proposals take. */
  get outstandingBytes(): number {
    return this.#outstandingBytes;
  }

  /** The counter is exhausted: no further proposal is possible in this epoch (ZOOKEEPER-1277). */
  get exhausted(): boolean {
    return this.#lastProposed >= this.#lastOfEpoch;
  }

  /** The zxid that the next proposal must have. */
  nextZxid(): Zxid {
    assert(
      !this.exhausted,
      "The counter in the lower 32 bits of a zxid never overflows into the epoch.",
    );
    return (this.#lastProposed + 1) as Zxid;
  }

  /** A standalone server whose counter is exhausted continues in the next epoch. */
  continueInEpoch(epoch: Epoch): void {
    assert(this.#links.length === 0, "Only a server without learners changes its epoch by itself.");
    assert(epoch > epochOf(this.#lastProposed), "A new epoch is higher than all earlier ones.");
    this.#lastProposed = makeZxid(epoch, 0);
    this.#lastOfEpoch = makeZxid(epoch, LAST_COUNTER.value);
  }

  /**
   * Sends a proposal to the followers and to the leader's own log, which write it at the same time.
   * @param except a follower that already has this proposal
   */
  propose(proposal: Proposal, except: ForwardingLink | null = null): void {
    assert(
      proposal.zxid === this.#lastProposed + 1,
      "The zxids of a leader's proposals follow each other without gaps.",
    );
    this.#lastProposed = proposal.zxid;
    this.#outstanding.push(proposal);
    this.#outstandingBytes += bytesOf(proposal);

    // Observers have no vote, so they get the txn only with its commit.
    for (const link of this.#links) {
      if (link.kind === "participant" && link !== except) {
        link.send(PacketType.PROPOSAL, proposal.zxid, proposal.entry);
      }
    }

    // The leader's own ack counts only once the txn is durable, like that of any other voter.
    this.#options.log.append(proposal.zxid, proposal.entry);
  }

  /** The leader's own log is durable up to this zxid, which counts as its ack. */
  appended(upTo: Zxid): void {
    this.ack(this.#self, upTo);
  }

  /** A server has logged everything up to this zxid. Commits what a quorum has logged. */
  ack(from: ServerId, zxid: Zxid): void {
    // An ack for a zxid that was never proposed would count for proposals that are made later.
    if (!isVoter(this.#quorum, from) || zxid > this.#lastProposed) return;

    // Connections are FIFO, so an ack covers all earlier zxids. A late duplicate adds nothing.
    const before = this.#ackedUpTo.get(from) ?? NO_ZXID;
    if (zxid <= before) return;

    this.#ackedUpTo.set(from, zxid);
    this.#commitUpTo(this.#commitPoint());
  }

  /**
   * Called at the end of each turn: commits what earlier calls have had no time for. The acks are
   * counted again, because those of a learner that has left meanwhile prove nothing any more.
   */
  continueCommits(): void {
    if (this.#isBehind) this.#commitUpTo(this.#commitPoint());
  }

  /** Whether a proposal that a quorum has logged was left for a later turn. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Number of outstanding proposals that this learner has not acknowledged. */
  unackedCount(from: ServerId): number {
    const acked = this.#ackedUpTo.get(from) ?? NO_ZXID;
    let count = 0;
    for (let i = this.#outstanding.length - 1; i >= this.#oldest; i--) {
      if ((this.#outstanding[i] as Proposal).zxid <= acked) break;
      count++;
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
   * Registers the learner for all future proposals and commits. Nothing may be committed between
   * the end of its history transfer and this call, or the learner would miss a txn.
   */
  forward(link: ForwardingLink): void {
    if (!this.#links.includes(link)) this.#links = [...this.#links, link];
    if (link.kind === "observer") return;

    // The transferred history has only committed txns. The follower needs the outstanding ones too:
    // it will get their COMMIT, and its ack may be needed for a quorum.
    for (let i = this.#oldest; i < this.#outstanding.length; i++) {
      const { zxid, entry } = this.#outstanding[i] as Proposal;
      link.send(PacketType.PROPOSAL, zxid, entry);
    }
  }

  /** The learner's connection has ended. */
  forget(link: ForwardingLink): void {
    if (!this.#links.includes(link)) return;
    this.#links = this.#links.filter((other) => other !== link);

    // When the learner returns, it may be told to truncate txns that it has acknowledged and that
    // are not committed. So its acks no longer prove that it has them.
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
    this.#outstandingBytes = 0;
    return rest;
  }

  /** Commits everything up to this zxid, which a quorum has logged, as far as the turn has time. */
  #commitUpTo(reached: Zxid): void {
    assert(reached <= this.#lastProposed, "A quorum has logged only what its leader has proposed.");

    let hasCommittedReconfig = false;
    this.#isBehind = false;

    while (this.#oldest < this.#outstanding.length) {
      const proposal = this.#outstanding[this.#oldest] as Proposal;
      if (proposal.zxid > reached) break;
      assert(
        follows(this.#lastCommitted, proposal.zxid),
        "Proposals are committed in order, each once, and without gaps.",
      );

      this.#isBehind = this.#options.hasTime?.() === false;
      if (this.#isBehind) break;

      // The bookkeeping comes first, because `deliver` may lead to new proposals.
      this.#outstanding[this.#oldest] = COMMITTED;
      this.#oldest++;
      this.#outstandingBytes -= bytesOf(proposal);
      this.#lastCommitted = proposal.zxid;

      // The learners are told before the txn is delivered, so that its COMMIT precedes the answer
      // to a sync that has waited for it.
      if (proposal.txn.type === OpCode.reconfig) {
        hasCommittedReconfig = true;
        this.#sendReconfigCommit(proposal);
      } else {
        this.#sendCommit(proposal);
      }
      this.#options.deliver(proposal);
    }

    // Bytes that were left over would count against the write budget for the rest of the epoch.
    assert(
      this.outstandingCount > 0 || this.#outstandingBytes === 0,
      "Committed proposals no longer count towards the memory of pending writes.",
    );

    // The txns after a reconfig need only a quorum of the new configuration. That quorum may have
    // acknowledged them already, and then no further ack would come to commit them.
    if (hasCommittedReconfig) this.#commitUpTo(this.#commitPoint());

    if (this.#oldest > COMPACT_AFTER.value && this.#oldest * 2 > this.#outstanding.length) {
      this.#outstanding = this.#outstanding.slice(this.#oldest);
      this.#oldest = 0;
    }
  }

  /** The highest zxid that the chart's guard allows to commit; NO_ZXID if there is none. */
  #commitPoint(): Zxid {
    const quorum = this.#quorum;
    const ackedUpTo = this.#ackedUpTo;

    // The answer changes only at a zxid at which some voter stands, so only those are tried.
    let highest = NO_ZXID;
    for (const zxid of ackedUpTo.values()) {
      if (zxid > highest && this.#mayCommit({ zxid, quorum, ackedUpTo })) highest = zxid;
    }
    return highest;
  }

  /** A follower already has the proposal; an observer receives the txn with the commit. */
  #sendCommit({ zxid, entry }: Proposal): void {
    for (const link of this.#links) {
      if (link.kind === "participant") {
        link.send(PacketType.COMMIT, zxid, null);
      } else {
        link.send(PacketType.INFORM, zxid, entry);
      }
    }
  }

  /** The commit of a reconfig has its own packets, which name the leader of the new members. */
  #sendReconfigCommit({ zxid, entry }: Proposal): void {
    const leader = Buffer.alloc(8);
    leader.writeBigInt64BE(BigInt(this.#successor(zxid)));

    for (const link of this.#links) {
      if (link.kind === "participant") {
        link.send(PacketType.COMMITANDACTIVATE, zxid, leader);
      } else {
        link.send(PacketType.INFORMANDACTIVATE, zxid, Buffer.concat([leader, entry]));
      }
    }
  }

  /**
   * The leader after the reconfig with this zxid: this server if it still votes, otherwise a voter
   * that has the txn.
   */
  #successor(zxid: Zxid): ServerId {
    // During a reconfig, the new configuration is the last one in the quorum rule.
    const next = this.#quorum.also?.at(-1);
    if (next === undefined || isVoter(next, this.#self)) return this.#self;

    return next.voters.find((id) => (this.#ackedUpTo.get(id) ?? NO_ZXID) >= zxid) ?? this.#self;
  }
}
