/** The bench's scenario `idle-servers`: the CPU time of servers that have nothing to do. */

import { sleep } from "../../harness/processes/until.ts";
import { cpuSeconds } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import { type Event, figure, result, unprobed, withEnsemble } from "./event.ts";

/** During this time after a start, V8 still collects the garbage of the start. */
const SETTLING_MS = 35_000;

/** Ten ticks, so that each kind of frequent periodic work falls into each window. */
const WINDOW_SECONDS = 20;

/** V8 collects once more a minute or two after a start. The median leaves that window out. */
const WINDOWS = 3;

/** Waits until the processes have settled, and returns their CPU time in ms per second. */
async function idleCpuMs(pids: readonly number[]): Promise<number> {
  await sleep(SETTLING_MS);

  // Each process has its late collection at another time, so each needs a median of its own.
  const medians = await Promise.all(pids.map(medianCpuMs));
  return medians.reduce((sum, ms) => sum + ms, 0);
}

async function medianCpuMs(pid: number): Promise<number> {
  const windows: number[] = [];
  while (windows.length < WINDOWS) {
    const before = cpuSeconds(pid);
    await sleep(WINDOW_SECONDS * 1000);
    windows.push(((cpuSeconds(pid) - before) / WINDOW_SECONDS) * 1000);
  }
  return median(windows);
}

/** Three servers without clients. */
export const idleServers: Event = (context) =>
  withEnsemble(unprobed(context), { servers: 3 }, async ({ pids }) =>
    result(context, [figure("CPU per second", await idleCpuMs(pids), "ms")]),
  );
