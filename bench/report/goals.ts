/**
 * The project's performance goals, and the check of a bench run against them. Most goals bound the
 * ratio of our result to that of Apache ZooKeeper in the same run. Where the design sets a limit
 * (docs/evidence/benchmarks.md#limits), the goal is only to be no worse than a recorded ratio.
 *
 * A load scenario is named like "3-60x50-r90": 3 servers, 60 sessions with 50 outstanding requests
 * each, 90 % reads. The other scenarios report figures, which are found by their names.
 */

import { formatTable } from "../../src/cli/table.ts";
import { pointName } from "../growth-curves.ts";
import { median } from "../measurement.ts";
import type { Figure, GoalResult, LoadMeasurement, Measurement } from "../results.ts";
import { eventsOf, figureOf, inUnit, loadsOf, ratiosOf } from "./table.ts";

/** The value that is compared with a goal's bound, and its text for the table. */
interface Measured {
  readonly value: number;
  readonly text: string;

  /** For a ratio to the other system: our figure and theirs, as text. */
  readonly sides?: readonly string[];
}

/** Finds a goal's value in a run, given the names of both systems; null if it was not measured. */
type Metric = (all: readonly Measurement[], ours: string, theirs: string) => Measured | null;

interface Goal {
  readonly what: string;
  readonly min?: number;
  readonly max?: number;

  /** The bound as text. */
  readonly goal: string;

  readonly metric: Metric;
}

const STALL_MS = 20;
const SESSION_BYTES = 4096;

/** The share by which a ratio may be worse than the recorded one, because runs differ that much. */
const NOISE = 0.2;

/** The median ratio of our runs of a load scenario to theirs. */
function ratio(scenario: string, value: (run: LoadMeasurement) => number): Metric {
  return (all, ours, theirs) => {
    const ratios = ratiosOf(loadsOf(all, scenario, ours), loadsOf(all, scenario, theirs), value);
    if (ratios.length === 0) return null;

    const middle = median(ratios);
    const spread = `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`;
    const side = (system: string) =>
      inUnit(median(loadsOf(all, scenario, system).map(value)), value === perSecond ? "/s" : "µs");
    return {
      value: middle,
      text: `${middle.toFixed(2)} × (${spread})`,
      sides: [side(ours), side(theirs)],
    };
  };
}

/** The ratio of our figure to the same figure of the other system. */
function figureRatio(scenario: string, figure: string): Metric {
  return (all, ours, theirs) => {
    const measured = eventsOf(all, scenario);
    const own = figureOf(measured, ours, figure);
    const other = figureOf(measured, theirs, figure);
    const both = divide(own, other);
    return both && { ...both, sides: [own!, other!].map(({ value, unit }) => inUnit(value, unit)) };
  };
}

/** The ratio of two figures of our own system. */
function ownRatio(scenario: string, name: string, base: string): Metric {
  return (all, ours) => {
    const measured = eventsOf(all, scenario);
    return divide(figureOf(measured, ours, name), figureOf(measured, ours, base));
  };
}

type Value = Omit<Figure, "name">;

function divide(own: Value | null, other: Value | null): Measured | null {
  if (own === null || other === null) return null;

  const value = own.value / other.value;
  return {
    value,
    text:
      `${value.toFixed(2)} × (${inUnit(own.value, own.unit)} to ` +
      `${inUnit(other.value, other.unit)})`,
  };
}

/** One figure of our own system, as it is. */
function figure(scenario: string, name: string): Metric {
  return (all, ours) => {
    const own = figureOf(eventsOf(all, scenario), ours, name);
    return own === null ? null : { value: own.value, text: inUnit(own.value, own.unit) };
  };
}

function atLeast(what: string, min: number, metric: Metric): Goal {
  return { what, min, goal: `≥ ${min} ×`, metric };
}

function atMost(what: string, max: number, metric: Metric, goal = `≤ ${max} ×`): Goal {
  return { what, max, goal, metric };
}

