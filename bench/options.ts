/** The command line of `npm run bench`, and the options of each of its modes. */

import { randomInt } from "node:crypto";
import { Option } from "@commander-js/extra-typings";
import { IS_PACKAGE } from "../harness/checkout.ts";
import { peerOption } from "../harness/processes/system.ts";
import { prefixOf } from "../harness/tools.ts";
import {
  commaList,
  commandLine,
  integer,
  type OptionsOf,
  positive,
  UsageError,
} from "../src/cli/command-line.ts";
import { MINUTES } from "./comparison/compare.ts";
import { HEADLINE_LOADS, LOAD_NAMES, type LoadName } from "./comparison/loads.ts";
import { HISTORY } from "./paths.ts";
import { LATENCY_LOAD, RUN_SECONDS, SETS, type SetName } from "./scenarios.ts";
import { SLOWDOWN_NAMES, type SlowdownName } from "./slowdowns/catalogue.ts";

/** Compares two revisions. */
export interface CompareOptions {
  readonly kind: "compare";

  /** The revision to compare with; null lets the bench choose it. */
  readonly against: string | null;

  readonly loads: readonly LoadName[];
  readonly minutes: number;

  /** The folder with the earlier runs. */
  readonly history: string;

  readonly failsUndecided: boolean;
  readonly out: string | null;
  readonly dataDir: string | null;
  readonly serverBuild: string | null;
  readonly slowdown: SlowdownName | null;
}

/** Prints tables of the speeds of one or more systems. */
export interface MeasureOptions {
  readonly kind: "measure";
  readonly set: SetName;

  /** Decides the sizes of the set "wide". */
  readonly seed: number;

  /** Parts of scenario names; empty: all scenarios of the set. */
  readonly only: readonly string[];

  /** The value of `--peer`; undefined for no comparison. */
  readonly peer: string | undefined;

  readonly rounds: number;

  /** If given, it replaces each scenario's own length of a run. */
  readonly seconds: number | undefined;

  /** The file for the results; null for a new one in runs/bench. */
  readonly out: string | null;

  /** Directory for the servers' data. */
  readonly dataDir: string | null;

  readonly profile: boolean;

  /** Whether requests use TLS. Scenarios without a load are then omitted. */
  readonly tls: boolean;

  /** The build that our servers run; null for that of this checkout. */
  readonly serverBuild: string | null;

  /** The slowdown that is planted in our servers; null for none. */
  readonly slowdown: SlowdownName | null;
}

/** Puts load on servers that run already. */
export interface ConnectOptions
  extends Pick<MeasureOptions, "only" | "rounds" | "seconds" | "out"> {
  readonly kind: "connect";
  readonly connectString: string;
}

export type BenchOptions =
  | CompareOptions
  | ConnectOptions
  | MeasureOptions
  | { readonly kind: "publish"; readonly file: string };

/** The options that need servers which the bench starts itself. */
const OWN_SERVERS = ["set", "seed", "peer", "profile", "tls"];

/** The options that ask for a measurement of speed instead of a comparison of revisions. */
const MEASURING = [...OWN_SERVERS, "only", "rounds", "seconds", "connect"];

const ROUNDS = 5;

const MAX_SEED = 1_000_000;

const ONLY_CONNECT =
  "This package can measure only running servers: use --connect, and with it --only, --rounds, " +
  "--seconds and --out. All the rest needs a clone of Zoetrope's repository.\n\n";

