/**
 * Throughput and latency of a read-heavy load. They are recorded with each baseline, to show the
 * way over the commits.
 */
import { median } from "../measurement.ts";
import { Progress } from "../report/progress.ts";
import { loadsOf } from "../report/table.ts";
import { type Speed, thisMachine } from "../results.ts";
import { estimate, runAll } from "../run.ts";
import { chosen } from "../scenarios.ts";
import type { System } from "../systems/system.ts";

const SATURATED = "3-60x50-r90";
const PACED = "3-open-r90";

export const SPEED_LOAD =
  "3 servers, 90 % reads, 1 KB values. Throughput: 60 sessions with 50 outstanding each. " +
  "Latency: 20,000 requests a second, counted from when each was due.";

/** Takes about 15 s. A figure that could not be measured is NaN. */
export async function speedOf(
  system: System,
  revision: string,
  dataDir: string | null,
): Promise<Speed> {
  const scenarios = chosen("wide", [SATURATED, PACED]);
  const options = { rounds: 2, seconds: 1.5, dataDir, tls: false };
  const progress = new Progress(estimate(scenarios, 1, options));
  // With a second system, the fixed rate would depend on its throughput.
  const measured = await runAll(scenarios, [system], options, progress);
  progress.end();
  const paced = loadsOf(measured, PACED, system.name);
  return {
    revision,
    machine: thisMachine(),
    operationsPerSecond: Math.round(
      median(loadsOf(measured, SATURATED, system.name).map((it) => it.operationsPerSecond)),
    ),
    p50Micros: Math.round(median(paced.map(({ latency }) => latency.p50))),
    p99Micros: Math.round(median(paced.map(({ latency }) => latency.p99))),
  };
}
