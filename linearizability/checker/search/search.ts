/**
 * The search, one of the checker's two algorithms (B): looks for any legal order of the operations.
 * As an independent second opinion, it uses no zxids and shares no code with the witness, which
 * replays in zxid order.
 *
 * The history is divided into partitions (groups of znodes that can be judged alone), and Wing,
 * Gong and Lowe's search is applied to each. The partitions take turns with growing budgets, so
 * that a difficult one does not delay the others.
 */
import type { History } from "../../history/history.ts";
import { isRead } from "../../history/operations.ts";
import { describeOp } from "../describe.ts";
import type { Doubt, Violation } from "../violation.ts";
import { problemOf, syncsBefore } from "./entries.ts";
import { partition } from "./partitions.ts";
import type { Problem } from "./problem.ts";
import { sessionEnds } from "./session-ends.ts";
import { Search } from "./wgl.ts";
import { ZnodeModel } from "./znode-model.ts";

/**
 * Maximum number of states per partition in each round. After the last round, the result is
 * "unknown".
 */
export const BUDGETS: readonly number[] = [20_000, 200_000, 2_000_000, 8_000_000];

export interface SearchVerdict {
  readonly result: "valid" | "invalid" | "unknown";
  readonly violations: readonly Violation[];
  readonly doubts: readonly Doubt[];

  /** The numbers of partitions and operations that were searched. */
  readonly partitions: number;
  readonly operations: number;

  /** For each partition that the search cannot judge, the reason. */
  readonly skipped: readonly string[];

  /**
   * For an invalid partition: the longest valid order (indices of operations; -1 is the end of a
   * session), and the operation that cannot follow it.
   */
  readonly stuck: Stuck | null;
}

interface Stuck {
  readonly partition: string;
  readonly order: readonly number[];
  readonly op: number;
  /** All operations of the partition. */
  readonly ops: readonly number[];
}

/** Judges a history by searching each of `parts` for a legal order. */
export function checkBySearch(
  history: History,
  budgets: readonly number[] = BUDGETS,
  progress: (text: string) => void = () => {},
  parts = partition(history),
): SearchVerdict {
  const syncs = syncsBefore(history);
  const ends = sessionEnds(history);
  const run = () =>
    new PartitionedSearch(
      history,
      parts.map((part) => problemOf(history, part, syncs, ends)),
      budgets,
      progress,
    ).run();

  const verdict = run();
  if (verdict.result !== "invalid" || syncs.every((at) => at < 0)) return verdict;

  // The search is repeated without the constraints of syncs. If it then finds an order, the
  // violation is a stale read after a sync; otherwise the second result shows what else is wrong.
  syncs.fill(-1);
  const unsynced = run();
  if (unsynced.result === "invalid") return unsynced;

  const ofSync = { property: "C8 sync", anomaly: "stale value after sync" } as const;
  return {
    ...verdict,
    doubts: unsynced.doubts,
    violations: verdict.violations.map((violation) => ({ ...violation, ...ofSync })),
  };
}

interface Candidate extends Resumable {
  readonly problem: Problem;
}

interface Resumable {
  readonly search: Search;
  /** Creates the same search with a limit on consecutive optional (unanswered) operations. */
  readonly withLimit?: (maxOptionalInRow: number) => Search;
}

/** The limit on consecutive optional operations in each round. Only the full search tries more. */
const OPTIONAL_IN_ROW_LIMITS = [2, 4, 6];

/**
 * Runs searches in turns until each has a result or the last budget is used. Stops at the first
 * invalid partition. If the full search does not finish, a search with few optional operations may
 * find an order much faster.
 */
export function searchInTurns<T extends Resumable>(
  candidates: readonly T[],
  budgets: readonly number[],
  progress: (text: string) => void = () => {},
): { readonly invalid: T | null; readonly open: readonly T[] } {
  let open = candidates;
  for (const [round, budget] of budgets.entries()) {
    const next: T[] = [];
    for (const candidate of open) {
      const result = candidate.search.run(budget);
      if (result === "invalid") return { invalid: candidate, open: [] };
      if (result !== "open") continue;

      const limit = OPTIONAL_IN_ROW_LIMITS[round];
      if (limit === undefined || candidate.withLimit?.(limit).run(budget) !== "valid") {
        next.push(candidate);
      }
    }

    open = next;
    if (open.length > 0) {
      progress(
        `${open.length} of ${candidates.length} searches have no answer after ${budget} states`,
      );
    }
  }
  return { invalid: null, open };
}

/** Searches the partitions of one history, and turns the result into a verdict. */
class PartitionedSearch {
  readonly #history: History;
  readonly #problems: readonly Problem[];
  readonly #budgets: readonly number[];
  readonly #progress: (text: string) => void;

  constructor(
    history: History,
    problems: readonly Problem[],
    budgets: readonly number[],
    progress: (text: string) => void,
  ) {
    this.#history = history;
    this.#problems = problems;
    this.#budgets = budgets;
    this.#progress = progress;
  }

  run(): SearchVerdict {
    const { operations } = this.#history;
    const judged = this.#problems.filter(
      ({ skipReason, entries }) => skipReason === null && entries.length > 0,
    );

    const candidates = judged.map((problem): Candidate => {
      const withLimit = (maxOptionalInRow?: number): Search => {
        return new Search(problem.entries, new ZnodeModel(operations, problem), maxOptionalInRow);
      };
      const lost = problem.entries.some(({ optional }) => optional);
      return { problem, search: withLimit(), ...(lost ? { withLimit } : {}) };
    });

    const counts = {
      skipped: this.#problems.flatMap(({ skipReason }) => skipReason ?? []),
      partitions: judged.length,
      operations: judged.reduce((sum, { entries }) => sum + entries.length, 0),
    };

    const { invalid, open } = searchInTurns(candidates, this.#budgets, this.#progress);
    if (invalid !== null) {
      const stuck = stuckOf(invalid);
      return {
        result: "invalid",
        violations: [this.#violation(stuck)],
        doubts: [],
        stuck,
        ...counts,
      };
    }

    const doubts = open.map(({ problem, search }): Doubt => {
      return {
        reason: "search too long",
        summary: `${problem.name}: no answer after ${search.size} states.`,
      };
    });
    return {
      result: open.length > 0 ? "unknown" : "valid",
      violations: [],
      doubts,
      stuck: null,
      ...counts,
    };
  }

  #violation({ partition: name, op, order }: Stuck): Violation {
    const { operations } = this.#history;
    const what = op < 0 ? "a session's end" : describeOp(operations, op);
    const before = order.filter((i) => i >= 0).slice(-2);
    return {
      property:
        op >= 0 && isRead(operations.op[op]!) ? "C4 single system image" : "C1 linearizable writes",
      rule: "search",
      anomaly: "no legal order",
      summary:
        `${name}: no order of its operations explains all answers; ` +
        `after ${order.length} of them ${what} cannot be placed.`,
      ops: [...(op < 0 ? [] : [op]), ...before],
      line: op < 0 ? -1 : operations.completeLine[op]!,
      zxid: -1,
      path: name,
    };
  }
}

/** Describes where a failed search got furthest, in indices of operations instead of entries. */
function stuckOf({ problem, search }: Candidate): Stuck {
  const { entries, name } = problem;
  return {
    partition: name,
    order: search.order().map((index) => entries[index]!.op),
    op: search.stuckAt < 0 ? -1 : entries[search.stuckAt]!.op,
    ops: entries.map(({ op }) => op).filter((op) => op >= 0),
  };
}
