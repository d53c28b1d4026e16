/**
 * Runs the bench's scenarios on one or two systems, such as Zoetrope and Apache ZooKeeper. Steady
 * loads run in rounds, in which the systems take turns. Events, which are all other scenarios, run
 * one after the other, except that all idle ones share their long wait.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Ensemble } from "../harness/processes/ensemble.ts";
import { EVENTS, SeedSnapshots } from "./events/events.ts";
import { runLoad } from "./load/run-load.ts";
import { measurementOf, median } from "./measurement.ts";
import { chartStepsOf, stallsOf, watchStalls } from "./probe/probe-client.ts";
import type { Progress } from "./report/progress.ts";
import { eventsOf, figureOf, loadsOf, thousands } from "./report/table.ts";
import type { LoadMeasurement, Measurement, Stalls } from "./results.ts";
import {
  type EventScenario,
  IDLE_SECONDS,
  type LoadScenario,
  type Scenario,
  warmUpOf,
} from "./scenarios.ts";
import { type System, startSystem, stopSystem, tlsSettings } from "./systems/system.ts";

/** The warm-up before each run, which is not measured. */
export const WARM_UP_MS = 600;

/** The warm-up of newly started servers that is enough for Node. */
const FIRST_WARM_UP_MS = 3000;

/** A JVM needs longer, because it compiles code while running. */
const FIRST_WARM_UP_BESIDE_JVM_MS = 8000;

/** Estimated times for the progress display: what each run needs around it, and each start. */
const AROUND_SECONDS = 0.4;
const ENSEMBLE_SECONDS = 1.5;

export interface RunOptions {
  /** The number of runs of each load on each system, and the length of a run. */
  readonly rounds: number;
  readonly seconds: number;

  readonly dataDir: string | null;
  readonly tls: boolean;
}

/** Estimated duration in seconds. */
export function estimateSeconds(
  scenarios: readonly Scenario[],
  systems: number,
  { rounds, seconds }: RunOptions,
): number {
  const loads = scenarios.filter((scenario) => scenario.kind === "load");
  const ensembles = new Set(loads.map(({ servers }) => servers)).size;
  const events = scenarios.filter((scenario) => scenario.kind === "event");
  const busy = events.filter(({ isIdle }) => !isIdle);
  const warmUp = warmUpMs(systems) / 1000;

  return (
    ensembles * systems * (ENSEMBLE_SECONDS + warmUp) +
    loads.length * rounds * roundSeconds(systems, seconds) +
    (busy.length < events.length ? IDLE_SECONDS : 0) +
    busy.reduce((sum, event) => sum + event.seconds * (event.skipsPeer ? 1 : systems), 0)
  );
}

function roundSeconds(systems: number, seconds: number): number {
  return systems * (WARM_UP_MS / 1000 + seconds + AROUND_SECONDS);
}

function warmUpMs(systems: number): number {
  return systems > 1 ? FIRST_WARM_UP_BESIDE_JVM_MS : FIRST_WARM_UP_MS;
}

/** Runs all scenarios. One that fails is reported and sets the process's exit code to 1. */
export async function runAll(
  scenarios: readonly Scenario[],
  systems: readonly System[],
  options: RunOptions,
  progress: Progress,
): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  const loads = scenarios.filter((scenario) => scenario.kind === "load");
  for (const servers of new Set(loads.map((scenario) => scenario.servers))) {
    const own = loads.filter((scenario) => scenario.servers === servers);
    measurements.push(...(await new LoadGroup(systems, options, progress).run(servers, own)));
  }

  const events = scenarios.filter((scenario) => scenario.kind === "event");
  measurements.push(...(await runEvents(events, systems, options, progress)));
  return measurements;
}

/**
 * All load scenarios with the same number of servers. Systems alternate after every run, so that
 * other activity on the machine affects all equally.
 */
class LoadGroup {
  readonly #systems: readonly System[];
  readonly #options: RunOptions;
  readonly #progress: Progress;
  readonly #measured: LoadMeasurement[] = [];

  constructor(systems: readonly System[], options: RunOptions, progress: Progress) {
    this.#systems = systems;
    this.#options = options;
    this.#progress = progress;
  }

