/** Recipes whose replies are late, lost or outdated, or whose nodes change at the worst moment. */
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, type TestContext, test, vi } from "vitest";
import { FaultyLink } from "../../../harness/in-memory/faulty-link.ts";
import { connected, outcomes } from "../../../harness/in-memory/scripted-client-runtime.ts";
import { SYNC_CONFIRMED } from "../../common/protocol/confirmed-sync.ts";
import { ErrorCode } from "../../common/protocol/error-codes.ts";
import { opName, Xid } from "../../common/protocol/opcodes.ts";
import { TestEnsemble } from "../../testing/index.ts";
import { CREATOR_ALL_ACL, LeaseLost, type ZooKeeper } from "../index.ts";
import { confirmSession, leaveSilentServers } from "./confirmation.ts";
import {
  acquireLock,
  acquireLocks,
  Counter,
  currentLeader,
  dequeue,
  enqueue,
  ensurePath,
  enterBarrier,
  followGroup,
  followNode,
  groupMembers,
  keepNode,
  passBarrier,
  TreeCache,
  tryLock,
} from "./index.ts";
import { Changes, workLimit } from "./waiting.ts";

const TIMEOUT_MS = 5000;

/** Starts a server, a client behind a faulty link, and another client. */
async function start(t: TestContext) {
  const ensemble = await TestEnsemble.for(t, { clock: "manual" });
  const link = new FaultyLink(ensemble.connectString, { sessionTimeoutMs: TIMEOUT_MS });
  await link.zk.create("/x");
  return { ensemble, link, zk: link.zk, other: ensemble.connect() };
}

describe("a lease", () => {
  test("counts from the request for its renewal, not from the late reply", async (t) => {
    const { ensemble, link, zk } = await start(t);
    const lease = await acquireLock(zk, "/x");

    // The renewal is sent after 1000 ms, and is good for 3000 ms.
    link.hold();
    await ensemble.advance(1900);
    link.restore();
    await ensemble.advance(0);
    link.hold();

    link.frozenMs = 2099;
    expect(lease.lost.aborted).toBe(false);
    link.frozenMs = 2101;
    expect(lease.lost.aborted).toBe(true);
  });

  test("is lost before `close` lets the servers give it to another client", async (t) => {
    const { zk } = await start(t);
    const lease = await acquireLock(zk, "/x");
    void zk.close();
    expect(lease.lost.aborted).toBe(true);
  });

  test("is lost as soon as the client learns that its session has ended", async (t) => {
    const { ensemble, link, zk } = await start(t);
    const lease = await acquireLock(zk, "/x");
    link.takeDown();
    await ensemble.expire(zk.sessionId);

    link.restore();
    await ensemble.advance(200);
    expect(lease.lost.reason?.message).toContain("the session has expired");
  });

  test("is lost with its node, also after a write has used up the watch", async (t) => {
    const { ensemble, zk, other } = await start(t);
    const lease = await acquireLock(zk, "/x");
    const node = lease.guard.nodes.at(-1)!;
    await other.setData(node, "");
    await ensemble.advance(0);

    await other.delete(node);
    await ensemble.advance(0);
    expect(lease.lost.aborted).toBe(true);
  });

  test("allows no write while the news of its loss is still under way", async (t) => {
    const { link, zk, other } = await start(t);
    const lease = await acquireLock(zk, "/x");
    link.hold();
    await other.delete(lease.guard.nodes.at(-1)!);

    const write = lease.zk.with({ retry: true }).create("/written");
    link.restore();
    await expect(write).rejects.toBeInstanceOf(LeaseLost);
  });

  test("that is lost does not hide that a write may have taken effect", async (t) => {
    const { ensemble, link, zk } = await start(t);
    const lease = await acquireLock(zk, "/x");
    link.hold();
    const write = lease.zk.create("/written");
    await ensemble.advance(0);

    link.frozenMs = TIMEOUT_MS;
    link.takeDown();
    await expect(write).rejects.toMatchObject({ outcomeUnknown: true });
  });

  test("needs a txn if the server does not say that a quorum has confirmed its sync", async () => {
    const runtime = connected();
    const list = outcomes(confirmSession(runtime.zk));
    const [sync] = runtime.sent();
    runtime.reply(sync, { body: (writer) => writer.ustring(sync!.record.ustring()) });
    await turn();

    expect(runtime.sent().map(({ op }) => opName(op))).toEqual(["multi"]);
    expect(list).toEqual([]);
  });

  test("is confirmed anew on each connection", async () => {
    const runtime = connected();
    const confirmed = confirmSession(runtime.zk);
    runtime.reply(runtime.sent()[0], { body: (writer) => writer.ustring(SYNC_CONFIRMED) });
    await confirmed;

    runtime.failOver();
    runtime.serve();
    void confirmSession(runtime.zk);
    expect(runtime.sent().map(({ op }) => opName(op))).toEqual(["sync"]);
  });

  test("makes the client leave a server that answers only pings, after 3/10 of the timeout", () => {
    const runtime = connected();
    void confirmSession(runtime.zk);
    leaveSilentServers(runtime.zk);

    for (let second = 0; second < 9; second++) {
      expect(runtime.zk.state).toBe("connected");
      runtime.reply({ xid: Xid.ping });
      runtime.advance(1000);
    }
    expect(runtime.zk.state).toBe("disconnected");
  });

  test("makes the client hold back most of a burst", async (t) => {
    const { link, zk, other } = await start(t);
    await acquireLock(zk, "/x");
    link.hold();
    outcomes(...Array.from({ length: 20 }, () => zk.setData("/x", "")));

    await other.sync("/x");
    expect((await other.exists("/x"))?.version).toBe(8);
  });

  test("is renewed ahead of the requests that the client holds back", () => {
    const runtime = connected();
    runtime.core.throttle(100);
    for (let count = 0; count < 20; count++) void runtime.zk.delete("/x");
    void confirmSession(runtime.zk);

    const requests = runtime.sent();
    expect(opName(requests.at(-1)!.op)).toBe("sync");
    for (const request of requests)
      runtime.reply(request, { body: (writer) => writer.ustring("") });
    expect(runtime.zk.state).toBe("connected");
  });
});

