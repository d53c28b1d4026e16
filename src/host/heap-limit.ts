/** How much the JavaScript heap can hold before V8 ends the process. */
import { getHeapStatistics } from "node:v8";
import { memoryLimitBytes } from "./memory-limit.ts";

const MIB = 2 ** 20;

/** V8's young generation has two semi-spaces, and a space of the same size for large objects. */
const SEMI_SPACES = 3;

/**
 * The room for long-lived objects, such as watches and ACLs, in bytes.
 *
 * The limit that V8 reports includes the young generation, which has only new objects. If Node.js
 * sizes the heap, that part is small. But an option can make it most of the heap: with
 * `--max-old-space-size=64`, Node 24 reports 256 MiB. V8 has no call that returns the limit of the
 * old generation alone, so we read the three options that size a single generation.
 *
 * @param options Node's options from the environment, followed by those of the command line
 */
export function heapLimitBytes(
  options = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" "),
): number {
  // Node prefers the percentage to the size, in whichever order they are given.
  const percentage = optionValue(options, "max-old-space-size-percentage");
  if (percentage > 0) return Math.floor((memoryLimitBytes() * percentage) / 100);

  const oldSpaceMib = optionValue(options, "max-old-space-size");
  if (oldSpaceMib > 0) return oldSpaceMib * MIB;

  // V8 rounds a semi-space up to a power of two.
  const semiSpaceMib = 2 ** Math.ceil(Math.log2(optionValue(options, "max-semi-space-size")));
  return getHeapStatistics().heap_size_limit - SEMI_SPACES * semiSpaceMib * MIB;
}

/** The last value of a numeric option. Without one it is 0, which to V8 means the default too. */
function optionValue(options: string, name: string): number {
  const pattern = new RegExp(`-${name}[= "+]+([\\d.]+)`, "g");
  const matches = [...options.replaceAll("_", "-").matchAll(pattern)];
  return Number(matches.at(-1)?.[1] ?? 0);
}