  /** Starts an ensemble of each system, runs the scenarios on all of them, and stops them. */
  async run(servers: number, scenarios: readonly LoadScenario[]): Promise<LoadMeasurement[]> {
    const { dataDir, rounds, tls } = this.#options;
    const progress = this.#progress;
    const running: Running[] = [];
    const certificates = mkdtempSync(join(tmpdir(), "zoetrope-bench-tls-"));

    try {
      const settings = tls ? tlsSettings(certificates) : [];
      for (const system of this.#systems) {
        progress.beginStep(`starting ${servers} × ${system.name}`);
        running.push({
          system,
          ensemble: await startSystem(system, { servers, settings, parentDir: dataDir }),
        });
      }
      for (const target of running) await this.#warm(target, warmUpOf(servers));

      let preparedNodes = "";
      for (const scenario of scenarios) {
        // Successive scenarios that differ only in their share of reads use the same znodes.
        const neededNodes = JSON.stringify({ ...scenario.work, readPercent: 0 });
        if (neededNodes !== preparedNodes) {
          for (const { ensemble } of running) await prepare(ensemble, scenario);
          preparedNodes = neededNodes;
        }

        for (let round = 1; round <= rounds; round++) {
          await this.#round(running, scenario, round).catch((error: Error) => {
            progress.printFailure(scenario.title, error);
            process.exitCode = 1;
          });
        }
      }
    } finally {
      await Promise.all(running.map(({ ensemble }) => stopSystem(ensemble)));
      rmSync(certificates, { recursive: true, force: true });
    }
    return this.#measured;
  }

  async #warm(target: Running, scenario: LoadScenario): Promise<void> {
    await prepare(target.ensemble, scenario);

    this.#progress.beginStep(`warm-up · ${target.system.name}`);
    const windowMs = warmUpMs(this.#systems.length);
    await this.#measure(target, scenario, { warmUpMs: 0, windowMs });
    this.#progress.advance(ENSEMBLE_SECONDS + windowMs / 1000);
  }

  /** Runs the scenario once on each system. */
  async #round(running: readonly Running[], scenario: LoadScenario, round: number): Promise<void> {
    const { rounds, seconds } = this.#options;
    for (const target of running) {
      const what = `${scenario.title} · ${round}/${rounds} · ${target.system.name}`;
      this.#progress.beginStep(what);

      const lengths = { warmUpMs: WARM_UP_MS, windowMs: seconds * 1000 };
      const measurement = await this.#measure(target, scenario, lengths);
      this.#measured.push(measurement);
      this.#progress.printLoad(what, measurement);
    }
    this.#progress.advance(roundSeconds(running.length, seconds));
  }

  /** @throws Error if the load fails, or a request is answered with an error */
  async #measure(
    { system, ensemble }: Running,
    scenario: LoadScenario,
    lengths: { readonly warmUpMs: number; readonly windowMs: number },
  ): Promise<LoadMeasurement> {
    const { work, sessions, outstanding } = scenario;
    const { ports, pids } = ensemble;
    const { tls } = this.#options;
    const ratePerSecond = scenario.followsPeer ? this.#rateOf(scenario) : scenario.ratePerSecond;

    // Watching for stalls wakes each server 500 times a second, which would distort a light load.
    const measuresStalls = ratePerSecond === null || scenario.followsPeer;

    let stalls: Stalls | null = null;
    let stepsBefore: number | null = null;
    let chartSteps: number | null = null;
    const outcome = await runLoad(
      {
        kind: "load",
        ports,
        pids,
        tls,
        work,
        sessions,
        outstanding,
        ratePerSecond,
        ...lengths,
      },
      {
        opens: async () => {
          stepsBefore = await chartStepsOf(ensemble);
          if (measuresStalls) watchStalls(ensemble);
        },
        closes: async () => {
          if (measuresStalls) stalls = await stallsOf(ensemble);
          const steps = await chartStepsOf(ensemble);
          chartSteps = steps === null || stepsBefore === null ? null : steps - stepsBefore;
        },
      },
    );

    if (outcome.errors > 0) {
      const { errors, firstError } = outcome;
      throw new Error(
        `${scenario.title}: ${system.name} answered ${errors} requests with an error, the ` +
          `first with the ZooKeeper error code ${firstError}`,
      );
    }

    const seen = { stalls, chartSteps, offeredPerSecond: ratePerSecond };
    return measurementOf(scenario.name, system.name, outcome, seen);
  }

  /**
   * Half of the peer's throughput with the same percentage of reads; without a peer, the scenario's
   * own rate.
   */
  #rateOf({ servers, work, ratePerSecond }: LoadScenario): number | null {
    const peer = this.#systems[1];
    if (peer === undefined) return ratePerSecond;

    const pipelined = new RegExp(`^${servers}-[56]0x50-r${work.readPercent}$`);
    const peerRuns = this.#measured.filter(
      ({ scenario, system }) => system === peer.name && pipelined.test(scenario),
    );
    if (peerRuns.length === 0) return ratePerSecond;

    return Math.round(median(peerRuns.map((run) => run.operationsPerSecond)) / 2);
  }
}

