/**
 * MC1, MC2, MC3: Zab's discovery, synchronization and broadcast, with an oracle for elections.
 * Every write to disk is a separate step, crashes lose unsynced data, and links can break.
 */

import {
  REPAIR_GOAL,
  REPAIR_INVARIANT,
  REPAIR_STEP_INVARIANT,
  ZAB_GOALS,
  ZAB_LIVENESS,
} from "../../../spec/invariants/zab.invariants.ts";
import type { Check } from "../../checker/search.ts";
import type { ZabProperties } from "./abstract.ts";
import type { ZabBounds } from "./layout.ts";
import { PRODUCTION, type ZabParts } from "./server/member.ts";
import { ModelDisk } from "./server/model-disk.ts";
import { MC10, syncTable, tableBoundsText } from "./sync-table.ts";
import { ALL_PROPERTIES, boundsText, zabModel } from "./zab-model.ts";

/** Large enough to keep every txn in memory, so that learners get DIFF whenever possible. */
const WHOLE_LOG = 500;

export const ONE_CRASH: ZabBounds = {
  servers: 3,
  txns: 1,
  crashes: 1,
  breaks: 0,
  wipes: 0,
  epochs: 2,
  history: 0,
  serving: 0,
  committedLog: WHOLE_LOG,
  oracle: "best",
};

/**
 * Reaches every goal: TRUNC, DIFF and SNAP, a deposed leader, and a crash that loses unsynced txns.
 */
const MC1_CRASH: ZabBounds = { ...ONE_CRASH, txns: 2 };
/** Txns that are no longer in memory are read from the log. */
const MC1_WINDOW: ZabBounds = { ...MC1_CRASH, committedLog: 1 };
/** Any server can be elected; discovery must notice that others have a more recent history. */
const MC1_ANYBODY: ZabBounds = { ...MC1_CRASH, oracle: "any" };
const MC1_TWO_CRASHES: ZabBounds = { ...ONE_CRASH, txns: 2, crashes: 2, epochs: 3 };
export const MC1_SLICE: ZabBounds = { ...ONE_CRASH, txns: 2, breaks: 1 };
const MC1_EPOCHS: ZabBounds = { ...MC1_SLICE, epochs: 3 };
const MC1_ONE_TXN: ZabBounds = { ...ONE_CRASH, crashes: 2, breaks: 1, epochs: 3 };
export const MC1: ZabBounds = { ...ONE_CRASH, txns: 2, crashes: 2, breaks: 1, epochs: 3 };
export const MC2: ZabBounds = { ...ONE_CRASH, txns: 3, epochs: 3 };
const MC3: ZabBounds = { ...ONE_CRASH, servers: 5 };

/** After any events, all servers can be synchronized again, given one more epoch. */
export const LIVE_CRASH: ZabBounds = { ...ONE_CRASH, epochs: 3 };
const LIVE_BREAK: ZabBounds = { ...ONE_CRASH, crashes: 0, breaks: 1, epochs: 3 };
export const LIVENESS: ZabProperties = {
  always: [],
  neverStep: [],
  sometimes: [],
  reachable: ZAB_LIVENESS,
};

const TWO_EPOCHS_COMMIT = "two epochs commit";

/** `beyond`: goals that are not reachable within these bounds. */
function check(
  name: string,
  length: Check["length"],
  bounds: ZabBounds,
  beyond: readonly string[] = [],
): Check {
  const properties = {
    ...ALL_PROPERTIES,
    sometimes: ZAB_GOALS.filter((goal) => !beyond.includes(goal.name)),
  };
  const load = async () => zabModel({ bounds, properties, refines: true });
  return { name, bounds: boundsText(bounds), length, symmetry: true, load };
}

/**
 * With db.autocreate, the default, only the repair's own rules keep an emptied directory from
 * counting as a history.
 */
export class AutoCreatingDisk extends ModelDisk {
  static override readonly autoCreate = true;
}

export const DAMAGE: ZabBounds = {
  ...ONE_CRASH,
  serving: 2,
  crashes: 0,
  breaks: 1,
  wipes: 1,
  repairs: true,
};

export const REPAIR_PROPERTIES: ZabProperties = {
  always: [...ALL_PROPERTIES.always.filter(({ id }) => id !== "I4"), REPAIR_INVARIANT],
  neverStep: [REPAIR_STEP_INVARIANT],
  sometimes: [REPAIR_GOAL],
};

function repairCheck(
  name: string,
  length: Check["length"],
  bounds: ZabBounds,
  properties = REPAIR_PROPERTIES,
): Check {
  const parts: ZabParts = { ...PRODUCTION, Disk: AutoCreatingDisk };
  return {
    ...check(name, length, bounds),
    load: async () => zabModel({ bounds, parts, properties, refines: true }),
  };
}

export const ZAB_CHECKS: readonly Check[] = [
  check("mc1/window", "quick", MC1_WINDOW),
  check("mc1/anybody", "quick", MC1_ANYBODY),
  check("mc1/slice", "quick", MC1_SLICE),
  check("mc1/two crashes", "long", MC1_TWO_CRASHES),
  check("mc1/three epochs", "long", MC1_EPOCHS),
  check("mc1/one txn", "long", MC1_ONE_TXN, [TWO_EPOCHS_COMMIT]),
  check("mc1/whole", "long", MC1),
  check("mc2", "quick", MC2),
  {
    ...check("mc1/live crash", "quick", LIVE_CRASH),
    load: async () => zabModel({ bounds: LIVE_CRASH, properties: LIVENESS }),
  },
  {
    ...check("mc1/live break", "quick", LIVE_BREAK),
    load: async () => zabModel({ bounds: LIVE_BREAK, properties: LIVENESS }),
  },
  repairCheck("repair/break", "quick", DAMAGE),
  repairCheck("repair/crash", "quick", { ...DAMAGE, crashes: 1, breaks: 0 }),
  repairCheck("repair/anybody", "long", { ...DAMAGE, oracle: "any" }),
  repairCheck("repair/two damages", "quick", { ...DAMAGE, breaks: 0, wipes: 2 }),
  repairCheck("repair/live", "quick", { ...DAMAGE, breaks: 0, epochs: 3 }, LIVENESS),
  repairCheck("repair/crash and break", "long", { ...DAMAGE, crashes: 1 }),
  { name: "mc10", bounds: tableBoundsText(MC10), length: "quick", load: async () => syncTable() },
  check("mc3", "long", MC3, [TWO_EPOCHS_COMMIT]),
];
