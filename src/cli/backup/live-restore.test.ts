import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { directoryOfRunningServer } from "../../../harness/in-memory/data-directories.ts";
import type { Zxid } from "../../../spec/vocabulary.ts";
import { connect } from "../../client/connect.ts";
import { TestEnsemble } from "../../testing/ensemble.ts";
import { applyChanges, compareWithLive, skipsQuotas } from "./live-restore.ts";

const READ_ONLY = [{ perms: 1, scheme: "world", id: "anyone" }];

test("a subtree is restored into a running ensemble, with ACLs, containers and sequence counters", async () => {
  await using ensemble = await TestEnsemble.start({
    tree: { "/app": "1", "/app/a": "a", "/other": "o" },
  });
  await using zk = connect(ensemble.connectString);

  await zk.create("/app/jobs");
  for (let i = 0; i < 5; i++) await zk.create("/app/jobs/job-", null, { sequential: true });
  await zk.delete("/app/jobs/job-0000000001");
  await zk.create("/app/locked", "x", { acl: READ_ONLY });
  await zk.create("/app/box", null, { container: true });
  await zk.create("/app/mine", null, { ephemeral: true });

  const { czxid } = (await zk.create2("/marker")).stat;
  const disk = ensemble.snapshot().disks[0]!;

  await zk.multi(
    ["0", "2", "3", "4"].map((number) => ({
      type: "delete",
      path: `/app/jobs/job-000000000${number}`,
    })),
  );
  await zk.delete("/app/jobs");
  await zk.delete("/app/box");
  await zk.setData("/app/a", "b");
  await zk.create("/app/new");
  await zk.create("/app/new/child");
  await zk.setData("/other", "p");

  const { tree } = (await directoryOfRunningServer(disk).treeAt(czxid as Zxid)).database;
  const changes = await compareWithLive(tree, "/app", zk);

  expect(changes.created.map((node) => tree.path(node)).sort()).toEqual([
    "/app/box",
    "/app/jobs",
    "/app/jobs/job-0000000000",
    "/app/jobs/job-0000000002",
    "/app/jobs/job-0000000003",
    "/app/jobs/job-0000000004",
  ]);
  expect(changes.dataSet.map((node) => tree.path(node))).toEqual(["/app/a"]);
  expect(changes).toMatchObject({
    aclSet: [],
    deletedCount: 2,
    ephemerals: 1,
  });
  expect(await Readable.from(changes.deletedPaths()).toArray()).toEqual([
    "/app/new/child",
    "/app/new",
  ]);

  await applyChanges(changes, tree, zk);

  expect(await compareWithLive(tree, "/app", zk)).toEqual({
    created: [],
    dataSet: [],
    aclSet: [],
    deletedCount: 0,
    deletedPaths: expect.any(Function),
    counters: new Map(),
    ephemerals: 1,
  });
  expect(await zk.create("/app/jobs/job-", null, { sequential: true })).toBe(
    "/app/jobs/job-0000000005",
  );
  expect((await zk.getData("/app/a")).data?.toString()).toBe("a");
  expect((await zk.getData("/other")).data?.toString()).toBe("p");
});

test("if ACLs deny a restore, the message names the node", async () => {
  await using ensemble = await TestEnsemble.start({ tree: { "/a": "1" } });
  await using zk = connect(ensemble.connectString);
  const { mzxid } = (await zk.exists("/a"))!;
  const disk = ensemble.snapshot().disks[0]!;
  await zk.setData("/a", "2");
  await zk.setAcl("/a", READ_ONLY);
  const { tree } = (await directoryOfRunningServer(disk).treeAt(mzxid)).database;
  await expect(
    compareWithLive(tree, "/a", zk).then((changes) => applyChanges(changes, tree, zk)),
  ).rejects.toThrow("This client has no permission for");
});

