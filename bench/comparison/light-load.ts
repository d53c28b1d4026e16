/**
 * What three servers cost with a light load and with none. That leaves the machine room for both
 * revisions, so they are measured during the same moments.
 */
import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import { sleep } from "../../linearizability/cluster/until.ts";
import { totalCpuSeconds } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import { LIGHT_LOAD, LIGHT_RATE } from "../scenarios.ts";
import { startSystem } from "../systems/system.ts";
import type { LookOptions, Measured, Sides } from "./in-turns.ts";
import { estimateOf } from "./statistics.ts";

const WARM_UP_MS = 8000;
const SAMPLE_MS = 500;
const SAMPLES = { fewest: 12, most: 30 };
/**
 * Ensembles of the same code differ by about this much for as long as they live, by how their
 * timers fall.
 */
const ERROR_OF_A_START = 0.025;

export async function lookAtLightLoad(sides: Sides, options: LookOptions): Promise<Measured[]> {
  options.doing("light load, and none");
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
  const light = sleep(WARM_UP_MS).then(() => sample(pair, 1e6 / LIGHT_RATE, options));
  const during = () => light.then(() => {});
  await Promise.all([light, ...pair.map(({ ports }) => runLoad({ ...load, ports }, { during }))]);
  return [
    { name: "light load, 3 servers", unit: "µs", ...(await light) },
    { name: "idle second, 3 servers", unit: "ms", ...(await sample(pair, 1000, options)) },
  ];
}

/** `scale`: turns a share of a core into the figure. */
async function sample(
  pair: readonly Ensemble[],
  scale: number,
  { isDecided, goesOn }: LookOptions,
) {
  const samples: (readonly [now: number, before: number])[] = [];
  for (;;) {
    const from = pair.map(({ pids }) => totalCpuSeconds(pids));
    const fromMs = performance.now();
    await sleep(SAMPLE_MS);
    const seconds = (performance.now() - fromMs) / 1000;
    const cost = (side: number) =>
      ((totalCpuSeconds(pair[side]!.pids) - from[side]!) / seconds) * scale;
    samples.push([cost(0), cost(1)]);
    const { change, error } = estimateOf(samples.map(([now, before]) => [Math.log(now / before)]));
    const estimate = { change, error: Math.hypot(error, ERROR_OF_A_START) };
    if (
      samples.length < (isDecided(estimate) || !goesOn([estimate]) ? SAMPLES.fewest : SAMPLES.most)
    ) {
      continue;
    }
    return {
      ...estimate,
      now: median(samples.map(([now]) => now)),
      before: median(samples.map(([, it]) => it)),
    };
  }
}
