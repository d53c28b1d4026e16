/** Session handling as applications do it, against production's servers in memory. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import {
  ConnectionLoss,
  CREATOR_ALL_ACL,
  connect,
  OperationTimeout,
  type RequestDiagnostics,
  SessionExpired,
  type WatchedEvent,
} from "../index.ts";

test("a watch loop yields every change, and an event that signals possible gaps after a lost connection", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/a": "0" } });
  const zk = ensemble.connect();
  const other = ensemble.connect();
  const values: string[] = [];
  const loop = (async () => {
    for await (const _ of zk.watch("/a")) {
      values.push(String((await zk.with({ retry: true }).getData("/a")).data));
      if (values.at(-1) === "end") break;
    }
  })();

  await ensemble.advance(0);
  await other.setData("/a", "1");
  await ensemble.advance(0);

  await ensemble.drop(zk);
  await other.setData("/a", "while away");
  await zk.connected();
  await ensemble.advance(0);
  // The server that it comes back to may be a little behind: then the last value is read twice.
  expect(values.filter((value, index) => value !== values[index - 1])).toEqual([
    "0",
    "1",
    "while away",
  ]);

  await other.setData("/a", "end");
  await loop;
  // The watch has been removed on the server too.
  await expect(zk.removeWatches("/a")).rejects.toThrow("No such watcher");
});

test("events between two iterations are kept; the loop ends with its signal or its client", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 1, tree: { "/a": "" } });
  const zk = ensemble.connect();
  const events = zk.watch("/a", { recursive: true });
  await ensemble.advance(0);

  await Promise.all([zk.create("/a/x"), zk.create("/a/y"), zk.delete("/a/x")]);

  const received: (string | null)[] = [];
  for (let i = 0; i < 4; i++) {
    received.push(((await events.next()) as IteratorYieldResult<WatchedEvent>).value.path);
  }
  expect(received).toEqual([null, "/a/x", "/a/y", "/a/x"]);

  // A loop with a signal ends with that signal.
  const stopped = new AbortController();
  const aborted = zk.watch("/a", { signal: stopped.signal });
  await aborted.next();
  stopped.abort(new Error("enough"));
  await expect(aborted.next()).rejects.toThrow("enough");
  expect(await aborted.next()).toMatchObject({ done: true });

  await ensemble.expire(zk);
  expect((await events.next()).value).toMatchObject({ type: "None" });

  await zk.create("/a/z");
  expect((await events.next()).value).toMatchObject({ type: "NodeCreated", path: "/a/z" });

  await zk.close();
  expect(await events.next()).toMatchObject({ done: true });

  const mortal = ensemble.connect({ renewSession: false });
  const ending = mortal.watch("/a");
  await ending.next();
  await ensemble.expire(mortal);
  await expect(ending.next()).rejects.toBeInstanceOf(SessionExpired);
});

test("all states are yielded in order, and the loop ends after the last one", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const zk = ensemble.connect();
  const states = zk.states();

  await zk.connected();
  await ensemble.drop(zk);
  await zk.connected();
  await zk.close();

  const seen: string[] = [];
  for await (const state of states) seen.push(state);
  expect(seen).toEqual([
    "Disconnected",
    "SyncConnected",
    "Disconnected",
    "SyncConnected",
    "Closed",
  ]);
});

test("await using closes the session", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  {
    await using zk = ensemble.connect();
    await zk.create("/here", "", { ephemeral: true });
  }
  expect(await ensemble.tree()).toEqual({});
});

test("time limits and signals end a pending operation", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const zk = ensemble.connect({ sessionTimeoutMs: 30_000 });
  await zk.create("/a");
  ensemble.isolate(zk);
  const before = ensemble.nowMs;
  await expect(zk.with({ timeoutMs: 500 }).getData("/a")).rejects.toBeInstanceOf(OperationTimeout);
  expect(ensemble.nowMs - before).toBe(500);
  const signal = AbortSignal.abort(new Error("no longer needed"));
  await expect(zk.with({ signal }).getData("/a")).rejects.toThrow("no longer needed");
  ensemble.heal();
  await zk.with({ timeoutMs: 5000, retry: true }).getData("/a");
});

test("ConnectionLoss tells whether a write may have taken effect and why the connection was lost; reads are retried", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 1 });
  const zk = ensemble.connect();
  await zk.create("/a");

  ensemble.pause(1);
  const sent = zk.setData("/a", "1").catch((error) => error);
  await ensemble.advance(0);
  ensemble.kill(1);
  const loss = await sent;
  expect(loss).toBeInstanceOf(ConnectionLoss);
  expect(loss).toMatchObject({
    outcomeUnknown: true,
    message: expect.stringContaining("may have taken effect"),
  });
  expect(String(loss.cause)).toContain("connection reset");

  const unsent = await zk.setData("/a", "2").catch((error) => error);
  expect(unsent.outcomeUnknown).toBe(false);
  expect(unsent.path).toBe("/a");

  setTimeout(() => ensemble.restart(1), 1);
  const { data } = await zk.with({ retry: true }).getData("/a");
  expect(String(data)).not.toBe("2");
});

test("subscribers receive every operation; without subscribers nothing is computed", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const zk = ensemble.connect();
  await zk.connected();
  const received: unknown[] = [];

  const listener = (message: unknown): void => {
    const { operation, path, err, durationMs } = message as RequestDiagnostics;
    received.push([operation, path, err, durationMs]);
  };
  subscribe("zoetrope:request", listener);

  try {
    await zk.create("/a");
    await zk.getData("/b").catch(() => {});
  } finally {
    unsubscribe("zoetrope:request", listener);
  }

  await zk.getData("/a");
  expect(received).toEqual([
    ["create", "/a", 0, 0],
    ["getData", "/b", -101, 0],
  ]);
});

test("several reads are executed at the same moment, and getConfig returns the configuration", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/a/b": "1" } });
  const zk = ensemble.connect();
  const results = await zk.multiRead([
    { type: "getData", path: "/a/b" },
    { type: "getChildren", path: "/a" },
    { type: "getData", path: "/nowhere" },
  ]);

  expect(results).toMatchObject([
    { type: "getData", data: Buffer.from("1") },
    { type: "getChildren", children: ["b"] },
    { type: "error", error: { name: "NoNode" } },
  ]);
  expect(String((await zk.getConfig()).data)).toMatch(/^server\.1=.*version=/s);
});

test("a client that is cut off gives its session up after 4/3 of the timeout, and begins a new one", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const zk = ensemble.connect({ sessionTimeoutMs: 6000 });
  const states: string[] = [];
  zk.onState((state) => states.push(state));

  await zk.addAuth("digest", "ann:secret");
  await zk.create("/own", "1", { acl: CREATOR_ALL_ACL });
  const first = zk.sessionId;

  ensemble.isolate(zk);
  await ensemble.advance(7999);
  expect(states).toEqual(["SyncConnected", "Disconnected"]);

  // One more millisecond makes it 4/3 of the timeout.
  const retrying = zk.with({ retry: true });
  const read = retrying.get("/own");
  const write = retrying.setData("/own", "2").catch((error) => error);
  const update = retrying.update("/own", () => "3").catch((error) => error);
  await ensemble.advance(1);
  expect(states.at(-1)).toBe("Expired");
  expect(await write).toMatchObject({ name: "SessionExpired", outcomeUnknown: false });

  ensemble.heal();
  expect((await read).value).toBe("1");
  expect(await update).toMatchObject({ name: "SessionExpired", outcomeUnknown: false });
  expect(zk.sessionId).not.toBe(first);
  expect(zk.ended.aborted).toBe(false);
});

test("a write that has reached its limit is never sent, and those that wait keep their order", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "" } });
  const zk = ensemble.connect();
  await zk.connected();

  const stop = new AbortController();
  const aborted = zk.with({ signal: stop.signal }).setData("/a", "aborted in the same turn");
  stop.abort(new Error("enough"));
  await expect(aborted).rejects.toThrow("enough");

  ensemble.kill(1);
  await ensemble.advance(0);
  const first = zk.with({ retry: true }).setData("/a", "first");
  const old = zk.with({ retry: true, timeoutMs: 2500 }).setData("/a", "old");
  const last = zk.with({ retry: true }).setData("/a", "last");
  await expect(old).rejects.toMatchObject({
    name: "OperationTimeout",
    path: "/a",
    outcomeUnknown: false,
  });

  ensemble.restart(1);
  expect((await first).version).toBe(1);
  expect((await last).version).toBe(2);
  expect((await zk.get("/a")).value).toBe("last");
});

test("a write that was sent says that its outcome is unknown", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "" } });
  const zk = ensemble.connect();
  await zk.connected();
  ensemble.slowDisk(1, "1 s");

  const stop = new AbortController();
  const aborted = zk
    .with({ signal: stop.signal })
    .setData("/a", "1")
    .catch((error) => error);
  const late = await zk
    .with({ timeoutMs: 10 })
    .transaction()
    .delete("/a")
    .commit()
    .catch((error) => error);
  stop.abort("enough");

  expect(late).toMatchObject({
    message: "Timed out after 10 ms for /a; the write may have taken effect",
  });
  expect(await aborted).toMatchObject({
    name: "WriteAborted",
    outcomeUnknown: true,
    cause: "enough",
  });
});

test("a linearizable read sees what another server has acknowledged", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/a": "old" } });
  const leader = ensemble.leader!;
  const follower = (ensemble.leader! % 3) + 1;
  const [writer, reader] = [leader, follower].map((id) =>
    connect(ensemble.connectString.split(",")[id - 1]!),
  );
  await reader!.sync("/");

  ensemble.partition(
    [follower],
    [1, 2, 3].filter((id) => id !== follower),
  );
  await writer!.setData("/a", "new");
  expect((await reader!.get("/a")).value).toBe("old");

  const read = reader!.with({ linearizable: true, retry: true }).get("/a");
  await ensemble.advance(100);
  ensemble.heal();
  expect((await read).value).toBe("new");
});

test("connected() says why it does not connect", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 2 });
  ensemble.kill(1);
  ensemble.pause(2);

  const error = await ensemble
    .connect()
    .connected()
    .catch((it) => it);
  expect(error.message).toMatch(
    /^Timed out after 30000 ms without a connection \(.*s1[^;]*refused/i,
  );
  expect(error.message).toMatch(/s2[^;]*no response/);

  expect(() => ensemble.connect({ timeoutMs: 1 } as object)).toThrow(
    "connect takes sessionTimeoutMs",
  );
});

test("errors have the caller in their stack, and keep their place among replies and events", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "" } });
  const zk = ensemble.connect();
  const calls = [
    () => zk.getData("/missing"),
    () => zk.with({ retry: true, timeoutMs: 1000 }).delete("/missing"),
    () => zk.transaction().check("/a", 0).delete("/missing").commit(),
    () => zk.get("/missing", { as: "json" }),
  ];

  async function theCaller(call: () => Promise<unknown>): Promise<void> {
    await call();
  }

  for (const call of calls) {
    await expect(theCaller(call)).rejects.toMatchObject({
      path: "/missing",
      stack: expect.stringContaining("theCaller"),
    });
  }

  const order: string[] = [];
  await Promise.all([
    zk.getData("/missing").catch(() => order.push("error")),
    zk
      .with({ retry: true })
      .getData("/a", () => order.push("event"))
      .then(() => order.push("read")),
    zk.setData("/a", "1").then(() => order.push("write")),
  ]);
  expect(order).toEqual(["error", "read", "event", "write"]);
});

test("a watch that is being set survives the removal of another on its path", async (t) => {
  const ensemble = await TestEnsemble.for(t, { tree: { "/a": "" } });
  const zk = ensemble.connect();
  const received: string[] = [];
  const old = () => {};
  await zk.getData("/a", old);
  await Promise.all([
    zk.getData("/a", ({ type }) => received.push(type)),
    zk.removeWatches("/a", "any", old),
  ]);
  await zk.setData("/a", "1");
  expect(received).toEqual(["NodeDataChanged"]);
});
