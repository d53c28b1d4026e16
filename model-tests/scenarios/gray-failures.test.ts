/** Faults that close no socket (decision 13), with tickTime 2000, initLimit 10 and syncLimit 5. */
import { describe, expect, test } from "vitest";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { checkTraces } from "../conformance/traces/check.ts";
import { TraceRecorder } from "../conformance/traces/recorder.ts";
import { epochOf, serving, untilReplaced } from "./leader-change.ts";
import { configOf, World } from "./scenario-ensemble.ts";

const logged = (server: SimServer, text: string): boolean =>
  server.reports.some(({ message }) => message.includes(text));

function cutBothWays(world: World, one: SimServer, other: SimServer): void {
  world.network.cut(one.name, other.name);
  world.network.cut(other.name, one.name);
}

/** Keeps writing through this server, whatever happens to the writes. */
function writeAt(world: World, { name }: SimServer): { done: number } {
  const zk = world.client({ servers: `${name}:2181`, timeoutMs: 40_000 });
  const writes = { done: 0 };
  const next = (): void =>
    void zk
      .setData("/", "x")
      .then(
        () => writes.done++,
        () => {},
      )
      .finally(() => world.clock.after(20, next));
  next();
  return writes;
}

describe.for([3, 5])("of %i servers", (servers) => {
  const FAULTS = {
    freezes: [1000, (_, leader) => leader.pause()],
    "is cut off": [
      1000,
      (world, leader) => world.servers.forEach((it) => void cutBothWays(world, leader, it)),
    ],
    "sends but hears nothing": [
      2000,
      (world, leader) =>
        world.servers.forEach((it) => void world.network.cut(it.name, leader.name)),
    ],
    "hears but cannot send": [
      1000,
      (world, leader) =>
        world.servers.forEach((it) => void world.network.cut(leader.name, it.name)),
    ],
    // initLimit until it counts as failed, up to six beats, the finalize wait for its vote, and the
    // synchronization.
    "has a disk that hangs": [
      20_000 + 600 + 200 + 50,
      (_, leader) => {
        leader.isDiskStalled = true;
      },
    ],
  } satisfies Record<string, [number, (world: World, leader: SimServer) => void]>;

  test.for(Object.entries(FAULTS))(
    "a leader that %s is replaced in time, and the clients of the others stay",
    async ([, [limitMs, strike]]) => {
      for (let seed = 1; seed <= 4; seed++) {
        const recorder = new TraceRecorder();
        const { world, leader, followers } = await serving(servers, {
          seed,
          observers: 1,
          traced: recorder.traced,
        });
        const writes = writeAt(world, followers[0]!);
        await world.run(200);
        strike(world, leader);
        expect(await untilReplaced(world), `seed ${seed}`).toBeLessThanOrEqual(limitMs);
        const epoch = epochOf(world.leader());
        const before = writes.done;
        await world.run(1500);
        expect(world.serving().filter((it) => epochOf(it) === epoch)).toHaveLength(servers);
        expect(writes.done).toBeGreaterThan(before + 20);
        expect(followers[0]!.server?.counters.connectionsAccepted).toBe(1);
        expect(checkTraces(recorder.sources()).violation).toBeNull();
      }
    },
  );
});

test("servers that start one after the other are elected by votes", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new World({ seed, servers: 3 });
    for (const server of world.servers) {
      server.start();
      await world.run(1000 + world.random.below(100));
    }
    expect(world.servers.map(({ server }) => server?.counters.leaderAppointments)).toEqual([
      0, 0, 0,
    ]);
    expect(epochOf(world.leader())).toBe(1);
  }
});

test.for([
  ["", 1000],
  ["zoetrope.suspectAfter=0", 2000],
] as const)(
  "if the election connections are forgotten and the leader dies, they are replaced (%s)",
  async ([config, limitMs]) => {
    const { world, leader } = await serving(3, { config });
    world.network.forget(3888);
    leader.crash(false);
    expect(await untilReplaced(world)).toBeLessThanOrEqual(limitMs);
  },
);

