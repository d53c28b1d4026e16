/** mntr: the server's state and all metrics (MonitorCommand). */
import { FULL_VERSION } from "../../../common/version.ts";
import { question } from "../command.ts";
import { javaDouble } from "../java-format.ts";
import { Double, type Json } from "../json.ts";
import { metricsOf, type NumberMetric, type SummaryMetric } from "../metrics.ts";
import type { ServerView } from "../view.ts";

type Entry = readonly [key: string, value: string | number | Double];

const mntr = question({
  names: ["monitor", "mntr"],
  word: "mntr",
  run: (view) => [...identity(view), ...metricsOf(view).flatMap(entriesOf)],
  text: (entries) =>
    entries
      .map(
        ([key, value]) =>
          `zk_${key}\t${value instanceof Double ? javaDouble(value.value) : value}\n`,
      )
      .join(""),
  json: (entries): Record<string, Json> => Object.fromEntries(entries),
});

function identity(view: ServerView): Entry[] {
  const entries: Entry[] = [
    ["version", FULL_VERSION],
    ["server_state", view.mode() ?? "null"],
  ];
  if (!view.config.standalone) entries.push(["peer_state", view.peerState()]);
  const observed = view.observedServerId();
  if (observed !== null) entries.push(["observer_master_id", observed]);
  return entries;
}

/**
 * A summary is printed as several keys (AvgMinMaxCounter.values,
 * AvgMinMaxPercentileCounter.values).
 */
function entriesOf(metric: NumberMetric | SummaryMetric): Entry[] {
  const name = metric.labels === undefined ? metric.name : `${metric.labels["key"]}_${metric.name}`;
  if (metric.type !== "summary") {
    return [[name, metric.isDouble === true ? new Double(metric.value) : metric.value]];
  }
  const { series } = metric;
  const percentile = (q: number): number => series.quantile(q) || 0;
  const family: Entry[] = [
    [`avg_${name}`, new Double(series.average())],
    [`min_${name}`, series.min],
    [`max_${name}`, series.max],
    [`cnt_${name}`, series.count],
    [`sum_${name}`, series.sum],
  ];
  if (metric.quantiles.length > 1) {
    family.push(
      [`p50_${name}`, percentile(0.5)],
      [`p95_${name}`, percentile(0.95)],
      [`p99_${name}`, percentile(0.99)],
      [`p999_${name}`, percentile(0.999)],
    );
  }
  return family;
}

export const MONITOR_COMMANDS = [mntr];
