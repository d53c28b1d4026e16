/**
 * The schemas of the files that `npm run bench` writes: results and comparisons.
 *
 * A scenario is either a steady load or an event, such as a start or a failover. A system is a kind
 * of servers, such as Zoetrope or Apache ZooKeeper. A figure is one named number.
 */
import { availableParallelism, cpus, release } from "node:os";
import * as S from "effect/Schema";
import { transform } from "effect/SchemaTransformation";

// The names of the systems in a run beside Apache ZooKeeper.
export const OURS = "zoetrope";
export const APACHE = "apache";
export const APACHE_TUNED = "apache-tuned";
export const FLOOR = "floor";

/**
 * A measured number. JSON has null in place of NaN and Infinity, which result from too few samples.
 */
const Quantity = S.NullOr(S.Number).pipe(
  S.decodeTo(
    S.Number,
    transform<number, number | null>({
      decode: (value) => value ?? Number.NaN,
      encode: (value) => value,
    }),
  ),
);

export const Machine = S.Struct({
  cpu: S.String,
  cores: S.Int,
  kernel: S.String,
  node: S.String,
});
export type Machine = typeof Machine.Type;

export function thisMachine(): Machine {
  return {
    cpu: cpus()[0]?.model ?? "unknown",
    cores: availableParallelism(),
    kernel: release(),
    node: process.version,
  };
}

/** Delays of event loop turns in ms. */
const Stalls = S.Struct({
  p999Ms: Quantity,
  longestMs: Quantity,
});
export type Stalls = typeof Stalls.Type;

/** Latencies in microseconds. */
const Percentiles = S.Struct({
  p50: Quantity,
  p95: Quantity,
  p99: Quantity,
  p999: Quantity,
  max: Quantity,
});
export type Percentiles = typeof Percentiles.Type;

/** A percentile, and the latency there in microseconds. */
const CurvePoint = S.Tuple([S.Number, Quantity]);

/** One run of a steady load on one system. */
const LoadMeasurement = S.Struct({
  kind: S.Literal("load"),
  scenario: S.String,
  system: S.String,
  operationsPerSecond: Quantity,
  latency: Percentiles,
  readLatency: S.NullOr(Percentiles),
  writeLatency: S.NullOr(Percentiles),
  curve: S.Array(CurvePoint),

  /** CPU time per operation in µs: of all servers together, and of each. */
  cpuMicrosPerOperation: Quantity,
  cpuMicrosByServer: S.Array(Quantity),

  /** By server: used share of one core, and resident memory in bytes. */
  serverCpuShare: S.Array(Quantity),
  serverMemory: S.Array(Quantity),

  /** The CPU usage of the load generator: its share of one core, and µs per operation. */
  generatorCpuShare: Quantity,
  generatorMicrosPerOperation: Quantity,

  /** Longest delay in ms of the generator in sending requests of a fixed rate. */
  generatorLateMs: Quantity,

  /** Requests of a fixed rate that could not be sent because the system was too slow. */
  dropped: Quantity,

  /** Stalls of the servers' event loops; null if they cannot be measured. */
  stalls: S.NullOr(Stalls),

  /** Steps of the servers' statecharts per 1,000 operations; null if they are not counted. */
  chartStepsPer1000: S.NullOr(S.Number),

  /** Fixed rate in requests per second; null: the next request is sent when one is answered. */
  offeredPerSecond: S.NullOr(S.Number),
});
export type LoadMeasurement = typeof LoadMeasurement.Type;

const Unit = S.Literals(["ms", "µs", "s", "bytes", "/s", "×", ""]);
export type Unit = typeof Unit.Type;

/** A named result, such as that of an event. */
export const Figure = S.Struct({
  name: S.String,
  value: Quantity,
  unit: Unit,
});
export type Figure = typeof Figure.Type;

/** Counts in consecutive buckets of time, of which the first begins `fromMs` after the event. */
const Timeline = S.Struct({
  bucketMs: Quantity,
  fromMs: Quantity,
  counts: S.Array(Quantity),
});
export type Timeline = typeof Timeline.Type;

