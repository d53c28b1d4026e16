/** Membership changes by a client's reconfig while the ensemble serves. */
import { expect, test } from "vitest";
import type { ZooKeeper } from "../../src/client/zookeeper.ts";
import { hasListedRole } from "../models/servers/commit-ghost.ts";
import { SHARED, writeInPipelines } from "./pipelines.ts";
import { configOf, World } from "./scenario-ensemble.ts";

const OPTIONS = {
  tickTimeMs: 200,
  initLimit: 20,
  syncLimit: 10,
  config: "reconfigEnabled=true\nskipACL=yes\n4lw.commands.whitelist=*",
};
const member = (id: number, role = "participant"): string =>
  `server.${id}=s${id}:2888:3888:${role};2181`;

async function startWorld(seed: number, servers = 5): Promise<World> {
  const world = new World({ seed, servers, listed: 3, ...OPTIONS });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  return world;
}

const clientOf = (world: World, id: number): ZooKeeper =>
  world.client({ servers: `s${id}:2181`, timeoutMs: 4000 });
const votersOf = (world: World, id: number): readonly number[] =>
  world.server(id).server?.member.membership.quorum.voters ?? [];

test("a server joins, the leader leaves, and after a restart all servers have the new configuration", async () => {
  const world = await startWorld(1);
  const zk = clientOf(world, 1);
  expect((await world.get(zk.getConfig())).data?.toString()).toMatch(/\nversion=100000000$/);
  await world.get(zk.create("/a", "1"));
  world.server(4).start();
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);

  const joined = await world.get(zk.reconfig({ joining: [member(4)] }));
  expect(joined.data?.toString()).toContain(
    "server.4=s4:2888:3888:participant;0.0.0.0:2181\nversion=1",
  );
  await world.run(500);
  for (const id of [1, 2, 3, 4]) {
    expect(votersOf(world, id)).toEqual([1, 2, 3, 4]);
    expect(world.server(id).server!.view.members()).toHaveLength(4);
  }

  expect(world.leader()?.name).toBe("s3");
  await world.get(zk.reconfig({ leaving: ["3"] }));
  expect(
    await world.until(() => world.leader() !== undefined && world.leader()?.name !== "s3", 10_000),
  ).toBe(true);
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
  await world.get(clientOf(world, 2).create("/b", "2"));

  for (const server of world.servers) server.crash(true);
  for (const id of [1, 4]) world.server(id).start();
  expect(await world.until(() => world.serving().length === 2, 10_000)).toBe(true);
  for (const id of [1, 4]) expect(votersOf(world, id)).toEqual([1, 2, 4]);
  const late = clientOf(world, 4);
  await world.get(late.sync("/"));
  expect((await world.get(late.getChildren("/"))).toSorted()).toEqual(["a", "b", "zookeeper"]);
  expect(world.complaints()).toEqual([]);
});

test("joiners that list themselves as observers can be made voters as soon as they serve", async () => {
  const world = new World({
    seed: 2,
    servers: 2,
    observers: 2,
    listed: 2,
    ...OPTIONS,
    tickTimeMs: 2000,
  });
  world.start();
  expect(await world.until(() => world.serving().length === 2, 10_000)).toBe(true);
  const zk = clientOf(world, 1);
  await world.get(zk.create("/a", "1"));
  for (const id of [3, 4]) world.server(id).start();
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
  await world.get(zk.reconfig({ joining: [member(3), member(4)] }));
  await world.run(100);
  for (const id of [1, 2, 3, 4]) expect(votersOf(world, id)).toEqual([1, 2, 3, 4]);
  expect(world.complaints()).toEqual([]);
});

test("an observer that is removed and added again becomes a voter, as Kubernetes operators do it", async () => {
  const world = await startWorld(3, 4);
  const zk = clientOf(world, 1);
  world.server(4).start();
  await world.get(zk.reconfig({ joining: [member(4, "observer")] }));
  await world.run(2000);
  const { peer } = world.server(4).server!.member;
  expect(peer.state).toMatch(/^observing\./);
  await world.get(zk.reconfig({ leaving: ["4"] }));
  await world.run(1000);
  // The server has no vote, but still follows.
  expect(peer.state).toBe("following.broadcast");
  const { sinceMs } = world.server(4).server!.view.peerChart();
  await world.run(1000);
  expect(world.server(4).server!.view.peerChart().sinceMs).toBe(sinceMs);
  await world.get(zk.reconfig({ joining: [member(4)] }));
  await world.run(1000);
  for (const id of [1, 2, 3, 4]) expect(votersOf(world, id)).toEqual([1, 2, 3, 4]);
});

