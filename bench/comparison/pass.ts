/**
 * The passes of a comparison. Each revision has three servers, and in each pass the two ensembles
 * take turns under all loads (load/jobs/turns.ts).
 */
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { Launcher } from "../../harness/processes/launch.ts";
import type { Target } from "../load/jobs/job.ts";
import { SESSION_TIMEOUT_MS } from "../load/load-session.ts";
import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { LoadGenerator, runLoad } from "../load/run-load.ts";
import { type MeasuredSystem, purgeOldFiles, startSystem } from "../systems/system.ts";
import type { Observed } from "./figures.ts";
import { inspect } from "./inspection.ts";
import { BYSTANDERS, LOADS, type LoadName, SERVERS, UNREAD_NODES } from "./loads.ts";
import { measureFreeShare } from "./machine.ts";

/** The two revisions that are compared, or something about each. */
export interface Sides<T = MeasuredSystem> {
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

  /** Whether the next pass can do without this load; default: never. */
  readonly maySkip?: (load: LoadName) => boolean;
}

const SETTINGS = [
  // With the default, a pass on a slow machine could end without a snapshot.
  "snapCount=30000",

  // The sessions of one load are silent for as long as the other loads run.
  `maxSessionTimeout=${SESSION_TIMEOUT_MS}`,
];

/**
 * Measures one or two systems, pass after pass, until the caller leaves its loop. With the usual
 * loads, a pass takes about 12 s for each system. After a pass, `inspectUnder` can look inside
 * the same servers, if they have the probe.
 * @throws Error if servers do not start, or refuse requests
 */
export async function* passesOf(systems: readonly MeasuredSystem[], options: PassOptions) {
  for (;;) yield* passesUntilElection(systems, options);
}

/**
 * All passes use the same servers, because new ones vary twice as much while V8 compiles them. Only
 * an election ends this: the sessions that were meant for followers could then be on a leader.
 * The pass with the election counts, because a revision that loses its leader under load is slower.
 */
async function* passesUntilElection(systems: readonly MeasuredSystem[], options: PassOptions) {
  const { loads, dataDir, maySkip } = options;
  const ensembles = await Promise.all(systems.map((system) => start(system, SERVERS, dataDir)));

  // If anything fails before this point, the servers are killed when this process exits.
  await using _first = ensembles[0];
  await using _second = ensembles[1];

  const leaders = await leadersOf(ensembles);
  await using generator = new LoadGenerator({
    kind: "turns",
    targets: await Promise.all(ensembles.map((ensemble) => prepare(ensemble, loads))),
    loads: loads.map((name) => LOADS[name]),
    bystanders: BYSTANDERS,
  });

  const inspectUnder = (load: LoadName) => {
    const only = loads.indexOf(load);
    return inspect(ensembles, async () => (await generator.run({}, { only }))[only]!);
  };

  // This pass only warms the servers up.
  await generator.run();

  do {
    for (const ensemble of ensembles) await purgeOldFiles(ensemble);
    const starts = await Promise.all(systems.map((system) => measureStart(system, dataDir)));
    const freeShare = await measureFreeShare();

    const skipped = loads.flatMap((name, at) => (maySkip?.(name) ? at : []));
    const outcome = await generator.run({}, { skipped });
    const observed = starts.map((start, side): Observed => {
      const turns = loads.map((name, at) => [name, outcome[at]![side]]);
      return { start, turns: Object.fromEntries(turns) };
    });
    yield { observed, freeShare, inspectUnder };
  } while ((await leadersOf(ensembles)) === leaders);
}

async function leadersOf(ensembles: readonly Ensemble[]): Promise<string> {
  const leaders = await Promise.all(ensembles.map((ensemble) => ensemble.leader()));
  return leaders.map(({ id }) => id).join();
}

function start(system: MeasuredSystem, servers: number, dataDir: string | null): Promise<Ensemble> {
  // With an IPC channel, a server ends when this process does, even if that is killed.
  const launcher: Launcher = (configFile) => ({ ...system.launcher(configFile), ipc: true });

  return startSystem({ ...system, launcher }, { servers, settings: SETTINGS, parentDir: dataDir });
}

async function measureStart(
  system: MeasuredSystem,
  dataDir: string | null,
): Promise<Observed["start"]> {
  await using standalone = await start(system.unprobed ?? system, 1, dataDir);
  const { pid } = standalone.server(1);
  return { cpuMs: cpuSeconds(pid) * 1000, bytes: residentBytes(pid) };
}

/** Creates the znodes, and returns what the load generator must know of the ensemble. */
async function prepare(ensemble: Ensemble, loads: readonly LoadName[]): Promise<Target> {
  const { ports, pids } = ensemble;

  // Each preparation also creates the znodes that the mixes of getData and setData need.
  const works = loads
    .map((name) => LOADS[name].work)
    .filter(({ kind, root }) => kind !== "mix" || root !== undefined);
  for (const work of [UNREAD_NODES, ...works]) await runLoad({ kind: "prepare", ports, work });

  const followerPorts = (await ensemble.followers()).map(({ clientPort }) => clientPort);
  return { ports, pids, followerPorts };
}
