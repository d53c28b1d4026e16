/**
 * The figures by which `npm run bench` compares two revisions. Each belongs to a group. Three
 * groups are the headlines: throughput, latency and round trip.
 */
import { max, mean, quantile, sum, transpose } from "d3-array";
import type { Turn } from "../load/jobs/job.ts";
import { HAS_USAGE } from "../load/process-usage.ts";
import { isGeneratorSaturated } from "../measurement.ts";
import type { Unit } from "../results.ts";
import { FIXED_RATE, LOADS, type LoadName } from "./loads.ts";

/** What one pass has measured of one revision. */
export interface Observed {
  readonly turns: Partial<Record<LoadName, readonly Turn[]>>;

  /** What a new standalone server has used when it first serves. */
  readonly start: { readonly cpuMs: number; readonly bytes: number };
}

/** What the figures of each group mean. */
export const GROUPS = {
  Throughput:
    `The peak requests per second of 3 servers, for ${LOADS.throughput.sessions} sessions ` +
    `with ${LOADS.throughput.outstanding} requests in progress each.`,
  Latency:
    `The time from a request to its response, at ${FIXED_RATE.toLocaleString("en")} requests per ` +
    "second with 90 % reads, which arrive independently.",
  "Round trip":
    `The mean time of a request, for ${LOADS["round-trip"].sessions} clients that wait for each ` +
    "response, with 90 % reads. It reveals time spent waiting for disks and peers.",
  "Other requests": "The peak requests per second of 3 servers.",
  Costs: "CPU time is that of all servers for one request, or that of one server for its start.",
} as const;

export type Group = keyof typeof GROUPS;

export const HEADLINES: readonly Group[] = ["Throughput", "Latency", "Round trip"];

export interface Figure {
  readonly name: string;
  readonly group: Group;

  /** More is better for "/s", and less for all other units. */
  readonly unit: Unit;

  /** The load that it is measured under; null if it needs none. */
  readonly load: LoadName | null;

  /** "Not slower" means that a loss of this share is ruled out. */
  readonly tolerance: number;

  /** Whether it is a p99, which the stalls of the machine can hide. */
  readonly isTail?: true;

  readonly read: (observed: Observed) => number;
}

const TOLERANCE = 0.1;

/** A p99 rests on few requests, so it varies much more than the others. Writes are the fewest. */
const TOLERANCE_OF_P99 = { reads: 0.25, writes: 0.4 };

/** One long turn varies more too, because the speed of the machine does not cancel out in it. */
const TOLERANCE_OF_SUSTAINED = 0.15;

/** The load generator is late by this many ms only if the machine has left it without a core. */
const STALL_MS = 4;

/** A p99 needs at least this many requests. */
const MIN_IN_PERIOD = 100;

function underLoad(
  load: LoadName,
  figure: Pick<Figure, "name" | "group" | "unit">,
  read: (turns: readonly Turn[]) => number,
): Figure {
  return { ...figure, load, tolerance: TOLERANCE, read: ({ turns }) => read(turns[load] ?? []) };
}

// No turn is left out as an outlier, because a rare stall is among the things to be found.
const perSecond = (turns: readonly Turn[]) =>
  sum(turns, ({ requests }) => requests) / sum(turns, ({ seconds }) => seconds);

const cpuMicros = (turns: readonly Turn[]) =>
  (1e6 * sum(turns, ({ serverCpu }) => serverCpu)) / sum(turns, ({ requests }) => requests);

/** Whether the turn's p99 shows the machine's own queue, in which the generator has waited too. */
export function isStalled({ lateMs }: Turn): boolean {
  return lateMs >= STALL_MS;
}

/**
 * The latencies of consecutive turns, in periods that have enough of them for a p99. Stalled turns
 * are left out, unless there are no others.
 */
function periodsOf(turns: readonly Turn[], kind: "reads" | "writes"): number[][] {
  const counted = turns.every(isStalled) ? turns : turns.filter((turn) => !isStalled(turn));

  const periods: number[][] = [[]];
  for (const turn of counted) {
    if (periods.at(-1)!.length >= MIN_IN_PERIOD) periods.push([]);
    periods.at(-1)!.push(...turn[kind]);
  }

  const isLastShort = periods.length > 1 && periods.at(-1)!.length < MIN_IN_PERIOD;
  const rest = isLastShort ? periods.pop()! : [];
  periods.at(-1)!.push(...rest);
  return periods;
}

