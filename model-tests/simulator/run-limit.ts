/**
 * Notices that a run in a worker thread does not end. Real time cannot tell, because the machine
 * may be busy or suspended. So only the time counts in which the run computes, or waits for an
 * event that never comes.
 */
import { once } from "node:events";
import type { Worker } from "node:worker_threads";

/** A suspended process misses its checks, so a suspension of any length counts as one at most. */
const CHECKS_PER_LIMIT = 60;

/**
 * Waits for the worker's next message.
 * @throws Error if the worker crashes, or uses up the limit
 */
export async function answerOf(worker: Worker, limitMs: number): Promise<unknown> {
  const intervalMs = limitMs / CHECKS_PER_LIMIT;
  const cpuAtStart = cpuMsOf(worker);
  const giveUp = new AbortController();
  let loop = worker.performance.eventLoopUtilization();
  let idleMs = 0;

  const timer = setInterval(async () => {
    const earlier = loop;
    loop = worker.performance.eventLoopUtilization();
    idleMs += Math.min(loop.idle - earlier.idle, intervalMs);

    if ((await cpuMsOf(worker)) - (await cpuAtStart) > limitMs) {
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

/** Zero for a worker that has not started yet, or has ended. */
function cpuMsOf(worker: Worker): Promise<number> {
  return worker.cpuUsage().then(
    ({ user, system }) => (user + system) / 1000,
    () => 0,
  );
}
