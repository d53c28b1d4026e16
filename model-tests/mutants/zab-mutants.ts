/**
 * Known bugs of synchronization, recovery and broadcast (M01 to M20, M33 to M39) and some own ones, as variants of
 * production's charts and cores or of the model's disk and wiring, each with the invariant that detects it.
 */

import type { Mutant } from "../checker/check.ts";
import { BROADCAST_MUTANTS } from "./zab-broadcast-mutants.ts";
import { EPOCH_MUTANTS } from "./zab-epoch-mutants.ts";
import { asMutant, type ZabMutant } from "./zab-mutant.ts";
import { PLAN_MUTANTS } from "./zab-plan-mutants.ts";
import { RECOVERY_MUTANTS } from "./zab-recovery-mutants.ts";
import { SYNC_MUTANTS } from "./zab-sync-mutants.ts";
import { WIRING_MUTANTS } from "./zab-wiring-mutants.ts";

export const ZAB_CORE_MUTANTS: readonly ZabMutant[] = [
  ...SYNC_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...EPOCH_MUTANTS,
  ...BROADCAST_MUTANTS,
  ...WIRING_MUTANTS,
];

export const ZAB_PRODUCTION_MUTANTS: readonly Mutant[] = [...ZAB_CORE_MUTANTS.map(asMutant), ...PLAN_MUTANTS];
