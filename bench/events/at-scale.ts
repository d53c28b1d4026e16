/**
 * The bench's measurements at the size of large deployments, with millions of znodes or of watches.
 * Each export is an event: a scenario that starts its own servers and returns named figures.
 */
import { execa } from "execa";
import type { Ensemble, EnsembleOptions } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { until } from "../../harness/processes/until.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { CURVES, type Curve, pointName, SIZES } from "../growth-curves.ts";
import { cpuSeconds, residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import type { Figure } from "../results.ts";
import { START_TIMEOUT_MS } from "../systems/system.ts";
import {
  type Event,
  type EventContext,
  figure,
  result,
  runBurst,
  smallWork,
  unprobed,
  warmUp,
  withEnsemble,
} from "./event.ts";

const NODES = 3_000_000;

/** Requests per second, a tenth of them writes. */
const RATE = 10_000;

/** A new server is up to 50 times slower at the p99 until V8 has compiled it. */
const WARM_UP_MS = 12_000;

/** Warms these servers up, and returns the load under which their latency is measured. */
async function warmLoad(ensemble: Ensemble, nodes: number, on = ensemble.servers) {
  const clients = { sessions: 60, outstanding: 1, work: smallWork(90, nodes), on };

  // At a fixed rate, cold servers would fall behind, and the measurement would show that backlog.
  await runBurst(ensemble, { ...clients, windowMs: WARM_UP_MS });
  return { ...clients, ratePerSecond: RATE, warmUpMs: 2000 };
}

/** Runs `body` on servers that have this many znodes of 100 bytes. */
export async function withTree<T>(
  context: EventContext,
  nodes: number,
  options: EnsembleOptions,
  body: (ensemble: Ensemble) => Promise<T>,
): Promise<T> {
  const seed = await context.seed(nodes);

  // Without a sync, the disk would write the seed snapshot, or free the gigabytes of the last
  // ensemble, while the servers' logs wait for it.
  await execa("sync");

  return withEnsemble(context, { ...options, seed: (dataDir) => seed.into(dataDir) }, body);
}

/**
 * How long a follower needs to rejoin an ensemble with a big tree, and how much that delays the
 * clients of the other two servers.
 */
export const followerJoins: Event = (context) =>
  withTree(context, NODES, { servers: 3, settings: ["initLimit=100"] }, async (ensemble) => {
    const follower = (await ensemble.followers())[0]!;
    const others = ensemble.servers.filter((server) => server !== follower);

    const figures: Figure[] = [];
    const measureStart = async (name: string): Promise<void> => {
      const startedMs = performance.now();
      follower.start();
      await follower.serves(START_TIMEOUT_MS);
      figures.push(figure(name, performance.now() - startedMs, "ms"));
    };

    await follower.kill();
    await measureStart("restart without load");

    const load = await warmLoad(ensemble, NODES, others);
    const calm = await runBurst(ensemble, { ...load, windowMs: 4000 });

    await follower.kill();
    await runBurst(ensemble, { ...load, windowMs: 0, during: () => measureStart("restart") });

    // Without its files, the follower needs the whole tree from the leader.
    await follower.kill();
    follower.wipe();
    const joining = await runBurst(ensemble, {
      ...load,
      windowMs: 0,
      during: () => measureStart("start with an empty disk"),
    });

    return result(context, [
      ...figures,
      figure("others' p99 before", calm.latency.percentiles.p99, "µs"),
      figure("others' p99 while it joins", joining.latency.percentiles.p99, "µs"),
    ]);
  });

/**
 * How start time, latency and memory grow with the size of the tree, on one server for each size.
 */
export const growth: Event = async (context) => {
  const figures: Figure[] = [];
  for (const nodes of SIZES) {
    await withTree(unprobed(context), nodes, { servers: 1, start: false }, async (ensemble) => {
      const add = (curve: Curve, value: number) =>
        figures.push(figure(pointName(curve, nodes), value, CURVES[curve]));
      add("start from a snapshot", await restartMs(ensemble.server(1)));

      const load = { ...(await warmLoad(ensemble, nodes)), windowMs: 6000 };
      add("p99", (await runBurst(ensemble, load)).latency.percentiles.p99);
      add("resident memory", residentBytes(ensemble.server(1).pid));

      // Every fifth znode is written, so that the restart has a log to replay.
      await runLoad({
        kind: "prepare",
        ports: ensemble.ports,
        work: smallWork(0, nodes / 5),
        only: "values",
      });
      add("restart after writes", await restartMs(ensemble.server(1)));
    });
  }
  return result(context, figures);
};

/** Time in ms from the start of the process, after a kill -9, to the first established session. */
export async function restartMs(server: ServerProcess): Promise<number> {
  await server.kill();

  const startedMs = performance.now();
  server.start();

  const options = { port: server.clientPort, timeoutMs: 2000 };
  // `pid` throws if the server has ended, so that a failed start does not wait for the timeout.
  const open = () => server.pid > 0 && TcpClient.open(options).catch(() => null);
  const session = await until("a session", open, { timeoutMs: START_TIMEOUT_MS, everyMs: 2 });
  void session.close();
  return performance.now() - startedMs;
}

/** Memory and CPU time per watch: with many sessions on the same paths, and with one on many. */
export const manyWatches: Event = async (context) =>
  result(context, [
    ...(await measureHeldWatches(context, "100 sessions × 50,000 paths", {
      sessions: 100,
      paths: 50_000,
      pathLength: 30,
    })),
    ...(await measureHeldWatches(context, "1 session × 1 million paths", {
      sessions: 1,
      paths: 1_000_000,
      pathLength: 100,
    })),
  ]);

function measureHeldWatches(
  context: EventContext,
  name: string,
  shape: { sessions: number; paths: number; pathLength: number },
) {
  return withEnsemble(context, { servers: 1 }, async (ensemble): Promise<Figure[]> => {
    await warmUp(ensemble, smallWork(100), 2500);

    const { pid } = ensemble.server(1);
    const bytesBefore = residentBytes(pid);
    const cpuBefore = cpuSeconds(pid);

    const watches = shape.sessions * shape.paths;
    const figures: Figure[] = [];
    const onAllSet = () => {
      figures.push(
        figure(
          `${name}: resident memory per watch`,
          (residentBytes(pid) - bytesBefore) / watches,
          "bytes",
        ),
        figure(`${name}: CPU per watch`, ((cpuSeconds(pid) - cpuBefore) / watches) * 1e6, "µs"),
      );
    };

    await runLoad({ kind: "held-watches", ports: ensemble.ports, ...shape }, { closes: onAllSet });

    return figures;
  });
}
