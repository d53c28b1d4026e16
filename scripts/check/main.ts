/**
 * `npm run check`: static checks, and everything that is too slow for `npm test` or needs more than
 * Node.js.
 */
import { availableParallelism, totalmem } from "node:os";
import { resolve } from "node:path";
import { execa } from "execa";
import {
  commandLine,
  integer,
  type OptionsOf,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { inCheckout } from "../../src/testing/support/checkout.ts";
import { type Check, DEEP, STATIC, testFiles } from "./checks.ts";

const STAGES = Object.entries({ static: STATIC, deep: DEEP });
/** The largest searches need about this much. */
const BYTES_PER_JOB = 1.5e9;

const namesOf = (checks: readonly Check[]): string => checks.map(({ name }) => name).join(", ");
const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
const fittingJobs = Math.min(
  availableParallelism(),
  Math.max(1, Math.floor(memoryBytes / BYTES_PER_JOB)),
);

const command = commandLine(
  "npm run check --",
  "Runs the static checks. " +
    "If they pass, it runs the tests and searches that npm test leaves out, longest first. " +
    "A check that fails prints its output and the command that repeats it.",
)
  .argument(
    "[names...]",
    `${STAGES.map(([stage, checks]) => `${stage}, or any of: ${namesOf(checks)}`).join("; ")} ` +
      "(default: all)",
  )
  .option(
    "--seed <n>",
    "first seed of the random checks (default: their fixed seeds)",
    integer(1, 1e9),
  )
  .option("--jobs <n>", "number of checks at the same time", integer(1), fittingJobs)
  .option("--results <dir>", "where vitest writes the results of each check as JSON")
  .addHelpText("after", "\nExit code: 0 all passed, 1 a check failed, 2 wrong usage.");

type Options = OptionsOf<typeof command>;

let listed: ReturnType<typeof testFiles> | undefined;

async function execute(check: Check, { seed, results }: Options) {
  const env = {
    NO_COLOR: "1",
    VITEST_MAX_WORKERS: "1",
    ...(seed !== undefined && { TEST_SEED: String(seed) }),
  };
  const options = { cwd: inCheckout("."), all: true, reject: false, env } as const;
  if ("command" in check) return execa(check.command, { ...options, shell: true });
  listed ??= testFiles();
  const files = (await listed).flatMap((file) =>
    file.check === check.name ? inCheckout(file.path) : [],
  );
  const json =
    results === undefined
      ? []
      : ["--reporter=json", `--outputFile.json=${resolve(results, check.name)}.json`];
  return execa("npx", ["vitest", "run", "--reporter=default", ...json, ...files], options);
}

async function passes(check: Check, options: Options): Promise<boolean> {
  const { failed, all, durationMs } = await execute(check, options);
  const seed = options.seed === undefined ? "" : ` --seed ${options.seed}`;
  if (failed) console.log(`${all}\n\nTo repeat it: npm run check -- ${check.name}${seed}`);
  const skipped = /^ +Tests .*?(\d+ skipped)/m.exec(all)?.[1];
  const note = skipped === undefined ? "" : `; ${skipped}, because other software is not installed`;
  console.log(
    `${check.name}: ${failed ? "FAILED" : "ok"} (${Math.round(durationMs / 1000)} s${note})`,
  );
  return !failed;
}

/** @returns those that have failed */
async function runAll(checks: readonly Check[], options: Options): Promise<Check[]> {
  const queue = checks.toSorted((a, b) => b.seconds - a.seconds).values();
  const failed: Check[] = [];
  const work = async (): Promise<void> => {
    for (const check of queue) if (!(await passes(check, options))) failed.push(check);
  };
  await Promise.all(Array.from({ length: Math.min(options.jobs, checks.length) }, work));
  return failed;
}

await runTool(command, async (chosen, options) => {
  const known = STAGES.flatMap(([stage, checks]) => [stage, ...checks.map(({ name }) => name)]);
  const unknown = chosen.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new UsageError(`There is no check named ${unknown}.`);
  console.log(options.seed === undefined ? "Seeds: fixed" : `Seed: ${options.seed}`);
  for (const [stage, checks] of STAGES) {
    const wanted = checks.filter(
      ({ name }) => chosen.length === 0 || chosen.includes(stage) || chosen.includes(name),
    );
    const failed = await runAll(wanted, options);
    if (failed.length === 0) continue;
    console.log(`These checks have failed: ${namesOf(failed)}.`);
    return 1;
  }
  console.log(`All checks have passed (${Math.round(process.uptime())} s).`);
  return 0;
});
