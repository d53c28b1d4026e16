/**
 * The searches of three small models whose bugs a client would see: the replay of the log over a
 * snapshot that was taken while txns were applied, the overflow of a zxid's counter, and a sync at
 * a leader that has been deposed.
 */

import type { Search } from "../checker/search.ts";
import { COUNTER_BOUNDS, counterBoundsText, counterModel } from "./replay/counter-model.ts";
import { REPLAY_BOUNDS, replayBoundsText, replayModel } from "./replay/replay-model.ts";
import { SYNC_BOUNDS, syncBoundsText, syncModel } from "./sync/sync-model.ts";

export const CLIENT_SEARCHES: readonly Search[] = [
  {
    name: "replay/fuzzy snapshots",
    bounds: replayBoundsText(REPLAY_BOUNDS),
    length: "quick",
    load: async () => replayModel({ bounds: REPLAY_BOUNDS }),
  },
  {
    name: "counter/overflow",
    bounds: counterBoundsText(COUNTER_BOUNDS),
    length: "quick",
    load: async () => counterModel(COUNTER_BOUNDS),
  },
  {
    name: "sync/deposed leader",
    bounds: syncBoundsText(SYNC_BOUNDS),
    length: "quick",
    load: async () => syncModel(SYNC_BOUNDS),
  },
];
