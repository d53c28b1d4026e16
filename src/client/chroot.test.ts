/** A client with a chroot sees and changes only its part of the tree, except in `getConfig`. */
import { expect, type TestContext, test } from "vitest";
import { TestEnsemble } from "../testing/index.ts";
import { createClient } from "./compat/node-zookeeper-client.ts";
import Addon from "./compat/zookeeper.ts";
import { connect, NoNode, type WatchedEvent } from "./index.ts";

const CONFIG = "/zookeeper/config";

async function chrooted(t: TestContext, tree: Record<string, string> = {}) {
  const ensemble = await TestEnsemble.for(t, {
    servers: 3,
    tree: { "/app": "", ...tree },
    config: "reconfigEnabled=true\nskipACL=yes",
  });
  const address = `${ensemble.connectString}/app`;
  return { ensemble, address, zk: connect(address) };
}

test("no read of /zookeeper/config leaves the chroot, but getConfig does", async (t) => {
  const { zk } = await chrooted(t);

  expect(await zk.exists(CONFIG)).toBeNull();
  for (const read of ["get", "getData", "getChildren", "getChildren2", "getAcl"] as const) {
    await expect(zk[read](CONFIG), read).rejects.toThrow(NoNode);
  }

  await zk.set(CONFIG, "mine");
  expect((await zk.get(CONFIG)).value).toBe("mine");
  expect(String((await zk.getConfig()).data)).toContain("server.1=");
});

test("the watchers of getConfig and of the chroot's own /zookeeper/config get only their own events", async (t) => {
  const { ensemble, zk } = await chrooted(t, { [`/app${CONFIG}`]: "mine" });
  const seen: string[] = [];
  const watcher = (name: string) => (event: WatchedEvent) => {
    seen.push(`${name}: ${event.type} ${event.path}`);
  };

  // While it is under way, the request of getConfig is no watch on the chroot's node.
  const config = zk.getConfig(watcher("ensemble"));
  await expect(zk.removeWatches(CONFIG)).rejects.toMatchObject({ name: "NoWatcher" });
  await config;
  await zk.getData(CONFIG, watcher("own"));

  // A new connection must restore each watch on its own node.
  await ensemble.drop(zk);
  await zk.connected();
  await zk.setData(CONFIG, "changed");
  expect(seen.splice(0)).toEqual([`own: NodeDataChanged ${CONFIG}`]);

  const follower = ensemble.leader === 1 ? "2" : "1";
  await ensemble.connect().reconfig({ leaving: [follower] });
  await ensemble.advance("10 s");
  expect(seen).toEqual([`ensemble: NodeDataChanged ${CONFIG}`]);
});

test("every kind of sequential create of / makes a child of the chroot", async (t) => {
  const { ensemble, address, zk } = await chrooted(t);
  const sequential = true;
  const old = createClient(address);
  const addon = new Addon({ connect: address, timeout: 5000 });
  addon.init();

  const created = [
    await zk.create("/", "", { sequential }),
    await zk.create("/", "", { sequential, ephemeral: true }),
    await zk.create("/", "", { sequential, ttlMs: 60_000 }),
    await zk.create("/", "", { sequential, parents: true }),
    (await zk.create2("/", "", { sequential })).path,
    Reflect.get((await zk.transaction().create("/", "", { sequential }).commit())[0]!, "path"),
    await new Promise((resolve) => old.create("/", 2, (_, path) => resolve(path))),
    await addon.create("/", "", Addon.constants.ZOO_PERSISTENT_SEQUENTIAL),
  ];

  const paths = Array.from(created, (_, index) => `/000000000${index}`);
  expect(created).toEqual(paths);
  expect(Object.keys(await ensemble.tree())).toEqual(["/app", ...paths.map((it) => `/app${it}`)]);
});

test("getEphemerals lists no node whose name only begins like the chroot", async (t) => {
  const { ensemble, address } = await chrooted(t);
  const first = ensemble.connect({ renewSession: false });
  await first.create("/apple", "", { ephemeral: true });
  await first.create("/app/mine", "", { ephemeral: true });

  ensemble.isolate(first);
  const zk = connect(address, {
    session: { id: first.sessionId, password: first.sessionPassword },
  });

  expect(await zk.getEphemerals()).toEqual(["/mine"]);
});

test("results, errors and events have paths without the chroot", async (t) => {
  const { ensemble, zk } = await chrooted(t, { "/other": "" });
  const events: (string | null)[] = [];
  await zk.addWatch("/", ({ path }) => events.push(path), { recursive: true });

  await ensemble.fill({ "/other": "outside", "/apple": "outside" });
  await zk.setData("/", "root");
  await zk.create("/a/b", "", { parents: true });

  expect(events).toEqual(["/", "/a", "/a/b"]);
  expect(await zk.getAllChildrenNumber("/")).toBe(2);
  await expect(zk.transaction().delete("/other").commit()).rejects.toMatchObject({
    path: "/other",
  });
  expect(await zk.multiRead([{ type: "getData", path: CONFIG }])).toMatchObject([
    { error: { name: "NoNode", path: CONFIG } },
  ]);
});
