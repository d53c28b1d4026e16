/**
 * Mutants of the Zab model with bugs at the end of a role, in truncation, and at a restart. The
 * faulty parts come first; the list at the end gives each the invariant that must detect it (see
 * zab-mutant.ts).
 */

import { type History, lastZxid } from "../../spec/invariants/zab-view.ts";
import { type Epoch, NO_EPOCH, type Zxid } from "../../spec/vocabulary.ts";
import { HistorySender } from "../../src/server/replication/leader/history-sender.ts";
import { Peer } from "../../src/server/replication/peer.ts";
import { ModelDisk, type Recovered } from "../models/zab/server/model-disk.ts";
import { ModelLog } from "../models/zab/server/model-log.ts";
import type { ModelState } from "../models/zab/server/model-state.ts";
import { txnsOf } from "../models/zab/server/values.ts";
import type { ZabMutant } from "./zab-mutant.ts";

/** Does not wait for the last writes of a role. */
class UnawaitedLog extends ModelLog {
  protected override get isWritten(): boolean {
    return true;
  }
}

/** What was logged and not committed is forgotten. */
class UnreplayedPeer extends Peer {
  protected override perform(effect: Parameters<Peer["perform"]>[0]): void {
    super.perform(effect);
    if (effect.type === "learner.close" || effect.type === "broadcast.close") this.uncommitted = [];
  }
}

/** Ignores a failed append and continues with the data in memory. */
class LostAppendDisk extends ModelDisk {
  static override readonly mayLoseAppends = true;
}

/**
 * This is not a bug. It plans as Apache's leader does, which sends TRUNC again where ours answers a
 * learner's second attempt with a SNAP.
 */
export class TruncatingSender extends HistorySender {
  constructor(...[link, options]: ConstructorParameters<typeof HistorySender>) {
    super(link, { ...options, learnerAcceptedEpoch: undefined });
  }
}

/**
 * A snapshot gets its name before it is complete, and an incomplete one is loaded after a
 * crash.
 */
class PartialSnapshotDisk extends ModelDisk {
  override crash(kept: number): void {
    const { snapshot, snapshots } = this.state;
    super.crash(kept);
    if (snapshot !== null && !snapshot.cutting) {
      this.now = { ...this.now, snapshots: [...snapshots, snapshot.tree.slice(1)] };
    }
  }
}

/** TRUNC removes one txn too many without reporting it. */
class OverTruncatingDisk extends ModelDisk {
  override recover(): Recovered | null {
    const { truncateTo } = this.state;
    const recovered = super.recover();
    if (truncateTo === null || recovered === null) return recovered;

    const { log } = this.state;
    if (lastZxid(log) === truncateTo) this.now = { ...this.now, log: log.slice(0, -1) };
    return recovered;
  }
}

/** Ignores that the log cannot be truncated. */
class IgnoredTruncationDisk extends ModelDisk {
  override recover(): Recovered | null {
    const { log, truncateTo } = this.state;
    const recovered = super.recover();
    if (truncateTo !== null) this.now = { ...this.now, log };
    return recovered;
  }
}

/** The log cannot be truncated, and the server tries again with the next leader. */
class UncutDisk extends ModelDisk {
  override recover(): Recovered | null {
    this.now = { ...this.now, truncateTo: null };
    return super.recover();
  }
}

/** Treats an empty directory as that of a new server. */
class EmptyIsNewDisk extends ModelDisk {
  static override readonly autoCreate = true;
}

/**
 * The disk does not record that the history was lost, so a later snapshot
 * counts as a complete history.
 */
class UnrecordedLossDisk extends ModelDisk {
  override recover(): Recovered | null {
    const recovered = super.recover();
    if (this.now.currentEpoch === NO_EPOCH) this.now = { ...this.now, currentEpoch: 0 as Epoch };
    return recovered;
  }
}

/** Applies uncommitted txns of the last role only when the next one starts to serve. */
class LateApplyPeer extends Peer {
  protected override applyUncommitted(): void {}

  protected override perform(effect: Parameters<Peer["perform"]>[0]): void {
    super.perform(effect);
    const state = this.services.state as ModelState;
    if (effect.type === "learner.open") state.tree = [...state.tree, ...txnsOf(this.uncommitted)];
  }
}

/** A restart loses the last durable txn. */
class ShortReplayDisk extends ModelDisk {
  override recover(): Recovered | null {
    const recovered = super.recover();
    if (recovered === null || recovered.replayed.length === 0) return recovered;

    const cut = (history: History): History => history.slice(0, -1);
    const tree = cut(recovered.tree);
    const fact = { ...recovered.fact, lastZxid: lastZxid(tree) as Zxid };
    this.now = { ...this.now, log: cut(this.now.log) };
    return { fact, tree, replayed: cut(recovered.replayed) };
  }
}

