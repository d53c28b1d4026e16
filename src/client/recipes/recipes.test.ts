/** Recipes against production's servers in memory, with faults at critical moments. */
import { describe, expect, test } from "vitest";
import { areCollected } from "../../../harness/are-collected.ts";
import { TestEnsemble } from "../../testing/index.ts";
import {
  ClientClosed,
  CREATOR_ALL_ACL,
  LeaseLost,
  OpCode,
  OperationTimeout,
  type ZooKeeper,
} from "../index.ts";
import {
  acquireLock,
  acquireLocks,
  acquirePermit,
  acquireReadLock,
  acquireWriteLock,
  Counter,
  closeBarrier,
  currentLeader,
  dequeue,
  enqueue,
  ensurePath,
  enterBarrier,
  findServices,
  followGroup,
  followNode,
  followServices,
  groupMembers,
  inSessions,
  joinGroup,
  lead,
  openBarrier,
  passBarrier,
  registerService,
  TreeCache,
  tryLock,
  withLock,
} from "./index.ts";

/** The state of a promise now, without advancing the clock. */
async function settled<T>(ensemble: TestEnsemble, promise: Promise<T>): Promise<T | "waits"> {
  await ensemble.advance(0);
  return Promise.race([promise, Promise.resolve("waits" as const)]);
}

const ensembleOf = (t: Parameters<typeof TestEnsemble.for>[0]) =>
  TestEnsemble.for(t, { servers: 3 });

