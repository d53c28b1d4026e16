/** One steady load on one ensemble, which is first warmed up by it, and then measured. */
import { sum } from "d3-array";
import type { Ensemble } from "../harness/processes/ensemble.ts";
import type { LoadJob } from "./load/jobs/job.ts";
import { jvmCompilerSeconds } from "./load/process-usage.ts";
import { LoadGenerator, runLoad } from "./load/run-load.ts";
import { measurementOf } from "./measurement.ts";
import { chartStepsOf, stallsOf, watchStalls } from "./probe/probe-client.ts";
import type { LoadMeasurement, Stalls, WarmUp } from "./results.ts";
import type { LoadScenario } from "./scenarios.ts";
import { type MeasuredSystem, purgeOldFiles } from "./systems/system.ts";
import { isWarm, MAX_WARM_UP_RUNS, type WarmUpRun } from "./warm-up.ts";

/** The start of each run is not measured, because the servers' queues are still filling. */
export const RAMP_MS = 300;

/** A system with the ensemble that was started for it. */
export interface Running {
  readonly system: MeasuredSystem;
  readonly ensemble: Ensemble;
}

interface RunShape {
  /** The measured length of a run. */
  readonly seconds: number;
  readonly tls: boolean;
}

export class SteadyLoad implements AsyncDisposable {
  readonly system: string;

  readonly #ensemble: Ensemble;
  readonly #scenario: LoadScenario;
  readonly #generator: LoadGenerator<LoadJob>;
  readonly #secondsPerRun: number;
  readonly #warmUpRuns: WarmUpRun[] = [];

  /** The CPU time that the JVMs' compilers had used at the end of the last run of the warm-up. */
  #compilerSeconds: number;

  /** Creates the znodes that the load needs, and starts its generator. */
  static async open(running: Running, scenario: LoadScenario, { seconds, tls }: RunShape) {
    const { ensemble } = running;
    const { work, sessions, outstanding, ratePerSecond } = scenario;
    await runLoad({ kind: "prepare", ports: ensemble.ports, work });

    // A single session is on a follower in every system, whichever server has been elected.
    const servers = [...(await ensemble.followers()), await ensemble.leader()];

    return new SteadyLoad(running, scenario, {
      kind: "load",
      ports: servers.map(({ clientPort }) => clientPort),
      pids: servers.map(({ pid }) => pid),
      tls,
      work,
      sessions,
      outstanding,
      ratePerSecond,
      warmUpMs: RAMP_MS,
      windowMs: seconds * 1000,
    });
  }

  private constructor({ system, ensemble }: Running, scenario: LoadScenario, job: LoadJob) {
    this.system = system.name;
    this.#ensemble = ensemble;
    this.#scenario = scenario;
    this.#generator = new LoadGenerator(job);
    this.#secondsPerRun = (job.warmUpMs + job.windowMs) / 1000;
    this.#compilerSeconds = sum(ensemble.pids, jvmCompilerSeconds);
  }

  get needsWarming(): boolean {
    return !isWarm(this.#warmUpRuns) && this.#warmUpRuns.length < MAX_WARM_UP_RUNS;
  }

  /** The warm-up so far. */
  get warmUp(): WarmUp {
    const runs = this.#warmUpRuns;
    return {
      kind: "warm-up",
      scenario: this.#scenario.name,
      system: this.system,
      seconds: runs.length * this.#secondsPerRun,
      rates: runs.map((run) => run.operationsPerSecond),
      isComplete: isWarm(runs),
    };
  }

  /** Makes one run of the warm-up. */
  async warm(): Promise<void> {
    const { operationsPerSecond } = await this.measure();

    const before = this.#compilerSeconds;
    this.#compilerSeconds = sum(this.#ensemble.pids, jvmCompilerSeconds);

    // The sum falls when a JVM ends a compiler's thread, which it does only with an idle one.
    const compilerShare = Math.max(0, this.#compilerSeconds - before) / this.#secondsPerRun;
    this.#warmUpRuns.push({ operationsPerSecond, compilerShare });
  }

  /** @throws Error if the load fails, or a request is answered with an error */
  async measure(): Promise<LoadMeasurement> {
    const ensemble = this.#ensemble;
    const { name, ratePerSecond, sessions, outstanding } = this.#scenario;

    // Watching for stalls wakes each server 500 times a second, which would distort a light load.
    const measuresStalls = ratePerSecond === null && sessions * outstanding > 1;

    let stalls: Stalls | null = null;
    let stepsBefore: number | null = null;
    let chartSteps: number | null = null;
    const outcome = await this.#generator.run({
      opens: async () => {
        stepsBefore = await chartStepsOf(ensemble);
        if (measuresStalls) await watchStalls(ensemble);
      },
      closes: async () => {
        if (measuresStalls) stalls = await stallsOf(ensemble);
        const steps = await chartStepsOf(ensemble);
        chartSteps = steps === null || stepsBefore === null ? null : steps - stepsBefore;
      },
    });
    await purgeOldFiles(ensemble);

    if (outcome.errors > 0) {
      throw new Error(
        `${this.system} returned an error for ${outcome.errors} requests, the first with the ` +
          `ZooKeeper error code ${outcome.firstError}`,
      );
    }

    const seen = { stalls, chartSteps, offeredPerSecond: ratePerSecond };
    return measurementOf(name, this.system, outcome, seen);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#generator[Symbol.asyncDispose]();
  }
}