test("if only the leader's election connections fail, it stays", async () => {
  const { world } = await serving(3);
  const epoch = epochOf(world.leader());
  for (let ms = 0; ms < 5000; ms += 1) {
    world.network.forget(3888, "s3");
    await world.run(1);
  }
  expect(epochOf(world.leader())).toBe(epoch);
});

test("followers that could not reach each other at their start still agree to replace a leader", async () => {
  const world = new World({ seed: 1, servers: 3, initLimit: 10, syncLimit: 5 });
  cutBothWays(world, world.server(1), world.server(2));
  world.start();
  await world.run(12_000);
  world.network.heal();
  await world.run(7000);
  world.server(3).pause();
  expect(await untilReplaced(world)).toBeLessThanOrEqual(1000);
});

test("a server that has lost its history does not help to give up a leader", async () => {
  const { world, leader, followers } = await serving(3, { config: "preAllocSize=64" });
  const [wiped, other] = followers as [SimServer, SimServer];
  writeAt(world, other);
  wiped.crash(false);
  leader.isDiskStalled = true;
  await world.run(22_000);
  for (const area of ["log", "snap"] as const) {
    for (const file of [...wiped.disk.files(area).keys()]) wiped.disk.remove(area, file);
  }
  wiped.configure(configOf(wiped.id, [1, 2, 3], { servers: 3, config: "db.autocreate=false" }));
  wiped.start();
  await world.run(8000);
  // It has got the history from the old leader first.
  expect(world.serving()).toEqual([wiped, other]);
});

test("a vote for a server that cannot lead does not block the election if Apache's servers have adopted it", async () => {
  const { world } = await serving(5);
  for (const server of world.servers) server.crash(false);
  world.server(1).configure(
    configOf(1, [1, 2, 3, 4, 5], {
      servers: 5,
      initLimit: 10,
      syncLimit: 5,
      config: "zoetrope.suspectAfter=0",
    }),
  );
  world.start();
  await world.run(2000);
  world.server(4).crash(false);
  for (const id of [1, 2]) cutBothWays(world, world.server(3), world.server(id));
  for (const id of [1, 2, 3]) world.network.cut(`s${id}`, "s5");
  const { election } = world.server(1).server!.member;
  expect(
    await world.until(
      () => election!.chart.matches("looking") && election!.chart.context.proposal.leader === 5,
      30_000,
    ),
  ).toBe(true);
  await world.run(20);
  for (const id of [1, 2]) world.network.join("s3", `s${id}`);
  expect(await world.until(() => [1, 2, 3].includes(world.leader()?.id ?? 0), 45_000)).toBe(true);
});

test("if the server with the best vote reaches no quorum, another one leads", async () => {
  const { world, leader } = await serving(5);
  for (const id of [2, 3, 5]) cutBothWays(world, world.server(4), world.server(id));
  await world.run(12_000);
  leader.crash(false);
  await world.run(3000);
  expect(world.leader()?.id).toBe(3);
});

test("if the server that was elected ends before it leads, the others do not wait for its silence", async () => {
  const { world, leader } = await serving(5);
  const others = [1, 2, 3].map((id) => world.server(id));
  leader.crash(false);
  expect(
    await world.until(
      () =>
        others.some(({ server }) => server!.member.peer.matches("following")) &&
        others.some(({ server }) => server!.member.peer.context.leader === 4),
      1000,
    ),
  ).toBe(true);
  world.server(4).crash(false);
  expect(await world.until(() => world.leader()?.id === 3, 400)).toBe(true);
});

test("a leader that hears nothing keeps the election connections on which it can say so", async () => {
  const { world, leader, followers } = await serving(3);
  for (const follower of followers) world.network.cut(follower.name, leader.name);
  const connections = leader.peers.size;
  await world.run(900);
  expect(leader.peers.size).toBe(connections);
});

test("with zoetrope.suspectAfter=0, a frozen leader is replaced after syncLimit", async () => {
  const { world, leader } = await serving(3, { config: "zoetrope.suspectAfter=0" });
  leader.pause();
  expect(await untilReplaced(world)).toBeGreaterThan(9000);
});

