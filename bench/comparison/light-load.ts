/**
 * Compares the CPU time of two revisions with three servers each, under a light load and while
 * idle. That leaves the machine room for both revisions, so they need no turns and are measured
 * during the same intervals.
 */
import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import { sleep } from "../../linearizability/cluster/until.ts";
import { totalCpuSeconds } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import { LIGHT_LOAD, LIGHT_RATE } from "../scenarios.ts";
import { startSystem } from "../systems/system.ts";
import type { Measured, PassOptions, Sides } from "./in-turns.ts";
import { estimateOf } from "./statistics.ts";

const WARM_UP_MS = 8000;
const SAMPLE_MS = 500;
const MIN_SAMPLES = 12;
const MAX_SAMPLES = 30;

/**
 * Two ensembles of the same code differ by about this much for as long as they run, depending on
 * how their timers coincide. More samples do not reduce this error.
 */
const ERROR_OF_A_START = 0.025;

/** Returns two figures: µs per request under the light load, and ms per second while idle. */
export async function measureLightLoad(sides: Sides, options: PassOptions): Promise<Measured[]> {
  options.reportProgress("light load, and none");
  await using now = await startSystem(sides.now, { servers: 3, parentDir: options.dataDir });
  await using before = await startSystem(sides.before, { servers: 3, parentDir: options.dataDir });
  const pair = [now, before];

  const { work, sessions, outstanding, ratePerSecond } = LIGHT_LOAD;
  for (const { ports } of pair) await runLoad({ kind: "prepare", ports, work });
  const load = {
    kind: "load",
    work,
    sessions,
    outstanding,
    ratePerSecond,
    pids: [],
    warmUpMs: 0,
    windowMs: 0,
  } as const;

  // The load has no window of its own. It lasts until the samples are taken.
  const light = sleep(WARM_UP_MS).then(() => sample(pair, 1e6 / LIGHT_RATE, options));
  const during = () => light.then(() => {});
  await Promise.all([light, ...pair.map(({ ports }) => runLoad({ ...load, ports }, { during }))]);

  return [
    { name: "light load, 3 servers", unit: "µs", ...(await light) },
    { name: "idle second, 3 servers", unit: "ms", ...(await sample(pair, 1000, options)) },
  ];
}

/**
 * Samples the CPU usage of both ensembles until their difference is known well enough.
 * @param scale turns CPU seconds per second into the unit of the figure
 */
async function sample(
  pair: readonly Ensemble[],
  scale: number,
  { isDecided, hasTimeLeft }: PassOptions,
) {
  const samples: (readonly [now: number, before: number])[] = [];
  for (;;) {
    const cpuBefore = pair.map(({ pids }) => totalCpuSeconds(pids));
    const fromMs = performance.now();
    await sleep(SAMPLE_MS);
    const seconds = (performance.now() - fromMs) / 1000;
    const cost = (side: number) =>
      ((totalCpuSeconds(pair[side]!.pids) - cpuBefore[side]!) / seconds) * scale;
    samples.push([cost(0), cost(1)]);

    const { change, error } = estimateOf(samples.map(([now, before]) => [Math.log(now / before)]));
    const estimate = { change, error: Math.hypot(error, ERROR_OF_A_START) };
    const mayStop = isDecided(estimate) || !hasTimeLeft([estimate]);
    if (samples.length < (mayStop ? MIN_SAMPLES : MAX_SAMPLES)) continue;

    return {
      ...estimate,
      now: median(samples.map(([now]) => now)),
      before: median(samples.map(([, before]) => before)),
    };
  }
}
