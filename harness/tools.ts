/**
 * The tools that run both in a clone and in the package zoetrope-tools. A clone runs their sources.
 * Node does not strip types below node_modules, so the package has a bundle of each
 * (scripts/package/tools.ts).
 */
import { quoted } from "../src/common/untrusted-text.ts";
import { IS_PACKAGE, inCheckout } from "./checkout.ts";

/** The programs that users start, by the names of their npm scripts. */
export const TOOLS = {
  faults: "linearizability/faults/main.ts",
  "check:linearizability": "linearizability/main.ts",
  replay: "scripts/replay/main.ts",
  bench: "bench/main.ts",
} as const;

export type Tool = keyof typeof TOOLS;

/** The programs that the tools start in other processes and threads. */
export const HELPERS = [
  "linearizability/steps/main.ts",
  "linearizability/checker/self-test/speed-data.ts",
  "bench/load/generator.ts",
  "bench/load/arrivals.ts",
] as const;

type Program = (typeof TOOLS)[Tool] | (typeof HELPERS)[number];

/** The package's folder with the bundled programs, and with the scripts of their pages. */
export const BUNDLED = "build/tools";

/** What a source file is called in that folder, without an ending. */
export function bundledName(source: string): string {
  return source.replace(/\.tsx?$/, "").replaceAll("/", "-");
}

/** The file that Node must be given to run a program. */
export function fileOf(program: Program): string {
  return inCheckout(IS_PACKAGE ? `${BUNDLED}/${bundledName(program)}.js` : program);
}

/** What a user types to start a tool, up to its first argument. */
export function prefixOf(tool: Tool): string {
  return IS_PACKAGE ? `npx zoetrope-tools ${tool}` : `npm run ${tool} --`;
}

/** What a user types to start a tool with these arguments. */
export function commandOf(tool: Tool, ...args: readonly string[]): string {
  const prefix = prefixOf(tool);
  return args.length === 0 ? prefix.replace(/ --$/, "") : `${prefix} ${quoted(...args)}`;
}