test("a leader without heartbeats, as Apache's, is judged by syncLimit", async () => {
  const { world } = await serving(3);
  for (const server of world.servers) server.crash(false);
  world.server(3).configure(
    configOf(3, [1, 2, 3], {
      servers: 3,
      initLimit: 10,
      syncLimit: 5,
      config: "zoetrope.suspectAfter=0",
    }),
  );
  world.start();
  await world.run(1000);
  expect(world.leader()?.id).toBe(3);
  world.server(3).pause();
  expect(await untilReplaced(world)).toBeGreaterThan(9000);
});

test("a hanging disk is reported, its server is not ready, and it follows when the disk works again", async () => {
  const { world, leader, followers } = await serving(3);
  writeAt(world, followers[0]!);
  leader.isDiskStalled = true;
  await world.run(5000);
  expect([logged(leader, "The disk hangs"), leader.server?.view.mode()]).toEqual([true, "leader"]);
  await world.run(17_000);
  expect(leader.server?.view.mode()).toBeNull();
  leader.isDiskStalled = false;
  await world.run(1000);
  expect([logged(leader, "The disk works again"), leader.server?.view.mode()]).toEqual([
    true,
    "follower",
  ]);
});

test("if all disks hang, the leader stays", async () => {
  const { world, followers } = await serving(3);
  writeAt(world, followers[0]!);
  await world.run(200);
  for (const server of world.servers) server.isDiskStalled = true;
  await world.run(25_000);
  expect(world.serving()).toHaveLength(3);
});

test("a pause of all servers, or of all links, causes no election", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { world } = await serving(3, { seed });
    const epoch = epochOf(world.leader());
    for (const server of world.servers) server.pause();
    await world.run(3000);
    for (const server of world.servers) {
      server.resume();
      await world.run(30);
    }
    await world.run(500);
    for (const a of world.servers) {
      for (const b of world.servers) {
        world.network.stall(a.name, b.name, 2500 + world.random.below(90));
      }
    }
    await world.run(5000);
    expect(epochOf(world.leader()), `seed ${seed}`).toBe(epoch);
  }
});

test("a minute with delays of 50 to 250 ms causes no suspicion", async () => {
  const { world, followers } = await serving(5, { network: { minDelayMs: 50, maxDelayMs: 250 } });
  await world.run(2000);
  const suspicions = () => world.servers.map(({ server }) => server?.counters.leaderSuspicions);
  const before = suspicions();
  writeAt(world, followers[0]!);
  await world.run(60_000);
  expect(suspicions()).toEqual(before);
});

test("a leader that pauses now and then gets more time", async () => {
  const { world, leader } = await serving(3);
  for (const pauseMs of [400, 750, 1300]) {
    leader.pause();
    await world.run(pauseMs);
    leader.resume();
    await world.run(2000);
  }
  expect(world.leader()).toBe(leader);
});

test("a server that was in a black hole for 75 s serves again within 2 s", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { world, followers } = await serving(3, { seed });
    for (const other of world.servers) cutBothWays(world, followers[seed % 2]!, other);
    await world.run(75_000 + 700 * seed);
    world.network.heal();
    expect(await world.until(() => world.serving().length === 3, 2000), `seed ${seed}`).toBe(true);
  }
});

test("if only one server reaches a quorum and it lacks txns, it says so, and leads nobody", async () => {
  const { world, leader, followers } = await serving(5);
  const hub = followers[0]!;
  for (const other of world.servers) cutBothWays(world, hub, other);
  await world.get(world.client({ servers: `${leader.name}:2181` }).create("/missed", ""));
  for (const a of world.servers) for (const b of world.servers) cutBothWays(world, a, b);
  await world.run(100);
  for (const other of followers) world.network.join(hub.name, other.name);
  await world.run(25_000);
  expect([logged(hub, "Nobody can lead"), world.leader()]).toEqual([true, undefined]);
});
