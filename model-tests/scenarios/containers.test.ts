import { expect, test } from "vitest";
import { Txns } from "../../harness/fixtures/tree-txns.ts";
import { ScenarioEnsemble } from "../../harness/in-memory/scenario-ensemble.ts";
import type { SessionId } from "../../spec/vocabulary.ts";

test("empty containers and expired TTL nodes are deleted on every server, and no others", async () => {
  const ensemble = new ScenarioEnsemble({
    seed: 4,
    servers: 3,
    config: "extendedTypesEnabled=true\nznode.container.checkIntervalMs=5000",
  });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const zk = ensemble.client({ timeoutMs: 20_000 });
  const nothing = Buffer.alloc(0);
  for (const path of ["/used", "/full", "/fresh"]) {
    await ensemble.get(zk.create(path, nothing, { container: true }));
  }
  for (const path of ["/used/x", "/full/x"]) await ensemble.get(zk.create(path));
  await ensemble.get(zk.delete("/used/x"));
  await ensemble.get(zk.create("/short", nothing, { ttlMs: 100 }));
  await ensemble.get(zk.create("/long", nothing, { ttlMs: 3_600_000 }));

  await ensemble.run(11_000);
  const names = [...(await ensemble.get(zk.getChildren("/")))].sort();
  expect(names).toEqual(["fresh", "full", "long", "zookeeper"]);

  const digests = ensemble.servers.map(({ server }) => JSON.stringify(server?.database.digest));
  expect(new Set(digests).size).toBe(1);
  expect(ensemble.complaints()).toEqual([]);
});

test("the check is as frequent as it is set, whatever the tick, and removes unused containers if that is set", async () => {
  const config = ["checkIntervalMs=100", "maxNeverUsedIntervalMs=500"].map(
    (line) => `znode.container.${line}\n`,
  );
  const ensemble = new ScenarioEnsemble({
    seed: 4,
    servers: 3,
    tickTimeMs: 10_000,
    config: `${config.join("")}extendedTypesEnabled=true`,
  });

  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  const zk = ensemble.client({ timeoutMs: 20_000 });
  await ensemble.get(zk.create("/unused", "", { container: true }));
  await ensemble.get(zk.create("/short", "", { ttlMs: 10 }));

  for (const left of [["unused"], []]) {
    await ensemble.run(350);
    expect([...(await ensemble.get(zk.getChildren("/")))].sort()).toEqual([...left, "zookeeper"]);
  }
});

test.for(["refreshed", "created anew"])(
  "a TTL node that is %s at any moment around its expiry lives for its whole time",
  async (how) => {
    const config = "extendedTypesEnabled=true\nznode.container.checkIntervalMs=20";
    const ensemble = new ScenarioEnsemble({
      seed: 4,
      servers: 3,
      config,
      disk: { minDelayMs: 10, maxDelayMs: 30 },
    });
    ensemble.start();
    await ensemble.until(() => ensemble.serving().length === 3, 10_000);

    const zk = ensemble.client();
    const outcomes = new Set<string>();
    for (let afterMs = 400; afterMs < 540; afterMs += 5) {
      const path = await ensemble.get(zk.create(`/n${afterMs}`, "", { ttlMs: 500 }));
      await ensemble.run(afterMs);

      const writes =
        how === "refreshed"
          ? [zk.setData(path, "")]
          : [zk.delete(path), zk.create(path, "", { ttlMs: 500 })];
      const settled = await ensemble.get(Promise.allSettled(writes));
      outcomes.add(settled[0]!.status);

      await ensemble.run(150);
      const stat = await ensemble.get(zk.exists(path));
      if (settled.at(-1)!.status === "fulfilled") {
        expect(stat, path).not.toBeNull();
      } else {
        expect(stat, path).toBeNull();
      }
    }

    expect(outcomes.size).toBe(2);
  },
);

test("a new leader deletes the nodes of a lost session, but none that may have a TTL", async () => {
  const ensemble = new ScenarioEnsemble({ seed: 4, servers: 3 });
  ensemble.start();
  await ensemble.until(() => ensemble.serving().length === 3, 10_000);

  // Every tree gets these nodes, as if an old snapshot had brought them.
  const owners = {
    "/lost": 0x0100_0000_0000_0001n,
    "/ttl": 0xff00_0000_0000_1000n,
    "/ttl-of-3.5.3": 0x8000_0000_0000_1000n,
  };
  for (const { database } of ensemble.servers.map(({ server }) => server!)) {
    for (const [path, owner] of Object.entries(owners)) {
      const txns = new Txns(BigInt.asIntN(64, owner) as SessionId);
      txns.zxid = database.lastProcessedZxid - 1;
      database.apply(txns.create(path, "", { ephemeral: true }));
    }
  }

  ensemble.server(3).crash({ losesPower: false });
  await ensemble.run(10_000);

  const names = await ensemble.get(ensemble.client().getChildren("/"));
  expect([...names].sort()).toEqual(["ttl", "ttl-of-3.5.3", "zookeeper"]);

  const messages = ensemble.servers.flatMap(({ logMessages }) => logMessages);
  expect(JSON.stringify(messages)).toContain("Some TTL nodes will never expire");
});
