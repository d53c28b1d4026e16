/**
 * What the bench's events share. An event is a scenario other than a steady load, such as a start
 * or a failover. It starts its own servers, and returns figures: named
 * numbers with a unit.
 */

import { readFileSync } from "node:fs";
import type { Ensemble, EnsembleOptions } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import type { LoadOutcome } from "../load/jobs/job.ts";
import type { Work } from "../load/requests.ts";
import { runLoad } from "../load/run-load.ts";
import type { EventMeasurement, Figure, Unit } from "../results.ts";
import type { EventScenario } from "../scenarios.ts";
import { type MeasuredSystem, startSystem, stopSystem } from "../systems/system.ts";

export interface EventContext {
  /** The kind of servers to measure, such as Zoetrope or Apache ZooKeeper. */
  readonly system: MeasuredSystem;
  readonly scenario: EventScenario;

  /** Directory for the servers' data. */
  readonly dataDir: string | null;

  /** Returns a snapshot with this many znodes, by default a million. It is created at first use. */
  readonly seed: (nodes?: number) => Promise<Seed>;
}

/** A prepared snapshot from which servers can start. */
export interface Seed {
  readonly nodes: number;

  /** Puts the snapshot into a server's dataDir. */
  into(dataDir: string): void;
}

/** An event that compares other things than servers returns a measurement for each. */
export type Event = (context: EventContext) => Promise<EventMeasurement | EventMeasurement[]>;

export function figure(name: string, value: number, unit: Unit): Figure {
  return { name, value, unit };
}

/** Labels the figures with the scenario and the system that they were measured on. */
export function result(
  { system, scenario }: EventContext,
  figures: readonly Figure[],
): EventMeasurement {
  return { kind: "event", scenario: scenario.name, system: system.name, figures };
}

/** Without the probe, which would add to the cost of a start or of an idle second. */
export function unprobed(context: EventContext): EventContext {
  return { ...context, system: context.system.unprobed ?? context.system };
}

/** Runs `body` on a new ensemble, which is stopped afterwards. */
export async function withEnsemble<T>(
  { system, dataDir }: EventContext,
  options: EnsembleOptions,
  body: (ensemble: Ensemble) => Promise<T>,
): Promise<T> {
  const ensemble = await startSystem(system, { ...options, parentDir: dataDir });
  try {
    return await body(ensemble);
  } finally {
    await stopSystem(ensemble);
  }
}

/** One run of the load generator on a running ensemble. */
export interface Burst {
  readonly work: Work;
  readonly sessions: number;

  /** The number of requests that each session keeps in progress, unless the rate is fixed. */
  readonly outstanding: number;

  /** The time that is measured, after the warm-up. */
  readonly windowMs: number;
  readonly warmUpMs?: number;

  /** A fixed rate of all sessions together. Default: as fast as the replies arrive. */
  readonly ratePerSecond?: number;

  /** The servers that get the load and are measured; default: all. */
  readonly on?: readonly ServerProcess[];

  /** Runs when the window opens. The window stays open until this has ended. */
  readonly during?: () => Promise<void>;
}

export function runBurst(
  ensemble: Ensemble,
  {
    work,
    sessions,
    outstanding,
    windowMs,
    warmUpMs = 0,
    ratePerSecond,
    on = ensemble.servers,
    during = async () => {},
  }: Burst,
): Promise<LoadOutcome> {
  const ports = on.map(({ clientPort }) => clientPort);
  const pids = on.map(({ pid }) => pid);

  return runLoad(
    {
      kind: "load",
      ports,
      pids,
      work,
      sessions,
      outstanding,
      windowMs,
      warmUpMs,
      ratePerSecond: ratePerSecond ?? null,
    },
    { during },
  );
}

/** Creates the znodes, and gives V8 time to compile the code that will be measured. */
export async function warmUp(ensemble: Ensemble, work: Work, windowMs: number): Promise<void> {
  await runLoad({ kind: "prepare", ports: ensemble.ports, work });
  await runBurst(ensemble, { work, sessions: 30, outstanding: 10, windowMs });
}

/** A mix of getData and setData with values of 100 bytes. */
export function smallWork(readPercent: number, nodes = 1000): Work {
  return { kind: "mix", readPercent, valueBytes: 100, nodes };
}

/** Maximum number of open files and sockets of a process. */
export function fileLimit(): number {
  const limits = readFileSync("/proc/self/limits", "latin1");
  const hardLimit = /^Max open files\s+\d+\s+(\d+|unlimited)/m.exec(limits)?.[1] ?? "unlimited";
  return hardLimit === "unlimited" ? Number.POSITIVE_INFINITY : Number(hardLimit);
}
