/**
 * The route `/metrics` for Prometheus, compatible with Apache's PrometheusMetricsProvider. The
 * server's own metrics come from src/server/admin; those of the process are measured here.
 */

import { monitorEventLoopDelay, PerformanceObserver, performance } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { MinMaxSum } from "../../common/telemetry/series.ts";
import { exposition } from "../../server/admin/exposition.ts";
import { exportedMetrics, gauge, type Metric } from "../../server/admin/metrics.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import { heapLimitBytes } from "../heap-limit.ts";
import { countInProc, residentBytes } from "../process-figures.ts";
import type { HttpRoute } from "./http-service.ts";

const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/**
 * @param withProcess whether to include memory, CPU and event loop metrics of the process
 * (`metricsProvider.exportJvmInfo`)
 */
export function metricsRoutes({ view }: OperatedServer, withProcess: boolean): HttpRoute[] {
  let readProcessMetrics: (() => Metric[]) | null = null;
  return [
    {
      path: "/metrics",
      handle: () => {
        // Measuring the event loop starts with the first request.
        readProcessMetrics ??= withProcess ? startProcessMetrics() : () => [];
        return {
          headers: { "content-type": CONTENT_TYPE },
          body: exposition([...exportedMetrics(view), ...readProcessMetrics()]),
        };
      },
    },
  ];
}

/**
 * The interval of the timer whose delay is measured. A shorter one would wake an idle server more
 * often than its heartbeats do.
 */
const RESOLUTION_MS = 100;

const NANOS_PER_SECOND = 1e9;
const MICROS_PER_SECOND = 1e6;

/** How late the timer was, in seconds, if it fired after this time; 0 without a measurement. */
function lagSeconds(intervalNanos: number): number {
  return Math.max(0, intervalNanos / NANOS_PER_SECOND - RESOLUTION_MS / 1000) || 0;
}

/**
 * Starts to measure memory, CPU and event loop. The metrics have the names that existing dashboards
 * use: the Java client's `process_*` and `jvm_*` (for V8), and the usual `nodejs_*`.
 * @returns a function that reads the metrics; those of the event loop cover the time since its
 * previous call
 */
export function startProcessMetrics(): () => Metric[] {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();

  // Garbage collections are exported as a summary with a count and a sum, but no quantiles.
  const collections = Object.assign(new MinMaxSum(), { quantile: () => Number.NaN });
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) collections.add(duration / 1000);
  }).observe({ type: "gc" });

  let lastUtilization = performance.eventLoopUtilization();
  const startedAtSeconds = performance.timeOrigin / 1000;
  const maxHeapBytes = heapLimitBytes();

  return () => {
    const heap = getHeapStatistics();
    const { user, system } = process.cpuUsage();
    const utilization = performance.eventLoopUtilization();

    const metrics: Metric[] = [
      gauge("jvm_memory_bytes_used", heap.used_heap_size, { area: "heap" }),
      gauge("jvm_memory_bytes_used", heap.external_memory, { area: "nonheap" }),
      gauge("jvm_memory_bytes_max", maxHeapBytes, { area: "heap" }),
      ...getHeapSpaceStatistics().map((space) =>
        gauge("jvm_memory_pool_bytes_used", space.space_used_size, { pool: space.space_name }),
      ),
      {
        type: "summary",
        name: "jvm_gc_collection_seconds",
        labels: { gc: "V8" },
        series: collections,
        quantiles: [],
      },
      gauge("jvm_threads_current", countInProc("task")),
      {
        type: "counter",
        name: "process_cpu_seconds_total",
        value: (user + system) / MICROS_PER_SECOND,
      },
      gauge("process_resident_memory_bytes", residentBytes()),
      gauge("process_start_time_seconds", startedAtSeconds),
      gauge("process_open_fds", countInProc("fd")),
      gauge("nodejs_eventloop_lag_p50_seconds", lagSeconds(delay.percentile(50))),
      gauge("nodejs_eventloop_lag_p99_seconds", lagSeconds(delay.percentile(99))),
      gauge("nodejs_eventloop_lag_max_seconds", lagSeconds(delay.max)),
      gauge(
        "nodejs_eventloop_utilization",
        performance.eventLoopUtilization(utilization, lastUtilization).utilization,
      ),
    ];

    delay.reset();
    lastUtilization = utilization;
    return metrics;
  };
}
