/**
 * `npm run check`: runs the static checks, and everything that is too slow for `npm test` or needs
 * more than Node.js. Each check is an npm script (checks.ts); this program runs several at a time.
 */
import { availableParallelism, totalmem } from "node:os";
import { resolve } from "node:path";
import { Option } from "@commander-js/extra-typings";
import { execa } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { commandLine, integer, type OptionsOf, runTool } from "../../src/cli/command-line.ts";
import { type Check, STAGES } from "./checks.ts";
import { runsVitest } from "./npm-scripts.ts";

/** The largest searches need about this much memory. */
const BYTES_PER_JOB = 1.5e9;

const DEFAULT_SEED = 1;

/** The lines of a failed check that say what has failed. The summary repeats the first of them. */
const FAILURE_LINE = /^ *(FAIL |\w*Error: |VIOLATION|Violation|SURVIVED|NO VERDICT|replay: )/;
const MAX_FAILURE_LINES = 6;

interface Failure {
  readonly script: string;
  readonly output: string;
}

const command = commandLine(
  "npm run check --",
  "Runs the static checks. If they pass, it runs the deep checks, longest first: the tests and " +
    "searches that npm test leaves out. A check that fails prints its output and the command " +
    "that repeats it. To run one check, use its own script, such as npm run check:proof.",
)
  .addOption(new Option("--stage <name>", "only this stage").choices(["static", "deep"] as const))
  .option(
    "--seed <n>",
    "first seed of the random checks (default: their fixed seeds)",
    integer(1, 1e9),
  )
  .option("--nightly", "also the longest searches, which CI runs at night")
  .option("--jobs <n>", "number of checks at the same time", integer(1), defaultJobs())
  .option("--results <dir>", "where vitest writes the results of each check as JSON")
  .addHelpText("after", "\nExit code: 0 all passed, 1 a check failed, 2 wrong usage.");

type Options = OptionsOf<typeof command>;

await runTool(command, async (options) => {
  console.log(options.seed === undefined ? "Seeds: fixed" : `Seed: ${options.seed}`);

  for (const [stage, checks] of Object.entries(STAGES)) {
    if (options.stage !== undefined && options.stage !== stage) continue;

    const failed = await runAll(checks, options);
    if (failed.length > 0) {
      console.log(summaryOf(failed));
      return 1;
    }
  }

  console.log(`All checks have passed (${Math.round(process.uptime())} s).`);
  return 0;
});

/** One job per core, as far as the memory of the machine or its container allows. */
function defaultJobs(): number {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  const jobsInMemory = Math.max(1, Math.floor(memoryBytes / BYTES_PER_JOB));
  return Math.min(availableParallelism(), jobsInMemory);
}

/** Runs the checks, `options.jobs` at a time, and returns those that have failed. */
async function runAll(checks: readonly Check[], options: Options): Promise<Failure[]> {
  // The workers share one iterator. Long checks start first, so that all workers end together.
  const queue = checks.toSorted((a, b) => b.seconds - a.seconds).values();
  const failed: Failure[] = [];

  const work = async (): Promise<void> => {
    for (const check of queue) {
      const failure = await run(check, options);
      if (failure !== null) failed.push(failure);
    }
  };

  await Promise.all(Array.from({ length: Math.min(options.jobs, checks.length) }, work));
  return failed;
}

/** Runs one check and prints its verdict. Its own output is shown only if it fails. */
async function run(check: Check, { seed, results, nightly }: Options): Promise<Failure | null> {
  const { script } = check;
  const args = check.args?.(seed ?? DEFAULT_SEED, { isNightly: nightly === true }) ?? [];
  const reporters = results !== undefined && runsVitest(script) ? jsonReport(script, results) : [];

  const { failed, all, durationMs } = await execa(
    "npm",
    ["run", "--silent", script, "--", ...args, ...reporters],
    {
      cwd: inCheckout("."),
      all: true,
      reject: false,
      env: {
        NO_COLOR: "1",
        VITEST_MAX_WORKERS: "1",
        ...(seed !== undefined && { TEST_SEED: String(seed) }),
      },
    },
  );

  if (failed) console.log(`${all}\n\nTo repeat it: ${commandToRepeat(script, args, seed)}`);

  const skipped = /^ +Tests .*?(\d+ skipped)/m.exec(all)?.[1];
  const remark =
    skipped === undefined ? "" : `; ${skipped}, because other software is not installed`;
  const seconds = Math.round(durationMs / 1000);
  console.log(`${script}: ${failed ? "FAILED" : "ok"} (${seconds} s${remark})`);

  return failed ? { script, output: all } : null;
}

/** The whole output of a failure may be thousands of lines further up, so its gist is repeated. */
function summaryOf(failures: readonly Failure[]): string {
  const lines = failures.flatMap(({ script, output }) => {
    const gist = output.split("\n").filter((line) => FAILURE_LINE.test(line));
    return [script, ...gist.slice(0, MAX_FAILURE_LINES).map((line) => `  ${line.trim()}`)];
  });
  return ["", "These checks have failed:", ...lines].join("\n");
}

/** The options with which vitest also writes its results to a file in `directory`. */
function jsonReport(script: string, directory: string): string[] {
  const file = resolve(directory, `${script.replace(":", "-")}.json`);
  return ["--reporter=default", "--reporter=json", `--outputFile.json=${file}`];
}

function commandToRepeat(script: string, args: readonly string[], seed?: number): string {
  const variables = seed === undefined ? "" : `TEST_SEED=${seed} `;
  const quoted = args.map((arg) => (arg.includes(" ") ? `"${arg}"` : arg));
  const options = args.length === 0 ? "" : ` -- ${quoted.join(" ")}`;
  return `${variables}npm run ${script}${options}`;
}
