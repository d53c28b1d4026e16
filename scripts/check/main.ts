/**
 * `npm run check`: runs the static checks, and everything that is too slow for `npm test` or needs
 * more than Node.js. With a name, it runs one of these checks. checks.ts lists them.
 */
import { randomInt } from "node:crypto";
import { availableParallelism, totalmem } from "node:os";
import { type Command, Option } from "@commander-js/extra-typings";
import { execa, execaSync } from "execa";
import { ensureBuilt, inCheckout } from "../../harness/checkout.ts";
import { EVERYTHING, formatShard, parseShard, type Shard } from "../../harness/shard.ts";
import {
  commandLine,
  integer,
  type OptionsOf,
  runnable,
  runTool,
  UsageError,
} from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import { closestName } from "../../src/common/suggestion.ts";
import {
  CHECKS,
  type Check,
  type Extent,
  isDue,
  SHARDS,
  STAGES,
  type TestCheck,
} from "./checks.ts";
import { type Invocation, invocationOf, selectionOf } from "./invocation.ts";
import { runStage } from "./stage.ts";
import { workflowJobs } from "./workflow.ts";

/** The largest searches need about this much memory. */
const BYTES_PER_JOB = 1.5e9;

const MAX_SEED = 1e9;

const command = withExtentOptions(
  commandLine(
    "npm run check --",
    `Runs the static checks. If they pass, it runs the deep checks: the tests and searches that npm
    test leaves out. A check that fails prints its output, and the command that repeats it.

    Work that is repeated, such as mutants and seeds, is divided into ${SHARDS} shards. A run takes
    only one shard. The commit chooses which, so that all get their turn.

    With a name, it runs only that check. Options of the check itself follow the name, and
    replace its usual arguments, including the shard. npm run check -- NAME --help lists these
    options.

    Exit code: 0 all passed, 1 a check failed, 2 wrong usage.`,
  ),
)
  .argument("[name]", "only this check")
  .argument("[arguments...]", "arguments of that check")
  .passThroughOptions()
  .option("--list", "show the checks, how long each takes, and what it shows")
  .addOption(new Option("--stage <name>", "only this stage").choices(["static", "deep"] as const))
  .option("--jobs <n>", "number of cores to use", integer(1), defaultJobs())
  .option("--results <dir>", "where vitest writes the results of each check as JSON")
  .option("--workflow-jobs", "only print the jobs of the GitHub workflow, as JSON");

type Options = OptionsOf<typeof command>;

await runTool(command, (name, args, options) => {
  if (options.workflowJobs) {
    console.log(JSON.stringify(workflowJobs(extentOf(options))));
    return 0;
  }
  if (name === undefined) return options.list ? list(options) : runAll(options);

  if (options.list || options.stage !== undefined) {
    throw new UsageError("--list and --stage cannot be used with the name of a check.");
  }
  const check = checkNamed(name);
  return "tests" in check ? runTests(check, args, options) : runProgram(check, args, options);
});

/** The options that say how much to check. */
function withExtentOptions(declared: Command) {
  return declared
    .option("--nightly", "all shards, new seeds, and the full version of each check")
    .option("--shard <n/of>", `this shard instead of the commit's, such as 2/${SHARDS}`, parseShard)
    .option(
      "--seed <n>",
      "first seed of the random checks (default: their fixed seeds, or a new one with --nightly)",
      integer(1, MAX_SEED),
    );
}

function stagesOf({ stage }: Options): (readonly Check[])[] {
  return stage === undefined ? Object.values(STAGES) : [STAGES[stage]];
}

function list(options: Options): number {
  const rows = stagesOf(options)
    .flat()
    .map(({ name, seconds, shows, showsInFull, isOnlyNightly }) => {
      const inFull = showsInFull === undefined ? "" : ` (with --shard 1/1 also: ${showsInFull})`;
      return [name, `${seconds} s`, shows + (isOnlyNightly ? " (only with --nightly)" : inFull)];
    });
  console.log(formatTable(rows, { right: [1] }).join("\n"));

  console.error("\nnpm run check -- NAME runs one. The times are for one core, without --nightly.");
  return 0;
}

async function runAll(options: Options): Promise<number> {
  const extent = { ...extentOf(options), cores: 1 };
  console.log(describe(extent));

  for (const checks of stagesOf(options)) {
    // Otherwise the first checks would wait for each other's builds, with their time limits
    // running.
    if (checks === STAGES.deep) ensureBuilt("bundle", "pages");

    const due = checks.filter((check) => isDue(check, extent));
    if (!(await runStage(due, extent, options))) return 1;
  }

  const which = options.stage === undefined ? "All checks" : `The ${options.stage} checks`;
  console.log(`${which} passed (${Math.round(process.uptime())} s).`);
  return 0;
}

