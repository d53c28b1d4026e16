/**
 * Notices that a run in a worker thread does not end. Real time cannot tell, because the machine
 * may be busy or suspended. So only the time counts in which the run computes, or waits for an
 * event that never comes.
 */
import { once } from "node:events";
import type { Worker } from "node:worker_threads";

/** A suspended process misses its checks, so a suspension of any length counts as one at most. */
const CHECKS_PER_LIMIT = 60;

export interface RunLimit {
  readonly limitMs: number;

  /** The number of workers. Node 20 tells only the CPU time of the whole process. */
  readonly threads: number;
}

/**
 * Waits for the worker's next message.
 * @throws Error if the worker crashes, or uses up the limit
 */
export async function answerOf(worker: Worker, { limitMs, threads }: RunLimit): Promise<unknown> {
  const intervalMs = limitMs / CHECKS_PER_LIMIT;
  const cpuAtStart = process.cpuUsage();
  const giveUp = new AbortController();
  let loop = worker.performance.eventLoopUtilization();
  let idleMs = 0;

  const timer = setInterval(() => {
    const earlier = loop;
    loop = worker.performance.eventLoopUtilization();
    idleMs += Math.min(loop.idle - earlier.idle, intervalMs);

    const { user, system } = process.cpuUsage(cpuAtStart);
    if ((user + system) / 1000 / threads > limitMs) {
      giveUp.abort(new Error(`The run is in a loop: it has used ${limitMs / 1000} CPU seconds.`));
    } else if (idleMs > limitMs) {
      giveUp.abort(new Error(`The run hangs: it has had nothing to do for ${limitMs / 1000} s.`));
    }
  }, intervalMs);

  try {
    const [answer] = await once(worker, "message", { signal: giveUp.signal });
    return answer;
  } catch (error) {
    throw giveUp.signal.reason ?? error;
  } finally {
    clearInterval(timer);
  }
}
