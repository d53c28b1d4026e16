/** Invented measurements, for the tests of the bench's tables, pages and result files. */
import type { EventMeasurement, LoadMeasurement } from "./results.ts";

/** One run of a load. `cost` multiplies its latencies and CPU time, and divides its throughput. */
export function loadMeasurement(scenario: string, system: string, cost = 1): LoadMeasurement {
  const latency = {
    p50: 100 * cost,
    p95: 200 * cost,
    p99: 300 * cost,
    p999: 900 * cost,
    max: 1000 * cost,
  };

  return {
    kind: "load",
    scenario,
    system,
    operationsPerSecond: 5000 / cost,
    latency,
    readLatency: latency,
    writeLatency: latency,
    curve: [0, 50, 90, 99, 99.9].map((percent) => [percent, 100 * cost + percent] as const),
    cpuMicrosPerOperation: 100 * cost,
    cpuMicrosByServer: [100 * cost],
    serverCpuShare: [0.5],
    serverMemory: [100 * 2 ** 20],
    generatorCpuShare: 0.4,
    generatorMicrosPerOperation: 0.5,
    generatorLateMs: 0,
    dropped: 0,
    stalls: system === "zoetrope" ? { p999Ms: 1, longestMs: 3 } : null,
    chartStepsPer1000: system === "zoetrope" ? 0.02 : null,
    offeredPerSecond: null,
  };
}

export function eventMeasurement(
  scenario: string,
  system: string,
  figures: EventMeasurement["figures"],
): EventMeasurement {
  return { kind: "event", scenario, system, figures };
}
