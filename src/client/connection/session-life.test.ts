/** Session handling as applications do it, against production's servers in memory. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import {
  ConnectionLoss,
  OperationTimeout,
  type RequestDiagnostics,
  SessionExpired,
  type WatchedEvent,
} from "../index.ts";

test("a watch loop yields every change, and an event that signals possible gaps after a lost connection", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3, tree: { "/a": "0" } });
  const [zk, other] = [ensemble.connect(), ensemble.connect()];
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
  expect(values.filter((value, index) => value !== values[index - 1])).toEqual(["0", "1", "while away"]);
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
  const heard: (string | null)[] = [];
  for (let i = 0; i < 4; i++) heard.push(((await events.next()) as IteratorYieldResult<WatchedEvent>).value.path);
  expect(heard).toEqual([null, "/a/x", "/a/y", "/a/x"]);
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
  expect(seen).toEqual(["Disconnected", "SyncConnected", "Disconnected", "SyncConnected", "Closed"]);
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
  expect(loss).toMatchObject({ outcomeUnknown: true, message: expect.stringContaining("may have taken effect") });
  expect(String(loss.cause)).toContain("connection reset");
  const unsent = await zk.setData("/a", "2").catch((error) => error);
  expect([unsent.outcomeUnknown, unsent.path]).toEqual([false, "/a"]);
  setTimeout(() => ensemble.restart(1), 1);
  const { data } = await zk.with({ retry: true }).getData("/a");
  expect(String(data)).not.toBe("2");
});

test("subscribers receive every operation; without subscribers nothing is computed", async (t) => {
  const ensemble = await TestEnsemble.for(t);
  const zk = ensemble.connect();
  await zk.connected();
  const heard: unknown[] = [];
  const listener = (message: unknown): void => {
    const { operation, path, err, durationMs } = message as RequestDiagnostics;
    heard.push([operation, path, err, durationMs]);
  };
  subscribe("zoetrope:request", listener);
  try {
    await zk.create("/a");
    await zk.getData("/b").catch(() => {});
  } finally {
    unsubscribe("zoetrope:request", listener);
  }
  await zk.getData("/a");
  expect(heard).toEqual([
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