function noLessThanRecorded(what: string, recorded: number, metric: Metric): Goal {
  return { what, min: recorded * (1 - NOISE), goal: `no worse than ${recorded} ×`, metric };
}

function noMoreThanRecorded(what: string, recorded: number, metric: Metric): Goal {
  return atMost(what, recorded * (1 + NOISE), metric, `no worse than ${recorded} ×`);
}

const perSecond = (run: LoadMeasurement) => run.operationsPerSecond;

const GOALS: readonly Goal[] = [
  atLeast("reads, pipelined, 1 server", 8, ratio("1-50x50-r100", perSecond)),
  atLeast("reads, pipelined, 3 servers", 8, ratio("3-60x50-r100", perSecond)),
  atLeast("90 % reads, pipelined, 3 servers", 6, ratio("3-60x50-r90", perSecond)),
  atMost(
    "reads, 50 sessions, one at a time each: CPU per operation",
    0.7,
    ratio("1-50x1-r100", (run) => run.cpuMicrosPerOperation),
  ),
  noMoreThanRecorded(
    "write latency, one at a time, 3 servers: p50",
    0.79,
    ratio("3-1x1-r0", (run) => run.latency.p50),
  ),
  atMost(
    "write latency, one at a time, 3 servers: p99",
    0.5,
    ratio("3-1x1-r0", (run) => run.latency.p99),
  ),
  atMost(
    "p99 of reads at half of the peer's peak rate, 10 % writes",
    0.3,
    ratio("3-open-r90", (run) => run.readLatency?.p99 ?? Number.NaN),
  ),
  atMost(
    "resident memory, empty, after a load",
    0.3,
    figureRatio("start", "resident memory, empty, after a load"),
  ),
  atMost(
    "resident memory, just started",
    1.2,
    figureRatio("start", "resident memory, just started"),
  ),
  noMoreThanRecorded(
    "resident memory, 1 million znodes",
    0.41,
    figureRatio("recovery", "resident memory, 1 million znodes"),
  ),
  atMost("start to first answer, empty", 0.7, figureRatio("start", "start to first answer, empty")),
  atMost(
    "start to first answer, 1 million znodes",
    0.3,
    figureRatio("recovery", "start to first answer, 1 million znodes"),
  ),
  atMost(
    "kill -9 of the leader to the next write",
    0.5,
    figureRatio("failover", "next acknowledged write"),
  ),
  atMost(
    "event-loop stall during a snapshot, p99.9",
    STALL_MS,
    figure("snapshot", "event-loop stall, p99.9"),
    `≤ ${STALL_MS} ms`,
  ),
  atLeast(
    "reads with 1 million znodes, relative to 1,000",
    0.8,
    figure("large-tree", "many to few"),
  ),
  // A server uses about a millisecond per second in both cases, so the ratio is not exact.
  atMost(
    "an idle server's CPU with 1 million znodes, relative to none",
    1.5,
    ownRatio("idle-tree", "CPU per second, 1 million znodes", "CPU per second, empty"),
  ),
  atMost(
    "memory per idle session",
    SESSION_BYTES,
    figure("idle", "resident memory per idle session"),
    "≤ 4 KB",
  ),
];

