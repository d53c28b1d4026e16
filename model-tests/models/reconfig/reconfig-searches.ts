/**
 * The searches `reconfig/…`: sequences of changes of the configuration, each with a crash at any
 * point. `voters` is the first configuration, `fresh` are the servers with an empty disk, and each
 * of the `requests` is a client's write or the next configuration.
 */

import type { Search } from "../../model-checker/search.ts";
import { type ReconfigBounds, reconfigBoundsText, reconfigModel } from "./reconfig-model.ts";

const ONE_CRASH = {
  crashes: 1,
  breaks: 0,
  /** All servers have epoch 1 at the start, and the first leader establishes epoch 2. */
  epochs: 4,
  spareEpochs: 2,
  oracle: "best",
} as const;

/** A single server is joined by a second one, which then leaves again. */
const ONE_TO_TWO: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 2,
  serving: 2,
  membership: { voters: [1], fresh: [2], requests: [[1, 2], "write", [1]] },
};

/** A server moves to another machine and back, without a common server of two configurations. */
const THERE_AND_BACK: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 2,
  serving: 2,
  membership: { voters: [1], fresh: [2], requests: [[2], "write", [1]] },
};

/** A server moves to another machine, and a client writes. */
export const MOVED: ReconfigBounds = {
  ...THERE_AND_BACK,
  membership: { voters: [1], fresh: [2], requests: [[2], "write"] },
};

/** Two servers get a third one, and lose it again. */
const TWO_TO_THREE: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 3,
  serving: 3,
  membership: {
    voters: [1, 2],
    fresh: [3],
    requests: [
      [1, 2, 3],
      [1, 2],
    ],
  },
};

/** A leader removes itself. */
const WITHOUT_LEADER: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 3,
  serving: 3,
  membership: { voters: [1, 2, 3], fresh: [], requests: [[2, 3], "write"] },
};

/** One of two servers is replaced, and then the other one. */
const REPLACED: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 3,
  serving: 3,
  membership: {
    voters: [1, 2],
    fresh: [3],
    requests: [
      [2, 3],
      [1, 3],
    ],
  },
};

/**
 * The log of a former leader contains a change that nobody else has, while the others change the
 * configuration without it (Raft's bug of 2015).
 */
const TWO_CHANGES: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 3,
  serving: 0,
  membership: {
    voters: [1, 2, 3],
    fresh: [],
    ahead: { server: 1, change: [1] },
    requests: [[2, 3]],
  },
};

/**
 * Three servers are replaced by one, and only the log of a leader that has died contains the
 * change.
 */
const ALL_REPLACED: ReconfigBounds = {
  ...ONE_CRASH,
  servers: 4,
  serving: 0,
  epochs: 3,
  membership: { voters: [1, 2, 3], fresh: [], ahead: { server: 1, change: [4] }, requests: [] },
};

/** Goals that a search must reach, or its bounds are too small. */
const CHANGED = [
  "the configuration changes",
  "the new configuration elects",
  "an uncommitted configuration decides",
];

interface Options {
  readonly length?: Search["length"];
  /**
   * Whether to check that all servers can still learn the configuration (AllKnowTheConfiguration).
   */
  readonly liveness?: boolean;
  /** Whether states that differ only by the names of servers count as one. Not with `liveness`. */
  readonly symmetry?: boolean;
}

function search(
  name: string,
  bounds: ReconfigBounds,
  goals: readonly string[],
  options: Options = {},
): Search {
  const { length = "quick", liveness = true, symmetry = false } = options;
  const load = async () => reconfigModel({ bounds, goals, liveness });
  return { name: `reconfig/${name}`, bounds: reconfigBoundsText(bounds), length, symmetry, load };
}

/**
 * Liveness does not hold, because a server can be left out until the next election: it has promised
 * a later epoch to a candidate that was not established.
 */
const SAFETY: Options = { liveness: false };

export const RECONFIG_SEARCHES: readonly Search[] = [
  search("one to two", ONE_TO_TWO, [...CHANGED, "the configuration changes twice"]),
  // Without a crash, the second change must be made by the leader that has made the first one.
  search("no fault", { ...ONE_TO_TWO, crashes: 0 }, ["the configuration changes twice"]),
  search("there and back", THERE_AND_BACK, [
    ...CHANGED,
    "the configuration changes twice",
    "the leader is removed",
  ]),
  search("moved", MOVED, [...CHANGED, "the leader is removed"]),
  search("two to three", TWO_TO_THREE, [...CHANGED, "the configuration changes twice"]),
  search("without leader", WITHOUT_LEADER, [...CHANGED, "the leader is removed"]),
  search("replaced", REPLACED, [
    ...CHANGED,
    "the configuration changes twice",
    "the leader is removed",
  ]),
  search("two changes", TWO_CHANGES, [...CHANGED, "an uncommitted txn is truncated"], SAFETY),
  search(
    "all replaced",
    ALL_REPLACED,
    ["the configuration changes", "an uncommitted configuration decides"],
    {
      length: "long",
      liveness: false,
      symmetry: true,
    },
  ),
];
