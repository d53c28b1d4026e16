/** Finds a read of a value that nobody wrote. No order explains it, so it needs no search. */
import { MODES } from "../../history/format.ts";
import { Op, type Operations, Outcome } from "../../history/operations.ts";
import { isBuiltIn } from "./entries.ts";
import { isSequential, type Partition } from "./partitions.ts";

/** The name of a sequential znode may be unknown, so its value counts for every path. */
const ANY_PATH = null;

/** Returns the first such getData in a partition whose znodes were all created in the history. */
export function readOfUnwritten(operations: Operations, { ops }: Partition): number | undefined {
  const { op, outcome, path, data, mode, extra } = operations;

  const written = new Map<string | null, Set<string | null>>();
  const add = (target: string, value: string | null, createMode = ""): void => {
    const key = isSequential(createMode) ? ANY_PATH : target;
    written.getOrInsertComputed(key, () => new Set()).add(value);
  };

  for (const i of ops) {
    if (op[i] === Op.create) add(path[i]!, data[i]!, MODES[mode[i]!]);
    if (op[i] === Op.setData) add(path[i]!, data[i]!);
    for (const { args } of extra[i]!.ops ?? []) {
      if ("data" in args) add(args.path, args.data, "mode" in args ? args.mode : "");
    }
  }

  const isValueRead = (i: number): boolean => op[i] === Op.getData && outcome[i] === Outcome.ok;
  const wasWritten = (i: number): boolean =>
    [path[i]!, ANY_PATH].some((key) => written.get(key)?.has(data[i]!));
  return ops.find((i) => isValueRead(i) && !wasWritten(i) && !isBuiltIn(path[i]!));
}
