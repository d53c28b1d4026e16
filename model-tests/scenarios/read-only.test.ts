/** Read-only mode: a server without a quorum and its clients (readonlymode.enabled). */
import { expect, test } from "vitest";
import { ErrorCode } from "../../src/common/protocol/error-codes.ts";
import type { SimServer } from "../../src/testing/host/sim-server.ts";
import { World } from "./scenario-ensemble.ts";

const READ_ONLY = "readonlymode.enabled=true\npreAllocSize=64";

interface Cut {
  readonly world: World;
  /** The remaining server, and the two that were stopped. */
  readonly alone: SimServer;
  readonly others: readonly SimServer[];
}

/**
 * Starts three servers, creates `/a`, and stops two of the servers. `before` is called just before
 * that.
 */
async function cutOff(
  config = READ_ONLY,
  before: (world: World, alone: SimServer) => Promise<void> = async () => {},
) {
  const world = new World({ seed: 5, servers: 3, config });
  world.start();
  expect(await world.until(() => world.serving().length === 3, 30_000)).toBe(true);
  const zk = world.client();
  await world.get(zk.create("/a", "1"));
  await world.get(zk.close());
  await world.run(2000);
  const alone = world.servers.find((server) => server !== world.leader()) as SimServer;
  await before(world, alone);
  const others = world.servers.filter((server) => server !== alone);
  for (const server of others) server.crash(false);
  return { world, alone, others } satisfies Cut;
}

const modeOf = ({ server }: SimServer) => server?.view.mode() ?? null;

test("clients that allow read-only servers can read, their writes are refused, and they move to a writable server", async () => {
  const { world, alone, others } = await cutOff();
  await world.run(1500);
  expect(modeOf(alone)).toBe(null);
  expect(await world.until(() => modeOf(alone) === "read-only", 2000)).toBe(true);
  const zk = world.client({ readOnly: true });
  const other = world.client();
  await world.get(zk.connected());
  expect(zk.state).toBe("readOnly");
  expect(String((await world.get(zk.getData("/a"))).data)).toBe("1");
  const refused = { code: ErrorCode.NOTREADONLY };
  await expect(world.get(zk.create("/b", "", { ephemeral: true }))).rejects.toMatchObject(refused);
  await expect(world.get(zk.sync("/a"))).rejects.toMatchObject(refused);
  expect(String((await world.get(zk.getData("/a"))).data)).toBe("1");
  expect(other.state).not.toBe("connected");
  const lent = zk.sessionId;

  for (const server of others) server.start();
  expect(
    await world.until(() => zk.state === "connected" && other.state === "connected", 30_000),
  ).toBe(true);
  expect(zk.sessionId).not.toBe(lent);
  await world.get(zk.create("/b", "", { ephemeral: true }));
  expect(world.complaints()).toEqual([]);
});

// A later leader may truncate such a txn.
test("txns that are logged but not committed are not visible, also after a restart", async () => {
  const { world, alone, others } = await cutOff(READ_ONLY, async (world, alone) => {
    const writer = world.client({ servers: `${world.leader()?.name}:2181` });
    await world.get(writer.connected());
    writer.create("/b", "").catch(() => {});
    const holdsMore = () => {
      const { storage, database } = alone.server!;
      return storage.lastAppended > database.lastProcessedZxid;
    };
    expect(await world.until(holdsMore, 1000)).toBe(true);
  });
  for (const restarts of [false, true]) {
    if (restarts) {
      alone.crash(false);
      alone.start();
    }
    expect(await world.until(() => modeOf(alone) === "read-only", 5000)).toBe(true);
    const { storage, database } = alone.server!;
    expect(storage.lastAppended).toBeGreaterThan(database.lastProcessedZxid);
    const zk = world.client({ readOnly: true });
    expect(await world.get(zk.getChildren("/"))).toEqual(["a", "zookeeper"]);
    await world.get(zk.close());
  }
  for (const server of others) server.start();
  expect(
    await world.until(() => world.serving().length === 3 && modeOf(alone) !== "read-only", 30_000),
  ).toBe(true);
  expect(alone.server?.database.digest).toEqual(world.leader()?.server?.database.digest);
  expect(world.complaints()).toEqual([]);
});

test("after a restart no client is served until it is known what is committed", async () => {
  const { world, alone } = await cutOff();
  alone.crash(false);
  for (const name of alone.disk.files("snap").keys()) {
    if (name === "lastCommitted") alone.disk.remove("snap", name);
  }
  alone.start();
  await world.run(10_000);
  expect(modeOf(alone)).toBe(null);
  expect(
    alone.reports.filter(({ message }) =>
      message.startsWith("read-only clients are not served yet"),
    ),
  ).toHaveLength(1);
});

test("the txns of a standalone server count as committed, also after it has joined an ensemble", async () => {
  const world = new World({ seed: 6, servers: 3, config: READ_ONLY });
  const server = world.server(1);
  world.relist(1, [1]);
  server.start();
  expect(await world.until(() => modeOf(server) === "standalone", 1000)).toBe(true);
  const zk = world.client({ servers: "s1:2181" });
  await world.get(zk.create("/a"));
  await world.get(zk.close());
  server.crash(false);
  world.relist(1, [1, 2, 3]);
  server.start();
  expect(await world.until(() => modeOf(server) === "read-only", 5000)).toBe(true);
  expect(await world.get(world.client({ readOnly: true }).getChildren("/"))).toEqual([
    "a",
    "zookeeper",
  ]);
});

test("a server that has lost its data does not show an empty tree", async () => {
  const world = new World({ seed: 7, servers: 3, config: `${READ_ONLY}\ndb.autocreate=false` });
  const server = world.server(1);
  server.start();
  await world.run(10_000);
  expect(server.running).toBe(true);
  expect(modeOf(server)).toBe(null);
});

test("sessions of the ensemble are neither served nor ended", async () => {
  let session: ReturnType<World["client"]> | undefined;
  const { world, alone, others } = await cutOff(READ_ONLY, async (world) => {
    session = world.client({ readOnly: true, timeoutMs: 30_000 });
    await world.get(session.create("/e", "", { ephemeral: true }));
  });
  const { sessionId } = session!;
  expect(await world.until(() => modeOf(alone) === "read-only", 5000)).toBe(true);
  await world.run(5000);
  expect(session?.state).not.toBe("readOnly");
  for (const server of others) server.start();
  expect(await world.until(() => session?.state === "connected", 30_000)).toBe(true);
  expect(session?.sessionId).toBe(sessionId);
  expect(await world.get(session!.exists("/e"))).not.toBe(null);
  expect(world.complaints()).toEqual([]);
});

test("without the setting no client is served", async () => {
  const { world, alone } = await cutOff("preAllocSize=64");
  await world.run(10_000);
  expect(modeOf(alone)).toBe(null);
});
