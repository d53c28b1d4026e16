/**
 * Measures peak throughput and latency of one revision, alone on the machine. They are recorded
 * with each baseline, so that the page of a comparison can plot them over the commits.
 */
import { median } from "../measurement.ts";
import { Progress } from "../report/progress.ts";
import { loadsOf } from "../report/table.ts";
import { type Speed, thisMachine } from "../results.ts";
import { estimateSeconds, runAll } from "../run.ts";
import { selectScenarios } from "../scenarios.ts";
import type { System } from "../systems/system.ts";

/** The scenario for the throughput: 3 servers, 60 sessions × 50 outstanding, 90 % reads. */
const SATURATED = "3-60x50-r90";

/** The scenario for the latency: the same requests at a fixed rate. */
const PACED = "3-open-r90";

/** Describes both loads for the page. */
export const SPEED_LOAD =
  "3 servers, 90 % reads, 1 KB values. Throughput: 60 sessions with 50 outstanding " +
  "requests each. Latency: 20,000 requests a second, measured from the time at which " +
  "each request was scheduled.";

/** Takes about 15 s. A figure that could not be measured is NaN. */
export async function speedOf(
  system: System,
  revision: string,
  dataDir: string | null,
): Promise<Speed> {
  const scenarios = selectScenarios("wide", [SATURATED, PACED]);
  const options = { rounds: 2, seconds: 1.5, dataDir, tls: false };
  const progress = new Progress(estimateSeconds(scenarios, 1, options));

  // Each revision is measured alone. With a second system, the fixed rate would depend on that
  // system's throughput.
  const measured = await runAll(scenarios, [system], options, progress);
  progress.end();

  const saturated = loadsOf(measured, SATURATED, system.name);
  const paced = loadsOf(measured, PACED, system.name);
  return {
    revision,
    machine: thisMachine(),
    operationsPerSecond: Math.round(median(saturated.map((run) => run.operationsPerSecond))),
    p50Micros: Math.round(median(paced.map(({ latency }) => latency.p50))),
    p99Micros: Math.round(median(paced.map(({ latency }) => latency.p99))),
  };
}
