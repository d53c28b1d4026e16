/** Finds a read of a value that nobody wrote. No order explains it, so it needs no search. */
import { Op, type Operations, Outcome } from "../../history/operations.ts";
import { isBuiltIn } from "./entries.ts";
import type { Partition } from "./partitions.ts";

/** Returns the first such getData in a partition whose znodes were all created in the history. */
export function readOfUnwritten(operations: Operations, { ops }: Partition): number | undefined {
  const { op, outcome, path, data, extra } = operations;

  const written = new Set<string | null>();
  for (const i of ops) {
    if (op[i] === Op.create || op[i] === Op.setData) written.add(data[i]!);
    for (const { args } of extra[i]!.ops ?? []) if ("data" in args) written.add(args.data);
  }

  const isValueRead = (i: number): boolean => op[i] === Op.getData && outcome[i] === Outcome.ok;
  return ops.find((i) => isValueRead(i) && !written.has(data[i]!) && !isBuiltIn(path[i]!));
}
