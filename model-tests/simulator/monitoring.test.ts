/** What an ensemble tells its monitoring. */
import { expect, test } from "vitest";
import { makeZxid } from "../../spec/vocabulary.ts";
import { metricsOf } from "../../src/server/admin/metrics.ts";
import { createTxn } from "../../src/testing/support/storage-harness.ts";
import { World } from "./world.ts";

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
