/**
 * A clock that stops while one of a run's processes is ready to run but waits for a processor. Time
 * limits for a healthy ensemble use it, so that a busy machine is not mistaken for a hanging
 * server. Without Linux's /proc/<pid>/schedstat, it is an ordinary clock.
 */
import { readFileSync } from "node:fs";
import { MAX_STEP_MS } from "./patient-clock.ts";

export class CpuAdjustedClock {
  readonly #pids: () => readonly number[];

  /** At the last reading: how long each process had waited in total, and the real time. */
  #waitedMs = new Map<number, number>();
  #readAtMs = performance.now();

  /** The time that this clock shows. */
  #elapsedMs = 0;

  /** `pids`: returns the processes that are currently running. */
  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
  }

  /**
   * Call this about once a second. It subtracts the longest wait of any process since the last
   * call, because the kernel does not say how the waits of several processes overlap.
   */
  readonly nowMs = (): number => {
    const realMs = performance.now();
    const totalsMs = new Map(this.#pids().map((pid) => [pid, waitedMs(pid)]));
    const newWaitsMs = [...totalsMs].map(([pid, ms]) => ms - (this.#waitedMs.get(pid) ?? ms));
    const ranMs = realMs - this.#readAtMs - Math.max(0, ...newWaitsMs);
    this.#elapsedMs += Math.min(Math.max(0, ranMs), MAX_STEP_MS);

    this.#readAtMs = realMs;
    this.#waitedMs = totalsMs;
    return this.#elapsedMs;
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
