/**
 * After a restart or a broken connection, the ensemble must serve again after some round trips, not
 * only after a timeout.
 */
import { expect, test } from "vitest";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";

const SOON_MS = 450;

// Voters may elect a leader, and learn of a better candidate a moment later. The leader must not
// then wait for initLimit, nor its voters for a connection to it.
test("an ensemble whose servers start one by one serves shortly after the last start", async () => {
  const late: string[] = [];
  for (const seed of [10, 36, 39, 45, 49, 61, 67, 69, 79]) {
    const ensemble = new ScenarioEnsemble({
      seed,
      servers: seed % 4 === 0 ? 5 : 3,
      network: { minDelayMs: 4, maxDelayMs: 12 },
    });
    const waiting = ensemble.random.shuffled(ensemble.servers);
    for (const server of waiting) {
      await ensemble.run(ensemble.random.next() * 60);
      server.start();
    }

    const allServe = () => ensemble.serving().length === ensemble.servers.length;
    const isInTime = await ensemble.untilOrTimeout(allServe, SOON_MS);
    if (!isInTime) late.push(`seed ${seed}`);
  }
  expect(late).toEqual([]);
});

test("a follower reconnects at once when its connections to the leader break", async () => {
  const tookMs: number[] = [];

  for (let seed = 1; seed <= 20; seed++) {
    const ensemble = new ScenarioEnsemble({ seed, servers: 3 });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);
    const brokenMs = ensemble.clock.nowMs;
    ensemble.network.reset("s1", "s3");
    await ensemble.until(() => ensemble.serving().length < 3, 100);
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);
    tookMs.push(Math.round(ensemble.clock.nowMs - brokenMs));
  }

  expect(Math.max(...tookMs), tookMs.join(" ")).toBeLessThan(60);
});

test("a sync that waits for a quorum is answered as soon as a follower joins", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 1, servers: 3, config: "zoetrope.suspectAfter=0" });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const [silent, late] = ensemble.servers.filter((server) => server !== ensemble.leader());
  const zk = ensemble.client({ servers: `${ensemble.leader()!.name}:2181` });
  await ensemble.get(zk.connected());

  late!.crash({ losesPower: false });
  await ensemble.run(10);

  const synced = zk.sync("/");
  // It answers no ping, but still tells who leads.
  ensemble.network.path(silent!.name, ensemble.leader()!.name, 2888).forth.disturb({ hold: true });
  await ensemble.run(10);

  late!.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);
  await ensemble.get(synced, 20);
});
