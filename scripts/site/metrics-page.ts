/**
 * The table of all metrics. Names, types and labels come from simulated servers in every role, and
 * the meanings from metric-meanings.ts.
 */
import { markdownTable } from "../../harness/doc-tables.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { startProcessMetrics } from "../../src/host/http/metrics-server.ts";
import { exportedMetrics, type Metric } from "../../src/server/admin/metrics.ts";
import { MEANINGS, type Meanings } from "./metric-meanings.ts";
import { type Page, SiteError } from "./page.ts";

const INTRODUCTION = `# Metrics

Use this page to look up a metric of \`/metrics\`. The names, types and labels are taken from
running servers.
[Operate](guide/operate.md#alerts-and-dashboards) has alerts and dashboards.

- A **gauge** is a present value. The gauges of the tree, of clients and of a role are missing while
  the server does not serve clients.
- A **counter** only grows, until a restart or \`/commands/stat_reset\`.
- A **summary** has \`NAME_count\`, \`NAME_sum\`, and quantiles of the last five to ten minutes.
- A **histogram** has \`NAME_count\`, \`NAME_sum\` and \`NAME_bucket\`.

The four-letter word \`mntr\` shows the same metrics with the prefix \`zk_\`, except for
\`zoetrope_*\` and those of the process. If you miss a metric of Apache ZooKeeper, see
[the differences](differences/operations.md#prometheus-metrics).`;

/** @throws SiteError if a metric has no meaning, or a meaning has no metric */
export async function metricsPage(meanings: Meanings = MEANINGS): Promise<Page> {
  const metrics = new Map((await collectMetrics()).map((metric) => [metric.name, metric]));
  const described = Object.values(meanings).flatMap((section) => Object.keys(section));

  const problems = [
    ...[...metrics.keys()]
      .filter((name) => !described.includes(name))
      .map((name) => `The metric ${name} is not described.`),
    ...described.filter((name) => !metrics.has(name)).map((name) => `There is no metric ${name}.`),
  ];
  if (problems.length > 0) {
    throw new SiteError(`${problems.join(" ")} See scripts/site/metric-meanings.ts.`);
  }

  const sections = Object.entries(meanings).map(([title, section]) => {
    const rows = Object.entries(section).map(([name, text]) => rowOf(metrics.get(name)!, text));
    return `## ${title}\n\n${markdownTable([["metric", "type", "meaning"], ...rows])}`;
  });
  return { path: "docs/metrics.md", markdown: [INTRODUCTION, ...sections].join("\n\n") };
}

function rowOf({ name, type, labels = {} }: Metric, meaning: string): string[] {
  const keys = Object.keys(labels).map((key) => `\`${key}\``);
  const suffix = keys.length === 0 ? "" : ` Labels: ${keys.join(", ")}.`;
  return [`\`${name}\``, type, `${meaning}${suffix}`];
}

/** Some metrics exist only in one role, or only after a client has written. */
async function collectMetrics(): Promise<Metric[]> {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, observers: 1 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 4, 20_000);
  await ensemble.get(ensemble.client().create("/app"));

  const ofServers = [1, 2, 3, 4].flatMap((id) => [
    ...exportedMetrics(ensemble.server(id).server!.view),
  ]);
  return [...ofServers, ...startProcessMetrics()()];
}
