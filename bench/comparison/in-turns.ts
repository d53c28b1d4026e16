/**
 * Measures two revisions side by side: ensembles of both run at the same time and receive the same
 * load in short turns, until every figure is decided or the time is over. The measure is CPU time
 * per request, which other processes on the machine influence little, and both revisions equally.
 */

import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import type { TurnsLoad, TurnsOutcome } from "../load/jobs/job.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import type { Change } from "../results.ts";
import { type System, startSystem, stopSystem } from "../systems/system.ts";
import type { Headline } from "./headlines.ts";
import { type Estimate, estimateOf } from "./statistics.ts";

export interface Sides {
  readonly now: System;
  readonly before: System;
}

export interface LookOptions {
  /** Called before each block with the present estimates. */
  readonly goesOn: (known: readonly Estimate[]) => boolean;
  readonly dataDir: string | null;
  /** Whether a figure needs no more turns. */
  readonly isDecided: (estimate: Estimate) => boolean;
  /** Reports progress. */
  readonly doing: (what: string) => void;
}

/** Measurements of one figure. */
export type Measured = Omit<Change, "verdict">;

/** Disables snapshots, whose cost would otherwise fall into the turn of one of the revisions. */
const SETTINGS = ["snapCount=1000000000"];
/** Turns per ensemble in a block. It must be even, as every second round is in reverse order. */
const ROUNDS = 6;
/**
 * Number of turns before the first block that counts, since code is compiled during its first
 * executions.
 */
const WARM_UP_TURNS = 12;

class Series {
  readonly headline: Headline;
  readonly #now: number[] = [];
  readonly #before: number[] = [];
  readonly #blocks: number[][] = [];

  constructor(headline: Headline) {
    this.headline = headline;
  }

  add(now: readonly number[], before: readonly number[]): void {
    this.#now.push(...now);
    this.#before.push(...before);
    const ratios = now.map((cost, round) => Math.log(cost / before[round]!));
    // One round in order and one in reverse.
    for (let at = 0; at < ratios.length; at += 2) this.#blocks.push(ratios.slice(at, at + 2));
  }

  get measured(): Measured {
    const { name } = this.headline;
    return {
      name,
      ...estimateOf(this.#blocks),
      now: median(this.#now),
      before: median(this.#before),
      unit: "µs",
    };
  }
}

/** @throws Error if servers do not start or refuse requests */
export async function lookAt(
  headlines: readonly Headline[],
  sides: Sides,
  options: LookOptions,
): Promise<Measured[]> {
  const { goesOn, dataDir, isDecided, doing } = options;
  const pairs = new Map<number, Ensemble[]>();
  const started = [...new Set(headlines.map(({ servers }) => servers))].flatMap((servers) =>
    [sides.now, sides.before].map(async (system, index) => {
      const ensemble = await startSystem(system, {
        servers,
        settings: SETTINGS,
        parentDir: dataDir,
      });
      const pair = pairs.get(servers) ?? [];
      pair[index] = ensemble;
      pairs.set(servers, pair);
      await prepare(ensemble, headlines);
    }),
  );
  doing("starting servers of both");
  try {
    for (const one of await Promise.allSettled(started)) {
      if (one.status === "rejected") throw one.reason;
    }
    doing("warm-up");
    await Promise.all([0, 1].map((side) => warmUp(pairs, headlines, side)));
    const series = headlines.map((headline) => new Series(headline));
    for (let open = series; open.length > 0 && goesOn(series.map(({ measured }) => measured)); ) {
      doing(open.map(({ headline }) => headline.name).join(", "));
      const wanted = open.map(({ headline }) => headline);
      const costs = await costsOf(pairs, wanted, ROUNDS);
      for (const [index, one] of open.entries()) one.add(costs[index]![0]!, costs[index]![1]!);
      open = open.filter(({ measured }) => !isDecided(measured));
    }
    return series.map(({ measured }) => measured);
  } finally {
    await Promise.all([...pairs.values()].flat().map((ensemble) => stopSystem(ensemble)));
  }
}

/** Creates the znodes that the loads need. */
async function prepare({ ports }: Ensemble, headlines: readonly Headline[]): Promise<void> {
  const own = headlines.filter(({ servers }) => servers === ports.length).map(({ work }) => work);
  const [first] = own;
  if (first !== undefined) await runLoad({ kind: "prepare", ports, work: first });
  const ephemerals = own.find(({ kind }) => kind === "ephemerals");
  if (ephemerals !== undefined && ephemerals !== first) {
    await runLoad({ kind: "prepare", ports, work: ephemerals });
  }
}

/** Both revisions at the same time, since nothing is measured yet. */
async function warmUp(
  pairs: ReadonlyMap<number, readonly Ensemble[]>,
  headlines: readonly Headline[],
  side: number,
): Promise<void> {
  const own = new Map([...pairs].map(([servers, pair]) => [servers, [pair[side]!]]));
  await costsOf(own, headlines, WARM_UP_TURNS);
}

/** Cost in each round, by headline, then by revision. */
async function costsOf(
  pairs: ReadonlyMap<number, readonly Ensemble[]>,
  headlines: readonly Headline[],
  rounds: number,
): Promise<TurnsOutcome["micros"]> {
  const loads = headlines.map(({ servers, ...load }): TurnsLoad => {
    const targets = pairs.get(servers)!.map(({ ports, pids }) => ({ ports, pids }));
    return { ...load, targets, rounds };
  });
  return (await runLoad({ kind: "turns", loads })).micros;
}