describe("locks", () => {
  test("a holder that is cut off stops by its own clock, before the next one gets a larger fence", async (t) => {
    const ensemble = await ensembleOf(t);
    const one = ensemble.connect();
    const two = ensemble.connect();
    const held = await acquireLock(one, "/locks/a");
    const next = acquireLock(two, "/locks/a");
    await ensemble.advance("1 min");

    ensemble.isolate(one);
    await ensemble.advance("11 s");
    expect(held.lost.aborted).toBe(false);

    await ensemble.advance("7 s");
    expect(held.lost.reason).toMatchObject({ name: "LeaseLost", path: "/locks/a" });
    expect(await settled(ensemble, next)).toBe("waits");
    expect((await next).fence).toBeGreaterThan(held.fence);
  });

  test("a holder keeps the lock through a short outage, and loses it with its node", async (t) => {
    const ensemble = await ensembleOf(t);
    const zk = ensemble.connect();
    const operator = ensemble.connect();
    const lease = await acquireLock(zk, "/lock");

    const dropped = ensemble.drop(zk);
    // Before the client can reconnect, which it may do at once.
    ensemble.isolate(zk);
    await dropped;
    await ensemble.advance("10 s");
    expect(lease.state).toBe("suspended");

    ensemble.heal();
    await ensemble.advance("1 min");
    expect(lease.state).toBe("holding");

    const [node] = await operator.getChildren("/lock");
    await operator.setData(`/lock/${node}`, "uses up the watch");
    await ensemble.advance(0);
    await operator.delete(`/lock/${node}`);
    await ensemble.advance(0);
    expect(lease.lost.reason.message).toBe("Lost /lock: its node was deleted");
    expect(await operator.getChildren("/lock")).toEqual([]);
  });

  test("withLock reports a loss, and tryLock does not wait", async (t) => {
    const ensemble = await ensembleOf(t);
    const one = ensemble.connect();
    const two = ensemble.connect();
    expect(await withLock(one, "/lock", () => tryLock(two, "/lock"))).toBeNull();
    await expect(withLock(one, "/lock", () => ensemble.expire(one))).rejects.toBeInstanceOf(
      LeaseLost,
    );
    await expect(withLock(one, "/lock", () => Promise.reject(new Error("own")))).rejects.toThrow(
      "own",
    );
    expect(await tryLock(two, "/lock")).toMatchObject({ state: "holding" });
  });

  test("released locks leave nothing, neither in the client nor, after a minute, in the tree", async (t) => {
    const ensemble = await TestEnsemble.for(t);
    const zk = ensemble.connect();
    const { signal } = new AbortController();

    const use = async (index: number) => {
      const lease = await acquireLock(zk, `/locks/${index}`, { signal, timeoutMs: 60_000 });
      await acquireLock(zk, `/locks/${index}`, { signal, timeoutMs: 1 }).catch(() => {});
      await lease.release();
      return new WeakRef(lease.lost);
    };
    const references = await Promise.all(Array.from({ length: 50 }, (_, index) => use(index)));

    await ensemble.advance("3 min");
    // The engine may still refer to the last one.
    expect((await areCollected(references)).filter((is) => !is).length).toBeLessThan(2);
    expect(await ensemble.tree()).toEqual({ "/locks": null });
  });

  test("a burst of contenders in one client lists the queue about once for each grant", async (t) => {
    const ensemble = await TestEnsemble.for(t);
    let listings = 0;
    const zk = ensemble.connect({
      observer: { requested: ({ op }) => (listings += Number(op === OpCode.getChildren)) },
    });
    await ensurePath(zk, "/lock");
    await Promise.all(Array.from({ length: 100 }, () => withLock(zk, "/lock", () => {})));
    expect(listings).toBeLessThan(110);
  });

  test("a waiter behind a node that it may not read is woken, even beside a cache of the lock", async (t) => {
    const ensemble = await TestEnsemble.for(t);
    const holder = ensemble.connect();
    const waiter = ensemble.connect();
    await Promise.all([holder.addAuth("digest", "ann:x"), ensurePath(holder, "/lock")]);
    const lease = await acquireLock(holder, "/lock", { acl: CREATOR_ALL_ACL });
    await TreeCache.of(waiter, "/lock");
    const next = acquireLock(waiter, "/lock");
    expect(await settled(ensemble, next)).toBe("waits");
    await lease.release();
    expect(await settled(ensemble, next)).toMatchObject({ state: "holding" });
  });

  test("if the connection is lost while a lock is requested, there is only one place in the queue", async (t) => {
    const ensemble = await ensembleOf(t);
    const one = ensemble.connect();
    const two = ensemble.connect();
    await Promise.all([one.connected(), two.connected()]);
    const asked = acquireLock(one, "/locks/a");
    for (let i = 0; i < 3; i++) await ensemble.drop(one).catch(() => {});
    const lease = await asked;
    expect(await two.getChildren("/locks/a")).toHaveLength(2);
    await lease.release();
    expect(await two.getChildren("/locks/a")).toEqual([]);
  });

  test("readers share a lock, writers do not, in the order of the requests", async (t) => {
    const ensemble = await ensembleOf(t);
    const zk = ensemble.connect();
    const readers = await Promise.all([acquireReadLock(zk, "/rw"), acquireReadLock(zk, "/rw")]);
    const writer = acquireWriteLock(zk, "/rw");
    expect(await settled(ensemble, writer)).toBe("waits");
    const late = acquireReadLock(zk, "/rw");
    expect(await settled(ensemble, late)).toBe("waits");
    for (const reader of readers) await reader.release();
    await (await writer).release();
    await (await late).release();
  });

  test("a client that gives up leaves the queue, and several locks are acquired together or not at all", async (t) => {
    const ensemble = await ensembleOf(t);
    const one = ensemble.connect();
    const two = ensemble.connect();
    const held = await acquireLock(one, "/locks/b");

    const impatient = acquireLocks(two, ["/locks/b", "/locks/a"], { timeoutMs: 5000 }).catch(
      (error) => error,
    );
    expect(await settled(ensemble, impatient)).toBe("waits");

    await ensemble.advance("5 s");
    expect(await impatient).toBeInstanceOf(OperationTimeout);

    await ensemble.advance(0);
    expect(await one.getChildren("/locks/a")).toEqual([]);
    expect(await one.getChildren("/locks/b")).toHaveLength(2);

    await held.release();
    const { leases } = await acquireLocks(two, ["/locks/b", "/locks/a"]);
    expect([...leases.keys()]).toEqual(["/locks/a", "/locks/b"]);
  });

  test("a semaphore has as many holders as permits", async (t) => {
    const ensemble = await ensembleOf(t);
    const clients = Array.from({ length: 5 }, () => ensemble.connect());
    let holders = 0;
    let most = 0;

    await Promise.all(
      clients.map(async (zk) => {
        const permit = await acquirePermit(zk, "/permits", 2);
        most = Math.max(most, ++holders);
        await zk.wait(10);
        holders--;
        await permit.release();
      }),
    );

    expect(most).toBe(2);
  });
});

