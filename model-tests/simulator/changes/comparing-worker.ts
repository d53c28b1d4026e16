/**
 * A worker thread of `npm run simulate -- --changed`. Like ../reach/counting-worker.ts, it runs
 * each schedule in a copy of the code that counts. It then runs the schedule again in the build of
 * an earlier commit, and answers with the differences too.
 */
import { parentPort, workerData } from "node:worker_threads";
import type { CountedOutcome } from "../campaign.ts";
import type { Failure } from "../oracle/rules.ts";
import { counted, countOf } from "../reach/counters.ts";
import type { Schedule } from "../schedule.ts";
import type { Differences } from "./differences.ts";

export interface ComparingOptions {
  /** The URL of recording.ts in the earlier build. */
  readonly earlierRecorder: string;

  /** The changed places, with their indexes among all that are counted. */
  readonly places: readonly { readonly index: number; readonly description: string }[];

  /** Whether a run that executes none of these places need not be compared. */
  readonly skipsUnreached: boolean;
}

export interface ComparedOutcome extends CountedOutcome {
  /** Missing if the run was not compared. */
  readonly compared?: Differences;

  /**
   * A violation that the run has in the earlier commit too. It is not the fault of the change, so
   * it is here instead of in `failures`.
   */
  readonly inherited?: Failure;
}

const { earlierRecorder, places, skipsUnreached } = workerData as ComparingOptions;

// The counters must be in place before the server's modules are loaded.
const { record } = await import("./recording.ts");
const { differencesBetween } = await import("./differences.ts");
Error.stackTraceLimit = 0;

parentPort!.on("message", async (schedule: Schedule) => {
  const [now, reach] = await counted(() => record(schedule, watchPlaces()));

  const hasReached = places.some(({ index }) => reach.counts[index]! > 0);
  if (skipsUnreached && !hasReached && now.outcome.failures.length === 0) {
    parentPort!.postMessage({ ...now.outcome, reach } satisfies ComparedOutcome);
    return;
  }

  const earlier = (await import(earlierRecorder)) as { record: typeof record };
  const before = await earlier.record(schedule);
  const compared = differencesBetween(before, now);

  const [failure] = now.outcome.failures;
  const isInherited = failure !== undefined && failure.name === before.outcome.failures[0]?.name;
  const outcome = isInherited ? { ...now.outcome, failures: [], inherited: failure } : now.outcome;
  parentPort!.postMessage({ ...outcome, reach, compared } satisfies ComparedOutcome);
});

/** Returns a function that lists the changed places that were executed since its last call. */
function watchPlaces(): () => string[] {
  const counts = places.map(({ index }) => countOf(index));

  return () => {
    const executed: string[] = [];
    for (let at = 0; at < places.length; at++) {
      const { index, description } = places[at]!;
      if (countOf(index) > counts[at]!) executed.push(description);
      counts[at] = countOf(index);
    }
    return executed;
  };
}
