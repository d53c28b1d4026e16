/**
 * The figures by which `npm run bench` compares two revisions. Each belongs to a group. Three
 * groups are the headlines: throughput, latency and round trip.
 */
import { mean, sum } from "d3-array";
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
    `The most requests a second that 3 servers answer, to ${LOADS.throughput.sessions} sessions ` +
    `with ${LOADS.throughput.outstanding} requests in progress each.`,
  Latency:
    "The time from when a request was due until its answer, at a fixed " +
    `${FIXED_RATE.toLocaleString("en")} requests a second with 90 % reads.`,
  "Round trip":
    `The mean time of a request, for ${LOADS["round-trip"].sessions} clients that wait for each ` +
    "answer, with 90 % reads. It shows waiting for disks and peers.",
  "Other requests": "The most requests a second that 3 servers answer.",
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

  readonly read: (observed: Observed) => number;
}

const TOLERANCE = 0.1;

/** A p99 rests on few requests, so it varies much more than the other figures. */
const TOLERANCE_OF_P99 = 0.25;

/** So does one long turn, because the speed of the machine does not cancel out in it. */
const TOLERANCE_OF_SUSTAINED = 0.15;

/** The load generator is late by this many µs only if the machine has left it without a core. */
const STALL_MICROS = 4000;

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

const typicalP50 = (turns: readonly Turn[]) =>
  Math.exp(mean(turns, ({ p50 }) => Math.log(p50)) ?? Number.NaN);

/** Whether the turn's p99 shows the machine's own queue, in which the generator has waited too. */
export function isStalled({ lateP99 }: Turn): boolean {
  return lateP99 >= STALL_MICROS;
}

/** The mean of the turns' p99. Stalled turns are left out, unless there are no others. */
function meanP99(turns: readonly Turn[]): number {
  const counted = turns.every(isStalled) ? turns : turns.filter((turn) => !isStalled(turn));
  return mean(counted, ({ p99 }) => p99) ?? Number.NaN;
}

function capacity(load: LoadName, group: Group, name: string = load): Figure {
  return underLoad(load, { name, group, unit: "/s" }, perSecond);
}

function atStart(name: string, unit: Unit, key: keyof Observed["start"]): Figure {
  const read = ({ start }: Observed) => start[key];
  return { name, group: "Costs", unit, load: null, tolerance: TOLERANCE, read };
}

export const P99: Figure = {
  ...underLoad("latency", { name: "latency, p99", group: "Latency", unit: "µs" }, meanP99),
  tolerance: TOLERANCE_OF_P99,
};

export const FIGURES: readonly Figure[] = [
  capacity("throughput", "Throughput", "throughput, 90 % reads"),
  {
    ...capacity("sustained", "Throughput", "throughput, sustained"),
    tolerance: TOLERANCE_OF_SUSTAINED,
  },
  capacity("reads", "Throughput", "throughput, reads only"),

  underLoad("latency", { name: "latency, p50", group: "Latency", unit: "µs" }, typicalP50),
  P99,

  underLoad(
    "round-trip",
    { name: "round trip", group: "Round trip", unit: "µs" },
    (turns) => (1e6 * LOADS["round-trip"].sessions) / perSecond(turns),
  ),

  capacity("getChildren", "Other requests"),
  capacity("setData", "Other requests"),
  capacity("create-and-delete", "Other requests"),
  capacity("multi", "Other requests"),

  underLoad("throughput", { name: "CPU time, saturated", group: "Costs", unit: "µs" }, cpuMicros),
  underLoad("latency", { name: "CPU time, fixed rate", group: "Costs", unit: "µs" }, cpuMicros),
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
  const share = sum(turns, (turn) => turn.generatorCpu) / sum(turns, (turn) => turn.seconds);
  if (!isGeneratorSaturated(share)) return null;

  return (
    `The load generator was the limit: it used ${Math.round(100 * share)} % of its one core, so ` +
    "the servers may be able to do more. Go by their CPU time, or give the bench fewer cores " +
    "(on Linux: taskset -c 0,1 npm run bench)."
  );
}
