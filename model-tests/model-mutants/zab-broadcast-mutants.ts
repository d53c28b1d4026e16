/**
 * Mutants of the Zab model with bugs in who leads, what is committed, and in which order. The
 * faulty parts come first; the list at the end gives each the invariant that must detect it (see
 * zab-mutant.ts).
 */

import { lastZxid, type Txn } from "../../spec/invariants/zab-view.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import type { QuorumConfig } from "../../spec/quorum.ts";
import { epochOf, type ServerId, type Zxid } from "../../spec/vocabulary.ts";
import {
  type ForwardingLink,
  LeaderBroadcast,
  type LeaderBroadcastOptions,
} from "../../src/server/replication/leader/leader-broadcast.ts";
import {
  LearnerBroadcast,
  type LearnerBroadcastOptions,
} from "../../src/server/replication/learner/learner-broadcast.ts";
import { LearnerLink } from "../models/zab/server/model-links.ts";
import { ModelState } from "../models/zab/server/model-state.ts";
import type { DownPacket } from "../models/zab/server/values.ts";
import { withGuards } from "./chart-variants.ts";
import type { ZabMutant } from "./zab-mutant.ts";

/** Acknowledges a txn when it is passed to the log. */
class EarlyAckLearner extends LearnerBroadcast {
  readonly #options: LearnerBroadcastOptions;

  constructor(options: LearnerBroadcastOptions) {
    super(options);
    this.#options = options;
  }

  override proposal(zxid: Zxid, entry: Buffer): void {
    super.proposal(zxid, entry);
    this.#options.ack(zxid);
  }

  override appended(): void {}
}

/**
 * Counts the leader's own ack twice, so that one of three servers can commit alone, and two of
 * five.
 */
class DoubleVote extends LeaderBroadcast {
  readonly #other: ServerId;

  constructor(
    self: ServerId,
    quorum: QuorumConfig,
    lastZxid: Zxid,
    options: LeaderBroadcastOptions,
  ) {
    super(self, quorum, lastZxid, options);
    this.#other = quorum.voters.find((id) => id !== self) ?? self;
  }

  override appended(upTo: Zxid): void {
    super.appended(upTo);
    this.ack(this.#other, upTo);
  }
}

/** A learner's acks remain valid after its connection has ended. */
class RememberedAcks extends LeaderBroadcast {
  override forget(link: ForwardingLink): void {
    const { ackedUpTo } = this.state;
    super.forget(link);
    for (const [id, zxid] of ackedUpTo) if (id === link.sid) this.ack(id, zxid);
  }
}

/** When several txns are committed at once, only the last one is sent. */
class LastCommitLink extends LearnerLink {
  #commit: DownPacket | null = null;

  protected override put(packet: DownPacket): void {
    if (packet.type === "COMMIT") {
      this.#commit = packet;
    } else {
      super.put(packet);
    }
  }

  override turnEnded(): void {
    if (this.#commit !== null) super.put(this.#commit);
    this.#commit = null;
  }
}

/** Discards the txns before the committed one. */
class SkippingLearner extends LearnerBroadcast {
  override commit(zxid: Zxid): void {
    const { proposals } = this.state;
    this.resume({
      ...this.state,
      proposals: proposals.filter((proposal) => proposal.zxid >= zxid),
    });
    super.commit(zxid);
  }
}

/** Applies the entry of another proposal. */
class NewestEntryLearner extends LearnerBroadcast {
  override commit(zxid: Zxid): void {
    const { proposals } = this.state;
    const newest = proposals[proposals.length - 1];
    const first = proposals[0];
    if (first !== undefined && newest !== undefined) {
      this.resume({
        ...this.state,
        proposals: [{ ...first, entry: newest.entry }, ...proposals.slice(1)],
      });
    }
    super.commit(zxid);
  }
}

/** Applies a txn when it is logged. */
class EarlyApplyLearner extends LearnerBroadcast {
  readonly #options: LearnerBroadcastOptions;

  constructor(options: LearnerBroadcastOptions) {
    super(options);
    this.#options = options;
  }

  override proposal(zxid: Zxid, entry: Buffer): void {
    super.proposal(zxid, entry);
    this.#options.deliver(zxid, entry);
  }

