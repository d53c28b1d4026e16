/**
 * The command line of `npm run faults`, and how its options become plans: the runs of a tier (a
 * named set of runs), a single run, or a comparison with Apache ZooKeeper.
 */
import { resolve } from "node:path";
import { InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { HOST } from "../../harness/processes/ports.ts";
import { SYSTEM_OPTIONS, systemOf } from "../../harness/processes/system.ts";
import { commandOf, prefixOf } from "../../harness/tools.ts";
import {
  atLeast,
  commaList,
  commandLine,
  integer,
  type OptionsOf,
  UsageError,
} from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import type { ServerAddress } from "../../src/client/io.ts";
import type { ComparisonPlan } from "../availability/compare.ts";
import { SCENARIOS } from "../availability/scenarios.ts";
import { adapterLacks } from "../given-ensemble/adapter.ts";
import { givenOf } from "../given-ensemble/options.ts";
import { EVERYTHING, NEMESES, NONE } from "../nemeses/index.ts";
import { isForProgram, PROGRAM_NEMESES } from "../nemeses/program.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { CONNECT_VARIABLE, SESSION_SECONDS } from "./program.ts";
import {
  ENDLESS_SECONDS,
  FAULT_SECONDS,
  faultsIn,
  planRun,
  type RunPlan,
  TIERS,
  type Tier,
  tierPlans,
} from "./tiers.ts";

interface Described {
  readonly name: string;
  readonly about: string;
}

/** The options that ask for one run instead of a tier. */
const SINGLE_RUN = ["workload", "nemesis", "seconds", "faultSeconds", "servers", "run", "listen"];

/**
 * The logs of a running ensemble do not reach back to an empty tree, so they cannot be replayed.
 */
const NOT_WITH_PROGRAMS = ["workload", "load", "dataDirs"];

/** The default length of a run with a program, which has room for all its default faults. */
const PROGRAM_SECONDS = 120;

const TIER_LIST = Object.entries(TIERS).map(([name, { about }]) => ({ name: name as Tier, about }));

export const command = commandLine(
  prefixOf("faults"),
  "Runs an ensemble of real processes under load, injects faults, " +
    "and records what clients saw in runs/<time>-<seed>.\n" +
    `  Check the history with: ${commandOf("check:linearizability")}. ` +
    "For your own ensemble, see docs/check-your-ensemble.md.\n\n" +
    "  Exit code: 0 a run was recorded, whatever it shows; 2 wrong usage; 130 interrupted.",
)
  .addOption(
    new Option("--tier <name>", "a predefined set of runs; see Tiers below")
      .choices(TIER_LIST.map(({ name }) => name))
      .default("smoke")
      .conflicts(SINGLE_RUN),
  )
  .option("--seed <n>", "repeats the fault schedule of an earlier run with this seed", integer(0))
  .option("--load <x>", "multiplies the rate of every workload", atLeast(0.01), 1)
  .option("--out <dir>", "directory for the run folders", "runs")
  .option("--list", "shows the names of workloads, nemeses (kinds of faults) and scenarios")
  .addOption(
    new Option(
      "--compare [a,b]",
      "measures how much these scenarios of lasting faults disturb clients, on Zoetrope and on " +
        "Apache ZooKeeper (from ZOOKEEPER_HOME, or Debian's package). Accepts --seconds and " +
        "--servers. All scenarios together take 40 minutes",
    )
      .argParser(namesOf(SCENARIOS))
      .preset("all")
      .conflicts([
        "tier",
        "peer",
        "command",
        "image",
        "connect",
        "load",
        "workload",
        "nemesis",
        "faultSeconds",
        "run",
        "listen",
        "sessionSeconds",
      ]),
  )
  .optionsGroup("One run instead of a tier:")
  .option("--workload <a,b>", "what the clients do; --list shows the names", namesOf(WORKLOADS), [
    "generated",
  ])
  .option(
    "--nemesis <a,b>",
    `kinds of faults, one after the other; "${EVERYTHING}": concurrently, "${NONE}": no faults`,
    namesOf([...NEMESES, ...PROGRAM_NEMESES, { name: EVERYTHING }, { name: NONE }]),
    ["kill-leader", "pause-leader", "partition-leader"],
  )
  .option(
    "--seconds <n>",
    `length of the load phase; ${PROGRAM_SECONDS} with --run`,
    atLeast(1),
    60,
  )
  .option("--fault-seconds <n>", `how long a fault lasts (default: ${FAULT_SECONDS})`, atLeast(0.1))
  .option("--servers <n>", "number of servers, such as 3 or 5", integer(1), 3)
  .optionsGroup("Your own program instead of the workloads (docs/check-your-program.md):")
  .addOption(
    new Option(
      "--run <command>",
      `runs this shell command with a connect string in $${CONNECT_VARIABLE}, and records what ` +
        "it sends and receives. The run ends with the program, or stops it after --seconds. " +
        "The default faults then also lose its requests and responses, cut off its sessions, " +
        "pause its processes, and make its reads stale",
    ).conflicts(NOT_WITH_PROGRAMS),
  )
  .addOption(
    new Option(
      "--listen <[host:]port>",
      "records a program that you start yourself. The proxy of the first server listens here, " +
        "and the others on the next ports. With --connect, it records until Ctrl-C",
    )
      .argParser(parseListen)
      .conflicts(NOT_WITH_PROGRAMS),
  )
  .addOption(
    new Option(
      "--session-seconds <n>",
      "the longest session timeout that the servers grant your program, whatever it asks for " +
        `(default: ${SESSION_SECONDS})`,
    )
      .argParser(integer(1, 3600))
      .conflicts("connect"),
  )
  .optionsGroup("To test other servers, which this command configures and starts:")
  .addOption(SYSTEM_OPTIONS.peer)
  .addOption(SYSTEM_OPTIONS.command)
  .addOption(SYSTEM_OPTIONS.image)
  .addOption(SYSTEM_OPTIONS.serverBuild)
  .optionsGroup(
    "To test a running ensemble ({id}, {host} and {port} in a command stand for the server):",
  )
  .addOption(
    new Option(
      "--connect <string>",
      "the ensemble's connect string. The workloads write only below one new znode, which is " +
        "removed at the end. The run injects faults only if you give --nemesis",
    ).conflicts([...Object.keys(SYSTEM_OPTIONS), "tier", "servers"]),
  )
  .option("--stop <command>", "shell command that stops a server, preferably with SIGKILL")
  .option("--start <command>", "shell command that starts a server in the background")
  .option("--pause <command>", "shell command that freezes a server")
  .option("--resume <command>", "shell command that resumes a frozen server")
  .option("--isolate <command>", "shell command that cuts a server off from the others")
  .option("--rejoin <command>", "shell command that reconnects an isolated server")
  .option(
    "--adapter <file>",
    "a JavaScript module that exports some of these six actions as functions",
  )
  .option(
    "--containers <a,b>",
    "the servers' containers, which podman or docker then stops and pauses",
    commaList,
  )
  .option(
    "--data-dirs <a,b>",
    "the servers' data directories; their transaction logs are copied for the checker",
    commaList,
  )
  .addHelpText("after", `\nTiers:\n${tableOf(TIER_LIST)}`);

/**
 * The runs that the options ask for.
 * @throws UsageError
 */
export async function plansOf(options: OptionsOf<typeof command>): Promise<readonly RunPlan[]> {
  const { seed = anySeed(), load, faultSeconds, run, listen, sessionSeconds } = options;
  const hasProgram = run !== undefined || listen !== undefined;
  if (sessionSeconds !== undefined && !hasProgram) {
    throw new UsageError("--session-seconds needs --run or --listen.");
  }

  const isDefault = (name: string) => command.getOptionValueSource(name) !== "cli";
  const given = await givenOf(options);
  const subject = { seed, load, system: given ?? systemOf(options) };
  if (given === null && SINGLE_RUN.every(isDefault)) return tierPlans(options.tier, subject);

  let { nemesis: nemeses, seconds } = options;

  // Somebody's own ensemble gets faults only if they are asked for.
  if (isDefault("nemesis") && given !== null) {
    nemeses = [NONE];
  } else if (isDefault("nemesis") && hasProgram) {
    nemeses = [...PROGRAM_NEMESES.map(({ name }) => name), ...nemeses];
  }
  if (isDefault("seconds") && hasProgram) {
    seconds = run === undefined && given !== null ? ENDLESS_SECONDS : PROGRAM_SECONDS;
  }

  if (!hasProgram && !nemeses.includes(EVERYTHING) && nemeses.some(isForProgram)) {
    throw new UsageError(`The nemesis ${nemeses.find(isForProgram)} needs --run or --listen.`);
  }
  if (run?.trim() === "") throw new UsageError("--run needs the command that starts your program.");

  const plan = planRun({
    ...subject,
    servers: given?.addresses.length ?? options.servers,
    seconds,
    faultSeconds,
    workloads: hasProgram ? [] : options.workload,
    program: hasProgram ? { command: run ?? null, listen, sessionSeconds } : undefined,
    nemeses,
  });

  for (const name of nemeses.filter((nemesis) => nemesis !== NONE && nemesis !== EVERYTHING)) {
    const reason = isForProgram(name) ? null : given && adapterLacks(given.adapter, name);
    if (reason !== null) throw new UsageError(`The nemesis ${name} cannot run: ${reason}.`);
    if (faultsIn({ ...plan, seconds: seconds - 0.5 }) < 1) {
      throw new UsageError(
        `A run of ${seconds} seconds is too short for any fault. Give more ` +
          "--seconds, or use --nemesis none.",
      );
    }
  }
  return [plan];
}

/** The plan for `--compare` with the scenarios of these names. */
export function comparisonOf(
  options: OptionsOf<typeof command>,
  names: readonly string[],
): ComparisonPlan {
  const { seed = anySeed(), seconds, servers, serverBuild = null, out } = options;
  if (servers < 3) command.error("A comparison needs at least 3 servers.");

  const scenarios = SCENARIOS.filter(({ name }) => names.includes(name));
  return {
    scenarios,
    seed,
    seconds,
    servers,
    serverBuild,
    directory: resolve(out, "comparisons", folderName(seed)),
  };
}

/** The current time and the seed, such as `2025-01-31-12-00-00-42`. */
export function folderName(seed: number): string {
  return `${new Date().toISOString().slice(0, 19).replaceAll(/[:T]/g, "-")}-${seed}`;
}

/** Parses `2281`, `0.0.0.0:2281` or `[::1]:2281`. */
function parseListen(text: string): ServerAddress {
  const [, host = HOST, port] = /^(?:\[?([^[\]]+?)\]?:)?(\d+)$/.exec(text) ?? [];
  if (!(Number(port) >= 1 && Number(port) <= 65_535)) {
    throw new InvalidArgumentError("It must be a port such as 2281, or an address: 0.0.0.0:2281.");
  }
  return { host, port: Number(port) };
}

function anySeed(): number {
  return 1 + Math.floor(Math.random() * 1e6);
}

/** The output of `--list`. */
export function list(): string {
  return (
    `Workloads\n${tableOf(WORKLOADS)}\n\nNemeses\n${tableOf(NEMESES)}\n\n` +
    `Nemeses for --run and --listen\n${tableOf(PROGRAM_NEMESES)}\n\n` +
    `Scenarios for --compare\n${tableOf(SCENARIOS)}\n`
  );
}

function tableOf(items: readonly Described[]): string {
  const rows = items.map(({ name, about }) => [name, about]);
  return formatTable(rows, { indent: 2 }).join("\n");
}

/** Parser of a list of these names, or "all". */
function namesOf(items: readonly { readonly name: string }[]): (text: string) => string[] {
  const known = items.map(({ name }) => name);
  return (text) => {
    const asked = text === "all" ? known : text.split(",");
    const unknown = asked.find((name) => !known.includes(name));
    if (unknown !== undefined) {
      throw new InvalidArgumentError(`There is no "${unknown}"; --list shows the names.`);
    }
    return asked;
  };
}
