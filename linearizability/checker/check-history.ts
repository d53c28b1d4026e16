/**
 * Judges a history in memory with two independent algorithms: the witness (A) and the search (B).
 * They share no code, so that an error in one is revealed by the other.
 */
import type { History } from "../history/history.ts";
import { Op, Outcome } from "../history/operations.ts";
import { isDocumented } from "./promises.ts";
import { undivided } from "./search/partitions.ts";
import { BUDGETS, checkBySearch, type SearchVerdict } from "./search/search.ts";
import { type Doubt, isRecordBroken, type Violation } from "./violation.ts";
import { STALE } from "./witness/real-time.ts";
import { checkByWitness, type WitnessOptions, type WitnessVerdict } from "./witness/witness.ts";

/** So many operations are searched all together even if they have zxids. */
const SMALL = 200;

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

/** Does not check floors and vacuity; see `figures.ts`. */
export function checkHistory(history: History, options: CheckOptions): Verdict {
  const { logs, budgets = BUDGETS, progress = () => {} } = options;
  const only = hasZxids(history) ? options.only : "search";
  const started = performance.now();
  const witness = only === "search" ? null : checkByWitness(history, options);
  const witnessed = performance.now();
  if (witness !== null) {
    progress(`the witness is done after ${((witnessed - started) / 1000).toFixed(1)} s`);
  }
  // A violation is certain already, so the search gets no time for difficult partitions.
  const rounds = witness?.violations.some(isDocumented) ? budgets.slice(0, 1) : budgets;
  let search = only === "witness" ? null : checkBySearch(history, rounds, progress);
  // Zxids tie the orders of the znodes together, but without logs not those that a lost answer or
  // an expiry has touched.
  const isSmall =
    logs === null && history.operations.count <= SMALL && witness?.violations.length === 0;
  if (search?.result === "valid" && (witness === null || isSmall)) {
    const whole = checkBySearch(history, rounds.slice(0, isSmall ? 1 : 2), progress, [
      undivided(history),
    ]);
    const summary =
      "Each znode alone has a legal order. " +
      "Without zxids, none was found for all together: try a shorter history.";
    if (whole.result === "invalid") {
      search = whole;
    } else if (witness === null) {
      search = {
        ...search,
        skipped: whole.skipped,
        doubts: whole.doubts.map((it) => ({ ...it, summary })),
      };
    }
  }
  const searched = performance.now();
  // Only the witness can tell whether the leader of a stale sync had been replaced.
  const knowsSync = witness?.violations.some(({ anomaly }) => anomaly.startsWith(STALE));
  const ofSearch = (search?.violations ?? []).filter(
    ({ property, ops }) =>
      !(knowsSync && property === "C8 sync") &&
      !witness?.violations.some((it) => isDocumented(it) && it.ops[0] === ops[0]),
  );
  const violations = [...(witness?.violations ?? []), ...ofSearch];
  const doubts = [...(witness?.doubts ?? []), ...(search?.doubts ?? [])];
  for (const why of witness === null ? search!.skipped.slice(0, 3) : []) {
    doubts.push({
      reason: "not judged",
      summary: `Without zxids, some znodes cannot be judged: ${why}.`,
    });
  }
  // Without complete logs, the witness cannot decide some cases and leaves them to the search.
  const disagree =
    logs !== null &&
    witness?.log?.gaps.length === 0 &&
    witness?.violations.length === 0 &&
    search?.result === "invalid";
  if (disagree) {
    const summary =
      "The search finds no order where the witness has one: one of the checkers is wrong.";
    doubts.push({ reason: "disagreement", summary });
  }
  return {
    verdict: disagree ? "unknown" : resultOf(violations, doubts),
    violations,
    doubts,
    remarks: [...(logs ?? []).flatMap(({ damage }) => damage), ...(witness?.log?.bridges ?? [])],
    witness,
    search,
    took: { witness: witnessed - started, search: searched - witnessed },
  };
}

/** Most client libraries do not show the zxid of an answer. */
function hasZxids({ operations: { count, outcome, zxid, op } }: History): boolean {
  // A read of an empty tree has the zxid 0, and so may the close of a session.
  for (let i = 0; i < count; i++) {
    if (outcome[i] === Outcome.ok && zxid[i]! < (op[i]! < Op.closeSession ? 1 : 0)) return false;
  }
  return true;
}

/** A violation counts whatever the doubts, unless the record of the run is incomplete. */
export function resultOf(violations: readonly Violation[], doubts: readonly Doubt[]): Result {
  if (doubts.some(isRecordBroken)) return "unknown";
  if (violations.length > 0) return "violation";
  return doubts.length > 0 ? "unknown" : "valid";
}
