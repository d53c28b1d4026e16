/**
 * Mutants of the Zab model with known bugs of synchronization: what a learner makes durable,
 * applies and acknowledges, and in which order. The faulty parts come first; the list at the end
 * gives each the invariant that must detect it (see zab-mutant.ts).
 */

import { learnerHandlerMachine } from "../../spec/ensemble/learner-handler.machine.ts";
import type { Txn } from "../../spec/invariants/zab-view.ts";
import { peerMachine } from "../../spec/peer/peer.machine.ts";
import type { Zxid } from "../../spec/vocabulary.ts";
import {
  LearnerHistory,
  type LearnerHistoryOptions,
} from "../../src/server/replication/learner/learner-history.ts";
import { LearnerRole } from "../../src/server/replication/learner/learner-role.ts";
import type { Recovered } from "../models/zab/server/model-disk.ts";
import { LearnerLink } from "../models/zab/server/model-links.ts";
import { ModelState } from "../models/zab/server/model-state.ts";
import { type DownPacket, entryOf } from "../models/zab/server/values.ts";
import { type ChartNode, changed } from "./chart-variants.ts";
import type { ZabMutant } from "./zab-mutant.ts";

const onNewLeader = (target: string) => ({ guard: "namesAcceptedEpoch", target });

const newLeaderAck = {
  type: "packet.send",
  params: ({ context }: { context: { newEpoch: number } }) => ({
    packet: "ACK",
    epoch: context.newEpoch,
  }),
};

function retarget(node: ChartNode, event: string, target: string): void {
  node.on = { ...node.on, [event]: { ...(node.on?.[event] as object), target } };
}

/** Txns received with DIFF are logged only after UPTODATE. */
const loggedAfterUpToDate = changed(peerMachine, {
  "following.synchronization.receivingHistory": (node) => {
    node.on = { ...node.on, NEWLEADER: onNewLeader("persistingCurrentEpoch") };
  },
});

/** The history counts as durable when it is passed to the log. */
class EarlyDurableHistory extends LearnerHistory {
  readonly #options: LearnerHistoryOptions;

  constructor(options: LearnerHistoryOptions) {
    super({ ...options, logged: () => {} });
    this.#options = options;
  }

  override logCommitted(): void {
    super.logCommitted();
    this.#options.logged();
  }
}

/** Writes currentEpoch before the history. */
const epochBeforeHistory = changed(peerMachine, {
  "following.synchronization.receivingHistory": (node) => {
    node.on = { ...node.on, NEWLEADER: onNewLeader("persistingCurrentEpoch") };
  },
  "following.synchronization.persistingCurrentEpoch": (node) => {
    const { CURRENT_EPOCH_WRITTEN, ...live } = node.on ?? {};
    const { guard, actions } = CURRENT_EPOCH_WRITTEN as {
      guard: string;
      actions: [unknown, unknown];
    };
    node.on = {
      ...live,
      CURRENT_EPOCH_WRITTEN: { guard, target: "loggingHistory", actions: [actions[0]] },
    };
  },
  "following.synchronization.loggingHistory": (node) => {
    node.on = { ...node.on, HISTORY_LOGGED: { target: "awaitingUpToDate", actions: newLeaderAck } };
  },
  // The other paths to loggingHistory pass currentEpoch too.
  "following.synchronization.truncatingThenLogging": (node) =>
    retarget(node, "LOG_TRUNCATED", "persistingCurrentEpoch"),
  "following.synchronization.persistingSnapshotThenLogging": (node) =>
    retarget(node, "SNAPSHOT_TAKEN", "persistingCurrentEpoch"),
});

/** Txns are logged and acknowledged, but not applied. */
class UnappliedHistory extends LearnerHistory {
  constructor(options: LearnerHistoryOptions) {
    super({ ...options, deliver: () => {} });
  }
}

/**
 * At NEWLEADER, the buffer is emptied including uncommitted txns, so that their COMMIT finds
 * nothing.
 */
class EmptiedHistory extends LearnerHistory {
  readonly #options: LearnerHistoryOptions;

  constructor(options: LearnerHistoryOptions) {
    super(options);
    this.#options = options;
  }

  override logCommitted(): void {
    super.logCommitted();
    for (const { zxid, entry } of this.takeRest().entries) this.#options.log(zxid, entry);
  }

  override commit(zxid: Zxid): void {
    if (this.state.waiting.length === 0) {
      this.#options.broken("a commit finds no proposal");
    } else {
      super.commit(zxid);
    }
  }
}

