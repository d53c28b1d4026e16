/** Turns the load generator's raw outcome of one run into the measurement that the bench stores. */
import { quantile } from "d3-array";
import type { LoadOutcome } from "./load/jobs/job.ts";
import type { LoadMeasurement, Stalls } from "./results.ts";

/** What the bench knows about a run apart from the generator's outcome. */
export interface Observations {
  /** The stalls of the servers' event loops; null if they were not measured. */
  readonly stalls: Stalls | null;

  /** The steps of the servers' statecharts during the run; null if they were not counted. */
  readonly chartSteps: number | null;

  /** The fixed rate of the load; null if it ran as fast as the replies arrived. */
  readonly offeredPerSecond: number | null;
}

export function measurementOf(
  scenario: string,
  system: string,
  outcome: LoadOutcome,
  { stalls, chartSteps, offeredPerSecond }: Observations,
): LoadMeasurement {
  const { seconds, operations, latency, reads, writes, serverCpu, serverMemory, generatorCpu } =
    outcome;

  // The CPU time of servers that the bench has not started is unknown.
  const totalCpu =
    serverCpu.length === 0 ? Number.NaN : serverCpu.reduce((sum, cpu) => sum + cpu, 0);

  return {
    kind: "load",
    scenario,
    system,
    operationsPerSecond: operations / seconds,
    latency: latency.percentiles,
    readLatency: reads.count === 0 ? null : reads.percentiles,
    writeLatency: writes.count === 0 ? null : writes.percentiles,
    curve: latency.curve,
    cpuMicrosPerOperation: (totalCpu / operations) * 1e6,
    cpuMicrosByServer: serverCpu.map((cpu) => (cpu / operations) * 1e6),
    serverCpuShare: serverCpu.map((cpu) => cpu / seconds),
    serverMemory,
    generatorCpuShare: generatorCpu / seconds,
    generatorMicrosPerOperation: (generatorCpu / operations) * 1e6,
    generatorLateMs: outcome.lateMs,
    dropped: outcome.dropped,
    stalls,
    chartStepsPer1000: chartSteps === null ? null : (chartSteps / operations) * 1000,
    offeredPerSecond,
  };
}

/** NaN if there are no values. */
function percentile(values: readonly number[], percent: number): number {
  return quantile(values, percent / 100) ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(values, 50);
}

/** The load generator has one thread. With less time to spare than this, servers wait for it. */
export function isGeneratorSaturated(shareOfCore: number): boolean {
  return shareOfCore > 0.85;
}
