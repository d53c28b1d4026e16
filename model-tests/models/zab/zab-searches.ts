/**
 * The searches of Zab's discovery, synchronization and broadcast, with an oracle for elections.
 * Every write to disk is a separate step, crashes lose unsynced data, and links can break.
 *
 * - `zab/…` vary the numbers of txns, faults and epochs.
 * - `serving/…` begin with an ensemble that serves.
 * - `repair/…` let a server return with a damaged log, which it replaces by its leader's tree.
 * - `sync-plan/…` tries every choice between DIFF, TRUNC and SNAP (sync-table.ts).
 */

import {
  REPAIR_GOAL,
  REPAIR_INVARIANT,
  REPAIR_STEP_INVARIANT,
  ZAB_GOALS,
  ZAB_LIVENESS,
} from "../../../spec/invariants/zab.invariants.ts";
import type { Search } from "../../model-checker/search.ts";
import type { ZabProperties } from "./abstract.ts";
import type { ZabBounds } from "./layout.ts";
import { syncTable, TABLE_BOUNDS, tableBoundsText } from "./sync-table.ts";
import { ALL_PROPERTIES, boundsText, WHOLE_LOG, zabModel } from "./zab-model.ts";

/** The smallest bounds, from which the others are derived. */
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
const TWO_TXNS: ZabBounds = { ...ONE_CRASH, txns: 2 };

/** Txns that are no longer in memory are read from the log. */
const SHORT_COMMITTED_LOG: ZabBounds = { ...TWO_TXNS, committedLog: 1 };

/** Any server can be elected; discovery must notice that others have a more recent history. */
const ANY_LEADER: ZabBounds = { ...TWO_TXNS, oracle: "any" };

const TWO_CRASHES: ZabBounds = { ...ONE_CRASH, txns: 2, crashes: 2, epochs: 3 };
const CRASH_AND_BREAK: ZabBounds = { ...ONE_CRASH, txns: 2, breaks: 1 };
const THREE_EPOCHS: ZabBounds = { ...CRASH_AND_BREAK, epochs: 3 };
const ALL_FAULTS_ONE_TXN: ZabBounds = { ...ONE_CRASH, crashes: 2, breaks: 1, epochs: 3 };
export const ALL_FAULTS: ZabBounds = { ...ONE_CRASH, txns: 2, crashes: 2, breaks: 1, epochs: 3 };
const THREE_TXNS: ZabBounds = { ...ONE_CRASH, txns: 3, epochs: 3 };
const FIVE_SERVERS: ZabBounds = { ...ONE_CRASH, servers: 5 };

/** After any events, all servers can be synchronized again, given one more epoch. */
const LIVE_CRASH: ZabBounds = { ...ONE_CRASH, epochs: 3 };
const LIVE_BREAK: ZabBounds = { ...ONE_CRASH, crashes: 0, breaks: 1, epochs: 3 };

/** With a single txn, only Apache's learners get a TRUNC. */
const LIVE_TRUNC: ZabBounds = { ...LIVE_CRASH, serving: 2, apacheLearners: true };

const LIVENESS: ZabProperties = {
  always: [],
  neverStep: [],
  sometimes: [],
  reachable: ZAB_LIVENESS,
};

/** A leader sends a TRUNC only within an epoch of which it has a txn itself, and else a SNAP. */
const NEED_TWO_TXNS = ["two epochs commit", "an uncommitted txn is truncated"];
const NEW_ENSEMBLE_MISSES = [...NEED_TWO_TXNS, "a deposed leader has not noticed it yet"];

/** `beyond`: goals that are not reachable within these bounds. */
function search(
  name: string,
  length: Search["length"],
  bounds: ZabBounds,
  beyond: readonly string[] = [],
): Search {
  const properties = {
    ...ALL_PROPERTIES,
    sometimes: ZAB_GOALS.filter((goal) => !beyond.includes(goal.name)),
  };
  const load = async () => zabModel({ bounds, properties, refines: true });
  return { name, bounds: boundsText(bounds), length, symmetry: true, load };
}

/** While two servers serve, a link breaks and one server returns with a damaged log. */
const DAMAGE: ZabBounds = {
  ...ONE_CRASH,
  serving: 2,
  crashes: 0,
  breaks: 1,
  wipes: 1,
  repairs: true,
};

/** A server returns empty with the default settings, and any server crashes. */
const EMPTIED: Partial<ZabBounds> = { history: 1, epochs: 3, wipes: 1, seemsNew: true };

