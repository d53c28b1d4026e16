/**
 * A pruning rule of the search. A znode that is created once and never deleted has each version
 * once, so all operations that saw a version must be ordered before the next update, and a write
 * can only create a version whose reads returned its value. Without this rule, the search would
 * notice a premature update only much later, after trying all orders in between.
 */
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { permanentPaths } from "./lifetimes.ts";
import type { Step } from "./problem.ts";

/** The versions and values that answers show. Operations are identified by their index `i`. */
export class SeenVersions {
  readonly #operations: Operations;

  /** The number of unordered operations that have seen a version, by path, then by version. */
  readonly #waiting = new Map<string, Map<number, number>>();

  /** Values that were read, by path, then by version. */
  readonly #values = new Map<string, Map<number, string | null>>();

  constructor(operations: Operations, steps: readonly Step[]) {
    this.#operations = operations;
    for (const path of permanentPaths(operations, steps)) this.#waiting.set(path, new Map());
    if (this.#waiting.size === 0) return;

    for (const step of steps) {
      if (step.kind !== "op") continue;
      this.count(step.op, 1);
      this.#read(step.op);
    }
  }

  /** Called when operation `i` is ordered (-1) or removed from the order (1). */
  count(i: number, change: 1 | -1): void {
    const { op, outcome, path, extra } = this.#operations;
    if (outcome[i] !== Outcome.ok || this.#waiting.size === 0) return;

    if (op[i] === Op.multi) {
      const { ops = [], results } = extra[i]!;
      for (const [at, { op: sub, args }] of ops.entries()) {
        const result = results?.[at];
        const made = typeof result === "object" ? result.stat?.version : undefined;
        if (sub === "check") {
          this.#add(args.path, args.version, change);
        } else if (sub === "setData") {
          this.#add(args.path, made === undefined ? args.version : made - 1, change);
        }
      }
    } else if (isRead(op[i]!) || op[i] === Op.setData) {
      const version = this.#operations.versionOf(i);
      if (version === undefined) return;

      // A write has seen the version before its own.
      this.#add(path[i]!, op[i] === Op.setData ? version - 1 : version, change);
    }
  }

  /** Whether all operations that have seen this version are ordered. */
  isNoLongerNeeded(path: string, version: number): boolean {
    return (this.#waiting.get(path)?.get(version) ?? 0) === 0;
  }

  /**
   * Whether a read returned other data for this version, so that a write of `data` cannot have
   * created it.
   */
  hasOtherValue(path: string, version: number, data: string | null): boolean {
    const read = this.#values.get(path)?.get(version);
    return read !== undefined && read !== data;
  }

  /** Records the value that a getData has returned for its version. */
  #read(i: number): void {
    const { op, outcome, path, data } = this.#operations;
    const version = this.#operations.versionOf(i);
    const isValueRead = op[i] === Op.getData && outcome[i] === Outcome.ok;
    if (!isValueRead || version === undefined || !this.#waiting.has(path[i]!)) return;

    let values = this.#values.get(path[i]!);
    if (values === undefined) {
      values = new Map();
      this.#values.set(path[i]!, values);
    }
    values.set(version, data[i]!);
  }

  #add(path: string, version: number, change: number): void {
    if (version < 0) return;
    const waiting = this.#waiting.get(path);
    waiting?.set(version, (waiting.get(version) ?? 0) + change);
  }
}
