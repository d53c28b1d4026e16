/** The context of events, and functions that several of them use. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Ensemble, EnsembleOptions } from "../../linearizability/cluster/ensemble.ts";
import type { ServerProcess } from "../../linearizability/cluster/server-process.ts";
import type { LoadOutcome } from "../load/jobs/job.ts";
import type { Work } from "../load/requests.ts";
import { runLoad } from "../load/run-load.ts";
import { watchStalls } from "../probe/probe-client.ts";
import type { EventMeasurement, Figure, Unit } from "../results.ts";
import type { EventScenario } from "../scenarios.ts";
import { type System, startSystem, stopSystem } from "../systems/system.ts";

export interface EventContext {
  readonly system: System;
  readonly scenario: EventScenario;
  /** Directory for the servers' data. */
  readonly dataDir: string | null;
  /** A snapshot with so many znodes, by default a million; created at first use. */
  readonly seed: (nodes?: number) => Promise<Seed>;
}

/** Puts the snapshot into a server's dataDir. */
export interface Seed {
  readonly nodes: number;
  into(dataDir: string): void;
}

export type Event = (context: EventContext) => Promise<EventMeasurement>;

export function figure(name: string, value: number, unit: Unit): Figure {
  return { name, value, unit };
}

export function result(
  { system, scenario }: EventContext,
  figures: readonly Figure[],
): EventMeasurement {
  return { kind: "event", scenario: scenario.name, system: system.name, figures };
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

export interface Burst {
  readonly work: Work;
  readonly sessions: number;
  readonly outstanding: number;
  readonly windowMs: number;
  readonly warmUpMs?: number;
  readonly ratePerSecond?: number;
  /** The servers that get the load and are measured; default: all. */
  readonly on?: readonly ServerProcess[];
  /** The window lasts until this has ended. */
  readonly during?: () => Promise<void>;
}

export function burst(
  ensemble: Ensemble,
  { work, sessions, outstanding, ...rest }: Burst,
): Promise<LoadOutcome> {
  const {
    windowMs,
    warmUpMs = 0,
    ratePerSecond = null,
    on = ensemble.servers,
    during = async () => {},
  } = rest;
  const ports = on.map(({ clientPort }) => clientPort);
  const pids = on.map(({ pid }) => pid);
  return runLoad(
    { kind: "load", ports, pids, work, sessions, outstanding, windowMs, warmUpMs, ratePerSecond },
    { opens: () => watchStalls(ensemble), during },
  );
}

/** Creates the znodes, and gives a JVM time to compile the code that will be measured. */
export async function warm(ensemble: Ensemble, work: Work, windowMs: number): Promise<void> {
  await runLoad({ kind: "prepare", ports: ensemble.ports, work });
  await burst(ensemble, { work, sessions: 30, outstanding: 10, windowMs });
}

export function smallWork(readPercent: number, nodes = 1000): Work {
  return { kind: "mix", readPercent, valueBytes: 100, nodes };
}

/** Maximum number of open files and sockets of a process. */
export function fileLimit(): number {
  const line = /^Max open files\s+\d+\s+(\d+|unlimited)/m.exec(
    readFileSync("/proc/self/limits", "latin1"),
  );
  return line?.[1] === undefined || line[1] === "unlimited"
    ? Number.POSITIVE_INFINITY
    : Number(line[1]);
}

export function snapshotsIn(dataDir: string): string[] {
  return readdirSync(join(dataDir, "version-2")).filter((name) =>
    /^snapshot\.[0-9a-f]+$/.test(name),
  );
}
