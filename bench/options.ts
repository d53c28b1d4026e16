/** The command line of `npm run bench`. */
import { parseArgs } from "node:util";
import { UsageError } from "../src/cli/command-line.ts";
import { SETS, type SetName } from "./scenarios.ts";

/** Compares two revisions side by side. */
export interface CompareOptions {
  readonly kind: "compare";
  /** null: the recorded baseline. */
  readonly against: string | null;
  readonly minutes: number;
  readonly out: string | null;
  readonly dataDir: string | null;
  readonly serverBuild: string | null;
  readonly plantedSlowdown: number;
}

/** Records the present commit as the baseline for later runs. */
export interface RecordOptions {
  readonly kind: "record";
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
  /** Directory for results; default: below runs/bench. */
  readonly out: string | null;
  /** Directory for the servers' data. */
  readonly dataDir: string | null;
  readonly profile: boolean;
  /** Whether requests use TLS. Scenarios without a load are then omitted. */
  readonly tls: boolean;
  /** The build that servers of ours run; null: that of this checkout. */
  readonly serverBuild: string | null;
  /** Percentage of additional CPU time per request that our servers waste. */
  readonly plantedSlowdown: number;
  readonly generatorCheck: boolean;
}

export type BenchOptions = CompareOptions | RecordOptions | MeasureOptions;

export const USAGE = `npm run bench -- [options]

Without options: shows whether requests have become slower since the recorded commit, which is built and run alternately with the
working tree. Detects a change of 10 % within five minutes, also on a busy machine. Exit code 1: something is slower; 2: undecided.

  --against REVISION     compare with this commit, tag or branch instead
  --minutes M            time limit of the comparison (default 4.5)
  --record               make the current commit the one to compare with (bench/baseline.json)

To measure speed, with tables and a page with plots:
  --set NAME             standard (5 minutes), goals, or wide (everything)
  --goals                --set goals
  --only NAME[,NAME…]    only measurements with this name, or else with names that contain it
                         (1-50x50-r100: servers, sessions x outstanding, reads)
  --peer zookeeper|DIR   alternate with Apache ZooKeeper, or with another checkout of Zoetrope, under the same load
  --rounds N             number of runs of each scenario; the median is shown
  --seconds S            length of a run, after a warm-up
  --tls                  over TLS, without client certificates
  --profile              write a CPU profile of every Zoetrope server and list its hottest functions
  --generator-check      measure the load generator's maximum against a bare socket loop

For both:
  --out FILE             file for the results as JSON; the page is written next to it
  --data DIR             directory for the servers' data
  --server-build DIR     run Zoetrope servers from this build instead of build/
  --planted-slowdown P   make Zoetrope servers use P % more CPU time, to test whether this is detected`;

/** Default numbers of rounds and seconds. */
const LENGTHS: Readonly<Record<SetName | "only", readonly [rounds: number, seconds: number]>> = {
  standard: [2, 1.6],
  wide: [2, 2],
  goals: [3, 3],
  only: [2, 5],
};
/** Less than five minutes including the time that npm and the compiler need. */
const MINUTES = 4.5;
const MEASURING = ["set", "goals", "only", "peer", "rounds", "seconds", "profile", "tls", "generator-check"] as const;
const COMPARING = ["against", "minutes"] as const;

/** @throws UsageError, and errors of Node's parser */
export function parseOptions(args: readonly string[]): BenchOptions {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const { values } = parseArgs({
    args: [...args],
    strict: true,
    options: {
      against: text,
      minutes: text,
      record: flag,
      set: text,
      goals: flag,
      only: text,
      peer: text,
      rounds: text,
      seconds: text,
      out: text,
      data: text,
      profile: flag,
      tls: flag,
      "generator-check": flag,
      "server-build": text,
      "planted-slowdown": text,
    },
  });
  const common = {
    out: values.out ?? null,
    dataDir: values.data ?? null,
    serverBuild: values["server-build"] ?? null,
    plantedSlowdown: positive("--planted-slowdown", values["planted-slowdown"], 0),
  };
  const measuring = MEASURING.find((name) => values[name] !== undefined);
  const comparing = COMPARING.find((name) => values[name] !== undefined);
  if (measuring !== undefined && comparing !== undefined) {
    throw new UsageError(`--${comparing} is for comparisons, and --${measuring} for tables: one or the other.`);
  }
  if (values.record === true) return { kind: "record" };
  if (measuring === undefined) {
    const minutes = positive("--minutes", values.minutes, MINUTES);
    return { kind: "compare", against: values.against ?? null, minutes, ...common };
  }
  const set = values.goals === true ? "goals" : setNamed(values.set ?? "standard");
  const only = values["generator-check"] === true ? ["bare-socket"] : (values.only?.split(",") ?? []);
  const [rounds, seconds] = LENGTHS[only.length > 0 && values.set === undefined ? "only" : set];
  return {
    kind: "measure",
    set,
    only,
    peer: values.peer ?? null,
    rounds: positive("--rounds", values.rounds, rounds),
    seconds: positive("--seconds", values.seconds, seconds),
    profile: values.profile === true,
    tls: values.tls === true,
    generatorCheck: values["generator-check"] === true,
    ...common,
  };
}

function setNamed(name: string): SetName {
  const found = SETS.find((set) => set === name);
  if (found === undefined) throw new UsageError(`There is no set ${name}; there are ${SETS.join(", ")}.`);
  return found;
}

function positive(name: string, text: string | undefined, otherwise: number): number {
  const value = text === undefined ? otherwise : Number(text);
  if (text !== undefined && !(value > 0)) throw new UsageError(`${name} is a number above 0, not ${text}.`);
  return value;
}
