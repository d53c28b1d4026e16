/**
 * Runs a real Prometheus for the check `alerts`, and asks it for metrics and firing alerts.
 * It scrapes every second, listens on the loopback interface, and keeps its data in a temporary
 * directory.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";

/**
 * What Grafana's ZooKeeper dashboard (10465) reads from a leader. For summaries, it reads the 0.99
 * quantile.
 */
export const DASHBOARD_METRICS: readonly string[] = [
  "approximate_data_size",
  "avg_latency",
  "bytes_received_count",
  "commit_count",
  "connection_drop_count",
  "connection_rejected",
  "election_time_count",
  "ephemerals_count",
  "global_sessions",
  "leader_uptime",
  "learners",
  'local_write_committed_time_ms{quantile="0.99"}',
  "max_file_descriptor_count",
  "max_latency",
  "min_latency",
  "open_file_descriptor_count",
  "outstanding_requests",
  "packets_received",
  "packets_sent",
  "proposal_count",
  'proposal_latency{quantile="0.99"}',
  "quorum_size",
  'server_write_committed_time_ms{quantile="0.99"}',
  "synced_followers",
  "synced_non_voting_followers",
  "synced_observers",
  "uptime",
  "znode_count",
];

interface Answer {
  readonly data: {
    readonly result: readonly {
      readonly metric: Record<string, string>;
      readonly value: readonly [number, string];
    }[];
  };
}

interface AlertsAnswer {
  readonly data: {
    readonly alerts: readonly { readonly state: string; readonly labels: Record<string, string> }[];
  };
}

interface RulesAnswer {
  readonly data: {
    readonly groups: readonly { readonly rules: readonly { readonly lastEvaluation: string }[] }[];
  };
}

/** How often the servers are scraped, and the rules are evaluated. */
const INTERVAL_MS = 1000;

export class Prometheus implements AsyncDisposable {
  readonly #url: string;
  readonly #process: ReturnType<typeof launch>;

  private constructor(url: string, process: ReturnType<typeof launch>) {
    this.#url = url;
    this.#process = process;
  }

  /**
   * Starts Prometheus and waits until it is ready. `targets` are the addresses to scrape. `rules`
   * is a file with alerts, which fire here at once, without the delay that they have in production.
   */
  static async start(
    directory: string,
    targets: readonly string[],
    rules: string,
  ): Promise<Prometheus> {
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;

    writeFileSync(
      join(directory, "alerts.yml"),
      readFileSync(rules, "utf8").replace(/^ +for: .*\n/gm, ""),
    );

    const config = {
      global: { scrape_interval: `${INTERVAL_MS}ms`, evaluation_interval: `${INTERVAL_MS}ms` },
      rule_files: ["alerts.yml"],
      scrape_configs: [{ job_name: "zookeeper", static_configs: [{ targets }] }],
    };
    // JSON is YAML too.
    writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(config));

    const server = new Prometheus(`http://${address}`, launch(directory, address));
    await until("Prometheus to be ready", () => server.#isReady(), { timeoutMs: 30_000 });
    return server;
  }

  /** Values of an instant query by instance, without NaN. */
  async query(expression: string): Promise<ReadonlyMap<string, number>> {
    const { data } = await this.#get<Answer>(
      `/api/v1/query?query=${encodeURIComponent(expression)}`,
    );
    const samples = data.result.map(
      ({ metric, value }) => [metric["instance"] ?? "", Number(value[1])] as const,
    );
    return new Map(samples.filter(([, value]) => !Number.isNaN(value)));
  }

  /** Waits until the rules have been evaluated with everything that has been scraped so far. */
  async untilEvaluated(): Promise<void> {
    const sinceMs = Date.now();
    const areEvaluated = async (): Promise<boolean> => {
      const { data } = await this.#get<RulesAnswer>("/api/v1/rules");

      // An evaluation looks at the data as of the time for which it was scheduled, which may be up
      // to one interval before it has begun.
      return data.groups.every(({ rules }) =>
        rules.every(({ lastEvaluation }) => Date.parse(lastEvaluation) > sinceMs + INTERVAL_MS),
      );
    };
    await until("an evaluation of the rules", areEvaluated, { timeoutMs: 20_000 });
  }

  /** Names of the firing alerts. */
  async firing(): Promise<ReadonlySet<string>> {
    const { data } = await this.#get<AlertsAnswer>("/api/v1/alerts");
    return new Set(
      data.alerts.flatMap(({ state, labels }) =>
        state === "firing" ? [labels["alertname"] ?? ""] : [],
      ),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGTERM");
    await this.#process;
  }

  async #isReady(): Promise<boolean> {
    return fetch(`${this.#url}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  async #get<T>(path: string): Promise<T> {
    const response = await fetch(this.#url + path);
    if (!response.ok) {
      throw new Error(`Prometheus answers ${response.status}: ${await response.text()}`);
    }
    return (await response.json()) as T;
  }
}

function launch(directory: string, address: string) {
  const options = [
    `--config.file=${join(directory, "prometheus.yml")}`,
    `--storage.tsdb.path=${join(directory, "data")}`,
    `--web.listen-address=${address}`,
  ];
  return execa("prometheus", options, { reject: false, cleanup: true, stdio: "ignore" });
}
