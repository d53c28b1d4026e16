/** Finds the znodes that cannot come back, or cannot go. The pruning rules apply only to those. */
import { isWrite, Op, type Operations, Outcome } from "../../history/operations.ts";
import { isBuiltIn } from "./entries.ts";
import { createsIn, isEphemeral, isSelfDeleting } from "./partitions.ts";
import type { Step } from "./problem.ts";

/** Znodes that exactly one operation may have created, under a known name. */
export function pathsCreatedOnce(operations: Operations, steps: readonly Step[]): Set<string> {
  const createCounts = new Map<string, number>();

  /** The requested paths of sequential creates whose numbers are unknown. */
  const prefixes = new Set<string>();

  for (const i of possibleWrites(operations, steps)) {
    for (const { path, name } of createsIn(operations, i)) {
      if (name === null) {
        prefixes.add(path);
      } else {
        createCounts.set(name, (createCounts.get(name) ?? 0) + 1);
      }
    }
  }

  const unnamed = [...prefixes];
  const once = new Set<string>();
  for (const [path, count] of createCounts) {
    const mayBeUnnamed = unnamed.some((prefix) => path.startsWith(prefix));
    if (count === 1 && !mayBeUnnamed && !isBuiltIn(path)) once.add(path);
  }
  return once;
}

/** Znodes that are created once, and that neither an operation nor the leader can delete. */
export function permanentPaths(operations: Operations, steps: readonly Step[]): Set<string> {
  const permanent = pathsCreatedOnce(operations, steps);

  for (const i of possibleWrites(operations, steps)) {
    if (operations.op[i] === Op.delete) permanent.delete(operations.path[i]!);

    for (const { op, args } of operations.extra[i]!.ops ?? []) {
      if (op === "delete") permanent.delete(args.path);
    }

    for (const { name, mode } of createsIn(operations, i)) {
      if (name !== null && (isEphemeral(mode) || isSelfDeleting(mode))) permanent.delete(name);
    }
  }
  return permanent;
}

/** The indices of the writes among the steps that may have taken effect. */
function possibleWrites({ op, outcome }: Operations, steps: readonly Step[]): number[] {
  return steps
    .filter((step) => step.kind === "op")
    .map((step) => step.op)
    .filter((i) => isWrite(op[i]!) && outcome[i] !== Outcome.fail);
}
