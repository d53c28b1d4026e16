/**
 * `npm run check -- budgets`: checks that no client is affected by the requests of another.
 *
 * Each case of costs/ is one kind of expensive request. A separate process sends it to real
 * servers, while a well-behaved client in this process measures how long its own requests wait. A
 * case's budget is the time for which the server may work during one such wait.
 */

import { constants, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { Option } from "@commander-js/extra-typings";
import { execaNode } from "execa";
import { residentBytes } from "../../bench/load/process-usage.ts";
import { percentile } from "../../bench/measurement.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { sleep } from "../../harness/processes/until.ts";
import { commandLine, runTool, UsageError } from "../../src/cli/command-line.ts";
import { formatRow, formatTable } from "../../src/cli/table.ts";
import { COSTS, type Cost, type Place } from "./costs/index.ts";
import { measureFairness } from "./fairness.ts";
import { type Waits, WellBehavedClient } from "./well-behaved-client.ts";

const command = commandLine(
  "npm run check -- budgets",
  `Starts real servers and lets one client, or one peer, send expensive requests. Meanwhile another
  client reads and writes every 50 ms, and ten more sessions with a timeout of 4 s send pings. None
  of them may be delayed or lose its session, and no server may run out of memory. Finally, one
  client has 10,000 outstanding requests, which may at most double the waits of another.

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

const COSTLY_PROCESS = fileURLToPath(new URL("./costly-process.js", import.meta.url));

/** The budget of a case that does not state its own. */
const MAX_WAIT_MS = 100;

/**
 * A client with many outstanding requests may at most double the 99th percentile of another
 * client's waits.
 */
const MAX_RATIO = 2;

/** The cases in which a client sends cheap requests, but very many (fairness.ts). */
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

const MEMORY_SAMPLE_MS = 50;

/** The time after a case in which its consequences, such as closing connections, still count. */
const SETTLE_MS = 5000;

const CASE_TIMEOUT_MS = 120_000;

/** What the process of the expensive client reports at its end. */
interface Answers {
  /** Pairs of an error code and the number of replies with it. */
  readonly errors: readonly (readonly [number, number])[];
  readonly connections: number;

  /** The number of connections that the server has closed. */
  readonly ended: number;
}

await runTool(command, async (names, { list, peer, logs }) => {
  if (list) {
    printCases();
    return 0;
  }

  const unknown = names.find((name) => ![...COSTS, ...BUSY].some((cost) => cost.name === name));
  if (unknown !== undefined) throw new UsageError(`There is no cost ${unknown}.`);

  const kind = peer === "zookeeper" ? "apache" : "zoetrope";
  const isChosen = ({ name }: { readonly name: string }): boolean =>
    names.length === 0 || names.includes(name);
  let hasFailed = false;

  for (const cost of COSTS.filter(isChosen)) {
    const { servers = 1, observer } = cost;
    const settings = [...(cost.http ? HTTP : []), ...(cost.settings ?? [])];
    const observers = observer === undefined ? [] : [observer];
    await using ensemble = await startEnsemble({
      servers,
      observers,
      kind,
      settings: [...SETTINGS, ...settings],
    });

    const hasPassed = await checkCost(cost, ensemble);
    if (!hasPassed) hasFailed = true;
    if (logs) process.stdout.write(`${ensemble.logs}\n`);
  }

  for (const busy of BUSY.filter(isChosen)) {
    await using ensemble = await startEnsemble({ servers: 1, kind, settings: SETTINGS });
    await using separate = await startEnsemble({ servers: 1, kind, settings: SETTINGS });

    const hasPassed = await checkFairness(busy, ensemble, separate);
    if (!hasPassed) hasFailed = true;
  }

  return hasFailed ? 1 : 0;
});

function printCases(): void {
  const cases: Pick<Cost, "name" | "what" | "budget">[] = [...COSTS, ...BUSY];
  const rows: string[][] = [];
  for (const { name, what, budget } of cases) {
    rows.push([name, what]);
    if (budget !== undefined) rows.push(["", `may take ${budget.ms} ms: ${budget.because}`]);
  }
  process.stdout.write(`${formatTable(rows).join("\n")}\n`);
}

/** Runs one case with a busy client, prints its result, and returns whether it has passed. */
async function checkFairness(
  { name, sends }: (typeof BUSY)[number],
  ensemble: Ensemble,
  separate: Ensemble,
): Promise<boolean> {
  trySetPriority(constants.priority.PRIORITY_HIGHEST);
  const { clientPort, pid } = await ensemble.leader();
  const measured = await measureFairness(clientPort, pid, sends);

  // The same load on a separate server shows how much of the delay comes from sharing the machine.
  const separatePort = (await separate.leader()).clientPort;
  const control = await measureFairness(clientPort, pid, sends, separatePort);
  trySetPriority(constants.priority.PRIORITY_NORMAL);

  const hasPassed = measured.every(
    ({ aloneMs, contendedMs }) => contendedMs <= MAX_RATIO * aloneMs,
  );
  const details = measured.map(({ kind, aloneMs, contendedMs, workMs }, index) => {
    const ratio = (contendedMs / aloneMs).toFixed(1);
    const waits = `${contendedMs.toFixed(1)} ms (server works ${workMs.toFixed(1)} ms)`;
    return (
      `${kind} wait ${waits}, alone ${aloneMs.toFixed(1)} ms: ` +
      `${ratio} × (${control[index]?.contendedMs.toFixed(1)} ms if another server has the load)`
    );
  });
  printResult(name, { hasPassed, details: `p99: ${details.join("; ")}` });
  return hasPassed;
}

/** Runs one case with expensive requests, prints its result, and returns whether it has passed. */
async function checkCost(cost: Cost, ensemble: Ensemble): Promise<boolean> {
  // The well-behaved client needs little CPU, but must not be delayed by busy processes.
  trySetPriority(constants.priority.PRIORITY_HIGHEST);

  // The expensive requests go to a follower, if there is one. The well-behaved client has sessions
  // on all voters, and measures at the first of its ports.
  const leader = await ensemble.leader();
  const followers = ensemble.servers.filter(
    (server) => server !== leader && server.id !== cost.observer,
  );
  const loadedServer = followers[0] ?? leader;
  const voters = cost.atFollower ? [...followers, leader] : [leader, ...followers];
  const client = await WellBehavedClient.start(
    voters.map(({ clientPort }) => clientPort),
    (cost.atFollower ? loadedServer : leader).pid,
  );

  // The waits on an idle ensemble are printed for comparison.
  await sleep(1000);
  const calmWaits = client.takeWaits();

  const pids = ensemble.servers.map(({ pid }) => pid);
  const bytesBefore = totalResidentBytes(pids);
  let maxBytes = bytesBefore;
  const sampling = setInterval(() => {
    maxBytes = Math.max(maxBytes, totalResidentBytes(pids));
  }, MEMORY_SAMPLE_MS);

  const target = {
    clientPort: loadedServer.clientPort,
    electionPort: loadedServer.ports.election,
    quorumPort: leader.ports.quorum,
    observerPid: cost.observer === undefined ? null : ensemble.server(cost.observer).pid,
    adminPort,
    metricsPort,
  };
  const startedMs = performance.now();
  let hasPreparation = false;
  const answers = await runCostlyProcess(cost, target, () => {
    hasPreparation = true;
    client.takeWaits();
  });

  // A case with a preparation is judged from then until its end. For the others, the waits while
  // the server cleans up after the client count too.
  const waitsUntilEnd = hasPreparation ? client.takeWaits() : null;
  const seconds = (performance.now() - startedMs) / 1000;
  await sleep(SETTLE_MS);
  const waits = waitsUntilEnd ?? client.takeWaits();

  clearInterval(sampling);
  const bytesAfter = totalResidentBytes(pids);
  await client.stop();
  trySetPriority(constants.priority.PRIORITY_NORMAL);

  const areAllRunning = ensemble.running.length === ensemble.servers.length;
  const hasPassed =
    isWithinBudget(waits, cost.budget?.ms ?? MAX_WAIT_MS) &&
    maxBytes - bytesBefore < MAX_GROWTH_BYTES &&
    areAllRunning &&
    answers !== null;

  const growthTo = (bytes: number) => `+${Math.round((bytes - bytesBefore) / MIB)} MB`;
  const details = [
    `waits ${formatWaits(waits)} (calm ${formatWaits(calmWaits)})`,
    `lost ${waits.lostConnections}`,
    `unanswered ${waits.unanswered}`,
    `memory ${growthTo(maxBytes)}`,
    `afterwards ${growthTo(bytesAfter)}`,
    `${seconds.toFixed(1)} s`,
    ...(areAllRunning ? [] : ["A SERVER ENDED"]),
    formatAnswers(answers),
  ].join(", ");
  printResult(cost.name, { hasPassed, details });
  return hasPassed;
}

function printResult(
  name: string,
  { hasPassed, details }: { hasPassed: boolean; details: string },
): void {
  process.stdout.write(`${formatRow([hasPassed ? "ok" : "FAIL", name, details], [4, 20])}\n`);
}

function isWithinBudget({ workMs, unanswered, lostConnections }: Waits, budgetMs: number): boolean {
  const maxWorkMs = workMs.at(-1) ?? Number.POSITIVE_INFINITY;
  return lostConnections === 0 && unanswered === 0 && maxWorkMs <= budgetMs;
}

/** "3/12 ms of 5/40": the 99th percentile and maximum of the server's work, then of the waits. */
function formatWaits({ workMs, waitsMs }: Waits): string {
  const summarize = (sortedMs: readonly number[]) => {
    const p99 = percentile(sortedMs, 99) || 0;
    const max = sortedMs.at(-1) ?? 0;
    return `${p99.toFixed(0)}/${max.toFixed(0)}`;
  };
  return `${summarize(workMs)} ms of ${summarize(waitsMs)}`;
}

function formatAnswers(answers: Answers | null): string {
  if (answers === null) return "gave up";

  const { errors, ended, connections } = answers;
  return `errors ${JSON.stringify(errors)}, ${ended} of ${connections} disconnected`;
}

/** Sends the requests of a case from a new process. Returns null if that process did not finish. */
async function runCostlyProcess(
  cost: Cost,
  target: Omit<Place, "prepared">,
  onPrepared: () => void,
): Promise<Answers | null> {
  const child = execaNode(COSTLY_PROCESS, [cost.name, JSON.stringify(target)], {
    ipc: true,
    stdio: "inherit",
    timeout: CASE_TIMEOUT_MS,
    killSignal: "SIGKILL",
    reject: false,
  });

  let answers: Answers | null = null;
  for await (const message of child.getEachMessage()) {
    if (message === "prepared") {
      onPrepared();
    } else {
      answers = message as Answers;
    }
  }
  return answers;
}

function trySetPriority(priority: number): void {
  try {
    setPriority(priority);
  } catch {
    // Only root may raise the priority. The check also works without it.
  }
}

function totalResidentBytes(pids: readonly number[]): number {
  let bytes = 0;
  for (const pid of pids) {
    try {
      bytes += residentBytes(pid);
    } catch {
      // The server has exited, which `checkCost` reports.
    }
  }
  return bytes;
}
