/**
 * The command `mntr`, which monitoring tools poll: the server's state and all its metrics, as a
 * flat list of keys and values (Apache's MonitorCommand). The four-letter word prints one line per
 * key, such as `zk_znode_count<tab>5`; the AdminServer prints one JSON object.
 */
import { OTHER_NAMESPACES } from "../../../common/telemetry/counters.ts";
import { FULL_VERSION } from "../../../common/version.ts";
import { query } from "../command.ts";
import { javaDouble } from "../java-format.ts";
import { Double, type Json } from "../json.ts";
import { metricsOf, type NumberMetric, type SummaryMetric } from "../metrics.ts";
import type { ServerView } from "../view.ts";

/**
 * A key without the prefix `zk_`. A `Double` is printed with a decimal point even if it is whole.
 */
type Entry = readonly [key: string, value: string | number | Double];

const mntr = query({
  names: ["monitor", "mntr"],
  word: "mntr",
  run: (view) => [...identity(view), ...metricsOf(view).flatMap(entriesOf)],
  text: (entries) => entries.map(formatLine).join(""),
  json: (entries): Record<string, Json> => Object.fromEntries(entries),
});

function formatLine([key, value]: Entry): string {
  const text = value instanceof Double ? javaDouble(value.value) : value;
  return `zk_${key}\t${text}\n`;
}

/** The entries that precede the metrics: the server's version and role. */
function identity(view: ServerView): Entry[] {
  const entries: Entry[] = [
    ["version", FULL_VERSION],
    ["server_state", view.mode() ?? "null"],
  ];
  if (!view.config.standalone) entries.push(["peer_state", view.peerState()]);

  const observerMasterId = view.observedServerId();
  if (observerMasterId !== null) entries.push(["observer_master_id", observerMasterId]);

  return entries;
}

/**
 * The entries for one metric. A summary has several (AvgMinMaxCounter.values,
 * AvgMinMaxPercentileCounter.values).
 */
function entriesOf(metric: NumberMetric | SummaryMetric): Entry[] {
  const name = keyOf(metric);
  if (metric.type !== "summary") {
    return [[name, metric.isDouble === true ? new Double(metric.value) : metric.value]];
  }

  const { series } = metric;
  const entries: Entry[] = [
    [`avg_${name}`, new Double(series.average())],
    [`min_${name}`, series.min],
    [`max_${name}`, series.max],
    [`cnt_${name}`, series.count],
    [`sum_${name}`, series.sum],
  ];

  const hasPercentiles = metric.quantiles.length > 1;
  if (hasPercentiles) {
    // The quantile of an empty series is NaN, which is printed as 0.
    const percentile = (quantile: number): number => series.quantile(quantile) || 0;
    entries.push(
      [`p50_${name}`, percentile(0.5)],
      [`p95_${name}`, percentile(0.95)],
      [`p99_${name}`, percentile(0.99)],
      [`p999_${name}`, percentile(0.999)],
    );
  }

  return entries;
}

/** mntr has no labels, so the label of a metric becomes a prefix: `app_write_per_namespace`. */
function keyOf({ name, labels }: NumberMetric | SummaryMetric): string {
  if (labels === undefined) return name;

  // Telegraf rejects the whole answer if a key has a slash.
  return `${labels["key"] === OTHER_NAMESPACES ? "__other" : labels["key"]}_${name}`;
}

/** The commands of this file, for the list of all commands. */
export const MONITOR_COMMANDS = [mntr];
