/** `/metrics` for Prometheus, compatible with Apache's PrometheusMetricsProvider. */
import { exposition } from "../../server/admin/exposition.ts";
import type { Metric } from "../../server/admin/metrics.ts";
import type { OperatedServer } from "../../server/admin/view.ts";
import { exportedMetrics } from "../../server/admin/zoetrope-metrics.ts";
import type { HttpRoute } from "./http-service.ts";
import { processMetrics } from "./process-metrics.ts";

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