test("a node that is created after the comparison is not deleted", async () => {
  await using ensemble = await TestEnsemble.start({ tree: { "/a": "1" } });
  await using zk = connect(ensemble.connectString);
  const disk = ensemble.snapshot().disks[0]!;
  const { tree } = (await directoryOfRunningServer(disk).treeAt(null)).database;
  await ensemble.fill({ "/a/b": "", "/a/c": "" });

  const changes = await compareWithLive(tree, "/a", zk);
  await ensemble.fill({ "/a/c/late": "", "/a/late": "" });
  await applyChanges(changes, tree, zk);

  expect(Object.keys(await ensemble.tree())).toEqual(["/a", "/a/c", "/a/c/late", "/a/late"]);
});

test.for(["/", "/a", "/zookeeper", "/zookeeper/quota", "/zookeeper/quota/a"])(
  "a restore of %s brings back the quotas",
  async (top) => {
    const quota = "/zookeeper/quota/a/b";
    await using ensemble = await TestEnsemble.start({
      tree: {
        "/a/b": "12",
        "/a/c": "",
        [`${quota}/zookeeper_limits`]: "count=5,bytes=-1",
        [`${quota}/zookeeper_stats`]: "",
      },
    });
    await using zk = connect(ensemble.connectString);
    const disk = ensemble.snapshot().disks[0]!;
    const { tree } = (await directoryOfRunningServer(disk).treeAt(null)).database;
    const textOf = async (name: string) => String((await zk.getData(`${quota}/${name}`)).data);

    const restore = async () => {
      await applyChanges(await compareWithLive(tree, top, zk), tree, zk);
      expect(await textOf("zookeeper_limits")).toBe("count=5,bytes=-1");
      expect(await textOf("zookeeper_stats")).toBe("count=1,bytes=2");
      expect(await zk.getChildren("/zookeeper/quota/a")).toEqual(["b"]);
    };

    await zk.deleteAll("/zookeeper/quota/a");
    await restore();

    await zk.setData(`${quota}/zookeeper_limits`, "count=9,bytes=-1");
    await zk.create("/zookeeper/quota/a/c/zookeeper_limits", "count=1", { parents: true });
    await restore();
  },
);

test("what a client cannot restore is reported", async () => {
  const nodes = { "/a": "", "/copy": "", "/zookeeper/quota/a/zookeeper_limits": "count=5" };
  await using ensemble = await TestEnsemble.start({ tree: nodes });
  await using zk = connect(ensemble.connectString);
  await using chrooted = connect(`${ensemble.connectString}/copy`);
  const disk = ensemble.snapshot().disks[0]!;
  const { tree } = (await directoryOfRunningServer(disk).treeAt(null)).database;

  await expect(compareWithLive(tree, "/zookeeper/config", zk)).rejects.toThrow("reconfig");
  expect(skipsQuotas(tree, "/a", zk)).toBe(false);
  expect(skipsQuotas(tree, "/a", chrooted)).toBe(true);

  await applyChanges(await compareWithLive(tree, "/a", chrooted), tree, chrooted);
  expect(await zk.getChildren("/copy")).toEqual(["a"]);
});

test("values that only just fitted their requests are restored", async () => {
  await using ensemble = await TestEnsemble.start({ tree: { "/a": "" } });
  await using zk = connect(ensemble.connectString);

  // A create of these paths has 51 other bytes, and a setData has 24.
  const values = {
    "/a/c": Buffer.alloc(1_048_575 - 51, 1),
    "/a/s": Buffer.alloc(1_048_575 - 24, 2),
  };
  await zk.create("/a/c", values["/a/c"], { acl: READ_ONLY });
  await zk.create("/a/s");
  const { mzxid } = await zk.setData("/a/s", values["/a/s"]);
  const disk = ensemble.snapshot().disks[0]!;
  const { tree } = (await directoryOfRunningServer(disk).treeAt(mzxid as Zxid)).database;

  const restore = async () => {
    await applyChanges(await compareWithLive(tree, "/a", zk), tree, zk);
    for (const [path, value] of Object.entries(values)) {
      expect((await zk.getData(path)).data!.equals(value), path).toBe(true);
    }
  };

  for (const path of Object.keys(values)) await zk.delete(path);
  await restore();

  await zk.setData("/a/s", "changed");
  await restore();
});
