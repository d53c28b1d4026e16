/**
 * An ensemble that grows and shrinks by restarts with another configuration, while clients write.
 */
import { expect, test } from "vitest";
import { World } from "./scenario-ensemble.ts";

const NEW = [1, 2, 3, 4, 5];
const QUICK = { tickTimeMs: 200, initLimit: 20, syncLimit: 10 };

const leaders = (world: World): string[] =>
  world.servers
    .filter(({ server }) => server?.member.peer.matches("leading.broadcast"))
    .map(({ name }) => name);

/** Writes a node that the standalone server 1 acknowledges. */
async function written(world: World, path: string): Promise<void> {
  expect(await world.until(() => world.serving().length === 1, 10_000)).toBe(true);
  const zk = world.client({ servers: "s1:2181" });
  await world.get(zk.create(path, "1"));
  await world.get(zk.close());
}

test("new servers and restarted old ones with the larger configuration join the present leader", async () => {
  const world = new World({ seed: 1, servers: 5, listed: 3, ...QUICK });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const leader = leaders(world);
  expect(leader).toEqual(["s3"]);
  const zk = world.client({ servers: "s2:2181", timeoutMs: 4000 });
  await world.get(zk.create("/before", "1"));
  for (const id of [4, 5]) {
    world.relist(id, NEW);
    world.server(id).start();
  }
  expect(await world.until(() => world.serving().length === 5, 5000)).toBe(true);
  expect(leaders(world)).toEqual(leader);
  world.server(1).crash(false);
  world.relist(1, NEW);
  world.server(1).start();
  expect(await world.until(() => world.serving().length === 5, 5000)).toBe(true);
  expect(leaders(world)).toEqual(leader);
  await world.get(zk.create("/meanwhile", "2"));
  for (const id of [2, 3]) {
    world.server(id).crash(false);
    world.relist(id, NEW);
    world.server(id).start();
    expect(await world.until(() => world.serving().length === 5, 20_000)).toBe(true);
    expect(leaders(world).length).toBe(1);
  }
  const late = world.client({ servers: "s4:2181", timeoutMs: 4000 });
  await world.get(late.sync("/"));
  expect((await world.get(late.getChildren("/"))).toSorted()).toEqual([
    "before",
    "meanwhile",
    "zookeeper",
  ]);
  expect(world.complaints()).toEqual([]);
  const differences = world.reports.filter(({ report }) =>
    report.message.includes("it lacks server.4; it lacks server.5"),
  );
  expect(differences.length).toBeGreaterThan(0);
});

test("a quorum of the new configuration cannot lead without a quorum of the old one, because it could lack acknowledged writes", async () => {
  const world = new World({ seed: 5, servers: 5, listed: 3, ...QUICK });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  world.server(1).crash(false);
  await world.run(3000);
  const zk = world.client({ servers: "s2:2181", timeoutMs: 4000 });
  await world.get(zk.create("/without-1", "1"));
  for (const id of [2, 3]) world.server(id).crash(false);
  for (const id of [1, 4, 5]) {
    world.relist(id, NEW);
    world.server(id).start();
  }
  await world.run(20_000);
  expect(world.serving()).toEqual([]);
  world.server(2).start();
  expect(await world.until(() => world.serving().length === 4, 20_000)).toBe(true);
  const late = world.client({ servers: "s5:2181" });
  await world.get(late.sync("/"));
  await world.get(late.getData("/without-1"));
});

test("a standalone server becomes part of an ensemble and keeps its acknowledged writes", async () => {
  const world = new World({ seed: 2, servers: 3, listed: 1, ...QUICK });
  world.start();
  await written(world, "/alone");
  world.server(1).crash(false);
  for (const id of [2, 1, 3]) {
    world.relist(id, [1, 2, 3]);
    world.server(id).start();
  }
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  expect(leaders(world)).toEqual(["s1"]);
  await world.get(world.client({ servers: "s2:2181" }).getData("/alone"));
});

test("a standalone server does not replace its history by that of an ensemble founded without it", async () => {
  const world = new World({ seed: 3, servers: 3, listed: 1, ...QUICK });
  world.start();
  await written(world, "/alone");
  for (const id of [2, 3]) {
    world.relist(id, [1, 2, 3]);
    world.server(id).start();
  }
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const s1 = world.server(1);
  s1.crash(false);
  world.relist(1, [1, 2, 3]);
  s1.start();
  expect(await world.until(() => s1.exit !== null, 10_000)).toBe(true);
  expect(s1.exit?.reason).toContain("joining would lose those writes");
  world.relist(1, [1]);
  s1.start();
  expect(await world.until(() => s1.server?.view.mode() === "standalone", 10_000)).toBe(true);
  await world.get(world.client({ servers: "s1:2181" }).getData("/alone"));
});

test("a former member of three does not start as a standalone server, because it may lack acknowledged writes", async () => {
  const world = new World({ seed: 4, servers: 3, listed: 3, ...QUICK });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  for (const server of world.servers) server.crash(false);
  const s1 = world.server(1);
  world.relist(1, [1]);
  s1.start();
  expect(await world.until(() => s1.exit !== null, 10_000)).toBe(true);
  expect(s1.exit?.reason).toContain("an ensemble of the servers 1, 2, 3");
  for (const file of ["currentEpoch", "acceptedEpoch"]) s1.disk.remove("snap", file);
  s1.start();
  expect(await world.until(() => s1.server?.view.mode() === "standalone", 10_000)).toBe(true);
});
