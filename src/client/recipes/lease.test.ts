/** What a lease guards, and what must not cost it. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import { BadVersion, LeaseLost } from "../index.ts";
import { acquireLock, acquireLocks, Counter, enqueue, type GuardedClient, lead } from "./index.ts";

const WRITES: Readonly<Record<string, (zk: GuardedClient) => Promise<unknown>>> = {
  create: (zk) => zk.create("/new", "x", { sequential: true, parents: false }),
  "create with parents": (zk) => zk.create("/a/b/c", "x", { parents: true }),
  delete: (zk) => zk.delete("/data/leaf", 0),
  deleteAll: (zk) => zk.deleteAll("/data"),
  setData: (zk) => zk.setData("/data", "x").then(({ version }) => version),
  set: (zk) => zk.set("/a/b", "x"),
  update: (zk) => zk.update("/data", (text) => `${text}x`),
  multi: (zk) => zk.multi([{ type: "delete", path: "/data/leaf" }]),
  transaction: (zk) => zk.transaction().check("/data", 0).create("/new").commit(),
  with: (zk) => zk.with({ retry: true, linearizable: true }).update("/data", () => "x"),
  Counter: (zk) => new Counter(zk, "/count").add(1),
  enqueue: (zk) => enqueue(zk, "/queue", "x"),
};
const tree = { "/data": "0", "/data/leaf": "" };

test.for(Object.entries(WRITES))(
  "%s does the same under a lease as without one",
  async ([, write], t) => {
    const outcome = async (isGuarded: boolean) => {
      const ensemble = await TestEnsemble.for(t, { tree });
      const zk = ensemble.connect();
      const lease = await acquireLock(zk, "/lock");
      return [await write(isGuarded ? lease.zk : zk), await ensemble.tree()];
    };
    expect(await outcome(true)).toEqual(await outcome(false));
  },
);

test.for(Object.entries(WRITES))(
  "the server refuses %s of a holder that knows of no loss",
  async ([, write], t) => {
    const ensemble = await TestEnsemble.for(t, { tree });
    const zk = ensemble.connect();
    const locks = await acquireLocks(zk, ["/kept", "/lock"]);
    // The holder does not notice the loss, so only the server can refuse the write.
    for (const { guard } of locks.leases.values()) guard.loss = () => null;

    await ensemble.connect().deleteAll("/lock");
    const before = await ensemble.tree();

    await expect(write(locks.zk)).rejects.toMatchObject({
      name: "LeaseLost",
      path: "/lock",
      outcomeUnknown: false,
    });
    expect(await ensemble.tree()).toEqual(before);
  },
);

test("a lease passes on the errors of its writes, and refuses what it cannot guard", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree });
  const { zk, resign } = await lead(ensemble.connect(), "/leader", "");
  const error = await zk.setData("/data", "", 7).catch((it) => it);
  expect(error).toBeInstanceOf(BadVersion);
  expect(error).toMatchObject({ path: "/data", results: [error.code] });
  expect(() => zk.setAcl("/data", [])).toThrow("lease.zk cannot run setAcl");
  await resign();
  await expect(zk.getData("/data")).rejects.toThrow("Lost /leader: it was released");
});

test.for(["aborted", "reason", "throwIfAborted"] as const)(
  "lost.%s asks the clock before its timer",
  async (way, t) => {
    const ensemble = await TestEnsemble.for(t);
    const zk = ensemble.connect();
    const signals = [
      (await acquireLock(zk, "/a")).lost,
      (await acquireLocks(zk, ["/b", "/c"])).lost,
    ];

    // The clock jumps past the timeout, but no timer fires.
    const laterMs = zk.core.environment.monotonicMs() + zk.sessionTimeoutMs;
    Object.defineProperty(zk.core, "environment", {
      value: { ...zk.core.environment, monotonicMs: () => laterMs },
    });

    for (const lost of signals) {
      if (way === "throwIfAborted") {
        expect(() => lost.throwIfAborted()).toThrow(LeaseLost);
      } else {
        expect(lost[way]).toBeTruthy();
      }
    }
  },
);

/** As in production. Without them, a silent leader stops all writes for syncLimit. */
const HEARTBEATS = "zoetrope.suspectAfter=500";
const SERVERS = [1, 2, 3];
const FAILURES: Readonly<Record<string, (ensemble: TestEnsemble, server: number) => void>> = {
  freezes: (ensemble, server) => ensemble.pause(server),
  dies: (ensemble, server) => ensemble.kill(server),
  "is cut off": (ensemble, server) =>
    ensemble.partition(
      [server],
      SERVERS.filter((other) => other !== server),
    ),
  "waits for its disk": (ensemble, server) => ensemble.slowDisk(server, "10 min"),
  "has a full disk": (ensemble, server) => ensemble.fullDisk(server),
};

