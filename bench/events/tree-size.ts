/**
 * The bench's scenarios that compare a small tree with a large one, on one server: its memory, and
 * the speed of its reads. A seed is a prepared snapshot from which a server starts.
 */

import type { Ensemble } from "../../harness/processes/ensemble.ts";
import { sleep } from "../../harness/processes/until.ts";
import { residentBytes } from "../load/process-usage.ts";
import { median } from "../measurement.ts";
import type { Figure } from "../results.ts";
import { ONE_AT_A_TIME } from "../scenarios.ts";
import {
  type Event,
  figure,
  result,
  runBurst,
  smallWork,
  unprobed,
  warmUp,
  withEnsemble,
} from "./event.ts";

/** The pause before memory is measured. */
const SETTLE_MS = 1000;

/**
 * Each server first serves for this long, since a server that has never served is not
 * representative.
 */
const LOADED_MS = 8000;

const READ_WINDOW_MS = 1500;
const READ_ROUNDS = 3;

/** The resident memory of a server with a small and with a large tree, before and after a load. */
export const memory: Event = async (context) => {
  const figures: Figure[] = [];
  for (const nodes of [1000, 1_000_000]) {
    const seed = await context.seed(nodes);
    const options = { servers: 1, seed: (dataDir: string) => seed.into(dataDir) };

    // A JVM fills whatever heap it gets, so only a heap that fits shows how much it needs.
    const system = context.system.withHeapFor?.(nodes) ?? context.system;

    await withEnsemble(unprobed({ ...context, system }), options, async (ensemble) => {
      const add = (when: string) => {
        const name = `${nodes.toLocaleString("en-US")} znodes, ${when}`;
        figures.push(figure(name, residentBytes(ensemble.server(1).pid), "bytes"));
      };

      await sleep(SETTLE_MS);
      add("just started");

      const work = smallWork(90, nodes);
      await runBurst(ensemble, { ...ONE_AT_A_TIME, work, windowMs: LOADED_MS });
      add("in use");
    });
  }
  return result(context, figures);
};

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
