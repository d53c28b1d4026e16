/**
 * The mutants of the small models in models/client-searches.ts: known bugs of replay and of sync.
 * `killer` is the invariant that must detect a mutant, and `depth` the length of the shortest
 * counterexample.
 */

import type { Mutant } from "../checker/search.ts";
import { SYNC_BOUNDS, syncBoundsText, syncModel } from "../models/sync/sync-model.ts";
import { REPLAY_MUTANTS } from "./replay-mutants.ts";

export const DEPOSED_SYNC: Mutant = {
  name: "sync: the leader answers without asking a quorum",
  story: "ZOOKEEPER-1675: a deposed leader that does not know this yet answers from its old tree.",
  bounds: syncBoundsText(SYNC_BOUNDS),
  killer: "SyncSeesAcknowledgedWrites",
  depth: 5,
  load: async () => syncModel(SYNC_BOUNDS, false),
};

export const CLIENT_MUTANTS: readonly Mutant[] = [...REPLAY_MUTANTS, DEPOSED_SYNC];
