/**
 * The searches `joined/…`, for properties that need both elections and Zab: the elected leader
 * starts to serve, old votes do no harm, and a server that joins late or loses its leader finds the
 * ensemble.
 */

import type { Search } from "../../model-checker/search.ts";
import { ONE_CRASH } from "../zab/zab-searches.ts";
import { type JoinedBounds, joinedBoundsText, joinedModel } from "./joined-model.ts";

/** All servers start at the same time and elect a leader. */
const START: JoinedBounds = {
  ...ONE_CRASH,
  txns: 0,
  crashes: 0,
  /** The number of rounds limits the number of epochs. */
  epochs: 63,
  rounds: 3,
  spareRounds: 1,
  late: [],
  prompt: false,
};

/** Writes start while servers are still joining. */
const START_WRITING: JoinedBounds = { ...START, txns: 1, rounds: 2 };

/** One server starts at any time; it either joins or takes part in the election. */
const LATE: JoinedBounds = { ...START, late: [1], rounds: 2 };

/** The late server would win among equal ones, but follows another. */
const LATE_WINNER: JoinedBounds = { ...START, late: [3], rounds: 2 };

/** A serving ensemble loses any of its servers, including unsynced data. */
const CRASH: JoinedBounds = { ...START, serving: 3, txns: 1, crashes: 1, rounds: 2 };

/** One more round, with less freedom for messages. */
const CRASH_AGAIN: JoinedBounds = { ...CRASH, rounds: 3, prompt: true };

/** Two servers serve when their link breaks; the third one starts at any time. */
const BREAK: JoinedBounds = { ...CRASH, serving: 2, late: [1], crashes: 0, breaks: 1 };

/**
 * Crashes during the first election or before the first leader serves. With all orders of messages,
 * this search had not ended after 117 million states.
 */
const START_CRASH: JoinedBounds = { ...START, txns: 1, crashes: 1, rounds: 2, prompt: true };

/** Crashes and broken links together. */
const BOTH: JoinedBounds = { ...CRASH, breaks: 1, prompt: true };

/** The same, with all orders of messages. */
const BOTH_ANY_TIMING: JoinedBounds = { ...CRASH, breaks: 1 };

/** Txns of two epochs. */
const TWO_TXNS: JoinedBounds = { ...CRASH, txns: 2, prompt: true };

// Names of goals. A search must reach each of its goals, or its bounds are too small.
const SERVED = ["all servers serve", "QuorumFollows"];
const ELECTED = [...SERVED, "ElectedAgain", "JoinsLate"];
const RECOVERED = [...ELECTED, "a txn commits", "QuorumWithoutOne", "ElectedInLaterEpoch"];

function search(
  name: string,
  bounds: JoinedBounds,
  goals: readonly string[],
  length: Search["length"] = "quick",
): Search {
  const liveness = length === "quick";
  const load = async () => joinedModel({ bounds, goals, liveness });
  return { name: `joined/${name}`, bounds: joinedBoundsText(bounds), length, load };
}

export const JOINED_SEARCHES: readonly Search[] = [
  search("start", START, ELECTED),
  search("start, writing", START_WRITING, [...SERVED, "ElectedAgain", "a txn commits"]),
  search("late", LATE, [...SERVED, "ElectedAgain", "QuorumWithoutOne"]),
  search("late winner", LATE_WINNER, [...SERVED, "ElectedAgain", "QuorumWithoutOne"]),
  search("crash", CRASH, RECOVERED),
  search("crash, 3 rounds", CRASH_AGAIN, RECOVERED),
  search("break", BREAK, [...RECOVERED, "a deposed leader has not noticed it yet"]),
  search("two txns", TWO_TXNS, [...RECOVERED, "two epochs commit"], "long"),
  search("start, crash", START_CRASH, RECOVERED, "long"),
  search("crash and break", BOTH, RECOVERED, "long"),
  search("crash and break, any timing", BOTH_ANY_TIMING, RECOVERED, "long"),
];
