/**
 * A campaign is the search of the check `simulator`: it simulates one run for each of many
 * consecutive seeds, in worker threads. It also adds up what the runs have covered.
 */
import { Worker } from "node:worker_threads";
import { REQUEST_NAMES } from "../../harness/wire/messages.ts";
import {
  TOLERATED_ERRORS,
  toleratedErrorName,
} from "../../linearizability/server-rules/tolerated-errors.ts";
import { messageOf } from "../../src/common/errors.ts";
import { STATES } from "./coverage.ts";
import { RULES } from "./oracle/rules.ts";
import { answerOf } from "./run-limit.ts";
import { OPERATION_NAMES, type Schedule } from "./schedule.ts";
import type { Outcome } from "./simulate.ts";

/** A run is given up when it has computed or hung for this long. Most take half a second. */
const MAX_RUN_MS = 60_000;

/** The module that a worker thread runs, and its `workerData`. */
export interface WorkerScript {
  readonly url: URL;
  readonly data?: object;
}

/** What a run has executed, as counted by reach/counting-worker.ts. */
export interface Reach {
  /** How often it has reached each place. */
  readonly counts: Uint32Array;

  /** The real time that it has taken. */
  readonly costMs: number;
}

export interface CountedOutcome extends Outcome {
  readonly reach: Reach;
}

/** Follows what the runs of a search execute, and may direct the search by it. */
export interface Steering {
  readonly worker: WorkerScript;

  /** The ingredients that the run with this seed should have. */
  focusOf?(seed: number): readonly string[];

  ended(schedule: Schedule, outcome: CountedOutcome): void;

  /** Called for each run that violates a rule, also if it has broken off before it was counted. */
  failed?(outcome: Outcome): void;

  /** Whether it has found a reason of its own for which the search fails, and so may stop. */
  readonly hasFailed?: boolean;

  /** Prints what the search has reached. Returns false if the search must fail for it. */
  report(): boolean;
}

const PLAIN_WORKER: WorkerScript = { url: new URL("./worker.ts", import.meta.url) };

export interface CampaignOptions {
  /** The first seed. */
  readonly from: number;
  readonly threads: number;

  readonly steering: Steering | null;

  /** The schedule of the run with this seed. */
  scheduleOf(seed: number): Schedule;

  /** Whether to begin another run. `runs` is the number of runs that have begun. */
  shouldContinue(runs: number): boolean;

  /** Called for each run that violates a rule. */
  failed(schedule: Schedule, outcome: Outcome): void;
}

export class Campaign {
  /** Number of runs that have begun. */
  runs = 0;

  /** The sum of `Outcome.counts` over all runs. */
  readonly counts = new Map<string, number>();

  /** The chart states that any run has reached. */
  readonly #states = new Set<string>();

  async run(options: CampaignOptions): Promise<void> {
    const { from, threads, steering, scheduleOf, shouldContinue, failed } = options;
    const { url, data } = steering?.worker ?? PLAIN_WORKER;
    const work = async (): Promise<void> => {
      let worker: Worker | null = null;

      while (shouldContinue(this.runs)) {
        const schedule = scheduleOf(from + this.runs);
        this.runs++;
        worker ??= new Worker(url, {
          workerData: data,
          resourceLimits: { maxYoungGenerationSizeMb: 96, maxOldGenerationSizeMb: 1500 },
        });

        worker.postMessage(schedule);
        const outcome = (await answerOf(worker, MAX_RUN_MS).catch((error: Error) => {
          // The thread hangs or has crashed, so the next run gets a new one.
          void worker!.terminate();
          worker = null;
          return brokenOff(error);
        })) as Outcome | CountedOutcome;

        this.#add(outcome);
        if ("reach" in outcome) steering?.ended(schedule, outcome);
        if (outcome.failures.length === 0) continue;

        steering?.failed?.(outcome);
        failed(schedule, outcome);
      }

      await worker?.terminate();
    };

    await Promise.all(Array.from({ length: threads }, work));
  }

  /** What has not occurred in any run, by kind. It shows where the search is blind. */
  get missing(): Record<string, string[]> {
    const absent = (names: readonly string[]) => names.filter((name) => !this.counts.has(name));
    return {
      rules: absent(Object.keys(RULES)),
      "successful requests": REQUEST_NAMES.filter((name) => !this.counts.has(`${name} OK`)),
      operations: absent(OPERATION_NAMES),
      "tolerated errors": absent(TOLERATED_ERRORS.map(toleratedErrorName)),
      states: STATES.filter((state) => !this.#states.has(state)),
    };
  }

  #add({ counts, states }: Outcome): void {
    for (const [key, count] of counts) this.counts.set(key, (this.counts.get(key) ?? 0) + count);
    for (const state of states) this.#states.add(state);
  }
}

/** The name of the failure of a run whose thread hangs or crashes. */
export const BROKEN_OFF = "RunEnds";

function brokenOff(error: Error): Outcome {
  return {
    failures: [{ name: BROKEN_OFF, detail: messageOf(error) }],
    counts: new Map(),
    states: new Set(),
    steps: 0,
  };
}
