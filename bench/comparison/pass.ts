/**
 * One pass of a comparison. It starts three new servers of each revision, lets the two ensembles
 * take turns under the loads (load/jobs/turns.ts), and stops them.
 */
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { Launcher } from "../../harness/processes/launch.ts";
import type { Target } from "../load/jobs/job.ts";
import { SESSION_TIMEOUT_MS } from "../load/load-session.ts";
import { residentBytes, totalCpuSeconds } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { type System, startSystem } from "../systems/system.ts";
import type { Observed } from "./figures.ts";
import { BYSTANDERS, LOADS, type LoadName, SERVERS, UNREAD_NODES } from "./loads.ts";
import { measureFreeShare } from "./machine.ts";

/** The two revisions that are compared, or something about each. */
export interface Sides<T = System> {
  readonly now: T;
  readonly before: T;
}

export interface Pass extends Sides<Observed> {
  /** The share of the machine's CPU time that was free just before the pass. */
  readonly freeShare: number;
}

export interface PassOptions {
  readonly loads: readonly LoadName[];

  /** The directory for the servers' data; null for the default. */
  readonly dataDir: string | null;
}

const SETTINGS = [
  // With the default, a pass on a slow machine would end before the first snapshot.
  "snapCount=30000",

  // The sessions of one load are silent for as long as the other loads run.
  `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
];

/**
 * Takes about 30 s with the usual loads.
 * @param number counts the passes; it decides which revision starts first
 * @throws Error if servers do not start, or refuse requests
 */
export async function measurePass(
  sides: Sides,
  number: number,
  options: PassOptions,
): Promise<Pass> {
  const freeShare = await measureFreeShare();

  const inOrder = <T>(both: readonly T[]) => (number % 2 === 0 ? both : both.toReversed());
  const [now, before] = inOrder(await observe(inOrder([sides.now, sides.before]), options));
  return { now: now!, before: before!, freeShare };
}

/** Starts an ensemble of each of one or two systems, and measures them in turns. */
export async function observe(
  systems: readonly System[],
  { loads, dataDir }: PassOptions,
): Promise<Observed[]> {
  const started = await Promise.all(systems.map((system) => start(system, dataDir)));

  // If anything fails before this point, the servers are killed when this process exits.
  await using _first = started[0]?.ensemble;
  await using _second = started[1]?.ensemble;

  const targets = await Promise.all(started.map(({ ensemble }) => prepare(ensemble, loads)));
  const outcome = await runLoad({
    kind: "turns",
    targets,
    loads: loads.map((name) => LOADS[name]),
    bystanders: BYSTANDERS,
  });

  return started.map(({ usage }, side): Observed => {
    const counted = loads.map((name, at) => [name, outcome[at]![side]]);
    return { start: usage, turns: Object.fromEntries(counted) };
  });
}

/** Starts an ensemble, and reads what its average server has needed for that. */
async function start(system: System, dataDir: string | null) {
  // With an IPC channel, a server ends when this process does, even if that is killed.
  const launcher: Launcher = (configFile) => ({ ...system.launcher(configFile), ipc: true });

  const options = { servers: SERVERS, settings: SETTINGS, parentDir: dataDir };
  const ensemble = await startSystem({ ...system, launcher }, options);
  const { pids } = ensemble;

  const cpuMs = (totalCpuSeconds(pids) * 1000) / SERVERS;
  const bytes = pids.reduce((total, pid) => total + residentBytes(pid), 0) / SERVERS;
  return { ensemble, usage: { cpuMs, bytes } };
}

/** Creates the znodes, and returns what the load generator must know of the ensemble. */
async function prepare(ensemble: Ensemble, loads: readonly LoadName[]): Promise<Target> {
  const { ports, pids } = ensemble;

  // Each preparation also creates the znodes that the mixes of getData and setData need.
  const works = loads.map((name) => LOADS[name].work).filter(({ kind }) => kind !== "mix");
  for (const work of [UNREAD_NODES, ...works]) await runLoad({ kind: "prepare", ports, work });

  const followerPorts = (await ensemble.followers()).map(({ clientPort }) => clientPort);
  return { ports, pids, followerPorts };
}
