/** Many simulated runs on all cores, and what they have reached together. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { AIMABLE, STATES, scheduleOf } from "./schedule.ts";
import type { Outcome } from "./simulate.ts";

/** Of so many seeds, an aiming campaign runs the one whose strikes wait for the least seen pairs. */
const CANDIDATES = 4;
/** A run takes about a second. */
const LONGEST_RUN_MS = 300_000;

export interface CampaignOptions {
  readonly from: number;
  /** With a number, exactly so many consecutive seeds are run. Otherwise the campaign chooses, until `forMs` is over. */
  readonly seeds: number | undefined;
  readonly forMs: number;
  readonly threads: number;
  /** See `scheduleOf`. */
  readonly focus: string | undefined;
  /** Called after each run. Returns whether to go on. */
  ran(seed: number, outcome: Outcome): boolean;
}

export class Campaign {
  runs = 0;
  readonly counts = { steps: 0, operations: 0, faults: 0, givenUp: 0, leaderChanges: 0, simulatedMs: 0 };
  /** By "state × nemesis": in how many runs a fault has hit a server in this state, and how many have waited for that. */
  readonly #hit = new Map<string, number>();
  readonly #awaited = new Map<string, number>();
  readonly #entered = new Set<string>();

  async run({ from, seeds, forMs, threads, focus, ran }: CampaignOptions): Promise<void> {
    const untilMs = performance.now() + forMs;
    let next = from;
    let goesOn = true;
    const work = async (): Promise<void> => {
      const worker = new Worker(new URL("./worker.js", import.meta.url), {
        workerData: focus,
        resourceLimits: { maxYoungGenerationSizeMb: 96 },
      });
      while (goesOn && (seeds === undefined ? performance.now() < untilMs : next < from + seeds)) {
        const seed = this.#choose(
          Array.from({ length: seeds === undefined ? CANDIDATES : 1 }, () => next++),
          focus,
        );
        worker.postMessage(seed);
        const [outcome] = (await once(worker, "message", { signal: AbortSignal.timeout(LONGEST_RUN_MS) }).catch(
          (cause: unknown) => {
            goesOn = false;
            void worker.terminate();
            throw new Error(`The run with the seed ${seed} has broken off, or hangs`, { cause });
          },
        )) as [Outcome];
        this.#add(outcome);
        goesOn = ran(seed, outcome) && goesOn;
      }
      worker.postMessage(null);
      await once(worker, "exit");
    };
    await Promise.all(Array.from({ length: Math.min(threads, seeds ?? threads) }, work));
  }

  /** The states that no server has entered. */
  get unreachedStates(): string[] {
    return STATES.filter((state) => !this.#entered.has(state));
  }

  /** By state that was entered: the nemeses that have never hit a server in it. */
  get unreachedPairs(): [state: string, nemeses: string[]][] {
    return STATES.filter((state) => this.#entered.has(state))
      .map((state): [string, string[]] => [state, AIMABLE.filter((name) => !this.#hit.has(`${state} × ${name}`))])
      .filter(([, nemeses]) => nemeses.length > 0);
  }

  #choose(seeds: readonly number[], focus: string | undefined): number {
    const rated = seeds.map((seed) => {
      const pairs = scheduleOf(seed, focus).strikes.flatMap(({ when, nemesis }) =>
        when ? [`${when.state} × ${nemesis}`] : [],
      );
      // A pair that many runs have waited for in vain may be impossible.
      const worth = (pair: string) => 1 / (1 + (this.#hit.get(pair) ?? 0) + (this.#awaited.get(pair) ?? 0) / 4);
      return { seed, pairs, worth: pairs.reduce((sum, pair) => sum + worth(pair), 0) / Math.max(1, pairs.length) };
    });
    const { seed, pairs } = rated.reduce((best, other) => (other.worth > best.worth ? other : best));
    count(this.#awaited, pairs);
    return seed;
  }

  #add({ counts, pairs, states }: Outcome): void {
    this.runs++;
    for (const key of Object.keys(counts) as (keyof typeof counts)[]) this.counts[key] += counts[key];
    count(this.#hit, pairs);
    for (const state of states) this.#entered.add(state);
  }
}

function count(counts: Map<string, number>, keys: readonly string[]): void {
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
}
