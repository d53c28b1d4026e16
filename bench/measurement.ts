/** Results of one run of a scenario on one system. */
import { Histogram } from "./load/histogram.ts";
import type { LoadOutcome } from "./load/jobs/job.ts";
import type { LoadMeasurement, Percentiles, Stalls } from "./results.ts";

const CURVE = [0, 10, 25, 50, 75, 90, 95, 97.5, 99, 99.5, 99.75, 99.9, 99.95, 99.99, 99.999];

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
  const { seconds, operations, serverCpu, serverMemory, generatorCpu } = outcome;
  const reads = Histogram.from(outcome.reads);
  const writes = Histogram.from(outcome.writes);
  const all = Histogram.from(outcome.reads);
  all.merge(outcome.writes);
  const cpu = serverCpu.reduce((sum, one) => sum + one, 0);
  return {
    kind: "load",
    scenario,
    system,
    operationsPerSecond: operations / seconds,
    latency: percentilesOf(all),
    readLatency: reads.count === 0 ? null : percentilesOf(reads),
    writeLatency: writes.count === 0 ? null : percentilesOf(writes),
    curve: CURVE.filter((percent) => (100 - percent) * all.count >= 100 || percent === 0).map((percent) => [
      percent,
      all.percentile(percent),
    ]),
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

export function percentilesOf(histogram: Histogram): Percentiles {
  const [p50, p95, p99, p999] = [50, 95, 99, 99.9].map((percent) => histogram.percentile(percent)) as [
    number,
    number,
    number,
    number,
  ];
  return { p50, p95, p99, p999, max: histogram.max };
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}
