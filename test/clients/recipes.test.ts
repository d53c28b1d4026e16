/** Recipes on real servers of Zoetrope and Apache, behind a proxy and beside kazoo. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type Ensemble, startEnsemble } from "../../harness/processes/ensemble.ts";
import {
  apacheClassPath,
  kazooPython,
  referenceClassPath,
  unless,
} from "../../harness/processes/installed.ts";
import { InteractiveProgram } from "../../harness/processes/interactive-program.ts";
import { apacheLauncher } from "../../harness/processes/launch.ts";
import {
  connect,
  OperationTimeout,
  Perms,
  READ_ACL,
  type WaitOptions,
  type ZooKeeper,
} from "../../src/client/index.ts";
import {
  acquireLock,
  acquirePermit,
  acquireReadLock,
  acquireWriteLock,
  Counter,
  dequeue,
  enqueue,
  enterBarrier,
  followGroup,
  followNode,
  joinGroup,
  type Lease,
  lead,
  TreeCache,
  withLock,
} from "../../src/client/recipes/index.ts";
import { openProxy } from "./proxy.ts";

const SERVERS = [
  { name: "Zoetrope", classPath: undefined },
  { name: "Apache 3.8", classPath: apacheClassPath },
  { name: "Apache 3.10", classPath: referenceClassPath },
];
const SESSION_MS = 2000;

for (const { name, classPath } of SERVERS) {
  describe.skipIf(classPath === null)(`${name}${unless(classPath !== null, name)}`, () => {
    let ensemble: Ensemble;
    let other: ZooKeeper;

    beforeAll(async () => {
      const apache =
        classPath === undefined
          ? {}
          : ({ kind: "apache", launcher: apacheLauncher(undefined, classPath) } as const);
      ensemble = await startEnsemble({
        servers: 1,
        ...apache,
        settings: ["tickTime=100", "maxSessionTimeout=30000"],
      });
      other = connect(ensemble.addresses);
      await other.connected();
    });
    afterAll(async () => {
      await other.close();
      await ensemble[Symbol.asyncDispose]();
    });

    test.concurrent.for(["cut", "mute", "delay"] as const)(
      "a service behind a proxy (%s) steps down, and comes back",
      async (fault, { expect }) => {
        await using proxy = await openProxy(ensemble.addresses);
        await using zk = connect(proxy.address, { sessionTimeoutMs: SESSION_MS });

        await joinGroup(zk, `/${fault}/group`, "member");
        const { lost } = await lead(zk, `/${fault}/leader`, "first");
        const config = followNode(zk, `/${fault}/config`);
        await config.next();
        const successor = lead(other, `/${fault}/leader`, "second").then(() => lost.aborted);

        const heal =
          fault === "delay" ? proxy.link.back.disturb({ delayMs: SESSION_MS }) : proxy[fault]();
        for await (const state of zk.states()) if (state === "Expired") break;
        await other.set(`/${fault}/config`, "while away");
        heal();

        expect(await successor).toBe(true);
        expect((await config.next()).value.value).toBe("while away");
        await expect
          .poll(async () => (await other.exists(`/${fault}/group/member`))?.ephemeralOwner)
          .toBe(zk.sessionId);
      },
    );

    test("a counter under withLock loses no increment to a holder that outlives its session", async () => {
      await using proxy = await openProxy(ensemble.addresses);
      await using client = connect(proxy.address, { sessionTimeoutMs: SESSION_MS });
      await other.set("/counted", "0");

      const increment = withLock(client, "/counting", async ({ zk }) => {
        const { value } = await zk.get("/counted");
        const heal = proxy.cut();
        await withLock(other, "/counting", ({ zk }) => zk.set("/counted", "100"));
        heal();
        await client.connected({ timeoutMs: 20_000 });
        await zk.set("/counted", `${Number(value) + 1}`);
      });

      await expect(increment).rejects.toMatchObject({ name: "LeaseLost" });
      expect((await other.with({ linearizable: true }).get("/counted")).value).toBe("100");
    });

    test("a holder keeps its lock while its own reads fill the link for longer than a lease", async () => {
      const data = Buffer.alloc(10_000);
      await other.create("/large");
      const paths = await Promise.all(
        Array.from({ length: 1000 }, (_, index) => other.create(`/large/${index}`, data)),
      );

      await using proxy = await openProxy(ensemble.addresses);
      await using zk = connect(proxy.address, { sessionTimeoutMs: 6000 });
      const lease = await acquireLock(zk, "/filling");

      // The answers take 5 s, and a lease lasts 3.6 s, so a renewal has to overtake the reads.
      // They are all made at once, because it would get through between two batches anyway.
      proxy.link.back.disturb({ bytesPerSecond: 2e6 });
      await Promise.all(paths.map((path) => zk.getData(path)));
      expect(lease.state).toBe("holding");
    });

    test("loops and watchers of every kind share a path, in either order", async () => {
      for (const cacheFirst of [true, false]) {
        await using zk = connect(ensemble.addresses);
        const root = await other.create(`/shared-${cacheFirst}`, "0");
        const heard: string[] = [];

        const early = cacheFirst ? await TreeCache.of(zk, root) : null;
        const node = followNode(zk, root);
        const events = zk.watch(root);
        const group = followGroup(zk, root);
        await Promise.all([node.next(), events.next(), group.next()]);
        await Promise.all([
          zk.getData(root, () => heard.push("data")),
          zk.getChildren(root, () => heard.push("children")),
        ]);
        const cache = early ?? (await TreeCache.of(zk, root));

        for (const value of ["1", "2"]) {
          await other.create(`${root}/${value}`);
          await other.setData(root, value);
          expect((await events.next()).value).toMatchObject({
            type: "NodeChildrenChanged",
            path: root,
          });
          while ((await events.next()).value.type !== "NodeDataChanged");
          expect((await node.next()).value.value).toBe(value);
          expect((await group.next()).value.has(value)).toBe(true);
        }
        expect(heard).toEqual(["children", "data"]);

        await Promise.all([node.return(), events.return(), group.return()]);
        await other.create(`${root}/2/deep`);
        await expect.poll(() => cache.size).toBe(4);
      }
    });

    test("recipes need no right above their own node, and give their nodes an ACL", async () => {
      await other.create("/a/mine", null, { parents: true });
      await other.setAcl("/a", READ_ACL);

      const options = { acl: [{ perms: Perms.ALL & ~Perms.ADMIN, scheme: "world", id: "anyone" }] };
      await acquireLock(other, "/a/mine/x/lock", options);
      await acquirePermit(other, "/a/mine/permits", 1, options);
      await joinGroup(other, "/a/mine/group", "member", null, options);
      await enterBarrier(other, "/a/mine/barrier", 1, options);
      for (const item of ["taken", "left"]) await enqueue(other, "/a/mine/queue", item, options);
      await dequeue(other, "/a/mine/queue");
      await new Counter(other, "/a/mine/counters/n", options).add(1);

      await using cache = await TreeCache.of(other, "/a/mine");
      const paths = () =>
        [...cache.entries()].map(([path]) => path).filter((path) => path !== "/a/mine");
      for (const parent of ["x/lock", "permits/leases", "group", "barrier", "queue", "counters"]) {
        expect(paths()).toContainEqual(expect.stringContaining(`/a/mine/${parent}/`));
      }

      // The semaphore deletes its inner lock in the background, so the cache may list a node that
      // is gone.
      const nodes = await vi.waitFor(
        () => Promise.all(paths().map(async (path) => ({ path, ...(await other.getAcl(path)) }))),
        20_000,
      );
      for (const { path, acl } of nodes) expect(acl, path).toEqual(options.acl);
    });

    test.skipIf(kazooPython === null)(
      `kazoo's locks and ours exclude each other${unless(kazooPython !== null, "kazoo")}`,
      async () => {
        await using kazoo = new InteractiveProgram(kazooPython!, [
          join(import.meta.dirname, "kazoo_locks.py"),
          ensemble.addresses,
        ]);

        type Acquire = (zk: ZooKeeper, path: string, options?: WaitOptions) => Promise<Lease>;
        const elect: Acquire = (zk, path, options) =>
          lead(zk, path, "ours", { ...options, peers: "kazoo" });
        const pairs: [string, Acquire, boolean][] = [
          ["Lock", acquireLock, false],
          ["WriteLock", acquireWriteLock, false],
          ["WriteLock", acquireReadLock, false],
          ["ReadLock", acquireWriteLock, false],
          ["ReadLock", acquireReadLock, true],
          ["Election", elect, false],
        ];

        for (const [index, [kind, acquire, isShared]] of pairs.entries()) {
          const ours = await acquire(other, `/kazoo/${index}`);
          expect((await kazoo.say(`${kind} /kazoo/${index}`, /holds|taken/))[0]).toBe(
            isShared ? "holds" : "taken",
          );
          await ours.release();
          await kazoo.say(`${kind} /kazoo/${index}`, /holds/);
          const second = acquire(other, `/kazoo/${index}`, isShared ? {} : { timeoutMs: 100 });
          await (isShared ? second : expect(second).rejects.toBeInstanceOf(OperationTimeout));
        }
      },
    );
  });
}
