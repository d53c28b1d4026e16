/**
 * Prints metrics in Prometheus's text exposition format, for the metrics endpoint:
 *
 *     # HELP znode_count znode_count
 *     # TYPE znode_count gauge
 *     znode_count 5.0
 *
 * The details follow the Java client that Apache ZooKeeper uses: HELP repeats the name, values are
 * doubles, and each label ends with a comma. No library is used, because it would add registries
 * and quantiles, which the server's counters already have.
 */
import { javaDouble } from "./java-format.ts";
import type { HistogramMetric, Labels, Metric, SummaryMetric } from "./metrics.ts";

/** Yields the text of these metrics, one heading or sample at a time. */
export function* exposition(metrics: Iterable<Metric>): Generator<string> {
  let previousName = "";

  for (const metric of metrics) {
    const { name, type, labels = {} } = metric;

    // Series that differ only in their labels are printed together, under one heading.
    if (name !== previousName) yield `# HELP ${name} ${name}\n# TYPE ${name} ${type}\n`;
    previousName = name;

    switch (metric.type) {
      case "gauge":
      case "counter":
        yield sample(name, labels, metric.value);
        break;
      case "summary":
        yield* summarySamples(metric);
        break;
      case "histogram":
        yield* histogramSamples(metric);
    }
  }
}

function* summarySamples(summary: SummaryMetric): Generator<string> {
  const { name, labels = {}, quantiles, series } = summary;

  for (const quantile of quantiles) {
    yield sample(name, { ...labels, quantile: String(quantile) }, series.quantile(quantile));
  }

  yield sample(`${name}_count`, labels, series.count);
  yield sample(`${name}_sum`, labels, series.sum);
}

function* histogramSamples(histogram: HistogramMetric): Generator<string> {
  const { name, labels = {}, boundsSeconds, counts, sumSeconds } = histogram;
  const bounds = [...boundsSeconds.map(String), "+Inf"];

  // Prometheus's buckets are cumulative: each counts all values that are less or equal ("le").
  let count = 0;
  for (const [index, bound] of bounds.entries()) {
    count += counts[index] ?? 0;
    yield sample(`${name}_bucket`, { ...labels, le: bound }, count);
  }

  yield sample(`${name}_count`, labels, count);
  yield sample(`${name}_sum`, labels, sumSeconds);
}

/** One line, such as `name{key="text",} 1.0`. */
function sample(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escapeLabel(text)}",`);
  const labelList = pairs.length === 0 ? "" : `{${pairs.join("")}}`;
  return `${name}${labelList} ${javaDouble(value)}\n`;
}

/** Escapes backslashes, quotes and newlines. */
function escapeLabel(text: string): string {
  return text.replace(/[\\"\n]/g, (character) => (character === "\n" ? "\\n" : `\\${character}`));
}