const REPAIR_PROPERTIES: ZabProperties = {
  always: [...ALL_PROPERTIES.always.filter(({ id }) => id !== "I4"), REPAIR_INVARIANT],
  neverStep: [REPAIR_STEP_INVARIANT],
  sometimes: [REPAIR_GOAL],
};

function repairSearch(
  name: string,
  length: Search["length"],
  bounds: ZabBounds,
  properties = REPAIR_PROPERTIES,
): Search {
  return {
    ...search(name, length, bounds),
    load: async () => zabModel({ bounds, properties, refines: true }),
  };
}

/**
 * A search that begins while servers serve, by default two, so that a bug in a later phase shows
 * after few steps. These searches exist for the check `mutants`, whose mutants take the
 * place of goals. They end at `maxDepth`, which is beyond the counterexamples of those mutants.
 */
function servingSearch(
  name: string,
  bounds: Partial<ZabBounds>,
  maxDepth: number,
  { refines = false } = {},
): Search {
  const all = { ...ONE_CRASH, serving: 2, ...bounds };

  // An emptied disk loses its txns and its epochs, which the invariants I4 and I5 forbid.
  const applies = ({ id }: { readonly id: string }) =>
    all.wipes === 0 || !["I4", "I5"].includes(id);
  const properties = {
    always: ALL_PROPERTIES.always.filter(applies),
    neverStep: ALL_PROPERTIES.neverStep.filter(applies),
    sometimes: [],
  };

  const load = async () => zabModel({ bounds: all, properties, refines });
  return { ...search(`serving/${name}`, "quick", all), load, maxDepth };
}

export const ZAB_SEARCHES: readonly Search[] = [
  search("zab/short committedLog", "quick", SHORT_COMMITTED_LOG),
  search("zab/any leader", "quick", ANY_LEADER),
  search("zab/crash and break", "quick", CRASH_AND_BREAK),
  search("zab/new ensemble", "quick", { ...ONE_CRASH, seemsNew: true }, NEW_ENSEMBLE_MISSES),
  search("zab/two crashes", "long", TWO_CRASHES),
  search("zab/three epochs", "long", THREE_EPOCHS),
  search("zab/all faults, one txn", "long", ALL_FAULTS_ONE_TXN, NEED_TWO_TXNS),
  search("zab/all faults", "long", ALL_FAULTS),
  search("zab/three txns", "quick", THREE_TXNS),
  {
    ...search("zab/liveness, crash", "quick", LIVE_CRASH),
    load: async () => zabModel({ bounds: LIVE_CRASH, properties: LIVENESS }),
  },
  {
    ...search("zab/liveness, break", "quick", LIVE_BREAK),
    load: async () => zabModel({ bounds: LIVE_BREAK, properties: LIVENESS }),
  },
  {
    ...search("zab/liveness, truncation", "quick", LIVE_TRUNC),
    load: async () => zabModel({ bounds: LIVE_TRUNC, properties: LIVENESS }),
  },
  repairSearch("repair/break", "quick", DAMAGE),
  repairSearch("repair/crash", "quick", { ...DAMAGE, crashes: 1, breaks: 0 }),
  repairSearch("repair/any leader", "long", { ...DAMAGE, oracle: "any" }),
  repairSearch("repair/two damages", "quick", { ...DAMAGE, breaks: 0, wipes: 2 }),
  repairSearch("repair/liveness", "quick", { ...DAMAGE, breaks: 0, epochs: 3 }, LIVENESS),
  repairSearch("repair/crash and break", "long", { ...DAMAGE, crashes: 1 }),
  {
    name: "sync-plan/all histories",
    bounds: tableBoundsText(TABLE_BOUNDS),
    length: "quick",
    load: async () => syncTable(),
  },
  servingSearch("crash", {}, 20),
  servingSearch("two txns", { txns: 2 }, 25),
  servingSearch("no fault", { txns: 3, crashes: 0, epochs: 1 }, 32),
  servingSearch("earlier txn", { history: 1, epochs: 3, apacheLearners: true }, 26),
  servingSearch("any leader", { oracle: "any" }, 23),
  servingSearch("break", { txns: 0, breaks: 1, epochs: 3 }, 12),
  servingSearch("all, two faults", { serving: 3, history: 1, breaks: 1, epochs: 4 }, 25),
  // A lost disk is outside Zab: a deeper search finds a lost txn (docs/reference/searches.md).
  servingSearch("lost disk", { crashes: 0, breaks: 1, wipes: 1 }, 14),
  servingSearch("emptied server", EMPTIED, 60),
  servingSearch("emptied server, refined", EMPTIED, 16, { refines: true }),
  search("zab/five servers", "long", FIVE_SERVERS, NEED_TWO_TXNS),
];