describe("whichever reply is lost,", () => {
  test("a lock is acquired and released, and leaves no node", async (t) => {
    const { ensemble, link, zk, other } = await start(t);
    for (let frames = 0; frames < 8; frames++) {
      link.breakAfter(frames);
      const list = outcomes(acquireLock(zk, "/x").then((lease) => lease.release()));
      await ensemble.advance(200);

      expect(list, `after ${frames} frames`).toEqual(["0 ok"]);
      expect(await other.getChildren("/x"), `after ${frames} frames`).toEqual([]);
    }
  });

  test("a counter is raised once, and an item is added once", async (t) => {
    const { ensemble, link, zk, other } = await start(t);
    for (const frames of [0, 1]) {
      link.breakAfter(frames);
      outcomes(new Counter(zk, "/x").add(1));
      await ensemble.advance(200);
    }
    expect(await new Counter(other, "/x").get()).toBe(2);

    link.breakAfter(0);
    outcomes(enqueue(zk, "/x", "item"));
    await ensemble.advance(200);
    expect(await other.getChildren("/x")).toHaveLength(1);
  });
});

describe("a kept node", () => {
  test("gets its first data back after a write whose reply was lost", async (t) => {
    const { ensemble, link, zk, other } = await start(t);
    const node = await keepNode(zk, "/x/a", null);
    await ensemble.advance(0);

    link.breakAfter(1);
    void node.setData("second");
    await ensemble.advance(0);
    void node.setData(null);
    await ensemble.advance(200);
    expect((await other.get("/x/a")).value).toBe("");
  });

  test("that is released does not remove the node of a successor", async (t) => {
    const { ensemble, link, zk, other } = await start(t);
    const node = await keepNode(zk, "/x/a", "");
    link.takeDown();
    await other.transaction().delete("/x/a").create("/x/a", "", { ephemeral: true }).commit();

    await node.release();
    link.restore();
    await ensemble.advance(200);
    expect(await other.getChildren("/x")).toEqual(["a"]);
  });
});

test("an item that is put back keeps its ACL", async (t) => {
  const { ensemble, zk } = await start(t);
  const caller = new AbortController();
  await zk.addAuth("digest", "ann:secret");
  await enqueue(zk, "/x", "item", { acl: CREATOR_ALL_ACL });

  // The event of the deletion comes before its reply.
  await zk.getChildren("/x", () => caller.abort());
  outcomes(dequeue(zk, "/x", { signal: caller.signal }));
  await ensemble.advance(200);
  expect((await zk.getAcl("/x/qn-0000000000")).acl).toMatchObject([{ scheme: "digest" }]);
});

