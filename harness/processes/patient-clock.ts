/**
 * The clock for time limits that only exist to end a wait for something that never happens. It
 * shows how much time a process would have had on a core of its own, so that a busy or suspended
 * machine is not mistaken for a program that hangs. Unlike `CpuAdjustedClock`, it need not know
 * which processes the wait depends on.
 */
import { readFileSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";

/** Of a longer time between two readings, this process has probably not run for the rest. */
export const MAX_STEP_MS = 2000;

const POLL_MS = 100;

/** Returns a clock that begins at 0 ms. Read it at least once a second. */
export function patientClock(threadsPerCore = runnableThreadsPerCore): () => number {
  let readAtMs = performance.now();
  let elapsedMs = 0;

  return () => {
    const realMs = performance.now();
    elapsedMs += Math.min(realMs - readAtMs, MAX_STEP_MS) / Math.max(1, threadsPerCore());
    readAtMs = realMs;
    return elapsedMs;
  };
}

/** Like `setTimeout`, on a patient clock. Returns a function that cancels the timer. */
export function setPatientTimeout(fire: () => void, delayMs: number): () => void {
  const elapsedMs = patientClock();
  const timer = setInterval(
    () => {
      if (elapsedMs() < delayMs) return;
      clearInterval(timer);
      fire();
    },
    Math.min(POLL_MS, delayMs / 4),
  );

  return () => clearInterval(timer);
}

/** For a library that measures real time: the limit, stretched by the present load. */
export function stretched(limitMs: number): number {
  const average = loadavg()[0]! / availableParallelism();
  return Math.ceil(limitMs * Math.max(1, average, runnableThreadsPerCore()));
}

/** Linux tells the present number, as in "3/417". Other systems have only a minute's average. */
function runnableThreadsPerCore(): number {
  try {
    const [, runnable] = /(\d+)\//.exec(readFileSync("/proc/loadavg", "latin1"))!;
    return Number(runnable) / availableParallelism();
  } catch {
    return loadavg()[0]! / availableParallelism();
  }
}
