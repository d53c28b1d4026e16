import { connect as connectSocket } from "node:net";
import { describe, expect, test, vi } from "vitest";
import { ConnectionLoss, connect, SessionExpired } from "../client/index.ts";
import { acquireLock, dequeue } from "../client/recipes/index.ts";
import { TestEnsemble } from "./index.ts";

test("an application connects by the connect string without a port, and time does not pass by itself", async () => {
  await using ensemble = await TestEnsemble.start({ servers: 3, tree: { "/app/config": "on" } });
  const zk = connect(ensemble.connectString);
  const before = ensemble.nowMs;
  expect(String((await zk.getData("/app/config")).data)).toBe("on");
  await zk.create("/app/job-", "1", { sequential: true });
  expect(await ensemble.tree()).toEqual({
    "/app": null,
    "/app/config": "on",
    "/app/job-0000000001": "1",
  });
  expect(ensemble.nowMs).toBe(before);
});

test("a session expires after its timeout, unless its client is connected", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const zk = ensemble.connect({ renewSession: false });
  const witness = ensemble.connect();

  await zk.create("/here", "", { ephemeral: true });
  await ensemble.advance("5 min");
  expect(await witness.exists("/here")).not.toBeNull();

  const gone = new Promise((resolve) => witness.exists("/here", resolve));
  ensemble.isolate(zk);
  await ensemble.advance("29 s");
  expect(await witness.exists("/here")).not.toBeNull();

  await ensemble.advance("2 s");
  expect(await gone).toMatchObject({ type: "NodeDeleted", path: "/here" });

  ensemble.heal();
  await expect(zk.connected()).rejects.toBeInstanceOf(SessionExpired);
});

test("a test can expire a session at once; a disconnected client keeps its session", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const doomed = ensemble.connect({ renewSession: false });
  const dropped = ensemble.connect();
  await Promise.all([
    doomed.create("/a", "", { ephemeral: true }),
    dropped.create("/b", "", { ephemeral: true }),
  ]);

  await ensemble.expire(doomed);
  await ensemble.drop(dropped);
  expect(Object.keys(await ensemble.tree())).toEqual(["/b"]);

  await dropped.setData("/b", "still here");
  expect(dropped.generation).toBe(2);
  await expect(doomed.exists("/a")).rejects.toBeInstanceOf(SessionExpired);
});

describe("faults", () => {
  test("when a leader dies, the others continue, and after its restart it has all data", async (t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const zk = ensemble.connect();
    await zk.create("/a", "1");

    const first = ensemble.leader as number;
    ensemble.kill(first, { power: true });
    await ensemble.ready();
    expect(ensemble.leader).not.toBe(first);

    await zk.setData("/a", "2");
    ensemble.restart(first);
    await ensemble.ready();

    for (const server of [1, 2, 3]) if (server !== first) ensemble.kill(server);
    ensemble.restart(first === 1 ? 2 : 1);
    await ensemble.ready();
    expect(await ensemble.tree()).toEqual({ "/a": "2" });
  });

  test("a minority cannot write", async (t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const old = ensemble.leader as number;
    const others = [1, 2, 3].filter((server) => server !== old);
    const zk = connect(ensemble.connectString.split(",")[old - 1] as string);
    await zk.create("/a");

    ensemble.partition([old], others);
    await expect(zk.setData("/a", "lost")).rejects.toBeInstanceOf(ConnectionLoss);

    await ensemble.advance("30 s");
    expect(others).toContain(ensemble.leader);

    ensemble.heal();
    await ensemble.ready();
    expect(await ensemble.tree()).toEqual({ "/a": null });
  });

  test("a slow disk delays writes by its latency, and a paused server delays only itself", async (t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const zk = ensemble.connect();
    await zk.connected();

    for (const server of [1, 2, 3]) ensemble.slowDisk(server, "200 ms");
    const before = ensemble.nowMs;
    await zk.create("/slow");
    expect(ensemble.nowMs - before).toBeGreaterThanOrEqual(200);

    for (const server of [1, 2, 3]) ensemble.slowDisk(server, 0);
    const follower = [1, 2, 3].find(
      (server) => server !== ensemble.leader && !zk.server.startsWith(`s${server}.`),
    ) as number;
    ensemble.pause(follower);
    await zk.create("/paused");
    ensemble.resume(follower);
    await ensemble.ready();
  });

  test("the same seed gives the same run", async () => {
    const run = async (seed: number) => {
      await using ensemble = await TestEnsemble.start({ servers: 3, seed });
      const zk = ensemble.connect();
      const stat = (await zk.create2("/a")).stat;
      ensemble.kill(ensemble.leader as number, { power: true });
      await ensemble.ready();
      return [zk.sessionId, stat.ctime, ensemble.nowMs, ensemble.leader];
    };
    expect(await run(7)).toEqual(await run(7));
  });
});

