/**
 * The systems that the bench can measure: Zoetrope from any checkout, Apache ZooKeeper, and the
 * floor. A system says how to launch one kind of server as processes on this machine.
 *
 * The probe is a module that is loaded into Zoetrope's servers to measure them from inside.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { execaSync } from "execa";
import { inCheckout } from "../../harness/checkout.ts";
import { Authority } from "../../harness/processes/certificates.ts";
import {
  type Ensemble,
  type EnsembleOptions,
  startEnsemble,
} from "../../harness/processes/ensemble.ts";
import { entryOf, zoetropeLauncher } from "../../harness/processes/launch.ts";
import type { System } from "../../harness/processes/system.ts";
import { syncDirectory } from "../../src/host/disk/directories.ts";
import { listFiles } from "../../src/host/disk/directory-listing.ts";
import { logsOf, snapshotsOf } from "../../src/server/persistence/file-names.ts";
import { planPurge } from "../../src/server/persistence/purge.ts";
import { FLOOR } from "../results.ts";
import type { Scenario } from "../scenarios.ts";

/** A `System` with what only the bench needs. Its `name` is a short one, for tables. */
export interface MeasuredSystem extends Pick<System, "name" | "launcher"> {
  /** Name with version, for the results. */
  readonly title: string;

  /** Whether the system can run this scenario; by default it runs all. */
  readonly runs?: (scenario: Scenario) => boolean;

  /** The command line that starts the system's own shell. */
  readonly shell?: readonly string[];

  /** For a system with the probe: the same without it, as users start it. */
  readonly unprobed?: MeasuredSystem;

  /** For a system with a fixed heap: the same with a heap that fits this many small znodes. */
  readonly withHeapFor?: (nodes: number) => MeasuredSystem;
}

export const ZOETROPE_COMMAND = inCheckout("bin/zoetrope");

export const START_TIMEOUT_MS = 240_000;
const STOP_GRACE_MS = 10_000;

/** Settings that are the same for all systems; all others have each system's defaults. */
const SETTINGS = ["tickTime=2000", "initLimit=10", "syncLimit=5", "maxClientCnxns=0"];

/** Starts an ensemble of the system's servers, with the settings that all systems share. */
export function startSystem(
  { launcher }: MeasuredSystem,
  { settings = [], ...options }: EnsembleOptions,
): Promise<Ensemble> {
  return startEnsemble({
    ...options,
    launcher,
    settings: [...SETTINGS, ...settings],
    timeoutMs: START_TIMEOUT_MS,
  });
}

/** Shuts down gracefully, so that the servers write their CPU profiles. */
export async function stopSystem(ensemble: Ensemble): Promise<void> {
  await ensemble.stopAll(STOP_GRACE_MS);
  await ensemble[Symbol.asyncDispose]();
}

/** The default of autopurge.snapRetainCount. */
const KEPT_SNAPSHOTS = 3;

/**
 * Removes old snapshots and logs between two measurements. The loads write gigabytes in a minute,
 * and a server purges at most once an hour.
 */
export async function purgeOldFiles({ servers }: Ensemble): Promise<void> {
  for (const { dataDir } of servers) {
    const directory = join(dataDir, "version-2");
    const files = await listFiles(directory);
    const snapshots = snapshotsOf(files);

    const plan = planPurge(snapshots, snapshots, logsOf(files), KEPT_SNAPSHOTS);
    for (const name of [...plan.logs, ...plan.snapshots]) await rm(join(directory, name));

    // Otherwise the next sync of a server would have to wait for this work.
    await syncDirectory(directory);
  }
}

/**
 * Settings for a client port that accepts both TLS and plain connections. `directory` receives the
 * certificate.
 */
export function tlsSettings(directory: string): readonly string[] {
  return [
    "client.portUnification=true",
    `ssl.keyStore.location=${new Authority(directory).issue("server", "/CN=localhost")}`,
    "ssl.clientAuth=none",
    // The only connection factory of Apache ZooKeeper that supports TLS.
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
  ];
}

const PROBE = new URL("../probe/server-probe.ts", import.meta.url).href;
const PLANTED = pathToFileURL(inCheckout("bench/slowdowns/plant.ts")).href;

export interface ZoetropeOptions {
  readonly name?: string;

  /** Directory in which each server writes a CPU profile when it stops. */
  readonly profileDir?: string | null;

  /** A checkout whose sources the servers run, instead of the bundle. */
  readonly build?: string | null;

  /** The name of a slowdown to plant (slowdowns/catalogue.ts); only in this checkout. */
  readonly slowdown?: string | null;

  /** Whether to load the probe; default: true. */
  readonly probe?: boolean;
}

/** Zoetrope from a checkout or a build: this one, or another one for comparison. */
export function zoetrope(checkout: string, options: ZoetropeOptions = {}): MeasuredSystem {
  const { profileDir = null, slowdown = null, probe = true } = options;
  const directory = resolve(checkout);
  const build = resolve(options.build ?? directory);
  const isSlowedDown = slowdown !== null;

  // Users run the launcher. It starts a bundle, into which no slowdown can be
  // injected, so a slowed server is started from its sources.
  const usesLauncher = !options.build && !isSlowedDown;
  const main = usesLauncher ? join(directory, "bin", "zoetrope") : entryOf(build);
  if (!existsSync(main))
    throw new Error(`Zoetrope's servers cannot be started, because ${main} does not exist`);

  const nodeOptions = [process.env["NODE_OPTIONS"] ?? ""];
  if (probe) nodeOptions.push("--import", PROBE);
  if (isSlowedDown) nodeOptions.push("--import", PLANTED);
  const profiling = profileDir === null ? [] : ["--cpu-prof", `--cpu-prof-dir=${profileDir}`];

  const version =
    options.build === undefined || options.build === null ? revision(directory) : `build ${build}`;
  const planted = isSlowedDown ? ` with the slowdown ${slowdown}` : "";

  return {
    name: options.name ?? basename(directory),
    title: `Zoetrope ${version}${planted}, Node ${process.version}`,
    shell: [ZOETROPE_COMMAND, "cli"],
    ...(probe ? { unprobed: zoetrope(checkout, { ...options, probe: false }) } : {}),
    launcher: zoetropeLauncher({
      main,
      nodeArgs: profiling,
      ipc: probe,
      env: {
        NODE_OPTIONS: nodeOptions.join(" "),

        // The cache might have the sources of only one side of a comparison.
        NODE_COMPILE_CACHE: "",
        ...(isSlowedDown ? { PLANTED_SLOWDOWN: slowdown } : {}),
      },
    }),
  };
}

/** The least that three Node processes must do for reads and writes (floor/main.ts). */
export function floor(): MeasuredSystem {
  const main = inCheckout("bench/systems/floor/main.ts");
  return {
    name: FLOOR,
    title: `The least that three servers must do, Node ${process.version}`,
    launcher: (zooCfg) => ({ command: process.execPath, args: [main, zooCfg] }),
    runs: (scenario) =>
      scenario.kind === "load" && scenario.servers === 3 && scenario.work.kind === "mix",
  };
}

/** The checked-out commit, with a + if the server's sources were changed; "unknown" outside git. */
function revision(directory: string): string {
  try {
    const run = (...args: string[]) => execaSync("git", ["-C", directory, ...args]).stdout;
    const changed =
      run("status", "--porcelain", "--untracked-files=no", "--", "src", "spec") !== "";
    return run("rev-parse", "--short", "HEAD") + (changed ? "+" : "");
  } catch {
    return "unknown";
  }
}