test("when a leader's process dies, the next candidate leads", async (t) => {
  const ensemble = await ensembleOf(t);
  const one = ensemble.connect();
  const two = ensemble.connect();
  await lead(one, "/leader", "one");
  const candidacy = lead(two, "/leader", "two");
  expect(String(await currentLeader(two, "/leader"))).toBe("one");
  await ensemble.expire(one);
  await candidacy;
  expect(String(await currentLeader(two, "/leader"))).toBe("two");
});

test("barriers block clients until all have arrived, and until all have finished", async (t) => {
  const ensemble = await ensembleOf(t);
  const one = ensemble.connect();
  const two = ensemble.connect();
  const three = ensemble.connect();

  await closeBarrier(one, "/gate");
  const passing = passBarrier(two, "/gate");
  expect(await settled(ensemble, passing)).toBe("waits");

  await openBarrier(one, "/gate");
  await passing;

  const first = enterBarrier(one, "/work", 3);
  const second = enterBarrier(two, "/work", 3);
  expect(await settled(ensemble, first)).toBe("waits");

  const members = await Promise.all([first, second, enterBarrier(three, "/work", 3)]);
  const left = members[0]?.leave();
  expect(await settled(ensemble, left as Promise<void>)).toBe("waits");

  const alsoLeft = members[1]?.leave();
  // The third never leaves: its session ends.
  await ensemble.expire(three);
  await Promise.all([left, alsoLeft]);
  expect(await one.getChildren("/work")).toEqual([]);
});

test("concurrent increments of a counter are all counted", async (t) => {
  const ensemble = await ensembleOf(t);
  const clients = Array.from({ length: 4 }, () => ensemble.connect());
  await Promise.all(
    clients.flatMap((zk) => [new Counter(zk, "/c/n").add(1), new Counter(zk, "/c/n").add(10)]),
  );
  expect(await new Counter(clients[0] as ZooKeeper, "/c/n").get()).toBe(44);
  await expect(new Counter(clients[0] as ZooKeeper, "/c/n", { bytes: 4 }).get()).rejects.toThrow(
    "this counter needs exactly 4",
  );
});

test("each item of a queue is taken by one client, in order", async (t) => {
  const ensemble = await ensembleOf(t);
  const one = ensemble.connect();
  const two = ensemble.connect();
  const waiting = [dequeue(one, "/q"), dequeue(two, "/q")];
  expect(await settled(ensemble, waiting[0] as Promise<unknown>)).toBe("waits");
  for (const item of ["a", "b", "c"]) await enqueue(one, "/q", item);
  const taken = await Promise.all([...waiting, dequeue(one, "/q")]);
  expect(taken.map(String).sort()).toEqual(["a", "b", "c"]);
});

test("a cache is up to date again after a lost connection", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/t/a": "1", "/t/b": "1" } });
  const zk = ensemble.connect();
  const other = ensemble.connect();
  const cache = await TreeCache.of(zk, "/t");
  const changes = cache.changes();

  expect([...cache.entries()].map(([path]) => path).sort()).toEqual(["/t", "/t/a", "/t/b"]);

  await other.setData("/t/a", "2");
  await ensemble.advance(0);
  await ensemble.drop(zk);
  await Promise.all([other.delete("/t/b"), other.create("/t/c", "3"), other.setData("/t/a", "4")]);
  await zk.connected();
  await ensemble.advance(0);
  expect(String(cache.get("/t/a")?.data)).toBe("4");
  expect([...cache.entries()].map(([path]) => path).sort()).toEqual(["/t", "/t/a", "/t/c"]);

  cache.close();
  const told: string[] = [];
  for await (const { type, path, node } of changes) told.push(`${type} ${path} ${node.data}`);
  expect(told[0]).toBe("changed /t/a 2");
  expect(told.slice(1).sort()).toEqual(["added /t/c 3", "changed /t/a 4", "removed /t/b 1"]);
});

