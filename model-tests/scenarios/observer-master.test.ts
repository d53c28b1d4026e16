/** Observers that learn from followers instead of the leader (`observerMasterPort`). */
import { expect, test } from "vitest";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { checkTraces } from "../conformance/traces/check.ts";
import { TraceRecorder } from "../conformance/traces/recorder.ts";
import { SHARED, writeInPipelines } from "./pipelines.ts";
import { World, type WorldOptions } from "./scenario-ensemble.ts";

const MASTERS = "observerMasterPort=2191\npreAllocSize=64";

async function startWorld(
  options: Partial<WorldOptions> & { readonly seed: number },
): Promise<World> {
  const world = new World({ servers: 3, observers: 2, config: MASTERS, ...options });
  world.start();
  expect(await world.until(() => world.serving().length === world.servers.length, 10_000)).toBe(
    true,
  );
  return world;
}

const observersOf = ({ server }: SimServer): number[] =>
  (server?.view.observers() ?? []).map(({ id }) => id).sort();
const masterOf = ({ server }: SimServer): number | null => server?.view.observedServerId() ?? null;

test("observers learn from followers, and their clients miss nothing", async () => {
  const recorder = new TraceRecorder();
  const world = await startWorld({ seed: 1, traced: recorder.traced });
  const [s1, s2, s3, s4, s5] = world.servers as [
    SimServer,
    SimServer,
    SimServer,
    SimServer,
    SimServer,
  ];
  expect(world.leader()).toBe(s3);
  expect(observersOf(s3)).toEqual([]);
  expect([...observersOf(s1), ...observersOf(s2)].sort()).toEqual([4, 5]);
  for (const observer of [s4, s5]) {
    expect(observersOf(world.server(masterOf(observer)!))).toContain(observer.id);
  }

  const zk = world.client({ servers: "s4:2181", timeoutMs: 4000 });
  await world.get(zk.create("/e", "1", { ephemeral: true }));
  const seen: string[] = [];
  await world.get(zk.getData("/e", ({ type }) => seen.push(type)));
  const other = world.client({ servers: "s5:2181", timeoutMs: 4000 });
  await world.get(other.sync("/"));
  expect(String((await world.get(other.getData("/e"))).data)).toBe("1");
  await world.get(other.setData("/e", "2"));
  await world.get(zk.sync("/"));
  expect(seen).toEqual(["NodeDataChanged"]);

  // The leader hears of idle sessions through the follower, and lets them live.
  await world.run(20_000);
  expect((await world.get(other.exists("/e")))?.ephemeralOwner).toBe(zk.sessionId);
  // Without their client, they end.
  await world.get(zk.close());
  expect(await world.get(other.exists("/e"))).toBe(null);
  expect(world.complaints()).toEqual([]);
  expect(checkTraces(recorder.sources()).violation).toBeNull();
});

test("a session moves between an observer, another one and their master", async () => {
  const world = await startWorld({ seed: 2, servers: 2 });
  const [, , s3, s4] = world.servers as [SimServer, SimServer, SimServer, SimServer];
  expect([masterOf(s3), masterOf(s4)]).toEqual([1, 1]);
  const zk = world.client({ servers: "s3:2181,s1:2181,s4:2181", timeoutMs: 20_000 });
  await world.get(zk.create("/e", "0", { ephemeral: true }));
  const { sessionId } = zk;
  const visited = new Set<string>();
  for (let i = 0; i < 8; i++) {
    const late = zk.setData("/e", "late").catch(() => null);
    const left = world.servers.find(({ server }) =>
      [...server!.view.connections()].some((each) => each.sessionId === sessionId),
    )!;
    visited.add(left.name);
    world.network.reset(left.name, "c1");
    await world.get(late);
    await world.get(zk.setData("/e", String(i)));
    await world.run(50);
    expect(String((await world.get(zk.getData("/e"))).data)).toBe(String(i));
    expect(zk.sessionId).toBe(sessionId);
  }
  expect([...visited].sort()).toEqual(["s1", "s3", "s4"]);
  expect(world.complaints()).toEqual([]);
});

