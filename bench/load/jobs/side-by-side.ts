/**
 * The load generator's job for comparing the speed of revisions: it loads several ensembles at the
 * same time, and measures them in the same window. Whatever else the machine does during that
 * window disturbs all of them.
 */
import type { JobContext, LoadOutcome, SideBySideJob } from "./job.ts";
import { load } from "./steady.ts";

/** @returns the outcomes in the shape of `steps` */
export async function sideBySide(
  { steps }: SideBySideJob,
  { fail }: JobContext,
): Promise<LoadOutcome[][]> {
  const outcomes: LoadOutcome[][] = [];
  for (const loads of steps) {
    const moment = barrier(loads.length);
    outcomes.push(await Promise.all(loads.map((job) => load(job, { moment, fail }))));
  }
  return outcomes;
}

/** Returns a function whose promises resolve whenever it has been called `count` more times. */
function barrier(count: number): () => Promise<void> {
  const waiting: (() => void)[] = [];
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (waiting.length === count) for (const release of waiting.splice(0)) release();
    });
}
