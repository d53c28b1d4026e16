/** Millions of znodes and of watches, with default settings. */
import { execa } from "execa";
import type { Ensemble, EnsembleOptions } from "../../linearizability/cluster/ensemble.ts";
import { CURVES, type Curve, pointName, SIZES } from "../growth-curves.ts";
import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import type { Figure } from "../results.ts";
import { START_TIMEOUT_MS } from "../systems/system.ts";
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
import { restartMs } from "./starting.ts";

const NODES = 3_000_000;
/** Requests per second, a tenth of them writes. */
const RATE = 50_000;
const WINDOW_MS = 40_000;
/** Apache's default. A snapshot is then due every 10 to 20 seconds. */
const FREQUENT_SNAPSHOTS = "snapCount=100000";
const SESSIONS = { sessions: 60, outstanding: 1 };

export const bigTree: Event = async (context) =>
  result(context, [
    ...(await openLoop(context, "1,000 znodes", 1000, [])),
    ...(await openLoop(context, "3 million znodes", NODES, [])),
    ...(await openLoop(context, `3 million, ${FREQUENT_SNAPSHOTS}`, NODES, [FREQUENT_SNAPSHOTS])),
  ]);

/** Runs `body` on servers that have this many znodes of 100 bytes. */
async function withTree<T>(
  context: EventContext,
  nodes: number,
  options: EnsembleOptions,
  body: (ensemble: Ensemble) => Promise<T>,
): Promise<T> {
  const seed = await context.seed(nodes);
  // The disk would otherwise write the seed, or free the gigabytes of the last ensemble, while the
  // logs wait for it.
  await execa("sync");
  const system = context.system.withLargeHeap ?? context.system;
  return withEnsemble(
    { ...context, system },
    { ...options, seed: (dataDir) => seed.into(dataDir) },
    body,
  );
}

function openLoop(
  context: EventContext,
  name: string,
  nodes: number,
  settings: string[],
): Promise<Figure[]> {
  return withTree(context, nodes, { servers: 3, settings }, async (ensemble) => {
    const snapshots = () => ensemble.servers.flatMap(({ dataDir }) => snapshotsIn(dataDir)).length;
    const before = snapshots();
    const shape = { ...SESSIONS, work: smallWork(90, nodes), ratePerSecond: RATE };
    await burst(ensemble, { ...shape, windowMs: 4000, ratePerSecond: RATE / 5 });
    const outcome = await burst(ensemble, { ...shape, warmUpMs: 4000, windowMs: WINDOW_MS });
    const cpu = outcome.serverCpu.reduce((sum, seconds) => sum + seconds, 0);
    return [
      figure(`${name}: p99`, outcome.latency.percentiles.p99, "µs"),
      figure(`${name}: answers, of ${RATE} requests/s`, outcome.operations / outcome.seconds, "/s"),
      figure(`${name}: CPU per request`, (cpu / outcome.operations) * 1e6, "µs"),
      figure(`${name}: snapshots completed`, snapshots() - before, ""),
    ];
  });
}

/**
 * The other two servers have the same load each as in `bigTree`. Apache needs more than the usual
 * initLimit.
 */
export const followerJoins: Event = (context) =>
  withTree(context, NODES, { servers: 3, settings: ["initLimit=100"] }, async (ensemble) => {
    const follower = (await ensemble.followers())[0]!;
    const on = ensemble.servers.filter((server) => server !== follower);
    const load = {
      ...SESSIONS,
      work: smallWork(90, NODES),
      ratePerSecond: Math.round((RATE * 2) / 3),
      on,
      warmUpMs: 4000,
    };
    const figures: Figure[] = [];
    const comesBack = async (name: string): Promise<void> => {
      const startedMs = performance.now();
      follower.start();
      await follower.serves(START_TIMEOUT_MS);
      figures.push(figure(name, performance.now() - startedMs, "ms"));
    };
    await follower.kill();
    await comesBack("restart without load");
    const calm = await burst(ensemble, { ...load, windowMs: 4000 });
    await follower.kill();
    await burst(ensemble, { ...load, windowMs: 0, during: () => comesBack("restart") });
    await follower.kill();
    follower.wipe();
    const joining = await burst(ensemble, {
      ...load,
      windowMs: 0,
      during: () => comesBack("start with an empty disk"),
    });
    return result(context, [
      ...figures,
      figure("others' p99 before", calm.latency.percentiles.p99, "µs"),
      figure("others' p99 while it joins", joining.latency.percentiles.p99, "µs"),
    ]);
  });

/**
 * One server for each size. Before its restart, every fifth znode is written, so that there is a
 * log to replay.
 */
export const growth: Event = async (context) => {
  const figures: Figure[] = [];
  for (const nodes of SIZES) {
    await withTree(context, nodes, { servers: 1, start: false }, async (ensemble) => {
      const add = (curve: Curve, value: number) =>
        figures.push(figure(pointName(curve, nodes), value, CURVES[curve]));
      add("start from a snapshot", await restartMs(ensemble));
      const load = {
        ...SESSIONS,
        work: smallWork(90, nodes),
        ratePerSecond: RATE / 5,
        warmUpMs: 3000,
        windowMs: 6000,
      };
      add("p99", (await burst(ensemble, load)).latency.percentiles.p99);
      add("resident memory", residentBytes(ensemble.server(1).pid));
      await runLoad({
        kind: "prepare",
        ports: ensemble.ports,
        work: smallWork(0, nodes / 5),
        only: "values",
      });
      add("restart after writes", await restartMs(ensemble));
    });
  }
  return result(context, figures);
};

export const manyWatches: Event = async (context) =>
  result(context, [
    ...(await held(context, "100 sessions × 50,000 paths", {
      sessions: 100,
      paths: 50_000,
      pathLength: 30,
    })),
    ...(await held(context, "1 session × 1 million paths", {
      sessions: 1,
      paths: 1_000_000,
      pathLength: 100,
    })),
  ]);

function held(
  context: EventContext,
  name: string,
  shape: { sessions: number; paths: number; pathLength: number },
) {
  return withEnsemble(context, { servers: 1 }, async (ensemble): Promise<Figure[]> => {
    await warm(ensemble, smallWork(100), 2500);
    const { pid } = ensemble.server(1);
    const bytesBefore = residentBytes(pid);
    const cpuBefore = cpuSeconds(pid);
    const watches = shape.sessions * shape.paths;
    const figures: Figure[] = [];
    const closes = () =>
      void figures.push(
        figure(
          `${name}: resident memory per watch`,
          (residentBytes(pid) - bytesBefore) / watches,
          "bytes",
        ),
        figure(`${name}: CPU per watch`, ((cpuSeconds(pid) - cpuBefore) / watches) * 1e6, "µs"),
      );
    await runLoad({ kind: "held-watches", ports: ensemble.ports, ...shape }, { closes });
    return figures;
  });
}