/** One run of an event on one system. */
const EventMeasurement = S.Struct({
  kind: S.Literal("event"),
  scenario: S.String,
  system: S.String,
  figures: S.Array(Figure),

  /** Acknowledged writes per time bucket, starting some time before the event. */
  timeline: S.optionalKey(Timeline),
});
export type EventMeasurement = typeof EventMeasurement.Type;

/** The runs of a steady load on one system before it was measured (warm-up.ts). */
const WarmUp = S.Struct({
  kind: S.Literal("warm-up"),
  scenario: S.String,
  system: S.String,

  /** The length of all runs together, and the operations per second in each. */
  seconds: Quantity,
  rates: S.Array(Quantity),

  /** False if the bench gave up before the servers were warm. */
  isComplete: S.Boolean,
});
export type WarmUp = typeof WarmUp.Type;

const Measurement = S.Union([LoadMeasurement, WarmUp, EventMeasurement]);
export type Measurement = typeof Measurement.Type;

/** The file of a run of scenarios. */
export const BenchResult = S.Struct({
  date: S.String,
  machine: Machine,
  systems: S.Array(S.Struct({ name: S.String, title: S.String })),
  measurements: S.Array(Measurement),
});
export type BenchResult = typeof BenchResult.Type;

/** A change, of which 0.1 means a tenth more than before, and its 95 % confidence interval. */
const Estimate = S.Struct({ change: Quantity, low: Quantity, high: Quantity });
export type Estimate = typeof Estimate.Type;

const Verdict = S.Literals(["worse", "better", "not-worse", "undecided"]);
export type Verdict = typeof Verdict.Type;

/** One figure, measured on two revisions (comparison/figures.ts). */
export const Change = S.Struct({
  name: S.String,
  group: S.String,
  unit: Unit,

  /** `before` is the other revision's median, and `now` is that value with the change applied. */
  now: Quantity,
  before: Quantity,
  ...Estimate.fields,

  verdict: Verdict,

  /** Why the verdict is "undecided", or the figure says too little, in sentences; else null. */
  doubt: S.NullOr(S.String),

  /** The share by which it is worse at most; null if the machine may have hidden a larger loss. */
  maxLoss: S.NullOr(Quantity),

  /** now / before in each pass, oldest first. */
  ratios: S.Array(Quantity),
});
export type Change = typeof Change.Type;

/** A function that takes longer than before. The times are µs per request, of all servers. */
const GrownFunction = S.Struct({
  /** Its name, file and line. */
  label: S.String,
  now: Quantity,
  before: Quantity,

  /** The caller that accounts for most of the growth; null if it is none of our functions. */
  caller: S.NullOr(S.String),
});
export type GrownFunction = typeof GrownFunction.Type;

/** A call in a flame graph: its µs per request now, including its own calls, and their growth. */
export interface FlameNode {
  readonly name: string;
  readonly value: number;
  readonly delta: number;
  readonly children: readonly FlameNode[];
}
const FlameNode: S.Codec<FlameNode> = S.Struct({
  name: S.String,
  value: S.Number,
  delta: S.Number,
  children: S.Array(S.suspend(() => FlameNode)),
});

/** Why a figure is worse, as far as profiles of both revisions show it (comparison/cause.ts). */
const Cause = S.Struct({
  /** The name of the figure under whose load the servers were profiled. */
  figure: S.String,

  /** Sentences: what has become of the CPU time, and what the servers wait for more. */
  findings: S.Array(S.String),

  /** Those that have grown most come first. */
  functions: S.Array(GrownFunction),
  flames: FlameNode,
});
export type Cause = typeof Cause.Type;

/** The file of a comparison of two revisions. */
export const Comparison = S.Struct({
  date: S.String,
  machine: Machine,
  now: S.String,
  before: S.String,
  changes: S.Array(Change),

  /** null if nothing is worse under a load. */
  cause: S.NullOr(Cause),
});
export type Comparison = typeof Comparison.Type;
