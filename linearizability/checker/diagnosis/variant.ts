/**
 * A variant of a history in which some facts are changed, such as "this write has never happened".
 * A diagnosis searches variants to find out which facts an illegal history is illegal for.
 * Operations keep their indices `i`.
 */
import type { History } from "../../history/history.ts";
import { isWrite, type Operations, Outcome } from "../../history/operations.ts";
import { ALL_RULES, Constraints, type Rules } from "../search/constraints.ts";
import { problemOf } from "../search/entries.ts";
import type { Partition } from "../search/partitions.ts";
import type { Problem } from "../search/problem.ts";
import { orderOf } from "../search/search.ts";
import { type SessionEnd, sessionEnds } from "../search/session-ends.ts";

/** A diagnosis makes dozens of searches, and can do without the result of any of them. */
const MIN_STATES = 20_000;
const STATES_PER_ENTRY = 5;

/** A legal order of a variant. */
export interface Legal {
  readonly problem: Problem;

  /** Indices of the problem's entries. */
  readonly order: readonly number[];
}

export class Variant {
  readonly operations: Operations;
  readonly #history: History;

  /** These stay as they are, because a session's later writes show that it has not expired. */
  readonly #ends: ReadonlyMap<number, SessionEnd>;

  #partition: Partition;
  #rules = ALL_RULES;
  #freshRead: number | null = null;

  /** Only the operations of `partition` are searched. */
  constructor(history: History, partition: Partition) {
    this.operations = history.operations.editableCopy();
    this.#history = { ...history, operations: this.operations };
    this.#ends = sessionEnds(history);
    this.#partition = partition;
  }

  /** The history as it was known when this line was written. */
  upToLine(line: number): this {
    const { count, op, outcome, invokeLine, completeLine, completed, err } = this.operations;

    for (let i = 0; i < count; i++) {
      if (completeLine[i]! >= 0 && completeLine[i]! <= line) continue;

      const mayTakeEffect = invokeLine[i]! < line && isWrite(op[i]!) && outcome[i] !== Outcome.fail;
      if (mayTakeEffect) {
        outcome[i] = Outcome.info;
        completed[i] = Number.POSITIVE_INFINITY;
        err[i] = "";
      } else {
        this.without([i]);
      }
    }
    return this;
  }

  /** These operations have had no effect, and their answers mean nothing. */
  without(ops: Iterable<number>): this {
    for (const i of ops) {
      this.operations.outcome[i] = Outcome.fail;
      this.operations.err[i] = "";
    }
    return this;
  }

  /** The operation was executed in time, but any answer would be right. */
  withAnyAnswerTo(i: number): this {
    this.operations.outcome[i] = Outcome.info;
    this.operations.err[i] = "";

    const statements = new Map(this.#partition.statements);
    statements.delete(i);
    this.#partition = { ...this.#partition, statements };
    return this;
  }

  /** The answer does not say at which version its znode was. */
  withoutVersionOf(i: number): this {
    this.operations.stat[i] = -1;
    this.operations.partialStats.delete(i);
    return this;
  }

  /** The list of children says the opposite about this child. */
  withOppositeAbout(i: number, child: string): this {
    const toggle = (items: readonly string[], item: string): string[] =>
      items.includes(item) ? items.filter((other) => other !== item) : [...items, item];

    const extra = this.operations.extra[i]!;
    const name = child.slice(child.lastIndexOf("/") + 1);
    this.operations.extra[i] = { ...extra, children: toggle(extra.children ?? [], name) };

    const statement = this.#partition.statements.get(i);
    if (statement === undefined) return this;

    const statements = new Map(this.#partition.statements).set(i, {
      existing: toggle(statement.existing, child),
      missing: toggle(statement.missing, child),
    });
    this.#partition = { ...this.#partition, statements };
    return this;
  }

  /** The read is not stale: it sees all that was acknowledged before it was sent. */
  withFreshRead(i: number): this {
    this.#freshRead = i;
    return this;
  }

  /** The write may have taken effect before it was sent. */
  withoutRealTimeOf(i: number): this {
    this.operations.invoked[i] = -1;
    return this;
  }

  /** The multi has changed all its znodes but this one. */
  withoutPartOf(i: number, path: string): this {
    const { ops = [], results = [] } = this.operations.extra[i]!;
    const isKept = (_: unknown, at: number): boolean => ops[at]!.args.path !== path;
    this.operations.extra[i] = { ops: ops.filter(isKept), results: results.filter(isKept) };
    return this;
  }

  withoutRule(rule: keyof Rules): this {
    this.#rules = { ...this.#rules, [rule]: false };
    return this;
  }

  search(): Legal | "invalid" | "open" {
    const constraints = new Constraints(this.#history, this.#rules, this.#ends);
    if (this.#freshRead !== null) {
      constraints.readsSeeUpTo[this.#freshRead] = this.operations.invoked[this.#freshRead]!;
    }

    const problem = problemOf(constraints, this.#partition);
    const budget = MIN_STATES + STATES_PER_ENTRY * problem.entries.length;

    const order = orderOf(constraints, problem, [budget]);
    return typeof order === "string" ? order : { problem, order };
  }

  /** false also if the search has no result. */
  isLegal(): boolean {
    return typeof this.search() !== "string";
  }
}
