/** Each way to write passes on what protects the data: the version, the ACL and the lifetime. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestEnsemble } from "../testing/index.ts";
import { BadVersion, CREATOR_ALL_ACL, connect, NoAuth, READ_ACL, type ZooKeeper } from "./index.ts";
import {
  acquireLock,
  acquireLocks,
  acquirePermit,
  acquireReadLock,
  acquireWriteLock,
  Counter,
  closeBarrier,
  enqueue,
  ensurePath,
  enterBarrier,
  type GuardedClient,
  joinGroup,
  keepNode,
  type Lease,
  lead,
  registerService,
  runAsLeader,
  tryLock,
  withLock,
} from "./recipes/index.ts";

const acl = CREATOR_ALL_ACL;

let ensemble: TestEnsemble;
let zk: ZooKeeper;
let lease: Lease;

// The tests share an ensemble, and each has its own nodes. The chroot exposes a path that lacks it.
beforeAll(async () => {
  const config = "extendedTypesEnabled=true";
  ensemble = await TestEnsemble.start({ tree: { "/app": "" }, config });
  zk = connect(`${ensemble.connectString}/app`);
  await zk.addAuth("digest", "ann:secret");
  lease = await acquireLock(zk, "/lock");
});

afterAll(() => ensemble.stop());

const CREATIONS: Readonly<Record<string, (path: string) => Promise<unknown>>> = {
  create: (path) => zk.create(path, null, { acl }),
  create2: (path) => zk.create2(path, null, { acl }),
  "create of a container": (path) => zk.create(path, null, { acl, container: true }),
  "create with a TTL": (path) => zk.create(path, null, { acl, ttlMs: 60_000 }),
  "create with parents": (path) => zk.create(`${path}/a/b`, null, { acl, parents: true }),
  "create under a lease": (path) => lease.zk.create(path, null, { acl, parents: false }),
  "create with parents under a lease": (path) =>
    lease.zk.create(`${path}/a`, null, { acl, parents: true }),
  transaction: (path) => zk.transaction().create(path, null, { acl }).commit(),
  set: (path) => zk.set(`${path}/a`, "", { acl }),
  update: (path) => zk.update(`${path}/a`, () => "", { acl }),
  ensurePath: (path) => ensurePath(zk, `${path}/a`, { acl }),
  acquireLock: (path) => acquireLock(zk, path, { acl }),
  acquireLocks: (path) => acquireLocks(zk, [path], { acl }),
  acquireReadLock: (path) => acquireReadLock(zk, path, { acl }),
  acquireWriteLock: (path) => acquireWriteLock(zk, path, { acl }),
  acquirePermit: (path) => acquirePermit(zk, path, 2, { acl }),
  tryLock: (path) => tryLock(zk, path, { acl }),
  withLock: (path) => withLock(zk, path, () => {}, { acl }),
  lead: (path) => lead(zk, path, "ann", { acl }),
  runAsLeader: (path) => new Promise((leads) => void runAsLeader(zk, path, "ann", leads, { acl })),
  closeBarrier: (path) => closeBarrier(zk, path, { acl }),
  enterBarrier: (path) => enterBarrier(zk, path, 1, { acl }),
  Counter: (path) => new Counter(zk, path, { acl }).add(1),
  enqueue: (path) => enqueue(zk, path, "", { acl }),
  keepNode: (path) => keepNode(zk, `${path}/a`, "", { acl }),
  joinGroup: (path) => joinGroup(zk, path, "ann", "", { acl }),
  registerService: (path) => registerService(zk, path, { name: "web", address: "a" }, { acl }),
};

async function expectProtected(path: string): Promise<void> {
  expect((await zk.getAcl(path)).acl, path).toMatchObject([{ scheme: "digest" }]);
  for (const name of await zk.getChildren(path)) await expectProtected(`${path}/${name}`);
}

test.for(Object.keys(CREATIONS))("%s gives its ACL to every node that it creates", async (name) => {
  await CREATIONS[name]!(`/${name}`);
  await expectProtected(`/${name}`);
});

type VersionedWrite = (zk: GuardedClient, path: string, version: number) => Promise<unknown>;

test.for<[string, VersionedWrite]>([
  ["setData", (zk, path, version) => zk.setData(path, "", version)],
  ["set", (zk, path, version) => zk.set(path, "", { version })],
  ["delete", (zk, path, version) => zk.delete(path, version)],
  ["check", (zk, path, version) => zk.check(path, version)],
  [
    "setData in a multi",
    (zk, path, version) => zk.transaction().setData(path, "", version).commit(),
  ],
  ["delete in a multi", (zk, path, version) => zk.transaction().delete(path, version).commit()],
  ["check in a multi", (zk, path, version) => zk.transaction().check(path, version).commit()],
])("%s requires its version, even 0, with and without a lease", async ([, write]) => {
  for (const client of [zk, lease.zk]) {
    const path = await zk.create("/node-", null, { sequential: true });
    await zk.setData(path, "changed");

    await expect(write(client, path, 0)).rejects.toBeInstanceOf(BadVersion);
    await write(client, path, 1);
  }
});

test("setAcl requires its version, and READ_ACL allows no change", async () => {
  await zk.create("/read-only");
  await expect(zk.setAcl("/read-only", READ_ACL, 1)).rejects.toBeInstanceOf(BadVersion);

  await zk.setAcl("/read-only", READ_ACL, 0);
  await expect(zk.setData("/read-only", "")).rejects.toBeInstanceOf(NoAuth);
});

test("deleteAll reports a descendant that it may not delete", async () => {
  await zk.create("/tree/a/b", null, { parents: true });
  await zk.setAcl("/tree/a", READ_ACL);
  await expect(zk.deleteAll("/tree")).rejects.toBeInstanceOf(NoAuth);
});

test("only the bytes of a view are written, not the rest of its buffer", async () => {
  await zk.create("/view", new Uint8Array([1, 2, 3, 4]).subarray(1, 3));
  expect((await zk.getData("/view")).data).toEqual(Buffer.from([2, 3]));
});

test("a transaction cannot be sent twice", async () => {
  const transaction = zk.transaction().create("/once-", null, { sequential: true });
  await transaction.commit();
  expect(() => transaction.commit()).toThrow("only once");
});

test("servers remove only the nodes that were meant to go", async (t) => {
  const config = "extendedTypesEnabled=true\nznode.container.checkIntervalMs=100";
  const ensemble = await TestEnsemble.for(t, { config });
  const zk = ensemble.connect();

  await zk.create("/parent/ephemeral", null, { ephemeral: true, parents: true });
  await zk.create("/short-lived", null, { ttlMs: 100 });
  await zk.create("/long-lived", null, { ttlMs: 60_000 });
  await zk.transaction().create("/short-lived-too", null, { ttlMs: 100 }).commit();
  await acquireLock(zk, "/locks/a");
  await keepNode(zk, "/kept/a", "");
  await enqueue(zk, "/queue", "");
  await closeBarrier(zk, "/barrier");
  await enterBarrier(zk, "/round", 1);
  await zk.close();

  await ensemble.advance("1 s");
  expect(Object.keys(await ensemble.tree()).sort()).toEqual([
    "/barrier",
    "/kept",
    "/locks",
    "/long-lived",
    "/parent",
    "/queue",
    "/queue/qn-0000000000",
    "/round",
    "/round/ready",
  ]);
});

test("ancestors that do not fit into one request are created and deleted", async () => {
  const path = `/deep${`/${"x".repeat(500)}`.repeat(80)}`;
  expect(await zk.create(path, null, { parents: true })).toBe(path);

  await zk.deleteAll("/deep");
  expect(await zk.exists("/deep")).toBeNull();
});

test("deleteAll deletes more children than it takes at a time", async () => {
  const transaction = zk.transaction().create("/wide");
  for (let child = 0; child < 270; child++) transaction.create(`/wide/${child}`);
  await transaction.commit();

  await zk.deleteAll("/wide");
  expect(await zk.exists("/wide")).toBeNull();
});

test("calls that race to create a node or its parents all take effect", async () => {
  await Promise.all([zk.set("/raced", "first"), zk.set("/raced", "second")]);
  expect((await zk.get("/raced")).value).toBe("second");

  await Promise.all(["a", "b"].map((name) => zk.create(`/common/${name}`, "", { parents: true })));
  expect(await zk.getChildren("/common")).toHaveLength(2);
});

test("an update begins again if its node is deleted meanwhile", async () => {
  await zk.create("/deleted", "old");
  await zk.update("/deleted", async (value) => {
    if (value !== undefined) await zk.delete("/deleted");
    return `after ${value}`;
  });
  expect((await zk.get("/deleted")).value).toBe("after undefined");
});
