/** Millions of znodes and of watches, with default settings. */
import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import type { Figure } from "../results.ts";
import {
  burst,
  type Event,
  type EventContext,
  figure,
  result,
  smallWork,
  snapshotsIn,
  warm,
  withEnsemble,
} from "./event.ts";

const NODES = 3_000_000;
const RATE = 20_000;
const WINDOW_MS = 40_000;
/** With a tenth of the requests as writes, a snapshot is due every 5 to 10 seconds. */
const FREQUENT_SNAPSHOTS = "snapCount=20000";

export const bigTree: Event = async (given) => {
  const context = { ...given, system: given.system.withLargeHeap ?? given.system };
  return result(context, [
    ...(await openLoop(context, "1,000 znodes", 1000, [])),
    ...(await openLoop(context, "3 million znodes", NODES, [])),
    ...(await openLoop(context, `3 million, ${FREQUENT_SNAPSHOTS}`, NODES, [FREQUENT_SNAPSHOTS])),
  ]);
};

async function openLoop(context: EventContext, name: string, nodes: number, settings: string[]): Promise<Figure[]> {
  const seed = await context.seed(nodes);
  return withEnsemble(context, { servers: 3, settings, seed: (dataDir) => seed.into(dataDir) }, async (ensemble) => {
    const work = smallWork(90, nodes);
    const snapshots = () => ensemble.servers.flatMap(({ dataDir }) => snapshotsIn(dataDir)).length;
    const shape = { work, sessions: 60, outstanding: 1 };
    await burst(ensemble, { ...shape, windowMs: 5000 });
    const before = snapshots();
    const outcome = await burst(ensemble, { ...shape, warmUpMs: 2000, windowMs: WINDOW_MS, ratePerSecond: RATE });
    const cpu = outcome.serverCpu.reduce((sum, seconds) => sum + seconds, 0);
    return [
      figure(`${name}: p99 of ${RATE} requests/s`, outcome.latency.percentiles.p99, "µs"),
      figure(`${name}: CPU per request`, (cpu / outcome.operations) * 1e6, "µs"),
      figure(`${name}: snapshots completed`, snapshots() - before, ""),
    ];
  });
}

export const manyWatches: Event = async (context) =>
  result(context, [
    ...(await held(context, "100 sessions × 50,000 paths", { sessions: 100, paths: 50_000, pathLength: 30 })),
    ...(await held(context, "1 session × 1 million paths", { sessions: 1, paths: 1_000_000, pathLength: 100 })),
  ]);

function held(context: EventContext, name: string, shape: { sessions: number; paths: number; pathLength: number }) {
  return withEnsemble(context, { servers: 1 }, async (ensemble): Promise<Figure[]> => {
    await warm(ensemble, smallWork(100), 2500);
    const { pid } = ensemble.server(1);
    const [bytesBefore, cpuBefore] = [residentBytes(pid), cpuSeconds(pid)];
    const watches = shape.sessions * shape.paths;
    const figures: Figure[] = [];
    const closes = () =>
      void figures.push(
        figure(`${name}: resident memory per watch`, (residentBytes(pid) - bytesBefore) / watches, "bytes"),
        figure(`${name}: CPU per watch`, ((cpuSeconds(pid) - cpuBefore) / watches) * 1e6, "µs"),
      );
    await runLoad({ kind: "held-watches", ports: ensemble.ports, ...shape }, { closes });
    return figures;
  });
}
