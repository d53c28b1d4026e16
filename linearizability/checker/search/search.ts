/**
 * The search, one of the checker's two algorithms (B): looks for any legal order of the operations.
 * As an independent second opinion, it trusts no zxid and shares no code with the zxid check, which
 * executes in zxid order.
 *
 * The history is divided into partitions (groups of znodes that can be judged alone), and Wing,
 * Gong and Lowe's search is applied to each. The partitions take turns with growing budgets, so
 * that a difficult one does not delay the others. Their orders are then merged into one for the
 * whole history (merge.ts). Partitions whose orders do not fit together are joined and searched
 * again. So "valid" means that one order explains all answers, however long the history is, and
 * "invalid" is found on as few znodes as possible.
 */
import type { History } from "../../history/history.ts";
import { counted } from "../findings/describe.ts";
import { isQuotaUsage } from "./beyond-the-model.ts";
import { changedByKeeper } from "./changed-by-keeper.ts";
import { ALL_RULES, Constraints, type Rules } from "./constraints.ts";
import { isBuiltIn, problemOf } from "./entries.ts";
import { Merger, type Solution } from "./merge.ts";
import { joined, type Partition, parentOf, partition } from "./partitions.ts";
import type { Problem } from "./problem.ts";
import { readOfUnwritten } from "./unwritten.ts";
import { Search } from "./wgl.ts";
import { ZnodeModel } from "./znode-model.ts";
import { respectsTime, ZxidHints } from "./zxid-hints.ts";

/**
 * Maximum number of states per partition in each round. After the last round, the result is
 * "unknown".
 */
export const BUDGETS: readonly number[] = [20_000, 200_000, 2_000_000, 8_000_000];

/** The searches that wait for their next round keep at most this many states together. */
const MAX_KEPT_STATES = 4_000_000;

/** After this many merges have failed, all partitions are joined. */
const MAX_MERGES = 12;

/** Joined partitions get this many rounds, and more until they have this many states per entry. */
const JOINED_ROUNDS = 2;
const STATES_PER_ENTRY = 2;

export interface SearchOptions {
  readonly budgets?: readonly number[] | undefined;
  readonly progress?: ((text: string) => void) | undefined;
  readonly rules?: Rules;

  /** false: each partition is only searched alone, because the servers' logs tie them together. */
  readonly merges?: boolean;

  /**
   * Whether a partition without a result is left out, so that the others are still searched. The
   * result is then "valid" for the others, and `undecided` names those that were left out.
   */
  readonly mayGiveUp?: boolean;

  /** Whether the order of the zxids is tried first. That saves time, and changes no result. */
  readonly triesZxids?: boolean;

  /**
   * By operation: the zxid that the servers' logs have for a lost write; -1 if they do not have it.
   * It completes the order of the zxids, and is trusted no more than they are.
   */
  readonly loggedZxids?: Float64Array | undefined;
}

export interface SearchVerdict {
  readonly result: "valid" | "invalid" | "unknown";

  /** The numbers of partitions and operations that were searched. */
  readonly partitions: number;
  readonly operations: number;

  /** For each partition that the search cannot judge, the reason. */
  readonly skipped: readonly string[];

  /** For each partition that had no result within the budgets, a sentence. */
  readonly undecided: readonly string[];

  /** Whether it has given up on merging the orders of the partitions into one. */
  readonly isUnmerged: boolean;

  /** null unless the result is "invalid". */
  readonly stuck: Stuck | null;
}

/** A partition without a legal order. Operations are given by their indices in the history. */
export interface Stuck {
  readonly partition: Partition;

  /** The longest legal order. -1 stands for something that the leader did by itself. */
  readonly order: readonly number[];

  /** The operation that cannot follow that order; -1 if it is the end of a session. */
  readonly op: number;

  /** Set if no search has found this: `op` has read a value that nobody wrote. */
  readonly isUnwritten?: true;
}

/** Searches a history for a legal order. */
export function checkBySearch(history: History, options: SearchOptions = {}): SearchVerdict {
  return new PartitionedSearch(history, options).run();
}

