/**
 * The bench's scenarios about one server and the size of its tree: the start of an empty server and
 * of one with a million znodes, a snapshot while serving, and reads of a large and a small tree. A
 * seed is a prepared snapshot from which a server starts.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep, until } from "../../harness/processes/until.ts";
import { TcpClient } from "../../harness/wire/tcp-client.ts";
import { residentBytes } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import { median } from "../measurement.ts";
import { stallsOf } from "../probe/probe-client.ts";
import type { EventMeasurement } from "../results.ts";
import { START_TIMEOUT_MS } from "../systems/system.ts";
import {
  type Event,
  type EventContext,
  figure,
  result,
  runBurst,
  smallWork,
  snapshotsIn,
  unprobed,
  warmUp,
  withEnsemble,
} from "./event.ts";

const STARTS = 5;

/** A start with a million znodes takes seconds. */
const LARGE_STARTS = 2;

/** The pause before memory is measured. */
const SETTLE_MS = 1000;

/**
 * Each server first serves for this long, since a server that has never served is not
 * representative.
 */
const LOADED_MS = 4000;

/** Fewer txns than either server needs to take another snapshot. */
const LOGGED_AFTER_SNAPSHOT = 40_000;

const SNAPSHOT_RATE = 8000;
const SNAPSHOT_WINDOW_MS = 12_000;
const SNAPSHOT_TIMEOUT_MS = 20_000;

const READ_WINDOW_MS = 1500;
const READ_ROUNDS = 3;

/** Time in ms from the start of the process, after a kill -9, to the first established session. */
export async function restartMs(ensemble: Ensemble): Promise<number> {
  const server = ensemble.server(1);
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

/** The start time of an empty server, and its memory before and after a load. */
export const start: Event = (context) =>
  withEnsemble(unprobed(context), { servers: 1 }, async (ensemble) => {
    const times: number[] = [];
    for (let i = 0; i < STARTS; i++) times.push(await restartMs(ensemble));
    await sleep(SETTLE_MS);
    const bytesAfterStart = memoryOf(ensemble);

    await warmUp(ensemble, smallWork(50), LOADED_MS);
    await sleep(SETTLE_MS);

    return result(context, [
      figure("start to first answer, empty", median(times), "ms"),
      figure("resident memory, just started", bytesAfterStart, "bytes"),
      figure("resident memory, empty, after a load", memoryOf(ensemble), "bytes"),
    ]);
  });

/** The start time and memory of a server that loads a large snapshot and replays a log. */
export const recovery: Event = async (context) => {
  const seed = await context.seed();
  return withEnsemble(
    unprobed(context),
    { servers: 1, seed: (dataDir) => seed.into(dataDir) },
    async (ensemble) => {
      const work = smallWork(0, LOGGED_AFTER_SNAPSHOT);
      await runLoad({ kind: "prepare", ports: ensemble.ports, work, only: "values" });

      const times: number[] = [];
      for (let i = 0; i < LARGE_STARTS; i++) times.push(await restartMs(ensemble));
      await sleep(SETTLE_MS);

      return result(context, [
        figure("start to first answer, 1 million znodes", median(times), "ms"),
        figure("resident memory, 1 million znodes", memoryOf(ensemble), "bytes"),
      ]);
    },
  );
};

/** How much the snapshots of a large tree stall the event loop and delay reads. */
export const snapshot: Event = async (context) => {
  const seed = await context.seed();
  const settings = ["snapCount=20000"];
  return withEnsemble(
    context,
    { servers: 1, settings, seed: (dataDir) => seed.into(dataDir) },
    (ensemble) => snapshotWhileServing(context, ensemble, seed.nodes),
  );
};

async function snapshotWhileServing(
  context: EventContext,
  ensemble: Ensemble,
  nodes: number,
): Promise<EventMeasurement> {
  const server = ensemble.server(1);

  // Only reads, so that no snapshot is taken before the measurement begins.
  await runBurst(ensemble, {
    work: smallWork(100, nodes),
    sessions: 30,
    outstanding: 10,
    windowMs: 3000,
  });

  const snapshotsBefore = snapshotsIn(server.dataDir).length;
  const windowMs = SNAPSHOT_WINDOW_MS;
  const work = smallWork(50, nodes);
  const outcome = await runBurst(ensemble, {
    work,
    sessions: 50,
    outstanding: 1,
    windowMs,
    ratePerSecond: SNAPSHOT_RATE,
  });
  const stalls = await stallsOf(ensemble);
  const taken = await countNewSnapshots(server, snapshotsBefore);

  const reads = outcome.reads.percentiles;
  return result(context, [
    figure("snapshots taken", taken, ""),
    ...(stalls === null
      ? []
      : [
          figure("event-loop stall, p99.9", stalls.p999Ms, "ms"),
          figure("event-loop stall, longest", stalls.longestMs, "ms"),
        ]),
    figure(`reads, p99 (of ${SNAPSHOT_RATE} requests/s)`, reads.p99, "µs"),
    figure("reads, p99.9", reads.p999, "µs"),
    figure("reads, slowest", reads.max, "µs"),
  ]);
}

/** Waits for the first new snapshot, which on a busy machine may end after the measurement. */
async function countNewSnapshots({ dataDir }: ServerProcess, before: number): Promise<number> {
  const hasNew = () => snapshotsIn(dataDir).length > before;
  await until("a snapshot", hasNew, { timeoutMs: SNAPSHOT_TIMEOUT_MS, everyMs: 200 }).catch(
    () => {},
  );
  return snapshotsIn(dataDir).length - before;
}

/** The throughput of reads on a million znodes and on a thousand, measured in turns. */
export const largeTree: Event = async (context) => {
  const seed = await context.seed();
  return withEnsemble(context, { servers: 1, seed: (dataDir) => seed.into(dataDir) }, (large) =>
    withEnsemble(context, { servers: 1 }, async (small) => {
      await warmUp(small, smallWork(100), 2500);
      await runBurst(large, {
        work: smallWork(100, seed.nodes),
        sessions: 30,
        outstanding: 10,
        windowMs: 2500,
      });

      const rates: [number, number][] = [];
      for (let round = 0; round < READ_ROUNDS; round++) {
        rates.push([await readRate(small, 1000), await readRate(large, seed.nodes)]);
      }

      return result(context, [
        figure("reads of 1,000 znodes", median(rates.map(([few]) => few)), "/s"),
        figure("reads of 1 million znodes", median(rates.map(([, many]) => many)), "/s"),
        figure("many to few", median(rates.map(([few, many]) => many / few)), "×"),
      ]);
    }),
  );
};

async function readRate(ensemble: Ensemble, nodes: number): Promise<number> {
  const shape = { sessions: 50, outstanding: 50, warmUpMs: 300, windowMs: READ_WINDOW_MS };
  const { operations, seconds } = await runBurst(ensemble, {
    work: smallWork(100, nodes),
    ...shape,
  });
  return operations / seconds;
}

function memoryOf(ensemble: Ensemble): number {
  return residentBytes(ensemble.server(1).pid);
}