test("a consumer that gives up does not put back an item that another one has won", async (t) => {
  const { ensemble, zk, other } = await start(t);
  const caller = new AbortController();
  await enqueue(zk, "/x", "item");

  // Just before the consumer's deletion, its rival takes the item, and its caller gives up.
  const deletion = vi.spyOn(zk, "delete").mockImplementationOnce(async (path) => {
    await dequeue(other, "/x");
    caller.abort();
    return zk.delete(path);
  });
  outcomes(dequeue(zk, "/x", { signal: caller.signal }));
  await ensemble.advance(200);

  expect(deletion).toHaveBeenCalledTimes(2);
  expect(await other.getChildren("/x")).toEqual([]);
});

test("after an outage, a client learns that a barrier was open and that a member has left", async (t) => {
  const { ensemble, link, zk, other } = await start(t);
  await other.create("/group/ann", "", { parents: true });
  const group = followGroup(zk, "/group");
  await group.next();
  const sizes = outcomes(group.next().then(({ value }) => `${value.size} members`));
  const passed = outcomes(passBarrier(zk, "/x"));
  await ensemble.advance(0);

  link.takeDown();
  await other.transaction().delete("/x").create("/x").delete("/group/ann").commit();
  link.restore();
  await ensemble.advance(200);
  expect(passed).toEqual(["0 ok"]);
  expect(sizes).toEqual(["0 0 members"]);
});

describe("a server that may lag must catch up by a txn", () => {
  const linearizable = true;

  test.for<[string, (zk: ZooKeeper) => Promise<unknown>]>([
    ["passBarrier", (zk) => passBarrier(zk, "/x")],
    ["ensurePath", (zk) => ensurePath(zk, "/x")],
    ["a linearizable groupMembers", (zk) => groupMembers(zk, "/x", { linearizable })],
    ["a linearizable currentLeader", (zk) => currentLeader(zk, "/x", { linearizable })],
    ["a linearizable Counter.get", (zk) => new Counter(zk, "/x").get({ linearizable })],
  ])("before %s reads", ([, read]) => {
    const runtime = connected();
    void read(runtime.zk);
    expect(opName(runtime.sent()[0]!.op)).toBe("multi");
  });

  test.for<[string, (zk: ZooKeeper, signal: AbortSignal) => Promise<unknown>]>([
    ["a lock", (zk, signal) => acquireLock(zk, "/x", { signal })],
    ["keepNode", (zk, signal) => keepNode(zk, "/x", "", { signal })],
  ])("before %s looks for a node whose create got no reply", async ([, create]) => {
    const runtime = connected();
    const caller = new AbortController();
    outcomes(create(runtime.zk, caller.signal));
    const [first] = runtime.sent();
    if (opName(first!.op) === "exists") runtime.reply(first, { err: ErrorCode.NONODE });
    await turn();
    runtime.sent();

    caller.abort();
    runtime.failOver();
    runtime.serve();
    await turn();
    expect(runtime.sent().map(({ op }) => opName(op))).toEqual(["multi"]);
  });
});

test.for(["SESSIONMOVED", "NOTREADONLY", "THROTTLEDOP"] as const)(
  "a recipe tries again after %s",
  async (code) => {
    const runtime = connected();
    outcomes(currentLeader(runtime.zk, "/x"));
    runtime.reply(runtime.sent()[0], { err: ErrorCode[code] });
    await turn();

    runtime.advance(100);
    await turn();
    expect(runtime.sent().map(({ op }) => opName(op))).toEqual(["getChildren"]);
  },
);

test("caches notice a node that was replaced during an outage by one of the same version", async (t) => {
  const { ensemble, link, zk, other } = await start(t);
  const cache = await TreeCache.of(zk, "/x");
  const nodes = followNode(zk, "/x");
  await nodes.next();
  const followed = outcomes(nodes.next().then(({ value: node }) => node.value));

  link.takeDown();
  await other.transaction().delete("/x").create("/x", "new").commit();
  link.restore();
  await ensemble.advance(200);
  expect(cache.get("/x")?.value).toBe("new");
  expect(followed).toEqual(["0 new"]);
});

