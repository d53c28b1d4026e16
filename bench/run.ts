/**
 * Runs the bench's scenarios on one or more systems, such as Zoetrope and Apache ZooKeeper. Steady
 * loads run in rounds, in which the systems take turns. Events, which are all other scenarios, run
 * one after the other.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sum } from "d3-array";
import { EVENTS, SeedSnapshots } from "./events/events.ts";
import { isGeneratorSaturated, median } from "./measurement.ts";
import type { Progress } from "./report/progress.ts";
import { loadsOf } from "./report/table.ts";
import type { Measurement } from "./results.ts";
import type { EventScenario, LoadScenario, Scenario } from "./scenarios.ts";
import { type Running, SteadyLoad } from "./steady-load.ts";
import { type MeasuredSystem, startSystem, stopSystem, tlsSettings } from "./systems/system.ts";

/** Estimates for the progress display: the time around each run, and the runs of a warm-up. */
const AROUND_SECONDS = 0.6;
const USUAL_WARM_UP_RUNS = 12;

export interface RunOptions {
  /** The number of runs of each load on each system. */
  readonly rounds: number;

  /** If given, it replaces each scenario's own length of a run. */
  readonly seconds: number | undefined;

  readonly dataDir: string | null;
  readonly tls: boolean;
}

/** Estimated duration in seconds. */
export function estimateSeconds(
  scenarios: readonly Scenario[],
  systems: number,
  { rounds, seconds }: RunOptions,
): number {
  return sum(scenarios, (scenario) => {
    if (scenario.kind === "event") {
      return scenario.seconds * (scenario.skipsPeer || scenario.isIdle ? 1 : systems);
    }

    const runs = rounds + (scenario.ratePerSecond === null ? USUAL_WARM_UP_RUNS : 0);
    return systems * runs * ((seconds ?? scenario.seconds) + AROUND_SECONDS);
  });
}

/** Runs all scenarios. One that fails is reported and sets the process's exit code to 1. */
export async function runAll(
  scenarios: readonly Scenario[],
  systems: readonly MeasuredSystem[],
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

const canRunOn = ({ runs = () => true }: MeasuredSystem): ((scenario: Scenario) => boolean) => runs;

/**
 * All load scenarios with the same number of servers. Systems alternate after every run, so that
 * other activity on the machine affects all equally.
 */
class LoadGroup {
  readonly #systems: readonly MeasuredSystem[];
  readonly #options: RunOptions;
  readonly #progress: Progress;
  readonly #measured: Measurement[] = [];

  constructor(systems: readonly MeasuredSystem[], options: RunOptions, progress: Progress) {
    this.#systems = systems;
    this.#options = options;
    this.#progress = progress;
  }

  /** Starts an ensemble of each system, runs the scenarios on all of them, and stops them. */
  async run(servers: number, scenarios: readonly LoadScenario[]): Promise<Measurement[]> {
    const { dataDir, tls } = this.#options;
    const progress = this.#progress;
    const running: Running[] = [];
    const certificates = mkdtempSync(join(tmpdir(), "zoetrope-bench-tls-"));

    try {
      const settings = tls ? tlsSettings(certificates) : [];
      for (const system of this.#systems.filter((it) => scenarios.some(canRunOn(it)))) {
        progress.beginStep(`starting ${servers} × ${system.name}`);
        running.push({
          system,
          ensemble: await startSystem(system, { servers, settings, parentDir: dataDir }),
        });
      }

      for (const scenario of scenarios) {
        await this.#runScenario(running, scenario).catch((error: Error) => {
          progress.printFailure(scenario.title, error);
          process.exitCode = 1;
        });
        progress.advance(estimateSeconds([scenario], running.length, this.#options));
      }
    } finally {
      await Promise.all(running.map(({ ensemble }) => stopSystem(ensemble)));
      rmSync(certificates, { recursive: true, force: true });
    }
    return this.#measured;
  }

  async #runScenario(running: readonly Running[], scenario: LoadScenario): Promise<void> {
    const { rounds, seconds = scenario.seconds, tls } = this.#options;
    const loads: SteadyLoad[] = [];

    try {
      const able = running.filter(({ system }) => canRunOn(system)(scenario));
      for (const one of able) loads.push(await SteadyLoad.open(one, scenario, { seconds, tls }));
      if (scenario.ratePerSecond === null) await this.#warmUp(loads, scenario);

      for (let round = 1; round <= rounds; round++) {
        for (const load of loads) {
          const what = `${scenario.title} · ${round}/${rounds} · ${load.system}`;
          this.#progress.beginStep(what);

          const measurement = await load.measure();
          this.#measured.push(measurement);
          this.#progress.printLoad(what, measurement);
        }
      }
    } finally {
      for (const load of loads) await load[Symbol.asyncDispose]();
    }
  }

  /**
   * The last runs of a warm-up do not count as measurements. They were chosen because they were no
   * faster than those before them, so they would be too slow on average.
   */
  async #warmUp(loads: readonly SteadyLoad[], { title }: LoadScenario): Promise<void> {
    // Zoetrope is the first system. It comes last here, because V8 discards code while it is idle.
    for (const load of loads.toReversed()) {
      const what = `${title} · warm-up · ${load.system}`;
      while (load.needsWarming) {
        this.#progress.beginStep(`${what}, ${Math.round(load.warmUp.seconds)} s so far`);
        await load.warm();
      }

      this.#measured.push(load.warmUp);
      this.#progress.printWarmUp(what, load.warmUp);
    }
  }
}

async function runEvents(
  events: readonly EventScenario[],
  systems: readonly MeasuredSystem[],
  options: RunOptions,
  progress: Progress,
): Promise<Measurement[]> {
  const { dataDir } = options;
  const seeds = new SeedSnapshots(dataDir);
  const seed = (nodes?: number) => seeds.get(nodes);

  const measure = async (
    scenario: EventScenario,
    system: MeasuredSystem,
  ): Promise<Measurement[]> => {
    progress.beginStep(`${scenario.title} · ${system.name}`);
    try {
      const measured = [await EVENTS[scenario.name]({ system, scenario, dataDir, seed })].flat();
      for (const one of measured) progress.printEvent(`${scenario.title} · ${one.system}`, one);
      return measured;
    } catch (error) {
      // The other events still run.
      progress.printFailure(`${scenario.title} · ${system.name}`, error as Error);
      process.exitCode = 1;
      return [];
    }
  };

  const measurements: Measurement[] = [];
  try {
    for (const scenario of events) {
      const own = scenario.skipsPeer
        ? systems.slice(0, 1)
        : systems.filter((it) => canRunOn(it)(scenario));
      if (scenario.isIdle) {
        const all = await Promise.all(own.map((system) => measure(scenario, system)));
        measurements.push(...all.flat());
      } else {
        for (const system of own) measurements.push(...(await measure(scenario, system)));
      }
      progress.advance(estimateSeconds([scenario], systems.length, options));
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
  return isGeneratorSaturated(busiest.generatorCpuShare)
    ? `${figures}. In that scenario the generator may limit the throughput, so compare ` +
        "the column CPU/op instead."
    : `${figures}. Servers on the same machine compete with it for the cores.`;
}
