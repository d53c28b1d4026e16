/** The search: many runs on all cores, each from its own seed. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { STATES } from "./coverage.ts";
import { scheduleOf } from "./generate.ts";
import { EXCUSES, excuseName } from "./oracle/excuses.ts";
import { REQUEST_NAMES } from "./oracle/messages.ts";
import { RULES } from "./oracle/rules.ts";
import { ACT_NAMES, type Schedule } from "./schedule.ts";
import type { Outcome } from "./simulate.ts";

/** A run takes a twentieth of a second, and seldom more than two. */
const LONGEST_RUN_MS = 60_000;

export interface CampaignOptions {
  readonly from: number;
  readonly threads: number;
  /** See `scheduleOf`. */
  readonly focus: string | undefined;
  /** Called before each run, with the number of those that have begun. */
  goesOn(runs: number): boolean;
  failed(schedule: Schedule, outcome: Outcome): void;
}

export class Campaign {
  runs = 0;
  readonly counts = new Map<string, number>();
  readonly #states = new Set<string>();

  async run({ from, threads, focus, goesOn, failed }: CampaignOptions): Promise<void> {
    const work = async (): Promise<void> => {
      let worker: Worker | null = null;
      while (goesOn(this.runs)) {
        const schedule = scheduleOf(from + this.runs++, { focus });
        worker ??= new Worker(new URL("./worker.js", import.meta.url), {
          resourceLimits: { maxYoungGenerationSizeMb: 96, maxOldGenerationSizeMb: 1500 },
        });
        worker.postMessage(schedule);
        const [outcome] = (await once(worker, "message", {
          signal: AbortSignal.timeout(LONGEST_RUN_MS),
        }).catch((error: Error) => {
          void worker!.terminate();
          worker = null;
          return [brokenOff(error)];
        })) as [Outcome];
        this.#add(outcome);
        if (outcome.failures.length > 0) failed(schedule, outcome);
      }
      await worker?.terminate();
    };
    await Promise.all(Array.from({ length: threads }, work));
  }

  /** By kind: what has not occurred in any run. */
  get missing(): Record<string, string[]> {
    const absent = (names: readonly string[]) => names.filter((name) => !this.counts.has(name));
    return {
      rules: absent(Object.keys(RULES)),
      "successful requests": REQUEST_NAMES.filter((name) => !this.counts.has(`${name} OK`)),
      acts: absent(ACT_NAMES),
      excuses: absent(EXCUSES.map(excuseName)),
      states: STATES.filter((state) => !this.#states.has(state)),
    };
  }

  #add({ counts, states }: Outcome): void {
    for (const [key, count] of counts) this.counts.set(key, (this.counts.get(key) ?? 0) + count);
    for (const state of states) this.#states.add(state);
  }
}

export const BROKEN_OFF = "RunEnds";

function brokenOff(error: Error): Outcome {
  const detail =
    error.name === "AbortError"
      ? `The run is in a loop, after ${LONGEST_RUN_MS / 1000} s.`
      : String(error);
  return {
    failures: [{ name: BROKEN_OFF, detail }],
    counts: new Map(),
    states: new Set(),
    steps: 0,
  };
}
