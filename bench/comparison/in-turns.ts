/**
 * Measures the cost of requests on two revisions side by side. Ensembles of both run at the same
 * time and receive the same load in short turns, until every figure is decided or the time is over.
 * The measure is CPU time per request, which other processes on the machine influence little, and
 * for both revisions equally.
 *
 * A round is one turn of each revision. A headline is one kind of request (headlines.ts).
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { TurnsLoad, TurnsOutcome } from "../load/jobs/job.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import type { Change } from "../results.ts";
import { type System, startSystem } from "../systems/system.ts";
import type { Headline } from "./headlines.ts";
import { type Estimate, estimateOf, judge } from "./statistics.ts";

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
}

/** The measured change of one figure in one pass. */
export type Measured = Omit<Change, "now" | "verdict" | "passes">;

/** Disables snapshots, whose cost would otherwise fall into a measurement of one revision. */
const SETTINGS = ["snapCount=1000000000"];

/**
 * The number of rounds between two checks of the estimates. It must be even, as every second round
 * is in reverse order.
 */
const ROUNDS = 16;

/** These turns are not counted, since code is compiled during its first executions. */
const WARM_UP_TURNS = 10;

/** The ensembles of both revisions. */
export type Pair = readonly [now: Ensemble, before: Ensemble];

/** The costs of one kind of request on both revisions, in all rounds so far. */
class Series {
  readonly headline: Headline;
  readonly #before: number[] = [];
  readonly #blocks: number[][] = [];

  constructor(headline: Headline) {
    this.headline = headline;
  }

  add(now: readonly number[], before: readonly number[]): void {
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
      before: median(this.#before),
      unit: "µs",
    };
  }
}

/**
 * Starts a server of each revision, measures each kind of request, and stops the servers.
 * @throws Error if servers do not start or refuse requests
 */
export async function measureRequests(
  headlines: readonly Headline[],
  sides: Sides,
  { hasTimeLeft, dataDir }: PassOptions,
): Promise<Measured[]> {
  const pair = await startPair(sides, 1, dataDir);
  await using _now = pair[0];
  await using _before = pair[1];

  // Both sides may warm up at once, since nothing is measured yet.
  await Promise.all(
    pair.map(async (ensemble) => {
      await prepare(ensemble, headlines);
      await costsOf([ensemble], headlines, WARM_UP_TURNS);
    }),
  );

  const allSeries = headlines.map((headline) => new Series(headline));
  const estimates = () => allSeries.map(({ measured }) => measured);
  let undecided = allSeries;
  while (undecided.length > 0 && hasTimeLeft(estimates())) {
    await addRounds(undecided, pair);
    undecided = undecided.filter(({ measured }) => judge(measured) === "undecided");
  }
  return estimates();
}

/** Measures one kind of request for a few seconds, on warm ensembles that have its znodes. */
export async function measureBriefly(headline: Headline, pair: Pair): Promise<Measured> {
  const series = new Series(headline);
  await addRounds([series], pair);
  return series.measured;
}

/** Starts both ensembles at once. If one fails, the other is killed when this process exits. */
export function startPair(sides: Sides, servers: number, dataDir: string | null): Promise<Pair> {
  const options = { servers, settings: SETTINGS, parentDir: dataDir };
  return Promise.all([startSystem(sides.now, options), startSystem(sides.before, options)]);
}

/** Creates the znodes that the loads need. */
async function prepare({ ports }: Ensemble, headlines: readonly Headline[]): Promise<void> {
  // All loads use the same znodes. The preparation of ephemeral nodes also creates their parent.
  const { work } = headlines.find(({ work }) => work.kind === "ephemerals") ?? headlines[0]!;
  await runLoad({ kind: "prepare", ports, work });
}

async function addRounds(allSeries: readonly Series[], pair: Pair): Promise<void> {
  const headlines = allSeries.map(({ headline }) => headline);
  const costs = await costsOf(pair, headlines, ROUNDS);
  for (const [index, series] of allSeries.entries()) {
    const [now, before] = costs[index]!;
    series.add(now!, before!);
  }
}

/** Runs the loads. Returns the µs per request by headline, then by ensemble, then by round. */
async function costsOf(
  ensembles: readonly Ensemble[],
  headlines: readonly Headline[],
  rounds: number,
): Promise<TurnsOutcome["micros"]> {
  const targets = ensembles.map(({ ports, pids }) => ({ ports, pids }));
  const loads = headlines.map((headline): TurnsLoad => ({ ...headline, targets, rounds }));
  return (await runLoad({ kind: "turns", loads })).micros;
}