test("when its master dies, an observer continues with another one, and idle clients notice nothing", async () => {
  for (let seed = 1; seed <= 2; seed++) {
    const world = await startWorld({ seed, servers: 4, observers: 1 });
    const observer = world.server(5);
    const first = masterOf(observer)!;
    expect(first).not.toBe(world.leader()?.id);
    await world.get(world.client({ servers: "s5:2181" }).create(SHARED, ""));
    let working = true;
    const violations: string[] = [];
    let answered = 0;
    let lost = 0;
    const idle = world.client({
      servers: "s5:2181",
      observer: { stateChanged: (state) => void (state === "disconnected" && lost++) },
    });
    await world.get(idle.exists(SHARED));
    for (const path of ["/a", "/b"]) {
      void writeInPipelines({
        world,
        zk: world.client({ servers: "s5:2181" }),
        path,
        pauseMs: 3,
        working: () => working,
        wrong: (violation) => void violations.push(violation),
        answered: () => void answered++,
      });
    }
    await world.run(30 + seed * 0.7);
    world.server(first).crash(false);
    await world.run(200);
    const before = answered;
    await world.run(100);
    expect(answered).toBeGreaterThan(before + 20);
    await world.get(idle.create("/idle", "1"));
    working = false;
    await world.run(100);
    const second = masterOf(observer);
    expect([first, world.leader()?.id]).not.toContain(second);
    expect({ seed, violations, lost, complaints: world.complaints() }).toEqual({
      seed,
      violations: [],
      lost: 0,
      complaints: [],
    });
  }
});

test("when the leader dies, observers find the followers of the next one, and their writes happen once", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const world = await startWorld({ seed, observers: 1 });
    const violations: string[] = [];
    let lost = 0;
    let answered = 0;
    let working = true;
    await world.get(world.client().create(SHARED, ""));
    const zk = world.client({
      servers: "s4:2181",
      observer: { stateChanged: (state) => void (state === "disconnected" && working && lost++) },
    });
    void writeInPipelines({
      world,
      zk,
      path: "/a",
      pauseMs: 3,
      working: () => working,
      wrong: (violation) => void violations.push(violation),
      answered: () => void answered++,
    });
    await world.run(30 + seed * 0.7);
    world.leader()!.crash(false);
    await world.run(300);
    const before = answered;
    await world.run(200);
    expect(answered).toBeGreaterThan(before + 20);
    expect(masterOf(world.server(4))).not.toBe(world.leader()?.id);
    working = false;
    await world.run(100);
    violations.push(...world.complaints());
    expect({ seed, violations, lost }).toEqual({ seed, violations: [], lost: 0 });
  }
});

test("an observer returns from the leader to a follower, and its clients notice nothing", async () => {
  // A write takes longer than the pause between two, so some are always in progress.
  const world = await startWorld({
    seed: 1,
    observers: 1,
    network: { minDelayMs: 4, maxDelayMs: 8 },
  });
  const observer = world.server(4);
  const followers = world.servers.filter((each) => each !== observer && each !== world.leader());
  // With one follower left, the ensemble goes on, but that one does not serve observers.
  const [stopped, other] = followers as [SimServer, SimServer];
  const { config } = other.server!;
  other.crash(false);
  other.configure({ ...config, observerMasterPort: null });
  other.start();
  expect(await world.until(() => world.serving().length === 4, 5000)).toBe(true);
  stopped.crash(false);
  expect(await world.until(() => masterOf(observer) === world.leader()?.id, 5000)).toBe(true);
  expect(await world.until(() => world.serving().includes(observer), 5000)).toBe(true);

  await world.get(world.client({ servers: "s4:2181" }).create(SHARED, ""));
  const violations: string[] = [];
  let working = true;
  let answered = 0;
  let lost = 0;
  for (const path of ["/a", "/b"]) {
    void writeInPipelines({
      world,
      zk: world.client({
        servers: "s4:2181",
        observer: { stateChanged: (state) => void (state === "disconnected" && working && lost++) },
      }),
      path,
      pauseMs: 15,
      working: () => working,
      wrong: (violation) => void violations.push(violation),
      answered: () => void answered++,
    });
  }
  await world.run(300);
  expect(masterOf(observer)).toBe(world.leader()?.id);
  stopped.start();
  expect(await world.until(() => masterOf(observer) === stopped.id, 20_000)).toBe(true);
  expect(observersOf(world.leader()!)).toEqual([]);
  const before = answered;
  await world.run(300);
  expect(answered).toBeGreaterThan(before + 5);
  working = false;
  await world.run(100);
  violations.push(...world.complaints());
  expect({ violations, lost }).toEqual({ violations: [], lost: 0 });
});

