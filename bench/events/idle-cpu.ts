/**
 * The bench's scenarios about the CPU time of servers that have nothing to do: without clients,
 * with sessions that only ping, and with a large tree.
 */

import { sleep } from "../../harness/processes/until.ts";
import { cpuSeconds } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import { type Event, figure, result, unprobed, withEnsemble } from "./event.ts";

/** During this time after a start, V8 still collects the garbage of the start. */
const SETTLING_MS = 35_000;

/** Ten ticks, so that each kind of frequent periodic work falls into each window. */
const WINDOW_SECONDS = 20;

/** V8 collects once more a minute or two after a start. The median leaves that window out. */
const WINDOWS = 3;

const SESSIONS = 300;
const HOLD_MS = SETTLING_MS + WINDOWS * WINDOW_SECONDS * 1000;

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

/** Three servers whose clients only send pings. */
export const idleSessions: Event = (context) =>
  withEnsemble(unprobed(context), { servers: 3 }, async ({ ports, pids }) => {
    let cpuMs = Promise.resolve(Number.NaN);
    await runLoad(
      { kind: "sessions", ports, count: SESSIONS, atOnce: 10, holdMs: HOLD_MS },
      {
        opens: () => {
          cpuMs = idleCpuMs(pids);
        },
        // No session may be closed before the last window has ended.
        closes: async () => {
          await cpuMs;
        },
      },
    );
    return result(context, [figure("CPU per second", await cpuMs, "ms")]);
  });

/** A server with a million znodes, beside an empty one. */
export const idleTree: Event = async (context) => {
  const seed = await context.seed();
  const withTree = { servers: 1, seed: (dataDir: string) => seed.into(dataDir) };

  return withEnsemble(unprobed(context), withTree, (large) =>
    withEnsemble(unprobed(context), { servers: 1 }, async (empty) => {
      const [largeMs, emptyMs] = await Promise.all([idleCpuMs(large.pids), idleCpuMs(empty.pids)]);
      return result(context, [
        figure("CPU per second, 1 million znodes", largeMs, "ms"),
        figure("CPU per second, empty", emptyMs, "ms"),
      ]);
    }),
  );
};
