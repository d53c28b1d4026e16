/**
 * The checks that count for the mutation score (score.ts), in portions that can be run by
 * themselves. They are the checks that need only Node.js and take a few minutes at most.
 */
import { join, relative } from "node:path";
import { execa, execaNode } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { formatShard } from "../../harness/shard.ts";
import { SLOW_CHARTS } from "../../model-tests/model-based/slow-charts.ts";
import { testsNextTo } from "../../model-tests/simulator/changes/nearby-tests.ts";
import type { SourceMutant } from "./catalog.ts";

/** A portion of a check, such as some test files or some seeds. */
export interface Suite {
  /** For the reader: says exactly what is run. */
  readonly name: string;

  /** The source files that the suite can depend on. Default: all. */
  readonly concerns?: RegExp;

  /** Runs the suite in a copy of the checkout, up to its first failure. Null if it passes. */
  run(directory: string): Promise<Failure | null>;
}

export interface Failure {
  /** What the check has reported, in one line. */
  readonly finding: string;

  /** The smallest part of the suite that is known to contain the failure. */
  readonly part: Suite;

  /** What has not been run because of the failure; null if nothing is left. */
  readonly rest: Suite | null;
}

const VITEST = "node_modules/vitest/vitest.mjs";

/** A mutant can cause an endless loop. Without one, no process of a suite needs this much. */
const MAX_CPU_SECONDS = 150;

/** A quarter of the simulator's fixed seeds, and of the repeated tests. */
const SIMULATED_RUNS = 250;
const SHARD = { number: 1, count: 4 };

/** The sizes of suites. Smaller ones start more processes, and larger ones repeat more work. */
const SEEDS_PER_SUITE = 50;
const UNIT_TESTS_PER_SUITE = 60;
const SCENARIOS_PER_SUITE = 6;

/** Other mutants shift the delays of a run, so one seed is too few to find the guilty one. */
const SEEDS_PER_RETRY = 4;

/** A mutant that breaks every run is cheaper to find by itself than in a group. */
const FIRST_RUNS = 2;

/** The suites that are quick enough to be run on each mutant by itself. */
export function firstSuites({ file }: SourceMutant): Suite[] {
  const nearby = testsNextTo(file);
  return [simulator(1, FIRST_RUNS), ...(nearby.length === 0 ? [] : [tests(nearby)])];
}

/** All suites. Those that kill most for their time come first. */
export async function shortSuites(): Promise<Suite[]> {
  const seeds = Array.from({ length: SIMULATED_RUNS / SEEDS_PER_SUITE }, (_, index) =>
    simulator(1 + index * SEEDS_PER_SUITE, SEEDS_PER_SUITE),
  );

  // The tests of the tools would notice only that the source has changed.
  const unitTests = (await testFiles("--project=core", "--project=unit")).filter(
    (file) => !/^(bench|scripts)\//.test(file),
  );
  const scenarios = await testFiles(
    ...["scenarios", "storage", "availability"].map((check) => `model-tests/${check}/`),
  );

  return [
    ...seeds,
    ...portions(unitTests, UNIT_TESTS_PER_SUITE).map(tests),
    ...SLOW_CHARTS.map((chart) => program("model-based", "model-tests/model-based", [chart])),
    ...portions(scenarios, SCENARIOS_PER_SUITE).map(tests),
    program("operators", "model-tests/operators", ["--from=1", "--runs=25"]),
    program("fuzz", "test/fuzz", ["--from=1", "--runs=10"]),
    { ...program("proof", "model-tests/proof", []), concerns: /^spec\/proof\// },
  ];
}

/** These test files, by their paths in the checkout. */
function tests(files: readonly string[]): Suite {
  const [first, ...others] = files;
  const suite: Suite = {
    name: others.length === 0 ? first! : `${first} and ${others.length} more test files`,

    async run(directory) {
      const { failed, output } = await runNode(directory, VITEST, [
        "run",
        "--bail=1",
        "--maxWorkers=1",
        "--reporter=default",
        "--experimental.fsModuleCache",
        `--testTimeout=${stretched(60_000)}`,
        `--experimental.fsModuleCachePath=${join(directory, "vitest-cache")}`,
        ...files,
      ]);
      if (!failed) return null;

      // A file that ends its process is not named, so then all that have not passed are suspects.
      const passed = [...output.matchAll(/^ ✓ .*?(\S+\.test\.ts) /gm)].map(([, file]) => file);
      const open = files.filter((file) => !passed.includes(file));
      const named = /^ FAIL .*?(\S+\.test\.ts)/m.exec(output)?.[1];
      const rest = named === undefined ? [] : open.filter((file) => file !== named);
      return {
        finding: findingIn(output),
        part: named === undefined && open.length === 0 ? suite : tests(named ? [named] : open),
        rest: rest.length === 0 ? null : tests(rest),
      };
    },
  };
  return suite;
}

function simulator(from: number, runs: number): Suite {
  const args = ["--threads=1", "--no-explain", `--from=${from}`, `--runs=${runs}`];
  const whole = program("simulator", "model-tests/simulator", args);

  return {
    name: `simulator --from ${from} --runs ${runs}`,

    async run(directory) {
      const failure = await whole.run(directory);
      if (failure === null) return null;

      const seed = Number(/--seed (\d+)/.exec(failure.finding)?.[1] ?? from);
      const retried = Math.min(SEEDS_PER_RETRY, from + runs - seed);
      const left = from + runs - seed - retried;
      return {
        finding: failure.finding,
        part: simulator(seed, retried),
        rest: left === 0 ? null : simulator(seed + retried, left),
      };
    },
  };
}

/** A check with a command line of its own, in the `main.ts` of this folder. */
function program(check: string, folder: string, args: readonly string[]): Suite {
  const suite: Suite = {
    name: [check, ...args].join(" "),

    async run(directory) {
      const { failed, output } = await runNode(directory, `${folder}/main.ts`, args);
      return failed ? { finding: findingIn(output), part: suite, rest: null } : null;
    },
  };
  return suite;
}

/** The limit is on CPU time, so that it does not depend on other processes. */
async function runNode(cwd: string, main: string, args: readonly string[]) {
  const limited = `ulimit -t ${MAX_CPU_SECONDS}; exec "$@"`;
  const { failed, all } = await execa(
    "sh",
    ["-c", limited, "sh", process.execPath, main, ...args],
    {
      cwd,
      all: true,
      reject: false,
      env: { ZOETROPE_SKIP_BUILD: "1", NO_COLOR: "1", TEST_SHARD: formatShard(SHARD) },
    },
  );
  return { failed, output: all };
}

/** The first complaint in the output of a check, and how to replay it if the check says so. */
function findingIn(output: string): string {
  const complaint = /^ *(VIOLATION|Violation|\w*Error\b).*/m.exec(output)?.[0];
  const lastLine = output.trim().split("\n").at(-1)!;
  const seed = /replay: .*( --seed \d+)/.exec(output)?.[1] ?? "";
  return `${(complaint ?? lastLine).trim().slice(0, 100)}${seed}`;
}

/** The test files that vitest selects with these arguments. */
async function testFiles(...args: string[]): Promise<string[]> {
  const root = inCheckout(".");
  const { stdout } = await execaNode(VITEST, ["list", "--filesOnly", ...args, "--json"], {
    cwd: root,
  });
  return (JSON.parse(stdout) as { file: string }[]).map(({ file }) => relative(root, file)).sort();
}

function portions<T>(items: readonly T[], size: number): T[][] {
  const count = Math.ceil(items.length / size);
  return Array.from({ length: count }, (_, index) => items.slice(index * size, (index + 1) * size));
}