test.for(Object.entries(FAILURES))(
  "no lease is lost if one server %s",
  { timeout: 120_000 },
  async ([, fail]) => {
    const runs = fc.record({
      seed: fc.nat(),
      server: fc.constantFrom(...SERVERS),
      sessionTimeoutMs: fc.constantFrom(6000, 10_000, 30_000),
      backlog: fc.constantFrom(0, 100),
    });

    const property = fc.property(runs, async ({ seed, server, sessionTimeoutMs, backlog }) => {
      await using ensemble = await TestEnsemble.start({
        servers: 3,
        seed,
        tree,
        config: HEARTBEATS,
      });

      const leases = [];
      // So the failure meets them at all points between two renewals.
      for (let count = 0; count < 8; count++) {
        await ensemble.advance(sessionTimeoutMs / 40);
        leases.push(await lead(ensemble.connect({ sessionTimeoutMs }), `/leader${count}`, ""));
      }

      fail(ensemble, server);
      const reads = leases.flatMap(({ zk }) =>
        Array.from({ length: backlog }, () => zk.with({ retry: true }).get("/data")),
      );
      const answers = Promise.allSettled(reads);
      await ensemble.advance(sessionTimeoutMs);

      expect(leases.map(({ state }) => state)).toEqual(leases.map(() => "holding"));
      expect((await answers).filter(({ status }) => status === "rejected")).toEqual([]);
    });

    await fc.assert(property, { numRuns: Number(process.env["RECIPE_RUNS"] ?? 8) });
  },
);

test("a renewal overtakes the holder's own writes, which keep their order through an election", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree });
  const client = ensemble.connect({ sessionTimeoutMs: 10_000, shuffle: false });
  const { zk, lost } = await acquireLock(client, "/lock");

  for (const server of SERVERS) ensemble.slowDisk(server, "300 ms");
  const writes = Promise.all(
    Array.from({ length: 2000 }, (_, version) => zk.setData("/data", "", version)),
  );
  await ensemble.advance("2 s");
  expect(client.core.stream.window.holdsBack).toBe(true);

  for (const server of SERVERS) ensemble.slowDisk(server, 0);
  ensemble.kill(ensemble.leader!);
  expect((await writes).at(-1)?.version).toBe(2000);
  expect(lost.aborted).toBe(false);
  expect(client.generation).toBe(1);
});

test.for([true, false])(
  "idle holders write unless their syncs are confirmed: %s",
  async (confirms, t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const clients = Array.from({ length: 6 }, () => ensemble.connect());
    if (!confirms) for (const zk of clients) zk.sync = zk.sync.bind(zk, "/");
    const leases = await Promise.all(clients.map((zk, index) => acquireLock(zk, `/lock${index}`)));
    await ensemble.advance("1 min");
    const before = clients[0]!.lastZxid;
    await ensemble.advance("1 min");
    expect(new Set(leases.map(({ state }) => state))).toEqual(new Set(["holding"]));
    if (confirms) expect(clients[0]!.lastZxid).toBe(before);
    else expect(clients[0]!.lastZxid).not.toBe(before);
  },
);

test("a holder stays at its server if every renewal becomes slow", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const zk = ensemble.connect();
  const lease = await acquireLock(zk, "/lock");
  const sync = zk.sync.bind(zk);
  zk.sync = (path) => zk.wait(8500).then(() => sync(path));
  await ensemble.advance("5 min");
  expect(lease.state).toBe("holding");
  expect(zk.generation).toBe(1);
});