/**
 * Searches one problem.
 * @returns the indices of its entries in a legal order; otherwise why there is none
 */
export function orderOf(
  constraints: Constraints,
  problem: Problem,
  budgets: readonly number[],
): readonly number[] | "invalid" | "open" {
  const candidate = candidateOf(constraints, problem);
  const { invalid, solved } = searchInTurns([candidate], budgets);
  return solved.get(candidate)?.order() ?? (invalid === null ? "open" : "invalid");
}

function candidateOf({ operations }: Constraints, problem: Problem): Resumable {
  const withLimit = (maxOptionalInRow?: number): Search =>
    new Search(problem.entries, new ZnodeModel(operations, problem), maxOptionalInRow);

  const hasOptional = problem.entries.some(({ optional }) => optional);
  return { search: withLimit(), ...(hasOptional && { withLimit }) };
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
): { readonly invalid: T | null; readonly open: readonly T[]; readonly solved: Map<T, Search> } {
  const solved = new Map<T, Search>();
  let open = candidates;

  for (const [round, budget] of budgets.entries()) {
    const next: T[] = [];
    let keptStates = 0;
    for (const candidate of open) {
      const { search } = candidate;
      const result = search.run(budget);
      if (result === "invalid") return { invalid: candidate, open: [], solved };

      if (result === "open" && keptStates + search.size <= MAX_KEPT_STATES) {
        keptStates += search.size;
      } else {
        search.forgetStates();
      }

      const limit = OPTIONAL_IN_ROW_LIMITS[round];
      const limited = result === "open" && limit ? candidate.withLimit?.(limit) : undefined;
      if (result === "valid") {
        solved.set(candidate, search);
      } else if (limited?.run(budget) === "valid") {
        limited.forgetStates();
        solved.set(candidate, limited);
      } else {
        next.push(candidate);
      }
    }

    open = next;
    if (open.length > 0) {
      progress(
        `${open.length} of ${candidates.length} searches have no result ` +
          `yet after ${budget} states`,
      );
    }
  }
  return { invalid: null, open, solved };
}

/** A partition, or several that have been joined. */
interface Group {
  readonly partition: Partition;
  readonly problem: Problem;

  /** Whether the order of the zxids is still worth trying. */
  readonly triesZxids: boolean;
}

type SolvedGroup = Group & Solution;

class PartitionedSearch {
  readonly #constraints: Constraints;
  readonly #options: SearchOptions;
  readonly #hints: ZxidHints | null;

  #judged: readonly Group[];
  readonly #skipped: string[];
  readonly #undecided: string[] = [];

  constructor(history: History, options: SearchOptions) {
    this.#constraints = new Constraints(history, options.rules ?? ALL_RULES);
    this.#options = options;
    this.#hints = options.triesZxids
      ? new ZxidHints(history.operations, options.loggedZxids)
      : null;

    // left-out.ts reports these znodes, unless the zxid check has judged them with the logs.
    const isChangedByKeeper = changedByKeeper(history.operations);
    const groups = partition(history)
      .filter(({ paths }) => !paths.some((path) => isChangedByKeeper(path) || isQuotaUsage(path)))
      .map((part) => this.#groupOf(part, { triesZxids: true }));

    // When the leader has removed a node is known from the logs, and hard to find by a search.
    const isLeftToLogs = ({ steps }: Problem): boolean =>
      options.merges === false && steps.some(({ kind }) => kind === "removal");
    this.#judged = groups.filter(
      ({ problem }) => problem.skipReason === null && !isLeftToLogs(problem),
    );
    this.#skipped = groups.flatMap(({ problem }) => problem.skipReason ?? []);
  }

