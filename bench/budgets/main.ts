/**
 * `npm run check:budgets`: clients and peers with expensive requests, next to a well-behaved
 * client. Is anybody affected by another's requests?
 */

import { constants, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { Option } from "@commander-js/extra-typings";
import { execaNode } from "execa";
import { type Ensemble, startEnsemble } from "../../linearizability/cluster/ensemble.ts";
import { freePorts } from "../../linearizability/cluster/ports.ts";
import { sleep } from "../../linearizability/cluster/until.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatRow, formatTable } from "../../src/cli/table.ts";
import { residentBytes } from "../load/process-usage.ts";
import { percentile } from "../measurement.ts";
import { COSTS, type Cost, type Place } from "./costs/index.ts";
import { measureFairness } from "./fairness.ts";
import { type Waits, WellBehavedClient } from "./well-behaved-client.ts";

const command = commandLine(
  "npm run check:budgets --",
  `Starts real servers and lets one client, or one peer, send expensive requests. Meanwhile another client reads
  and writes every 50 ms, and ten more sessions with a timeout of 4 s send pings. None of them may be delayed or
  lose its session, and no server may run out of memory. Finally, one client has 10,000 outstanding requests,
  which may at most double the waits of another.

  Exit code: 0 no client was affected by another, 1 some client was, 2 wrong usage.`,
)
  .argument("[names...]", "only these kinds of requests")
  .option("--list", "show the names, and the budgets above 100 ms with their reasons")
  .addOption(
    new Option("--peer <system>", "the servers to test")
      .choices(["zoetrope", "zookeeper"])
      .default("zoetrope"),
  )
  .option("--logs", "print the servers' logs");

const CULPRIT = fileURLToPath(new URL("./costly-process.js", import.meta.url));
const MAX_WAIT_MS = 100;
/**
 * A client with many outstanding requests may at most double the 99th percentile of another
 * client's waits.
 */
const MAX_RATIO = 2;
const BUSY = [
  { name: "busy-reads", sends: "reads", what: "has 10,000 reads outstanding" },
  { name: "busy-writes", sends: "writes", what: "has 10,000 writes outstanding" },
] as const;
const MIB = 2 ** 20;
/** The sum of all memory limits, and the same amount for garbage that V8 has not collected yet. */
const MAX_GROWTH_BYTES = 1024 * MIB;
/** Neither the speed of the disk nor the memory of the machine must influence the result. */
const SETTINGS = [
  "forceSync=no",
  "maxClientCnxns=0",
  `zoetrope.clientMemory=${512 * MIB}`,
  `zoetrope.watchMemory=${256 * MIB}`,
];
const [adminPort, metricsPort] = (await freePorts(2)) as [number, number];
const HTTP = [
  "admin.enableServer=true",
  "admin.serverAddress=127.0.0.1",
  `admin.serverPort=${adminPort}`,
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
  "metricsProvider.httpHost=127.0.0.1",
  `metricsProvider.httpPort=${metricsPort}`,
];
const SAMPLE_MS = 50;
const SETTLE_MS = 5000;
const PATIENCE_MS = 120_000;

interface Answers {
  readonly errors: readonly (readonly [number, number])[];
  readonly connections: number;
  readonly ended: number;
}

await runTool(command, async (names, { list, peer, logs }) => {
  if (list) {
    const rows = [...COSTS, ...BUSY].flatMap(
      ({ name, what, budget }: Pick<Cost, "name" | "what" | "budget">) => [
        [name, what],
        ...(budget === undefined ? [] : [["", `may take ${budget.ms} ms: ${budget.because}`]]),
      ],
    );
    process.stdout.write(`${formatTable(rows).join("\n")}\n`);
    return 0;
  }
  const unknown = names.find((name) => ![...COSTS, ...BUSY].some((cost) => cost.name === name));
  if (unknown !== undefined) throw new UsageError(`There is no cost ${unknown}.`);
  const kind = peer === "zookeeper" ? "apache" : "zoetrope";
  let failed = false;
  const chosen = ({ name }: { readonly name: string }): boolean =>
    names.length === 0 || names.includes(name);
  for (const cost of COSTS.filter(chosen)) {
    const { servers = 1, observer } = cost;
    const settings = [...(cost.http ? HTTP : []), ...(cost.settings ?? [])];
    const observers = observer === undefined ? [] : [observer];
    await using ensemble = await startEnsemble({
      servers,
      observers,
      kind,
      settings: [...SETTINGS, ...settings],
    });
    failed = !(await judge(cost, ensemble)) || failed;
    if (logs) process.stdout.write(`${ensemble.logs}\n`);
  }
  for (const busy of BUSY.filter(chosen)) {
    await using ensemble = await startEnsemble({ servers: 1, kind, settings: SETTINGS });
    await using separate = await startEnsemble({ servers: 1, kind, settings: SETTINGS });
    failed = !(await compare(busy, ensemble, separate)) || failed;
  }
  return failed ? 1 : 0;
});

/**
 * The same load on a `separate` server shows how much of the delay comes from sharing the machine.
 */
async function compare(
  { name, sends }: (typeof BUSY)[number],
  ensemble: Ensemble,
  separate: Ensemble,
): Promise<boolean> {
  prioritize(constants.priority.PRIORITY_HIGHEST);
  const { clientPort, pid } = await ensemble.leader();
  const measured = await measureFairness(clientPort, pid, sends);
  const control = await measureFairness(
    clientPort,
    pid,
    sends,
    (await separate.leader()).clientPort,
  );
  prioritize(constants.priority.PRIORITY_NORMAL);
  const fair = measured.every(({ aloneMs, besideMs }) => besideMs <= MAX_RATIO * aloneMs);
  const shown = measured.map(({ kind, aloneMs, besideMs, workMs }, at) => {
    const ratio = (besideMs / aloneMs).toFixed(1);
    const waits = `${besideMs.toFixed(1)} ms (server works ${workMs.toFixed(1)} ms)`;
    return (
      `${kind} wait ${waits}, alone ${aloneMs.toFixed(1)} ms: ` +
      `${ratio} × (${control[at]?.besideMs.toFixed(1)} ms if another server has the load)`
    );
  });
  printResult(fair, name, `p99: ${shown.join("; ")}`);
  return fair;
}

async function judge(cost: Cost, ensemble: Ensemble): Promise<boolean> {
  // The well-behaved client needs little CPU, but must not be delayed by busy processes.
  prioritize(constants.priority.PRIORITY_HIGHEST);
  const leader = await ensemble.leader();
  const others = ensemble.servers.filter(
    (server) => server !== leader && server.id !== cost.observer,
  );
  const asked = others[0] ?? leader;
  const witnessed = cost.atFollower ? [...others, leader] : [leader, ...others];
  const client = await WellBehavedClient.start(
    witnessed.map(({ clientPort }) => clientPort),
    (cost.atFollower ? asked : leader).pid,
  );
  await sleep(1000);
  const calm = client.takeWaits();
  const pids = ensemble.servers.map(({ pid }) => pid);
  const before = residentOf(pids);
  let most = before;
  const sampling = setInterval(() => {
    most = Math.max(most, residentOf(pids));
  }, SAMPLE_MS);
  const electionPort = asked.ports.election;
  const quorumPort = leader.ports.quorum;
  const observerPid = cost.observer === undefined ? null : ensemble.server(cost.observer).pid;
  const startedMs = performance.now();
  const place = {
    clientPort: asked.clientPort,
    electionPort,
    quorumPort,
    observerPid,
    adminPort,
    metricsPort,
  };
  let prepared = false;
  const answers = await ask(cost, place, () => {
    prepared = true;
    client.takeWaits();
  });
  const untilEnd = prepared ? client.takeWaits() : null;
  const seconds = (performance.now() - startedMs) / 1000;
  await sleep(SETTLE_MS);
  const waits = untilEnd ?? client.takeWaits();
  clearInterval(sampling);
  const after = residentOf(pids);
  await client.leave();
  prioritize(constants.priority.PRIORITY_NORMAL);
  const running = ensemble.running.length === ensemble.servers.length;
  const fair =
    isFair(waits, cost.budget?.ms ?? MAX_WAIT_MS) &&
    most - before < MAX_GROWTH_BYTES &&
    running &&
    answers !== null;
  const growth = [most - before, after - before].map((bytes) => `${Math.round(bytes / MIB)} MB`);
  printResult(
    fair,
    cost.name,
    `waits ${shown(waits)} (calm ${shown(calm)}), lost ${waits.lostConnections}, ` +
      `unanswered ${waits.unanswered}, memory +${growth[0]}, afterwards +${growth[1]}, ` +
      `${seconds.toFixed(1)} s, ` +
      `${running ? "" : "A SERVER ENDED, "}${answers === null ? "gave up" : `errors ${JSON.stringify(answers.errors)}, ${answers.ended} of ${answers.connections} disconnected`}`,
  );
  return fair;
}

function printResult(fair: boolean, name: string, details: string): void {
  process.stdout.write(`${formatRow([fair ? "ok" : "FAIL", name, details], [4, 20])}\n`);
}

function isFair({ workMs, unanswered, lostConnections }: Waits, mostMs: number): boolean {
  return (
    lostConnections === 0 &&
    unanswered === 0 &&
    (workMs.at(-1) ?? Number.POSITIVE_INFINITY) <= mostMs
  );
}

/** The 99th percentile and the maximum. */
function shown({ workMs, waitsMs }: Waits): string {
  const [work, waits] = [workMs, waitsMs].map((values) => {
    const p99 = percentile(values, 99) || 0;
    return `${p99.toFixed(0)}/${(values.at(-1) ?? 0).toFixed(0)}`;
  });
  return `${work} ms of ${waits}`;
}

/** Returns null if it did not finish within two minutes. */
async function ask(
  cost: Cost,
  place: Omit<Place, "prepared">,
  prepared: () => void,
): Promise<Answers | null> {
  const options = {
    ipc: true,
    stdio: "inherit",
    timeout: PATIENCE_MS,
    killSignal: "SIGKILL",
    reject: false,
  } as const;
  let answers: Answers | null = null;
  for await (const message of execaNode(
    CULPRIT,
    [cost.name, JSON.stringify(place)],
    options,
  ).getEachMessage()) {
    if (message === "prepared") {
      prepared();
    } else {
      answers = message as Answers;
    }
  }
  return answers;
}

function prioritize(priority: number): void {
  try {
    setPriority(priority);
  } catch {
    // Requires root.
  }
}

function residentOf(pids: readonly number[]): number {
  let bytes = 0;
  for (const pid of pids) {
    try {
      bytes += residentBytes(pid);
    } catch {
      // It has exited; this is reported with the ensemble.
    }
  }
  return bytes;
}
