/**
 * The thread that tells the `Pacer` when a request is due. Node's timers fire in whole
 * milliseconds, which would send requests in bursts. A thread can sleep for any time, and does not
 * take a core from the servers as a busy loop would.
 */
import { type MessagePort, parentPort } from "node:worker_threads";
import { Random } from "../../src/testing/random.ts";

/** Starts a Poisson process: the arrivals are independent, and their mean rate is `perSecond`. */
export interface Schedule {
  readonly perSecond: number;
  readonly seed: number;

  /** Gets an array of the arrivals that have become due, as ms of `process.hrtime`. */
  readonly port: MessagePort;

  /** The schedule ends when this shared cell is no longer 0. */
  readonly stopped: Int32Array;
}

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

parentPort?.on("message", ({ perSecond, seed, port, stopped }: Schedule) => {
  const random = new Random(seed);
  const gapMs = (): number => (-Math.log(1 - random.next()) * 1000) / perSecond;

  let nextMs = nowMs() + gapMs();
  while (Atomics.wait(stopped, 0, 0, Math.max(0, nextMs - nowMs())) === "timed-out") {
    const due: number[] = [];
    for (const wokenMs = nowMs(); nextMs <= wokenMs; nextMs += gapMs()) due.push(nextMs);
    if (due.length > 0) port.postMessage(due);
  }
});
