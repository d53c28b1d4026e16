/**
 * Decides when servers are warm. V8 and the JVM compile a server's code while it runs, which can
 * take minutes on a busy machine. So a load is repeated until its rate has stopped rising.
 */
import { mean } from "d3-array";

/** One run of a load during its warm-up. */
export interface WarmUpRun {
  readonly operationsPerSecond: number;

  /** The CPU time of the JVMs' compilers since the run before, divided by this run's length. */
  readonly compilerShare: number;
}

/** A warm-up is divided into thirds, each of at least two runs. */
export const MIN_WARM_UP_RUNS = 6;

/** After this many runs the bench measures anyway, and its result says that it was too early. */
export const MAX_WARM_UP_RUNS = 90;

/** The rate has stopped rising if the last third exceeds the middle one by no more than this. */
const MAX_RISE = 0.02;

/** The machine's noise can hide a slow rise, so the compilers must also be nearly idle. */
const MAX_COMPILER_SHARE = 0.1;

export function isWarm(runs: readonly WarmUpRun[]): boolean {
  if (runs.length < MIN_WARM_UP_RUNS || runs.length % 3 !== 0) return false;

  const [, middle, last] = meansOfThirds(runs.map((run) => run.operationsPerSecond));
  const [, , compilerShare] = meansOfThirds(runs.map((run) => run.compilerShare));
  return last <= middle * (1 + MAX_RISE) && compilerShare <= MAX_COMPILER_SHARE;
}

/** The means of the first, the middle and the last third of the values. */
export function meansOfThirds(values: readonly number[]): [number, number, number] {
  const length = values.length / 3;
  const third = (at: number) => mean(values.slice(at * length, (at + 1) * length)) ?? Number.NaN;
  return [third(0), third(1), third(2)];
}
