/** The guided search: many runs on all cores. Some are new, and the others branch off where a run has reached something rare. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { Random } from "../../src/testing/random.ts";
import { type Moment, STATES } from "./coverage.ts";
import { mutated, scheduleOf } from "./generate.ts";
import { EXCUSES, excuseName } from "./oracle/excuses.ts";
import { REQUEST_NAMES } from "./oracle/messages.ts";
import { RULES } from "./oracle/rules.ts";
import { ACT_NAMES, type Schedule } from "./schedule.ts";
import type { Outcome } from "./simulate.ts";

/** A run takes a twentieth of a second, and seldom more than two. */
const LONGEST_RUN_MS = 60_000;
/** Before so many runs, nothing is known to be rare. */
const FIRST_RUNS = 60;
const GUIDED_SHARE = 0.35;
/** Of so many combinations, a run branches off at the one that has cost least so far. */
const CANDIDATES = 12;

export interface CampaignOptions {
  readonly from: number;
  readonly threads: number;
  readonly isGuided: boolean;
  /** See `scheduleOf`. */
  readonly focus: string | undefined;
  /** Called before each run, with the number of those that have begun. */
  goesOn(runs: number): boolean;
  /** `seed`: null if the schedule is a changed one. */
  failed(schedule: Schedule, seed: number | null, outcome: Outcome): void;
}

/** A combination of chart states, with the cheapest run that has reached it. */
interface Find {
  schedule: Schedule;
  moment: Moment;
  events: number;
  runs: number;
}

export class Campaign {
  runs = 0;
  readonly counts = new Map<string, number>();
  readonly finds: Find[] = [];
  readonly #byHash = new Map<number, Find>();
  readonly #states = new Set<string>();

  /** With one thread, the first seed decides all runs. */
  async run({ from, threads, isGuided, focus, goesOn, failed }: CampaignOptions): Promise<void> {
    const random = Random.of(from, "campaign");
    let next = from;
    const work = async (): Promise<void> => {
      let worker: Worker | null = null;
      while (goesOn(this.runs)) {
        const seed =
          ++this.runs > FIRST_RUNS && isGuided && this.finds.length > 0 && random.chance(GUIDED_SHARE) ? null : next++;
        const schedule = seed === null ? this.#branch(random) : scheduleOf(seed, { focus });
        worker ??= new Worker(new URL("./worker.js", import.meta.url), {
          resourceLimits: { maxYoungGenerationSizeMb: 96, maxOldGenerationSizeMb: 1500 },
        });
        worker.postMessage(schedule);
        const [outcome] = (await once(worker, "message", { signal: AbortSignal.timeout(LONGEST_RUN_MS) }).catch(
          (error: Error) => {
            void worker!.terminate();
            worker = null;
            return [brokenOff(error)];
          },
        )) as [Outcome];
        this.#add(schedule, outcome);
        if (outcome.failures.length > 0) failed(schedule, seed, outcome);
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

  #branch(random: Random): Schedule {
    const cost = ({ runs, events }: Find) => runs * events;
    const find = Array.from({ length: CANDIDATES }, () => random.pick(this.finds)).reduce((a, b) =>
      cost(b) < cost(a) ? b : a,
    );
    return mutated(find.schedule, find.moment, random);
  }

  #add(schedule: Schedule, { counts, states, combinations, events, failures }: Outcome): void {
    for (const [key, count] of counts) this.counts.set(key, (this.counts.get(key) ?? 0) + count);
    for (const state of states) this.#states.add(state);
    for (const [hash, moment] of failures.length > 0 ? [] : combinations) {
      const find = this.#byHash.get(hash) ?? { schedule, moment, events, runs: 0 };
      if (find.runs++ === 0) {
        this.#byHash.set(hash, find);
        this.finds.push(find);
      } else if (events < find.events) Object.assign(find, { schedule, moment, events });
    }
  }
}

export const BROKEN_OFF = "RunEnds";

function brokenOff(error: Error): Outcome {
  const detail =
    error.name === "AbortError" ? `The run is in a loop, after ${LONGEST_RUN_MS / 1000} s.` : String(error);
  return {
    failures: [{ name: BROKEN_OFF, detail }],
    counts: new Map(),
    combinations: new Map(),
    states: new Set(),
    steps: 0,
    events: 0,
  };
}
