/** The command line of `npm run bench`, and the options of each of its modes. */

import { Option } from "@commander-js/extra-typings";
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
import { SETS, type SetName } from "./scenarios.ts";
import { SLOWDOWN_NAMES, type SlowdownName } from "./slowdowns/catalogue.ts";

/** Compares two revisions. */
export interface CompareOptions {
  readonly kind: "compare";

  /** The revision to compare with; null for the recorded baseline. */
  readonly against: string | null;

  readonly loads: readonly LoadName[];
  readonly minutes: number;
  readonly out: string | null;
  readonly dataDir: string | null;
  readonly serverBuild: string | null;
  readonly slowdown: SlowdownName | null;
}

/** Measures a commit and adds it to the recorded ones. */
export interface RecordOptions {
  readonly kind: "record";
  readonly revision: string;

  /** Why the commit may be worse than the reference; "" if it must not. */
  readonly reason: string;

  readonly minutes: number;
  readonly dataDir: string | null;
}

/** Prints tables of the speeds of one or more systems. */
export interface MeasureOptions {
  readonly kind: "measure";
  readonly set: SetName;

  /** Parts of scenario names; empty: all scenarios of the set. */
  readonly only: readonly string[];

  /** "zookeeper", the directory of another checkout, or null for no comparison. */
  readonly peer: string | null;

  readonly rounds: number;
  readonly seconds: number;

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

  /** Whether to measure only the limit of the load generator itself. */
  readonly generatorCheck: boolean;
}

/** Puts load on servers that run already. */
export interface ConnectOptions
  extends Pick<MeasureOptions, "only" | "rounds" | "seconds" | "out"> {
  readonly kind: "connect";
  readonly connectString: string;
}

/** Compares client libraries on one server. */
export interface ClientsOptions {
  readonly kind: "clients";
  readonly rounds: number;

  /** Whether that server is Apache ZooKeeper. */
  readonly onApache: boolean;
}

export type BenchOptions =
  | CompareOptions
  | ConnectOptions
  | RecordOptions
  | MeasureOptions
  | ClientsOptions
  | { readonly kind: "publish"; readonly file: string };

/** The options that need servers which the bench starts itself. */
const OWN_SERVERS = ["set", "goals", "peer", "profile", "tls", "generatorCheck"];

/** The options that ask for a measurement of speed instead of a comparison of revisions. */
const MEASURING = [...OWN_SERVERS, "only", "rounds", "seconds", "connect"];

export const command = commandLine(
  "npm run bench --",
  `Without options: shows whether throughput, latency or the round trip of a read-heavy load has
  changed since the last recorded commit. That commit is built, and its servers run in turns with
  those of the working tree. Takes up to five minutes, and needs a machine that does nothing else.

  Exit code: 1 if something is confirmed to be worse, and 2 if nothing could be measured. An
  undecided result is no failure.`,
)
  .option("--out <file>", "file for the results as JSON; the page is written next to it")
  .option("--data <dir>", "directory for the servers' data")
  .option("--server-build <dir>", "run Zoetrope servers from this build instead of build/")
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
      "--record [revision]",
      "measure HEAD or this commit beside the fixed reference, and add it to the history in " +
        "bench/baseline.json. Later comparisons are made with the newest commit there",
    ).conflicts([...MEASURING, "against", "loads", "out", "serverBuild", "plantedSlowdown"]),
  )
  .option("--reason <text>", "with --record: why the commit may be worse than the reference")
  .optionsGroup("To measure speed, with tables and a page with plots:")
  .addOption(
    new Option(
      "--set <name>",
      "the set of scenarios. standard: takes 5 minutes. everyday: idle servers, and clients " +
        "that wait for each answer. read-heavy: curves of throughput and latency. large: " +
        "millions of znodes and watches. wide: everything",
    ).choices(SETS),
  )
  .addOption(
    new Option(
      "--connect <servers>",
      "measure your own servers, which must all be running. This loads them to their limit, as " +
        "the set read-heavy does. It writes only below one new znode, which is removed afterwards",
    ).conflicts([...OWN_SERVERS, "data", "serverBuild", "plantedSlowdown"]),
  )
  .option("--goals", "the same as --set goals")
  .option(
    "--only <names>",
    "run only the scenarios with these names, or else those whose names contain " +
      "them. For example, 1-50x50-r100 is 1 server, 50 sessions with 50 outstanding " +
      "requests each, and 100 % reads",
    commaList,
  )
  .option(
    "--peer <zookeeper|dir>",
    "alternate with Apache ZooKeeper, or with another checkout, under the same load",
  )
  .option("--rounds <n>", "number of runs of each scenario; the median is shown", integer(1))
  .option("--seconds <s>", "length of a run, after a warm-up", positive)
  .option("--tls", "connect over TLS, without client certificates")
  .option(
    "--profile",
    "write a CPU profile of every Zoetrope server and list its hottest functions",
  )
  .option("--generator-check", "measure the load generator's maximum against a bare socket loop")
  .optionsGroup("Other tools:")
  .option(
    "--clients",
    "compare client libraries on one server: zoetrope, node-zookeeper-client, zookeeper and " +
      "kazoo. The npm packages are installed into runs/bench/clients first. It takes --rounds, " +
      "and --peer zookeeper for Apache's server",
  )
  .option(
    "--publish <file>",
    "write the tables of a run with --goals --peer zookeeper into README.md and " +
      "docs/evidence/benchmarks.md",
  );

