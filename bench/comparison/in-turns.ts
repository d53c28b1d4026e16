/**
 * Measures the cost of requests on two revisions side by side. Ensembles of both run at the same
 * time and receive the same load in short turns, until every figure is decided or the time is over.
 * The measure is CPU time per request, which other processes on the machine influence little, and
 * for both revisions equally.
 *
 * A round is one turn of each revision. A headline is one kind of request (headlines.ts).
 */

import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import type { TurnsLoad, TurnsOutcome } from "../load/jobs/job.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import type { Change } from "../results.ts";
import { type System, startSystem, stopSystem } from "../systems/system.ts";
import type { Headline } from "./headlines.ts";
import { type Estimate, estimateOf } from "./statistics.ts";

/** The two revisions that are compared. */
export interface Sides {
  readonly now: System;
  readonly before: System;
}

export interface PassOptions {
  /** Whether there is time for more measurements, given the estimates so far. */
  readonly hasTimeLeft: (estimates: readonly Estimate[]) => boolean;

  /** The directory for the servers' data; null for the default. */
  readonly dataDir: string | null;

  /** Whether a figure needs no more turns. */
  readonly isDecided: (estimate: Estimate) => boolean;

  /** Reports progress. */
  readonly reportProgress: (what: string) => void;
}

/** The measured change of one figure, before it has a verdict. */
export type Measured = Omit<Change, "verdict">;

/** Disables snapshots, whose cost would otherwise fall into the turn of one of the revisions. */
const SETTINGS = ["snapCount=1000000000"];

/**
 * The number of rounds between two checks of the estimates. It must be even, as every second round
 * is in reverse order.
 */
const ROUNDS = 6;

/** These turns are not counted, since code is compiled during its first executions. */
const WARM_UP_TURNS = 12;

/** The ensembles by their number of servers: that of "now" first, then that of "before". */
type Pairs = ReadonlyMap<number, readonly Ensemble[]>;

/** The costs of one kind of request on both revisions, in all rounds so far. */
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

    // A block has one round in each order, so that an advantage of going first cancels out.
    const logRatios = now.map((cost, round) => Math.log(cost / before[round]!));
    for (let at = 0; at < logRatios.length; at += 2) this.#blocks.push(logRatios.slice(at, at + 2));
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

/**
 * Starts servers of both revisions, measures each kind of request, and stops the servers.
 * @throws Error if servers do not start or refuse requests
 */
export async function measureRequests(
  headlines: readonly Headline[],
  sides: Sides,
  options: PassOptions,
): Promise<Measured[]> {
  const { hasTimeLeft, dataDir, isDecided, reportProgress } = options;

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
  reportProgress("starting servers of both");

  try {
    // All starts must have ended before one throws, or a late ensemble would never be stopped.
    for (const start of await Promise.allSettled(started)) {
      if (start.status === "rejected") throw start.reason;
    }

    reportProgress("warm-up");
    await Promise.all([0, 1].map((side) => warmUp(pairs, headlines, side)));

    const allSeries = headlines.map((headline) => new Series(headline));
    const estimates = () => allSeries.map(({ measured }) => measured);
    let undecided = allSeries;
    while (undecided.length > 0 && hasTimeLeft(estimates())) {
      const wanted = undecided.map(({ headline }) => headline);
      reportProgress(wanted.map(({ name }) => name).join(", "));

      const costs = await costsOf(pairs, wanted, ROUNDS);
      for (const [index, series] of undecided.entries()) {
        const [now, before] = costs[index]!;
        series.add(now!, before!);
      }
      undecided = undecided.filter(({ measured }) => !isDecided(measured));
    }
    return estimates();
  } finally {
    await Promise.all([...pairs.values()].flat().map((ensemble) => stopSystem(ensemble)));
  }
}

/** Creates the znodes that the loads need. */
async function prepare({ ports }: Ensemble, headlines: readonly Headline[]): Promise<void> {
  const works = headlines.filter(({ servers }) => servers === ports.length).map(({ work }) => work);
  const [first] = works;
  if (first !== undefined) await runLoad({ kind: "prepare", ports, work: first });

  // All loads use the same znodes, except that ephemeral nodes need a parent of their own.
  const ephemerals = works.find(({ kind }) => kind === "ephemerals");
  if (ephemerals !== undefined && ephemerals !== first) {
    await runLoad({ kind: "prepare", ports, work: ephemerals });
  }
}

/** Warms up one side of each pair. Both sides may do so at once, since nothing is measured yet. */
async function warmUp(pairs: Pairs, headlines: readonly Headline[], side: number): Promise<void> {
  const oneSide = new Map([...pairs].map(([servers, pair]) => [servers, [pair[side]!]]));
  await costsOf(oneSide, headlines, WARM_UP_TURNS);
}

/** Runs the loads. Returns the µs per request by headline, then by revision, then by round. */
async function costsOf(
  pairs: Pairs,
  headlines: readonly Headline[],
  rounds: number,
): Promise<TurnsOutcome["micros"]> {
  const loads = headlines.map(({ servers, ...load }): TurnsLoad => {
    const targets = pairs.get(servers)!.map(({ ports, pids }) => ({ ports, pids }));
    return { ...load, targets, rounds };
  });
  return (await runLoad({ kind: "turns", loads })).micros;
}