test("invalid changes, and changes without an up-to-date quorum, are refused with ZooKeeper's errors", async () => {
  const world = await startWorld(2);
  const zk = clientOf(world, 2);
  const refusal = (options: Parameters<ZooKeeper["reconfig"]>[0]): Promise<string> =>
    world.get(
      zk.reconfig(options).then(
        () => "accepted",
        (error: Error) => error.name,
      ),
    );
  expect(await refusal({ joining: [member(4), member(5)] })).toBe("accepted");
  expect(await refusal({ members: [member(4), member(5)] })).toBe("NewConfigNoQuorum");
  expect(await refusal({ leaving: ["1", "2", "4", "5"] })).toBe("BadArguments");
  expect(await refusal({ joining: ["server.6=s6:2888:3888"] })).toBe("BadArguments");
  expect(await refusal({ leaving: ["5"], fromVersion: 1 })).toBe("BadVersion");
  // The client gets no reason, but the leader's log has it.
  const logged = world.reports
    .filter(({ report }) => report.message === "a reconfig is refused")
    .map(({ report }) => report.data?.["reason"]);
  expect(logged).toEqual([
    "too few servers of the new configuration follow this leader and are caught up",
    "only one voter would be left, which needs standaloneEnabled=false on all servers",
    "server.6=s6:2888:3888 has no client port: it must end with ;PORT",
    expect.stringMatching(/^the present version is 1[0-9a-f]{8}$/),
  ]);
});

test("a configuration with which a server would not start is refused", async () => {
  const world = await startWorld(2);
  const zk = clientOf(world, 2);
  for (const [lines, reason] of [
    ["server.4=s4:2888:3888|t4:2888:3888;2181", "multiAddress.enabled"],
    ["server.4=s4:2888:2888;2181", "two different ports"],
    ["server.4=s4:2888:3888;3888", "another port than server.4"],
    ["server.4=s\\t4:2888:3888;2181", "backslash"],
    [member(257), "multiple of 256"],
    ["group.1=1:2", "every participant in a group"],
    ["group.1=1:2:3,group.2=3", "each server in one group"],
    ["group.1=1:2:3:4", "there is no server.4"],
  ] as const) {
    const asked = zk.reconfig({ members: [member(1), member(2), member(3), lines] });
    expect(await world.get(asked.catch((error: Error) => error.name)), lines).toBe("BadArguments");
    expect(world.reports.at(-1)?.report.data?.["reason"]).toContain(reason);
  }
});

test("a client that may not change the configuration cannot fill the leader's log with refusals", async () => {
  const world = new World({ seed: 2, servers: 3, ...OPTIONS, config: "reconfigEnabled=true" });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  const refused = clientOf(world, 2).reconfig({ leaving: ["1", "2"] });
  expect(await world.get(refused.catch((error: Error) => error.name))).toBe("BadArguments");
  expect(world.reports.filter(({ report }) => report.message.includes("refused"))).toEqual([]);
});

test("a leader whose change was not committed still needs a quorum of the old configuration", async () => {
  const world = new World({ seed: 4, servers: 5, ...OPTIONS });
  world.start();
  expect(await world.until(() => world.serving().length === 5, 10_000)).toBe(true);
  const last = world.server(5);
  expect(world.leader()).toBe(last);
  const zk = clientOf(world, 5);
  await world.get(zk.create("/a"));
  const { member } = last.server!;
  const { broadcast } = member.primary!;
  const before = broadcast.lastProposed;
  zk.reconfig({ leaving: ["1", "2", "3"] }).catch(() => {});
  expect(await world.until(() => broadcast.lastProposed > before, 1000)).toBe(true);
  for (const id of [1, 2, 3, 4]) world.server(id).crash(false);
  expect(await world.until(() => !member.peer.matches("leading"), 10_000)).toBe(true);
  for (const id of [3, 4]) world.server(id).start();
  expect(await world.until(() => member.peer.matches("leading"), 10_000)).toBe(true);
  world.server(3).crash(false);
  expect(member.membership.text).not.toContain("server.3");
  expect(await world.until(() => world.leader() !== undefined, 5000)).toBe(false);
  world.server(1).start();
  expect(await world.until(() => world.leader() === last, 20_000)).toBe(true);
});

