/**
 * A pruning rule of the search. A znode that is created once cannot come back, so it must stay
 * until all lists of children that name it are ordered. A znode that nothing deletes can only be
 * created after all lists that lack it. Without this rule, a list after a hundred possible expiries
 * or lost writes would make the search try each subset of them.
 */
import { Op, type Operations, Outcome } from "../../history/operations.ts";
import { pathsCreatedOnce, permanentPaths } from "./lifetimes.ts";
import { childOf, parentOf } from "./partitions.ts";
import type { Step } from "./problem.ts";

/** What the unordered lists of children show. Operations are identified by their index `i`. */
export class SeenChildren {
  readonly #operations: Operations;
  readonly #createdOnce: ReadonlySet<string>;
  readonly #permanent: ReadonlySet<string>;

  /** By path: the number of unordered lists of its children. */
  readonly #listsOf = new Map<string, number>();

  /** By path: the number of unordered lists that name it. */
  readonly #listsWith = new Map<string, number>();

  constructor(operations: Operations, steps: readonly Step[]) {
    this.#operations = operations;
    for (const step of steps) if (step.kind === "op") this.count(step.op, 1);

    const relevant = this.#listsOf.size === 0 ? [] : steps;
    this.#createdOnce = pathsCreatedOnce(operations, relevant);
    this.#permanent = permanentPaths(operations, relevant);
  }

  /** Called when operation `i` is ordered (-1) or removed from the order (1). */
  count(i: number, change: 1 | -1): void {
    const { op, outcome, path, extra } = this.#operations;
    if (op[i] !== Op.getChildren || outcome[i] !== Outcome.ok) return;

    add(this.#listsOf, path[i]!, change);
    for (const name of extra[i]!.children ?? []) {
      add(this.#listsWith, childOf(path[i]!, name), change);
    }
  }

  /** Whether the unordered lists can still be explained after this znode is deleted. */
  mayDelete(path: string): boolean {
    return !this.#createdOnce.has(path) || (this.#listsWith.get(path) ?? 0) === 0;
  }

  /** Whether the unordered lists can still be explained after this znode is created. */
  mayCreate(path: string): boolean {
    if (!this.#permanent.has(path)) return true;
    return (this.#listsWith.get(path) ?? 0) >= (this.#listsOf.get(parentOf(path)) ?? 0);
  }
}

function add(counts: Map<string, number>, path: string, change: number): void {
  counts.set(path, (counts.get(path) ?? 0) + change);
}