/** Acknowledges a proposal that arrives while currentEpoch is being written, before NEWLEADER. */
class OvertakingAckLearner extends LearnerRole {
  protected override hot(...[type, packet]: Parameters<LearnerRole["hot"]>): void {
    super.hot(type, packet);
    const finishing = this.chart.matches("following.synchronization.persistingCurrentEpoch");
    if (type === "PROPOSAL" && finishing) this.connection.ack(packet.zxid);
  }
}

/** The leader treats an ack that overtakes that of NEWLEADER as a protocol violation. */
const strictAboutAcks = changed(learnerHandlerMachine, {
  awaitingNewLeaderAck: (node) => {
    const { ACK } = node.on as { ACK: [unknown, unknown, unknown] };
    const [acksNewLeader, , refused] = ACK;
    node.on = { ...node.on, ACK: [acksNewLeader, refused] };
  },
});

/**
 * Txns that were outstanding at synchronization are acknowledged when they are passed to the
 * log.
 */
class EarlyOutstandingAckLearner extends LearnerRole {
  override open(): void {
    const outstanding = this.state.history?.waiting ?? [];
    super.open();
    for (const { zxid } of outstanding) this.connection.ack(zxid);
  }
}

/** Txns applied during synchronization are not added to the committed log. */
class CommittedLogGapState extends ModelState {
  protected override apply(txn: Txn): void {
    const { window } = this.state;
    super.apply(txn);
    if (!this.charts.slot("peer").matches("following.synchronization")) return;
    this.committedLog.clear();
    for (const older of window) this.committedLog.add(older[0], entryOf(older));
  }
}

/** The log is truncated, but the tree in memory is not. */
class AheadOfDisk extends ModelState {
  override recovered(found: Recovered): void {
    const { tree } = this;
    super.recovered(found);
    if (found.fact.truncatedTo !== null) this.tree = tree;
  }
}

/** A leader's snapshot is only kept in memory and never written to disk. */
const snapshotInMemory = changed(peerMachine, {
  "following.synchronization.receivingSnapshot": (node) => {
    node.on = { SNAPSHOT_RECEIVED: "persistingSnapshot" };
  },
  "following.synchronization.persistingSnapshot": (node) => {
    node.entry = (node.entry as unknown[]).slice(0, 1);
    node.on = { ...node.on, NEWLEADER: onNewLeader("loggingHistory") };
  },
});

/** The tree that is sent is older than the zxid in the SNAP before it. */
class StaleSnapshot extends ModelState {
  protected override get sentTree() {
    return this.tree.slice(0, -1);
  }
}

/** A learner that has not acknowledged NEWLEADER receives commits, but no proposals. */
class CommitsOnlyLink extends LearnerLink {
  protected override put(packet: DownPacket): void {
    const live = this.chart.matches("awaitingStart") || this.chart.matches("streaming");
    const waits = this.chart.matches("awaitingNewLeaderAck");
    if (packet.type === "PROPOSAL" && waits && !live) return;
    super.put(packet);
  }
}

/**
 * Sends a proposal twice, with the history and again later, as a leader of another implementation
 * may. Production's learner accepts this.
 */
class DoublingLink extends LearnerLink {
  protected override put(packet: DownPacket): void {
    super.put(packet);
    if (packet.type === "PROPOSAL" && this.chart.matches("sendingHistory")) super.put(packet);
  }
}

/** Does not accept a proposal that comes twice. */
class NoRepeatHistory extends LearnerHistory {
  readonly #options: LearnerHistoryOptions;

  constructor(options: LearnerHistoryOptions) {
    super(options);
    this.#options = options;
  }

  override proposal(zxid: Zxid, entry: Buffer): void {
    if (zxid <= this.state.lastReceived) {
      this.#options.broken("a proposal came twice");
    } else {
      super.proposal(zxid, entry);
    }
  }
}

