/** Reads that are not pipelined, with and without the prototype in probe/socket-thread.ts. */
import type { Ensemble } from "../../linearizability/cluster/ensemble.ts";
import { sleep } from "../../linearizability/cluster/until.ts";
import { mainThreadMs } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import { CHECKOUT } from "../paths.ts";
import type { Figure } from "../results.ts";
import { zoetrope } from "../systems/system.ts";
import { burst, type Event, figure, result, smallWork, warm, withEnsemble } from "./event.ts";

const ROUNDS = 5;
const WINDOW_MS = 2500;
const work = { ...smallWork(100), valueBytes: 1024 };

export const socketThread: Event = (context) => {
  const on = (socketThread: boolean) => ({ ...context, system: zoetrope(CHECKOUT, { probe: false, socketThread }) });
  return withEnsemble(on(false), { servers: 1 }, (usual) =>
    withEnsemble(on(true), { servers: 1 }, async (threaded) => {
      const all: Figure[] = [];
      for (const ensemble of [usual, threaded]) await warm(ensemble, work, 2000);
      for (let round = 0; round < ROUNDS; round++)
        all.push(...(await reads("one loop", usual)), ...(await reads("with the thread", threaded)));
      const valuesOf = (name: string) => all.filter((other) => other.name === name).map(({ value }) => value);
      const medians = all
        .slice(0, all.length / ROUNDS)
        .map(({ name, unit }) => figure(name, median(valuesOf(name)), unit));
      return result(context, medians);
    }),
  );
};

async function reads(name: string, ensemble: Ensemble): Promise<Figure[]> {
  const { pid } = ensemble.server(1);
  let loopMs = 0;
  const during = async (): Promise<void> => {
    const before = mainThreadMs(pid);
    await sleep(WINDOW_MS);
    loopMs = mainThreadMs(pid) - before;
  };
  const many = await burst(ensemble, { work, sessions: 500, outstanding: 1, warmUpMs: 500, windowMs: 0, during });
  const one = await burst(ensemble, { work, sessions: 1, outstanding: 1, warmUpMs: 200, windowMs: 500 });
  return [
    figure(`${name}, 500 × 1: reads`, many.operations / many.seconds, "/s"),
    figure(`${name}, 500 × 1: the main loop's CPU per read`, (loopMs * 1000) / many.operations, "µs"),
    figure(`${name}, 500 × 1: all CPU per read`, (many.serverCpu[0]! * 1e6) / many.operations, "µs"),
    figure(`${name}, 1 × 1: median wait`, one.latency.percentiles.p50, "µs"),
  ];
}
