/**
 * Decides whether a correct ZooKeeper service could have produced a history. Two independent
 * algorithms judge it:
 *
 * - The witness (`witness/`) takes the zxids in the answers as the order of the operations, and
 *   replays the operations in that order.
 * - The search (`search/`) ignores zxids, and searches for any legal order.
 *
 * They share no code, so that an error in one is revealed by the other. The search works on
 * partitions: groups of znodes whose operations can be ordered without regard to the others.
 */
import type { History } from "../history/history.ts";
import { Op, Outcome } from "../history/operations.ts";
import { isDocumented } from "./promises.ts";
import { undivided } from "./search/partitions.ts";
import { BUDGETS, checkBySearch, type SearchVerdict } from "./search/search.ts";
import { type Doubt, isRecordBroken, type Violation } from "./violation.ts";
import { STALE_READ } from "./witness/real-time.ts";
import { checkByWitness, type WitnessOptions, type WitnessVerdict } from "./witness/witness.ts";

/** Up to this many operations, all znodes are also searched together, even if there are zxids. */
const MAX_SMALL_HISTORY_OPERATIONS = 200;

/** At most this many partitions that the search skipped are reported. */
const MAX_REPORTED_SKIPS = 3;

/** "unknown": nothing wrong was found, but the evidence is not sufficient. */
export type Result = "valid" | "violation" | "unknown";

export interface CheckOptions extends WitnessOptions {
  /** Runs only one of the algorithms. If answers have no zxids, that is always the search. */
  readonly only?: "witness" | "search" | undefined;

  /** Maximum number of states per partition in each round of the search. */
  readonly budgets?: readonly number[];

  /** Reports progress, since large histories take minutes. */
  readonly progress?: (text: string) => void;
}

export interface Verdict {
  readonly verdict: Result;

  /**
   * Violations found by both algorithms, the witness's first; limited to the first few per anomaly.
   */
  readonly violations: readonly Violation[];

  /** Why the history is not sufficient evidence. A violation counts all the same. */
  readonly doubts: readonly Doubt[];

  /**
   * Sentences about problems with the evidence, such as a log that could not be read completely.
   */
  readonly remarks: readonly string[];

  /** null if only the other algorithm was requested. */
  readonly witness: WitnessVerdict | null;
  readonly search: SearchVerdict | null;

  /** Duration of each algorithm in ms. */
  readonly took: { readonly witness: number; readonly search: number };
}

/** Judges a history. Whether enough happened in it to prove anything is checked in `figures.ts`. */
export function checkHistory(history: History, options: CheckOptions): Verdict {
  const { logs, budgets = BUDGETS, progress = () => {} } = options;
  const only = hasZxids(history) ? options.only : "search";

  const startedAt = performance.now();
  const witness = only === "search" ? null : checkByWitness(history, options);
  const witnessDoneAt = performance.now();
  if (witness !== null) {
    progress(`the witness is done after ${((witnessDoneAt - startedAt) / 1000).toFixed(1)} s`);
  }

  // If a violation is certain already, the search gets no time for difficult partitions.
  const rounds = witness?.violations.some(isDocumented) ? budgets.slice(0, 1) : budgets;
  let search = only === "witness" ? null : checkBySearch(history, rounds, progress);

  // Each partition may have a legal order although the whole history has none. Zxids tie the
  // partitions together, but without logs they do not cover znodes that a lost answer or an expiry
  // has touched. So all znodes are searched together if there are no zxids, or if that is cheap.
  const isSmall =
    logs === null &&
    history.operations.count <= MAX_SMALL_HISTORY_OPERATIONS &&
    witness?.violations.length === 0;
  if (search?.result === "valid" && (witness === null || isSmall)) {
    const wholeBudgets = rounds.slice(0, isSmall ? 1 : 2);
    const whole = checkBySearch(history, wholeBudgets, progress, [undivided(history)]);
    if (whole.result === "invalid") {
      search = whole;
    } else if (witness === null) {
      const summary =
        "Each znode alone has a legal order. " +
        "Without zxids, none was found for all together: try a shorter history.";
      search = {
        ...search,
        skipped: whole.skipped,
        doubts: whole.doubts.map((doubt) => ({ ...doubt, summary })),
      };
    }
  }
  const searchDoneAt = performance.now();

  const violations = mergeViolations(witness?.violations ?? [], search?.violations ?? []);
  const doubts = [...(witness?.doubts ?? []), ...(search?.doubts ?? [])];

  // The search leaves some partitions to the witness. Without a witness, nobody has judged them.
  if (witness === null) {
    for (const why of search!.skipped.slice(0, MAX_REPORTED_SKIPS)) {
      doubts.push({
        reason: "not judged",
        summary: `Without zxids, some znodes cannot be judged: ${why}.`,
      });
    }
  }

  // With complete logs the witness decides every case, so the search must not find more.
  const checkersDisagree =
    logs !== null &&
    witness?.log?.gaps.length === 0 &&
    witness?.violations.length === 0 &&
    search?.result === "invalid";
  if (checkersDisagree) {
    const summary =
      "The search finds no order where the witness has one: one of the checkers is wrong.";
    doubts.push({ reason: "disagreement", summary });
  }

  return {
    verdict: checkersDisagree ? "unknown" : resultOf(violations, doubts),
    violations,
    doubts,
    remarks: [...(logs ?? []).flatMap(({ damage }) => damage), ...(witness?.log?.bridges ?? [])],
    witness,
    search,
    took: { witness: witnessDoneAt - startedAt, search: searchDoneAt - witnessDoneAt },
  };
}

/** Lists the witness's violations, and those of the search that the witness has not reported. */
function mergeViolations(
  ofWitness: readonly Violation[],
  ofSearch: readonly Violation[],
): Violation[] {
  // The witness's report of a stale sync is preferred, because only the witness can tell whether
  // the leader had been replaced.
  const hasStaleSync = ofWitness.some(({ anomaly }) => anomaly.startsWith(STALE_READ));
  const isDuplicate = ({ property, ops }: Violation): boolean =>
    (hasStaleSync && property === "C8 sync") ||
    ofWitness.some((known) => isDocumented(known) && known.ops[0] === ops[0]);

  return [...ofWitness, ...ofSearch.filter((violation) => !isDuplicate(violation))];
}

/** Whether every successful answer has a zxid. Most client libraries do not expose it. */
function hasZxids({ operations: { count, outcome, zxid, op } }: History): boolean {
  for (let i = 0; i < count; i++) {
    // A read of an empty tree has the zxid 0, and so may the close of a session.
    const minZxid = op[i]! < Op.closeSession ? 1 : 0;
    if (outcome[i] === Outcome.ok && zxid[i]! < minZxid) return false;
  }
  return true;
}

/** A violation counts whatever the doubts, unless the record of the run is incomplete. */
export function resultOf(violations: readonly Violation[], doubts: readonly Doubt[]): Result {
  if (doubts.some(isRecordBroken)) return "unknown";
  if (violations.length > 0) return "violation";
  return doubts.length > 0 ? "unknown" : "valid";
}