  override commit(): void {}
}

/** Inserts txns of a new epoch before the existing ones. */
class NewEpochFirstState extends ModelState {
  protected override apply(txn: Txn): void {
    const older = this.tree;
    super.apply(txn);
    if (epochOf(lastZxid(older)) < epochOf(txn[0])) this.tree = [txn, ...older];
  }
}

/** The winner of the election leads even if others have a more recent history. */
const anyoneLeads = withGuards(peerMachine, { voterHasNewerHistory: () => false });

export const BROADCAST_MUTANTS: readonly ZabMutant[] = [
  {
    name: "zab: a commit names only the last of several txns",
    story: "The follower is never told to commit the earlier ones.",
    parts: { LearnerLink: LastCommitLink },
    bounds: { serving: 2, txns: 3, crashes: 0, epochs: 1 },
    killer: "Z10 NoUnexpectedMessage",
    depth: 16,
  },
  {
    name: "zab: a learner skips txns that were not committed",
    story:
      "Only the last of several commits is sent, " +
      "and a commit also commits all earlier txns of the follower, " +
      "although it may be meant for only one of them.",
    parts: { LearnerLink: LastCommitLink, LearnerBroadcast: SkippingLearner },
    bounds: { serving: 2, txns: 3, crashes: 0, epochs: 1 },
    killer: "Z3 TotalOrder",
    depth: 16,
    checksKillerOnly: true,
  },
  {
    name: "zab: a commit applies the newest proposal",
    story: "The first txn is applied with the contents of the second.",
    parts: { LearnerBroadcast: NewestEntryLearner },
    bounds: { serving: 2, txns: 2, crashes: 0, epochs: 1 },
    killer: "Z1 Integrity",
    depth: 9,
    checksKillerOnly: true,
  },
  {
    name: "zab: txns of a new epoch are applied before those of the old epoch",
    story: "All servers apply the txns in an order that no leader has proposed.",
    parts: { State: NewEpochFirstState },
    bounds: { history: 1, serving: 2, crashes: 0 },
    killer: "Z5 GlobalPrimaryOrder",
    depth: 6,
    checksKillerOnly: true,
  },
  {
    name: "zab: the least recent history may lead",
    story: "Discovery does not compare histories: committed txns are truncated.",
    parts: { peer: anyoneLeads },
    bounds: { serving: 2, oracle: "any" },
    killer: "Z6 PrimaryIntegrity",
    depth: 19,
    checksKillerOnly: true,
  },
  {
    name: "zab: a proposal is acknowledged before the fsync",
    story:
      "After a restart the server lacks the last txns, although the leader has counted its acks.",
    parts: { LearnerBroadcast: EarlyAckLearner },
    bounds: { serving: 2, txns: 2 },
    killer: "I2 CommittedLogMonotonicity",
    depth: 21,
    checksKillerOnly: true,
  },
  {
    name: "zab: the leader's own ack counts twice, N=3",
    story: "A txn is committed although only the leader has it.",
    parts: { LeaderBroadcast: DoubleVote },
    bounds: { serving: 2, txns: 2 },
    killer: "Z2 Agreement",
    depth: 16,
    checksKillerOnly: true,
  },
  {
    name: "zab: the leader's own ack counts twice, N=5",
    story: "Two of five servers commit a txn, and the other three may elect one of themselves.",
    parts: { LeaderBroadcast: DoubleVote },
    bounds: { servers: 5, serving: 3, crashes: 0, epochs: 1 },
    killer: "I4 CommittedLogDurability",
    depth: 6,
  },
  {
    name: "zab: a learner's acks outlive its connection",
    story:
      "The learner returned without some txns that it had acknowledged, " +
      "but its acks are still counted.",
    parts: { LeaderBroadcast: RememberedAcks },
    bounds: { serving: 2 },
    killer: "I4 CommittedLogDurability",
    depth: 13,
  },
  {
    name: "zab: a proposal is applied when it is logged",
    story: "Clients may read a txn that is never committed.",
    parts: { LearnerBroadcast: EarlyApplyLearner },
    bounds: { serving: 2, txns: 2 },
    killer: "Z7 PrefixConsistency",
    depth: 17,
    checksKillerOnly: true,
  },
];
