/** Models of snapshots, of their replay, and of sync. */

import type { Check } from "../checker/search.ts";
import { COUNTER_BOUNDS, counterBoundsText, counterModel } from "./replay/counter-model.ts";
import { REPLAY_BOUNDS, replayBoundsText, replayModel } from "./replay/replay-model.ts";
import { SYNC_BOUNDS, syncBoundsText, syncModel } from "./sync/sync-model.ts";

export const CLIENT_CHECKS: readonly Check[] = [
  {
    name: "replay/MC9",
    bounds: replayBoundsText(REPLAY_BOUNDS),
    length: "quick",
    load: async () => replayModel({ bounds: REPLAY_BOUNDS }),
  },
  {
    name: "counter",
    bounds: counterBoundsText(COUNTER_BOUNDS),
    length: "quick",
    load: async () => counterModel(COUNTER_BOUNDS),
  },
  {
    name: "sync",
    bounds: syncBoundsText(SYNC_BOUNDS),
    length: "quick",
    load: async () => syncModel(SYNC_BOUNDS),
  },
];
