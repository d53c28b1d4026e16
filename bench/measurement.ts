/** Results of one run of a scenario on one system. */
import { quantile } from "d3-array";
import type { LoadOutcome } from "./load/jobs/job.ts";
import type { LoadMeasurement, Stalls } from "./results.ts";

export interface SeenByBench {
  readonly stalls: Stalls | null;
  readonly chartSteps: number | null;
  readonly offeredPerSecond: number | null;
}

export function measurementOf(
  scenario: string,
  system: string,
  outcome: LoadOutcome,
  { stalls, chartSteps, offeredPerSecond }: SeenByBench,
): LoadMeasurement {
  const { seconds, operations, latency, reads, writes, serverCpu, serverMemory, generatorCpu } =
    outcome;
  const cpu = serverCpu.length === 0 ? Number.NaN : serverCpu.reduce((sum, one) => sum + one, 0);
  return {
    kind: "load",
    scenario,
    system,
    operationsPerSecond: operations / seconds,
    latency: latency.percentiles,
    readLatency: reads.count === 0 ? null : reads.percentiles,
    writeLatency: writes.count === 0 ? null : writes.percentiles,
    curve: latency.curve,
    cpuMicrosPerOperation: (cpu / operations) * 1e6,
    cpuMicrosByServer: serverCpu.map((one) => (one / operations) * 1e6),
    serverCpuShare: serverCpu.map((one) => one / seconds),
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
export function percentile(values: readonly number[], percent: number): number {
  return quantile(values, percent / 100) ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(values, 50);
}