test("a node is followed through creation, change and deletion", async (t) => {
  const ensemble = await ensembleOf(t);
  const zk = ensemble.connect();
  const other = ensemble.connect();
  const states = followNode(zk, "/config");
  const next = async () => {
    const { value } = await states.next();
    return value == null ? null : String(value.data);
  };

  expect(await next()).toBeNull();

  await other.create("/config", "1");
  expect(await next()).toBe("1");

  await other.setData("/config", "2");
  await other.setData("/config", "3");
  expect(await next()).toBe("3");

  await other.delete("/config");
  expect(await next()).toBeNull();
});

test("services can be found, are registered again after a deletion and in a new session, and end with their client", async (t) => {
  const ensemble = await ensembleOf(t);
  const server = ensemble.connect();
  const client = ensemble.connect();
  const web = await registerService(server, "/services", {
    name: "web",
    address: "10.0.0.1",
    port: 80,
  });

  const found = followServices(client, "/services", "web");
  expect((await found.next()).value).toMatchObject([
    { id: web.instance.id, port: 80, serviceType: "DYNAMIC" },
  ]);

  await client.delete(`/services/web/${web.instance.id}`);
  await ensemble.advance(0);
  expect(await findServices(client, "/services", "web")).toHaveLength(1);

  await ensemble.expire(server);
  await ensemble.advance(0);
  expect((await client.exists(`/services/web/${web.instance.id}`))?.ephemeralOwner).toBe(
    server.sessionId,
  );
  expect(web.lost.aborted).toBe(false);

  await server.close();
  expect(await findServices(client, "/services", "web")).toEqual([]);
  expect(web.lost.aborted).toBe(true);
});

test("a group's members are those whose sessions live", async (t) => {
  const ensemble = await ensembleOf(t);
  const one = ensemble.connect();
  const two = ensemble.connect();

  await joinGroup(one, "/group", "one", "1");
  const second = await joinGroup(two, "/group", "two", "2");
  expect(new Map(await groupMembers(one, "/group"))).toEqual(
    new Map([
      ["one", Buffer.from("1")],
      ["two", Buffer.from("2")],
    ]),
  );

  await second.release();
  expect([...(await groupMembers(one, "/group")).keys()]).toEqual(["one"]);
});

test("a member waits for the node of a crashed predecessor, and never takes the name of a living one", async (t) => {
  const ensemble = await ensembleOf(t);
  const one = ensemble.connect();
  const two = ensemble.connect();

  await joinGroup(one, "/group", "name", "one");
  await expect(joinGroup(two, "/group", "name", "two")).rejects.toThrow(
    "/group/name exists and belongs to the session",
  );
  expect((await two.exists("/group"))?.cversion).toBe(1);

  ensemble.isolate(one);
  await joinGroup(two, "/group", "name", "two");
  ensemble.heal();
  await ensemble.advance("1 min");
  expect(await ensemble.tree("/group")).toEqual({ "/group": null, "/group/name": "two" });
});

test("300 members that join one by one cost a follower little more than 300 requests", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  let requests = 0;
  const zk = ensemble.connect({ observer: { requested: () => requests++ } });
  const members = ensemble.connect();
  const groups = followGroup(zk, "/group");
  await groups.next();
  for (let count = 1; count <= 300; count++) {
    await joinGroup(members, "/group", `member-${count}`);
    expect((await groups.next()).value.size).toBe(count);
  }
  expect(requests).toBeLessThan(310);
});

test("a loop that begins while another on its path ends stays current, and all end with the client", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "0" } });
  const zk = ensemble.connect();
  const stop = new AbortController();

  await followNode(zk, "/a", { signal: stop.signal }).next();
  const loop = followNode(zk, "/a");
  const first = loop.next();
  stop.abort();
  expect((await first).value.value).toBe("0");

  await zk.setData("/a", "1");
  expect((await loop.next()).value.value).toBe("1");

  const cache = await TreeCache.of(zk, "/a");
  const ends = [loop.next(), cache.changes().next()];
  await zk.close();
  for (const end of [...ends, cache.changes().next()]) {
    expect(await end).toMatchObject({ done: true });
  }
});