export const command = commandLine(
  prefixOf("bench"),
  `${IS_PACKAGE ? ONLY_CONNECT : ""}Without options: shows whether your change made the
  throughput, latency or round trip of a read-heavy load worse. Changed files are compared with
  HEAD, a branch with the commit at which it left main, and an unchanged main with a recent commit.
  That commit is built, and its servers alternate with those of the working tree. Takes up to five
  minutes, and needs an otherwise idle machine. If something is slower, both are then profiled to
  show the cause. The run is added to a history, which its page shows.

  Exit code: 1 if something is confirmed to be worse, and 2 if nothing could be measured. An
  undecided result is not a failure.`,
)
  .option("--out <file>", "file for the results as JSON; the others are written next to it")
  .option("--data <dir>", "directory for the servers' data")
  .option("--server-build <dir>", "run Zoetrope servers from the sources in this checkout")
  .addOption(
    new Option("--planted-slowdown <name>", "slow Zoetrope's servers down, to test the bench")
      .choices(SLOWDOWN_NAMES)
      .conflicts("serverBuild"),
  )
  .optionsGroup("To compare with another commit:")
  .addOption(
    new Option("--against <revision>", "the commit, tag or branch to compare with").conflicts(
      MEASURING,
    ),
  )
  .addOption(
    new Option("--loads <names...>", `the loads to compare; default: ${HEADLINE_LOADS.join(", ")}`)
      .choices(LOAD_NAMES)
      .conflicts(MEASURING),
  )
  .addOption(
    new Option("--minutes <m>", "time limit, not counting the build; two passes run in any case")
      .argParser(positive)
      .default(MINUTES)
      .conflicts(MEASURING),
  )
  .addOption(
    new Option(
      "--fail-undecided",
      "exit with 3 if a headline is undecided, and with 2 if there is nothing to compare with",
    ).conflicts(MEASURING),
  )
  .addOption(
    new Option("--history <dir>", "the earlier runs, to which this one is added")
      .default(HISTORY, "runs/bench/history")
      .conflicts(MEASURING),
  )
  .optionsGroup("To measure speed, with tables and a page with plots:")
  .addOption(
    new Option(
      "--set <name>",
      "the set of scenarios. standard (the default): the published table, 13 minutes for " +
        "each system. read-heavy: only its curves of throughput and latency. large: the " +
        "figures of the sizing guide, with millions of znodes and watches. wide: each kind of " +
        "request on small and large inputs, beside the tuned Apache, sorted by the worst " +
        "ratio, 45 minutes",
    ).choices(SETS),
  )
  .option("--seed <n>", "with --set wide: repeats the sizes of an earlier survey", integer(0))
  .addOption(
    new Option(
      "--connect <servers>",
      "measure your own servers, which must all be running. This loads them to their limit, as " +
        "the set read-heavy does. It writes only below one new znode, which is removed afterwards",
    ).conflicts([...OWN_SERVERS, "data", "serverBuild", "plantedSlowdown"]),
  )
  .option(
    "--only <names>",
    "run only the scenarios with these names, or else those whose names contain " +
      "them. For example, 3-60x50-r100 is 3 servers, 60 sessions with 50 outstanding " +
      "requests each, and 100 % reads",
    commaList,
  )
  .addOption(peerOption("interleave runs with these servers, stock and tuned, and with the floor"))
  .option(
    "--rounds <n>",
    `runs of each load, of which the median is shown; default: ${ROUNDS}`,
    integer(1),
  )
  .option(
    "--seconds <s>",
    `length of a run; default: ${RUN_SECONDS}, and ${LATENCY_LOAD.seconds} for the latency at ` +
      `up to ${LATENCY_LOAD.ratePerSecond} requests per second`,
    positive,
  )
  .option("--tls", "connect over TLS, without client certificates")
  .option(
    "--profile",
    "write a CPU profile of every Zoetrope server and list its hottest functions",
  )
  .optionsGroup("Other tools:")
  .option(
    "--publish <file>",
    "write the tables of a run with --peer zookeeper into README.md and " +
      "docs/evidence/benchmarks.md",
  );

/** Decides what is asked for, and fills in the defaults that depend on other options. */
export function benchOptions(given: OptionsOf<typeof command>): BenchOptions {
  if (given.publish !== undefined) {
    refuseOthers("publish");
    return { kind: "publish", file: given.publish };
  }

  const { out = null, data: dataDir = null, serverBuild = null } = given;

  const common = { out, dataDir, serverBuild, slowdown: given.plantedSlowdown ?? null };
  if (!MEASURING.some((name) => name in given)) {
    return {
      kind: "compare",
      against: given.against ?? null,
      loads: [...new Set(given.loads ?? HEADLINE_LOADS)],
      minutes: given.minutes,
      history: given.history,
      failsUndecided: given.failUndecided ?? false,
      ...common,
    };
  }

  const { profile = false, tls = false, only = [] } = given;
  const { set = "standard", rounds = ROUNDS, seconds } = given;
  const { peer = set === "wide" ? "zookeeper" : undefined, seed = randomInt(MAX_SEED) } = given;
  if (given.seed !== undefined && set !== "wide") throw new UsageError("--seed needs --set wide.");

  if (given.connect !== undefined) {
    return { kind: "connect", connectString: given.connect, only, rounds, seconds, out };
  }
  return {
    kind: "measure",
    set,
    seed,
    only,
    peer,
    rounds,
    seconds,
    profile,
    tls,
    ...common,
  };
}

/** @throws UsageError if the user has given an option that this tool would ignore */
function refuseOthers(tool: string): void {
  for (const option of command.options) {
    const name = option.attributeName();
    const isGiven = command.getOptionValueSource(name) === "cli";
    if (isGiven && name !== tool) {
      throw new UsageError(`--${tool} cannot be used with ${option.long}.`);
    }
  }
}
