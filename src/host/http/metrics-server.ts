/** `/metrics` for Prometheus, compatible with Apache's PrometheusMetricsProvider. */

import { readdirSync } from "node:fs";
import { monitorEventLoopDelay, performance } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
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

// Memory, CPU and event loop metrics of this process. The names are those used by existing dashboards: the Java
// client's `process_*` and `jvm_memory_bytes_*` (for V8's heap), and the usual `nodejs_*`.

/** Interval of the timer whose delay is measured, in ms. A shorter one would wake an idle server more often than its beats. */
const RESOLUTION_MS = 100;
const NANOS = 1e9;

/** Starts measuring; each call of the returned function covers the time since the previous one. */
function processMetrics(): () => Metric[] {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  delay.enable();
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
      { type: "counter", name: "process_cpu_seconds_total", value: (user + system) / 1e6 },
      gauge("process_resident_memory_bytes", rss),
      gauge("process_start_time_seconds", startedAtSeconds),
      gauge("process_open_fds", openFiles()),
      gauge("nodejs_eventloop_lag_p50_seconds", late(delay.percentile(50))),
      gauge("nodejs_eventloop_lag_p99_seconds", late(delay.percentile(99))),
      gauge("nodejs_eventloop_lag_max_seconds", late(delay.max)),
      gauge("nodejs_eventloop_utilization", performance.eventLoopUtilization(utilization, lastUtilization).utilization),
    ];
    delay.reset();
    lastUtilization = utilization;
    return metrics;
  };
}

/** -1 if the platform does not provide it. */
function openFiles(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return -1;
  }
}
