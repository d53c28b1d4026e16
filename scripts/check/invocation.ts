/** Turns a check of checks.ts into the command line and the variables that run it. */
import { resolve } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { formatShare } from "../../harness/share.ts";
import type { Check, Extent, TestCheck } from "./checks.ts";

const VITEST = inCheckout("node_modules/vitest/vitest.mjs");

export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

interface Additions {
  /** What the user has typed. For a program, it replaces the arguments that the check has. */
  readonly args?: readonly string[];

  /** The directory in which vitest also writes its results as JSON. */
  readonly results?: string | undefined;
}

export function invocationOf(
  check: Check,
  extent: Extent,
  { args = [], results }: Additions = {},
): Invocation {
  if ("script" in check) {
    return { file: "npm", args: ["run", "--silent", check.script, "--", ...args] };
  }

  if ("program" in check) {
    const main = inCheckout(`build/${check.program}/main.js`);
    const given = args.length > 0 ? args : (check.args?.(extent) ?? []);
    return { file: process.execPath, args: [main, ...given] };
  }

  const reporters = results === undefined ? [] : jsonReport(resolve(results, `${check.name}.json`));
  return {
    file: process.execPath,
    args: [VITEST, "run", ...selectionOf(check), ...args, ...reporters],
    env: {
      VITEST_MAX_WORKERS: String(extent.cores),
      TEST_SHARE: formatShare(extent.share),
      ...(extent.seed !== undefined && { TEST_SEED: String(extent.seed) }),
    },
  };
}

/** The arguments with which vitest selects the files of a check. */
export function selectionOf({ tests }: TestCheck): string[] {
  if ("folder" in tests) return [`${tests.folder}/`];
  return tests.projects.map((project) => `--project=${project}`);
}

/** The options with which vitest also writes its results to a file. */
function jsonReport(file: string): string[] {
  return ["--reporter=default", "--reporter=json", `--outputFile.json=${file}`];
}
