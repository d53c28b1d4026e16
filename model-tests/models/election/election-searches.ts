/**
 * The searches `election/…`: production's fast leader election without the rest of Zab. The
 * searches in ../zab use an oracle in its place, and ../joined runs both together.
 */

import { ELECTION_GOALS } from "../../../spec/invariants/election.invariants.ts";
import type { Search } from "../../model-checker/search.ts";
import { type ElectionGoal, electionBoundsText, electionModel } from "./election-model.ts";
import type { ElectionBounds } from "./election-system.ts";

/** The histories that one server may start with, each as [currentEpoch, lastZxid]. */
type Choice = ElectionBounds["histories"][number];

/** Epoch and zxid, each 0 or 1. */
const ANY: Choice = [
  [0, 0],
  [0, 1],
  [1, 0],
  [1, 1],
];

/**
 * The same orders, for voters that have had a leader. One without an epoch names its leader to an
 * observer only in an established epoch, which a search without new epochs never reaches.
 */
const WITH_EPOCH: Choice = ANY.map(([epoch, zxid]) => [epoch + 1, zxid]);

/**
 * Different logs: the largest vote does not have the largest zxid, since the epoch counts first.
 */
export const MIXED: ElectionBounds["histories"] = [[[0, 0]], [[0, 1]], [[1, 0]]];

/** Three voters with any histories and no faults. The other bounds are derived from these. */
export const CALM: ElectionBounds = {
  voters: 3,
  observers: 0,
  asleep: 0,
  histories: [ANY, ANY, ANY],
  start: "together",
  crashes: 0,
  breaks: 0,
  epochs: 0,
  rounds: 2,
  spareRounds: 1,
  timersOutlastMessages: false,
};

/**
 * The other five orders of three histories differ only by the servers' names. `APART` has them all.
 */
const ONE_ORDER: ElectionBounds = { ...CALM, histories: MIXED };
const CRASH: ElectionBounds = { ...ONE_ORDER, crashes: 1, timersOutlastMessages: true };
const BREAK: ElectionBounds = { ...ONE_ORDER, breaks: 1, timersOutlastMessages: true };
const APART: ElectionBounds = { ...CALM, start: "apart", timersOutlastMessages: true };
const NEW_EPOCH: ElectionBounds = { ...CRASH, epochs: 1 };
const APART_NEW_EPOCH: ElectionBounds = { ...APART, histories: MIXED, epochs: 1 };
const OBSERVER: ElectionBounds = {
  ...CRASH,
  voters: 2,
  observers: 1,
  histories: [WITH_EPOCH, WITH_EPOCH, [[2, 1]]],
};

/** Only three of five servers are up, so all three must agree. */
const THREE_OF_FIVE: ElectionBounds = {
  ...CALM,
  voters: 5,
  asleep: 2,
  histories: [...MIXED, [[0, 0]], [[0, 0]]],
  timersOutlastMessages: true,
};
const CRASH_ANY_TIME: ElectionBounds = { ...ONE_ORDER, crashes: 1 };
const FIVE: ElectionBounds = {
  ...CALM,
  voters: 5,
  histories: [[[0, 0]], [[0, 1]], [[1, 0]], [[0, 0]], [[0, 1]]],
  timersOutlastMessages: true,
};

const { quorum, withoutOne, again, late, laterEpoch } = ELECTION_GOALS;

/** `goals` must each be reached in some state, which shows that the bounds are not too small. */
function search(
  name: string,
  bounds: ElectionBounds,
  goals: readonly ElectionGoal[],
  more: Partial<Search> = {},
): Search {
  const title = `election/${name}`;
  // Liveness needs the complete graph.
  const liveness = more.maxDepth === undefined;
  const load = async () => electionModel({ name: title, bounds, goals, liveness });
  return { name: title, bounds: electionBoundsText(bounds), length: "quick", load, ...more };
}

export const ELECTION_SEARCHES: readonly Search[] = [
  search("any timing", ONE_ORDER, [quorum, again, late]),
  search("crash", CRASH, [quorum, withoutOne, again, late]),
  search("break", BREAK, [quorum, again, late]),
  search("apart", APART, [quorum, withoutOne, again, late]),
  search("new epoch", NEW_EPOCH, [quorum, withoutOne, again, late, laterEpoch]),
  search("apart, new epoch", APART_NEW_EPOCH, [quorum, withoutOne, again, late]),
  search("observer", OBSERVER, [quorum, again, late]),
  search("three of five", THREE_OF_FIVE, [quorum, withoutOne, again]),
  search("crash, any timing", CRASH_ANY_TIME, [quorum, withoutOne, again, late], {
    length: "long",
  }),
  search("five", FIVE, [], { length: "long", maxDepth: 8 }),
];
