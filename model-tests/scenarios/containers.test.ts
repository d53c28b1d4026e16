import { expect, test } from "vitest";
import { World } from "./scenario-ensemble.ts";

test("empty containers and expired TTL nodes are deleted on every server, and no others", async () => {
  const world = new World({
    seed: 4,
    servers: 3,
    config: "extendedTypesEnabled=true\nznode.container.checkIntervalMs=5000",
  });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const zk = world.client({ timeoutMs: 20_000 });
  const nothing = Buffer.alloc(0);
  for (const path of ["/used", "/full", "/fresh"]) {
    await world.get(zk.create(path, nothing, { container: true }));
  }
  for (const path of ["/used/x", "/full/x"]) await world.get(zk.create(path));
  await world.get(zk.delete("/used/x"));
  await world.get(zk.create("/short", nothing, { ttlMs: 100 }));
  await world.get(zk.create("/long", nothing, { ttlMs: 3_600_000 }));
  await world.run(11_000);
  const names = [...(await world.get(zk.getChildren("/")))].sort();
  expect(names).toEqual(["fresh", "full", "long", "zookeeper"]);
  const digests = world.servers.map(({ server }) => JSON.stringify(server?.database.digest));
  expect(new Set(digests).size).toBe(1);
  expect(world.complaints()).toEqual([]);
});

test("the check is as frequent as it is set, whatever the tick, and removes unused containers if that is set", async () => {
  const config = ["checkIntervalMs=100", "maxNeverUsedIntervalMs=500"].map(
    (line) => `znode.container.${line}\n`,
  );
  const world = new World({
    seed: 4,
    servers: 3,
    tickTimeMs: 10_000,
    config: `${config.join("")}extendedTypesEnabled=true`,
  });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const zk = world.client({ timeoutMs: 20_000 });
  await world.get(zk.create("/unused", "", { container: true }));
  await world.get(zk.create("/short", "", { ttlMs: 10 }));
  for (const left of [["unused"], []]) {
    await world.run(350);
    expect([...(await world.get(zk.getChildren("/")))].sort()).toEqual([...left, "zookeeper"]);
  }
});

test.for(["refreshed", "created anew"])(
  "a TTL node that is %s at any moment around its expiry lives for its whole time",
  async (how) => {
    const config = "extendedTypesEnabled=true\nznode.container.checkIntervalMs=20";
    const world = new World({
      seed: 4,
      servers: 3,
      config,
      disk: { minDelayMs: 10, maxDelayMs: 30 },
    });
    world.start();
    await world.until(() => world.serving().length === 3, 10_000);
    const zk = world.client();
    const outcomes = new Set<string>();
    for (let afterMs = 400; afterMs < 540; afterMs += 5) {
      const path = await world.get(zk.create(`/n${afterMs}`, "", { ttlMs: 500 }));
      await world.run(afterMs);
      const writes =
        how === "refreshed"
          ? [zk.setData(path, "")]
          : [zk.delete(path), zk.create(path, "", { ttlMs: 500 })];
      const settled = await world.get(Promise.allSettled(writes));
      outcomes.add(settled[0]!.status);
      await world.run(150);
      expect((await world.get(zk.exists(path))) !== null, path).toBe(
        settled.at(-1)!.status === "fulfilled",
      );
    }
    expect(outcomes.size).toBe(2);
  },
);
