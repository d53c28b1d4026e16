/**
 * All mutants of the Zab model: known bugs of synchronization, recovery and broadcast, and some of
 * our own invention. Each replaces one of production's charts or classes, or the model's disk or
 * links, and names the invariant that must detect it (see zab-mutant.ts).
 */

import { LeaderRole } from "../../src/server/replication/leader/leader-role.ts";
import { LearnerRole } from "../../src/server/replication/learner/learner-role.ts";
import { Peer } from "../../src/server/replication/peer.ts";
import type { Mutant } from "../checker/search.ts";
import { BROADCAST_MUTANTS } from "./zab-broadcast-mutants.ts";
import { EPOCH_MUTANTS } from "./zab-epoch-mutants.ts";
import { asMutant, type ZabMutant } from "./zab-mutant.ts";
import { PLAN_MUTANTS } from "./zab-plan-mutants.ts";
import { RECOVERY_MUTANTS } from "./zab-recovery-mutants.ts";
import { REPAIR_MUTANTS } from "./zab-repair-mutants.ts";
import { SYNC_MUTANTS } from "./zab-sync-mutants.ts";

// Errors in the roles, which connect charts and cores (src/server/replication).

/** The learner treats a proposal as durable when it is passed to the log. */
class EarlyDurableRole extends LearnerRole {
  protected override hot(...[type, packet]: Parameters<LearnerRole["hot"]>): void {
    super.hot(type, packet);
    if (type === "PROPOSAL") this.broadcast?.appended(packet.zxid);
  }
}

/** The leader does not notify its broadcast core that a learner has left. */
class UnreportedLeaveRole extends LeaderRole {
  override left(...[handler, reason]: Parameters<LeaderRole["left"]>): void {
    const { broadcast } = this;
    this.broadcast = null;
    super.left(handler, reason);
    this.broadcast = broadcast;
  }
}

/** The leader's chart is told of its acceptedEpoch while the disk is still writing it. */
class EarlyEpochPeer extends Peer {
  protected override perform(effect: Parameters<Peer["perform"]>[0]): void {
    super.perform(effect);
    if (effect.type === "acceptedEpoch.write" && this.roles.leader !== null) {
      this.chart.send({ type: "ACCEPTED_EPOCH_WRITTEN", epoch: effect.epoch });
    }
  }
}

const WIRING_MUTANTS: readonly ZabMutant[] = [
  {
    name: "zab: a role acknowledges before the fsync",
    story: "The role's core is correct, but it is told of an fsync that has not happened.",
    parts: { LearnerRole: EarlyDurableRole },
    bounds: { serving: 2, txns: 2 },
    killer: "I6 DurableBeforeAck",
    depth: 3,
  },
  {
    name: "zab: a role counts the acks of a disconnected learner",
    story: "The role's core would drop these acks, but nobody tells it that the learner has left.",
    parts: { LeaderRole: UnreportedLeaveRole },
    bounds: { serving: 2 },
    killer: "I4 CommittedLogDurability",
    depth: 13,
  },
  {
    name: "zab: a role reports an epoch as stored too early",
    story:
      "The chart waits until acceptedEpoch is stored, " +
      "but it is told so while the disk is still writing.",
    parts: { Peer: EarlyEpochPeer },
    killer: "I5 EpochDiscipline",
    depth: 6,
  },
];

const ZAB_CORE_MUTANTS: readonly ZabMutant[] = [
  ...SYNC_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...REPAIR_MUTANTS,
  ...EPOCH_MUTANTS,
  ...BROADCAST_MUTANTS,
  ...WIRING_MUTANTS,
];

export const ZAB_PRODUCTION_MUTANTS: readonly Mutant[] = [
  ...ZAB_CORE_MUTANTS.map(asMutant),
  ...PLAN_MUTANTS,
];