test("if the leader dies before a change is committed, the next leader either completes or discards it", {
  timeout: 60_000,
}, async () => {
  for (let seed = 10; seed < 16; seed++) {
    const world = await startWorld(seed, 4);
    world.server(4).start();
    expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
    const zk = clientOf(world, 1);
    const asked = zk.reconfig({ joining: [member(4)], leaving: ["2"] }).catch(() => null);
    await world.run(0.3 * (seed - 9));
    world.server(3).crash(false);
    await world.get(asked);
    expect(await world.until(() => world.leader() !== undefined, 20_000)).toBe(true);
    world.server(3).start();
    expect(await world.until(() => world.serving().length === 4, 20_000)).toBe(true);
    await world.run(1000);
    const configurations = [1, 2, 3, 4].map((id) => world.server(id).server?.database.configText);
    expect(new Set(configurations).size, `seed ${seed}: ${configurations.join(" | ")}`).toBe(1);
    await world.get(clientOf(world, 4).create("/after", "1"));
  }
});

test("a server that hears of a change from a leader that never served does not lead by the new configuration alone", async () => {
  const world = new World({
    seed: 5,
    servers: 4,
    listed: 3,
    ...OPTIONS,
    config: `${OPTIONS.config}\nstandaloneEnabled=false`,
  });
  world.start();
  const s1 = world.server(1);
  const s3 = world.server(3);
  const s4 = world.server(4);
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  s4.start();
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
  expect(world.leader()).toBe(s3);

  const zk = clientOf(world, 3);
  await world.get(zk.create("/a"));

  // The change is only in the log of its leader.
  for (const other of ["s1", "s2", "s4"]) world.network.cut("s3", other);
  zk.reconfig({ members: [member(4)] }).catch(() => {});
  await world.run(100);
  for (const server of [s1, s3]) server.crash(false);
  world.network.heal();

  // It is elected again, but dies when only server 4 has its history.
  s3.start();
  expect(
    await world.until(() => s3.server!.member.peer.matches("leading.synchronization"), 10_000),
  ).toBe(true);
  world.network.cut("s3", "s2");
  expect(
    await world.until(
      () => s4.server!.member.peer.matches("following.synchronization.awaitingUpToDate"),
      5000,
    ),
  ).toBe(true);
  s3.crash(false);

  // Servers 1 and 2 are a quorum of the old configuration, and have never heard of the change.
  s1.start();
  expect(await world.until(() => world.leader() !== undefined, 10_000)).toBe(true);
  await world.run(5000);
  const leading = world.servers.filter(({ server }) =>
    server?.member.peer.matches("leading.broadcast"),
  );
  expect(leading.map(({ name }) => name)).toEqual(["s2"]);
});

test("a leader that removes itself is replaced without a lost connection or write", async () => {
  for (let seed = 1; seed <= 2; seed++) {
    const world = new World({ seed, servers: 3, ...OPTIONS });
    world.start();
    expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
    await world.get(clientOf(world, 1).create(SHARED, ""));
    const violations: string[] = [];
    let working = true;
    let lost = 0;
    let answered = 0;
    for (const id of [1, 2, 3]) {
      void writeInPipelines({
        world,
        zk: world.client({
          servers: `s${id}:2181`,
          timeoutMs: 4000,
          observer: {
            stateChanged: (state) => void (state === "disconnected" && working && lost++),
          },
        }),
        path: `/a${id}`,
        pauseMs: 5,
        working: () => working,
        wrong: (violation) => void violations.push(violation),
        answered: () => void answered++,
      });
    }
    await world.run(50);
    await world.get(clientOf(world, 1).reconfig({ leaving: ["3"] }));
    expect(await world.until(() => world.leader()?.name === "s2", 500)).toBe(true);
    const before = answered;
    await world.run(100);
    expect(answered).toBeGreaterThan(before + 20);
    working = false;
    await world.run(100);
    violations.push(...world.complaints());
    expect({ seed, violations, lost }).toEqual({ seed, violations: [], lost: 0 });
  }
});

test("if a leader removes itself and the last server crashes just then, that one leads again", async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const world = new World({
      seed,
      servers: 2,
      ...OPTIONS,
      config: `${OPTIONS.config}\nstandaloneEnabled=false`,
    });
    world.start();
    expect(await world.until(() => world.serving().length === 2, 10_000)).toBe(true);
    const last = world.server(1);
    const leader = world.server(2);
    expect(world.leader()).toBe(leader);
    const zk = clientOf(world, 2);
    await world.get(zk.create("/a"));
    const removed = zk.reconfig({ leaving: ["2"] }).catch(() => null);
    const writing = (async () => {
      for (let i = 0; i < 50; i++) await zk.setData("/a", String(i)).catch(() => null);
    })();
    await world.get(removed);
    await world.run(seed * 4);
    last.crash(false);
    last.start();
    const leads = await world.until(() => world.leader() === last, 10_000);
    expect({ seed, leads }).toEqual({ seed, leads: true });
    await world.get(writing);
    expect(world.complaints()).toEqual([]);
  }
});

