/**
 * The bench's scenario `observers`: three voters with 0, 2 and 4 observers. It measures the CPU
 * time of the leader and of an observer during writes, and what readers and idle sessions cost at
 * an observer.
 */
import type { Ensemble } from "../../harness/processes/ensemble.ts";
import type { ServerProcess } from "../../harness/processes/server-process.ts";
import { sleep } from "../../harness/processes/until.ts";
import { cpuSeconds } from "../load/process-usage.ts";
import { runLoad } from "../load/run-load.ts";
import type { Figure } from "../results.ts";
import {
  type Event,
  figure,
  fileLimit,
  result,
  runBurst,
  smallWork,
  warmUp,
  withEnsemble,
} from "./event.ts";

const VOTERS = 3;

/**
 * At the lower rate each write is sent alone. At the higher one, busy servers send many at once,
 * which hides the cost.
 */
const WRITES_PER_SECOND = [500, 5000];

const IDLE_SESSIONS = 10_000;

/** Each idle session pings twice in this time. */
const IDLE_MS = 20_000;

export const observers: Event = async (context) => {
  const figures: Figure[] = [];
  for (const count of [0, 2, 4]) {
    const ids = Array.from({ length: count }, (_, index) => VOTERS + 1 + index);
    await withEnsemble(context, { servers: VOTERS + count, observers: ids }, async (ensemble) => {
      const leader = await ensemble.leader();
      await warmUp(ensemble, smallWork(50), 4000);

      const followers = (await ensemble.followers()).filter(({ id }) => id <= VOTERS);
      const sampled = [leader, ...ids.slice(0, 1).map((id) => ensemble.server(id))];

      // The writers use the followers, so that the leader's CPU time includes no clients.
      for (const ratePerSecond of WRITES_PER_SECOND) {
        const load = {
          work: smallWork(0),
          sessions: 60,
          outstanding: 1,
          ratePerSecond,
          on: followers,
        };

        const usage = new CpuUsage(sampled);
        await runBurst(ensemble, {
          ...load,
          warmUpMs: 2000,
          windowMs: 0,
          during: () => usage.measureFor(8000),
        });
        figures.push(...usage.figures(`${count} observers, ${ratePerSecond} writes/s`));
      }

      if (count === 2) figures.push(...(await measureClients(ensemble, leader, sampled[1]!)));
    });
  }
  return result(context, figures);
};

/** Measures clients of an observer: first readers, then idle sessions. */
async function measureClients(
  ensemble: Ensemble,
  leader: ServerProcess,
  observer: ServerProcess,
): Promise<Figure[]> {
  const reads = await runBurst(ensemble, {
    work: smallWork(100),
    sessions: 500,
    outstanding: 1,
    on: [observer],
    warmUpMs: 1000,
    windowMs: 4000,
  });

  const count = Math.min(IDLE_SESSIONS, fileLimit() - 200);
  const idle = new CpuUsage([leader, observer]);
  await runLoad(
    { kind: "sessions", ports: [observer.clientPort], count, atOnce: 100, holdMs: 0 },
    { opens: () => idle.measureFor(IDLE_MS) },
  );

  return [
    figure(
      "reads at an observer, 500 × 1: CPU per read",
      (reads.serverCpu[0]! / reads.operations) * 1e6,
      "µs",
    ),
    ...idle.figures(`${count} idle sessions at an observer`),
  ];
}

/** The CPU time of the leader, and of an observer if there is one, in ms per second. */
class CpuUsage {
  readonly #servers: readonly ServerProcess[];
  #msPerSecond: number[] = [];

  constructor(servers: readonly ServerProcess[]) {
    this.#servers = servers;
  }

  async measureFor(ms: number): Promise<void> {
    const before = this.#servers.map(({ pid }) => cpuSeconds(pid));
    await sleep(ms);
    this.#msPerSecond = this.#servers.map(
      ({ pid }, at) => ((cpuSeconds(pid) - before[at]!) * 1e6) / ms,
    );
  }

  figures(name: string): Figure[] {
    return this.#msPerSecond.map((usage, at) =>
      figure(`${name}: ${at === 0 ? "leader" : "observer"}'s CPU per second`, usage, "ms"),
    );
  }
}