test("observers wait for a random time before they look for a leader again", async () => {
  const delays = "observer.election.DelayMs=600\nobserver.reconnectDelayMs=400";
  const recorder = new TraceRecorder();
  const world = await startWorld({
    seed: 3,
    observers: 8,
    config: delays,
    traced: recorder.traced,
  });
  const observers = world.servers.slice(3);
  const isServing = (server: SimServer): boolean => world.serving().includes(server);
  world.leader()!.crash(false);
  expect(await world.until(() => !observers.some(isServing), 1000)).toBe(true);
  expect(
    await world.until(() => world.leader() !== undefined && world.leader() !== null, 1000),
  ).toBe(true);
  const electedMs = world.clock.nowMs;
  const returned: number[] = [];
  for (const count of [1, 8]) {
    expect(await world.until(() => observers.filter(isServing).length >= count, 2000)).toBe(true);
    returned.push(world.clock.nowMs - electedMs);
  }
  expect(returned[1]! - returned[0]!).toBeGreaterThan(200);
  expect(returned[1]).toBeLessThan(1100);
  expect(world.complaints()).toEqual([]);
  expect(checkTraces(recorder.sources()).violation).toBeNull();
});

test("an observer whose followers do not serve observers learns from the leader", async () => {
  const world = await startWorld({ seed: 1, observers: 1, config: "" });
  const observer = world.server(4);
  const { config } = observer.server!;
  observer.crash(false);
  observer.configure({ ...config, observerMasterPort: 2191 });
  observer.start();
  expect(await world.until(() => world.serving().length === 4, 3000)).toBe(true);
  expect(masterOf(observer)).toBe(world.leader()?.id);
  expect(world.server(1).server?.view.observers()).toBe(null);
});

test("an observer that was away gets the history from a follower, also as a snapshot", async () => {
  const world = await startWorld({ seed: 4, observers: 1, config: `${MASTERS}\ncommitLogCount=5` });
  const observer = world.server(4);
  const zk = world.client({ servers: "s1:2181" });
  for (let i = 0; i < 3; i++) await world.get(zk.create(`/a${i}`, "1"));
  for (const many of [3, 20]) {
    observer.crash(false);
    if (many === 20) {
      for (const area of ["log", "snap"] as const) {
        for (const file of [...observer.disk.files(area).keys()]) observer.disk.remove(area, file);
      }
    }
    for (let i = 0; i < many; i++) await world.get(zk.create(`/b${many}-${i}`, Buffer.alloc(1000)));
    observer.start();
    expect(await world.until(() => world.serving().length === 4, 10_000)).toBe(true);
    const master = world.server(masterOf(observer)!);
    expect(master).not.toBe(world.leader());
    await world.get(zk.sync("/"));
    await world.run(100);
    expect(observer.server?.database.digest).toEqual(master.server?.database.digest);
  }
  expect(world.complaints()).toEqual([]);
});

test("an observer hears of a reconfig from its master, and becomes a voter by it", async () => {
  const config = `${MASTERS}\nreconfigEnabled=true\nskipACL=yes`;
  const world = await startWorld({ seed: 5, observers: 1, config });
  const zk = world.client({ servers: "s4:2181" });
  const member = (id: number, role: string): string => `server.${id}=s${id}:2888:3888:${role};2181`;
  await world.get(zk.reconfig({ joining: [member(5, "observer")] }));
  await world.run(500);
  const { membership, peer } = world.server(4).server!.member;
  expect(membership.text).toContain("server.5=s5:2888:3888:observer");
  await world.get(zk.reconfig({ leaving: ["4", "5"] }));
  expect(await world.until(() => peer.matches("following.broadcast"), 10_000)).toBe(true);
  await world.get(zk.reconfig({ joining: [member(4, "participant")] }));
  await world.run(1000);
  expect(membership.quorum.voters).toEqual([1, 2, 3, 4]);
  expect(world.complaints()).toEqual([]);
});

test("an observer is not damaged when a master that lags truncates the snapshot from another one", async () => {
  const world = new World({
    seed: 1,
    servers: 3,
    observers: 1,
    syncLimit: 5,
    config: "observerMasterPort=2191\npreAllocSize=4",
  });
  const observer = world.server(4);
  for (const id of [1, 2, 3]) world.server(id).start();
  await world.until(() => world.serving().length === 3, 9000);
  const zk = world.client({ servers: "s3:2181" });
  await world.get(zk.create("/a", null));
  await world.run(50);
  world.network.stall("s3", "s1", 8000);
  await world.get(zk.create("/b", null));
  world.network.cut("s4", "s1");
  observer.start();
  await world.until(() => world.serving().includes(observer), 5000);
  world.network.join("s4", "s1");
  world.server(2).crash(false);
  await world.run(15_000);
  expect(observer.reports.map(({ data }) => data?.["code"])).toContain("TRUNC_BEYOND_LOG");
  expect(observer.server!.counters.repairs).toBe(0);
  expect(observer.server!.database.tree.get("/b")).toBeDefined();
});
