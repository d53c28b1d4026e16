/** What an ensemble tells its monitoring. */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import { createTxn } from "../../harness/in-memory/storage-harness.ts";
import { makeZxid } from "../../spec/vocabulary.ts";
import { metricsOf } from "../../src/server/admin/metrics.ts";

async function started(): Promise<ScenarioEnsemble> {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  return ensemble;
}

test("a new leader shows its epoch before the first write", async () => {
  const ensemble = await started();
  expect(ensemble.leader()!.server!.view.shownZxid()).toBe(makeZxid(1, 0));
});

test("a replica that has diverged counts digest mismatches", async () => {
  const ensemble = await started();
  ensemble.server(1).server!.database.apply(createTxn(1).txn);
  await ensemble.get(ensemble.client().create("/a"));
  await ensemble.run(100);
  const counts = ensemble.servers.map(({ server }) =>
    metricsOf(server!.view).find(({ name }) => name === "digest_mismatches_count"),
  );
  expect(counts).toMatchObject([{ value: 2 }, { value: 0 }, { value: 0 }]);
});

test("the metrics of synchronization, log and start count what each server has done", async () => {
  const ensemble = await started();
  const metric = (id: number, wanted: string) =>
    metricsOf(ensemble.server(id).server!.view).find(({ name }) => name === wanted);
  const leader = ensemble.leader()!.id;
  const follower = (leader % 3) + 1;

  await ensemble.get(ensemble.client().create("/a"));
  await ensemble.run(100);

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

  ensemble.server(follower).crash({ losesPower: false });
  ensemble.server(follower).start();
  await ensemble.run(1000);
  expect(metric(follower, "startup_txns_loaded")).toMatchObject({ series: { sum: 2 } });
});
