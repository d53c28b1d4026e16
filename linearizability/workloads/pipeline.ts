/**
 * The workload "pipeline": a client sends bursts of a hundred or more requests of every kind,
 * without waiting for answers. If a connection breaks in the middle, the applied requests must be a
 * prefix of the burst. Each burst uses its own parent node, so that its history is small enough for
 * the checker's search.
 */
import type { Random } from "../../src/testing/random.ts";
import type { RecordedClient } from "../recording/recorded-client.ts";
import {
  attempt,
  prepare,
  several,
  type Workload,
  type WorkloadContext,
} from "./workload-context.ts";

const ROOT = "/pipeline";
const ACTORS = 3;
const BURSTS_PER_SECOND = 0.8;
const LOG = "log";

export const pipeline: Workload = {
  name: "pipeline",
  about: "a hundred and more outstanding requests of every kind per session",
  uses: "multi",
  perSecond: 400,
  setUp: (_context, client) => prepare(client, [[ROOT]]),
  async run(context) {
    await several(ACTORS, (index) =>
      context.actor(`pipeline ${index}`, async (client, random) => {
        let burst = 0;
        await context.paced(BURSTS_PER_SECOND, random, client, () =>
          sendBurst(context, client, random, ++burst),
        );
      }),
    );
  },
};

/** The relative frequency of each kind of request in a burst. */
const WEIGHTS = {
  create: 22,
  append: 14,
  set: 16,
  get: 14,
  exists: 10,
  children: 8,
  remove: 8,
  sequential: 4,
  multi: 3,
  sync: 1,
};

/** Sends one burst, waits for all its answers, and removes its nodes. */
async function sendBurst(
  context: WorkloadContext,
  client: RecordedClient,
  random: Random,
  burst: number,
): Promise<void> {
  const { zk } = client;
  const home = `${ROOT}/p${client.proc}.${burst}`;
  const made: string[] = [];

  // Not awaited either, since the requests of the burst are executed after it.
  const all: Promise<unknown>[] = [zk.create(home), zk.create(`${home}/${LOG}`)];
  const size = random.int(100, 160);

  for (let i = 0; i < size && context.running; i++) {
    const own = `${home}/n${i}`;
    const some = made.length > 0 ? random.pick(made) : `${home}/none`;
    const value = String(i);

    switch (random.weighted(WEIGHTS)) {
      case "create":
        made.push(own);
        all.push(zk.create(own, value));
        break;
      case "append":
        // Each value of the log is one step of this session; their order is the order of the
        // requests.
        all.push(zk.setData(`${home}/${LOG}`, value));
        break;
      case "set":
        all.push(zk.setData(some, value, random.chance(0.2) ? 0 : -1));
        break;
      case "get":
        all.push(zk.getData(random.chance(0.5) ? some : `${home}/${LOG}`));
        break;
      case "exists":
        all.push(zk.exists(some));
        break;
      case "children":
        all.push(zk.getChildren2(home));
        break;
      case "remove":
        all.push(zk.delete(some));
        break;
      case "sequential":
        all.push(zk.create(`${home}/s-`, value, { sequential: true, ephemeral: true }));
        break;
      case "multi":
        all.push(
          zk.transaction().create(`${own}m`, value).setData(some, value).delete(`${own}m`).commit(),
        );
        break;
      case "sync":
        all.push(zk.sync(home));
    }
  }

  await Promise.allSettled(all);

  const left = (await attempt(() => zk.getChildren(home))) ?? [];
  await Promise.allSettled([...left.map((name) => zk.delete(`${home}/${name}`)), zk.delete(home)]);
}
