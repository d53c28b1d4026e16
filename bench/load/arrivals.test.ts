import { on } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";
import { deviation, mean, pairs } from "d3-array";
import { expect, onTestFinished, test } from "vitest";
import { inCheckout } from "../../harness/checkout.ts";
import type { Schedule } from "./arrivals.ts";

const PER_SECOND = 20_000;

/** The ms between the first 4,000 arrivals of a schedule. */
async function gapsOf(seed: number): Promise<number[]> {
  const worker = new Worker(inCheckout("bench/load/arrivals.ts"));
  onTestFinished(async () => void (await worker.terminate()));

  const { port1, port2: port } = new MessageChannel();
  const stopped = new Int32Array(new SharedArrayBuffer(4));
  worker.postMessage({ perSecond: PER_SECOND, seed, port, stopped } satisfies Schedule, [port]);

  const arrivals: number[] = [];
  for await (const [due] of on(port1, "message")) {
    // No request may be sent before it is due.
    expect(due.at(-1)).toBeLessThanOrEqual(Number(process.hrtime.bigint()) / 1e6);
    if (arrivals.push(...due) >= 4000) break;
  }
  return pairs(arrivals.slice(0, 4000), (earlier, later) => later - earlier);
}

test("arrivals have the wanted rate, and gaps that vary as in a Poisson process", async () => {
  const gaps = await gapsOf(1);

  expect((mean(gaps)! * PER_SECOND) / 1000).toBeCloseTo(1, 1);
  expect(deviation(gaps)! / mean(gaps)!).toBeCloseTo(1, 1);
});

test("the same seed gives the same arrivals, however late the thread wakes up", async () => {
  const [first, second] = await Promise.all([gapsOf(2), gapsOf(2)]);
  expect(Math.max(...first.map((gap, at) => Math.abs(gap - second[at]!)))).toBeLessThan(0.001);
});
