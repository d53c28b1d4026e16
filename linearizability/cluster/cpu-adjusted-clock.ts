import { readFileSync } from "node:fs";

/**
 * A clock that stops while one of the run's processes is ready to run but waits for a processor.
 * Time limits for a healthy ensemble use it, so that a busy machine is not mistaken for a hanging
 * server.
 */
export class CpuAdjustedClock {
  readonly #pids: () => readonly number[];
  #waited = new Map<number, number>();
  #atMs = performance.now();
  #grantedMs = 0;

  /** `pids`: returns the processes that are currently running. */
  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
  }

  /**
   * Call this about once a second. For longer intervals only the sum of all waits is known, and
   * waits of several processes overlap.
   */
  readonly nowMs = (): number => {
    const nowMs = performance.now();
    const waited = new Map(this.#pids().map((pid) => [pid, waitedMs(pid)]));
    const waits = [...waited].map(([pid, ms]) => ms - (this.#waited.get(pid) ?? ms));
    this.#grantedMs += Math.max(0, nowMs - this.#atMs - Math.max(0, ...waits));
    this.#atMs = nowMs;
    this.#waited = waited;
    return this.#grantedMs;
  };
}

/** How long the main thread was ready without running; 0 if the kernel does not provide this. */
function waitedMs(pid: number): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, "latin1").split(" ")[1]) / 1e6;
  } catch {
    return 0;
  }
}
