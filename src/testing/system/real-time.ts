/** The few places at which a `TestEnsemble` needs the real event loop and the real clock. */
import { performance } from "node:perf_hooks";
import timers from "node:timers";

// Saved when this module is loaded, so that tests that replace the process's timers do not stop an
// ensemble.
const { setImmediate, setTimeout, clearTimeout } = timers;

const TICK_MS = 5;

/** Resolves at the end of this turn of the event loop, after all promise callbacks. */
export function turnOfEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Like `setTimeout`, but returns a function that cancels the timer. */
export function afterRealTime(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms);
  return () => clearTimeout(timer);
}

/**
 * Calls `advance` every few ms with the real time in ms since the last call, so that a virtual
 * clock can follow. Does not keep the process alive.
 *
 * @returns a function that stops it
 */
export function followRealTime(advance: (ms: number) => Promise<void>): () => void {
  let lastMs = performance.now();
  let timer: NodeJS.Timeout;
  let isStopped = false;

  const tick = async (): Promise<void> => {
    const nowMs = performance.now();
    const passedMs = nowMs - lastMs;
    lastMs = nowMs;

    await advance(passedMs);
    if (!isStopped) timer = setTimeout(tick, TICK_MS).unref();
  };
  timer = setTimeout(tick, TICK_MS).unref();

  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}