const CLIENT_ROUNDS = 3;

/** The default numbers of rounds and seconds: for each set, and for `--only` without a set. */
const LENGTHS: Readonly<Record<SetName | "only", readonly [rounds: number, seconds: number]>> = {
  standard: [2, 1.6],
  wide: [2, 2],
  goals: [3, 3],
  everyday: [3, 4],
  "read-heavy": [2, 2],
  large: [3, 4],
  only: [2, 5],
};

/** Decides what is asked for, and fills in the defaults that depend on other options. */
export function benchOptions(given: OptionsOf<typeof command>): BenchOptions {
  if (given.publish !== undefined) {
    refuseOthers("publish");
    return { kind: "publish", file: given.publish };
  }
  if (given.clients) {
    refuseOthers("clients", "rounds", "peer");
    const { rounds = CLIENT_ROUNDS, peer } = given;
    if (peer !== undefined && peer !== "zookeeper") {
      throw new UsageError("With --clients, --peer can only be zookeeper.");
    }
    return { kind: "clients", rounds, onApache: peer !== undefined };
  }

  const { out = null, data: dataDir = null, serverBuild = null } = given;

  if (given.record !== undefined) {
    return {
      kind: "record",
      revision: given.record === true ? "HEAD" : given.record,
      reason: given.reason?.trim() ?? "",
      minutes: given.minutes,
      dataDir,
    };
  }
  if (given.reason !== undefined) throw new UsageError("--reason needs --record.");

  const common = { out, dataDir, serverBuild, slowdown: given.plantedSlowdown ?? null };
  if (!MEASURING.some((name) => name in given)) {
    const { against = null, loads = HEADLINE_LOADS, minutes } = given;
    return { kind: "compare", against, loads: [...new Set(loads)], minutes, ...common };
  }

  const { peer = null, profile = false, tls = false, generatorCheck = false } = given;
  const set = given.goals ? "goals" : (given.set ?? "standard");
  const only = generatorCheck ? ["bare-socket"] : (given.only ?? []);
  const [defaultRounds, defaultSeconds] =
    LENGTHS[only.length > 0 && given.set === undefined ? "only" : set];
  const { rounds = defaultRounds, seconds = defaultSeconds } = given;

  if (given.connect !== undefined) {
    return { kind: "connect", connectString: given.connect, only, rounds, seconds, out };
  }
  return {
    kind: "measure",
    set,
    only,
    peer,
    rounds,
    seconds,
    profile,
    tls,
    generatorCheck,
    ...common,
  };
}

/** @throws UsageError if the user has given an option that this tool would ignore */
function refuseOthers(tool: string, ...allowed: readonly string[]): void {
  for (const option of command.options) {
    const name = option.attributeName();
    const isGiven = command.getOptionValueSource(name) === "cli";
    if (isGiven && name !== tool && !allowed.includes(name)) {
      throw new UsageError(`--${tool} cannot be used with ${option.long}.`);
    }
  }
}
