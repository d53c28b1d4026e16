/** Turns a check of checks.ts into the command line and the variables that run it. */

import { readdirSync } from "node:fs";
import { resolve } from "node:path";
import { inCheckout } from "../../harness/checkout.ts";
import { atLeastOneIn, formatShard, type Shard, shardOf } from "../../harness/shard.ts";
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
    const main = inCheckout(`${check.program}/main.ts`);
    const given = args.length > 0 ? args : (check.args?.(extent) ?? []);
    return { file: process.execPath, args: [main, ...given] };
  }

  const reporters = results === undefined ? [] : jsonReport(resolve(results, `${check.name}.json`));
  return {
    file: process.execPath,
    args: [VITEST, "run", ...selectionInTurn(check, extent), ...args, ...reporters],
    env: {
      VITEST_MAX_WORKERS: String(extent.cores),
      TEST_SHARD: formatShard(shardOfTests(extent)),
      ...(extent.seed !== undefined && { TEST_SEED: String(extent.seed) }),
    },
  };
}

/** The arguments with which vitest selects the files of a check. */
export function selectionOf({ tests }: TestCheck): string[] {
  if ("folder" in tests) return [`${tests.folder}/`];
  return tests.projects.map((project) => `--project=${project}`);
}

/** A test has at most a few dozen seeds, and a check few slow files, so they get an eighth. */
function shardOfTests({ shard }: Extent): Shard {
  return atLeastOneIn(8, shard);
}

/** Like `selectionOf`, without the files that do not have their turn. */
function selectionInTurn(check: TestCheck, extent: Extent): string[] {
  const { tests, inTurns = [], filesOfFullRun = [] } = check;
  const due = shardOf(inTurns, shardOfTests(extent));
  const waiting = inTurns.filter((name) => !due.includes(name));
  const leftOut = [...waiting, ...(extent.shard.count === 1 ? [] : filesOfFullRun)].map(
    (name) => `${name}.test.ts`,
  );
  if (leftOut.length === 0 || !("folder" in tests)) return selectionOf(check);

  // The other files must be named, because vitest ignores --exclude if there are projects.
  return readdirSync(inCheckout(tests.folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts") && !leftOut.includes(file))
    .map((file) => `${tests.folder}/${file}`);
}

/** The options with which vitest also writes its results to a file. */
function jsonReport(file: string): string[] {
  return ["--reporter=default", "--reporter=json", `--outputFile.json=${file}`];
}
