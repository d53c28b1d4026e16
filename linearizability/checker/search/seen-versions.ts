/**
 * A pruning rule of the search. A znode that is created once and never deleted has each version
 * once, so all operations that saw a version must be ordered before the next update, and a write
 * can only create a version whose reads returned its value. Without this rule, the search would
 * notice a premature update only much later, after trying all orders in between.
 */
import { MODES, type SubOperation } from "../../history/format.ts";
import { isRead, Op, type Operations, Outcome } from "../../history/operations.ts";
import { isEphemeral, isSelfDeleting, isSequential } from "./partitions.ts";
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

/** Znodes created by exactly one operation, with a known name, that no operation can delete. */
export function permanentPaths(operations: Operations, steps: readonly Step[]): Set<string> {
  const createCounts = new Map<string, number>();
  const deletable = new Set<string>();

  const create = (path: string, mode: string, name: string | null): void => {
    const known = name ?? path;
    createCounts.set(known, (createCounts.get(known) ?? 0) + 1);
    // The node can go without a request, or its name is unknown.
    const isTemporary = isEphemeral(mode) || isSelfDeleting(mode);
    if (isTemporary || (isSequential(mode) && name === null)) deletable.add(known);
  };

  const sub = ({ op, args }: SubOperation, name: string | null): void => {
    if (op === "delete") {
      deletable.add(args.path);
    } else if (op === "create") {
      create(args.path, args.mode, name);
    }
  };

  const unnamed: string[] = [];
  for (const step of steps) {
    if (step.kind !== "op" || operations.outcome[step.op] === Outcome.fail) continue;
    const i = step.op;
    if (operations.op[i] === Op.delete) {
      deletable.add(operations.path[i]!);
    } else if (operations.op[i] === Op.create) {
      const mode = MODES[operations.mode[i]!]!;
      create(operations.path[i]!, mode, operations.created[i]!);
      if (isSequential(mode) && operations.created[i] === null) unnamed.push(operations.path[i]!);
    } else if (operations.op[i] === Op.multi) {
      const { ops, results } = operations.extra[i]!;
      for (const [at, one] of (ops ?? []).entries()) {
        const result = results?.[at];
        const name = typeof result === "object" ? (result.path ?? null) : null;
        sub(one, name);
        if (one.op === "create" && isSequential(one.args.mode) && name === null) {
          unnamed.push(one.args.path);
        }
      }
    }
  }

  const permanent = new Set<string>();
  for (const [path, times] of createCounts) {
    if (times === 1 && !deletable.has(path) && !unnamed.some((prefix) => path.startsWith(prefix))) {
      permanent.add(path);
    }
  }
  return permanent;
}