  run(): SearchVerdict {
    const stuck = this.#stuckAtUnwritten();
    if (stuck !== null) return { ...this.#verdict("invalid"), stuck };

    let solved: SolvedGroup[] = [];
    let unsolved = this.#judged;
    let merger: Merger | undefined;

    for (let merges = 0; ; merges++) {
      const result = this.#solve(unsolved, { areJoined: merges > 0 });
      if (!Array.isArray(result)) return result;

      solved = [...solved, ...result];
      if (this.#options.merges === false) return this.#verdict("valid");

      // The order that a search has found for the only group is one of the whole history.
      if (merges === 0 && solved.length === 1 && !solved[0]!.triesZxids) {
        this.#noteUnknownParent(solved[0]!.problem);
        return this.#verdict("valid");
      }

      merger ??= this.#newMerger();
      const conflicts = merger?.conflictsOf(solved) ?? [];
      if (conflicts.length === 0) return this.#verdict("valid");

      const toJoin = merges < MAX_MERGES ? overlapping(conflicts) : [solved];
      unsolved = this.#regroup(toJoin, solved);
      const replaced = new Set(unsolved.flatMap(({ partition }) => partition.paths));
      solved = solved.filter(({ partition }) => !replaced.has(partition.paths[0]!));
      this.#options.progress?.(
        `searching again: ${counted(unsolved.length, "larger group")} of znodes`,
      );

      // The order of a single group is one of the whole history, so it needs no merge.
      if (solved.length === 0 && unsolved.length === 1 && !unsolved[0]!.triesZxids) {
        const last = this.#solve(unsolved, { areJoined: true });
        return Array.isArray(last) ? this.#verdict("valid") : last;
      }
    }
  }

  /** If a value was read that nobody wrote, a short search only tries to say more about it. */
  #stuckAtUnwritten(): Stuck | null {
    for (const group of this.#judged) {
      const op = readOfUnwritten(this.#constraints.operations, group.partition);
      if (op === undefined) continue;

      const { search } = candidateOf(this.#constraints, group.problem);
      if (search.run(BUDGETS[0]!) === "invalid") return stuckOf({ ...group, search });
      return { partition: group.partition, order: [], op, isUnwritten: true };
    }
    return null;
  }

  /** Returns the groups with their orders if all have one; otherwise the verdict. */
  #solve(
    groups: readonly Group[],
    { areJoined }: { areJoined: boolean },
  ): SolvedGroup[] | SearchVerdict {
    const { progress, budgets: all = BUDGETS } = this.#options;
    const budgets = areJoined ? budgetsOfJoined(all, groups) : all;
    const hinted: SolvedGroup[] = [];
    const candidates: (Group & Resumable)[] = [];

    for (const group of groups) {
      const solution = group.triesZxids ? this.#solveByZxids(group) : undefined;
      if (solution === undefined) {
        const search = candidateOf(this.#constraints, group.problem);
        candidates.push({ ...group, triesZxids: false, ...search });
      } else {
        hinted.push(solution);
      }
    }

    const { invalid, open, solved } = searchInTurns(candidates, budgets, progress);
    if (invalid !== null) return { ...this.#verdict("invalid"), stuck: stuckOf(invalid) };
    if (open.length > 0 && !this.#options.mayGiveUp) {
      return { ...this.#verdict("unknown"), undecided: open.map(whyOpen) };
    }

    // The parts of a joined group have had an order each.
    if (open.length > 0 && areJoined) return { ...this.#verdict("valid"), isUnmerged: true };

    const givenUp = new Set(open.map(({ partition }) => partition));
    this.#judged = this.#judged.filter(({ partition }) => !givenUp.has(partition));
    this.#undecided.push(...open.map(whyOpen));

    const searched = [...solved].map(([{ partition, problem }, search]) => ({
      partition,
      problem,
      triesZxids: false,
      order: search.order(),
    }));
    return [...hinted, ...searched];
  }

  #solveByZxids(group: Group): SolvedGroup | undefined {
    const hasLostWrite = group.problem.entries.some(({ op }) =>
      this.#constraints.nextWrite.has(op),
    );
    const problem = hasLostWrite
      ? problemOf(this.#constraints, group.partition, { hasMilestones: true })
      : group.problem;

    const order = this.#hints?.orderOf(problem);
    if (order === undefined) return undefined;

    // The zxids may be wrong. Without a merge, nothing else compares their order with the clock.
    if (this.#options.merges === false && !respectsTime(problem, order)) return undefined;
    return { ...group, problem, order };
  }

  /** undefined if the partitions cannot be judged together. */
  #newMerger(): Merger | undefined {
    const whole = problemOf(this.#constraints, joined(this.#judged.map((one) => one.partition)));
    if (whole.skipReason !== null) {
      this.#skipped.push(whole.skipReason);
      return undefined;
    }

    this.#noteUnknownParent(whole);
    return new Merger(this.#constraints.operations, whole);
  }

  /** A partition takes the parents of its znodes for granted, but the whole history cannot. */
  #noteUnknownParent(whole: Problem): void {
    const { operations } = this.#constraints;
    const parents = operations.created.flatMap((path) => (path === null ? [] : parentOf(path)));
    const unknown = parents.find((path) => whole.assumedPaths.has(path) && !isBuiltIn(path));
    if (unknown !== undefined) this.#skipped.push(`no recorded operation created ${unknown}`);
  }

  /** Makes one new group of each list of groups. */
  #regroup(toJoin: readonly (readonly SolvedGroup[])[], all: readonly SolvedGroup[]): Group[] {
    const join = (groups: readonly SolvedGroup[], triesZxids: boolean): Group =>
      this.#groupOf(joined(groups.map(({ partition }) => partition)), { triesZxids });

    // A group that conflicts only with itself has followed wrong zxids. If it has not, its order
    // depends on some other group, and it is unknown on which.
    const needsAll = toJoin.some((groups) => groups.length === 1 && !groups[0]!.triesZxids);
    if (needsAll) return [join(all, all.length > 1)];

    return toJoin.map((groups) => join(groups, groups.length > 1));
  }

  #groupOf(partition: Partition, { triesZxids }: { triesZxids: boolean }): Group {
    const problem = problemOf(this.#constraints, partition);
    return { partition, problem, triesZxids: triesZxids && this.#hints !== null };
  }

  #verdict(result: SearchVerdict["result"]): SearchVerdict {
    const searched = this.#judged.filter(({ problem }) => problem.entries.length > 0);
    return {
      result,
      partitions: searched.length,
      operations: searched.reduce((sum, { problem }) => sum + problem.entries.length, 0),
      skipped: this.#skipped,
      undecided: this.#undecided,
      isUnmerged: false,
      stuck: null,
    };
  }
}

/**
 * A state of many znodes costs far more time than a state of one, so joined groups do not get the
 * largest budgets, unless their length alone needs one.
 */
function budgetsOfJoined(budgets: readonly number[], groups: readonly Group[]): number[] {
  const longest = groups.reduce((most, { problem }) => Math.max(most, problem.entries.length), 0);
  const isTooSmall = (budget: number): boolean => budget < STATES_PER_ENTRY * longest;
  return budgets.filter((_, round) => round < JOINED_ROUNDS || isTooSmall(budgets[round - 1]!));
}

/** Unites the sets that have a member in common. */
function overlapping<T>(sets: readonly (readonly T[])[]): T[][] {
  let united: Set<T>[] = [];
  for (const members of sets) {
    const touched = united.filter((set) => members.some((member) => set.has(member)));
    const union = new Set([...members, ...touched.flatMap((set) => [...set])]);
    united = [...united.filter((set) => !touched.includes(set)), union];
  }
  return united.map((set) => [...set]);
}

function whyOpen({ partition: { name, paths }, search }: Group & Resumable): string {
  const others = paths.length > 1 ? ` and ${paths.length - 1} related znodes` : "";
  const states = search.size.toLocaleString("en");
  return `For ${name}${others}, the search gave up without a result after ${states} states.`;
}

/** Describes where a failed search got furthest, in indices of operations instead of entries. */
function stuckOf({ partition, problem: { entries }, search }: Group & Resumable): Stuck {
  return {
    partition,
    order: search.order().map((index) => entries[index]!.op),
    op: entries[search.stuckAt]?.op ?? -1,
  };
}
