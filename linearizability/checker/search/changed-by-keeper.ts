/**
 * The search has no model of ClickHouse Keeper's requests. It ignores their reads, and leaves out
 * the znodes that their writes may have changed.
 */
import { Op, type Operations } from "../../history/operations.ts";
import { parentOf } from "./partitions.ts";

/** Returns a test for whether a keeperMulti may have changed a znode, or its list of children. */
export function changedByKeeper(operations: Operations): (path: string) => boolean {
  const named = new Set<string>();
  for (let i = 0; i < operations.count; i++) {
    if (operations.op[i] !== Op.keeperMulti) continue;

    for (const { op, args } of operations.extra[i]!.keeperOps!) {
      if (!op.startsWith("check")) named.add(args.path);
    }
  }

  if (named.size === 0) return () => false;
  const parents = new Set([...named].map(parentOf));

  // A recursive remove and a sequential create change paths that only begin with the named one.
  return (path) => {
    for (let end = 1; end <= path.length; end++) if (named.has(path.slice(0, end))) return true;
    return parents.has(path);
  };
}