test("a barrier whose members have all crashed does not let the next one in alone", async (t) => {
  const { ensemble, zk, other } = await start(t);
  await enterBarrier(other, "/x", 1);
  await other.close();

  const entered = outcomes(enterBarrier(zk, "/x", 2));
  await ensemble.advance(200);
  expect(entered).toEqual([]);
});

describe("a contender", () => {
  const QUEUED = { ephemeral: true, sequential: true };

  test("waits for an ephemeral node of any name, but not for a persistent one", async (t) => {
    const { zk, other } = await start(t);
    await other.create("/x/unknown-", null, { sequential: true });
    const blocker = await other.create("/x/unknown-", null, QUEUED);
    expect(await tryLock(zk, "/x")).toBeNull();

    await other.delete(blocker);
    expect(await tryLock(zk, "/x")).not.toBeNull();
  });

  test("has a larger fence than its predecessor, even if that one's node was written", async (t) => {
    const { ensemble, zk, other } = await start(t);
    const blocker = await other.create("/x/lock-", null, QUEUED);
    const first = acquireLock(zk, "/x");
    await ensemble.advance(0);
    const names = await other.getChildren("/x");
    const second = acquireLock(other, "/x");

    for (const name of names) await other.setData(`/x/${name}`, "");
    await other.delete(blocker);
    await (await first).release();
    expect((await second).fence).toBeGreaterThan((await first).fence);
  });

  test("takes several locks in one order, so that two contenders cannot deadlock", async (t) => {
    const { zk } = await start(t);
    const { leases } = await acquireLocks(zk, ["/b", "/a", "/b"]);
    expect(leases.get("/a")!.fence).toBeLessThan(leases.get("/b")!.fence);
  });

  test("removes the node of an earlier create that takes effect late", async (t) => {
    const { ensemble, link, zk, other } = await start(t);
    const blocker = await other.create("/x/lock-", null, QUEUED);
    link.breakAfter(0);
    const acquired = acquireLock(zk, "/x");
    await ensemble.advance(200);

    const own = (await other.getChildren("/x")).find((name) => name.startsWith("_c_"));
    const stray = await zk.create(`/x/${own}`, null, QUEUED);
    await other.delete(blocker);
    await ensemble.advance(200);
    await acquired;
    expect(await other.exists(stray)).toBeNull();
  });

  test("does not hold with the nodes of another session", async (t) => {
    const { ensemble, zk, other } = await start(t);
    const blocker = await other.create("/x/lock-", null, QUEUED);
    const acquired = acquireLock(zk, "/x");
    await ensemble.advance(0);

    const takeover = other.transaction();
    for (const name of await other.getChildren("/x")) {
      takeover.delete(`/x/${name}`).create(`/x/${name}`, null, { ephemeral: true });
    }
    await takeover.delete(blocker).commit();
    await ensemble.advance(200);

    const [node] = (await acquired).guard.nodes;
    expect((await other.exists(node!))?.ephemeralOwner).toBe(zk.sessionId);
  });
});

test("the loss of one of several locks is announced, and ends reads too", async (t) => {
  const { ensemble, zk, other } = await start(t);
  const locks = await acquireLocks(zk, ["/a", "/b"]);
  const events: string[] = [];
  locks.lost.addEventListener("abort", ({ type }) => events.push(type));

  await other.deleteAll("/b");
  await ensemble.advance(0);
  expect(events).toEqual(["abort"]);
  await expect(locks.zk.getData("/x")).rejects.toBeInstanceOf(LeaseLost);
});

test("a kept node has its latest data in a new session, and can be released there", async (t) => {
  const { ensemble, zk, other } = await start(t);
  const node = await keepNode(zk, "/x/a", "first");
  await node.setData("second");
  await ensemble.expire(zk);
  await ensemble.advance(200);
  expect((await other.get("/x/a")).value).toBe("second");

  await node.release();
  expect(await other.exists("/x/a")).toBeNull();
});

test("a slow reader gets every changed path, and no event hides that it must read everything", async () => {
  const { zk } = connected();
  const changes = new Changes(zk, "/x", workLimit(zk));

  for (const path of ["/x/a", null, "/x/b"]) changes.add(path);
  expect(await changes.next()).toBeNull();

  for (const path of ["/x/a", "/x/b"]) changes.add(path);
  expect(await changes.next()).toEqual(new Set(["/x/a", "/x/b"]));
});
