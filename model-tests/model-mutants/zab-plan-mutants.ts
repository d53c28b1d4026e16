/**
 * Mutants with known bugs in the leader's choice between DIFF, TRUNC and SNAP, and in the log from
 * which a DIFF is read. They run in models/zab/sync-table.ts. The "window" is the range of txns
 * that the leader has in memory. `killer` is the invariant that must detect a mutant.
 */

import type { SyncPlan } from "../../spec/ensemble/sync-plan.ts";
import { lastZxid } from "../../spec/invariants/zab-view.ts";
import { ZERO_ZXID, type Zxid } from "../../spec/vocabulary.ts";
import {
  HistorySender,
  type HistorySenderOptions,
} from "../../src/server/replication/leader/history-sender.ts";
import type { Mutant } from "../checker/search.ts";
import { ModelDisk } from "../models/zab/server/model-disk.ts";
import {
  syncTable,
  TABLE_BOUNDS,
  type TableParts,
  tableBoundsText,
} from "../models/zab/sync-table.ts";

/** Returns a wrong plan for a learner that reports this zxid, or null to use production's. */
type WrongPlan = (
  reported: Zxid,
  committed: readonly Zxid[],
  lastProcessed: Zxid,
) => SyncPlan | null;

/** Production's sender with another plan in some cases. */
function planning(wrong: WrongPlan): typeof HistorySender {
  return class extends HistorySender {
    readonly #options: HistorySenderOptions;

    constructor(...[link, ports]: ConstructorParameters<typeof HistorySender>) {
      super(link, ports);
      this.#options = ports;
    }

    protected override plan(reported: Zxid): SyncPlan {
      const { committedLog, lastProcessed } = this.#options;
      return wrong(reported, committedLog.zxids(), lastProcessed()) ?? super.plan(reported);
    }
  };
}

/** A leader that has just loaded its data has an empty window, whose end is taken for 0. */
const endIsZero = planning((reported, committed, upTo) =>
  committed.length === 0 && reported !== upTo && reported > 0
    ? { kind: "TRUNC", to: ZERO_ZXID, upTo }
    : null,
);

/** The start of an empty window is taken for 0, so every learner's zxid seems to be within it. */
const beginningIsZero = planning((reported, committed, upTo) =>
  committed.length === 0 && reported < upTo ? { kind: "DIFF", after: reported, upTo } : null,
);

/** Ignores gaps in the log. */
class HolesPassedOver extends ModelDisk {
  override stretch(from: Zxid, to: Zxid): ReturnType<ModelDisk["stretch"]> {
    const { log } = this.state;
    const start = log.findLastIndex(([zxid]) => zxid <= from);
    if (start === -1) return { txns: [], complete: false };
    return { txns: log.slice(start).filter(([zxid]) => zxid <= to), complete: true };
  }
}

/**
 * Notices gaps within an epoch, but not those between two epochs, which result from a leader's
 * snapshot.
 */
class HolesBetweenEpochs extends ModelDisk {
  override stretch(from: Zxid, to: Zxid): ReturnType<ModelDisk["stretch"]> {
    return new ModelDisk({ ...this.state, snapshots: [] }, null as never).stretch(from, to);
  }
}

/** Notices gaps only after the txns before them were sent. */
class HolesMetOnTheWay extends ModelDisk {
  override stretch(from: Zxid, to: Zxid): ReturnType<ModelDisk["stretch"]> {
    const txns = this.wholeUntil(this.state.log, from, to);
    return { txns, complete: lastZxid(txns) >= to };
  }
}

interface PlanMutant extends Pick<Mutant, "name" | "story" | "killer"> {
  readonly parts: Partial<TableParts>;
}

const VARIANTS: readonly PlanMutant[] = [
  {
    name: "sync-plan: an empty window ends at zero",
    story:
      "ZOOKEEPER-3526: the learner must truncate its whole history, and receives nothing instead.",
    parts: { HistorySender: endIsZero },
    killer: "I1 ProcessConsistency",
  },
  {
    name: "sync-plan: an empty window begins at zero",
    story:
      "ZOOKEEPER-4352: the learner receives only the txns in memory, " +
      "although it also lacks older ones.",
    parts: { HistorySender: beginningIsZero },
    killer: "I1 ProcessConsistency",
  },
  {
    name: "sync-plan: the log is read across its gaps",
    story:
      "ZOOKEEPER-2846: the learner does not receive txns that the leader has only " +
      "as part of a snapshot.",
    parts: { Disk: HolesPassedOver },
    killer: "Z10 NoUnexpectedMessage",
  },
  {
    name: "sync-plan: the log is read across a gap between epochs",
    story:
      "The leader received the last txns of an epoch as part of a snapshot, " +
      "so the next epoch's first txn seems to follow directly.",
    parts: { Disk: HolesBetweenEpochs },
    killer: "I1 ProcessConsistency",
  },
  {
    name: "sync-plan: a gap is found while sending",
    story:
      "The learner receives txns that only a deposed leader had logged, as committed txns. " +
      "Only then does the gap behind them end the connection.",
    parts: { Disk: HolesMetOnTheWay },
    killer: "I1 ProcessConsistency",
  },
];

export const PLAN_MUTANTS: readonly Mutant[] = VARIANTS.map(({ parts, ...mutant }) => ({
  ...mutant,
  bounds: tableBoundsText(TABLE_BOUNDS),
  depth: 5,
  load: async () => syncTable(TABLE_BOUNDS, { HistorySender, Disk: ModelDisk, ...parts }),
}));
