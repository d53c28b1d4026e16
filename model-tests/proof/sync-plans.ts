/**
 * Checks that production's choice of DIFF, TRUNC or SNAP (spec/ensemble/sync-plan.ts) is one that
 * the proof allows. For every case within small bounds, the plan must meet the guards of
 * `sendDiff`, `sendTrunc` or `sendSnap`.
 *
 * The start of an epoch as a last zxid, which only Apache's learners report, is outside the proof.
 * The search `sync-plan` covers it.
 */

import {
  EMPTY,
  Histories,
  showZxid,
} from "../../linearizability/refinement/abstract-state/histories.ts";
import {
  interpret,
  PHASE_NAMES,
} from "../../linearizability/refinement/abstract-state/interpretation.ts";
import { State } from "../../linearizability/refinement/abstract-state/state.ts";
import { tuples } from "../../linearizability/refinement/abstract-state/terms.ts";
import { planSync, planWithin, type SyncPlan } from "../../spec/ensemble/sync-plan.ts";
import { PROTOCOL } from "../../spec/proof/protocol.ts";
import * as zab from "../../spec/proof/zab-state.ts";
import { type Epoch, epochOf, makeZxid, NO_ZXID, type Zxid } from "../../spec/vocabulary.ts";

/** Histories have up to two txns in each of these epochs. */
const EPOCHS = [1, 2, 3];
const TXN_COUNTS = [0, 1, 2];

// The leader l leads the epoch e, and synchronizes the learner s.
const l = 1;
const s = 2;
const e = 4;

/** What a leader knows when it chooses. */
interface Case {
  /** The zxids of the leader's committed history. */
  readonly leader: readonly Zxid[];
  /** How many of its last txns the leader has in memory, and how many in its log. */
  readonly inMemory: number;
  readonly inLog: number;
  /** The zxids of the learner's history; null if it has given up its files. */
  readonly learner: readonly Zxid[] | null;
  readonly learnerAcceptedEpoch: Epoch;
}

/** The choice that is checked. A test passes wrong ones. */
export interface Planner {
  readonly planSync: typeof planSync;
  readonly planWithin: typeof planWithin;
}

/**
 * Tries all cases, those with the shortest histories first.
 * @returns how many were tried, and the first that fails as lines for a reader, or null
 */
export function checkSyncPlans(planner: Planner = { planSync, planWithin }): {
  cases: number;
  counterexample: string[] | null;
} {
  let cases = 0;
  for (const known of allCases()) {
    cases++;
    const counterexample = judge(known, planOf(known, planner));
    if (counterexample !== null) return { cases, counterexample };
  }
  return { cases, counterexample: null };
}

function* allCases(): Generator<Case> {
  const histories = tuples(EPOCHS.map(() => TXN_COUNTS))
    .map((counts) =>
      EPOCHS.flatMap((epoch, at) =>
        upTo(counts[at]!)
          .slice(1)
          .map((txn) => makeZxid(epoch, txn)),
      ),
    )
    .sort((one, other) => one.length - other.length);

  for (const leader of histories) {
    const kept = tuples([upTo(leader.length), upTo(leader.length)]);

    for (const learner of [...histories, null]) {
      const lastEpoch = epochOf(lastOf(learner ?? []));

      for (const learnerAcceptedEpoch of upTo(e).slice(lastEpoch) as Epoch[]) {
        for (const [inMemory = 0, inLog = 0] of kept) {
          if (inLog >= inMemory) yield { leader, inMemory, inLog, learner, learnerAcceptedEpoch };
        }
      }
    }
  }
}

/** 0, 1, … `last`. */
const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, index) => index);

const lastOf = (zxids: readonly Zxid[]): Zxid => zxids.at(-1) ?? (0 as Zxid);

/** Asks as `HistorySender` does: first with the txns in memory, and then with those in the log. */
function planOf(known: Case, planner: Planner): SyncPlan {
  const { leader, inMemory, inLog, learner, learnerAcceptedEpoch } = known;
  const learnerZxid = learner === null ? NO_ZXID : lastOf(learner);

  const plan = planner.planSync(learnerZxid, {
    lastProcessed: lastOf(leader),
    committed: leader.slice(leader.length - inMemory),
    logUsable: learnerZxid > 0 && inLog > 0,
    learnerAcceptedEpoch,
  });
  if (plan.kind !== "LOG") return plan;

  return planner.planWithin(plan.after, leader.slice(leader.length - inLog), plan.upTo);
}

/** Returns why the proof does not allow the plan; null if it does. */
function judge(known: Case, plan: SyncPlan): string[] | null {
  const histories = new Histories();
  const numberOf = (zxids: readonly Zxid[]) =>
    zxids.reduce<number>((before, zxid) => histories.extend(before, zxid), EMPTY);
  const leader = numberOf(known.leader);
  const learner = numberOf(known.learner ?? []);

  /** The history that the leader means by this zxid, whether it has such a txn or not. */
  const historyAt = (zxid: Zxid): number => {
    const found = histories.upTo(leader, zxid);
    return histories.zxidOf(found) >= zxid ? found : histories.extend(found, zxid);
  };

  const phase = PHASE_NAMES.indexOf(known.learner === null ? "awaitingTree" : "awaitingPlan");
  const interpretation = interpret({
    servers: [l, s],
    histories,
    isReconfig: () => false,
    isQuorumOf: () => false,
    timeoutsMs: [],
    tickTimeMs: 0,
    sessionTxns: new Map(),
  });
  const state = new State(interpretation, [
    [zab.leading.declaration, [l], true],
    [zab.acceptedEpoch.declaration, [l], e],
    [zab.lastCommitted.declaration, [l], leader],
    [zab.phase.declaration, [s], phase],
    [zab.leaderOf.declaration, [s], l],
    [zab.syncEpoch.declaration, [s], e],
    [zab.epochInInfo.declaration, [s], known.learnerAcceptedEpoch],
    [zab.historyInAck.declaration, [s], learner],
  ]);

  const { name, text, ends, after } = stepOf(plan);
  const args = { l, e, s, g: historyAt(after), h: historyAt(ends) };
  const refusal = state.refusal(PROTOCOL.actions[name], args);
  if (refusal === null && plan.upTo === lastOf(known.leader)) return null;

  const learnerHas = known.learner === null ? "no history" : histories.show(learner);
  return [
    `The leader has ${histories.show(leader)}, ` +
      `with its last ${known.inMemory} txns in memory and its last ${known.inLog} in the log.`,
    `The learner has ${learnerHas}, and had accepted epoch ${known.learnerAcceptedEpoch}.`,
    `The leader answers ${text}, up to ${showZxid(plan.upTo)}.`,
    `But ${name} needs "${refusal ?? "h is the leader's committed history"}".`,
  ];
}

/** The action of a plan, and the zxids that stand for its parameters g (`after`) and h (`ends`). */
function stepOf(plan: SyncPlan) {
  const { upTo } = plan;
  switch (plan.kind) {
    case "TRUNC":
      return {
        name: "sendTrunc",
        text: `TRUNC to ${showZxid(plan.to)}`,
        after: upTo,
        ends: plan.to,
      } as const;
    case "SNAP":
      return { name: "sendSnap", text: "SNAP", after: upTo, ends: upTo } as const;
    default:
      return {
        name: "sendDiff",
        text: `DIFF after ${showZxid(plan.after)}`,
        after: plan.after,
        ends: upTo,
      } as const;
  }
}
