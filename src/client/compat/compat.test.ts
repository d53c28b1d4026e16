/**
 * Programs written for the old clients. The expected values are those of node-zookeeper-client
 * 1.1.3 for the same calls.
 */
import { once } from "node:events";
import { expect, test } from "vitest";
import { TestEnsemble } from "../../testing/index.ts";
import imported, * as zookeeper from "./node-zookeeper-client.ts";
import ZooKeeper from "./zookeeper.ts";

test("a program on node-zookeeper-client", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const client = zookeeper.createClient(ensemble.connectString, {
    sessionTimeout: 8000,
    retries: 2,
  });
  const said: string[] = [];
  client.on("state", (state) => said.push(String(state)));
  client.on("connected", () => said.push("connected"));

  client.connect();
  await once(client, "connected");
  expect(said).toEqual(["connected", "SYNC_CONNECTED[3]"]);

  type Method =
    | "create"
    | "getData"
    | "setData"
    | "remove"
    | "removeRecursive"
    | "exists"
    | "getChildren"
    | "mkdirp"
    | "getACL";
  const call = (method: Method, ...args: unknown[]): Promise<unknown[]> =>
    new Promise((resolve) => {
      const callback = (error: unknown, ...results: unknown[]) =>
        resolve(error ? [String(error)] : results);
      (client[method] as (...given: unknown[]) => void)(...args, callback);
    });

  expect(await call("create", "/x", Buffer.from("hi"))).toEqual(["/x"]);
  expect(await call("create", "/x")).toEqual(["Exception: NODE_EXISTS[-110]"]);
  expect(await call("create", "/x/s-", zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL)).toEqual([
    "/x/s-0000000000",
  ]);
  expect(await call("mkdirp", "/x/a/b", Buffer.from("m"))).toEqual(["/x/a/b"]);

  const events: string[] = [];
  const [data, stat] = (await call("getData", "/x", (event: unknown) =>
    events.push(String(event)),
  )) as [Buffer, { version: number; czxid: Buffer }];
  expect(String(data)).toBe("hi");
  expect(stat.version).toBe(0);
  expect(stat.czxid).toHaveLength(8);
  await call("setData", "/x", Buffer.from("yo"));
  expect(events).toEqual(["NODE_DATA_CHANGED[3]@/x"]);
  expect(await call("setData", "/x", Buffer.from("yo"), 7)).toEqual([
    "Exception: BAD_VERSION[-103]",
  ]);

  expect(await call("exists", "/nope")).toEqual([null]);
  expect((await call("getChildren", "/x/a"))[0]).toEqual(["b"]);
  expect(await call("remove", "/x/a")).toEqual(["Exception: NOT_EMPTY[-111]"]);
  expect((await call("getACL", "/x"))[0]).toEqual(zookeeper.ACL.OPEN_ACL_UNSAFE);

  const failed = await new Promise((resolve) => {
    client
      .transaction()
      .create("/t")
      .check("/missing")
      .commit((error, results) => resolve([String(error), results]));
  });
  expect(failed).toEqual([
    "Exception: NO_NODE[-101]",
    [
      { type: -1, err: 0 },
      { type: -1, err: -101 },
    ],
  ]);

  expect(await call("removeRecursive", "/x")).toEqual([]);
  expect(() => client.getData("x", () => {})).toThrow("Node path must start with / character.");
  expect(client.connectionManager.state).toBe(2);

  client.close();
  await once(client, "disconnected");
});

test("a program on zookeeper", async (t) => {
  const ensemble = await TestEnsemble.for(t, { servers: 3 });
  const client = new ZooKeeper({
    connect: ensemble.connectString,
    timeout: 5000,
    debug_level: 1,
    host_order_deterministic: false,
  });
  client.init();
  await client.on_connected();
  expect(await client.create("/a", "1", 0)).toBe("/a");

  const changed = once(client, "changed");
  const [stat, data] = await client.get("/a", true);
  expect(String(data)).toBe("1");
  expect((stat as { version: number }).version).toBe(0);
  await client.set("/a", "2", 0);
  expect((await changed)[1]).toBe("/a");

  const watched = new Promise(
    (resolve) => void client.w_get_children("/a", (...event) => resolve(event)),
  );
  await client.create("/a/b", "", ZooKeeper.constants.ZOO_EPHEMERAL);
  expect(await watched).toEqual([ZooKeeper.constants.ZOO_CHILD_EVENT, 3, "/a"]);

  await expect(client.get("/missing")).rejects.toThrow("-101 no node");
  expect(await client.pathExists("/missing")).toBe(false);

  await new Promise((resolve) => client.mkdirp("/p/q/r", resolve));
  client.a_get_children("/p/q", false, ((rc: number, error: string, children: string[]) => {
    expect(rc).toBe(0);
    expect(error).toBe("ok");
    expect(children).toEqual(["r"]);
  }) as never);

  expect(client.set_servers(ensemble.connectString)).toBe(ZooKeeper.constants.ZOK);
  expect(client.set_servers("")).toBe(ZooKeeper.constants.ZBADARGUMENTS);

  client.setEncoding("utf8");
  expect((await client.get("/a"))[1]).toBe("2");

  const closed = once(client, "close");
  client.close();
  await closed;
  expect(Object.keys(await ensemble.tree("/a"))).toEqual(["/a"]);
});

test("the default import of node-zookeeper-client has the same properties as with `require`", () => {
  const { default: _, Client: __, ...named } = zookeeper;
  expect(imported).toEqual(named);
});

test("a program can find and wrap all methods, and an internal member throws when it is used", () => {
  const client = zookeeper.createClient("127.0.0.1:1");
  const members = client as unknown as Record<string, unknown>;

  const found: string[] = [];
  for (const name in client) found.push(name);
  expect(found).toContain("getData");

  const names = Object.getOwnPropertyNames(Object.getPrototypeOf(client));
  expect(() => names.map((name) => typeof members[name])).not.toThrow();

  expect(members["onConnectionManagerState"]).toThrow("Client.onConnectionManagerState is an");
  expect(() => Reflect.get(client.transaction(), "ops")).toThrow("Transaction.ops is an internal");
});