test("without a connection, every call ends on time, and none has an effect later", async (t) => {
  const ensemble = await ensembleOf(t);
  const zk = ensemble.connect();
  const lease = await acquireLock(zk, "/held");
  const member = await joinGroup(zk, "/joined", "a");

  ensemble.isolate(zk);
  await ensemble.drop(zk);

  const before = ensemble.nowMs;
  const limits = { timeoutMs: 2500 };
  await Promise.all([lease.release(), member.release()]);

  const outcomes = await Promise.allSettled([
    ...[acquireLock, acquireReadLock, tryLock, closeBarrier, openBarrier, passBarrier].map((it) =>
      it(zk, "/a", limits),
    ),
    ...[dequeue, ensurePath, currentLeader, groupMembers, TreeCache.of].map((it) =>
      it(zk, "/b", limits),
    ),
    ...[acquirePermit, enterBarrier].map((it) => it(zk, "/c", 1, limits)),
    ...[lead, enqueue].map((it) => it(zk, "/d", "data", limits)),
    acquireLocks(zk, ["/e"], limits),
    registerService(zk, "/f", { name: "web", address: "a" }, limits),
    new Counter(zk, "/g").add(1, limits),
  ]);

  expect(ensemble.nowMs - before).toBe(2500);
  for (const outcome of outcomes) {
    expect(outcome).toMatchObject({ reason: { name: "OperationTimeout", outcomeUnknown: false } });
  }

  ensemble.heal();
  await ensemble.advance("20 s");
  expect(await ensemble.tree()).toEqual({ "/held": null, "/joined": null });
});

test("an item whose removal is under way when the consumer gives up is put back", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const zk = ensemble.connect();
  await enqueue(zk, "/q", "a");
  ensemble.slowDisk(1, "1 s");
  await expect(dequeue(zk, "/q", { timeoutMs: 100 })).rejects.toMatchObject({
    outcomeUnknown: true,
  });
  expect(String(await dequeue(zk, "/q"))).toBe("a");
});

test.for(["abort, close", "close, abort", "close"])(
  "an orderly end (%s) loses no item",
  async (order, t) => {
    const ensemble = await TestEnsemble.for(t);
    const zk = ensemble.connect();
    await enqueue(zk, "/q", "a");
    ensemble.slowDisk(1, "1 s");

    const stop = new AbortController();
    const taken = dequeue(zk, "/q", { signal: stop.signal }).then(String, () => null);
    await ensemble.advance("100 ms");

    if (order.startsWith("close")) {
      void zk.close();
      await expect(zk.create("/late")).rejects.toBeInstanceOf(ClientClosed);
    }
    if (order.includes("abort")) stop.abort();

    const item = await taken;
    await zk.close();
    expect([item, ...Object.values(await ensemble.tree("/q"))].filter(Boolean)).toEqual(["a"]);
  },
);

test("work continues in a new session when the old one has expired", async (t) => {
  const ensemble = await ensembleOf(t);
  const seen: bigint[] = [];
  const stop = new AbortController();

  const work = inSessions(
    ensemble.connectString,
    async (zk, lost) => {
      await joinGroup(zk, "/group", "worker");
      seen.push(zk.sessionId);
      if (seen.length === 1) void ensemble.expire(zk);
      if (seen.length === 3) return "done";
      await new Promise((resolve) => lost.addEventListener("abort", resolve));
      return "lost";
    },
    { signal: stop.signal },
  ).catch((error) => error);

  while (seen.length < 2) await ensemble.advance("1 s");
  expect(await ensemble.tree("/group")).toEqual({ "/group": null, "/group/worker": null });

  stop.abort(new Error("shut down"));
  expect(await settled(ensemble, work)).toMatchObject({ message: "shut down" });
  expect(await ensemble.tree("/group")).toEqual({ "/group": null });

  await expect(acquireLock(await closed(ensemble), "/x")).rejects.toBeInstanceOf(ClientClosed);
});

async function closed(ensemble: TestEnsemble): Promise<ZooKeeper> {
  const zk = ensemble.connect();
  await zk.close();
  return zk;
}
