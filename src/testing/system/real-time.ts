/** The real event loop and the real clock, for ensembles in memory. */
import { performance } from "node:perf_hooks";
import timers from "node:timers";

// Saved when this module is loaded, so that tests that replace the process's timers do not stop an
// ensemble.
const { setImmediate, setTimeout, clearTimeout } = timers;

/** Resolves at the end of this turn of the event loop, after all promise callbacks. */
export function turnOfEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** @returns a function that cancels it */
export function afterRealTime(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
}

/**
 * Calls back every few ms with the time since the last call in ms. Does not keep the process alive.
 * @returns a function that stops it
 */
export function everyMoment(passed: (ms: number) => Promise<void>): () => void {
  let last = performance.now();
  let timer: NodeJS.Timeout;
  let stopped = false;
  const moment = async (): Promise<void> => {
    const now = performance.now();
    const ms = now - last;
    last = now;
    await passed(ms);
    if (!stopped) timer = setTimeout(moment, MOMENT_MS).unref();
  };
  timer = setTimeout(moment, MOMENT_MS).unref();
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}

const MOMENT_MS = 5;
