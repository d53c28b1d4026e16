/**
 * Cost of a start, and memory of a newly started server: single servers of both revisions, started
 * at the same time.
 */

import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import { type System, startSystem, stopSystem } from "../systems/system.ts";
import type { LookOptions, Measured, Sides } from "./in-turns.ts";
import { estimateOf } from "./statistics.ts";

const MAX_PAIRS = 60;

interface Start {
  readonly cpuMs: number;
  readonly bytes: number;
}

const FIGURES = [
  { name: "start of a server", unit: "ms", of: ({ cpuMs }: Start) => cpuMs },
  { name: "memory of a server", unit: "bytes", of: ({ bytes }: Start) => bytes },
] as const;

export async function lookAtStarts(
  { now, before }: Sides,
  options: LookOptions,
): Promise<Measured[]> {
  const { goesOn, dataDir, isDecided, doing } = options;
  const pairs: (readonly [now: Start, before: Start])[] = [];
  const measured = (): Measured[] =>
    FIGURES.map(({ name, unit, of }) => {
      const values = pairs.map(([ours, theirs]) => [of(ours), of(theirs)] as const);
      const estimate = estimateOf(values.map(([ours, theirs]) => [Math.log(ours / theirs)]));
      return {
        name,
        unit,
        now: median(values.map(([ours]) => ours)),
        before: median(values.map(([, theirs]) => theirs)),
        ...estimate,
      };
    });
  doing("starting single servers");
  // The first two starts fill the caches.
  await Promise.all([startOnce(now, dataDir), startOnce(before, dataDir)]);
  while (pairs.length < MAX_PAIRS && goesOn(measured()) && !measured().every(isDecided)) {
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
