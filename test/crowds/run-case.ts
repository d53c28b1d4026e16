/** Runs one case of the check `crowds` on real servers, and observes what it does to them. */

import { constants, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { execaNode } from "execa";
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerKind } from "../../harness/processes/launch.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { Bystanders, type MeasuredWaits } from "./bystanders.ts";
import type { Case, LoadReport, Target } from "./case.ts";
import { SecurePorts } from "./secure-ports.ts";
import { cpuClockOf, MemoryMonitor, startServers } from "./servers.ts";
import type { Observation } from "./verdict.ts";

const LOAD_PROCESS = fileURLToPath(new URL("./load-process.js", import.meta.url));
const LOAD_TIMEOUT_MS = 120_000;

export interface Outcome {
  readonly observation: Observation;

  /** The real time from the end of the preparation until the load was done. */
  readonly seconds: number;

  /** The output of the servers. */
  readonly logs: string;
}

export async function runCase(testCase: Case, kind: ServerKind): Promise<Outcome> {
  const [adminPort, metricsPort] = (await freePorts(2)) as [number, number];
  using secure = testCase.tls ? await SecurePorts.reserve(testCase.servers) : null;
  await using ensemble = await startServers(testCase, kind, { adminPort, metricsPort }, secure);

  // The bystanders need little CPU, but should not be delayed by busy processes. The servers have
  // been started before, because they would inherit the priority.
  trySetPriority(constants.priority.PRIORITY_HIGHEST);
  try {
    return await observe(testCase, ensemble, { adminPort, metricsPort }, secure);
  } finally {
    trySetPriority(constants.priority.PRIORITY_NORMAL);
  }
}

async function observe(
  testCase: Case,
  ensemble: Ensemble,
  httpPorts: Pick<Target, "adminPort" | "metricsPort">,
  secure: SecurePorts | null,
): Promise<Outcome> {
  const { observer, kills } = testCase;
  const leader = await ensemble.leader();
  const voters = ensemble.servers.filter(({ id }) => id !== observer);
  const follower = voters.find((server) => server !== leader);
  const loaded = kills === "leader" ? leader : (follower ?? leader);
  const victim = kills === undefined ? null : loaded;

  using memory = new MemoryMonitor(ensemble.pids);
  using bystanders = await Bystanders.start(
    voters
      .filter((server) => server !== victim)
      .map((server) => ({ port: server.clientPort, cpuMs: cpuClockOf(server) })),
  );

  const portOf = ({ id, clientPort }: ServerProcess) => secure?.portOf(id) ?? clientPort;
  const loadProcess = startLoad(testCase, {
    ...httpPorts,
    clientPort: portOf(loaded),
    clientPorts: voters.map(portOf),
    certificates: secure?.certificates ?? null,
    electionPort: loaded.ports.election,
    quorumPort: leader.ports.quorum,
    observerPid: observer === undefined ? null : ensemble.server(observer).pid,
  });

  // Clients would try to return to a server that has ended until the time is over.
  const endedServers: number[] = [];
  for (const server of ensemble.servers) {
    server.on("ended", (_, isExpected) => {
      if (isExpected) return;
      endedServers.push(server.id);
      loadProcess.kill("SIGKILL");
    });
  }

  let startedMs = performance.now();
  let hasPreparation = false;
  let load: LoadReport | null = null;
  let waitsUntilReport: MeasuredWaits | null = null;
  for await (const message of loadProcess.getEachMessage()) {
    if (message === "prepared") {
      hasPreparation = true;
      startedMs = performance.now();
      bystanders.restartWaits();
      if (victim === leader) bystanders.expectElection();
      await victim?.kill();
    } else {
      load = message as LoadReport;
      waitsUntilReport = bystanders.measuredWaits();
    }
  }
  const seconds = (performance.now() - startedMs) / 1000;

  // A case with a preparation is judged from then until its report. For the others, the waits while
  // the server cleans up after the load count too.
  await sleep(testCase.settleMs);
  const waits = (hasPreparation ? waitsUntilReport : null) ?? bystanders.measuredWaits();

  const observation = {
    longestWaits: waits.longest,
    unanswered: waits.unanswered,
    bystanders: structuredClone(bystanders.losses),
    load,
    elections: bystanders.elections,
    endedServers,
    memory: memory.read(),
  };
  return { observation, seconds, logs: ensemble.logs };
}

function startLoad({ name }: Case, target: Omit<Target, "prepared">) {
  return execaNode(LOAD_PROCESS, [name, JSON.stringify(target)], {
    ipc: true,
    stdio: "inherit",
    timeout: LOAD_TIMEOUT_MS,
    killSignal: "SIGKILL",
    reject: false,
  });
}

function trySetPriority(priority: number): void {
  try {
    setPriority(priority);
  } catch {
    // Only root may raise the priority. The check also works without it.
  }
}
