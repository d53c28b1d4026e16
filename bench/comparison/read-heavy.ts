/**
 * Compares two revisions under a read-heavy load, with three servers each and real flushes.
 *
 * Both ensembles are loaded at the same time. On a busy machine, throughput and latency change
 * several-fold from one second to the next, so only figures of the same second can be compared.
 */
import type { LoadJob, LoadOutcome } from "../load/jobs/job.ts";
import type { Work } from "../load/requests.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import { P99_LATENCY, THROUGHPUT } from "./figures.ts";
import { REPLICATED_WRITES } from "./headlines.ts";
import {
  type Measured,
  measureBriefly,
  type Pair,
  type PassOptions,
  type Sides,
  startPair,
} from "./in-turns.ts";
import { estimateOfWindows, trimmedEstimateOfWindows } from "./statistics.ts";

const WORK: Work = { kind: "mix", readPercent: 90, valueBytes: 1024, nodes: 1000 };

/** One load, and for how long it is measured. */
type Step = Pick<LoadJob, "sessions" | "outstanding" | "ratePerSecond" | "windowMs"> & {
  /** Whether the sessions are only on the followers; default: on all servers. */
  readonly sparesLeader?: true;
};

/** Pipelined, so that the servers' code is compiled soon. It is not counted. */
const WARM_UP: Step = { sessions: 12, outstanding: 20, ratePerSecond: null, windowMs: 3000 };

/**
 * One client on each follower, which waits for each answer. With more requests in progress a server
 * always has other work, and its throughput hardly shows that it waits for a timer, disk or peer.
 */
const CLOSED_LOOP: Step = {
  sessions: 2,
  outstanding: 1,
  ratePerSecond: null,
  windowMs: 750,
  sparesLeader: true,
};

/** Requests per second. Even a busy machine keeps up with this, so that no queue hides a delay. */
const RATE = 500;

/** Requests are sent on schedule, so a stall delays all that fall into it, and shows in the p99. */
const OPEN_LOOP: Step = { sessions: 6, outstanding: 1, ratePerSecond: RATE, windowMs: 1100 };

const IDLE: Step = { sessions: 0, outstanding: 1, ratePerSecond: null, windowMs: 350 };

/** How many windows of each load are measured in one pass. */
const LOADED_WINDOWS = 10;
const IDLE_WINDOWS = 12;

/** Time in ms for which a load runs before its window opens. */
const LEAD_IN_MS = 50;

/** Describes the loads for the reader of a result. */
export const READ_HEAVY_LOAD =
  "3 servers, 90 % reads, 1 KB values. " +
  `Throughput is that of ${CLOSED_LOOP.sessions} clients that each wait for their answer, ` +
  `and latency is measured at ${RATE} requests a second. ` +
  "Both revisions share the machine, so these are not the highest rates that they can reach.";

interface Figure extends Pick<Measured, "name" | "unit"> {
  readonly step: Step;
  readonly valueOf: (outcome: LoadOutcome) => number;
}

// A server that answers nothing during a window counts as one answer that took the whole window.
const FIGURES: readonly Figure[] = [
  {
    name: THROUGHPUT,
    unit: "/s",
    step: CLOSED_LOOP,
    valueOf: ({ operations, seconds }) => Math.max(operations, 1) / seconds,
  },
  {
    name: P99_LATENCY,
    unit: "µs",
    step: OPEN_LOOP,
    valueOf: ({ latency, seconds }) =>
      latency.count > 0 ? latency.percentiles.p99 : seconds * 1e6,
  },
  {
    name: "light load, 3 servers",
    unit: "µs",
    step: OPEN_LOOP,
    valueOf: (outcome) => (coresUsed(outcome) * 1e6) / RATE,
  },
  {
    name: "idle second, 3 servers",
    unit: "ms",
    step: IDLE,
    valueOf: (outcome) => coresUsed(outcome) * 1000,
  },
];

export const READ_HEAVY_FIGURES = [
  ...FIGURES.map(({ name, unit }) => ({ name, unit })),
  { name: REPLICATED_WRITES.name, unit: "µs" } as const,
];

/**
 * Starts an ensemble of each revision, and measures all `READ_HEAVY_FIGURES`. Takes 35 to 50 s.
 * @throws Error if servers do not start or refuse requests
 */
export async function measureReadHeavy(
  sides: Sides,
  { dataDir }: Pick<PassOptions, "dataDir">,
): Promise<Measured[]> {
  const pair = await startPair(sides, 3, dataDir);
  await using _now = pair[0];
  await using _before = pair[1];
  await Promise.all(pair.map(({ ports }) => runLoad({ kind: "prepare", ports, work: WORK })));

  const steps = [
    WARM_UP,
    ...Array.from({ length: LOADED_WINDOWS }, () => [CLOSED_LOOP, OPEN_LOOP]).flat(),
    ...Array.from({ length: IDLE_WINDOWS }, () => IDLE),
  ];
  const outcomes = await runSteps(steps, pair);

  const measured = FIGURES.map(({ name, unit, step, valueOf: read }) => {
    const windows = outcomes.filter((_, at) => steps[at] === step).map((both) => both.map(read));

    // For a while after a load, idle servers still compile code and collect garbage.
    const estimate = step === IDLE ? trimmedEstimateOfWindows : estimateOfWindows;
    return {
      name,
      unit,
      before: median(windows.map(([, theirs]) => theirs!)),
      ...estimate(windows.map(([ours, theirs]) => Math.log(ours! / theirs!))),
    };
  });
  return [...measured, await measureBriefly(REPLICATED_WRITES, pair)];
}

/** Returns two outcomes for each step, in the order of the pair. */
async function runSteps(steps: readonly Step[], pair: Pair) {
  // The generator serves the first ensemble of a step a moment earlier, so the order changes after
  // every second step. Each load then has both orders about equally often.
  const ordered = <T>(both: readonly T[], at: number) => (at % 4 < 2 ? both : both.toReversed());

  const targets = await Promise.all(
    pair.map(async (ensemble) => ({
      pids: ensemble.pids,
      all: ensemble.ports,
      followers: (await ensemble.followers()).map(({ clientPort }) => clientPort),
    })),
  );
  const jobsOf = ({ sparesLeader, ...step }: Step): LoadJob[] =>
    targets.map(({ pids, all, followers }) => ({
      ...step,
      kind: "load",
      work: WORK,
      warmUpMs: LEAD_IN_MS,
      ports: sparesLeader ? followers : all,
      pids,
    }));

  const outcomes = await runLoad({
    kind: "side-by-side",
    steps: steps.map(jobsOf).map(ordered),
  });

  const refused = outcomes.flat().find(({ errors }) => errors > 0);
  if (refused !== undefined) {
    const { errors, firstError } = refused;
    throw new Error(`${errors} requests were answered with an error (${firstError})`);
  }
  return outcomes.map(ordered);
}

/** CPU seconds of all servers per second. */
function coresUsed({ serverCpu, seconds }: LoadOutcome): number {
  return serverCpu.reduce((sum, cpu) => sum + cpu, 0) / seconds;
}