/** Runs a check that has a command line of its own. */
function runProgram(check: Check, typed: readonly string[], options: Options): Promise<number> {
  const inner = extentOptionsIn(typed);
  const args = inner === null ? typed : [];
  const extent = extentOf({ ...options, ...inner });

  const hasExtent = options.nightly || options.shard !== undefined || options.seed !== undefined;
  if (args.length > 0 && hasExtent) {
    throw new UsageError(
      `--nightly, --shard and --seed choose the usual arguments of ${check.name}, but you have ` +
        `replaced these by "${args.join(" ")}". Give only one of the two.`,
    );
  }

  if ("program" in check) {
    const dependsOnExtent = args.length === 0 && check.args !== undefined;
    if (dependsOnExtent) console.error(describe(extent));
    if (!args.includes("--help")) ensureBuilt("bundle");
  }
  return runInTerminal(invocationOf(check, extent, { args }));
}

/**
 * `--nightly` and `--shard` may also follow the name of a program. Returns null if the arguments
 * are the program's own, as `--seed` by itself is.
 */
function extentOptionsIn(typed: readonly string[]) {
  if (!typed.some((arg) => /^--(nightly|shard)\b/.test(arg))) return null;

  const parser = withExtentOptions(commandLine("npm run check --", ""));
  const { operands, unknown } = parser.parseOptions([...typed]);
  return operands.length + unknown.length === 0 ? parser.opts() : null;
}

/** Runs a check that consists of test files. */
function runTests(check: TestCheck, typed: readonly string[], outer: Options): Promise<number> {
  const testCommand = withExtentOptions(
    commandLine(
      `npm run check -- ${check.name}`,
      `Runs the tests which show that ${check.shows}.

      For single files and for more options, use npx vitest run ${selectionOf(check).join(" ")}`,
    ),
  ).option("-t, --title <pattern>", "only the tests whose titles match");

  const run = runnable(testCommand, ({ title, ...inner }) => {
    const extent = extentOf({ ...outer, ...inner });
    console.error(describe(extent));

    const args = title === undefined ? [] : [`--testNamePattern=${title}`];
    return runInTerminal(invocationOf(check, extent, { args, results: outer.results }));
  });
  return run(typed);
}

/** Runs a check with the input and output of this process, and returns its exit code. */
async function runInTerminal({ file, args, env = {} }: Invocation): Promise<number> {
  const options = { cwd: inCheckout("."), stdio: "inherit", reject: false, env } as const;
  const { exitCode = 1 } = await execa(file, args, options);
  return exitCode;
}

/** @throws UsageError if there is no such check */
function checkNamed(name: string): Check {
  const check = CHECKS.find((other) => other.name === name);
  if (check !== undefined) return check;

  // The last four are commands of their own.
  const commands = new Map([
    ...CHECKS.map((other) => [other.name, `npm run check -- ${other.name}`] as const),
    ["linearizability", "npm run check:linearizability"],
    ["test", "npm test"],
    ["faults", "npm run faults"],
    ["bench", "npm run bench"],
  ]);
  const names = [...commands.keys()];
  const meant = closestName(name, names) ?? names.find((other) => other.startsWith(name));

  const hint = meant === undefined ? "" : ` Did you mean ${commands.get(meant)}?`;
  throw new UsageError(
    `There is no check ${JSON.stringify(name)}.${hint}\nnpm run check -- --list shows all.`,
  );
}

function extentOf({ seed, shard, nightly, jobs }: Options): Extent {
  if (nightly && shard !== undefined) {
    throw new UsageError("--nightly takes all shards, so it cannot be used with --shard.");
  }

  return {
    seed: seed ?? (nightly ? randomInt(1, MAX_SEED) : undefined),
    shard: nightly ? EVERYTHING : (shard ?? shardOfCommit()),
    isNightly: nightly === true,
    cores: jobs,
  };
}

/** The hash decides, because a shallow clone cannot count its commits. Without git: the first. */
function shardOfCommit(): Shard {
  const git = execaSync("git", ["rev-parse", "HEAD"], { cwd: inCheckout("."), reject: false });
  const hash = git.failed ? 0 : Number.parseInt(git.stdout.slice(0, 8), 16);
  return { number: (hash % SHARDS) + 1, count: SHARDS };
}

function describe({ seed, shard }: Extent): string {
  const seeds = seed === undefined ? "The seeds are fixed." : `The first seed is ${seed}.`;
  if (shard.count === 1) return `All shards run. ${seeds}`;
  return `Shard ${formatShard(shard)} of the repeated work runs; --nightly runs all. ${seeds}`;
}

/** One job per core, as far as the memory of the machine or its container allows. */
function defaultJobs(): number {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  const jobsInMemory = Math.max(1, Math.floor(memoryBytes / BYTES_PER_JOB));
  return Math.min(availableParallelism(), jobsInMemory);
}
