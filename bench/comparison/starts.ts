/**
 * Compares two revisions by the CPU time that a server needs to start, and by its memory just
 * afterwards. Single servers are started in pairs, one of each revision at the same time.
 */

import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import { type System, startSystem, stopSystem } from "../systems/system.ts";
import type { Measured, PassOptions, Sides } from "./in-turns.ts";
import { estimateOfWindows, judge } from "./statistics.ts";

const MAX_PAIRS = 60;

interface Start {
  readonly cpuMs: number;
  readonly bytes: number;
}

const FIGURES = [
  { name: "start of a server", unit: "ms", costOf: ({ cpuMs }: Start) => cpuMs },
  { name: "memory of a server", unit: "bytes", costOf: ({ bytes }: Start) => bytes },
] as const;

export const START_FIGURES = FIGURES.map(({ name, unit }) => ({ name, unit }));

/** Starts pairs of servers until both figures are decided or the time is over. */
export async function measureStarts(
  { now, before }: Sides,
  options: PassOptions,
): Promise<Measured[]> {
  const { hasTimeLeft, dataDir } = options;
  const pairs: (readonly [now: Start, before: Start])[] = [];
  const measured = (): Measured[] =>
    FIGURES.map(({ name, unit, costOf }) => {
      const values = pairs.map(([ours, theirs]) => [costOf(ours), costOf(theirs)] as const);
      const estimate = estimateOfWindows(values.map(([ours, theirs]) => Math.log(ours / theirs)));
      return {
        name,
        unit,
        before: median(values.map(([, theirs]) => theirs)),
        ...estimate,
      };
    });

  // The first pair is not counted, because it fills the caches.
  await Promise.all([startOnce(now, dataDir), startOnce(before, dataDir)]);

  const isUndecided = () => measured().some((figure) => judge(figure) === "undecided");
  while (pairs.length < MAX_PAIRS && hasTimeLeft(measured()) && isUndecided()) {
    // The order alternates, so that neither revision is always launched first.
    const order = pairs.length % 2 === 0 ? [now, before] : [before, now];
    const starts = await Promise.all(order.map((system) => startOnce(system, dataDir)));
    if (order[0] === before) starts.reverse();
    pairs.push([starts[0]!, starts[1]!]);
  }
  return measured();
}

async function startOnce(system: System, dataDir: string | null): Promise<Start> {
  const ensemble = await startSystem(system, { servers: 1, parentDir: dataDir });
  try {
    const server = ensemble.servers[0]!;
    return { cpuMs: cpuSeconds(server.pid) * 1000, bytes: residentBytes(server.pid) };
  } finally {
    await stopSystem(ensemble);
  }
}
