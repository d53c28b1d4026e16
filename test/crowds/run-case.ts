/** Runs one case of the check `crowds` on real servers, and observes what it does to them. */

import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import { CpuAdjustedClock } from "../../harness/processes/cpu-adjusted-clock.ts";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { stretched } from "../../harness/processes/patient-clock.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { System } from "../../harness/processes/system.ts";
import { sleep } from "../../harness/processes/until.ts";
import { connect } from "../../src/client/index.ts";
import { Bystanders } from "./bystanders.ts";
import type { Case, LoadReport, Target } from "./case.ts";
import { CaseClock } from "./case-clock.ts";
import { CpuThrottle } from "./cpu-throttle.ts";
import { SecurePorts } from "./secure-ports.ts";
import { cpuClockOf, MemoryMonitor, startServers } from "./servers.ts";
import type { Observation } from "./verdict.ts";
import type { LongestWaits } from "./waits.ts";

const LOAD_PROCESS = fileURLToPath(new URL("./load-process.ts", import.meta.url));

/** Ends a load that waits for something that never comes. The longest loads take about a minute. */
const LOAD_TIMEOUT_MS = 300_000;

/** Enough for an election and a synchronization within `initLimit`. */
const RECOVERY_MS = 30_000;

export interface Outcome {
  readonly observation: Observation;

  /** The real time from the end of the preparation until the load was done. */
  readonly seconds: number;
}

export async function runCase(testCase: Case, system: System): Promise<Outcome> {
  const [adminPort, metricsPort] = (await freePorts(2)) as [number, number];
  using secure = testCase.tls ? await SecurePorts.reserve(testCase.servers) : null;
  await using ensemble = await startServers(testCase, system, { adminPort, metricsPort }, secure);

  return await observe(testCase, ensemble, { adminPort, metricsPort }, secure);
}

async function observe(
  testCase: Case,
  ensemble: Ensemble,
  httpPorts: Pick<Target, "adminPort" | "metricsPort">,
  secure: SecurePorts | null,
): Promise<Outcome> {
  const { observer, kills, cpuShare = 1 } = testCase;
  const leader = await ensemble.leader();
  const voters = ensemble.servers.filter(({ id }) => id !== observer);
  const follower = voters.find((server) => server !== leader);
  const loaded = kills === "leader" ? leader : (follower ?? leader);
  const victim = kills === undefined ? null : loaded;

  const pids = [process.pid, ...ensemble.pids];
  using clock = new CaseClock(new CpuAdjustedClock(() => pids).nowMs);
  using memory = new MemoryMonitor(ensemble.pids);
  using bystanders = await Bystanders.start(
    voters
      .filter((server) => server !== victim)
      .map((server) => ({ port: server.clientPort, cpuMs: cpuClockOf(server), cpuShare })),
    clock,
  );

  const portOf = ({ id, clientPort }: ServerProcess) => secure?.portOf(id) ?? clientPort;
  const loadProcess = startLoad(testCase, {
    ...httpPorts,
    clientPort: portOf(loaded),
    clientPorts: [leader, ...ensemble.servers.filter((server) => server !== leader)].map(portOf),
    certificates: secure?.certificates ?? null,
    electionPort: loaded.ports.election,
    quorumPort: leader.ports.quorum,
    observerPid: observer === undefined ? null : ensemble.server(observer).pid,
  });

  if (loadProcess.pid !== undefined) pids.push(loadProcess.pid);
  const watchdog = setInterval(() => {
    if (clock.nowMs > LOAD_TIMEOUT_MS) loadProcess.kill("SIGKILL");
  }, 1000).unref();

  // Clients would try to return to a server that has ended until the time is over.
  const endedServers: number[] = [];
  for (const server of ensemble.servers) {
    server.on("ended", (_, isExpected) => {
      if (isExpected) return;
      endedServers.push(server.id);
      loadProcess.kill("SIGKILL");
    });
  }

  using throttle = new CpuThrottle(ensemble.servers.filter((server) => server !== victim));
  let startedMs = performance.now();
  let hasPreparation = false;
  let load: LoadReport | null = null;
  let waitsUntilReport: LongestWaits | null = null;
  for await (const message of loadProcess.getEachMessage()) {
    if (message === "prepared") {
      hasPreparation = true;
      startedMs = performance.now();
      bystanders.restartWaits();
      if (victim === leader) bystanders.expectElection();
      if (cpuShare < 1) throttle.start(cpuShare);
      await victim?.kill();
    } else {
      throttle.stop();
      load = message as LoadReport;
      waitsUntilReport = bystanders.longestWaits();
    }
  }
  clearInterval(watchdog);
  throttle.stop();
  const seconds = (performance.now() - startedMs) / 1000;

  await sleep(testCase.settleMs);
  const overdue = await bystanders.finish();

  // The figures of a case with a preparation are from then until its report. For the others, they
  // include the time in which the server cleans up after the load.
  const observation = {
    longestWaits: (hasPreparation ? waitsUntilReport : null) ?? bystanders.longestWaits(),
    overdue,
    wasStarved: clock.wasStarved,
    bystanders: structuredClone(bystanders.losses),
    load,
    elections: bystanders.elections,
    endedServers,
    memory: memory.read(),
    unrecoveredServers: await findUnrecovered(ensemble),
    logs: ensemble.logs,
  };
  return { observation, seconds };
}

/** The ids of the running servers at which a new client cannot write, even after a while. */
async function findUnrecovered({ running }: Ensemble): Promise<number[]> {
  const ids: number[] = [];
  for (const { id, address } of running) {
    await using zk = connect(address);

    // A linearizable read is committed like a write, and can be repeated.
    const patient = zk.with({ timeoutMs: stretched(RECOVERY_MS), retry: true, linearizable: true });
    await patient.exists("/").catch(() => ids.push(id));
  }
  return ids;
}

function startLoad({ name }: Case, target: Omit<Target, "prepared">) {
  return execaNode(LOAD_PROCESS, [name, JSON.stringify(target)], {
    ipc: true,
    stdio: "inherit",
    reject: false,
  });
}