/** A system with the ensemble that was started for it. */
interface Running {
  readonly system: System;
  readonly ensemble: Ensemble;
}

async function prepare(ensemble: Ensemble, { work }: LoadScenario): Promise<void> {
  await runLoad({ kind: "prepare", ports: ensemble.ports, work });
}

/** An event, and the system that it is run on. */
interface EventRun {
  readonly scenario: EventScenario;
  readonly system: System;
}

async function runEvents(
  events: readonly EventScenario[],
  systems: readonly System[],
  { dataDir }: RunOptions,
  progress: Progress,
): Promise<Measurement[]> {
  const seeds = new SeedSnapshots(dataDir);
  const seed = (nodes?: number) => seeds.get(nodes);

  const measure = async ({ scenario, system }: EventRun): Promise<Measurement[]> => {
    try {
      const measurement = await EVENTS[scenario.event]({ system, scenario, dataDir, seed });
      progress.printEvent(`${scenario.title} · ${measurement.system}`, measurement);
      return [measurement];
    } catch (error) {
      // The other events still run.
      progress.printFailure(`${scenario.title} · ${system.name}`, error as Error);
      process.exitCode = 1;
      return [];
    }
  };

  const runs = events.flatMap((scenario) =>
    (scenario.skipsPeer ? systems.slice(0, 1) : systems).map((system) => ({ scenario, system })),
  );
  const idle = runs.filter(({ scenario }) => scenario.isIdle);
  const busy = runs.filter(({ scenario }) => !scenario.isIdle);
  const measurements: Measurement[] = [];

  try {
    if (idle.length > 0) {
      progress.beginStep("idle servers, all at the same time");
      measurements.push(...(await Promise.all(idle.map(measure))).flat());
      progress.advance(IDLE_SECONDS);
    }

    for (const run of busy) {
      progress.beginStep(`${run.scenario.title} · ${run.system.name}`);
      measurements.push(...(await measure(run)));
      progress.advance(run.scenario.seconds);
    }
  } finally {
    seeds.remove();
  }
  return measurements;
}

/** Says whether the load generator had CPU time to spare in all runs of the system `ours`. */
export function generatorNote(measurements: readonly Measurement[], ours: string): string {
  const loads = measurements
    .filter((run) => run.kind === "load")
    .filter((run) => run.system === ours);
  if (loads.length === 0) return "";

  const busiest = loads.reduce((max, run) =>
    run.generatorCpuShare > max.generatorCpuShare ? run : max,
  );
  const own = loadsOf(measurements, busiest.scenario, ours);
  const perOperation = median(own.map((run) => run.generatorMicrosPerOperation));

  const share = `${(busiest.generatorCpuShare * 100).toFixed(0)} % of a core`;
  const figures =
    `The load generator used at most ${share} (${busiest.scenario}, ` +
    `${perOperation.toFixed(2)} µs per request)`;
  return busiest.generatorCpuShare > 0.95
    ? `${figures}. In that scenario the generator may limit the throughput, so compare ` +
        "the column CPU/op instead."
    : `${figures}, so it did not limit the throughput.`;
}

/** Reports the generator's throughput against a server that does nothing. */
export function generatorCheck(measurements: readonly Measurement[]): string {
  const loop = eventsOf(measurements, "bare-socket");
  const describe = (load: string) => {
    const answers = figureOf(loop, "bare-socket", `${load}: answers`)?.value ?? Number.NaN;
    const cost =
      figureOf(loop, "bare-socket", `${load}: generator's CPU per request`)?.value ?? Number.NaN;
    return `${load}: ${thousands(answers)}/s at ${cost.toFixed(2)} µs of its own CPU per request`;
  };

  return (
    "Against a server that does no work, the load generator reached " +
    `${describe("50 × 1")}, ${describe("50 × 50")}. Results below these rates show the ` +
    "limit of the server, not of the generator."
  );
}