export const SYNC_MUTANTS: readonly ZabMutant[] = [
  {
    name: "zab: history is logged after UPTODATE",
    story:
      "ZOOKEEPER-3911: NEWLEADER is acknowledged while the history is only in memory, " +
      "but the leader relies on it.",
    parts: { peer: loggedAfterUpToDate },
    bounds: { serving: 2, history: 1, epochs: 3 },
    killer: "I4 CommittedLogDurability",
    depth: 13,
  },
  {
    name: "zab: NEWLEADER is acknowledged before the fsync",
    story:
      "ZOOKEEPER-4646: the history was passed to the log's thread, " +
      "but not written before the crash.",
    parts: { LearnerHistory: EarlyDurableHistory },
    bounds: { serving: 2, history: 1, epochs: 3 },
    killer: "I6 DurableBeforeAck",
    depth: 11,
  },
  {
    name: "zab: currentEpoch is written before the history",
    story:
      "ZOOKEEPER-4643: after a crash between both writes, " +
      "a server with an incomplete log has the newest epoch and wins the next election.",
    parts: { peer: epochBeforeHistory },
    bounds: { serving: 3, history: 1, epochs: 4, breaks: 1 },
    killer: "I3 LeaderLogCompleteness",
    depth: 24,
    checksKillerOnly: true,
  },
  {
    name: "zab: history is acknowledged and not applied",
    story:
      "ZOOKEEPER-3023: the follower is considered synchronized, but clients read old data from it.",
    parts: { LearnerHistory: UnappliedHistory },
    bounds: { serving: 2, history: 1, epochs: 3 },
    killer: "I1 ProcessConsistency",
    depth: 12,
  },
  {
    name: "zab: uncommitted proposals leave the buffer at NEWLEADER",
    story: "ZOOKEEPER-4394: the next commit finds no proposal.",
    parts: { LearnerHistory: EmptiedHistory },
    bounds: { serving: 2 },
    killer: "Z10 NoUnexpectedMessage",
    depth: 13,
    checksKillerOnly: true,
  },
  {
    name: "zab: a proposal's ack overtakes the ack of NEWLEADER",
    story:
      "ZOOKEEPER-4685: the leader receives an unexpected ack and closes the follower's connection.",
    parts: { LearnerRole: OvertakingAckLearner, handler: strictAboutAcks },
    bounds: { serving: 2 },
    killer: "Z10 NoUnexpectedMessage",
    depth: 10,
    checksKillerOnly: true,
  },
  {
    name: "zab: outstanding proposals are acknowledged before the fsync",
    story: "ZOOKEEPER-4785: an ack commits these txns, but a crash removes them.",
    parts: { LearnerRole: EarlyOutstandingAckLearner },
    bounds: { serving: 2 },
    killer: "I4 CommittedLogDurability",
    depth: 13,
    checksKillerOnly: true,
  },
  {
    name: "zab: synchronization leaves a gap in the committed log",
    story:
      "ZOOKEEPER-4925: when this server becomes the leader, " +
      "it sends a history with this gap to others.",
    parts: { State: CommittedLogGapState },
    bounds: { serving: 2, history: 1, epochs: 3 },
    killer: "I8 LogContinuity",
    depth: 10,
  },
  {
    name: "zab: after TRUNC the tree still has the removed txns",
    story:
      "ZOOKEEPER-5094: the leader is lost before NEWLEADER, " +
      "and the server votes with txns that its disk does not have.",
    parts: { State: AheadOfDisk },
    bounds: { serving: 2 },
    killer: "I7 MemoryWithinDisk",
    depth: 11,
    checksKillerOnly: true,
  },
  {
    name: "zab: a received snapshot stays in memory",
    story: "ZOOKEEPER-3642: all later txns are lost at the next restart.",
    parts: { peer: snapshotInMemory },
    bounds: { serving: 2 },
    killer: "I4 CommittedLogDurability",
    depth: 15,
    checksKillerOnly: true,
  },
  {
    name: "zab: the sent tree is older than the zxid in SNAP",
    story:
      "ZOOKEEPER-3104, -3589: " +
      "a txn that was committed in between is neither in the tree nor sent separately.",
    parts: { State: StaleSnapshot },
    bounds: { serving: 2, txns: 2, crashes: 0, epochs: 1 },
    killer: "Z4 LocalPrimaryOrder",
    depth: 24,
    checksKillerOnly: true,
  },
  {
    name: "zab: no proposals before NEWLEADER is acknowledged",
    story:
      "A follower that has not acknowledged NEWLEADER yet misses a proposal, " +
      "but receives its commit.",
    parts: { LearnerLink: CommitsOnlyLink },
    bounds: { serving: 2, txns: 2, crashes: 0, epochs: 1 },
    killer: "I10 DigestAgreement",
    depth: 18,
    checksKillerOnly: true,
  },
  {
    name: "zab: a repeated proposal stops the server",
    story:
      "A txn that is being proposed during synchronization may be sent twice: " +
      "with the history and as a proposal.",
    parts: { LearnerLink: DoublingLink, LearnerHistory: NoRepeatHistory },
    bounds: { serving: 2 },
    killer: "Z10 NoUnexpectedMessage",
    depth: 8,
  },
];
