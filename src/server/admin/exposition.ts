/**
 * Prometheus's text format, as printed by the Java client that Apache ZooKeeper uses: HELP repeats
 * the name, values are doubles. It takes forty lines; a library would add registries and quantiles,
 * which the counters already have.
 */
import { javaDouble } from "./java-format.ts";
import type { Labels, Metric } from "./metrics.ts";

/** One line of text per sample. */
export function* exposition(metrics: Iterable<Metric>): Generator<string> {
  let last = "";
  for (const metric of metrics) {
    const { name, type, labels = {} } = metric;
    // Series that differ only in their labels are printed together, under one heading.
    if (name !== last) yield `# HELP ${name} ${name}\n# TYPE ${name} ${type}\n`;
    last = name;
    switch (metric.type) {
      case "gauge":
      case "counter":
        yield sample(name, labels, metric.value);
        break;
      case "summary":
        for (const quantile of metric.quantiles) {
          yield sample(
            name,
            { ...labels, quantile: String(quantile) },
            metric.series.quantile(quantile),
          );
        }
        yield sample(`${name}_count`, labels, metric.series.count);
        yield sample(`${name}_sum`, labels, metric.series.sum);
        break;
      case "histogram": {
        let count = 0;
        for (const [index, bound] of [
          ...metric.boundsSeconds,
          Number.POSITIVE_INFINITY,
        ].entries()) {
          count += metric.counts[index] ?? 0;
          yield sample(
            `${name}_bucket`,
            { ...labels, le: bound === Number.POSITIVE_INFINITY ? "+Inf" : `${bound}` },
            count,
          );
        }
        yield sample(`${name}_count`, labels, count);
        yield sample(`${name}_sum`, labels, metric.sumSeconds);
      }
    }
  }
}

function sample(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(
    ([key, text]) => `${key}="${text.replace(/[\\"\n]/g, escaped)}",`,
  );
  return `${name}${pairs.length === 0 ? "" : `{${pairs.join("")}}`} ${javaDouble(value)}\n`;
}

function escaped(character: string): string {
  return character === "\n" ? "\\n" : `\\${character}`;
}