/** Each step takes a millisecond, so that a test can crash a server after each one. */
const IN_STEPS = {
  ...OPTIONS,
  config: `${OPTIONS.config}\nstandaloneEnabled=false`,
  network: { minDelayMs: 1, maxDelayMs: 1 },
  disk: { minDelayMs: 1, maxDelayMs: 1 },
};

test.each([1, 2])(
  "two voters serve again if both crash while server %i becomes an observer",
  async (demoted) => {
    for (let ms = 0.5; ms < 10; ms++) {
      const world = new World({ seed: 1, servers: 2, ...IN_STEPS });
      world.start();
      expect(await world.until(() => world.serving().length === 2, 10_000)).toBe(true);
      const zk = clientOf(world, 2);
      await world.get(zk.create("/a"));
      zk.reconfig({ joining: [member(demoted, "observer")] }).catch(() => null);
      await world.run(ms);
      for (const server of world.servers) server.crash(true);
      world.start();
      const serves = () =>
        world.serving().length === 2 && world.servers.every(({ server }) => hasListedRole(server!));
      expect(await world.until(serves, 30_000), `after ${ms} ms`).toBe(true);
      expect(world.complaints()).toEqual([]);
    }
  },
);

test("an observer that has missed its promotion votes for a leader that needs it", async () => {
  const world = new World({ seed: 1, servers: 2, observers: 1, ...IN_STEPS });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  world.server(3).crash(true);
  await world.get(clientOf(world, 2).reconfig({ joining: [member(3)] }));
  await world.run(100);
  world.server(2).crash(true);
  world.server(3).start();
  expect(
    await world.until(() => world.leader()?.id === 1 && world.serving().length === 2, 30_000),
  ).toBe(true);
  expect(votersOf(world, 3)).toEqual([1, 2, 3]);
  expect(world.complaints()).toEqual([]);
});

test("a server that only its own file lists as an observer follows, without a new election each time", async () => {
  const world = new World({ seed: 1, servers: 3, ...OPTIONS, config: "" });
  world.server(3).configure(configOf(3, [1, 2, 3], { servers: 2, ...OPTIONS }));
  world.start();
  await world.run(3000);
  const { member, counters } = world.server(3).server!;
  expect(member.peer.state).toBe("following.broadcast");
  expect(counters.elections).toBeLessThan(3);
});

test("a voter that has missed a reconfig votes for the joiner that the others prefer", async () => {
  const world = new World({ seed: 1, servers: 4, listed: 3, ...IN_STEPS });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 10_000)).toBe(true);
  world.server(4).start();
  expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
  const zk = clientOf(world, 3);
  await world.get(zk.create("/a"));
  await world.run(100);
  world.network.cut("s3", "s2");
  zk.reconfig({ joining: [member(4)] }).catch(() => {});
  // Servers 1 and 4 log the change, and hear no commit. Server 2 does not even know the address of
  // server 4.
  await world.run(2.5);
  world.server(3).crash(true);
  expect(
    await world.until(() => world.leader()?.name === "s4" && world.serving().length === 3, 10_000),
  ).toBe(true);
  expect(votersOf(world, 2)).toEqual([1, 2, 3, 4]);
  expect(world.complaints()).toEqual([]);
});

test("a learner needs no quorum of the old configuration after a reconfig that came during its synchronization", async () => {
  for (let ms = 0; ms < 8; ms += 1.5) {
    const world = new World({
      seed: 1,
      servers: 5,
      ...IN_STEPS,
      config: `${IN_STEPS.config}\ncommitLogCount=1`,
    });
    world.start();
    expect(await world.until(() => world.serving().length === 5, 10_000)).toBe(true);
    const zk = clientOf(world, 5);
    world.server(1).crash(true);
    for (const path of ["/a", "/b", "/c"]) await world.get(zk.create(path));
    Object.defineProperty(world.server(5).server!.replica, "mostLogBytes", { value: 1 });
    world.server(1).start();
    expect(
      await world.until(() => world.server(1).server!.member.peer.matches("following"), 10_000),
    ).toBe(true);
    await world.run(ms);
    await world.get(zk.reconfig({ leaving: ["2"] }));
    await world.run(100);
    expect(world.server(1).server!.member.quorum, `after ${ms} ms`).toEqual({
      voters: [1, 3, 4, 5],
    });
  }
});
