/** Starts the servers of a case, and reads what they use. */

import {
  cpuSecondsInTicks,
  mainThreadMs,
  peakResidentBytes,
  residentBytes,
} from "../../bench/load/process-usage.ts";
import { delaySyncs } from "../../harness/processes/disk/strace.ts";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import { apacheLauncher, type Launcher, zoetropeLauncher } from "../../harness/processes/launch.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { System } from "../../harness/processes/system.ts";
import type { Case, Target } from "./case.ts";
import { MIB } from "./costs/cost.ts";
import type { SecurePorts } from "./secure-ports.ts";
import type { ServerMemory } from "./verdict.ts";

/** All clients come from one address. */
const SETTINGS = ["maxClientCnxns=0"];

/** The times of ZooKeeper's sample configuration. The harness has shorter ones. */
const USUAL_TIMES = ["tickTime=2000", "initLimit=10", "syncLimit=5"];

/** In a small container, Node's heap is half of the memory, and this for the young generation. */
const YOUNG_GENERATION_MIB = 3;

/** Apache ZooKeeper keeps everything in its heap. The rest is for the JVM itself. */
const JAVA_HEAP_PERCENT = 70;

/**
 * A sixth of Node's usual stack. A recursion whose depth grows with the crowd then ends the server
 * with a sixth of the clients, and so shows in more runs.
 */
const STACK_KIB = 160;

const MEMORY_SAMPLE_MS = 50;

type HttpPorts = Pick<Target, "adminPort" | "metricsPort">;

export function startServers(
  testCase: Case,
  system: System,
  httpPorts: HttpPorts,
  securePorts: SecurePorts | null,
): Promise<Ensemble> {
  const { servers, observer, http, settings, memoryLimit, syncMs } = testCase;
  const isInContainer = memoryLimit.kind === "container";

  // Only a case that asks for a slow disk should depend on the disk.
  const disk = `forceSync=${syncMs === undefined ? "no" : "yes"}`;
  const launcher: Launcher = (configFile) => {
    const launch = containerLauncher(system, testCase)(configFile);
    return syncMs === undefined ? launch : delaySyncs(launch, syncMs);
  };

  return startEnsemble({
    servers,
    kind: system.kind,
    observers: observer === undefined ? [] : [observer],
    settings: [
      ...SETTINGS,
      disk,
      ...USUAL_TIMES,
      ...(http ? httpSettings(httpPorts) : []),
      ...settings,
    ],
    ownSettings: ({ id }) => securePorts?.settingsOf(id) ?? [],
    launcher: isInContainer ? launcher : system.launcher,
  });
}

function httpSettings({ adminPort, metricsPort }: HttpPorts): string[] {
  return [
    "admin.enableServer=true",
    "admin.serverAddress=127.0.0.1",
    `admin.serverPort=${adminPort}`,
    "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
    "metricsProvider.httpHost=127.0.0.1",
    `metricsProvider.httpPort=${metricsPort}`,
  ];
}

/**
 * A real container needs privileges. So the server is only told of the limit, and chooses its heap
 * and its budgets as it would in a container. The oracle then compares its peak with the limit.
 */
function containerLauncher({ kind, classPath }: System, { memoryLimit, settings }: Case): Launcher {
  const { bytes } = memoryLimit;

  if (kind === "apache") {
    // Apache ZooKeeper reads jute.maxbuffer only from a system property.
    const properties = settings.filter((line) => line.startsWith("jute."));
    const jvmArgs = [
      `-XX:MaxRAM=${bytes}`,
      `-XX:MaxRAMPercentage=${JAVA_HEAP_PERCENT}`,
      ...properties.map((line) => `-D${line}`),
    ];
    return apacheLauncher(jvmArgs, classPath);
  }

  return zoetropeLauncher({
    nodeArgs: [
      `--max-heap-size=${bytes / MIB / 2 + YOUNG_GENERATION_MIB}`,
      `--stack-size=${STACK_KIB}`,
      `--import=data:text/javascript,process.constrainedMemory=()=>${bytes}`,
    ],
  });
}

/**
 * Returns a function that reads the server's CPU time in ms. Zoetrope serves all clients on its
 * main thread. A JVM has no such thread, so all its threads count.
 */
export function cpuClockOf(server: ServerProcess): () => number {
  const { pid } = server;
  if (server.kind === "zoetrope") return () => mainThreadMs(pid);

  return () => readOrZero(() => cpuSecondsInTicks(pid) * 1000);
}

/** Follows the servers' peak memory. It samples, because an ended process cannot be asked. */
export class MemoryMonitor implements Disposable {
  readonly #servers: { readonly pid: number; readonly startBytes: number; peakBytes: number }[];
  readonly #timer = setInterval(() => this.read(), MEMORY_SAMPLE_MS);

  constructor(pids: readonly number[]) {
    this.#servers = pids.map((pid) => ({ pid, startBytes: residentBytes(pid), peakBytes: 0 }));
  }

  read(): readonly ServerMemory[] {
    for (const server of this.#servers) {
      const peakBytes = readOrZero(() => peakResidentBytes(server.pid));
      server.peakBytes = Math.max(server.peakBytes, peakBytes);
    }
    return this.#servers;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

function readOrZero(read: () => number): number {
  try {
    return read();
  } catch {
    // The server has ended, which the oracle reports.
    return 0;
  }
}