export const RECOVERY_MUTANTS: readonly ZabMutant[] = [
  {
    name: "zab: a log cannot be truncated",
    story: "The server waits for a leader that does not require a truncation, and there is none.",
    parts: { Disk: UncutDisk, HistorySender: TruncatingSender },
    bounds: { epochs: 3 },
    killer: "L1 AllServersConverge",
    depth: 19,
    checksKillerOnly: true,
  },
  {
    name: "zab: the log still writes for a role that has ended",
    story:
      "ZOOKEEPER-4712: a late write of the old role is appended to the history of the next leader.",
    parts: { Log: UnawaitedLog },
    bounds: { serving: 2 },
    killer: "I7 MemoryWithinDisk",
    depth: 4,
    checksKillerOnly: true,
  },
  {
    name: "zab: a failed append is ignored",
    story:
      "ZOOKEEPER-4882: the txn is in memory but not in the log, and the log continues after it.",
    parts: { Disk: LostAppendDisk },
    bounds: { serving: 2, txns: 2 },
    killer: "I8 LogContinuity",
    depth: 4,
    checksKillerOnly: true,
  },
  {
    name: "zab: an incomplete snapshot is loaded after a crash",
    story:
      "ZOOKEEPER-2872: the snapshot is named after the last txn but lacks an earlier one, " +
      "which is lost.",
    parts: { Disk: PartialSnapshotDisk },
    bounds: { serving: 2, txns: 2, epochs: 1 },
    killer: "I10 DigestAgreement",
    depth: 19,
    checksKillerOnly: true,
  },
  {
    name: "zab: logged txns are not replayed when a role ends",
    story:
      "ZOOKEEPER-2845: the server votes with less than its log contains, " +
      "and keeps a txn that its leader does not know.",
    parts: { Peer: UnreplayedPeer },
    bounds: { serving: 2, epochs: 3 },
    killer: "I1 ProcessConsistency",
    depth: 12,
    checksKillerOnly: true,
  },
  {
    name: "zab: truncation removes too much",
    story:
      "ZOOKEEPER-1154, -1156: " +
      "when a server removes the txns of a deposed leader, it also removes committed ones.",
    parts: { Disk: OverTruncatingDisk },
    bounds: { serving: 2, history: 1, epochs: 3 },
    killer: "I4 CommittedLogDurability",
    depth: 24,
    checksKillerOnly: true,
  },
  {
    name: "zab: a truncation that fails is ignored",
    story:
      "ZOOKEEPER-3701: the server continues although its log still contains what " +
      "it should have removed.",
    parts: { Disk: IgnoredTruncationDisk },
    bounds: { serving: 2 },
    killer: "I1 ProcessConsistency",
    depth: 14,
    checksKillerOnly: true,
  },
  {
    name: "zab: a server that lost its disk votes",
    story:
      "ZOOKEEPER-261, -2325: " +
      "a server with an empty history helps to elect a leader that lacks a committed txn.",
    parts: { Disk: EmptyIsNewDisk },
    bounds: { serving: 2, crashes: 0, breaks: 1, wipes: 1 },
    killer: "I3 LeaderLogCompleteness",
    depth: 13,
    checksKillerOnly: true,
  },
  {
    name: "zab: a lost history is not recorded",
    story:
      "After receiving the leader's snapshot the server may vote again, " +
      "although it has not acknowledged NEWLEADER.",
    parts: { Disk: UnrecordedLossDisk },
    bounds: { serving: 2, crashes: 0, breaks: 1, wipes: 1 },
    killer: "I7 MemoryWithinDisk",
    depth: 2,
    checksKillerOnly: true,
  },
  {
    name: "zab: uncommitted txns are applied in the next role",
    story: "These txns have an older epoch than the last txn that this server has applied.",
    parts: { Peer: LateApplyPeer },
    bounds: { serving: 2, txns: 2 },
    killer: "Z7 PrefixConsistency",
    depth: 18,
    checksKillerOnly: true,
  },
  {
    name: "zab: a restart forgets the last durable txn",
    story: "The replay stops one record too early and removes this record as incomplete.",
    parts: { Disk: ShortReplayDisk },
    bounds: { serving: 2 },
    killer: "I4 CommittedStaysLogged",
    depth: 7,
    checksKillerOnly: true,
  },
];
