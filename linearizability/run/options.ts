/** The command line of `npm run faults`. */
import { resolve } from "node:path";
import { InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { atLeast, commandLine, integer, type OptionsOf } from "../../src/cli/command-line.ts";
import { formatTable } from "../../src/cli/table.ts";
import type { ComparisonPlan } from "../calm/compare.ts";
import { SCENARIOS } from "../calm/scenarios.ts";
import { isBuild } from "../cluster/launch.ts";
import { EVERYTHING, NEMESES, NONE } from "../nemeses/index.ts";
import { WORKLOADS } from "../workloads/index.ts";
import { planRun, type RunPlan, TIERS, type Tier, tierPlans } from "./tiers.ts";

interface Described {
  readonly name: string;
  readonly about: string;
}

/** The options that ask for one run instead of a tier. */
const SINGLE_RUN = ["workload", "nemesis", "seconds", "servers"];
const TIER_LIST = Object.entries(TIERS).map(([name, { about }]) => ({ name: name as Tier, about }));

export const command = commandLine(
  "npm run faults --",
  `Runs an ensemble of real processes under load, injects faults, and records what clients saw in runs/<time>-<seed>.
  Check the record with: npm run check:linearizability`,
)
  .addOption(
    new Option("--tier <name>", "a set of runs")
      .choices(TIER_LIST.map(({ name }) => name))
      .default("smoke")
      .conflicts(SINGLE_RUN),
  )
  .option("--seed <n>", "repeats the schedule of an earlier run", integer(0))
  .option("--load <x>", "multiplies the rate of every workload", atLeast(0.01), 1)
  .addOption(
    new Option("--peer <system>", "the servers to test").choices(["zoetrope", "zookeeper"]).default("zoetrope"),
  )
  .option("--server-build <dir>", "tests another build, such as an earlier one or one with a planted fault", buildIn)
  .option("--out <dir>", "directory for the run folders", "runs")
  .option("--list", "shows the names of workloads, nemeses and scenarios")
  .addOption(
    new Option(
      "--compare [a,b]",
      "shows how much lasting faults disturb Zoetrope and Apache ZooKeeper (ZOOKEEPER_HOME, or Debian's); takes --seconds and --servers; all scenarios take half an hour",
    )
      .argParser(namesOf(SCENARIOS))
      .preset("all")
      .conflicts(["tier", "peer", "load", "workload", "nemesis"]),
  )
  .optionsGroup("One run instead of a tier:")
  .option("--workload <a,b>", "the workloads", namesOf(WORKLOADS), ["register", "pipeline", "watch"])
  .option(
    "--nemesis <a,b>",
    `kinds of faults, one after the other; "${EVERYTHING}": all at once, "${NONE}": no faults`,
    namesOf([...NEMESES, { name: EVERYTHING }, { name: NONE }]),
    ["kill-leader", "pause-leader", "partition-leader"],
  )
  .option("--seconds <n>", "length of the load phase", atLeast(1), 60)
  .option("--servers <n>", "number of servers, such as 3 or 5", integer(1), 3)
  .addHelpText("after", `\nTiers:\n${tableOf(TIER_LIST)}`);

export function plansOf(options: OptionsOf<typeof command>): readonly RunPlan[] {
  const { seed = anySeed(), load, peer, serverBuild = null } = options;
  const subject = { seed, load, kind: peer === "zookeeper" ? "apache" : peer, serverBuild } as const;
  if (SINGLE_RUN.every((name) => command.getOptionValueSource(name) === "default"))
    return tierPlans(options.tier, subject);
  const { servers, seconds, workload: workloads, nemesis: nemeses } = options;
  return [planRun({ ...subject, servers, seconds, workloads, nemeses })];
}

export function comparisonOf(options: OptionsOf<typeof command>, names: readonly string[]): ComparisonPlan {
  const { seed = anySeed(), seconds, servers, serverBuild = null, out } = options;
  if (servers < 3) command.error("A comparison needs at least 3 servers.");
  const scenarios = SCENARIOS.filter(({ name }) => names.includes(name));
  return { scenarios, seed, seconds, servers, serverBuild, directory: resolve(out, "comparisons", folderName(seed)) };
}

export function folderName(seed: number): string {
  return `${new Date().toISOString().slice(0, 19).replaceAll(/[:T]/g, "-")}-${seed}`;
}

function anySeed(): number {
  return 1 + Math.floor(Math.random() * 1e6);
}

export function list(): string {
  return `Workloads\n${tableOf(WORKLOADS)}\n\nNemeses\n${tableOf(NEMESES)}\n\nScenarios for --compare\n${tableOf(SCENARIOS)}\n`;
}

function tableOf(items: readonly Described[]): string {
  const rows = items.map(({ name, about }) => [name, about]);
  return formatTable(rows, { indent: 2 }).join("\n");
}

function buildIn(directory: string): string {
  if (isBuild(directory)) return resolve(directory);
  throw new InvalidArgumentError("There is no build of a server: make one with tsc -p tsconfig.build.json --outDir.");
}

/** Parser of a list of these names, or "all". */
function namesOf(items: readonly { readonly name: string }[]): (text: string) => string[] {
  const known = items.map(({ name }) => name);
  return (text) => {
    const asked = text === "all" ? known : text.split(",");
    const unknown = asked.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new InvalidArgumentError(`There is no "${unknown}"; --list shows the names.`);
    return asked;
  };
}
