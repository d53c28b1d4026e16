/** How much the JavaScript heap can hold before V8 ends the process. */
import { getHeapStatistics } from "node:v8";

/** V8 accepts hyphens and underscores in the names of its options. */
const OLD_SPACE_OPTION = /--max[-_]old[-_]space[-_]size="?(\d+)/g;

/**
 * The limit of the heap in bytes.
 *
 * The limit that V8 reports includes the young generation, where no object can stay. That is a
 * small part of a heap which Node.js has sized itself. But `--max-old-space-size` does not shrink
 * the young generation: with 64 MiB, Node 24 reports 256 MiB. V8 has no call that returns the limit
 * of the old generation, so we read the option.
 *
 * @param options Node's options, of which the last one wins
 */
export function heapLimitBytes(
  options = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv],
): number {
  const lastOption = [...options.join(" ").matchAll(OLD_SPACE_OPTION)].at(-1);
  const oldSpaceMib = Number(lastOption?.[1] ?? 0);

  // To V8, a size of 0 means the default.
  return oldSpaceMib > 0 ? oldSpaceMib * 2 ** 20 : getHeapStatistics().heap_size_limit;
}