/** The goals for millions of znodes and watches: `--set large`. */
const LARGE_GOALS: readonly Goal[] = [
  atMost(
    "p99 with 3 million znodes, relative to 1,000",
    3,
    ownRatio("big-tree", "3 million znodes: p99", "1,000 znodes: p99"),
  ),
  atMost(
    "the same with frequent snapshots",
    3,
    ownRatio("big-tree", "3 million, snapCount=100000: p99", "1,000 znodes: p99"),
  ),
  atMost(
    "memory per watch",
    40,
    figure("many-watches", "100 sessions × 50,000 paths: resident memory per watch"),
    "≤ 40 B",
  ),
  atMost(
    "start from a snapshot, 5 million znodes",
    0.167,
    figureRatio("growth", pointName("start from a snapshot", 5e6)),
  ),
  atMost(
    "restart after writes, 5 million znodes",
    0.333,
    figureRatio("growth", pointName("restart after writes", 5e6)),
  ),
  atMost(
    "a follower's start with an empty disk, relative to a restart",
    1.5,
    ownRatio("join", "start with an empty disk", "restart without load"),
  ),
  atMost(
    "others' p99 while it joins, relative to before",
    3,
    ownRatio("join", "others' p99 while it joins", "others' p99 before"),
  ),
  atLeast("a multi of seven operations and three reads", 5, ratio("3-multi7", perSecond)),
];

/** The goals for idle servers, light loads and writes: `--set everyday`. */
const EVERYDAY_GOALS: readonly Goal[] = [
  atMost("3 idle servers: CPU per second", 1, figureRatio("idle-servers", "CPU per second")),
  atMost(
    "3 servers with 300 idle sessions: CPU per second",
    1,
    figureRatio("idle-sessions", "CPU per second"),
  ),
  noMoreThanRecorded(
    "100 writes and 900 reads a second: CPU per request",
    0.71,
    ratio("3-at1000-r90", (run) => run.cpuMicrosPerOperation),
  ),
  noLessThanRecorded(
    "writes, 50 sessions, one at a time each, 1 server",
    1.37,
    ratio("1-50x1-r0", perSecond),
  ),
  noLessThanRecorded("writes, pipelined, 1 server", 1.41, ratio("1-50x50-r0", perSecond)),
  noLessThanRecorded("writes, pipelined, 3 servers", 2.38, ratio("3-60x50-r0", perSecond)),
  noLessThanRecorded("connect, create an ephemeral, close", 2.11, ratio("3-churn", perSecond)),
];

/** The goals for runs with `--tls`. */
const TLS_GOALS: readonly Goal[] = [
  atLeast("reads over TLS, pipelined, 1 server", 5, ratio("1-50x50-r100", perSecond)),
];

const GOAL_SETS = {
  usual: [...GOALS, ...EVERYDAY_GOALS],
  tls: TLS_GOALS,
  large: LARGE_GOALS,
  everyday: EVERYDAY_GOALS,
};

export type GoalSet = keyof typeof GOAL_SETS;

export interface JudgedGoal extends GoalResult {
  /**
   * For a comparison with the other system: both figures as text, and the factor by which ours is
   * better, which is below 1 if it is worse.
   */
  readonly compared?: { readonly sides: readonly string[]; readonly lead: number };
}

/** Judges each goal of the set. `ours` and `theirs` are the names of the systems in the run. */
export function goalsOf(
  all: readonly Measurement[],
  ours: string,
  theirs: string,
  set: GoalSet = "usual",
): JudgedGoal[] {
  return GOAL_SETS[set].map(({ what, goal, min, max, metric }) => {
    const measured = metric(all, ours, theirs);
    if (measured === null) return { what, goal, measured: "not measured", met: null };

    const { value, text, sides } = measured;
    const met = (min === undefined || value >= min) && (max === undefined || value <= max);
    return {
      what,
      goal,
      measured: text,
      met,
      ...(sides && { compared: { sides, lead: min === undefined ? 1 / value : value } }),
    };
  });
}

function verdictText({ met }: GoalResult): string {
  if (met === null) return "–";
  return met ? "met" : "MISSED";
}

/** Formats the goals for a terminal. */
export function goalsTable(results: readonly GoalResult[]): string {
  const rows = results.map((result) => [
    result.what,
    result.goal,
    result.measured,
    verdictText(result),
  ]);
  const count = (wanted: boolean) => results.filter(({ met }) => met === wanted).length;
  return [
    "Goals",
    ...formatTable(rows, { right: [1] }),
    `${count(true)} met, ${count(false)} missed`,
  ].join("\n");
}
