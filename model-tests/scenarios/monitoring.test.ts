/** What an ensemble tells its monitoring. */
import { expect, test } from "vitest";
import { makeZxid } from "../../spec/vocabulary.ts";
import { metricsOf } from "../../src/server/admin/metrics.ts";
import { createTxn } from "../../src/testing/support/storage-harness.ts";
import { World } from "./scenario-ensemble.ts";

async function started(): Promise<World> {
  const world = new World({ seed: 1, servers: 3 });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  return world;
}

test("a new leader shows its epoch before the first write", async () => {
  const world = await started();
  expect(world.leader()!.server!.view.shownZxid()).toBe(makeZxid(1, 0));
});

test("a replica that has diverged counts digest mismatches", async () => {
  const world = await started();
  world.server(1).server!.database.apply(createTxn(1).txn);
  await world.get(world.client().create("/a"));
  await world.run(100);
  const counts = world.servers.map(({ server }) =>
    metricsOf(server!.view).find(({ name }) => name === "digest_mismatches_count"),
  );
  expect(counts).toMatchObject([{ value: 2 }, { value: 0 }, { value: 0 }]);
});

test("the metrics of synchronization, log and start count what each server has done", async () => {
  const world = await started();
  const metric = (id: number, wanted: string) =>
    metricsOf(world.server(id).server!.view).find(({ name }) => name === wanted);
  const leader = world.leader()!.id;
  const follower = (leader % 3) + 1;
  await world.get(world.client().create("/a"));
  await world.run(100);
  for (const [id, follows] of [
    [leader, 0],
    [follower, 1],
  ] as const) {
    expect(metric(id, "learner_commit_received_count")).toMatchObject({ value: 2 * follows });
    expect(metric(id, "follower_sync_time")).toMatchObject({ series: { count: follows } });
    expect(metric(id, "observer_sync_time")).toMatchObject({ series: { count: 0 } });
    expect(metric(id, "sync_processor_batch_size")).toMatchObject({ series: { sum: 2 } });
    expect(metric(id, "revalidate_count")).toMatchObject({ value: 0 });
  }
  world.server(follower).crash(false);
  world.server(follower).start();
  await world.run(1000);
  expect(metric(follower, "startup_txns_loaded")).toMatchObject({ series: { sum: 2 } });
});
