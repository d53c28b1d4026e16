/**
 * The checks that can be run on a mutant. A mutant counts as killed only if the check names a
 * violation.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execaNode } from "execa";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import type { SourceMutant } from "./catalog.ts";

export interface Trial {
  /** A checkout with the mutant. */
  readonly directory: string;
  readonly mutant: SourceMutant;
  /** For `npm run check:simulator`. */
  readonly options: readonly string[];
}

const SIMULATE = "build/linearizability/simulator/main.js";

/** @throws Error if the program could not run its check */
async function output(
  cwd: string,
  main: string,
  options: readonly string[],
  env = {},
): Promise<string> {
  const { all, exitCode } = await execaNode(main, options, {
    cwd,
    all: true,
    reject: false,
    env: { ...env, ZOETROPE_SKIP_BUILD: "1", NO_COLOR: "1" },
  });
  // Node ends its report of an uncaught error with its version.
  if ((exitCode !== 0 && exitCode !== 1) || /^Node\.js v\d/m.test(all)) throw new Error(all);
  return all;
}

/**
 * Returns what the check reports; null if the mutant survives.
 * @param check `simulator`, `faults`, `test FILE NAME`, or the name of a search or of a family of
 * `npm run check:models`
 */
export async function killedBy(check: string, trial: Trial): Promise<string | null> {
  const { directory } = trial;
  if (check === "simulator") return simulated(trial);
  if (check === "faults") return onProcesses(trial);
  const [, file, name = ""] = /^test (\S+) ?(.*)/.exec(check) ?? [];
  if (file === undefined) {
    const text = await output(directory, "build/model-tests/models/main.js", [check]);
    return / violated$/m.test(text) ? (/(\w+) FAILS/.exec(text)?.[1] ?? "violated") : null;
  }
  const text = await output(
    directory,
    "node_modules/vitest/vitest.mjs",
    ["run", "--bail=1", file, "-t", name],
    {
      AVAILABILITY_SEEDS: "6",
    },
  );
  return / Tests .*failed/.test(text)
    ? (/^\w*Error: (.{0,60})/m.exec(text)?.[1] ?? "failed")
    : null;
}

async function simulated({ directory, options }: Trial): Promise<string | null> {
  const text = await output(directory, SIMULATE, ["--threads=1", "--no-explain", ...options]);
  const [, rule, seed] = /^VIOLATION of (.*?)$.*replay: .* --seed (\d+)/ms.exec(text) ?? [];
  if (rule === undefined) return null;
  if (
    (await output(inCheckout("."), SIMULATE, [`--seed=${seed}`, "--no-explain"])).includes(
      "VIOLATION",
    )
  ) {
    throw new Error(`This run fails without the mutant too:\n${text}`);
  }
  return `${rule}; ${/^(.* CPU seconds).* failed$/m.exec(text)![1]}; seed ${seed}`;
}

async function onProcesses({ directory, mutant }: Trial): Promise<string | null> {
  const {
    workloads = ["register"],
    nemesis = "kill-leader",
    seed = 1,
    breaks = ["[A-Z]\\d+"],
  } = mutant.faults ?? {};
  const run = [
    `--workload=${workloads}`,
    `--nemesis=${nemesis}`,
    `--seed=${seed}`,
    `--seconds=${nemesis === "none" ? 14 : 34}`,
    "--servers=3",
  ];
  // The run's own exit code does not say what the history shows.
  await output(directory, "build/linearizability/faults/main.js", run).catch(String);
  // The checker uses parts of the server, so it must not have the mutant.
  const text = await output(inCheckout("."), "build/linearizability/checker/main.js", [
    `--under=${directory}/runs`,
  ]);
  const [, page] = /^report: (.*)\nverdict: violation/m.exec(text) ?? [];
  if (page === undefined) return null;
  const report = readFileSync(join(dirname(page), "report.json"), "utf8");
  return new RegExp(`"property": "((?:${breaks.join("|")}) .*)"`).exec(report)?.[1] ?? null;
}