/**
 * The geometric mean of a percentile over short periods. The p99 of a whole pass would jump by a
 * factor of ten, depending on whether the servers collect their garbage once more in it.
 */
function latency(kind: "reads" | "writes", percent: 50 | 99): Figure {
  const read = (turns: readonly Turn[]): number => {
    const values = periodsOf(turns, kind).map((period) => quantile(period, percent / 100));
    return Math.exp(mean(values, (micros) => micros && Math.log(micros)) ?? Number.NaN);
  };

  const name = `latency of ${kind}, p${percent}`;
  const figure = underLoad("latency", { name, group: "Latency", unit: "µs" }, read);
  return percent === 99 ? { ...figure, tolerance: TOLERANCE_OF_P99[kind], isTail: true } : figure;
}

function capacity(load: LoadName, group: Group, name: string = load): Figure {
  return underLoad(load, { name, group, unit: "/s" }, perSecond);
}

/** The CPU time of all servers for one request. */
export function cpuTime(load: LoadName, name = "CPU time"): Figure {
  return underLoad(load, { name, group: "Costs", unit: "µs" }, cpuMicros);
}

function atStart(name: string, unit: Unit, key: keyof Observed["start"]): Figure {
  const read = ({ start }: Observed) => start[key];
  return { name, group: "Costs", unit, load: null, tolerance: TOLERANCE, read };
}

export const FIGURES: readonly Figure[] = [
  capacity("throughput", "Throughput", "throughput, 90 % reads"),
  {
    ...capacity("sustained", "Throughput", "throughput, sustained"),
    tolerance: TOLERANCE_OF_SUSTAINED,
  },
  capacity("reads", "Throughput", "throughput, reads only"),
  capacity("mixed-sizes", "Throughput", "throughput, values up to 300 KB"),

  latency("reads", 50),
  latency("reads", 99),
  latency("writes", 50),
  latency("writes", 99),

  underLoad(
    "round-trip",
    { name: "round trip", group: "Round trip", unit: "µs" },
    (turns) => (1e6 * LOADS["round-trip"].sessions) / perSecond(turns),
  ),

  capacity("getChildren", "Other requests"),
  capacity("setData", "Other requests"),
  capacity("create-and-delete", "Other requests"),
  capacity("multi", "Other requests"),

  cpuTime("throughput", "CPU time, saturated"),
  cpuTime("latency", "CPU time, light load"),
  atStart("CPU time of a start", "ms", "cpuMs"),
  atStart("memory after a start", "bytes", "bytes"),
];

/** The figures that these loads give. */
export function figuresOf(loads: readonly LoadName[]): Figure[] {
  const measurable = FIGURES.filter(({ group }) => HAS_USAGE || group !== "Costs");
  return measurable.filter(({ load }) => load === null || loads.includes(load));
}

/** Sentences that say that the load generator has limited a throughput; null if it has not. */
export function limitOfGenerator(
  { unit, load }: Figure,
  passes: readonly Observed[],
): string | null {
  if (unit !== "/s" || load === null) return null;

  const turns = passes.flatMap((observed) => observed.turns[load] ?? []);
  const byProcess = transpose<number>(turns.map((turn) => turn.generatorCpu)).map((it) => sum(it));
  const busiest = (max(byProcess) ?? 0) / sum(turns, (turn) => turn.seconds);

  // If they share the cores, the generator's part of the work dilutes a change of the servers.
  const outweighs = HAS_USAGE && sum(byProcess) > sum(turns, (turn) => turn.serverCpu);
  if (!isGeneratorSaturated(busiest) && !outweighs) return null;

  const usage = outweighs
    ? "it used more CPU time than the servers"
    : `one of its processes used ${Math.round(100 * busiest)} % of a core`;
  return (
    `The load generator was the bottleneck: ${usage}, so the servers may be able to do more. ` +
    "Compare their CPU time instead."
  );
}