test("`reset` restores the tree and earlier clients", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/users/ada": "1" } });
  const zk = ensemble.connect({ renewSession: false });
  await zk.connected();
  const clean = ensemble.snapshot();

  for (const name of ["one", "two"]) {
    await zk.create(`/users/${name}`);
    await zk.setData("/users/ada", name);
    const late = ensemble.connect({ renewSession: false });
    await late.connected();

    await ensemble.reset(clean);
    expect(await ensemble.tree()).toEqual({ "/users": null, "/users/ada": "1" });
    expect((await zk.getData("/users/ada")).stat.version).toBe(0);
    await expect(late.exists("/")).rejects.toBeInstanceOf(SessionExpired);
  }

  await ensemble.reset();
  await expect(zk.exists("/")).rejects.toBeInstanceOf(SessionExpired);
});

test("a single server is an ensemble too and can be reset", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  await ensemble.fill({ "/a": "1" });
  await ensemble.reset();
  expect(await ensemble.tree()).toEqual({});
});

test("an ensemble works even if a test replaces the process's timers", async (t) => {
  vi.useFakeTimers();
  try {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const zk = ensemble.connect();
    await zk.create("/a");
    await ensemble.advance("1 min");
    expect(await zk.exists("/a")).not.toBeNull();
  } finally {
    vi.useRealTimers();
  }
});

test("with ports, clients in other processes are served, and remain connected when time is advanced", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, ports: true });
  expect(ensemble.connectString).toMatch(/^(127\.0\.0\.1:\d+,?){3}$/);

  const outside = connect(ensemble.connectString);
  await outside.create("/a", "", { ephemeral: true });
  await ensemble.advance("2 min");
  expect(outside.state).toBe("connected");

  const port = Number(/:(\d+)/.exec(ensemble.connectString)?.[1]);
  const socket = connectSocket(port, "127.0.0.1", () => socket.write("ruok"));
  expect(
    await new Promise((resolve) => socket.once("data", (answer) => resolve(String(answer)))),
  ).toBe("imok");

  await outside.close();
  expect(await ensemble.tree()).toEqual({});
});

test("with ports, the shortest session of a silent client outlives an advance", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, ports: true });
  const port = Number(/:(\d+)/.exec(ensemble.connectString)?.[1]);
  const socket = connectSocket(port, "127.0.0.1");
  t.onTestFinished(() => void socket.destroy());

  // A ConnectRequest with a timeout of 1000 ms and an empty password.
  const request = Buffer.alloc(32);
  request.writeInt32BE(28, 0);
  request.writeInt32BE(1000, 16);
  socket.write(request);
  await new Promise((resolve) => socket.once("data", resolve));

  await ensemble.advance("20 s");
  const asking = connectSocket(port, "127.0.0.1", () => asking.write("cons"));
  expect(String(await asking.toArray())).toContain("to=1000");
});

describe("time", () => {
  test("passes for a lock that the test waits for, up to its time limit", async (t) => {
    const ensemble = await TestEnsemble.for(t);
    const zk = ensemble.connect();
    await acquireLock(zk, "/lock");
    const before = ensemble.nowMs;
    await expect(acquireLock(zk, "/lock", { timeoutMs: 900_000 })).rejects.toMatchObject({
      name: "OperationTimeout",
    });
    expect(ensemble.nowMs - before).toBe(900_000);
  });

  test("passes no further than `advance` says, even while a call waits", async (t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });
    const zk = ensemble.connect();
    await zk.connected();
    ensemble.isolate(zk);
    zk.exists("/").catch(() => {});
    const before = ensemble.nowMs;
    await ensemble.advance("1 s");
    await ensemble.tree();
    expect(ensemble.nowMs - before).toBe(1000);
  });

  test.for(["manual", "stopped"])(
    "stands still for a recipe and for `wait` if the clock is %s",
    async (kind, t) => {
      const ensemble = await TestEnsemble.for(t, kind === "manual" ? { clock: "manual" } : {});
      void dequeue(ensemble.connect(), "/queue");
      void ensemble.connect().wait(60_000);
      await ensemble.advance(0);
      if (kind === "stopped") await ensemble.stop();
      const before = ensemble.nowMs;
      await new Promise((resolve) => setTimeout(resolve, 250));
      expect(ensemble.nowMs).toBe(before);
    },
  );
});

test.for([1, 2, 3])(
  "`ready` waits for a leader of the majority when server %i is cut off or paused",
  async (id, t) => {
    const ensemble = await TestEnsemble.for(t, { servers: 3 });

    ensemble.partition(
      [id],
      [1, 2, 3].filter((other) => other !== id),
    );
    await ensemble.ready();
    expect(ensemble.leader).not.toBe(id);

    await ensemble.advance("30 s");
    await ensemble.ready();
    ensemble.heal();
    await ensemble.ready();

    ensemble.pause(id);
    await ensemble.ready();
    expect(ensemble.leader).not.toBe(id);
  },
);

test("wrong arguments are reported in one sentence", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  expect(() => ensemble.kill(2)).toThrow(
    "There is no server 2. The servers of this ensemble are numbered 1 to 1.",
  );
  await expect(ensemble.advance("soon" as never)).rejects.toThrow('"soon" is not a duration');
});
