/** `/metrics` for Prometheus, compatible with Apache's PrometheusMetricsProvider. */

import { readdirSync } from "node:fs";
import { monitorEventLoopDelay, PerformanceObserver, performance } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { MinMaxSum } from "../../common/telemetry/series.ts";
import { exposition } from "../../server/admin/exposition.ts";
import { exportedMetrics, gauge, type Metric } from "../../server/admin/metrics.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import type { HttpRoute } from "./http-service.ts";

const CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/**
 * `withProcess`: whether to include memory, CPU and event loop metrics of the process
 * (`metricsProvider.exportJvmInfo`).
 */
export function metricsRoutes({ view }: OperatedServer, withProcess: boolean): HttpRoute[] {
  let process: (() => Metric[]) | null = null;
  return [
    {
      path: "/metrics",
      handle: () => {
        // Measuring the event loop starts with the first request.
        process ??= withProcess ? processMetrics() : () => [];
        return {
          headers: { "content-type": CONTENT_TYPE },
          body: exposition([...exportedMetrics(view), ...process()]),
        };
      },
    },
  ];
}

// Memory, CPU and event loop metrics of this process. The names are those used by existing
// dashboards: the Java client's `process_*` and `jvm_*` (for V8), and the usual `nodejs_*`.

/**
 * Interval of the timer whose delay is measured, in ms. A shorter one would wake an idle server
 * more often than its beats.
 */
const RESOLUTION_MS = 100;
const NANOS = 1e9;

/** Starts measuring; each call of the returned function covers the time since the previous one. */
function processMetrics(): () => Metric[] {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
  const collections = Object.assign(new MinMaxSum(), { quantile: () => Number.NaN });
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) collections.add(duration / 1000);
  }).observe({ type: "gc" });
  let lastUtilization = performance.eventLoopUtilization();
  const startedAtSeconds = performance.timeOrigin / 1000;
  return () => {
    const { heapUsed, external, rss } = process.memoryUsage();
    const { user, system } = process.cpuUsage();
    const utilization = performance.eventLoopUtilization();
    const late = (nanos: number): number => Math.max(0, nanos / NANOS - RESOLUTION_MS / 1000) || 0;
    const metrics: Metric[] = [
      gauge("jvm_memory_bytes_used", heapUsed, { area: "heap" }),
      gauge("jvm_memory_bytes_used", external, { area: "nonheap" }),
      gauge("jvm_memory_bytes_max", getHeapStatistics().heap_size_limit, { area: "heap" }),
      ...getHeapSpaceStatistics().map((it) =>
        gauge("jvm_memory_pool_bytes_used", it.space_used_size, { pool: it.space_name }),
      ),
      {
        type: "summary",
        name: "jvm_gc_collection_seconds",
        labels: { gc: "V8" },
        series: collections,
        quantiles: [],
      },
      gauge("jvm_threads_current", countIn("/proc/self/task")),
      { type: "counter", name: "process_cpu_seconds_total", value: (user + system) / 1e6 },
      gauge("process_resident_memory_bytes", rss),
      gauge("process_start_time_seconds", startedAtSeconds),
      gauge("process_open_fds", countIn("/proc/self/fd")),
      gauge("nodejs_eventloop_lag_p50_seconds", late(delay.percentile(50))),
      gauge("nodejs_eventloop_lag_p99_seconds", late(delay.percentile(99))),
      gauge("nodejs_eventloop_lag_max_seconds", late(delay.max)),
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

/** -1 if the platform does not provide it. */
function countIn(directory: string): number {
  try {
    return readdirSync(directory).length;
  } catch {
    return -1;
  }
}
