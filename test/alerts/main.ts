/**
 * `npm run check -- alerts`: causes every situation for which deploy/prometheus/alerts.yml has an
 * alert, with three servers and a real Prometheus. Takes about a minute. Needs Debian's packages
 * prometheus and strace.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { connect as connectSocket, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa, execaSync } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { until } from "../../harness/processes/until.ts";
import { commandLine, runTool } from "../../src/cli/command-line.ts";
import { connect } from "../../src/client/index.ts";
import { DASHBOARD_METRICS, Prometheus } from "./prometheus.ts";

const RULES = inCheckout("deploy/prometheus/alerts.yml");
const PROVIDER = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

const SERVERS = 3;

const say = (text: string): void => void process.stdout.write(`${text}\n`);

const command = commandLine(
  "npm run check -- alerts",
  `Tests that the alerts of deploy/prometheus/alerts.yml fire and are resolved again, as far as they
  can be provoked. Takes about a minute.`,
);

async function main(): Promise<number> {
  for (const tool of ["prometheus", "strace"]) {
    if (execaSync(tool, ["--version"], { reject: false }).failed) {
      say(`${tool} is not installed: nothing was checked.`);
      return 1;
    }
  }

  const directory = mkdtempSync(join(tmpdir(), "zoetrope-alerts-"));
  try {
    await drill(directory);
    return 0;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Starts the servers and Prometheus, and provokes one alert after another. */
async function drill(directory: string): Promise<void> {
  const ports = await freePorts(SERVERS);
  await using ensemble = await startEnsemble({
    servers: SERVERS,
    settings: [`metricsProvider.className=${PROVIDER}`, "metricsProvider.httpHost=127.0.0.1"],
    ownSettings: ({ id }) => [`metricsProvider.httpPort=${ports[id - 1]}`],
  });
  await using prometheus = await Prometheus.start(
    directory,
    ports.map((port) => `127.0.0.1:${port}`),
    RULES,
  );

  const zk = connect(ensemble.addresses);
  await zk.create("/drill", "0");
  await dashboardIsAnswered(prometheus);
  await expectNoAlert(prometheus);

  await connections(ensemble, prometheus);
  await slowDisk(ensemble, prometheus, () => zk.setData("/drill", "1"));
  await zk.close();
  await noLeader(ensemble, prometheus);
}

/** Some metrics exist only on a leader, others only on a follower. */
async function dashboardIsAnswered(prometheus: Prometheus): Promise<void> {
  for (const metric of DASHBOARD_METRICS) {
    await until(`a number for ${metric}`, async () => (await prometheus.query(metric)).size > 0, {
      timeoutMs: 20_000,
    });
  }
  say(`dashboard: ${DASHBOARD_METRICS.length} queries return numbers`);
}

/** Checks that no alert fires. */
async function expectNoAlert(prometheus: Prometheus): Promise<void> {
  // The servers are first scraped at different moments. Between a follower's and the leader's,
  // nobody seems to lead. In production, an alert's delay covers that.
  const isScraped = async () => (await prometheus.query("quorum_size")).size === SERVERS;
  await until("all servers to be scraped", isScraped, { timeoutMs: 20_000 });
  await prometheus.untilEvaluated();

  const firing = await prometheus.firing();
  if (firing.size > 0) throw new Error(`Alerts fire without a reason: ${[...firing].join(", ")}`);
  say("healthy ensemble: no alert fires");
}

/** Waits until the alert fires. */
async function untilFiring(prometheus: Prometheus, alert: string): Promise<void> {
  const startMs = performance.now();
  await until(`${alert} to fire`, async () => (await prometheus.firing()).has(alert), {
    timeoutMs: 60_000,
  });
  say(`${alert} fires after ${Math.round((performance.now() - startMs) / 1000)} s`);
}

/** Waits until the alert is resolved. */
async function untilResolved(prometheus: Prometheus, alert: string): Promise<void> {
  await until(`${alert} to go out`, async () => !(await prometheus.firing()).has(alert), {
    timeoutMs: 60_000,
  });
  say(`${alert} goes out`);
}

/** Opens many connections to one server. */
async function connections(ensemble: Ensemble, prometheus: Prometheus): Promise<void> {
  const { clientPort } = ensemble.servers[0]!;
  const sockets: Socket[] = Array.from({ length: 55 }, () =>
    connectSocket(clientPort, "127.0.0.1").on("error", () => {}),
  );
  await untilFiring(prometheus, "TooManyConnections");
  for (const socket of sockets) socket.destroy();
  await untilResolved(prometheus, "TooManyConnections");
}

/** Delays the leader's writes and syncs by 300 ms with strace, while a client writes. */
async function slowDisk(
  ensemble: Ensemble,
  prometheus: Prometheus,
  write: () => Promise<unknown>,
): Promise<void> {
  const leader = await ensemble.leader();
  const inject = [
    "-e",
    "trace=fdatasync,pwritev,pwrite64",
    "-e",
    "inject=fdatasync,pwritev,pwrite64:delay_exit=300000",
  ];
  const tracer = execa("strace", ["-f", "-o", "/dev/null", ...inject, "-p", String(leader.pid)], {
    reject: false,
    cleanup: true,
    stdio: "ignore",
  });

  let writing = true;
  const writer = (async () => {
    while (writing) await write();
  })();
  await untilFiring(prometheus, "SlowLog");

  writing = false;
  await writer;
  tracer.kill("SIGINT");
  await tracer;
}

/** Kills two of the three servers, and starts them again. */
async function noLeader(ensemble: Ensemble, prometheus: Prometheus): Promise<void> {
  const [first, second] = ensemble.servers;
  await Promise.all([first!.kill(), second!.kill()]);
  await untilFiring(prometheus, "ServerDown");
  await untilFiring(prometheus, "NoLeader");

  ensemble.startAll();
  await ensemble.serves();
  await untilResolved(prometheus, "NoLeader");
  await untilResolved(prometheus, "ServerDown");
  await untilFiring(prometheus, "LeaderElected");
}

await runTool(command, main);
