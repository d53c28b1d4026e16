/**
 * The searches `zab-tla/…` of ZooKeeper's protocol specification. Their known numbers of states
 * verify the explorer.
 */

import type { Search } from "../../checker/search.ts";
import { ZAB_COUNTS } from "./zab-counts.ts";
import { boundsText, createModel } from "./zab-model.ts";
import { SPECIFIED } from "./zab-rules.ts";

export const ZAB_TLA_SEARCHES: readonly Search[] = ZAB_COUNTS.map(
  ({ bounds, epochs, text, symmetry, length, distinct, generated, depth }) => {
    const [servers, txns, timeouts, restarts] = bounds;
    const zabBounds = { servers, txns, timeouts, restarts, epochs };
    const rules = { ...SPECIFIED, restartNeedsTimeoutBudget: text === "apache" };

    const variant = [
      bounds.join(","),
      ...(text === "both" ? [] : [text]),
      ...(symmetry ? ["symmetry"] : []),
    ].join(" ");

    return {
      name: `zab-tla/${variant}`,
      bounds: boundsText(zabBounds),
      length,
      symmetry,
      load: async () => createModel({ bounds: zabBounds, rules }),
      expected: { distinct, generated, depth },
    };
  },
);
