/**
 * A reconfig changes the addresses of running servers: their ports move, and nobody loses a
 * connection.
 */
import { expect, test } from "vitest";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { World } from "./scenario-ensemble.ts";

const OPTIONS = {
  tickTimeMs: 200,
  initLimit: 20,
  syncLimit: 10,
  config: "reconfigEnabled=true\nskipACL=yes",
};

async function startWorld(seed: number, servers = 3): Promise<World> {
  const world = new World({ seed, servers, listed: 3, ...OPTIONS });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  return world;
}

function clientOf(world: World, servers: string, lost: string[] = []): ZooKeeper {
  const stateChanged = (state: string): void =>
    void (state === "disconnected" && lost.push(servers));
  return world.client({ servers, timeoutMs: 4000, observer: { stateChanged } });
}

test("clients connect to the new client port, and those of the old one stay", async () => {
  const world = await startWorld(1);
  const lost: string[] = [];
  const zk = clientOf(world, "s1:2181", lost);
  await world.get(zk.create("/a", "1"));
  await world.get(zk.reconfig({ joining: ["server.1=s1:2888:3888;2182"] }));
  await world.run(100);
  await world.get(clientOf(world, "s1:2182").setData("/a", "2"));
  expect(String((await world.get(zk.getData("/a"))).data)).toBe("2");
  await expect(world.get(clientOf(world, "s1:2181").exists("/a"), 3000)).rejects.toThrow();
  expect(world.server(1).server?.view.clientAddress()).toEqual({ host: null, port: 2182 });
  expect({ lost, complaints: world.complaints() }).toEqual({ lost: [], complaints: [] });
});

test("a follower that has moved is found by the others when it leads", async () => {
  const world = await startWorld(2);
  const zk = clientOf(world, "s1:2181");
  await world.get(zk.reconfig({ joining: ["server.2=s2:2999:3999;2181"] }));
  await world.run(500);
  world.server(1).crash(false);
  world.server(3).crash(false);
  world.server(1).start();
  expect(
    await world.until(() => world.leader()?.id === 2 && world.serving().length === 2, 10_000),
  ).toBe(true);
  await world.get(clientOf(world, "s1:2181").create("/a", "1"));
  expect(world.complaints()).toEqual([]);
});

test("a leader that has moved keeps its followers, and others find it", async () => {
  const world = await startWorld(3, 4);
  const leader = world.leader()!;
  const lost: string[] = [];
  const zk = clientOf(world, "s1:2181", lost);
  await world.get(zk.reconfig({ joining: ["server.3=s3:2999:3999;2181"] }));
  await world.run(2000);
  expect(world.leader()).toBe(leader);
  world.server(2).crash(false);
  world.server(2).start();
  world.server(4).start();
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
  expect(world.leader()).toBe(leader);
  expect({ lost, complaints: world.complaints() }).toEqual({ lost: [], complaints: [] });
});

test("a port that cannot be opened at its new address stays at the old one", async () => {
  const world = await startWorld(4);
  world.network.listen("s1:2182", "s1", () => expect.fail("The other program gets no connection."));
  const zk = clientOf(world, "s2:2181");
  await world.get(zk.reconfig({ joining: ["server.1=s1:2888:3888;2182"] }));
  await world.run(100);
  await world.get(clientOf(world, "s1:2181").create("/a", "1"));
  expect(world.complaints()).toEqual([
    expect.stringContaining(
      "cannot open the client port at its new address 0.0.0.0:2182: the port is in use. " +
        "It stays at 0.0.0.0:2181",
    ),
  ]);
});
